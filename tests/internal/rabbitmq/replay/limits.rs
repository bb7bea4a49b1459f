//! Publishes that the broker itself refuses.

use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::asked::{Asked, numbered, put, take_all};
use super::lab::{Setting, Start, nothing_held};
use crate::internal_tests::rabbitmq::replay_queues::{self, DLQ, WORK, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{Vhost, encode, in_vhost};

/// The lowered `max_message_size`. It is far above the other bodies in these tests, which share the broker.
const LOWERED: usize = 1 << 20;

/// Lowers the broker's `max_message_size` until the result is dropped. The broker copies the configured value into a
/// persistent term at startup, so the test changes that term.
fn lower_the_limit(version: Version) -> Setting {
    let back = "persistent_term:put(max_message_size, \
                element(2, application:get_env(rabbit, max_message_size))).";
    Setting::change(version, "persistent_term:put(max_message_size, 1048576).", back)
}

async fn fill(vhost: &Vhost, sizes: &[usize]) {
    for (number, size) in sizes.iter().enumerate() {
        put(&vhost.channel, DLQ, numbered(number), &vec![b'x'; *size]).await;
    }
    vhost.wait_ready(DLQ, u32::try_from(sizes.len()).unwrap()).await;
}

/// Tests that need exclusive use of the broker.
mod alone {
    use super::*;

    /// T23: a message above the broker's current size limit is left in the DLQ, and the others are replayed.
    #[rstest]
    #[tokio::test(flavor = "multi_thread")]
    async fn messages_above_a_lowered_size_limit_stay_in_the_dlq_and_the_others_move(
        #[values(V43, V40)] version: Version,
    ) {
        in_vhost(version, "replay-large", async |vhost| {
            queues(&vhost, QueueType::Quorum).await;
            let sizes = [10, LOWERED, LOWERED + 1, 10, 2 * LOWERED, 10];
            fill(&vhost, &sizes).await;
            let lowered = lower_the_limit(vhost.version);
            let (outcome, counts) = Asked::all().go(&vhost).finishes().await;
            drop(lowered);
            assert_eq!(outcome, ReplayOutcome::CompletedWithFailures);
            assert_eq!((counts.unmovable, counts.unroutable), (2, 0), "{counts:?}");
            assert_eq!(counts.unmovable_messages, ["2", "4"]);
            nothing_held(&vhost, DLQ, 2).await;
            let left = take_all(&vhost, DLQ).await;
            assert_eq!(
                left.iter().map(|message| message.body.len()).collect::<Vec<_>>(),
                [sizes[2], sizes[4]]
            );
            let moved = take_all(&vhost, WORK).await;
            let mut ids: Vec<String> =
                moved.iter().map(|message| message.properties.message_id.clone().unwrap()).collect();
            ids.sort();
            let sent = ids.len() as u64;
            ids.dedup();
            assert_eq!(ids, ["0", "1", "3", "5"]);
            // The broker closes the channel once, and the publishes in flight on it are possible duplicates.
            assert!(counts.replayed <= 4 && counts.replayed + counts.duplicates_possible >= 4, "{counts:?}");
            assert!(sent - 4 <= counts.duplicates_possible && counts.duplicates_possible <= 6, "{counts:?}");
        })
        .await;
    }
}

/// Deletes the target exchange during a run. If `internal`, replaces it with an internal exchange.
async fn loses_its_target(vhost: Vhost, internal: bool, refusal: &str) {
    queues(&vhost, QueueType::Quorum).await;
    vhost.exchange("shop", "fanout", []).await;
    vhost.bind("shop", WORK, "", []).await;
    replay_queues::fill(&vhost, DLQ, 300).await;
    let mut start = Start::all(50).paced(10, 10);
    start.to = ("shop".to_owned(), "key".to_owned());
    let mut worker = start.go(&vhost);
    worker.shows("messages moved", |report| report.counts.replayed >= 20).await;
    // The pause keeps the replay from publishing between the deletion and the new declaration.
    worker.controls.send_modify(|controls| controls.pause = Some("suspended".to_owned()));
    worker.shows("a pause", |report| report.pause_reason().is_some()).await;
    crate::internal_tests::rabbitmq::support::eventually("nothing is under way", async || {
        vhost.ready(DLQ).await == 300 - u32::try_from(worker.counts().replayed).unwrap()
    })
    .await;
    let path = format!("/exchanges/{}/shop", encode(&vhost.name));
    assert_eq!(vhost.raw("DELETE", &path, None).await.0, 204);
    if internal {
        vhost.internal_exchange("shop", "fanout", []).await;
        vhost.bind("shop", WORK, "", []).await;
    }
    worker.controls.send_modify(|controls| controls.pause = None);
    let why = match tokio::time::timeout(crate::internal_tests::rabbitmq::support::PATIENCE, &mut worker.task)
        .await
        .unwrap()
        .unwrap()
    {
        // The replay worker reads its credentials again, and starts another run.
        Err(error) if internal && error.can_pass() => error.to_string(),
        Ok(RunEnd::Finished(ReplayOutcome::Failed(why)))
            if !internal && why.contains("with a new replay") =>
        {
            why
        }
        other => panic!("{other:?}"),
    };
    assert!(why.contains(refusal), "{why}");
    assert!(worker.counts().duplicates_possible <= 50, "one window: {:?}", worker.counts());
    let moved = replay_queues::empty(&vhost, WORK).await;
    nothing_held(&vhost, DLQ, 300 - u32::try_from(moved.len()).unwrap()).await;
    // Held messages are requeued when the connection closes, at a position that the broker chooses.
    let mut all = [moved, replay_queues::empty(&vhost, DLQ).await].concat();
    all.sort_unstable();
    assert_eq!(all, (0..300).collect::<Vec<_>>());
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn deleted_target_exchange_fails_the_replay_and_loses_nothing(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-gone", |vhost| loses_its_target(vhost, false, "no exchange 'shop'")).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn refused_publish_is_a_retryable_error(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-internal", |vhost| loses_its_target(vhost, true, "internal exchange 'shop'"))
        .await;
}
