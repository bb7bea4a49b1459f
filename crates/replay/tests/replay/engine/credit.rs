//! If nearly all messages stay in the queue, credit is limited by bytes, so that memory does not grow with the queue.

use jiff::Timestamp;
use redrive_replay::engine::{
    DeliveredMessage, EngineCommand, EngineEvent, EngineOptions, MessageAction, Tag,
};
use redrive_replay::run::{RunCommand, RunEvent};
use redrive_replay::settings::{KeptReason, Limits, ReadResources};

use super::properties::{controls, unlimited};
use super::setup::RunSetup;

const WINDOW: u32 = 10;
/// The engine's limit on the bytes in flight.
const UNDER_WAY: u64 = 4 * 1024 * 1024;

/// The credit of each consumer while `messages` messages of `bytes` bytes each are read and stay in the queue.
fn credits(messages: u64, bytes: u64) -> Vec<u64> {
    credits_within(ReadResources::default(), messages, bytes)
}

fn credits_within(resources: ReadResources, messages: u64, bytes: u64) -> Vec<u64> {
    let setup = RunSetup::new(Limits { resources, ..unlimited(None) }, controls(1_000, 10, WINDOW));
    let mut engine = setup.into_run(EngineOptions::default(), false, Timestamp::UNIX_EPOCH);
    let mut commands = engine.step([RunEvent::Tick], Timestamp::UNIX_EPOCH);
    commands.extend(
        engine.step([RunEvent::from(EngineEvent::Opened { ready: messages })], Timestamp::UNIX_EPOCH),
    );
    let mut credits = Vec::new();
    let mut reading = None;
    for _ in 0..messages {
        for command in commands.drain(..) {
            if let RunCommand::Engine(EngineCommand::Consume { pass, channel, prefetch }) = command {
                credits.push(u64::from(prefetch));
                reading = Some((pass, channel, 0));
            }
        }
        let (pass, channel, number) = reading.as_mut().expect("a consumer reads");
        *number += 1;
        let tag = Tag { pass: *pass, channel: *channel, number: *number };
        let decision = MessageAction::Leave { why: KeptReason::NotSelected, name: None };
        commands = engine.step(
            [RunEvent::from(EngineEvent::Read(DeliveredMessage::new(tag, bytes, decision)))],
            Timestamp::UNIX_EPOCH,
        );
    }
    credits
}

#[test]
fn credit_is_twice_the_window_at_first() {
    assert_eq!(credits(100, 1_000)[0], 2 * u64::from(WINDOW));
}

#[test]
fn credit_grows_only_up_to_the_limit_of_bytes_in_flight() {
    let small = credits(200_000, 1_000);
    let many = small.iter().max().copied().unwrap();
    assert_eq!(many, UNDER_WAY / 1_000, "{small:?}");
    let large = credits(10_000, 100_000);
    let few = large.iter().max().copied().unwrap();
    assert_eq!(few, UNDER_WAY / 100_000, "{large:?}");
}

#[test]
fn large_messages_take_no_more_channels_than_a_broker_has() {
    assert!(credits(1_000_000, 100_000).len() < 2_047);
    assert!(
        credits_within(ReadResources { channels: 20, ..ReadResources::default() }, 9_000, 200_000).len()
            <= 20
    );
}

#[test]
fn first_credit_depends_on_the_planned_mean_message_size() {
    let first = |mean_size| {
        credits_within(ReadResources { mean_size, ..ReadResources::default() }, 100, mean_size)[0]
    };
    assert_eq!([1_000, 5_000_000, 100_000_000].map(first), [20, 3, 1]);
}
