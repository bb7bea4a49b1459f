//! Replays to a work queue whose routes are missing or change, or which has little room.

use std::fs::{self, File};
use std::process::Child;

use redrive_topology::model::ApplyTo;
use redrive_topology::model::QueueType::{Classic, Quorum};

use super::command::{assert_ends, command, directory};
use crate::replay_queues::{DLQ, WORK, fill};
use crate::support::Version::V43;
use crate::support::{Vhost, encode, eventually, in_vhost};

const REPLAY: &str = "replay --yes --without-consumers --wait-for-returns 0s";

/// Killed when it is dropped.
struct BackgroundReplay<'a> {
    child: Child,
    vhost: &'a Vhost,
}

impl<'a> BackgroundReplay<'a> {
    /// Returns when the first message has moved.
    async fn start(vhost: &'a Vhost, flags: &str) -> Self {
        let mut replay = command(vhost, &format!("{REPLAY} {flags}"));
        let output = File::create(directory(vhost).join("output")).unwrap();
        let child = replay.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
        let started = Self { child, vhost };
        eventually("a message moves", async || vhost.ready(WORK).await > 0).await;
        started
    }

    async fn wait_for(&self, text: &str) {
        let output = directory(self.vhost).join("output");
        eventually(text, async || fs::read_to_string(&output).unwrap().contains(text)).await;
    }
}

impl Drop for BackgroundReplay<'_> {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
        drop(fs::remove_dir_all(directory(self.vhost)));
    }
}

async fn set_route(v: &Vhost) {
    v.policy("route", "^orders$", ApplyTo::Queues, [("dead-letter-exchange", "amq.fanout".into())]).await;
}

async fn delete_route(v: &Vhost) {
    assert_eq!(v.raw("DELETE", &format!("/policies/{}/route", encode(&v.name)), None).await.0, 204);
}

/// Declares both queues, and rejects this many messages in the work queue.
async fn declare_and_fail(v: &Vhost, count: u32) {
    set_route(v).await;
    v.queue(DLQ, Classic, []).await;
    v.queue(WORK, Classic, []).await;
    v.bind("amq.fanout", DLQ, "", []).await;
    v.bind("amq.direct", WORK, "created", []).await;
    for _ in 0..count {
        v.publish("amq.direct", "created").await;
        v.reject(WORK).await;
    }
    v.wait_ready(DLQ, count).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_route_that_the_messages_have_taken_refuses_the_replay() {
    in_vhost(V43, "route-missing", async |v| {
        declare_and_fail(&v, 2).await;
        delete_route(&v).await;
        assert_ends(&v, REPLAY, 6, "x-death");
        assert_eq!(v.ready(WORK).await, 0);
        assert_ends(&v, &format!("{REPLAY} --accept-loss rejection"), 0, "Completed");
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_policy_pauses_the_replay_until_it_is_restored() {
    in_vhost(V43, "route-deleted", async |v| {
        declare_and_fail(&v, 0).await;
        fill(&v, DLQ, 300).await;
        let replay = BackgroundReplay::start(&v, "--to queue:orders --rate 2").await;
        delete_route(&v).await;
        replay.wait_for("the plan expects one").await;
        let moved = v.ready(WORK).await;
        set_route(&v).await;
        eventually("the replay continues", async || v.ready(WORK).await > moved).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn alternate_exchange_gets_no_message_when_the_work_queue_is_recreated() {
    in_vhost(V43, "route-alternate", async |v| {
        declare_and_fail(&v, 100).await;
        v.queue("unrouted", Classic, []).await;
        v.exchange("rest", "fanout", []).await;
        v.bind("rest", "unrouted", "", []).await;
        v.policy("alternate", "^orders", ApplyTo::Exchanges, [("alternate-exchange", "rest".into())]).await;
        let _replay = BackgroundReplay::start(&v, "--rate 5").await;
        v.channel.queue_delete(WORK.into(), Default::default()).await.unwrap();
        v.queue(WORK, Classic, []).await;
        eventually("the replay continues", async || v.ready(WORK).await + v.ready("unrouted").await > 1)
            .await;
        assert_eq!(v.ready("unrouted").await, 0);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn limited_quorum_queue_keeps_room_for_live_publishers() {
    in_vhost(V43, "route-quorum", async |v| {
        v.queue(DLQ, Classic, []).await;
        v.queue(WORK, Quorum, [("x-max-length", 10.into()), ("x-overflow", "reject-publish".into())]).await;
        fill(&v, DLQ, 20).await;
        let replay = BackgroundReplay::start(&v, "--to queue:orders --rate 200").await;
        replay.wait_for("nearly full").await;
        assert_eq!(v.ready(WORK).await, 8);
    })
    .await;
}
