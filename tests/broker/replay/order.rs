//! The order of the messages that a selective replay leaves in its queue.

use std::fs;

use redrive_topology::model::QueueType::{self, Classic, Quorum};
use rstest::rstest;

use super::command::{assert_ends, directory};
use crate::replay_queues::{DLQ, WORK, empty, fill, queues};
use crate::support::Version::{self, V40, V43};
use crate::support::in_vhost;

/// Both the plan and the move hold the messages on several channels.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn selective_replay_keeps_the_order_of_the_rest(
    #[values(Classic, Quorum)] kind: QueueType,
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "direct-order", async |v| {
        queues(&v, kind).await;
        fill(&v, DLQ, 300).await;
        let (selected, others): (Vec<usize>, Vec<usize>) = (0..300).partition(|id| id % 4 == 1 && *id < 200);
        let ids = String::from_iter(selected.iter().map(|id| format!(" --message-id={id}")));
        let replay = "replay --yes --without-consumers --wait-for-returns=0s --to=queue:orders";

        assert_ends(&v, &format!("{replay} --rate=1000 --window=10{ids}"), 0, "Completed");

        assert_eq!(empty(&v, WORK).await, selected);
        assert_eq!(empty(&v, DLQ).await, others);
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}
