//! What a passive declaration counts.

use std::time::Duration;

use redrive_testkit::tls_listener::evaluate;
use redrive_topology::model::QueueType;
use rstest::rstest;

use crate::support::Version::{self, V40, V43};
use crate::support::*;

/// The broker answers 0 after 250 ms if the leader doesn't respond, so a queue with messages would look empty.
#[rstest]
#[tokio::test]
async fn queue_with_an_unresponsive_leader_is_not_reported_as_empty(#[values(V43, V40)] version: Version) {
    in_vhost(version, "silent", async |v| {
        v.queue("q", QueueType::Quorum, []).await;
        for _ in 0..3 {
            assert_eq!(v.publish("", "q").await, Published::Routed);
        }
        v.wait_ready("q", 3).await;
        let leader = format!("'{}_q'", v.name);
        evaluate(version.series(), &format!("sys:suspend({leader})."));
        let resumed = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            evaluate(version.series(), &format!("sys:resume({leader})."));
        };
        let (ready, ()) = tokio::join!(v.ready("q"), resumed);
        assert_eq!(ready, 3);
    })
    .await;
}

/// The checks of a target's exits rely on this: only a classic DLQ needs room for the messages that fail again.
#[rstest]
#[tokio::test]
async fn full_queue_drops_dead_letters_only_if_it_is_classic(#[values(V43, V40)] version: Version) {
    in_vhost(version, "full-dlq", async |v| {
        for (name, kind) in [("classic", QueueType::Classic), ("quorum", QueueType::Quorum)] {
            v.queue(name, kind, [("x-max-length", 2.into()), ("x-overflow", "reject-publish".into())]).await;
            v.bind("amq.fanout", name, "", []).await;
        }
        v.queue("work", QueueType::Classic, [("x-dead-letter-exchange", "amq.fanout".into())]).await;
        for count in 1..=6 {
            v.publish("", "work").await;
            v.reject("work").await;
            v.wait_ready("quorum", count).await;
        }
        assert_eq!(v.ready("classic").await, 2);
    })
    .await;
}
