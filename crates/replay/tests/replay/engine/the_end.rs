//! The end of a read that has received fewer messages than the fence counted.

use std::time::Duration;

use redrive_replay::engine::outcome::ReplayOutcome;

use super::kinds::Kinds;
use super::properties::{ModelRun, Step, controls, unlimited};

const ALL: Kinds = Kinds { unselected: 0, discarded: 0, over_limit: 0, unroutable: 0 };

/// A run that has read three of six messages.
fn half_read() -> ModelRun {
    let mut run = ModelRun::new(6, ALL, controls(100, 10, 10), unlimited(None));
    run.take(Step::Answer);
    run.take(Step::Deliver(3));
    run
}

/// Waits for `after`, and then answers a queue check with no ready messages.
fn look_in_vain(run: &mut ModelRun, after: Duration) {
    run.wait(after);
    run.broker.shows_nothing_ready();
    run.take(Step::Answer);
}

#[test]
fn replay_waits_for_slow_deliveries() {
    let mut run = half_read();
    for _ in 0..8 {
        look_in_vain(&mut run, Duration::from_secs(1));
    }
    assert_eq!(run.finish(), ReplayOutcome::Completed);
    assert!(run.broker.origin().is_empty(), "all have moved");
    assert_eq!(run.engine.counts().replayed, 6);
}

#[test]
fn replay_completes_with_failures_if_another_client_took_its_messages() {
    let mut run = half_read();
    run.broker.is_emptied();
    assert_eq!(run.finish(), ReplayOutcome::CompletedWithFailures);
    assert_eq!((run.engine.counts().replayed, run.engine.counts().disappeared), (3, 3));
}
