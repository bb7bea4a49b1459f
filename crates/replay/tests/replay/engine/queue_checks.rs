//! A batch waits for the queue check of the previous batch.

use std::time::Duration;

use redrive_replay::engine::outcome::ReplayOutcome;

use super::kinds::Kinds;
use super::properties::{ModelRun, Step, controls, unlimited};

const ALL: Kinds = Kinds { unselected: 0, discarded: 0, over_limit: 0, unroutable: 0 };
const BATCH: u32 = 50;

/// Advances by `millis` milliseconds, in which every request except the queue checks is answered.
fn without_checks(run: &mut ModelRun, millis: u32) {
    for _ in 0..millis {
        run.wait(Duration::from_millis(1));
        for step in [Step::Deliver(5), Step::Confirm(0), Step::Record, Step::Keep] {
            run.take(step);
        }
        while !run.broker.next_is_check() && run.broker.is_asked() {
            run.take(Step::Answer);
        }
    }
}

#[test]
fn batch_waits_for_the_queue_check_of_the_previous_batch() {
    let mut run = ModelRun::new(200, ALL, controls(500, BATCH, 100), unlimited(None));
    let mut sent = Vec::new();
    for _ in 0..4 {
        without_checks(&mut run, 400);
        sent.push(run.broker.published());
        run.take(Step::Answer);
    }
    // No message before the first check, and then one batch for each answered check.
    assert_eq!(sent, [0, 50, 100, 150]);
    assert_eq!(run.finish(), ReplayOutcome::Completed);
}

#[test]
fn batch_that_is_shorter_than_a_queue_check_starts_while_its_check_is_pending() {
    let mut run = ModelRun::new(200, ALL, controls(100_000, BATCH, 100), unlimited(None));
    let mut sent = Vec::new();
    for _ in 0..3 {
        without_checks(&mut run, 400);
        sent.push(run.broker.published());
        run.take(Step::Answer);
    }
    assert_eq!(sent, [0, 100, 150], "the second begins while its check is under way");
    assert_eq!(run.finish(), ReplayOutcome::Completed);
}

/// In the model's time, with a store that answers only twice a second.
#[rstest::rstest]
fn slow_checkpoints_do_not_lower_the_rate(#[values(10, 30, 50)] rate: u32) {
    let mut run = ModelRun::new(rate * 12, ALL, controls(rate, BATCH, 10), unlimited(None));
    // The first message waits for the first checkpoint.
    for tick in 1..=2_100 {
        run.wait(Duration::from_millis(5));
        let save = (tick % 100 == 0).then_some(Step::Keep);
        for step in [Step::Answer, Step::Deliver(5), Step::Confirm(0), Step::Record].into_iter().chain(save) {
            run.take(step);
        }
    }
    assert!((rate * 10 - 1..=rate * 10 + 5).contains(&run.broker.published()), "{}", run.broker.published());
}
