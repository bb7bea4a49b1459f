//! Fixtures and helpers that all cluster tests share.

pub(crate) mod amqp;
pub(crate) mod application;
pub(crate) mod broker;
pub(crate) mod browser;
pub(crate) mod clusters;
#[path = "../../support/helm.rs"]
pub(crate) mod helm;
#[path = "../../support/kubectl.rs"]
pub(crate) mod kubectl;
#[path = "../../support/kubernetes.rs"]
pub(crate) mod kubernetes;
pub(crate) mod log;
#[path = "../../support/promtool.rs"]
pub(crate) mod promtool;
pub(crate) mod proxy;
pub(crate) mod replays;
#[path = "../../support/rights.rs"]
pub(crate) mod rights;
pub(crate) mod scene;
pub(crate) mod soak;
pub(crate) mod tcp;
pub(crate) mod tls;
pub(crate) mod worker;
pub(crate) mod world;

use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

use redrive_testkit::patience::STEP;
pub(crate) use redrive_testkit::patience::{PATIENCE, eventually, eventually_within};
pub(crate) use redrive_testkit::{command, interrupt};

/// A variable that `hack/dev env` sets. Fails, never skips, where it is missing.
pub(crate) fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| {
        panic!(
            "{name} is not set: start the development cluster with `hack/dev up` and name it with \
             `eval \"$(hack/dev env)\"`"
        )
    })
}

/// A random number in `0..end`.
pub(crate) fn below(end: usize) -> usize {
    // Each RandomState has its own keys, which is random enough here.
    let draw = RandomState::new().hash_one(0) % u64::try_from(end).unwrap();
    usize::try_from(draw).unwrap()
}

/// Waits until a count stops changing. It counts polls instead of elapsed time, so that a stall of the whole process is
/// not mistaken for idleness.
pub(crate) async fn at_rest(what: &str, count: impl Fn() -> usize) {
    const STEPS: usize = 25;
    let started = Instant::now();
    let (mut last, mut steps) = (count(), 0);
    while steps < STEPS {
        assert!(started.elapsed() < PATIENCE, "{what}: not within {PATIENCE:?}; {last} so far");
        tokio::time::sleep(STEP).await;
        let now = count();
        steps = if now == last { steps + 1 } else { 0 };
        last = now;
    }
}

/// Polls for the given duration and panics on the first error.
pub(crate) async fn steadily<F>(what: &str, during: Duration, mut look: impl FnMut() -> F)
where
    F: Future<Output = Result<(), String>>,
{
    let started = Instant::now();
    while started.elapsed() < during {
        if let Err(reason) = look().await {
            panic!("{what}: {reason}");
        }
        tokio::time::sleep(STEP).await;
    }
}
