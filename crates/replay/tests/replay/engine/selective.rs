//! When a run that leaves most messages in the queue replaces or cancels its consumer.

use std::ops::RangeInclusive;

use jiff::Timestamp;
use redrive_replay::engine::{
    DeliveredMessage, EngineCommand, EngineEvent, EngineOptions, MessageAction, ReadExtent, Tag,
};
use redrive_replay::run::{Run, RunCommand, RunEvent};
use redrive_replay::settings::KeptReason;
use rstest::rstest;

use super::properties::{controls, unlimited};
use super::setup::RunSetup;

/// Its consumers have a prefetch of 20.
fn open(planned: u64, requeued: u64) -> Run {
    let setup = RunSetup::new(unlimited(None), controls(1_000, 10, 10));
    let options = EngineOptions {
        extent: ReadExtent::WholeQueue,
        planned: Some(planned),
        requeued,
        ..EngineOptions::default()
    };
    let mut engine = setup.into_run(options, false, Timestamp::UNIX_EPOCH);
    engine.step([RunEvent::Tick], Timestamp::UNIX_EPOCH);
    engine.step([RunEvent::from(EngineEvent::Opened { ready: 1_000 })], Timestamp::UNIX_EPOCH);
    engine
}

/// Every fourth message is selected.
fn deliver(engine: &mut Run, channel: u16, numbers: RangeInclusive<u64>) -> Vec<RunCommand> {
    let events = numbers.map(|number| {
        let decision = match number % 4 {
            0 => MessageAction::Publish { over_limit: false },
            _ => MessageAction::Leave { why: KeptReason::NotSelected, name: None },
        };
        RunEvent::from(EngineEvent::Read(DeliveredMessage::new(
            Tag { pass: 1, channel, number },
            100,
            decision,
        )))
    });
    engine.step(events, Timestamp::UNIX_EPOCH)
}

fn starts_consumer(commands: &[RunCommand]) -> bool {
    commands.iter().any(|command| matches!(command, RunCommand::Engine(EngineCommand::Consume { .. })))
}

#[test]
fn full_consumer_is_replaced_before_its_messages_are_settled_but_not_a_second_one() {
    let mut engine = open(250, 0);

    assert!(!starts_consumer(&deliver(&mut engine, 0, 1..=19)));
    assert!(starts_consumer(&deliver(&mut engine, 0, 20..=20)));
    assert!(!starts_consumer(&deliver(&mut engine, 1, 1..=20)));
}

#[rstest]
#[case::all_found(5, 0, true)]
#[case::one_missing(6, 0, false)]
#[case::order_needs_the_rest(5, 1_000, false)]
fn read_ends_with_its_plan(#[case] planned: u64, #[case] requeued: u64, #[case] ends: bool) {
    let commands = deliver(&mut open(planned, requeued), 0, 1..=20);

    let cancels = commands.iter().any(|command| matches!(command, RunCommand::Engine(EngineCommand::Cancel)));
    assert_eq!(cancels, ends);
}
