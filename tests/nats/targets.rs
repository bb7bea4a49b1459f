//! What a replay checks about its consumer and stream, in its plan and while its messages move.

use async_nats::ConnectOptions;
use redrive_testkit::nats::{Answer, Nats, TestMessage, sorted_bodies};
use redrive_testkit::patience::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use crate::orders::{CONSUMER, Orders, STREAM, SUBJECT, UNATTENDED};
use crate::running_replay::{RunningReplay, add_dead_letters};

#[rstest]
#[case::per_subject(json!({"max_msgs_per_subject": 2}), "max_msgs_per_subject")]
#[case::transform(json!({"subject_transform": {"src": "orders.>", "dest": "orders.eu.>"}}), "subject_transform")]
#[case::sealed(json!({"sealed": true}), "is sealed")]
#[case::no_ack(json!({"no_ack": true}), "no_ack")]
#[case::short_age(json!({"max_age": 600_000_000_000_u64}), "--accept-loss expiry")]
#[case::other_subjects(json!({"subjects": ["sales.>"]}), "does not reach the consumer")]
#[case::republish(json!({"republish": {"src": "orders.>", "dest": "copies.>"}}), "--allow-fanout")]
#[case::full(json!({"max_msgs": 3, "discard": "new"}), "has room for 1 of 2 messages")]
#[case::full_in_bytes(json!({"max_bytes": 900}), "raise its max_bytes")]
#[tokio::test(flavor = "multi_thread")]
async fn unfit_stream_is_refused(#[case] change: Value, #[case] wanted: &str) {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 2).await;
    orders.nats.update_stream(STREAM, change).await;
    orders.replay(&[]).fails().has(wanted);
    assert_eq!(orders.nats.count(STREAM).await, 2);
    assert_eq!(orders.count_left(), 2);
}

