//! Counts report only missing queues as missing, even after a connection has begun to reuse its channel ids.

use lapin::{Connection, ConnectionProperties};
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::amqp;
use redrive_brokers::rabbitmq::replay::lock;
use redrive_testkit::tls_listener::evaluate;
use redrive_topology::model::QueueType;

use crate::support::Version::V43;
use crate::support::*;

const CHANNEL_MAX: u16 = 8;

async fn connect(vhost: &Vhost) -> Connection {
    let mut uri: lapin::uri::AMQPUri = vhost.version.variable("AMQP_URI").parse().unwrap();
    uri.vhost = vhost.name.clone();
    uri.query.channel_max = Some(CHANNEL_MAX);
    Connection::connect_uri(uri, ConnectionProperties::default()).await.unwrap()
}

#[tokio::test]
async fn errors_of_closed_channels_do_not_affect_later_counts() {
    in_vhost(V43, "reused-ids", async |v| {
        v.queue("q", QueueType::Classic, []).await;
        v.publish("", "q").await;
        let (connection, endpoint) = (connect(&v).await, V43.endpoint());
        let count = async |queue| amqp::ready_count(&connection, &endpoint, &v.name, queue).await.unwrap();

        assert_eq!(count("missing").await, None);
        lock::acquire(&v.connection, &endpoint, &v.name, "q").await.unwrap();
        let locked = lock::acquire(&connection, &endpoint, &v.name, "q").await;
        assert!(matches!(locked, Err(BrokerError::InUse { .. })), "{locked:?}");

        for _ in 0..3 * CHANNEL_MAX {
            assert_eq!(count("q").await, Some(1));
        }
    })
    .await;
}

#[tokio::test]
async fn connection_without_usable_channel_ids_does_not_report_a_queue_as_missing() {
    in_vhost(V43, "no-ids", async |v| {
        v.queue("q", QueueType::Classic, []).await;
        let (connection, endpoint) = (connect(&v).await, V43.endpoint());
        let count = async |queue| amqp::ready_count(&connection, &endpoint, &v.name, queue).await;
        for _ in 0..CHANNEL_MAX {
            assert_eq!(count("missing").await.unwrap(), None);
        }
        let counted = count("q").await;
        assert!(matches!(counted, Err(BrokerError::QuotaExceeded { .. })), "{counted:?}");
    })
    .await;
}

/// The broker answers 404 for a stopped queue, as it does while the queue's node is down.
#[tokio::test]
async fn stopped_queue_is_not_reported_as_missing() {
    in_vhost(V43, "stopped", async |v| {
        v.queue("q", QueueType::Classic, []).await;
        let set_state = |state: &str| {
            let name = format!("rabbit_misc:r(<<\"{}\">>, queue, <<\"q\">>)", v.name);
            let update =
                format!("rabbit_amqqueue:update({name}, fun(Q) -> amqqueue:set_state(Q, {state}) end).");
            evaluate(V43.series(), &update);
        };
        set_state("stopped");
        let counted = amqp::ready_count(&v.connection, &V43.endpoint(), &v.name, "q").await;
        set_state("live");
        assert!(matches!(counted, Err(BrokerError::NodeDown { .. })), "{counted:?}");
    })
    .await;
}
