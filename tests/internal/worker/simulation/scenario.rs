//! The dimensions of the simulation.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;

use crate::internal_tests::harness::WORK_QUEUE;

const SEEDS: u64 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Mode {
    Plain,
    Adaptive,
    /// Together with the messages of a second work queue, whose consumer is healthy.
    Joint,
    Recovery,
}

/// What the broker shows of its consumers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Evidence {
    Prompt,
    /// Depths that are up to five seconds old, and counters with this interval in seconds.
    Statistics(u64),
    ResetCounters,
    NoCounters,
    /// Offsets, which are committed after the work, at this interval in seconds.
    Commits(u64),
    /// A client takes a batch, and commits it within five seconds, whether or not it is handled.
    EarlyCommits,
    /// The broker answers no request for counts for this many seconds.
    Missing(u64),
}

/// The replayed messages that fail again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Failures {
    None,
    OnePercent,
    /// All messages of the second cause.
    OneCause,
    /// Those from this number on.
    From(u32),
    All,
}

/// What the application does with messages that the replay has not moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OtherMessages {
    None,
    Live,
    /// Every fifth live message becomes a dead letter.
    LiveFailures,
    /// Live messages overtake the moved ones.
    HigherPriority,
    /// Some live messages are always ready.
    Backlog,
    /// It schedules messages in its delay queue during the replay.
    Scheduled,
}

/// How the target can lose messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TargetLimit {
    None,
    Length(u64),
    /// It drops messages after this time in seconds.
    Ttl(u64),
    /// As `Ttl`, until a user raises it to a day.
    RaisedTtl(u64),
}

/// What happens some seconds after the first move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disturbance {
    None,
    /// Another worker resumes the run.
    Kill,
    ConsumerRestart,
    /// The broker closes all connections, so that acknowledgements and confirms are lost.
    Outage,
    Purge,
}

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) seed: u64,
    pub(super) mode: Mode,
    pub(super) has_ramp: bool,
    pub(super) dead_letters: u32,
    pub(super) target: &'static str,
    pub(super) rate: u32,
    pub(super) job: Duration,
    pub(super) has_varying_jobs: bool,
    /// How long a consumer works on a message that fails.
    pub(super) timeout: Duration,
    pub(super) workers: u32,
    /// For each worker.
    pub(super) prefetch: u32,
    pub(super) failures: Failures,
    /// Whether a failed message passes the application's delay queue once.
    pub(super) has_backoff: bool,
    /// Whether a consumer rejects a failed message instead of publishing it, and the target drops it.
    pub(super) drops_failures: bool,
    pub(super) backlog: u32,
    pub(super) others: OtherMessages,
    pub(super) limit: TargetLimit,
    pub(super) evidence: Evidence,
    pub(super) disturbance: Disturbance,
}

pub(super) fn choose<T: Copy>(seed: u64, dimension: impl Hash, values: &[T]) -> T {
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, dimension));
    values[hash as usize % values.len()]
}

impl Scenario {
    pub(super) fn draw_all(mode: Mode, failures: Failures) -> impl Iterator<Item = Self> {
        let factor = std::env::var("REDRIVE_SEEDS").map_or(1, |count| count.parse::<u64>().unwrap());
        let first = BuildHasherDefault::<DefaultHasher>::new().hash_one((mode, failures)) % 1_000 * 1_000;
        (first..first + SEEDS * factor).map(move |seed| Self::draw(seed, mode, failures))
    }

    /// One consumer with quick jobs on a quiet queue.
    pub(super) fn quiet(mode: Mode, failures: Failures) -> Self {
        Self {
            seed: 0,
            mode,
            has_ramp: false,
            dead_letters: 200,
            target: WORK_QUEUE,
            rate: 100,
            job: Duration::from_millis(1),
            has_varying_jobs: false,
            timeout: Duration::from_millis(1),
            workers: 1,
            prefetch: 1,
            failures,
            has_backoff: false,
            drops_failures: false,
            backlog: 0,
            others: OtherMessages::None,
            limit: TargetLimit::None,
            evidence: Evidence::Prompt,
            disturbance: Disturbance::None,
        }
    }

