//! Quorum queues without a leader.
//!
//! The management API declares a queue in the process of the HTTP request. If the connection ends meanwhile, the
//! broker keeps a queue that it lists as running and that never accepts a message (`tests/broker-facts.md`). Only the
//! Raft state of its members shows that, at one request for each queue. So a comparison names the queues to verify,
//! and is repeated if one of them has no leader.

use std::collections::BTreeSet;

use super::super::desired::Desired;
use super::super::model::{Destination, ObjectKey, QueueType};
use super::super::observed::{Leaderless, Observed};
use super::super::ownership::{RecordState, is_marked, marker_ownership, policy_name};
use super::{ComparisonInput, Diff, DiffBuilder};
use crate::change_list::{BlockedBy, ChangeList, Stage, Step};

/// A node can fail while it declares a quorum queue, which may then never elect a leader.
pub(super) const NO_RESPONSE: &str = "does not respond after its declaration: too few of its nodes are running, or a \
    node failed meanwhile. Redrive routes no messages to it until it responds";

const RECREATED: &str = "has never had a leader, because its declaration was interrupted, and so has never held a \
    message: the operator deletes it and declares it again, unless driftPolicy is Report and other drift is open";

const NEVER_ELECTED: &str = "has never had a leader, because its declaration was interrupted, and accepts no message. \
    It has never held one: delete it, so that it is declared again";

const NOT_CONFIGURED: &str = "does not apply its arguments yet, because its declaration was interrupted. It has never \
    held a message: if this continues, delete it, so that it is declared again";

const NOT_STARTED: &str = "accepts no message, because a member has no process although its node is running: restart \
    that node (`rabbitmq-queues quorum_status` names it), or delete the queue if it has never worked";

impl Diff {
    /// The existing quorum queues whose leader must be verified before the change list is applied: those that it starts
    /// to use or routes messages to. If any of the pipeline's queues has `stuck` dead letters, all its queues are
    /// verified.
    #[must_use]
    pub fn queues_to_verify(&self, observed: &Observed, stuck: &BTreeSet<String>) -> BTreeSet<String> {
        let wanted = self.desired.queues.iter().map(|wanted| wanted.queue.name.as_str());
        let recorded = self.inventory.keys().filter(|key| matches!(key, ObjectKey::Queue(_)));
        let own: BTreeSet<&str> = wanted.chain(recorded.map(ObjectKey::name)).collect();
        let is_stuck = own.iter().any(|name| stuck.contains(*name));
        // An External work queue has no marker, but a change list that starts to use it has a step that routes to it.
        let is_external = |name: &str| {
            self.desired.queues.iter().any(|wanted| wanted.queue.name == name && !wanted.declared)
        };
        let is_unverified = |name: &str| !is_external(name) && !is_marked(observed, name);
        let is_suspect =
            |name: &&str| is_stuck || (observed.unavailable.contains(*name) && is_unverified(name));
        let targets = self.change_list.steps.iter().filter_map(|planned| match planned.step.target()? {
            Destination::Queue(name) => Some(name),
            Destination::Exchange(_) => None,
        });
        let moved_to = self.change_list.moves.iter().map(|moved| moved.to.clone());
        let names = own
            .into_iter()
            .filter(is_suspect)
            .map(str::to_owned)
            .chain(targets)
            .chain(moved_to)
            .chain(self.undeleted.iter().cloned());
        names
            .filter(|name| observed.queues.get(name).is_some_and(|found| found.kind == QueueType::Quorum))
            .collect()
    }

    /// Repeats interrupted deletions, which stopped a queue's processes but left the queue listed. These deletions
    /// replace the change list. The queues were proven empty before the first attempt.
    pub(super) fn finish_deletions(&mut self, context: &ComparisonInput<'_>) {
        let has_no_process =
            |name: &&String| context.observed.leaderless.get(*name) == Some(&Leaderless::NotStarted);
        let queues: Vec<&String> = self.undeleted.iter().filter(has_no_process).collect();
        if queues.is_empty() {
            return;
        }
        self.change_list = ChangeList::default();
        self.inventory = context.inventory.clone();
        self.forgotten.clear();
        for name in queues {
            self.change_list.push(Stage::RemoveQueue, Step::DeleteQueue(name.clone()));
            self.inventory.remove(&ObjectKey::Queue(name.clone()));
        }
    }
}

impl DiffBuilder<'_> {
    /// Blocks the pipeline for each of its queues that has no leader.
    pub(super) fn check_leaders(&mut self, desired: &Desired) {
        let ComparisonInput { observed, inventory, .. } = *self.context;
        for (name, state) in &observed.leaderless {
            let key = ObjectKey::Queue(name.clone());
            let is_wanted = desired.queues.iter().any(|wanted| wanted.queue.name == *name);
            let (by, why) = match state {
                _ if !is_wanted && !inventory.contains_key(&key) && !is_recreated(self.context, name) => {
                    continue;
                }
                Leaderless::NotConfigured => (BlockedBy::Unavailable, NOT_CONFIGURED),
                _ if is_recreated(self.context, name) => (BlockedBy::Unavailable, RECREATED),
                Leaderless::NeverElected => (BlockedBy::Leaderless, NEVER_ELECTED),
                Leaderless::NotStarted => (BlockedBy::Leaderless, NOT_STARTED),
                // The queue has worked before, and may be electing a new leader.
                Leaderless::Undecided
                    if is_marked(observed, name) || is_external_in_use(self.context, name) =>
                {
                    continue;
                }
                Leaderless::Undecided => (BlockedBy::Unavailable, NO_RESPONSE),
            };
            self.block(by, key, why);
            self.leaderless.insert(name.clone());
        }
    }

    /// Deletes the queues that are recreated. The proof of emptiness takes two checks, so that a declaration that is
    /// still in progress has ended by then.
    pub(super) fn delete_leaderless(&mut self) {
        for name in self.leaderless.iter().filter(|name| is_recreated(self.context, name)) {
            if self.context.proven_empty.contains(name) {
                self.change_list.push(Stage::RemoveQueue, Step::DeleteQueue(name.clone()));
                self.inventory.remove(&ObjectKey::Queue(name.clone()));
            } else {
                self.change_list.draining.push(name.clone());
            }
        }
    }
}

/// Whether a queue without a leader was declared by this pipeline, and has never held a message.
fn is_recreated(context: &ComparisonInput<'_>, name: &str) -> bool {
    let ComparisonInput { pipeline, observed, inventory, .. } = *context;
    let object = Destination::Queue(name.to_owned());
    let is_own = inventory
        .get(&object.key())
        .map_or_else(|| context.is_unfinished(&object), |record| record.state != RecordState::Adopted)
        && !marker_ownership(observed, &object, &pipeline.identity).has_others();
    is_own && observed.has_never_held_messages(name)
}

/// Whether this is an External work queue for which the pipeline has already written its policy.
fn is_external_in_use(context: &ComparisonInput<'_>, name: &str) -> bool {
    let source = &context.pipeline.spec.source;
    let policy = ObjectKey::Policy(policy_name(&context.pipeline.identity, "source"));
    !source.ownership.declares() && source.queue == name && context.inventory.contains_key(&policy)
}
