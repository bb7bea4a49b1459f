//! Only messages that the run has moved count as returned.

use std::time::Duration;

use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::settings::ReplayControls;

use super::kinds::Kinds;
use super::properties::{ModelRun, Step, controls, unlimited};
use super::setup::pause_reason;

const ALL: Kinds = Kinds { unselected: 0, discarded: 0, over_limit: 0, unroutable: 0 };
const MESSAGES: u32 = 400;
const SAMPLE: u32 = 50;
const BATCH: u32 = 10;

fn pause(run: &ModelRun) -> Option<String> {
    pause_reason(&run.engine).filter(|why| why.contains("failed again, the limit"))
}

/// Runs until the replay ends or pauses. For each moved message, `own` messages of the run and `others` unrelated
/// messages are dead-lettered.
fn run_while_messages_die(own: u32, others: u32) -> ModelRun {
    run_until_paused(controls(100, BATCH, 20), own, others)
}

fn run_until_paused(mut controls: ReplayControls, own: u32, others: u32) -> ModelRun {
    (controls.guard.stop_on_return_percent, controls.guard.sample, controls.guard.min_returns) =
        (20, SAMPLE, 10);
    let mut run = ModelRun::new(MESSAGES, ALL, controls, unlimited(None));
    while run.broker.ended.is_none() && pause(&run).is_none() {
        advance(&mut run, Duration::from_millis(5), own, others);
    }
    run
}

fn advance(run: &mut ModelRun, time: Duration, own: u32, others: u32) {
    let moved_at = run.now;
    run.wait(time);
    for step in [Step::Answer, Step::Keep, Step::Record, Step::Deliver(5), Step::Confirm(0)] {
        run.take(step);
    }
    while run.broker.later < run.broker.published() * (own + others) {
        (0..own + others).for_each(|_| run.broker.another_dies());
        run.broker.failed_again.extend((0..own).map(|_| moved_at));
    }
}

#[test]
fn test_messages_fail_although_another_replay_has_taken_the_earlier_failures() {
    let mut run = run_while_messages_die(1, 0);
    let before = run.broker.published();
    while run.broker.ended.is_none() {
        if pause(&run).is_some() {
            run.broker.failed_again.clear();
        }
        advance(&mut run, Duration::from_millis(100), 1, 0);
    }
    assert!(matches!(run.broker.ended, Some(ReplayOutcome::Stopped(_))), "{:?}", run.broker.ended);
    let canary = controls(1, 1, 1).guard.canary;
    assert_eq!(run.broker.published() - before, canary.messages * canary.tries);
}

#[test]
fn test_message_that_returns_between_the_last_two_checks_fails_the_test() {
    let step = Duration::from_millis(5);
    let mut controls = controls(100, BATCH, 20);
    controls.guard.canary.after = 100 * step;
    controls.guard.canary.messages = 1;
    controls.guard.canary.tries = 1;
    let mut run = run_until_paused(controls, 1, 0);
    let before = run.broker.published();
    while run.broker.published() == before {
        advance(&mut run, step, 0, 0);
    }
    (0..50).for_each(|_| advance(&mut run, step, 0, 0));
    while run.broker.ended.is_none() {
        advance(&mut run, step, 1, 0);
    }
    assert_eq!(run.broker.published() - before, 1);
}

#[test]
fn messages_that_fail_again_pause_the_replay() {
    for others in 0..5 {
        let run = run_while_messages_die(1, others);
        assert!(pause(&run).is_some(), "beside {others} others each");
        let published = run.broker.published();
        assert!(published <= SAMPLE + BATCH, "{published} were published beside {others} others each");
    }
}

#[test]
fn unrelated_failures_do_not_pause_the_replay() {
    let run = run_while_messages_die(0, 1);
    assert_eq!(run.broker.ended, Some(ReplayOutcome::Completed));
    assert_eq!(run.engine.counts().replayed, u64::from(MESSAGES));
}
