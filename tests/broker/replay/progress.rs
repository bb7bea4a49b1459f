//! What a result says about messages that no consumer has got.

use std::fs;
use std::process::Stdio;

use futures::StreamExt as _;
use redrive_topology::model::QueueType::Classic;

use super::command::{command, directory};
use crate::command::Ended;
use crate::replay_queues::{DLQ, WORK, fill};
use crate::support::Version::V43;
use crate::support::{encode, eventually, in_vhost};

#[tokio::test(flavor = "multi_thread")]
async fn purged_messages_are_not_finished() {
    in_vhost(V43, "progress-purge", async |v| {
        v.queue(DLQ, Classic, []).await;
        v.queue(WORK, Classic, [("x-dead-letter-exchange", "amq.fanout".into())]).await;
        v.bind("amq.fanout", DLQ, "", []).await;
        fill(&v, DLQ, 8).await;
        let channel = v.connection.create_channel().await.unwrap();
        channel.basic_qos(1, Default::default()).await.unwrap();
        let consumer = channel.basic_consume(WORK.into(), "".into(), Default::default(), Default::default());
        let mut consumer = consumer.await.unwrap();
        let mut replay = command(&v, "replay --yes --to queue:orders --rate 1");
        let replay = replay.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let held = consumer.next().await.unwrap().unwrap();
        v.wait_ready(WORK, 7).await;
        let path = format!("/queues/{}/{WORK}", encode(&v.name));
        eventually("the broker counts deliveries", async || {
            v.raw("GET", &path, None).await.1.to_string().contains("deliver_get")
        })
        .await;

        channel.queue_purge(WORK.into(), Default::default()).await.unwrap();
        held.ack(Default::default()).await.unwrap();

        let Ended { code, out, .. } = replay.wait_with_output().unwrap().into();
        assert_eq!(code, 3, "{out}");
        assert!(out.contains("may have been purged") && !out.contains("consumers finished"), "{out}");
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}
