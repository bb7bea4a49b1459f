//! Declaring, repairing and deleting streams loses no message, and changes only Redrive's streams.

use redrive_testkit::nats::{Answer, Nats, TestMessage};
use redrive_testkit::patience::eventually;
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;
use rstest::rstest;
use serde_json::json;

use super::fixture::{ADVISORIES, CollectedStream, DLQ, OWNER, QUEUE, RECENT, to_messages};
use crate::interface::{BrokerError, CollectorSpec, DeadLetterCollector, StreamDeletion, StreamDeletionMode};
use crate::term::Term;

async fn delete(stream: &CollectedStream) -> StreamDeletion {
    let mode = StreamDeletionMode { with_messages: false, dry_run: false };
    stream.collector().delete(&stream.spec.queue, &stream.spec.owner, mode, &Term::unlimited()).await.unwrap()
}

async fn assert_blocked(stream: &CollectedStream, code: FindingCode) {
    let comparison = stream.declare().await;
    assert_eq!(Vec::from_iter(comparison.blockers.iter().map(|blocker| blocker.code)), [code]);
    assert_eq!(comparison.changes, []);
}

#[tokio::test]
async fn drift_stops_the_collection_and_its_repair_keeps_messages_and_limits() {
    let stream = CollectedStream::declared("workqueue", false).await;
    stream.fail(&["a"], Answer::Nak).await;
    stream.collect().await;
    stream.nats.update_stream(DLQ, json!({"discard": "old", "max_msgs": 1, "max_age": 1_u64 << 50})).await;
    stream.fail(&["b"], Answer::Nak).await;
    assert_eq!(stream.collect().await, Some(FindingCode::DeadLetterQueueDrift));

    let planned = stream.collector().compare(&stream.spec).await.unwrap();
    assert_eq!(planned.changes[0].to_string(), format!("update stream {DLQ} (discard, max_age)"));
    assert_eq!(stream.declare().await, planned);
    assert_eq!(stream.collect().await, Some(FindingCode::DeadLetterQueueFull));
    assert_eq!(stream.dead_letters().await, ["a"]);

    stream.nats.update_stream(DLQ, json!({"sealed": true})).await;
    assert_blocked(&stream, FindingCode::ImmutableSetting).await;
}

#[tokio::test]
async fn streams_of_another_owner_change_only_in_a_takeover() {
    let mut stream = CollectedStream::declared("limits", false).await;
    stream.spec.owner = "cluster/shop/other".to_owned();
    assert_blocked(&stream, FindingCode::NotOwned).await;
    assert!(matches!(delete(&stream).await, StreamDeletion::NotOwned { .. }));

    stream.spec.previous_owner = Some(OWNER.to_owned());
    assert_eq!(stream.declare().await.changes.len(), 3);
    stream.nats.update_stream(DLQ, json!({"metadata": null})).await;
    assert_blocked(&stream, FindingCode::NotOwned).await;
}

#[tokio::test]
async fn nothing_is_declared_after_the_term_or_for_an_unfit_consumer() {
    let stream = CollectedStream::undeclared(Nats::start().await, json!({})).await;
    let term = Term::unlimited();
    term.end();
    assert!(matches!(stream.collector().declare(&stream.spec, &term).await, Err(BrokerError::TermOver)));
    stream.nats.delete_consumer("S", "c").await;
    assert_blocked(&stream, FindingCode::SourceNotFound).await;
    stream.nats.create_consumer("S", "c", json!({"ack_policy": "all"})).await;
    assert_blocked(&stream, FindingCode::AckPolicy).await;
    assert_eq!(stream.nats.stream_names().await, ["S"]);
}

