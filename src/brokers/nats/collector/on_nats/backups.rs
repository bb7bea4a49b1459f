//! A stream that returns from a backup can keep its creation time, and gives its sequences to other messages.

use rstest::rstest;

use super::collection::copy_one_batch;
use super::fixture::{ADVISORIES, CollectedStream, QUEUE, RECENT, numbered, to_messages};
use crate::brokers::interface::DeadLetterCollector;
use crate::internal_tests::nats::{Answer, sorted_bodies};
use crate::internal_tests::patience::eventually;

#[rstest]
#[tokio::test]
async fn advisories_with_reused_sequences_are_collected(#[values(1, 2, 3)] later_failures: usize) {
    let stream = CollectedStream::declared("limits", false).await;
    let bodies = numbered(3 + later_failures);
    stream.fail(&bodies[..1], Answer::term("")).await;
    let backup = stream.nats.back_up(ADVISORIES).await;
    stream.fail(&bodies[1..3], Answer::term("")).await;
    stream.collect().await;
    stream.nats.restore(&backup).await;
    stream.fail(&bodies[3..], Answer::term("")).await;

    stream.collect().await;

    assert_eq!(stream.dead_letters().await, bodies);
    assert_eq!(stream.counts().await.gone.complete(), None, "the backup may lack advisories");
}

#[tokio::test]
async fn failure_with_a_reused_sequence_is_no_repeat() {
    let stream = CollectedStream::declared("limits", false).await;
    let backup = stream.nats.back_up("S").await;
    stream.fail(&["a"], Answer::term("")).await;
    stream.collect().await;
    stream.nats.restore(&backup).await;
    stream.fail(&["b"], Answer::term("")).await;

    stream.collect().await;

    assert_eq!(stream.dead_letters().await, ["a", "b"]);
    assert_eq!(stream.totals().await, [2, 0, 0]);
}

#[tokio::test]
async fn successor_does_not_acknowledge_a_healthy_message_with_a_reused_sequence() {
    let stream = CollectedStream::declared("workqueue", false).await;
    let backup = stream.nats.back_up("S").await;
    stream.fail(&["failed"], Answer::Nak).await;
    assert!(copy_one_batch(&stream, async {}, true).await);
    stream.nats.restore(&backup).await;
    stream.nats.fail("S", "c", &to_messages(&["healthy"]), Answer::Hold).await;

    stream.collect().await;

    assert_eq!(stream.nats.count("S").await, 1);
}

#[rstest]
#[tokio::test]
async fn terminated_messages_of_a_work_queue_are_kept_across_restores(
    #[values(false, true)] collects_between: bool,
) {
    let stream = CollectedStream::declared("workqueue", true).await;
    let bodies = numbered(12);
    let backup = stream.nats.back_up("S").await;

    for failures in [&bodies[..4], &bodies[4..6], &bodies[6..]] {
        stream.fail(failures, Answer::term("")).await;
        if collects_between {
            stream.collect().await;
        }
        stream.nats.restore(&backup).await;
    }
    stream.nats.publish(&to_messages(&["healthy"])).await;
    stream.collect().await;

    assert_eq!(stream.dead_letters().await, bodies);
    assert_eq!(stream.totals().await, [12, 0, 0]);
}

/// The mirror has two messages that its source has forgotten.
async fn with_mirror_ahead() -> CollectedStream {
    let stream = CollectedStream::declared("interest", true).await;
    let backup = stream.nats.back_up("S").await;
    stream.fail(&["a", "b"], Answer::term("")).await;
    wait_for_mirror(&stream, 2).await;
    stream.collect().await;
    stream.nats.restore(&backup).await;
    stream
}

async fn wait_for_mirror(stream: &CollectedStream, sequence: u64) {
    eventually("the mirror has caught up", async || {
        let last = stream.last_sequence(RECENT).await;
        if last >= sequence { Ok(()) } else { Err(last.to_string()) }
    })
    .await;
}

#[tokio::test]
async fn mirror_of_a_restored_stream_is_reported_and_replaced() {
    let stream = with_mirror_ahead().await;
    let findings = stream.collector().findings(QUEUE).await.unwrap();
    assert_eq!(findings[0].check, "TerminatedMessagesLost");

    stream.declare().await;
    stream.fail(&["c"], Answer::term("")).await;
    stream.collect().await;

    assert_eq!(stream.dead_letters().await, ["a", "b", "c"]);
    assert_eq!(stream.totals().await, [3, 0, 0]);
    assert_eq!(stream.declare().await.changes, []);
}

#[tokio::test]
async fn mirror_is_replaced_even_if_the_restored_stream_has_overtaken_it() {
    let stream = with_mirror_ahead().await;
    stream.nats.publish(&to_messages(&["c", "d", "e"])).await;
    wait_for_mirror(&stream, 3).await;

    stream.declare().await;

    wait_for_mirror(&stream, 3).await;
    assert_eq!(sorted_bodies(&stream.nats.messages(RECENT).await), ["c", "d", "e"]);
}

#[tokio::test]
async fn failure_before_the_mirror_is_replaced_makes_the_losses_a_minimum() {
    let stream = with_mirror_ahead().await;
    stream.fail(&["c"], Answer::term("")).await;
    stream.purge("S").await;

    stream.collect().await;

    assert_eq!(stream.counts().await.gone.complete(), None);
}
