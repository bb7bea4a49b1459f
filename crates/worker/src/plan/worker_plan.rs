//! A plan that may run, as a worker gets it.

use std::sync::Arc;

use jiff::Timestamp;
use redrive_brokers::interface::Broker;
use redrive_replay::keys::OutdatedSelector;
use redrive_replay::plan::messages::PlannedMessages;
use redrive_replay::plan::settings::{PlannedFacts, RunSettings};
use redrive_replay::settings::ReplayTarget;
use redrive_resources::{ReplayPlan, StoredFacts};

/// Everything about a replay that does not change while a worker runs.
pub struct WorkerPlan {
    pub broker: Arc<dyn Broker>,
    /// The settings, with the limit of messages that is in force.
    pub run: RunSettings,
    /// The plan as users have seen it.
    pub shown: ReplayPlan,
    /// The fingerprints of an exact plan, or the planned groups. The worker compares them with the digest in `shown`.
    pub messages: Option<Arc<PlannedMessages>>,
    /// The broker that has the queues, if it is known.
    pub broker_id: Option<String>,
    pub retry_queues: Vec<String>,
    /// Whether a moved message that fails is retried before it is a dead letter again.
    pub has_retries: bool,
    /// Whether the application handles failures itself, and may drop Redrive's headers.
    pub may_drop_headers: bool,
    /// The deadline counts from this time until the first message moves.
    pub admitted: Timestamp,
}

impl WorkerPlan {
    /// Whether `messages` match the digest in the plan.
    pub(crate) fn is_intact(&self) -> bool {
        self.shown.stored_digest() == self.messages.as_ref().map(|all| all.digest())
    }

    /// Adds the facts of the plan to the settings. `messages` remains only for an exact plan.
    pub fn bound(mut self) -> Self {
        let groups = self.messages.take_if(|_| self.shown.moves_groups());
        // The cut-off can't exclude the older messages that fail after the plan.
        if groups.is_some() && self.run.target == ReplayTarget::Discard {
            let planned = self.shown.in_queue.max(self.shown.matching).unsigned_abs();
            self.run.limits.messages =
                Some(self.run.limits.messages.map_or(planned, |limit| limit.min(planned)));
        }
        if !self.run.has_own_deadline {
            self.run.limits.deadline =
                self.run.limits.deadline.max(self.shown.sufficient_deadline().to_std());
        }
        let StoredFacts { routes, allows_compaction, .. } = self.shown.facts().into_owned();
        if allows_compaction && self.run.outdated.takes_all() {
            self.run.outdated = OutdatedSelector::Exclude;
        }
        self.run.planned = PlannedFacts {
            allows_compaction,
            end_offsets: self.shown.end_offsets.clone().map(Into::into),
            is_exact: self.messages.is_some(),
            routes: routes.map(|routes| routes.into_planned(self.shown.routes.clone())),
            groups,
        };
        self
    }

    pub fn limit(&self) -> Option<i64> {
        self.run.limits.messages.map(u64::cast_signed)
    }

    /// How many messages there are to move.
    pub fn total(&self) -> i64 {
        self.shown.matching.min(self.limit().unwrap_or(i64::MAX))
    }
}