#[rstest]
#[tokio::test]
async fn existing_capture_supplies_all_advisories_once(#[values("*", "MSG_TERMINATED")] kind: &str) {
    let stream = CollectedStream::undeclared(Nats::start().await, json!({})).await;
    let subject = format!("$JS.EVENT.ADVISORY.CONSUMER.{kind}.S.c");
    stream.nats.create_stream("EVENTS", json!({"subjects": [subject]})).await;
    stream.nats.fail("S", "c", &to_messages(&["earlier"]), Answer::term("")).await;
    stream.nats.wait_for_count("EVENTS", 1).await;
    stream.declare().await;
    assert_eq!(stream.declare().await.changes, []);
    stream.nats.wait_for_count(ADVISORIES, 1).await;
    stream.fail(&["a"], Answer::term("")).await;
    stream.fail(&["b"], Answer::Nak).await;
    stream.collect().await;
    assert_eq!(stream.dead_letters().await, ["a", "b", "earlier"]);

    stream.nats.delete_stream("EVENTS").await;
    assert_eq!(stream.declare().await.changes[0].stream, ADVISORIES);
    stream.fail(&["c"], Answer::term("")).await;
    stream.collect().await;
    assert_eq!(stream.totals().await, [4, 0, 0]);
}

#[tokio::test]
async fn work_queue_that_captures_the_advisories_is_refused() {
    let stream = CollectedStream::undeclared(Nats::start().await, json!({})).await;
    let config = json!({"subjects": ["$JS.EVENT.ADVISORY.>"], "retention": "workqueue"});
    stream.nats.create_stream("EVENTS", config).await;
    assert_blocked(&stream, FindingCode::AdvisoriesCaptured).await;
}

#[rstest]
#[tokio::test]
async fn keep_terminated_consumes_nothing_from_the_source(
    #[values("interest", "workqueue")] retention: &str,
) {
    let stream = CollectedStream::declared(retention, true).await;
    stream.nats.publish(&to_messages(&["live"])).await;
    stream.nats.wait_for_count(RECENT, 1).await;

    let recent = stream.nats.stream_info(RECENT).await;
    assert!(recent["mirror"].is_null() && recent["sources"].is_null(), "{recent}");
    assert_eq!(stream.nats.stream_info("S").await["state"]["consumer_count"], 1);
}

/// Adds a consumer `d` with the same subjects, and its pipeline.
async fn declare_neighbour(stream: &CollectedStream, keep_terminated: bool) -> CollectedStream {
    stream.nats.create_consumer("S", "d", json!({})).await;
    let spec = CollectorSpec {
        queue: "S/d".to_owned(),
        owner: "cluster/shop/other".to_owned(),
        keep_terminated: Some(keep_terminated),
        ..CollectorSpec::default()
    };
    let neighbour = CollectedStream { nats: stream.nats.clone(), spec };
    assert_eq!(neighbour.declare().await.changes.len(), 3);
    neighbour
}

#[rstest]
#[tokio::test]
async fn other_pipeline_leaves_the_recent_messages(#[values(false, true)] keep_terminated: bool) {
    let stream = CollectedStream::declared("interest", true).await;
    let neighbour = declare_neighbour(&stream, keep_terminated).await;

    assert!(matches!(delete(&neighbour).await, StreamDeletion::Deleted(names) if names.len() == 3));

    assert_eq!(stream.declare().await.changes, []);
}

#[tokio::test]
async fn parallel_deletions_leave_no_shared_stream() {
    let stream = CollectedStream::declared("interest", true).await;
    let neighbour = declare_neighbour(&stream, true).await;

    tokio::join!(delete(&stream), delete(&neighbour));

    assert_eq!(stream.nats.stream_names().await, ["S"]);
}

