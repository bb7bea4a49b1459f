//! Runs the production planner and worker on any broker, without Kubernetes.

mod direct;
mod fixture;
#[cfg(feature = "service-tests")]
mod kafka_fixture;
mod memory_fixture;
#[cfg(feature = "service-tests")]
mod nats_fixture;
#[cfg(feature = "service-tests")]
mod rabbitmq_fixture;
mod replay;
#[cfg(feature = "service-tests")]
mod sqs_fixture;
mod storage;

use std::time::Duration;

use redrive_testkit::patience::PATIENCE;

pub(super) use self::direct::{EndedPart, TestDirectReplay};
pub(crate) use self::fixture::{
    BrokerFixture, DLQ, HoldingFixture, QueueFixture, ROUTING_KEY, WORK_QUEUE, number_of, numbers_of, order,
    orders,
};
#[cfg(feature = "service-tests")]
pub(super) use self::kafka_fixture::KafkaFixture;
pub(super) use self::memory_fixture::MemoryFixture;
#[cfg(feature = "service-tests")]
pub(crate) use self::nats_fixture::NatsFixture;
#[cfg(feature = "service-tests")]
pub(super) use self::rabbitmq_fixture::RabbitMqFixture;
pub(super) use self::replay::{TestReplay, to_spec};
#[cfg(feature = "service-tests")]
pub(super) use self::sqs_fixture::SqsFixture;

/// Waits for a condition by the runtime's clock, which may be paused.
pub(super) async fn wait_until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let poll = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(PATIENCE, poll).await.unwrap_or_else(|_| panic!("timed out waiting until {what}"));
}
