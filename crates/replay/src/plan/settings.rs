//! The settings of one replay: validated, with all defaults filled in, and free of Kubernetes and of flags.

use redrive_dead_letter::kept::{KeptFor, OriginalsPlace};
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use redrive_dead_letter::compatibility::CompatibilityRules;
use redrive_dead_letter::edit::MessageEdit;
use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::rewriting::{IdempotencyHeader, Rewriting};
use redrive_topology::read_safety::ReaderOptions;
use redrive_topology::validate::Problem;

use crate::exits::planned::PlannedRoutes;
use crate::exits::{ExitKind, ExitQuery, TargetUse};
use crate::inspection::key::KeyLocation;
use crate::keys::OutdatedSelector;
use crate::plan::messages::PlannedMessages;
use crate::plan::preflight::RequestedRun;
use crate::results::progress::FailureTime;
use crate::selection::Criteria;
use crate::selection::end_offsets::EndOffsets;
use crate::selection::log_scope::LogScope;
use crate::selection::schedule::RecoveryContext;
use crate::selection::unmatched::MovedNames;
use crate::settings::setting_names::SettingNames;
use crate::settings::{Limits, ReplayControls, ReplayTarget, RunGuard, RunPace};

/// Plans, workers and brokers all take this type. `api` makes it from a spec, which flags and forms produce too.
#[derive(Clone, Debug, PartialEq)]
pub struct RunSettings {
    pub vhost: String,
    /// The queue to read from.
    pub from: String,
    /// The queues that receive the messages that fail again.
    pub failure_queues: Vec<String>,
    /// The DLQ, if an application routes to it. The plan verifies that route.
    pub external_dlq: Option<String>,
    /// The target to publish to.
    pub target: ReplayTarget,
    /// The exchange that leads to the target queue and lets messages keep their routing key.
    pub replay_exchange: Option<String>,
    /// The selection. `CompiledSelection::new` has already accepted these criteria.
    pub criteria: Criteria,
    /// It applies only to a selection that has the history of the keys.
    pub outdated: OutdatedSelector,
    pub frameworks: FrameworkTable,
    /// Whether the expression may read bodies.
    pub allow_body: bool,
    /// Headers that a plan and the audit trail may show.
    pub audit_headers: Vec<String>,
    /// Set if audit records may have the key of each message.
    pub audit_key: Option<KeyLocation>,
    /// The rules for rewriting messages.
    pub rewriting: Rewriting,
    /// The user's changes to each message, and the setting for string headers.
    pub edit: Option<MessageEdit>,
    /// `None` if the run needs no copies, the pipeline keeps none, or the caller archives them.
    pub originals: Option<OriginalsPlace>,
    /// The operation, the users and the justification, which originals and ledgers record.
    pub kept_for: KeptFor,
    /// The replay whose originals this run brings back, as `namespace/name`.
    pub undone_replay: Option<String>,
    /// The rules for the message formats of frameworks.
    pub compatibility: CompatibilityRules,
    /// The rate, batch size and window.
    pub pace: RunPace,
    /// Whether the run moves messages in rounds, with `pace` as the upper limit.
    pub is_adaptive: bool,
    /// How long a moved message takes to fail, without the application's delay queues.
    pub failure_time: FailureTime,
    /// Whether a target without consumers gets test messages, so that an autoscaler starts one.
    pub wakes_consumers: bool,
    pub recovery: RecoveryContext,
    /// The messages that the plan leaves to other replays.
    pub withheld: Arc<HashSet<Fingerprint>>,
    /// What earlier replays have moved, if the selection has names.
    pub moved_before: Arc<MovedNames>,
    /// Whether the spec sets the deadline. Otherwise the plan extends it.
    pub has_own_deadline: bool,
    /// Empty while the plan is being made.
    pub planned: PlannedFacts,
    /// Whether a message of the planned groups moves only if it has failed in the work queue, regardless of the selection.
    pub requires_work_queue: bool,
    /// The settings of the replay guard.
    pub guard: RunGuard,
    /// The limits on messages, time and resources.
    pub limits: Limits,
    /// The settings that affect the findings of the plan.
    pub asked: RequestedRun,
    /// The immutable fields of the spec, in canonical form.
    pub immutable: String,
    /// The exits through which the user accepts a loss.
    pub accepted_losses: BTreeSet<ExitKind>,
    /// Which settings of the replayed queue forbid reading it.
    pub reader: ReaderOptions,
    /// How findings, pauses and the result name the settings.
    pub names: SettingNames,
}

