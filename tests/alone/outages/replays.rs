//! Nodes of a RabbitMQ cluster are killed while a replay runs at full speed.
//!
//! The replay connects to the nodes round-robin, as through a Service. A killed node may therefore hold the consuming
//! connection, the publishing connection or neither, and may or may not be the queues' leader.

use redrive_resources::ReplayProgress;
use redrive_testkit::full::{full, long, size};
use serde_json::{Value, json};

use crate::outages::parts::alone;
use crate::support::amqp::{Wire, numbered};
use crate::support::broker::Broker;
use crate::support::replays::{DLQ, SOURCE, phase_of};
use crate::support::tcp::Tunnel;
use crate::support::world::World;
use crate::support::{below, eventually};
use crate::trio::Trio;

/// The number of messages in flight, and so the maximum number of duplicates for each kill.
const WINDOW: usize = 500;

/// Messages per second: more than any broker achieves.
const AT_FULL_SPEED: usize = 100_000;

/// Messages per second while a node restarts.
const SLOWLY: usize = 20;

/// The upper bound of the random number of messages that move before each kill.
const SHARE: usize = 500;

/// A world on three nodes.
struct Stage {
    // Must be dropped before its brokers.
    world: World,
    _tunnel: Tunnel,
    nodes: Vec<Broker>,
    trio: Trio,
}

fn pace(per_second: usize) -> Value {
    json!({"pace": {"messagesPerSecond": per_second, "batch": 500, "window": WINDOW}})
}

impl Stage {
    /// A running operator, and a pipeline whose queues are on all nodes.
    async fn new(version: &str, purpose: &str) -> Self {
        let trio = Trio::start("replayed", version).await;
        let nodes: Vec<Broker> = trio.uris.iter().map(|(http, amqp)| Broker::at(http, amqp)).collect();
        let listener = |node: &Broker| node.amqp.trim_start_matches("amqp://").to_owned();
        let tunnel = Tunnel::start(nodes.iter().map(listener).collect()).await;
        let mut world = World::for_replays_at(nodes[0].clone(), purpose).await;
        let mut secret = world.secret();
        secret.insert("amqpUri", format!("amqp://{}", tunnel.address));
        world.write_secret(&secret).await;
        world.start();
        let policy = json!({"maxRate": AT_FULL_SPEED});
        let spec = json!({
            "source": {"queue": {"groupSize": 3}}, "deadLetter": {"groupSize": 3}, "replayPolicy": policy,
        });
        world.create_ready("orders", spec).await;
        Self { world, _tunnel: tunnel, nodes, trio }
    }

    /// Points the operator's HTTP requests and the test to a node other than `victim`.
    fn away_from(&mut self, victim: usize) {
        let other = &self.nodes[victim % self.nodes.len()];
        self.world.proxy.lead_to(&other.address);
        self.world.broker = other.clone();
    }

    async fn progress(&self) -> ReplayProgress {
        let replay = self.world.replays().get("r").await.unwrap();
        replay.status.and_then(|status| status.progress).unwrap_or_default()
    }

    /// Kills a node during the replay, restarts it, and waits until messages move again.
    async fn kill(&mut self, victim: usize) {
        self.world.edit_replay("r", pace(AT_FULL_SPEED)).await;
        self.away_from(victim);
        let wire = Wire::open(&self.world).await;
        let enough = wire.ready(SOURCE).await + 1 + below(SHARE);
        eventually("some more have moved", async || {
            let moved = wire.ready(SOURCE).await;
            if moved >= enough { Ok(()) } else { Err(format!("{moved} of {enough} have")) }
        })
        .await;
        self.trio.kill(victim).await;
        // Slows down, so that enough messages are left for the next kill.
        self.world.edit_replay("r", pace(SLOWLY)).await;
        let replay = self.world.replays().get("r").await.unwrap();
        assert!(["Running", "Paused"].contains(&&*phase_of(&replay)), "it has ended: {replay:?}");
        // The consuming connection's lock persists until its node is back.
        self.trio.start_again(victim).await;
        let before = self.progress().await;
        println!(
            "node {victim} was killed: {} moved, {} possibly doubled",
            before.replayed, before.duplicates_possible
        );
        eventually("messages move again", async || {
            let now = self.progress().await.replayed;
            if now > before.replayed { Ok(()) } else { Err(format!("{now} have moved")) }
        })
        .await;
    }
}

/// Kills these nodes one after the other.
async fn kills_lose_nothing(version: &str, purpose: &str, messages: usize, victims: &[usize]) {
    let _alone = alone();
    let mut stage = Stage::new(version, purpose).await;
    Wire::open(&stage.world).await.publish("", DLQ, numbered(0..messages)).await;
    stage.world.replay("r", pace(AT_FULL_SPEED)).await;
    for victim in victims {
        stage.kill(*victim).await;
    }
    stage.world.edit_replay("r", pace(AT_FULL_SPEED)).await;
    stage.world.until_phase("r", "Completed").await;
    let progress = stage.progress().await;

    let wire = Wire::open(&stage.world).await;
    let left = wire.copies(DLQ).await;
    let copies = wire.copies(SOURCE).await;
    let possible = usize::try_from(progress.duplicates_possible).unwrap();
    println!(
        "{version}: {messages} messages, {} nodes killed: {} lost, {} doubled, {possible} said to be possible",
        victims.len(),
        copies.lost(messages).len(),
        copies.doubled(),
    );
    assert!(copies.lost(messages).is_empty(), "{:?}", copies.lost(messages));
    // A leader that dies takes the acknowledgements with it that it has not applied. Their originals stay in the DLQ.
    let originals = left.ids().len();
    let outcome = progress.outcome.unwrap().message;
    assert!(
        originals == 0 || outcome.contains("originals of moved messages"),
        "{originals} are left: {outcome}"
    );
    assert!(copies.doubled() + originals <= possible, "{originals} are left: {outcome}");
    assert!(copies.doubled() <= WINDOW * victims.len(), "{outcome}");
    assert!(possible <= WINDOW * victims.len() + originals, "{originals} are left: {outcome}");
    copies.assert_alike();
    let Stage { world, trio: _trio, .. } = stage;
    world.leave().await;
}

/// T27: no message is lost if a broker node is killed during a replay.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_loses_nothing_if_a_node_is_killed() {
    // The queues were declared through node 1, so it is their leader.
    kills_lose_nothing("43", "node", size("messages of a replay whose node is killed", 8_000, 20_000), &[1])
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_loses_nothing_across_ten_node_kills() {
    if long("nodes of a cluster killed ten times under a replay") {
        // Kills the nodes in turn, so that those with the replay's connections are included.
        let first = below(3);
        let victims: Vec<usize> = (first..first + 10).map(|number| 1 + number % 3).collect();
        kills_lose_nothing("43", "nodes", 50_000, &victims).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_loses_nothing_if_each_node_of_4_0_is_killed() {
    if full("each node of a cluster of 4.0 killed once under a replay") {
        kills_lose_nothing("40", "nodes40", 20_000, &[1, 2, 3]).await;
    }
}
