//! Each failure becomes one dead letter or one count.

use redrive_dead_letter::nats::format::ConsumerName;
use redrive_dead_letter::nats::format::desired::StreamRole;
use redrive_replay::count::Count;
use redrive_testkit::nats::{Answer, Nats, NatsTrio, TestMessage, sorted_bodies};
use redrive_testkit::patience::eventually;
use redrive_topology::finding_code::FindingCode;
use rstest::rstest;
use serde_json::json;
use tokio::sync::Notify;

use super::fixture::{ADVISORIES, CollectedStream, DLQ, LEDGER, QUEUE, RECENT, numbered, to_messages};
use crate::interface::DeadLetterCollector;
use crate::nats::collector::pass::{CollectorPass, append_entry};
use crate::term::Term;

#[rstest]
#[tokio::test]
async fn failed_message_is_copied_or_counted_as_gone(
    #[values("limits", "interest", "workqueue")] retention: &str,
    #[values(false, true)] keep_terminated: bool,
) {
    let stream = CollectedStream::declared(retention, keep_terminated).await;
    stream.nats.fail("S", "c", &to_messages(&["handled"]), Answer::Ack).await;
    stream.fail(&["exhausted"], Answer::Nak).await;
    stream.fail(&["terminated"], Answer::term("no address")).await;
    assert_eq!(stream.collect().await, None);

    if retention == "limits" || keep_terminated {
        assert_eq!(stream.dead_letters().await, ["exhausted", "terminated"]);
        assert_eq!(stream.totals().await, [2, 0, 0]);
    } else {
        assert_eq!(stream.dead_letters().await, ["exhausted"]);
        assert_eq!(stream.totals().await, [1, 1, 0]);
    }
    stream.nats.wait_for_count("S", if retention == "limits" { 3 } else { 0 }).await;
    assert_eq!(stream.counts().await.missed, Count::Complete(0));
    assert_eq!(stream.nats.count(ADVISORIES).await, 0);

    let entries = stream.last_sequence(LEDGER).await;
    stream.collect().await;
    assert_eq!(stream.last_sequence(LEDGER).await, entries);
    assert_eq!(stream.declare().await.changes, []);
}

#[rstest]
#[tokio::test]
async fn repeated_advisory_of_a_deleted_dead_letter_changes_nothing(
    #[values("limits", "workqueue")] retention: &str,
) {
    let stream = CollectedStream::declared(retention, false).await;
    stream.fail(&["a"], Answer::Nak).await;
    let advisories = stream.nats.messages(ADVISORIES).await;
    stream.collect().await;
    stream.purge(DLQ).await;

    stream.nats.publish(&advisories).await;
    stream.nats.client.publish("$JS.ACK.S.c.2.1.2.0.0", "+TERM too late".into()).await.unwrap();
    stream.nats.wait_for_count(ADVISORIES, 2).await;
    stream.collect().await;
    assert_eq!((stream.nats.count(DLQ).await, stream.totals().await), (0, [1, 0, 0]));
}

/// Copies one batch after `meanwhile`, from a snapshot before it. Returns whether an entry was written.
pub(super) async fn copy_one_batch(
    stream: &CollectedStream,
    meanwhile: impl Future<Output = ()>,
    records: bool,
) -> bool {
    let (collector, name, term) =
        (stream.collector(), ConsumerName::from_queue(QUEUE).unwrap(), Term::unlimited());
    let streams = collector.streams(&name, &term);
    let snapshot = streams.read().await.unwrap();
    let mut entry = snapshot.last_entry.to_successor(snapshot.marked(StreamRole::Advisories).unwrap());
    meanwhile.await;
    let copied = CollectorPass::default().copy_batch(streams, &snapshot, &mut entry).await;
    copied.is_ok() && records && append_entry(streams, &snapshot, &entry).await.unwrap()
}

#[rstest]
#[tokio::test]
async fn successor_finishes_the_batch_of_a_killed_collector(
    #[values(false, true)] is_recorded: bool,
    #[values(false, true)] is_replayed: bool,
) {
    let stream = CollectedStream::declared("workqueue", false).await;
    stream.fail(&["a", "b"], Answer::Nak).await;
    assert_eq!(copy_one_batch(&stream, async {}, is_recorded).await, is_recorded);
    assert_eq!(stream.dead_letters().await, ["a", "b"]);
    if is_replayed {
        stream.purge(DLQ).await;
    }
    stream.collect().await;
    let copies = stream.last_sequence(DLQ).await + 1 - stream.nats.initial_sequence(DLQ).await;
    assert_eq!((copies, stream.totals().await), (2, [2, 0, 0]));
    assert_eq!(stream.nats.count("S").await, 0);
}

