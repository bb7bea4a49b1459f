//! The settings of one run, checked and with every default filled in.

pub mod setting_names;
pub mod thresholds;

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::edit::edit_failure::EditFailure;
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::time::TimestampExt;

/// Where messages move to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplayTarget {
    /// A queue, through the default exchange.
    Queue(String),
    /// An exchange with a routing key.
    Exchange {
        /// Its name.
        name: String,
        /// The routing key.
        routing_key: String,
    },
    /// The exchange and routing key that each message was first published with, where the
    /// exchange is one of these.
    Origin {
        /// Exchanges that are bound to the source or listed in the pipeline.
        exchanges: Vec<String>,
    },
    /// Nowhere: each message is recorded and deleted.
    Discard,
}

impl ReplayTarget {
    /// The one queue that messages reach, if that is known. `routes` are the queues that the target reaches.
    pub fn only_queue(&self, routes: &[String]) -> Option<String> {
        match (self, routes) {
            (Self::Queue(name), _) | (_, [name]) => Some(name.clone()),
            _ => None,
        }
    }
}

/// How fast messages move. May change during a run.
#[derive(Clone, Debug, PartialEq)]
pub struct RunPace {
    /// The maximum number of messages per second.
    pub per_second: u32,
    /// Messages between two pauses.
    pub batch: u32,
    /// How long each pause lasts; zero for none.
    pub pause: Duration,
    /// A slow start.
    pub ramp: Option<RunRamp>,
    /// The maximum number of messages in flight. A crash duplicates at most this many.
    pub window: u32,
}

impl RunPace {
    /// The messages per second that the ramp allows this long after its start.
    pub(crate) fn per_second_after(&self, elapsed: Duration) -> f64 {
        let full = f64::from(self.per_second);
        let Some(ramp) = &self.ramp else { return full };
        let steps = i32::try_from(elapsed.as_nanos() / ramp.every.as_nanos().max(1)).unwrap_or(i32::MAX);
        (f64::from(ramp.from) * f64::from(ramp.factor).powi(steps)).min(full)
    }
}

/// A slow start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunRamp {
    /// Messages per second at the start.
    pub from: u32,
    /// How long each step lasts.
    pub every: Duration,
    /// By how much the rate grows with each step.
    pub factor: u32,
}

/// When a run pauses or stops automatically. May change during a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunGuard {
    /// Pause when this percentage of the last `sample` messages has returned.
    pub stop_on_return_percent: u32,
    /// How many of the last moved messages count.
    pub sample: u32,
    /// Messages that must have returned before the percentage counts.
    pub min_returns: u32,
    /// How it tests whether the failures are over.
    pub canary: RunCanary,
    /// Pause while the target has more ready messages than this.
    pub pause_above_target_depth: Option<u64>,
    /// Move only while the target has a consumer.
    pub require_consumers: bool,
    /// Stop once this many messages were unroutable.
    pub max_unroutable: u32,
    /// The shortest wait after the last message before counting returned messages.
    pub wait_for_returns: Duration,
}

impl RunGuard {
    /// Whether the results of moved messages decide when further ones may move.
    pub fn waits_for_evidence(&self) -> bool {
        self.require_consumers && !self.wait_for_returns.is_zero()
    }
}

/// A few messages that test, after a pause, whether the failures are over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunCanary {
    /// Messages per test.
    pub messages: u32,
    /// How long to wait before each test.
    pub after: Duration,
    /// Failed tests before it stops permanently.
    pub tries: u32,
}

/// The limits of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of messages to move, from both the selection and the approval.
    pub messages: Option<u64>,
    /// Messages in the queue that the plan did not select.
    pub unselected: u64,
    /// The maximum number of messages to read.
    pub scan: u64,
    /// The run's time limit, counted from the first moved message.
    pub deadline: Duration,
    /// The broker's consumer timeout, if the consumer can't set its own. After half of it the run requeues all
    /// messages and reads them again.
    pub consumer_timeout: Option<Duration>,
    /// The memory and channels that reading may use.
    pub resources: ReadResources,
}

/// The resources that limit a run's prefetch, in addition to its window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadResources {
    /// The maximum size in bytes of the selected messages in memory. A larger message is held alone.
    pub bytes: u64,
    /// The mean size of selected messages, by the plan; 0 if it is unknown.
    pub mean_size: u64,
    /// How many channels may hold messages.
    pub channels: u16,
}

impl ReadResources {
    /// The default memory limit of a worker, in MiB.
    pub const DEFAULT_MEMORY: u32 = 256;

    /// The resources of a worker with this memory limit in MiB. Selected messages get an eighth: the AMQP client copies
    /// each to publish it, more are in transit, and the allocator keeps freed memory for a second.
    #[must_use]
    pub fn with_memory(mebibytes: u32) -> Self {
        Self { bytes: (u64::from(mebibytes) << 20) / 8, mean_size: 0, channels: 2_000 }
    }
}

impl Default for ReadResources {
    fn default() -> Self {
        Self::with_memory(Self::DEFAULT_MEMORY)
    }
}

/// The end marker of a replay, where reading stops: messages that arrive later are behind the fence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunFence {
    /// Messages ready at the start, by a passive declaration.
    pub count: u64,
    /// The time of that count.
    pub time: Timestamp,
}

impl RunFence {
    /// Rounds the time down like that in a replay's headers, so that no later move seems to precede the fence.
    pub fn at(count: u64, time: Timestamp) -> Self {
        Self { count, time: time.to_whole_millis() }
    }
}

/// The classifier's decision for a message.
#[derive(Clone, Debug, PartialEq)]
pub enum MessageDecision {
    /// Publish it; the flag selects the queue for messages replayed too often.
    Publish {
        /// The rewritten message.
        message: Box<Outgoing>,
        /// Whether it goes to the queue for messages that were replayed too often.
        over_limit: bool,
    },
    /// Record it and delete it.
    Discard,
    /// Leave it in the queue.
    Leave(KeptReason),
}

/// Why a message is left in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum KeptReason {
    /// The selection does not match it.
    NotSelected,
    /// It has failed in a queue of another pipeline or application.
    OtherQueue,
    /// This run moved it before, and it returned.
    Returned,
    /// It was dead-lettered after the fence.
    BehindFence,
    /// With `to: origin`: its origin is unknown, or not allowed.
    UnknownOrigin,
    /// It was replayed too often, and there is no queue for such messages.
    TooManyReplays,
    /// It can never be published.
    Unmovable,
    /// It may not work in its consumer, and the replay does not allow that.
    Incompatible,
    /// Its key has or may have a newer record, and no user has chosen to replay such records.
    MayOverwrite,
    /// The edit does not apply to it.
    EditNotApplicable(EditFailure),
    /// It is the original of an edited message, and the selection does not ask for originals.
    Superseded,
}

impl KeptReason {
    /// Whether the message counts as selected although it stays.
    #[must_use]
    pub fn is_selected(self) -> bool {
        matches!(
            self,
            Self::UnknownOrigin
                | Self::TooManyReplays
                | Self::Unmovable
                | Self::Incompatible
                | Self::MayOverwrite
        )
    }
}

/// The settings that may change during a run. A change of the pace ends the current batch.
#[derive(Clone, Debug, PartialEq)]
pub struct ReplayControls {
    /// The pace.
    pub pace: RunPace,
    /// The settings of the replay guard.
    pub guard: RunGuard,
    /// Why the run must pause. It requeues its messages and releases the queue.
    pub pause: Option<String>,
    /// End the run permanently.
    pub cancel: bool,
}
