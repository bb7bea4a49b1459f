//! The answer of a policy.

use std::time::Duration;

use jiff::Timestamp;

use crate::engine::outcome::ReplayOutcome;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Permit {
    Move(Allowance),
    Wait(Wait),
    /// End the pass, and read the queue. The policy repeats this until it gets the result.
    Read(QueueRead),
    End(ReplayOutcome),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Allowance {
    /// How many more messages may be published. With none, the pass keeps its messages and shows no wait.
    pub(crate) messages: u64,
    /// Replaces the ramp, and limits the rate.
    pub(crate) per_second: Option<u32>,
    pub(crate) is_test: bool,
    /// Limits the prefetch, as a smaller window would.
    pub(crate) read_window: Option<u32>,
    /// Whether the pass must go on reading while messages wait, to receive those that fail again.
    pub(crate) awaits_returns: bool,
    /// Replaces the usual interval between checks of the queues.
    pub(crate) check_interval: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Wait {
    /// What the run waits for, as a clause.
    pub(crate) why: String,
    /// Whether something is wrong, or a user has paused the run. An ordinary wait is shown as running.
    pub(crate) is_pause: bool,
    pub(crate) is_test: bool,
    /// When it ends at the latest. Without that, the deadline ends it.
    pub(crate) until: Option<Timestamp>,
    /// When the policy decides again, if that is before `until`.
    pub(crate) review: Option<Timestamp>,
    /// From this time on, the run holds no messages and no lock.
    pub(crate) releases_at: Timestamp,
    /// Set if only a check of the queues can end it.
    pub(crate) check_interval: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QueueRead {
    /// Count the messages that have moved from this time on, and have failed again.
    Returns { since: Timestamp, is_test: bool },
    /// List the messages that may move, and those that have failed again.
    Survey,
}

impl Allowance {
    pub(crate) const UNLIMITED: Self = Self::of(u64::MAX);

    pub(crate) const fn of(messages: u64) -> Self {
        Self {
            messages,
            per_second: None,
            is_test: false,
            read_window: None,
            awaits_returns: false,
            check_interval: None,
        }
    }

    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            messages: self.messages.min(other.messages),
            per_second: lowest(self.per_second, other.per_second),
            is_test: self.is_test || other.is_test,
            read_window: lowest(self.read_window, other.read_window),
            awaits_returns: self.awaits_returns || other.awaits_returns,
            check_interval: lowest(self.check_interval, other.check_interval),
        }
    }
}

fn lowest<T: Ord>(first: Option<T>, second: Option<T>) -> Option<T> {
    first.into_iter().chain(second).min()
}

impl Wait {
    /// The usual interval between checks while the run waits for their result.
    pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(1);

    /// A pause in which the run releases its queue and observes nothing.
    pub(crate) fn pause(why: impl Into<String>, until: Option<Timestamp>) -> Self {
        Self {
            why: why.into(),
            is_pause: true,
            is_test: false,
            until,
            review: None,
            releases_at: Timestamp::UNIX_EPOCH,
            check_interval: None,
        }
    }

    /// An ordinary wait for what the checks of the queues show.
    pub(crate) fn for_consumers(why: impl Into<String>) -> Self {
        Self { is_pause: false, check_interval: Some(Self::CHECK_INTERVAL), ..Self::pause(why, None) }
    }
}

impl Permit {
    pub(crate) const UNLIMITED: Self = Self::Move(Allowance::UNLIMITED);

    /// The stricter of two permits.
    pub(crate) fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Move(first), Self::Move(second)) => Self::Move(first.and(second)),
            (first, second) if second.strictness() > first.strictness() => second,
            (first, _) => first,
        }
    }

    /// A read can go on during a wait that only checks the queues.
    fn strictness(&self) -> u8 {
        match self {
            Self::Move(_) => 0,
            Self::Wait(Wait { check_interval: Some(_), is_pause: false, .. }) => 1,
            Self::Wait(Wait { check_interval: Some(_), is_pause: true, .. }) => 2,
            Self::Read(_) => 3,
            Self::Wait(Wait { check_interval: None, is_pause: false, .. }) => 4,
            Self::Wait(Wait { check_interval: None, is_pause: true, .. }) => 5,
            Self::End(_) => 6,
        }
    }
}
