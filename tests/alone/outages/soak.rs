//! A short run of `make soak` on three nodes, which are killed at random.

use redrive_testkit::full::full;

use crate::outages::parts::alone;
use crate::support::broker::Broker;
use crate::support::soak::{Extent, soak};
use crate::support::tcp::Tunnel;
use crate::support::world::World;
use crate::trio::Trio;

#[tokio::test(flavor = "multi_thread")]
async fn random_edits_damage_and_killed_nodes_lose_no_message_and_strand_none() {
    if std::env::var_os("REDRIVE_SOAK_STEPS").is_none()
        && !full("random edits on a cluster whose nodes are killed")
    {
        return;
    }
    let _alone = alone();
    let trio = Trio::start("soak", "43").await;
    let nodes: Vec<Broker> = trio.uris.iter().map(|(http, amqp)| Broker::at(http, amqp)).collect();
    let listener = |node: &Broker| node.amqp.trim_start_matches("amqp://").to_owned();
    let tunnel = Tunnel::start(nodes.iter().map(listener).collect()).await;
    let mut world = World::at(nodes[0].clone(), "soak3").await;
    world.broker.amqp = format!("amqp://{}", tunnel.address);
    world.write_secret(&world.secret()).await;
    let kill = async |world: &mut World, number: usize| {
        let victim = number % nodes.len();
        let other = &nodes[(victim + 1) % nodes.len()];
        world.proxy.lead_to(&other.address);
        let amqp = world.broker.amqp.clone();
        world.broker = other.clone();
        world.broker.amqp = amqp;
        trio.kill(victim + 1).await;
        trio.start_again(victim + 1).await;
    };
    soak(&mut world, Extent::of_this_run(3, 15), kill).await;
    world.leave().await;
}
