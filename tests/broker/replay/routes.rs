//! Replays of queues that are no ordinary DLQs.

use std::fs;
use std::process::Stdio;

use redrive_topology::model::QueueType::Classic;

use super::command::{assert_ends, command, directory};
use crate::command::Ended;
use crate::replay_queues::{DLQ, WORK, deliveries, fill};
use crate::support::Version::V43;
use crate::support::{eventually, in_vhost};

#[tokio::test(flavor = "multi_thread")]
async fn waiting_retries_are_discarded_only_on_request() {
    in_vhost(V43, "routes-retry", async |v| {
        v.queue(DLQ, Classic, [("x-dead-letter-exchange", "".into()), ("x-message-ttl", 600_000.into())])
            .await;
        v.queue(WORK, Classic, [("x-dead-letter-exchange", "amq.fanout".into())]).await;
        v.bind("amq.fanout", DLQ, "", []).await;
        v.publish("", WORK).await;
        v.reject(WORK).await;
        v.wait_ready(DLQ, 1).await;
        let found = Ended::from(command(&v, &format!("inspect --search {WORK}")).output().unwrap()).out;
        assert!(found.contains("is a retry queue") && !found.contains("discard"), "{found}");
        assert_ends(&v, "replay --yes --to discard", 6, "--discard-retries");
        assert_ends(&v, "replay --yes --discard-retries", 1, "needs --to discard");
        v.wait_ready(DLQ, 1).await;
        assert_ends(&v, "replay --yes --to discard --discard-retries", 0, "Completed");
        assert_eq!(v.ready(DLQ).await, 0);
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn collected_messages_pass_their_exchange_again_unless_they_are_still_unroutable() {
    in_vhost(V43, "routes-unroutable", async |v| {
        v.exchange("events", "topic", [("alternate-exchange", "amq.fanout".into())]).await;
        for queue in [DLQ, "copy"] {
            v.queue(queue, Classic, []).await;
            v.bind("amq.fanout", queue, "", []).await;
        }
        for key in ["mail", "unbound", "pay"] {
            v.publish("events", key).await;
        }
        v.wait_ready(DLQ, 3).await;
        assert_ends(&v, "inspect", 0, "--to origin");
        assert_ends(&v, "replay --yes --to origin", 6, "no binding");
        for queue in ["mail", "pay"] {
            v.queue(queue, Classic, []).await;
            v.bind("events", queue, queue, []).await;
        }
        assert_ends(&v, "replay --dry-run --to origin --set-header a=b", 6, "edited headers");
        assert_ends(&v, "replay --dry-run --to origin", 3, r#""copy""#);
        assert_ends(&v, "replay --yes --to origin --without-consumers", 3, "no binding");
        for (queue, key) in [("mail", "mail"), ("pay", "pay"), (DLQ, "unbound")] {
            let found = deliveries(&v, queue).await;
            let addresses =
                Vec::from_iter(found.iter().map(|one| (one.exchange.as_str(), one.routing_key.as_str())));
            assert_eq!(addresses, [("events", key)]);
        }
        assert_eq!(v.ready("copy").await, 3, "an unroutable message was published again");
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn import_does_not_take_a_replay_for_a_consumer_of_the_dlq() {
    in_vhost(V43, "routes-consumers", async |v| {
        v.queue(DLQ, Classic, []).await;
        v.queue(
            WORK,
            Classic,
            [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", DLQ.into())],
        )
        .await;
        fill(&v, DLQ, 200).await;
        let words = format!("replay --yes --without-consumers --rate 1 --window 1 --to queue:{WORK}");
        let mut replay = command(&v, &words).stdout(Stdio::null()).spawn().unwrap();
        eventually("the statistics count the replay", async || {
            let counts = v.management.consumer_counts(&v.name, &[DLQ.to_owned()].into()).await.unwrap();
            counts.get(DLQ).is_some_and(|count| *count > 0)
        })
        .await;
        let Ended { out, err, .. } =
            command(&v, &format!("import -n shop --queue {WORK}")).output().unwrap().into();
        replay.kill().unwrap();
        replay.wait().unwrap();
        assert!(out.contains("kind: RetryPipeline"), "{out}{err}");
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}
