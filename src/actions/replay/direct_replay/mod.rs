//! Replays a queue without a cluster, for the command and for the console: the operator's plan and worker, with a
//! `DlqReplay` that exists only in memory.
//!
//! A worker has one target, so a queue that several work queues share gets one part for each of them. One read plans
//! all parts and saves their messages, and a second one moves them.

mod archive;
mod assignment;
mod draft;
pub(crate) mod earlier_files;
mod expiry;
pub(crate) mod files;
pub(crate) mod ledger;
mod moved_before;
mod pipelines;
mod plan;
mod prepare;
mod run;
mod saved_messages;
mod store;
mod target;
mod unplanned;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use redrive_brokers::interface::{Broker, BrokerError, Capabilities, ScanError};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, DlqReplaySpec, InvalidRun, ProgressOutcome, StoredFinding};
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};
use redrive_worker::plan::NewPlan;

use self::archive::PartArchive;
use self::draft::FinishedDraft;
pub(crate) use self::run::PartObserver;
pub(crate) use self::unplanned::UnplannedMessages;
use super::edit_examples::EditExample;
use super::plan_listing::PlanListing;

/// Takes the place of the namespace in headers and audit records. No namespace can have this name.
pub(crate) const NAMESPACE: &str = redrive_dead_letter::kept::DIRECT_NAMESPACE;

/// The name of a replay in the headers of its messages, with or without a cluster.
pub(crate) fn request_name(replay: &DlqReplay) -> String {
    let meta = &replay.metadata;
    format!("{}/{}", meta.namespace.as_deref().unwrap_or(NAMESPACE), meta.name.as_deref().unwrap_or_default())
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum DirectReplayError {
    #[error(transparent)]
    Invalid(#[from] InvalidRun),
    #[error(transparent)]
    Scan(#[from] ScanError),
    #[error(transparent)]
    HasPipeline(pipelines::PipelineRefusal),
    #[error("the archive {path:?} can't be written: {source}")]
    Archive { path: PathBuf, source: io::Error },
    #[error("{0}")]
    Unprepared(String),
}

impl From<BrokerError> for DirectReplayError {
    fn from(error: BrokerError) -> Self {
        Self::Scan(error.into())
    }
}

/// A planned replay. Planning writes nothing to the broker except the lock.
pub(crate) struct DirectReplay {
    pub(crate) name: String,
    pub(crate) parts: Vec<DirectReplayPart>,
    /// The user's request, for all parts together.
    spec: DlqReplaySpec,
    /// The messages of all parts.
    selected: i64,
    /// The findings that concern no single part.
    pub(crate) findings: Vec<StoredFinding>,
    /// Whether the queue has messages, or may have.
    pub(crate) may_have_messages: bool,
    pub(crate) unplanned: UnplannedMessages,
    pub(crate) routes: QueueRoutes,
    pub(crate) may_discard_retries: bool,
    /// `None` without an edit.
    pub(crate) examples: Option<Vec<EditExample>>,
    /// `None` unless the plan is small.
    pub(crate) listing: Option<PlanListing>,
    broker: Arc<dyn Broker>,
    /// The selected messages, until they are in the archives. `None` if no archive is wanted.
    draft: Option<io::Result<FinishedDraft>>,
}

/// The messages for one target.
pub(crate) struct DirectReplayPart {
    /// The settings and the plan. `pipelineRef` names the queue that is read.
    pub(crate) replay: DlqReplay,
    pub(crate) cause_rows: Vec<CauseRow>,
    run: RunSettings,
    plan: NewPlan,
    /// Whether the target lacks the exchange through which messages keep their routing key.
    needs_exchange: bool,
    /// Set once the archive is ready for the run.
    archive: Option<PartArchive>,
}

impl DirectReplayPart {
    /// The exchange that [`DirectReplay::prepare`] adds.
    pub(crate) fn new_exchange(&self) -> Option<&str> {
        self.run.replay_exchange.as_deref().filter(|_| self.needs_exchange)
    }
}

/// Why a plan can't start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PlanRefusal {
    HasError,
    Empty,
    RetryQueue,
}

impl PlanRefusal {
    pub(crate) fn describe(self, words: BrokerWords) -> String {
        let BrokerWords { queue, message, messages, .. } = words;
        match self {
            Self::HasError => "the plan has found an error".to_owned(),
            Self::Empty => format!("the plan covers no {message} of the {queue}"),
            Self::RetryQueue => format!(
                "this is a retry {queue}: to delete {messages} that wait for another attempt, run redrive replay with --discard-retries"
            ),
        }
    }
}

impl DirectReplay {
    /// The result of the whole replay, if its parts have reached `outcome`.
    pub(crate) fn judge(&self, outcome: ProgressOutcome) -> ProgressOutcome {
        // The other messages that the selection could not judge are among the unplanned ones.
        let of_parts =
            self.parts.iter().filter_map(|part| part.replay.plan()).flat_map(|plan| &plan.findings);
        let unjudged = of_parts.filter(|finding| finding.code == FindingCode::OutdatedUnknown);
        let findings = Vec::from_iter(self.findings.iter().chain(unjudged).cloned());
        self.spec.judge(outcome, self.selected, &findings)
    }

    /// The result of a replay without a part. The caller has shown the findings.
    pub(crate) fn result_of_empty_plan(&self) -> ReplayReason {
        self.judge(ProgressOutcome::new(ReplayReason::Completed, "")).result
    }

    pub(crate) fn capabilities(&self) -> Capabilities {
        self.broker.capabilities()
    }

    pub(crate) fn refusal(&self) -> Option<PlanRefusal> {
        let plans = self.parts.iter().filter_map(|part| part.replay.plan());
        if plans.flat_map(|plan| &plan.findings).any(|finding| finding.severity == Severity::Error) {
            return Some(PlanRefusal::HasError);
        }
        let is_discard = self.parts.iter().any(|part| part.run.target == ReplayTarget::Discard);
        if is_discard && self.routes.role == RouteRole::Retry && !self.may_discard_retries {
            return Some(PlanRefusal::RetryQueue);
        }
        self.parts.is_empty().then_some(PlanRefusal::Empty)
    }
}