#[tokio::test]
async fn original_that_is_deleted_after_an_unrecorded_copy_is_not_gone() {
    let stream = CollectedStream::declared("limits", false).await;
    stream.fail(&["a"], Answer::Nak).await;
    copy_one_batch(&stream, async {}, false).await;
    stream.purge("S").await;
    stream.collect().await;
    assert_eq!(stream.totals().await, [1, 0, 0]);
}

#[tokio::test]
async fn overtaken_collector_records_no_loss() {
    let stream = CollectedStream::declared("workqueue", false).await;
    stream.fail(&["a"], Answer::Nak).await;
    let overtake = async {
        assert!(copy_one_batch(&stream, async {}, true).await);
        stream.purge("S").await;
        stream.purge(DLQ).await;
    };
    assert!(!copy_one_batch(&stream, overtake, true).await);
    assert_eq!(stream.totals().await, [1, 0, 0]);
}

#[tokio::test]
async fn parallel_collectors_on_three_nodes_copy_each_message_once_after_a_full_queue() {
    let trio = NatsTrio::start().await;
    let config = json!({"retention": "workqueue", "num_replicas": 3});
    let stream = CollectedStream::undeclared(trio.nodes[0].clone(), config).await;
    for name in stream.declare().await.streams {
        assert_eq!(stream.nats.stream_info(&name).await["config"]["num_replicas"], 3);
    }
    stream.fail(&numbered(600), Answer::Nak).await;
    stream.nats.update_stream(DLQ, json!({"max_msgs": 10})).await;
    assert_eq!(stream.collect().await, Some(FindingCode::DeadLetterQueueFull));
    stream.nats.update_stream(DLQ, json!({"max_msgs": -1})).await;
    assert_eq!(tokio::join!(stream.collect(), stream.collect(), stream.collect()), (None, None, None));
    assert_eq!((stream.dead_letters().await, stream.totals().await), (numbered(600), [600, 0, 0]));
    stream.nats.wait_for_count("S", 0).await;
}

#[tokio::test]
async fn subscription_supplies_the_advisories_that_the_stream_misses() {
    let stream = CollectedStream::declared("limits", false).await;
    let collector = stream.collector();
    let term = Term::unlimited();
    let passed = Notify::new();
    let report = |_| passed.notify_one();
    let scenario = async {
        passed.notified().await;
        stream.fail(&["a"], Answer::Nak).await;
        stream.nats.update_stream(ADVISORIES, json!({"subjects": ["elsewhere"]})).await;
        stream.nats.fail("S", "c", &to_messages(&["b", "c"]), Answer::term("two\nlines")).await;
        stream.declare().await;
        eventually("all are collected", async || match stream.totals().await {
            [3, 0, 0] => Ok(()),
            totals => Err(format!("{totals:?}")),
        })
        .await;
    };
    tokio::select! {
        () = collector.run(QUEUE, &term, &report) => panic!("the collector has ended"),
        () = scenario => assert_eq!(stream.dead_letters().await, ["a", "b", "c"]),
    }
}

#[rstest]
#[tokio::test]
async fn healthy_message_of_a_recreated_stream_is_neither_copied_nor_acknowledged(
    #[values("before the batch", "during the batch", "after its entry")] moment: &str,
) {
    let stream = CollectedStream::declared("workqueue", false).await;
    stream.fail(&["old"], Answer::Nak).await;
    let recreate = async {
        stream.nats.delete_stream("S").await;
        stream.create_source(json!({"retention": "workqueue"})).await;
        stream.nats.fail("S", "c", &to_messages(&["healthy"]), Answer::Hold).await;
    };
    let is_copied = moment == "after its entry" && copy_one_batch(&stream, async {}, true).await;
    if moment == "during the batch" {
        assert!(!copy_one_batch(&stream, recreate, true).await);
    } else {
        recreate.await;
    }
    stream.collect().await;
    assert_eq!(stream.dead_letters().await, Vec::from_iter(is_copied.then_some("old")));
    assert_eq!(stream.totals().await, if is_copied { [1, 0, 0] } else { [0, 1, 0] });
    assert_eq!(stream.nats.consumer_info("S", "c").await["num_ack_pending"], 1);
}

