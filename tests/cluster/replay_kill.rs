//! The replay worker is killed while messages move: once at a slow pace, and repeatedly at full speed.

use std::time::{Duration, Instant};

use redrive_resources::DlqReplay;
use redrive_testkit::full::{long, size};
use rstest::rstest;
use serde_json::{Value, json};

use crate::kill::Process;
use crate::support::amqp::{Copies, Wire, numbered};
use crate::support::replays::{DLQ, SOURCE, phase_of, text_of};
use crate::support::worker::Run;
use crate::support::world::World;
use crate::support::{PATIENCE, below, eventually};

/// The number of messages in flight, and so the maximum number of duplicates for each kill.
const WINDOW: usize = 500;

const PURGED: &str = "may have been purged";

/// A replay of `messages` messages at this pace, whose worker the test starts.
async fn replay(version: &str, purpose: &str, messages: usize, pace: Value) -> (World, Wire, Run) {
    let mut world = World::for_replays_on(version, purpose).await;
    Run::without_pods(&mut world);
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"maxRate": 100_000}})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..messages)).await;
    let replay = world.replay("r", json!({"pace": pace})).await;
    let run = Run::of(&world, &replay).await;
    (world, wire, run)
}

/// Runs a last worker to completion, and waits until the DLQ is empty.
async fn finish(world: &World, wire: &Wire, run: &mut Run) -> DlqReplay {
    let is_empty = wire.ready(DLQ).await == 0;
    run.start().succeeds().await;
    let replay =
        world.until_replay("r", "has ended", |replay| phase_of(replay).starts_with("Completed")).await;
    // The last kill may have come after the last message.
    let text = text_of(&replay, "Succeeded");
    assert!(phase_of(&replay) == "Completed" || (is_empty && text.contains(PURGED)), "{text}");
    eventually("nothing is left in the dead-letter queue", async || match wire.ready(DLQ).await {
        0 => Ok(()),
        left => Err(format!("{left} are")),
    })
    .await;
    replay
}

/// Asserts that no message is lost, duplicates are within `duplicatesPossible`, every moved message has an audit
/// record, and the counts are within their stated bounds.
fn check(copies: &Copies, run: &Run, replay: &DlqReplay, messages: usize, most: usize) {
    let progress = replay.status.as_ref().unwrap().progress.as_ref().unwrap();
    let possible = usize::try_from(progress.duplicates_possible).unwrap();
    println!(
        "{messages} messages: {} lost, {} doubled, {possible} said to be possible, {} and up to {} counted",
        copies.lost(messages).len(),
        copies.doubled(),
        progress.replayed,
        progress.replayed + progress.checkpoint().under_way,
    );
    assert!(copies.lost(messages).is_empty(), "{:?}", copies.lost(messages));
    assert!(copies.doubled() <= possible, "{progress:?}");
    assert!(possible <= most, "{progress:?}");
    copies.assert_alike();
    assert_eq!(run.recorded(), copies.ids(), "what has moved is recorded");
    let (moved, counted) = (i64::try_from(messages).unwrap(), progress.replayed);
    assert!(counted <= moved && moved <= counted + progress.checkpoint().under_way, "{progress:?}");
    assert!(
        counted + progress.uncounted.unwrap_or_default() >= moved,
        "each is in one of the numbers: {progress:?}"
    );
}

/// Starts a worker and kills it: every fourth worker at a random moment of its first second, the others after more
/// messages have moved. Returns false if the worker finished first.
async fn kill_one(run: &mut Run, wire: &Wire, number: usize, share: usize) -> bool {
    let before = wire.ready(SOURCE).await;
    let mut worker = run.start();
    if number % 4 == 3 {
        let moment = u64::try_from(below(1_000)).unwrap();
        tokio::time::sleep(Duration::from_millis(moment)).await;
    } else {
        let enough = before + 1 + below(share);
        let started = Instant::now();
        loop {
            let moved = wire.ready(SOURCE).await;
            if moved >= enough {
                break;
            }
            if let Some(status) = worker.ended() {
                assert!(status.success(), "it ended, {status}, with {moved} moved: {}", worker.said());
                return false;
            }
            assert!(started.elapsed() < PATIENCE, "{moved} of {enough} have moved: {}", worker.said());
        }
    }
    if let Some(status) = worker.ended() {
        assert!(status.success(), "it ended, {status}: {}", worker.said());
        return false;
    }
    // `Worker::kill` would panic if the worker has just exited.
    drop(worker);
    println!("killed with {} moved", wire.ready(SOURCE).await);
    true
}

/// Kills up to `kills` workers during a replay of `messages` messages, and accounts for every message.
async fn kills_lose_nothing(version: &str, purpose: &str, messages: usize, kills: usize) {
    let pace = json!({"messagesPerSecond": 100_000, "batch": 1_000, "window": WINDOW});
    let (world, wire, mut run) = replay(version, purpose, messages, pace).await;
    let mut killed = 0;
    // If the test stalls for a few seconds, the worker may finish before it is killed.
    while killed < kills && kill_one(&mut run, &wire, killed, messages / (kills + 1)).await {
        killed += 1;
    }
    assert!(killed > 0, "none was killed");
    let replay = finish(&world, &wire, &mut run).await;
    check(&wire.copies(SOURCE).await, &run, &replay, messages, WINDOW * killed);
    world.leave().await;
}

