//! The dimensions of the simulation.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;

use crate::internal_tests::harness::WORK_QUEUE;

const SEEDS: u64 = 12;

/// What the broker shows of its consumers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Evidence {
    Prompt,
    /// Depths that are up to five seconds old, and counters with this interval in seconds.
    Statistics(u64),
    ResetCounters,
    NoCounters,
    /// Offsets, which are committed at this interval in seconds.
    Commits(u64),
}

/// The replayed messages that fail again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failures {
    None,
    OnePercent,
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
    /// It schedules messages in its delay queue during the replay.
    Scheduled,
}

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) seed: u64,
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
    pub(super) backlog: u32,
    pub(super) others: OtherMessages,
    pub(super) max_length: Option<u64>,
    pub(super) evidence: Evidence,
}

pub(super) fn choose<T: Copy>(seed: u64, dimension: impl Hash, values: &[T]) -> T {
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, dimension));
    values[hash as usize % values.len()]
}

impl Scenario {
    pub(super) fn draw_all(failures: Failures) -> impl Iterator<Item = Self> {
        let factor = std::env::var("REDRIVE_SEEDS").map_or(1, |count| count.parse::<u64>().unwrap());
        (0..SEEDS * factor).map(move |seed| Self::draw(seed, failures))
    }

    fn draw(seed: u64, failures: Failures) -> Self {
        let evidence = [
            Evidence::Prompt,
            Evidence::Statistics(5),
            Evidence::Statistics(60),
            Evidence::ResetCounters,
            Evidence::NoCounters,
            Evidence::Commits(1),
            Evidence::Commits(60),
        ];
        let others =
            [OtherMessages::None, OtherMessages::Live, OtherMessages::LiveFailures, OtherMessages::Scheduled];
        Self {
            seed,
            dead_letters: 200,
            target: WORK_QUEUE,
            rate: choose(seed, "rate", &[10, 100, 10_000]),
            job: Duration::from_millis(choose(seed, "job", &[1, 50, 1_000, 15_000, 180_000])),
            has_varying_jobs: choose(seed, "varying", &[false, true]),
            timeout: Duration::from_millis(choose(seed, "timeout", &[1, 1_000, 30_000, 180_000])),
            workers: choose(seed, "workers", &[1, 3, 20]),
            prefetch: choose(seed, "prefetch", &[1, 10, 100_000]),
            failures,
            has_backoff: choose(seed, "backoff", &[false, false, true]),
            backlog: choose(seed, "backlog", &[0, 6, 100]),
            others: choose(seed, "others", &others),
            max_length: None,
            evidence: evidence[seed as usize % evidence.len()],
        }
    }

    pub(super) fn fails(&self, number: u32) -> bool {
        match self.failures {
            _ if number >= self.dead_letters => {
                self.others == OtherMessages::LiveFailures && number.is_multiple_of(5)
            }
            Failures::None => false,
            Failures::OnePercent => number % 100 == 7,
            Failures::From(first) => number >= first,
            Failures::All => true,
        }
    }
}
