//! The events that a run receives, and the commands that it gives to its driver. Parts are named by their index.

use std::collections::HashSet;

use jiff::Timestamp;

use crate::count::Count;
use crate::engine::{CommandNumber, EngineCommand, EngineEvent, Tag};
use crate::evidence::ConsumerSample;
use crate::exits::RunDepth;
use crate::policy::{SurveyItem, SurveyResult, TargetReport};
use crate::settings::{ReplayControls, RunFence};

#[derive(Clone, Debug)]
pub enum RunEvent {
    Engine(EngineEvent),
    /// The answer to [`RunCommand::CheckQueues`], with the ready messages of the replayed queue.
    QueuesChecked {
        number: CommandNumber,
        ready: u64,
        targets: Vec<CheckedTarget>,
    },
    /// A message was read that may take an exit which no check has covered.
    ExitsChanged,
    /// These records must stay after all, because their keys may have newer records by now.
    Outdated(HashSet<Tag>),
    /// A read of a leased queue has found the publishes with these numbers among the dead letters.
    ReturnsSeen(Vec<u64>),
    /// The answer to [`RunCommand::CountReturns`]. `None` if the connection was lost.
    ReturnsCounted(Option<Vec<CountedReturns>>),
    /// The answer to [`RunCommand::Disconnect`].
    Disconnected,
    ConsumersSampled {
        part: usize,
        sample: ConsumerSample,
    },
    /// The next findings of [`RunObservation::Survey`].
    Surveyed(Vec<SurveyItem>),
    SurveyEnded(SurveyResult),
    /// A survey would not be safe, for this reason.
    SurveyRefused(String),
    /// The answer to [`RunObservation::Remaining`].
    RemainingCounted {
        is_complete: bool,
        parts: Vec<RemainingMessages>,
    },
    /// The answer to [`RunObservation::ReleasedQueue`].
    ReleasedQueueCounted {
        part: usize,
        depth: Option<u64>,
        problem: Option<String>,
    },
    /// The answer to [`RunObservation::FinalReturns`].
    FinalReturnsCounted(Vec<CountedReturns>),
    /// Another attempt must follow, for this reason.
    FinalCountPostponed(String),
    /// Pace, guard or pause have changed, or the run is cancelled.
    ControlsChanged(ReplayControls),
    /// Send the test messages now, if the replay guard has paused the run.
    TestRequested,
    /// The worker must settle its messages and stop. Another worker continues the run.
    Stop,
    /// Time has passed.
    Tick,
}

impl From<EngineEvent> for RunEvent {
    fn from(event: EngineEvent) -> Self {
        Self::Engine(event)
    }
}

/// The driver carries out commands in their order.
#[derive(Clone, Debug)]
pub enum RunCommand {
    /// Never [`EngineCommand::CheckQueues`].
    Engine(EngineCommand),
    /// Count the ready messages of the replayed queue, and then check these targets.
    CheckQueues(CommandNumber, Vec<TargetQuery>),
    /// Read the replayed queue in the session, under its lock.
    CountReturns(Vec<ReturnQuery>),
    /// End any read, and close the session. No pass follows.
    Disconnect,
    Observe(RunObservation),
    /// No message is unacknowledged, and each part has its [end](super::Part::end).
    End,
}

/// A read that needs no session.
#[derive(Clone, Debug)]
pub enum RunObservation {
    /// Count the target and the retry queues of a part.
    Consumers(usize),
    /// Read the queues for the next round of the only part. It has no fence before its first pass.
    Survey(Option<ReturnQuery>),
    /// Account for the planned messages of these parts that have not moved.
    Remaining { parts: Vec<usize>, is_early: bool },
    /// Read the settings of a part's target, and count the replayed queue.
    ReleasedQueue(usize),
    /// Count the returns in all queues for dead letters.
    FinalReturns { queries: Vec<ReturnQuery>, urgency: CountUrgency },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CountUrgency {
    /// Another reader or an outage causes another attempt.
    CanRepeat,
    LastAttempt,
    /// The run has ended early, and a user may be waiting.
    Brief,
}

#[derive(Clone, Copy, Debug)]
pub struct TargetQuery {
    pub part: usize,
    pub depth: RunDepth,
    /// Whether to count the part's other queues for dead letters.
    pub counts_other_queues: bool,
}

#[derive(Clone, Debug, Default)]
pub struct CheckedTarget {
    pub report: TargetReport,
    /// Whether a message that fails again may be dropped.
    pub loses_failures: bool,
    /// Whether a rejected message is dropped, even if consumers are expected to publish their failures instead.
    pub drops_rejections: bool,
    /// Whether its permits depend on the messages that consumers have tried.
    pub needs_progress: bool,
    /// The ready messages of the other queues for dead letters.
    pub other_queues: Vec<(String, u64)>,
}

#[derive(Clone, Debug)]
pub struct ReturnQuery {
    pub part: usize,
    /// Only messages that have moved from its time on count.
    pub fence: RunFence,
    /// The messages that have left the replayed queue.
    pub moved: u64,
    /// The messages that the run has left in the replayed queue.
    pub left_in_queue: u64,
    /// The maximum number of messages that the part has moved.
    pub sent: u64,
    /// The other queues for dead letters that have grown.
    pub grown_queues: Vec<String>,
    /// Whether no count of the replayed queue has shown a new dead letter since the last move.
    pub has_steady_depth: bool,
}

#[derive(Clone, Debug)]
pub struct CountedReturns {
    pub returned: Count,
    /// Dead letters that may be moved messages. They can pause a run, but don't prove that it has failed.
    pub suspected: u64,
}

impl CountedReturns {
    pub fn of(returned: Count) -> Self {
        Self { returned, suspected: 0 }
    }
}

/// What the end of a run has found out about one part.
#[derive(Clone, Copy, Debug, Default)]
pub struct RemainingMessages {
    pub disappeared: u64,
    pub uncounted: u64,
    /// Set if the target is known to have none.
    pub lacks_consumers: bool,
}

/// The next commands, and when to send a [`RunEvent::Tick`] if no other event comes first.
#[derive(Debug, Default)]
pub(super) struct Output {
    pub(super) commands: Vec<RunCommand>,
    pub(super) wake: Option<Timestamp>,
}

impl Output {
    pub(super) fn observe(&mut self, observation: RunObservation) {
        self.commands.push(RunCommand::Observe(observation));
    }

    /// Whether a time has come. If not, the run is woken at that time.
    pub(super) fn is_due(&mut self, at: Timestamp, now: Timestamp) -> bool {
        if now < at && at < Timestamp::MAX {
            self.wake = Some(self.wake.map_or(at, |wake| wake.min(at)));
        }
        at <= now
    }
}
