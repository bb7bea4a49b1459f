//! What is seen of a batch is known before the next begins.

use std::time::Duration;

use redrive::replay::outcome::ReplayOutcome;

use crate::replay_engine::kinds::Kinds;
use crate::replay_engine::properties::{Run, Step, controls, unlimited};

const ALL: Kinds = Kinds { unselected: 0, discarded: 0, over_limit: 0, unroutable: 0 };
const BATCH: u32 = 50;

/// Lets so many milliseconds pass in which everybody answers, aside from checks.
fn without_checks(run: &mut Run, millis: u32) {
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
fn a_batch_waits_for_the_check_of_the_one_before() {
    let mut run = Run::new(200, ALL, controls(500, BATCH, 100), unlimited(None));
    let mut sent = Vec::new();
    for _ in 0..4 {
        without_checks(&mut run, 400);
        sent.push(run.broker.published());
        run.take(Step::Answer);
    }
    // Nothing before the first check, and a batch for each that is answered.
    assert_eq!(sent, [0, 50, 100, 150]);
    assert_eq!(run.finish(), ReplayOutcome::Completed);
}

#[test]
fn a_batch_that_is_shorter_than_a_check_waits_for_none() {
    let mut run = Run::new(200, ALL, controls(100_000, BATCH, 100), unlimited(None));
    let mut sent = Vec::new();
    for _ in 0..3 {
        without_checks(&mut run, 400);
        sent.push(run.broker.published());
        run.take(Step::Answer);
    }
    assert_eq!(sent, [0, 100, 150], "the second begins while its check is under way");
    assert_eq!(run.finish(), ReplayOutcome::Completed);
}
