//! After the last message a replay waits, and counts the moved messages that are dead letters again.

use futures::StreamExt;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_brokers::rabbitmq::amqp::connect;
use redrive_brokers::rabbitmq::replay::lock;
use redrive_resources::DlqReplay;
use serde_json::json;

use crate::support::amqp::{Wire, died_later, numbered};
use crate::support::replays::{DLQ, SOURCE, moved, text_of, verdict_of};
use crate::support::world::World;

fn returned(replay: &DlqReplay) -> Option<i64> {
    replay.status.as_ref()?.summary.as_ref()?.returned
}

#[tokio::test]
async fn replay_whose_messages_fail_again_ends_as_messages_returned() {
    let world = World::with_dead_letters("ro-back", json!({}), 20).await;
    let amqp = Wire::open(&world).await;
    let failing = amqp.fail(SOURCE).await;
    let guard = json!({"requireConsumers": true, "waitForReturns": "5s"});
    world.replay("r", json!({"select": {"limit": 8}, "guard": guard})).await;
    world.until_replay("r", "has moved all", |replay| moved(replay) == 8).await;
    // Unrelated dead letters are not counted.
    amqp.publish("", DLQ, numbered(100..130)).await;
    let replay = world.until_phase("r", "MessagesReturned").await;
    assert_eq!(returned(&replay), Some(8));
    assert_eq!(verdict_of(&replay, "Succeeded"), "False MessagesReturned");
    assert!(text_of(&replay, "Succeeded").starts_with("8 of 8 moved messages failed again"));
    world.until_messages(&[(DLQ, 50), (SOURCE, 0)]).await;
    failing.stop().await;
    world.leave().await;
}

#[tokio::test]
async fn replay_whose_messages_are_acknowledged_reports_no_returns() {
    let world = World::with_dead_letters("ro-gone", json!({}), 20).await;
    let amqp = Wire::open(&world).await;
    // With automatic acknowledgement no message could come back.
    let mut deliveries = amqp.deliveries(SOURCE).await;
    world.replay("r", json!({"guard": {"requireConsumers": true, "waitForReturns": "1s"}})).await;
    for _ in 0..20 {
        deliveries.next().await.unwrap().unwrap().ack(Default::default()).await.unwrap();
    }
    let replay = world.until_phase("r", "Completed").await;
    assert!(text_of(&replay, "Succeeded").contains("none failed again within "));
    assert_eq!(returned(&replay), None);
    world.until_messages(&[(DLQ, 0), (SOURCE, 0)]).await;
    world.leave().await;
}

const QUARANTINE: &str = "orders.queue.dlq.quarantine.bad";

async fn with_quarantine(purpose: &str) -> World {
    let mut world = World::for_replays(purpose).await;
    world.start();
    let quarantine = json!([{"category": "bad", "reasons": ["delivery_limit"]}]);
    world.create_ready("orders", json!({"deadLetter": {"quarantine": quarantine}})).await;
    world
}

#[tokio::test]
async fn messages_from_a_quarantine_that_fail_again_are_counted() {
    let world = with_quarantine("ro-from").await;
    world.broker.fill(&world.vhost, QUARANTINE, 3).await;
    let amqp = Wire::open(&world).await;
    let failing = amqp.fail(SOURCE).await;
    world.replay("r", json!({"from": {"quarantine": {"category": "bad"}}})).await;
    assert_eq!(returned(&world.until_phase("r", "MessagesReturned").await), Some(3));
    failing.stop().await;
    world.leave().await;
}

#[rstest::rstest]
#[case::one_worker(false)]
#[case::two_workers(true)]
#[tokio::test]
async fn dead_letters_from_before_a_parking_lot_replay_are_not_counted_as_returns(
    #[case] is_restarted: bool,
) {
    let mut world = World::for_replays("ro-recent").await;
    world.start();
    let spec = json!({"retry": {"mode": "None", "delays": null}, "deadLetter": {"parkingLot": true}});
    world.create_ready("orders", spec).await;
    let amqp = Wire::open(&world).await;
    let _working = amqp.succeed(SOURCE).await;
    amqp.publish("", "orders.queue.dlq.parking", numbered(0..3)).await;
    let guard = json!({"requireConsumers": true, "waitForReturns": "1s"});
    world.replay("r", json!({"from": {"parkingLot": {}}, "guard": guard, "suspend": true})).await;
    world.until_phase("r", "Paused").await;

    amqp.publish("", DLQ, numbered(0..3)).await;
    if is_restarted {
        let pace = json!({"batch": 1, "pauseBetweenBatches": "1m"});
        world.edit_replay("r", json!({"suspend": false, "pace": pace})).await;
        world.until_replay("r", "has moved one", |replay| moved(replay) > 0).await;
        world.stop().await;
        world.start();
    }
    world.edit_replay("r", json!({"suspend": false, "pace": {"pauseBetweenBatches": null}})).await;

    let replay = world.until_replay("r", "has ended", |replay| replay.summary().is_some()).await;
    assert_eq!((returned(&replay), verdict_of(&replay, "Succeeded").as_str()), (None, "True Completed"));
    world.leave().await;
}

