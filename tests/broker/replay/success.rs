//! The exit code 0 means that the job is done.

use std::fs;

use futures::StreamExt as _;
use lapin::options::BasicRejectOptions;
use redrive_topology::model::QueueType::Classic;

use super::command::{assert_ends, directory};
use crate::replay_queues::{DLQ, WORK, fill, queues};
use crate::support::Version::V43;
use crate::support::in_vhost;

const REPLAY: &str = "replay --yes --without-consumers --to queue:orders";

#[tokio::test(flavor = "multi_thread")]
async fn name_without_a_match_is_no_success_unless_an_earlier_replay_has_moved_it() {
    in_vhost(V43, "success-names", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 5).await;
        assert_ends(&v, &format!("{REPLAY} --cause bbbbbbbbbb"), 6, "[CauseNotFound]");
        assert_ends(
            &v,
            "replay --dry-run --to queue:orders --message-id 1 --message-id 7",
            3,
            "[IdNotFound]",
        );
        assert_ends(&v, &format!("{REPLAY} --message-id 1 --message-id 7"), 3, "[IdNotFound]");
        assert_ends(&v, &format!("{REPLAY} --message-id 1 --message-id 2"), 0, "[MovedBefore]");
        assert_ends(&v, &format!("{REPLAY} --message-id 2"), 0, "[MovedBefore]");
        assert_ends(&v, "replay --yes --to discard --message-id 2", 6, "[IdNotFound]");
        assert_ends(&v, &format!("{REPLAY} --header tenant=acme"), 0, "no message is selected");
        assert_eq!((v.ready(DLQ).await, v.ready(WORK).await), (3, 2));
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_another_client_holds_are_no_success() {
    in_vhost(V43, "success-held", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 5).await;
        let _held = v.channel.basic_get(DLQ.into(), Default::default()).await.unwrap().unwrap();
        assert_ends(&v, &format!("{REPLAY} --limit 1"), 0, "Completed: ");
        assert_ends(&v, REPLAY, 3, "CompletedWithFailures: ");
        assert_ends(&v, REPLAY, 6, "[ReadIncomplete]");
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejections_that_the_target_drops_stop_the_replay_after_its_sample() {
    in_vhost(V43, "success-rejected", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 120).await;
        let channel = v.connection.create_channel().await.unwrap();
        let consumer = channel.basic_consume(WORK.into(), "".into(), Default::default(), Default::default());
        let mut consumer = consumer.await.unwrap();
        let rejecting = tokio::spawn(async move {
            while let Some(Ok(delivery)) = consumer.next().await {
                delivery.reject(BasicRejectOptions { requeue: false }).await.unwrap();
            }
        });
        let replay = "replay --yes --to queue:orders --rate 100 --deadline 100s";
        tokio::task::block_in_place(|| assert_ends(&v, replay, 4, "consumers have rejected 50 messages"));
        assert_eq!(v.ready(DLQ).await, 70);
        rejecting.abort();
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}