#[rstest]
#[tokio::test]
async fn sequence_that_fails_again_in_a_recreated_stream_is_no_repeat(
    #[values("interest", "workqueue")] retention: &str,
) {
    let stream = CollectedStream::declared(retention, true).await;
    stream.fail(&["a"], Answer::term("")).await;
    stream.nats.wait_for_count(RECENT, 1).await;
    stream.nats.delete_stream("S").await;
    stream.create_source(json!({"retention": retention})).await;
    stream.declare().await;
    stream.fail(&["b"], Answer::term("")).await;
    stream.collect().await;
    assert_eq!(stream.dead_letters().await, ["a", "b"]);
}

#[rstest]
#[case("limits", 1)]
#[case("workqueue", 0)]
#[tokio::test]
async fn recreated_consumer_keeps_the_message_that_it_has_in_work(
    #[case] retention: &str,
    #[case] copies: u64,
) {
    let stream = CollectedStream::declared(retention, false).await;
    stream.fail(&["a"], Answer::Nak).await;
    stream.nats.delete_consumer("S", "c").await;
    stream.nats.create_consumer("S", "c", json!({})).await;
    stream.nats.drain("S", "c", |_| Answer::Hold).await;
    stream.collect().await;
    assert_eq!(stream.totals().await, [copies, 0, 0]);
    assert_eq!(stream.nats.consumer_info("S", "c").await["num_ack_pending"], 1);
}

#[tokio::test]
async fn updates_and_a_restart_are_no_recreation() {
    let stream = CollectedStream::declared("workqueue", false).await;
    stream.fail(&["a"], Answer::Nak).await;
    for _ in 0..2 {
        for name in ["S", ADVISORIES, LEDGER] {
            stream.nats.update_stream(name, json!({"description": "edited"})).await;
        }
        stream.nats.create_consumer("S", "c", json!({"max_deliver": 1})).await;
        stream.restart_server().await;
    }
    stream.collect().await;
    assert_eq!(stream.totals().await, [1, 0, 0]);
}

#[tokio::test]
async fn full_queue_leaves_the_originals_until_it_has_room() {
    let stream = CollectedStream::declared("workqueue", false).await;
    stream.nats.update_stream(DLQ, json!({"max_msgs": 2})).await;
    stream.fail(&["a", "b"], Answer::Nak).await;
    stream.fail(&["c"], Answer::Nak).await;
    assert_eq!(stream.collect().await, Some(FindingCode::DeadLetterQueueFull));
    assert_eq!(sorted_bodies(&stream.nats.messages("S").await), ["c"]);
    assert!(stream.counts().await.waiting_since.is_some());

    stream.purge(DLQ).await;
    assert_eq!(stream.collect().await, None);
    assert_eq!(stream.dead_letters().await, ["c"]);
    assert_eq!(stream.totals().await, [3, 0, 0]);
}

#[rstest]
#[tokio::test]
async fn large_message_stays_and_is_counted_once(#[values("interest", "workqueue")] retention: &str) {
    let stream = CollectedStream::declared(retention, false).await;
    let fitting = "x".repeat(800_000);
    let too_large = "x".repeat((1 << 20) - 20);
    stream.fail(&[too_large.as_str(), &fitting, &fitting, &fitting, "a"], Answer::Nak).await;
    stream.collect().await;
    stream.collect().await;
    assert_eq!((stream.totals().await, stream.nats.count("S").await), ([4, 0, 1], 1));
    let counts = stream.counts().await;
    assert_eq!((counts.uncopyable_sequences, counts.missed.at_least()), (vec![1], 0));
}

#[tokio::test]
async fn message_with_a_binary_header_blocks_no_other() {
    let stream = CollectedStream::declared("limits", false).await;
    stream.nats.publish_raw("in.a", b"NATS/1.0\r\nk: \xff\r\n\r\n", b"binary").await;
    stream.nats.terminate_next_raw("S", "c").await;
    stream.nats.wait_for_count(ADVISORIES, 1).await;
    stream.fail(&["a"], Answer::Nak).await;
    stream.collect().await;
    assert_eq!(stream.totals().await, [1, 0, 1]);
}

