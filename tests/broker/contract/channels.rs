//! A connection reuses the ids of its channels once it has reached `channel_max`.

use lapin::{Connection, ConnectionProperties};
use redrive::broker::replay::lock;
use redrive::broker::{BrokerError, amqp};
use redrive::topology::model::QueueType;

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