#[tokio::test]
async fn interrupted_deletion_collects_first_and_waits_for_an_empty_queue() {
    let stream = CollectedStream::declared("workqueue", true).await;
    stream.nats.update_stream(DLQ, json!({"subjects": ["redrive.closed.S.c"]})).await;
    stream.fail(&["a"], Answer::Nak).await;
    assert_eq!(delete(&stream).await, StreamDeletion::NotEmpty { dead_letters: 1, waiting_advisories: 0 });

    stream.purge(DLQ).await;
    stream.nats.delete_consumer("S", "c").await;
    assert!(matches!(delete(&stream).await, StreamDeletion::Deleted(names) if names.len() == 4));
    assert_eq!(stream.nats.stream_names().await, ["S"]);
    assert_eq!(delete(&stream).await, StreamDeletion::Deleted(Vec::new()));
}

#[tokio::test]
async fn dead_letter_that_is_confirmed_during_a_deletion_is_kept() {
    let stream = CollectedStream::declared("limits", false).await;
    for round_trips in 0..40 {
        let publish = async {
            for _ in 0..round_trips {
                stream.nats.count("S").await;
            }
            let pending = stream.nats.jetstream.publish("redrive.dlq.S.c.failed.1.on.in.a", "a".into()).await;
            pending.unwrap().await.is_ok()
        };
        let (deletion, is_confirmed) = tokio::join!(delete(&stream), publish);
        assert_eq!(matches!(deletion, StreamDeletion::NotEmpty { .. }), is_confirmed);
        assert_eq!(stream.declare().await.changes.is_empty(), is_confirmed);
        stream.purge(DLQ).await;
    }
}

#[tokio::test]
async fn drift_of_the_recent_messages_is_reported_and_repaired() {
    let stream = CollectedStream::declared("interest", true).await;
    stream.nats.update_stream(RECENT, json!({"subjects": ["other"]})).await;
    assert_eq!(
        stream.collector().findings(QUEUE).await.unwrap()[0].code,
        FindingCode::TerminatedMessagesLost
    );
    stream.declare().await;
    stream.fail(&["a"], Answer::term("")).await;
    stream.collect().await;
    assert_eq!(stream.dead_letters().await, ["a"]);
}

#[tokio::test]
async fn recent_messages_are_collected_before_their_stream_is_removed() {
    let mut stream = CollectedStream::declared("interest", true).await;
    stream.fail(&["a"], Answer::term("")).await;
    stream.spec.keep_terminated = Some(false);
    assert_eq!(stream.declare().await.changes[2].to_string(), format!("delete stream {RECENT}"));
    assert_eq!(stream.dead_letters().await, ["a"]);
}

/// The warnings, which `check` and the condition must share.
async fn read_warnings(stream: &CollectedStream) -> String {
    let [checked, declared] =
        [stream.collector().findings(QUEUE).await.unwrap(), stream.declare().await.findings].map(
            |findings| {
                let warnings = findings.into_iter().filter(|finding| finding.severity > Severity::Info);
                String::from_iter(warnings.map(|finding| finding.message))
            },
        );
    assert_eq!(checked, declared);
    checked
}

#[rstest]
#[tokio::test]
async fn backlog_is_reported_while_it_outruns_the_recent_messages(
    #[values("interest", "workqueue")] retention: &str,
) {
    let stream = CollectedStream::declared(retention, true).await;
    stream.nats.update_stream(RECENT, json!({"max_bytes": 105_000})).await;
    let mut published = 0;
    let mut add_backlog = async |count: usize| {
        stream.nats.publish(&vec![TestMessage::new("in.a", "x".repeat(10_000)); count]).await;
        published += count as u64;
        eventually("the messages are republished", async || {
            let copied = stream.last_sequence(RECENT).await;
            if copied == published { Ok(()) } else { Err(copied.to_string()) }
        })
        .await;
    };

    add_backlog(5).await;
    assert_eq!(read_warnings(&stream).await, "");
    add_backlog(4).await;
    assert!(read_warnings(&stream).await.contains("will soon exceed"));
    add_backlog(2).await;
    assert!(read_warnings(&stream).await.contains("have no copy"));

    stream.nats.take("S", "c").await;
    add_backlog(1).await;
    assert_eq!(read_warnings(&stream).await, "");
}
