//! The inputs of the decision about a replay.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use redrive_brokers::interface::Capabilities;
use redrive_resources::{DlqReplay, RetryPipeline, Time};

use super::finished_replays::FinishedReplays;
use super::line::Turn;
use super::planning::Planning;
use super::resolve::Unverifiable;
use crate::controller::ReplaySettings;
use crate::kubernetes::replay::WorkerState;

/// The facts of one reconciliation. Facts that cost a request are read only in the stage that uses them.
#[derive(Clone, Debug)]
pub(super) struct ReplayFacts<'a> {
    pub(super) replay: DlqReplay,
    pub(super) now: Timestamp,
    pub(super) settings: &'a ReplaySettings,
    /// `None` if it does not exist.
    pub(super) pipeline: Option<RetryPipeline>,
    /// Why the grants of the RabbitmqCluster forbid the replay's target.
    pub(super) beyond_grants: Option<String>,
    /// Why the queue for the originals takes no copies, if the replay is about to start and needs them.
    pub(super) originals_obstacle: Option<String>,
    pub(super) finished: FinishedReplays,
    pub(super) turn: Turn,
    /// Differs from `turn` while an adaptive replay runs.
    pub(super) plan_turn: Turn,
    /// Messages that other replays may still move without approval.
    pub(super) reserved_budget: i64,
    pub(super) planning: Planning,
    /// Why requester and approver can't be verified.
    pub(super) unverifiable: Option<Unverifiable>,
    pub(super) worker: WorkerState,
}

impl<'a> ReplayFacts<'a> {
    pub(super) fn capabilities(&self) -> Capabilities {
        self.pipeline.as_ref().map(|pipeline| pipeline.spec.broker.capabilities()).unwrap_or_default()
    }

    /// The facts of a replay without a pipeline, a plan or a worker.
    pub(super) fn new(replay: DlqReplay, settings: &'a ReplaySettings, now: Timestamp) -> Self {
        Self {
            replay,
            now,
            settings,
            pipeline: None,
            beyond_grants: None,
            originals_obstacle: None,
            finished: FinishedReplays::default(),
            turn: Turn::Free,
            plan_turn: Turn::Free,
            reserved_budget: 0,
            planning: Planning::default(),
            unverifiable: None,
            worker: WorkerState::Absent,
        }
    }

    /// Whether a discard leaves its messages on the broker.
    pub(super) fn has_ledger(&self) -> bool {
        self.pipeline.as_ref().is_some_and(|pipeline| pipeline.spec.broker.capabilities().has_ledger)
    }

    /// The time that has passed since a moment; zero for one in the future.
    pub(super) fn since(&self, time: &Time) -> Duration {
        Duration::try_from(self.now.duration_since(time.0)).unwrap_or_default()
    }
}
