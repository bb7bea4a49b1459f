//! A stream that returns from a backup can keep its creation time, and gives its sequences to other messages.

use redrive_testkit::nats::Answer;
use rstest::rstest;

use super::collection::copy_one_batch;
use super::fixture::{ADVISORIES, CollectedStream, RECENT, numbered, to_messages};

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
async fn terminated_messages_are_kept_across_restores(
    #[values("interest", "workqueue")] retention: &str,
    #[values(false, true)] collects_between: bool,
) {
    let stream = CollectedStream::declared(retention, true).await;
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
    stream.nats.wait_for_count(RECENT, 13).await;
    stream.collect().await;

    assert_eq!(stream.dead_letters().await, bodies);
    assert_eq!(stream.totals().await, [12, 0, 0]);
}

#[tokio::test]
async fn terminated_message_from_a_snapshot_is_kept() {
    let stream = CollectedStream::declared("workqueue", true).await;
    stream.nats.publish(&to_messages(&["backlog"])).await;
    stream.nats.replace_by_snapshot("S").await;
    stream.collect().await;
    stream.fail(&["new"], Answer::term("")).await;
    stream.nats.wait_for_count(ADVISORIES, 2).await;

    stream.collect().await;

    assert_eq!(stream.dead_letters().await, ["backlog", "new"]);
}