/// What the plan has found. No user can request it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PlannedFacts {
    /// Where a topic ended.
    pub end_offsets: Option<EndOffsets>,
    /// Whether the plan names its messages.
    pub is_exact: bool,
    /// What the plan has reported about the routes.
    pub routes: Option<PlannedRoutes>,
    /// The planned groups of a FIFO queue.
    pub groups: Option<Arc<PlannedMessages>>,
    /// Whether the target is compacted, and the run therefore moves only records that are not outdated.
    pub allows_compaction: bool,
}

pub fn without_error_texts(headers: &[String], frameworks: &FrameworkTable) -> Vec<String> {
    headers.iter().filter(|name| !frameworks.may_have_error_text(name)).cloned().collect()
}

impl RunSettings {
    /// The records that the worker reads and counts. `None` for all, and for a queue.
    pub fn log_scope(&self) -> Option<LogScope> {
        LogScope::of_selection(
            &self.criteria,
            self.planned.end_offsets.clone().filter(|_| self.planned.is_exact)?,
        )
    }

    pub fn with_frameworks(self, frameworks: FrameworkTable) -> Result<Self, Vec<Problem>> {
        if let Some(IdempotencyHeader { header, .. }) = &self.rewriting.idempotency
            && frameworks.custom_column(header) == Some(FrameworkColumn::RetryCount)
        {
            let message =
                format!("{header:?} is the retry counter, which a replay removes: choose another header");
            return Err(vec![Problem { field: "idempotency.header".to_owned(), message }]);
        }
        if frameworks.payload_field().is_some_and(|field| !field.is_valid()) {
            let message = "the pipeline's annotation redrive.dev/payload is invalid: write a JSON Pointer, such as /event".to_owned();
            return Err(vec![Problem { field: "pipelineRef".to_owned(), message }]);
        }
        let audit_headers = without_error_texts(&self.audit_headers, &frameworks);
        Ok(Self { frameworks, audit_headers, ..self })
    }

    /// The queue to which the worker copies each message before it replays or discards the message.
    pub fn originals_queue(&self) -> Option<&String> {
        self.originals.as_ref().map(|place| &place.queue)
    }

    /// Whether the user changes headers or bodies.
    pub fn edits_messages(&self) -> bool {
        self.edit.as_ref().is_some_and(|edit| edit.has_changes())
    }

    /// The target whose consumers and depth the replay guard checks. Without a pipeline, a run to the origin has only
    /// messages that their exchanges route to its work queue.
    pub fn guarded_target(&self) -> ReplayTarget {
        match &self.target {
            ReplayTarget::Origin { .. } if self.criteria.queues.work_queue.is_none() => {
                ReplayTarget::Queue(self.rewriting.work_queue.clone())
            }
            target => target.clone(),
        }
    }

    /// The controls at the start, before any user changes them.
    pub fn initial_controls(&self) -> ReplayControls {
        ReplayControls { pace: self.pace.clone(), guard: self.guard.clone(), pause: None, cancel: false }
    }

    /// The question for the exits of the target. `None` for a discard.
    pub fn exit_query(&self) -> Option<ExitQuery> {
        if self.target == ReplayTarget::Discard {
            return None;
        }
        let only_stores = self.compatibility.only_stores;
        let edited = self.edit.iter().flat_map(|edit| &edit.headers);
        Some(ExitQuery {
            set_headers: edited.filter(|(_, value)| value.is_some()).map(|(name, _)| name.clone()).collect(),
            target: self.target.clone(),
            target_use: if only_stores { TargetUse::Storage } else { TargetUse::Consumption },
            work_queue: Some(self.rewriting.work_queue.clone()),
            replayed_queue: Some(self.from.clone()),
            failure_queues: self.failure_queues.clone(),
            limit_queue: self.rewriting.replay_limit_queue.clone(),

            reserves_duplicate_room: false,
            allows_compaction: self.planned.allows_compaction,
            has_own_retries: self.external_dlq.is_some(),
            planned: self.planned.routes.clone(),
            accepted: self.accepted_losses.clone(),
            names: self.names,
        })
    }
}