#[tokio::test]
async fn republished_messages_are_found_between_gaps() {
    let stream = CollectedStream::declared("workqueue", true).await;
    let mut kept = Vec::new();
    let mut messages = Vec::new();
    for (index, body) in numbered(30).into_iter().enumerate() {
        let message = TestMessage::new("in.a", body.clone());
        if index % 3 == 0 {
            messages.push(message.with_header("Nats-Expected-Stream", "S"));
        } else {
            messages.push(message.with_header("Nats-Sequence", "1").with_header("Nats-Stream", "other"));
            kept.push(body);
        }
    }
    stream.fail_messages(&messages, Answer::term("")).await;
    stream.collect().await;
    assert_eq!((stream.dead_letters().await, stream.totals().await), (kept, [20, 10, 0]));
    assert!(stream.counts().await.has_recent_loss);
}

async fn miss_two_failures(retention: &str) -> CollectedStream {
    let stream = CollectedStream::undeclared(Nats::start().await, json!({"retention": retention})).await;
    stream.nats.fail("S", "c", &to_messages(&["a", "b"]), Answer::Nak).await;
    stream.declare().await;
    stream
}

#[rstest]
#[case("limits", 2)]
#[case("interest", 2)]
#[case("workqueue", 0)]
#[tokio::test]
async fn missed_failures_are_counted_and_recovered_only_on_a_work_queue(
    #[case] retention: &str,
    #[case] missed: u64,
) {
    let stream = miss_two_failures(retention).await;
    stream.nats.publish(&to_messages(&["undelivered"])).await;
    stream.collect().await;
    let counts = stream.counts().await;
    assert_eq!((counts.missed, counts.dead_letters), (Count::Complete(missed), 2 - missed));
    assert_eq!(sorted_bodies(&stream.nats.take("S", "c").await), ["undelivered"]);
}

#[tokio::test]
async fn missed_failures_are_collected_while_a_message_is_in_work() {
    let stream = miss_two_failures("workqueue").await;
    stream.nats.fail("S", "c", &to_messages(&["handled"]), Answer::Ack).await;
    stream.nats.fail("S", "c", &to_messages(&["in work"]), Answer::Hold).await;
    stream.collect().await;
    assert_eq!(stream.dead_letters().await, ["a", "b"]);
    assert_eq!(sorted_bodies(&stream.nats.messages("S").await), ["in work"]);
}

#[tokio::test]
async fn missed_failures_of_a_consumer_without_redeliveries_are_collected() {
    let stream = CollectedStream::undeclared(Nats::start().await, json!({"retention": "workqueue"})).await;
    stream.nats.create_consumer("S", "c", json!({"max_deliver": 1})).await;
    stream.nats.fail("S", "c", &to_messages(&["a"]), Answer::Nak).await;
    stream.nats.fail("S", "c", &to_messages(&["handled"]), Answer::Ack).await;
    stream.declare().await;
    stream.collect().await;
    assert_eq!(stream.dead_letters().await, ["a"]);
}

#[tokio::test]
async fn message_that_an_earlier_filter_has_skipped_is_not_dead() {
    let stream = CollectedStream::undeclared(Nats::start().await, json!({"retention": "workqueue"})).await;
    stream.nats.create_consumer("S", "c", json!({"max_deliver": 2, "filter_subject": "in.a"})).await;
    let messages = [TestMessage::new("in.b", "skipped"), TestMessage::new("in.a", "dead")];
    stream.nats.fail("S", "c", &messages, Answer::Nak).await;
    stream.nats.create_consumer("S", "c", json!({"max_deliver": 2, "filter_subject": "in.*"})).await;
    stream.declare().await;
    stream.collect().await;
    assert_eq!((stream.nats.count(DLQ).await, stream.nats.count("S").await), (0, 2));
}

#[rstest]
#[tokio::test]
async fn totals_are_incomplete_after_their_data_was_deleted(
    #[values(ADVISORIES, LEDGER)] name: &str,
    #[values("PURGE", "DELETE")] operation: &str,
) {
    let stream = CollectedStream::declared("limits", false).await;
    stream.fail(&["a"], Answer::Nak).await;
    stream.nats.api(&format!("STREAM.{operation}.{name}"), serde_json::Value::Null).await;
    stream.declare().await;
    stream.fail(&["b"], Answer::Nak).await;
    stream.collect().await;
    assert_eq!(stream.dead_letters().await.last().unwrap(), "b");
    assert_eq!(stream.counts().await.gone.complete(), None);
}