/// T2
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_is_killed_while_it_holds_messages_loses_none(#[values("43", "40")] version: &str) {
    let pace = json!({"messagesPerSecond": 1, "batch": 10, "window": 100});
    let (world, wire, mut run) = replay(version, "rk-holds", 100, pace).await;
    let worker = run.start();
    eventually("some have moved, and it holds the others", async || {
        let (left, moved) = (wire.ready(DLQ).await, wire.ready(SOURCE).await);
        if left == 0 && moved >= 10 { Ok(()) } else { Err(format!("{left} left, {moved} moved")) }
    })
    .await;
    worker.kill();
    eventually("what it held is back", async || {
        let (left, moved) = (wire.ready(DLQ).await, wire.ready(SOURCE).await);
        if left > 0 && left + moved >= 100 { Ok(()) } else { Err(format!("{left} left, {moved} moved")) }
    })
    .await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 1_000}})).await;
    let replay = finish(&world, &wire, &mut run).await;
    check(&wire.copies(SOURCE).await, &run, &replay, 100, 100);
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn returns_include_messages_that_a_killed_worker_had_not_counted() {
    let mut world = World::for_replays("rk-back").await;
    Run::without_pods(&mut world);
    world.start();
    world.create_ready("orders", json!({})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..20)).await;
    let guard = json!({"requireConsumers": false, "waitForReturns": "5s"});
    let spec = json!({"select": {"limit": 8}, "pace": {"messagesPerSecond": 1}, "guard": guard});
    let replay = world.replay("r", spec).await;
    let mut run = Run::of(&world, &replay).await;
    kill_one(&mut run, &wire, 0, 1).await;
    let failing = wire.fail(SOURCE).await;
    run.start().succeeds().await;
    let replay = world.until_phase("r", "MessagesReturned").await;
    let summary = replay.status.unwrap().summary.unwrap();
    assert!(
        summary.returned.is_some_and(|returned| (8..=8 + summary.duplicates_possible).contains(&returned)),
        "{summary:?}"
    );
    failing.stop().await;
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn purge_between_two_workers_completes_with_failures() {
    let pace = json!({"messagesPerSecond": 1, "batch": 100});
    let (world, wire, mut run) = replay("43", "rk-purge", 100, pace).await;
    kill_one(&mut run, &wire, 0, 1).await;
    eventually("what it held is back", async || {
        let (left, moved) = (wire.ready(DLQ).await, wire.ready(SOURCE).await);
        if left + moved >= 100 { Ok(()) } else { Err(format!("{left} left, {moved} moved")) }
    })
    .await;
    world.broker.purge(&world.vhost, DLQ).await;
    run.start().succeeds().await;
    let summary = world.until_phase("r", "CompletedWithFailures").await.status.unwrap().summary.unwrap();
    assert!(summary.message.contains(PURGED), "{summary:?}");
    assert_eq!((summary.selected, summary.stayed), (Some(100), Some(0)), "{summary:?}");
    world.leave().await;
}

/// T27
#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_is_killed_at_full_speed_loses_nothing() {
    kills_lose_nothing(
        "43",
        "rk-few",
        size("messages of a worker that is killed five times", 6_000, 12_000),
        5,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_is_killed_at_full_speed_loses_nothing_on_4_0() {
    kills_lose_nothing("40", "rk-few40", 12_000, 5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_is_killed_fifty_times_loses_nothing() {
    if long("a worker killed fifty times among 100,000 messages") {
        kills_lose_nothing("43", "rk-many", 100_000, 50).await;
    }
}

#[tokio::test]
async fn in_process_replay_pauses_after_two_operator_kills() {
    let world = World::for_replays("rk-operator").await;
    let start = || Process::start(&world, &std::env::var("KUBECONFIG").unwrap());
    let mut operator = start();
    world.create_ready("orders", json!({})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..500)).await;
    // A kill between two batches leaves no message in flight, so it can't be distinguished from a graceful stop.
    world.replay("r", json!({"pace": {"messagesPerSecond": 1, "batch": 200}})).await;
    let until_moving = async || {
        let before = wire.ready(SOURCE).await;
        let has_grown = async || (wire.ready(SOURCE).await > before + 1).then_some(());
        eventually("messages move", async || has_grown().await.ok_or_else(String::new)).await;
    };
    // A graceful stop does not count as a kill.
    until_moving().await;
    assert!(operator.stop().await.success());
    operator = start();
    for text in ["was killed (together with the operator)", "was killed twice"] {
        until_moving().await;
        operator.kill();
        operator = start();
        world.until_replay("r", text, |replay| text_of(replay, "Succeeded").contains(text)).await;
    }
    world.until_phase("r", "Paused").await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 100, "batch": 50}})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0)]).await;
    assert!(wire.ready(SOURCE).await >= 500);
    drop(operator);
    world.leave().await;
}
