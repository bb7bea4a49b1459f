//! A client dies while RabbitMQ deletes a quorum queue for it. Only over AMQP does the broker finish the deletion.

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::{Management, TopologyClient};
use redrive_testkit::tls_listener::evaluate;
use redrive_topology::model::Destination;
use reqwest::Method;
use rstest::rstest;
use serde_json::json;

use crate::support::amqp::endpoint;
use crate::support::eventually;
use crate::support::tcp::Tunnel;
use crate::support::world::World;

#[rstest]
#[tokio::test]
async fn a_deletion_over_amqp_outlasts_its_connection(#[values("43", "40")] version: &str) {
    let mut world = World::on(version, "cut-deletion").await;
    let quorum = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
    world.broker.put(&["queues", &world.vhost, "q"], quorum).await;
    let tunnel = Tunnel::start(vec![world.broker.amqp.replace("amqp://", "")]).await;
    world.broker.amqp = format!("amqp://{}", tunnel.address);
    let (endpoint, guard) = (endpoint(&world), AddressGuard::new(true, []));
    let client = TopologyClient::open(&endpoint, &guard, &world.vhost).await.unwrap();
    let management = Management::new(&endpoint, guard).unwrap();

    let leader = format!("'{}_q'", world.vhost);
    evaluate(version, &format!("sys:suspend({leader})."));
    let cut = async {
        eventually("the deletion has reached the queue", async || {
            let waiting = evaluate(version, &format!("process_info(whereis({leader}), messages)."));
            let is_over = !world.broker.exists("queues", &world.vhost, "q").await;
            if waiting.contains("$ra_cluster") || is_over { Ok(()) } else { Err("not yet".to_owned()) }
        })
        .await;
        tunnel.close();
    };
    let queue = Destination::Queue("q".to_owned());
    // On a busy machine the broker may force the deletion, and answer, before the cut.
    let _ = tokio::join!(client.delete(&queue, &management), cut);
    evaluate(version, &format!("catch sys:resume({leader})."));
    eventually("the queue is gone", async || {
        if world.broker.exists("queues", &world.vhost, "q").await { Err("listed".to_owned()) } else { Ok(()) }
    })
    .await;
    world.leave().await;
}

#[rstest]
#[tokio::test]
async fn the_operator_deletes_over_http_only_if_amqp_is_closed(#[values(false, true)] is_closed: bool) {
    let mut world = World::new("amqp-deletion").await;
    if is_closed {
        let mut secret = world.secret();
        secret.insert("amqpUri", "amqp://127.0.0.1:1".to_owned());
        world.write_secret(&secret).await;
    }
    world.start();
    world.create_ready("orders", json!({"deletionPolicy": "Delete"})).await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert_eq!(world.broker.names("queues", &world.vhost).await, [""; 0]);
    let writes = world.proxy.writes();
    for kind in ["/queues/", "/exchanges/"] {
        let used_http =
            writes.iter().any(|write| write.method == Method::DELETE && write.path.contains(kind));
        assert_eq!(used_http, is_closed, "{kind}");
    }
    world.leave().await;
}

#[tokio::test]
async fn a_deletion_does_not_fall_back_to_http_when_its_connection_has_failed() {
    let mut world = World::new("failed-deletion").await;
    world.broker.put(&["queues", &world.vhost, "q"], json!({"durable": true})).await;
    let tunnel = Tunnel::start(vec![world.broker.amqp.replace("amqp://", "")]).await;
    world.broker.amqp = format!("amqp://{}", tunnel.address);
    let (endpoint, guard) = (endpoint(&world), AddressGuard::new(true, []));
    let client = TopologyClient::open(&endpoint, &guard, &world.vhost).await.unwrap();
    let management = Management::new(&endpoint, guard).unwrap();
    tunnel.close();
    assert!(client.delete(&Destination::Queue("q".to_owned()), &management).await.is_err());
    assert!(world.broker.exists("queues", &world.vhost, "q").await);
    world.leave().await;
}