#[rstest]
#[case::not_matched_again("orders.*", "orders.{{partition(3,1)}}.{{wildcard(1)}}", SUBJECT)]
#[case::same_partition_again(
    "orders.*.*",
    "orders.{{partition(1000,2)}}.{{wildcard(2)}}",
    "orders.new.created"
)]
#[tokio::test(flavor = "multi_thread")]
async fn transform_that_keeps_the_stored_subject_permits_a_replay(
    #[case] src: &str,
    #[case] dest: &str,
    #[case] subject: &str,
) {
    let stream = json!({"subject_transform": {"src": src, "dest": dest}});
    let orders = Orders::create_with(stream, json!({}), json!({})).await;
    orders.fail(&[TestMessage::new(subject, "a")], Answer::Nak).await;

    orders.replay(&[]).succeeds();

    let stored = orders.nats.messages(STREAM).await;
    assert_ne!(stored[0].subject, subject);
    assert_eq!(stored[1].subject, stored[0].subject);
    assert_eq!(orders.take_replayed().await, ["a"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn limits_that_the_messages_do_not_reach_permit_a_replay() {
    let orders = Orders::create().await;
    let bodies = add_dead_letters(&orders, 20).await;
    let limits = json!({"max_msgs_per_subject": 1_000});
    orders.nats.update_stream(STREAM, limits).await;
    let ledger = orders.consume(|_| Answer::Ack).await;
    orders.run("replay", &["--yes", "--no-archive"]).succeeds();
    ledger.wait_for_handled(20).await;
    assert_eq!(ledger.handled(), bodies);
}

#[tokio::test(flavor = "multi_thread")]
async fn full_stream_takes_more_messages_than_it_holds_while_its_consumer_finishes_them() {
    let orders = Orders::create().await;
    let bodies = add_dead_letters(&orders, 30).await;
    orders.nats.update_stream(STREAM, json!({"max_msgs": 10})).await;
    let ledger = orders.consume(|_| Answer::Ack).await;
    orders.run("replay", &["--yes", "--no-archive", "--deadline=2m"]).succeeds();
    ledger.wait_for_handled(30).await;
    assert_eq!(ledger.handled(), bodies);
}

#[rstest]
#[case::counter(json!({"subjects": ["orders.>"], "allow_msg_counter": true}), "allow_msg_counter")]
#[case::mirror(json!({"mirror": {"name": "SALES"}}), "is a mirror")]
#[tokio::test(flavor = "multi_thread")]
async fn stream_that_is_missing_or_recreated_unfit_is_refused(#[case] config: Value, #[case] wanted: &str) {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 1).await;
    orders.nats.delete_stream(STREAM).await;
    orders.replay(&[]).fails().has("does not exist");
    orders.nats.create_stream(STREAM, config).await;
    orders.nats.create_consumer(STREAM, CONSUMER, json!({})).await;
    orders.replay(&[]).fails().has(wanted);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_failed_consumer_and_discard_are_targets() {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 1).await;
    for target in ["queue:ORDERS.shipping", "topic:a", "function:a", "exchange:a", "origin", "parking-lot"] {
        orders.replay(&["--to", target]).fails().has("leave out --to, or write --to discard");
    }
    orders.nats.update_stream(STREAM, json!({"sealed": true})).await;
    orders.run("replay", &["--to=discard", "--yes", "--no-archive"]).succeeds();
    assert_eq!(orders.count_left(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn message_outside_the_filter_or_too_large_stays_and_blocks_no_other() {
    let stream =
        json!({"retention": "interest", "republish": {"src": ">", "dest": "redrive.recent.ORDERS.>"}});
    let orders = Orders::create_with(stream, json!({}), json!({"keepTerminated": true})).await;
    orders.fail(&[TestMessage::new("orders.paid", "unwanted")], Answer::Nak).await;
    orders.dead_letter(&["x".repeat(2_000).as_str(), "fits"]).await;
    assert_eq!(orders.count_left(), 3);
    orders.nats.create_consumer(STREAM, CONSUMER, json!({"filter_subject": SUBJECT})).await;
    orders.nats.update_stream(STREAM, json!({"max_msg_size": 2_000})).await;
    let too_large =
        format!("DLQ sequence {}", orders.nats.initial_sequence("REDRIVE_DLQ_ORDERS_billing").await + 1);
    orders.replay(&[]).fails().has("\"orders.paid\"").has("raise its max_msg_size").has(&too_large);
    assert_eq!(orders.take_replayed().await, ["fits"]);
    assert_eq!(orders.count_left(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_for_the_server_neither_drop_a_replay_nor_erase_newer_messages() {
    let orders = Orders::create_with(json!({"allow_rollup_hdrs": true}), json!({}), json!({})).await;
    let message = TestMessage::new(SUBJECT, "old")
        .with_header("Nats-Msg-Id", "order-1")
        .with_header("Nats-Expected-Last-Sequence", "0")
        .with_header("Nats-Rollup", "all");
    orders.fail(&[message], Answer::Nak).await;
    orders.replay(&[]).succeeds();
    assert_eq!(orders.nats.drain(STREAM, CONSUMER, |_| Answer::term("again")).await.len(), 1);
    orders.nats.publish(&[TestMessage::new(SUBJECT, "new")]).await;
    orders.replay(&[]).succeeds();
    assert_eq!(orders.take_replayed().await, ["new", "old"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn other_consumers_and_streams_get_a_replay_only_with_allow_fanout() {
    let orders = Orders::create().await;
    let bodies = add_dead_letters(&orders, 2).await;
    orders.nats.create_consumer(STREAM, "refunds", json!({"filter_subject": "orders.refunded"})).await;
    orders.replay(&["--limit=1"]).succeeds();
    orders.nats.create_stream("ALL", json!({"sources": [{"name": STREAM}]})).await;
    orders.nats.create_consumer(STREAM, "audit", json!({"deliver_policy": "new"})).await;
    orders.replay(&[]).fails().has("the consumer \"audit\" and the stream \"ALL\"").has("has no filter");
    orders.replay(&["--allow-fanout"]).succeeds();
    assert_eq!(sorted_bodies(&orders.nats.take(STREAM, "audit").await), bodies[1..]);
    assert_eq!(orders.take_replayed().await, bodies);
}

#[tokio::test(flavor = "multi_thread")]
async fn consumers_that_the_user_may_not_list_need_allow_fanout() {
    let config = r#"no_auth_user: app
        authorization { users: [{user: app, password: x, permissions: {publish: {deny: "$JS.API.CONSUMER.LIST.*"}}}] }"#;
    let nats = Nats::start_with(config, ConnectOptions::new()).await;
    let orders = Orders::without_pipeline(nats, json!({}), json!({})).await;
    orders.apply(json!({})).succeeds();
    add_dead_letters(&orders, 1).await;
    orders.replay(&[]).fails().has("may have other consumers").has("$JS.API.CONSUMER.LIST.ORDERS");
    orders.replay(&["--allow-fanout"]).succeeds();
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_subject_reaches_only_the_failed_consumer() {
    let orders = Orders::create_with(json!({}), json!({"filter_subject": SUBJECT}), json!({})).await;
    let nats = &orders.nats;
    add_dead_letters(&orders, 1).await;
    nats.create_consumer(STREAM, "shipping", json!({"filter_subject": "orders.>", "deliver_policy": "new"}))
        .await;
    orders.replay(&[]).fails().has("broker.nats.replaySubject");
    orders.apply(json!({"replaySubject": "replay.billing"})).succeeds();
    orders.replay(&[]).fails().has("add it to the subjects of the stream");
    nats.update_stream(STREAM, json!({"subjects": ["orders.>", "replay.*"]})).await;
    orders.replay(&[]).fails().has("to the consumer's filter_subjects");
    nats.create_consumer(STREAM, CONSUMER, json!({"filter_subjects": [SUBJECT, "replay.billing"]})).await;
    orders.replay(&[]).succeeds();
    assert_eq!(nats.take(STREAM, CONSUMER).await[0].subject, "replay.billing");
    assert_eq!(nats.take(STREAM, "shipping").await, []);
}

#[rstest]
#[case::messages(json!({"max_msgs": 10}))]
#[case::bytes(json!({"max_bytes": 5_000}))]
#[tokio::test(flavor = "multi_thread")]
async fn replay_waits_for_room_and_evicts_no_live_message(#[case] limit: Value) {
    let orders = Orders::that_loses_terminated("workqueue").await;
    let mut bodies = add_dead_letters(&orders, 30).await;
    orders.nats.update_stream(STREAM, limit).await;
    orders.nats.publish(&[TestMessage::new(SUBJECT, "live")]).await;
    bodies.insert(0, "live".to_owned());

    let replay = RunningReplay::start(&orders, &UNATTENDED, &["--rate=1000"]);
    replay.wait_for("is nearly full").await;
    let ledger = orders.consume(|_| Answer::Ack).await;
    replay.finish().await.succeeds();
    ledger.wait_for_handled(31).await;
    assert_eq!(ledger.handled(), bodies);
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_after_the_start_pause_the_replay_until_they_are_undone() {
    let orders = Orders::create().await;
    let nats = &orders.nats;
    let bodies = add_dead_letters(&orders, 3).await;
    let replay = RunningReplay::start(&orders, &["--yes", "--no-archive"], &["--wait-for-returns=0s"]);
    replay.wait_for("no client of the consumer asks").await;
    nats.create_consumer(STREAM, "audit", json!({})).await;
    replay.wait_for("also delivers replayed messages").await;
    let ledger = orders.consume(|_| Answer::Ack).await;
    nats.create_consumer(STREAM, CONSUMER, json!({"filter_subject": "orders.paid"})).await;
    nats.delete_consumer(STREAM, "audit").await;
    replay.wait_for("no longer gets all subjects").await;
    nats.update_stream(STREAM, json!({"no_ack": true})).await;
    replay.wait_for("no_ack").await;
    nats.create_consumer(STREAM, CONSUMER, json!({})).await;
    assert_eq!(nats.count(STREAM).await, 3);
    nats.update_stream(STREAM, json!({"no_ack": false})).await;
    replay.finish().await.has("not verified: during the replay");
    ledger.wait_for_handled(3).await;
    assert_eq!(ledger.handled(), bodies);
}

#[rstest]
#[case("REDRIVE_ADVISORIES_ORDERS_billing", json!({"subjects": ["other"]}))]
#[case("REDRIVE_DLQ_ORDERS_billing", json!({"discard": "old"}))]
#[tokio::test(flavor = "multi_thread")]
async fn drift_that_hides_failures_refuses_a_replay_until_it_is_repaired(
    #[case] stream: &str,
    #[case] change: Value,
) {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 1).await;
    orders.nats.update_stream(stream, change).await;
    orders.replay(&[]).fails().has("has no working DLQ").has(stream);
    orders.apply(json!({})).succeeds();
    orders.replay(&[]).succeeds();
}

#[rstest]
#[case::deleted(None, "does not exist")]
#[case::narrowed(Some(json!({"filter_subject": "orders.paid"})), "no longer gets all subjects")]
#[tokio::test(flavor = "multi_thread")]
async fn no_batch_follows_a_change_of_the_consumer(#[case] change: Option<Value>, #[case] reason: &str) {
    let orders = Orders::that_loses_terminated("interest").await;
    let nats = &orders.nats;
    // So many that the replay runs until the test interrupts it.
    let total = add_dead_letters(&orders, 600).await.len() as u64;
    let count_published =
        async || nats.stream_info(STREAM).await["state"]["last_seq"].as_u64().unwrap() - total;
    let wait_for_more_than = async |count: u64| {
        let has_moved = async || (count_published().await > count).then_some(()).ok_or_else(String::new);
        eventually("a message moves", has_moved).await;
    };
    let flags = ["--accept-loss=rejection", "--rate=10", "--window=1"];
    let replay = RunningReplay::start(&orders, &UNATTENDED, &flags);
    wait_for_more_than(0).await;

    match change {
        Some(config) => nats.create_consumer(STREAM, CONSUMER, config).await,
        None => nats.delete_consumer(STREAM, CONSUMER).await,
    }

    let before = count_published().await;
    replay.wait_for(reason).await;
    let published = count_published().await;
    assert!(published <= before + 1, "{before} messages before the change, and {published} in the end");
    nats.create_consumer(STREAM, CONSUMER, json!({})).await;
    wait_for_more_than(published).await;
    replay.interrupt();
    replay.finish().await.has("not verified").has("moved messages may be lost");
    assert_eq!(count_published().await + orders.count_left() as u64, total);
}