#[tokio::test]
async fn a_replay_waits_for_another_reader_to_count_returned_messages() {
    let world = with_quarantine("ro-unknown").await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    let amqp = Wire::open(&world).await;
    let _working = amqp.succeed(SOURCE).await;
    let secret =
        world.secret().into_iter().map(|(key, value)| (key.to_owned(), value.into_bytes())).collect();
    let endpoint = Endpoint::from_secret(&secret).unwrap();
    let reader =
        connect(&endpoint, &AddressGuard::new(true, []), &world.vhost, "an inspection").await.unwrap();
    lock::acquire(&reader, &endpoint, &world.vhost, QUARANTINE).await.unwrap();
    world.replay("r", json!({"guard": {"waitForReturns": "1s"}})).await;
    let is_waiting = |text: String| text.contains("waiting to count") && text.contains(QUARANTINE);
    world.until_replay("r", "waits for the lock", |replay| is_waiting(text_of(replay, "Succeeded"))).await;
    reader.close(200, "OK".into()).await.unwrap();
    world.until_phase("r", "Completed").await;
    world.leave().await;
}

/// A replay that has moved its messages, and waits for returns.
async fn waiting_for_returns(world: &World, wait: &str) {
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("r", json!({"guard": {"waitForReturns": wait}})).await;
    world
        .until_replay("r", "waits", |replay| text_of(replay, "Succeeded").contains("all messages have moved"))
        .await;
}

#[tokio::test]
async fn replay_cancelled_before_counting_returns_is_cancelled() {
    let world = World::with_dead_letters("ro-cancel", json!({}), 0).await;
    let _working = Wire::open(&world).await.succeed(SOURCE).await;
    waiting_for_returns(&world, "5m").await;
    world.edit_replay("r", json!({"cancel": true})).await;
    world.until_phase("r", "Cancelled").await;
    world.leave().await;
}

#[tokio::test]
async fn quarantine_with_a_delivery_limit_is_not_searched_for_returns() {
    let mut world = with_quarantine("ro-unsafe").await;
    world.broker.fill(&world.vhost, QUARANTINE, 2).await;
    let _working = Wire::open(&world).await.succeed(SOURCE).await;
    waiting_for_returns(&world, "5m").await;
    // The next worker waits again, and finds the policy.
    world.stop().await;
    world.edit_replay("r", json!({"guard": {"waitForReturns": "15s"}})).await;
    let policy = json!({"pattern": "quarantine.bad$", "priority": 90, "definition": {"delivery-limit": 0}});
    world.broker.put(&["policies", &world.vhost, "limit"], policy).await;
    world.broker.effective_policy(&world.vhost, QUARANTINE, "limit").await;
    world.start();
    let text = text_of(&world.until_phase("r", "Completed").await, "Succeeded");
    assert!(text.contains("reading could delete them"), "{text}");
    world.until_messages(&[(QUARANTINE, 2)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_waits_for_busy_consumers_beyond_wait_for_returns() {
    let world = World::with_dead_letters("ro-slow", json!({}), 3).await;
    let amqp = Wire::open(&world).await;
    let busy = amqp.keep(SOURCE).await;
    world.replay("r", json!({"guard": {"requireConsumers": true, "waitForReturns": "1s"}})).await;
    let is_waiting =
        |replay: &DlqReplay| text_of(replay, "Succeeded").contains("until the consumers have finished");
    world.until_replay("r", "waits for the consumers", is_waiting).await;
    let failing = amqp.fail(SOURCE).await;
    busy.close(200, "OK".into()).await.unwrap();
    assert_eq!(returned(&world.until_phase("r", "MessagesReturned").await), Some(3));
    failing.stop().await;
    world.leave().await;
}

#[tokio::test]
async fn a_replay_ends_while_unrelated_dead_letters_keep_arriving() {
    let world = World::with_dead_letters("ro-arrivals", json!({}), 200).await;
    let amqp = Wire::open(&world).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 50, "batch": 10}})).await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    let arrivals = async {
        let mut pace = tokio::time::interval(std::time::Duration::from_millis(20));
        loop {
            pace.tick().await;
            amqp.publish("", DLQ, died_later(0..1)).await;
        }
    };
    let replay = tokio::select! {
        replay = world.until_phase("r", "Completed") => replay,
        never = arrivals => never,
    };
    assert_eq!(moved(&replay), 200);
    world.leave().await;
}