    fn draw(seed: u64, mode: Mode, failures: Failures) -> Self {
        use Disturbance as D;
        use Evidence as E;
        use OtherMessages as O;
        use TargetLimit as L;
        let evidence = [
            E::Prompt,
            E::Statistics(5),
            E::Statistics(60),
            E::ResetCounters,
            E::NoCounters,
            E::Commits(1),
            E::Commits(60),
            E::EarlyCommits,
            E::Missing(90),
        ];
        let others = [O::None, O::Live, O::LiveFailures, O::HigherPriority, O::Scheduled];
        let limits = [L::None, L::None, L::None, L::Length(200), L::Ttl(600), L::RaisedTtl(60)];
        let disturbances = [D::None, D::None, D::None, D::Kill, D::ConsumerRestart, D::Outage, D::Purge];
        let drawn = Self {
            seed,
            has_ramp: choose(seed, "ramp", &[false, false, false, true]),
            rate: choose(seed, "rate", &[10, 100, 10_000]),
            job: Duration::from_millis(choose(seed, "job", &[1, 50, 1_000, 15_000, 180_000])),
            has_varying_jobs: choose(seed, "varying", &[false, true]),
            timeout: Duration::from_millis(choose(seed, "timeout", &[1, 1_000, 30_000, 180_000])),
            workers: choose(seed, "workers", &[1, 3, 20]),
            prefetch: choose(seed, "prefetch", &[1, 10, 100_000]),
            has_backoff: choose(seed, "backoff", &[false, false, true]),
            backlog: choose(seed, "backlog", &[0, 6, 100]),
            others: choose(seed, "others", &others),
            limit: choose(seed, "limit", &limits),
            evidence: evidence[seed as usize % evidence.len()],
            disturbance: choose(seed, "disturbance", &disturbances),
            ..Self::quiet(mode, failures)
        };
        drawn.without_impossible_pairs()
    }

    /// A topic has no TTL for single messages, no priorities and no purge. A joint run has no store to resume from.
    fn without_impossible_pairs(mut self) -> Self {
        if self.has_offsets() && self.has_ttl() {
            self.limit = TargetLimit::None;
        }
        if self.has_offsets() && self.others == OtherMessages::HigherPriority {
            self.others = OtherMessages::Live;
        }
        let is_impossible = match self.disturbance {
            Disturbance::Purge => self.has_offsets(),
            Disturbance::Kill => self.mode == Mode::Joint,
            _ => false,
        };
        if is_impossible {
            self.disturbance = Disturbance::None;
        }
        self
    }

    pub(super) fn has_offsets(&self) -> bool {
        matches!(self.evidence, Evidence::Commits(_) | Evidence::EarlyCommits)
    }

    pub(super) fn has_statistics(&self) -> bool {
        matches!(self.evidence, Evidence::Statistics(_) | Evidence::ResetCounters | Evidence::NoCounters)
    }

    pub(super) fn has_ttl(&self) -> bool {
        matches!(self.limit, TargetLimit::Ttl(_) | TargetLimit::RaisedTtl(_))
    }

    /// The error with which a dead letter has failed before the replay.
    pub(super) fn cause_of(number: u32) -> &'static str {
        if number % 4 == 3 { "KeyError" } else { "ConnectionError" }
    }

    pub(super) fn fails(&self, number: u32) -> bool {
        match self.failures {
            _ if number >= self.dead_letters => {
                self.others == OtherMessages::LiveFailures && number.is_multiple_of(5)
            }
            Failures::None => false,
            Failures::OnePercent => number % 100 == 7,
            Failures::OneCause => Self::cause_of(number) == "KeyError",
            Failures::From(first) => number >= first,
            Failures::All => true,
        }
    }
}
