//! Replays on a broker whose consumer timeout can't be extended.

use std::time::Duration;

use redrive_dead_letter::time::TimestampExt;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::settings::RunRamp;

use super::kinds::Kinds;
use super::properties::{ModelRun, controls, unlimited};

const HOLD: Duration = Duration::from_secs(60);

/// Every second message is selected, so half of the messages are held and half are moved.
const HALF: Kinds = Kinds { unselected: 2, discarded: 0, over_limit: 0, unroutable: 0 };

#[test]
fn held_messages_are_requeued_and_reread_at_half_the_consumer_timeout() {
    for (hold, most) in [(Some(HOLD), HOLD / 2 + Duration::from_secs(1)), (None, Duration::MAX)] {
        let mut run = ModelRun::new(400, HALF, controls(1, 10, 5), unlimited(hold));
        assert_eq!(run.finish(), ReplayOutcome::Completed);
        assert!(run.longest <= most, "one was held for {:?}", run.longest);
        // Without a timeout the first message is held until the end, more than three minutes later.
        assert!(hold.is_some() || run.longest > 3 * HOLD, "{:?}", run.longest);
        let counts = run.engine.counts();
        assert_eq!((counts.examined, counts.replayed, counts.duplicates_possible), (400, 200, 0));
        assert_eq!(run.broker.origin(), (1..400).step_by(2).collect::<Vec<_>>());
        assert_eq!((run.broker.duplicates(), run.broker.disordered), (0, false));
    }
}

#[test]
fn run_ends_if_unroutable_messages_take_up_a_whole_pass() {
    let every_second = Kinds { unselected: 0, discarded: 0, over_limit: 0, unroutable: 2 };
    let mut run = ModelRun::new(200, every_second, controls(1, 1, 1), unlimited(Some(HOLD)));
    assert_eq!(run.finish(), ReplayOutcome::Unroutable);
    // Unroutable messages stay at the head of the queue, until they take up half of the consumer timeout.
    let counts = run.engine.counts();
    assert!(counts.replayed >= 29 && counts.replayed < 100, "{counts:?}");
    assert_eq!(run.broker.origin().len() as u64, 200 - counts.replayed);
}

#[test]
fn ramp_does_not_restart_after_a_requeue() {
    let mut slow = controls(4, 10, 5);
    slow.pace.ramp = Some(RunRamp { from: 1, every: Duration::from_secs(10), factor: 2 });
    let mut run = ModelRun::new(400, HALF, slow, unlimited(Some(HOLD)));
    let began = run.now;
    assert_eq!(run.finish(), ReplayOutcome::Completed);
    // 30 in the first 20 seconds, and 170 at four a second.
    let took = run.now.elapsed_since(began);
    assert!(took < Duration::from_secs(65), "{took:?}");
}
