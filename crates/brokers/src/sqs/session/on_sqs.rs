//! Leases and sends against the imitation of AWS, with a clock that the tests advance.

use std::sync::Arc;
use std::time::Duration;

use redrive_dead_letter::message::{MessageOrigin, Outgoing, Properties};
use redrive_replay::engine::Tag;
use redrive_replay::exits::ExitQuery;
use redrive_replay::inspection::coverage::LeaseGap;
use redrive_testkit::patience::eventually;
use redrive_testkit::sqs::{REGION, Sqs, TestMessage};
use tokio_util::sync::DropGuard;

use super::consumer::Delivery;
use super::sender::{BatchSender, PublishRequest, SendResult};
use crate::interface::PendingPublish;
use crate::sqs::client::SqsClient;
use crate::sqs::endpoint::SqsEndpoint;
use crate::sqs::leases::{IdHash, LEASE, Leases, MessageSpool, MovedIds};
use crate::sqs::reader::{ReadStep, Reader};
use crate::sqs::target_watch::TargetWatch;

/// One leased message of the queue "dlq".
struct Held {
    sqs: Sqs,
    leases: Arc<Leases>,
    id: IdHash,
    guard: DropGuard,
}

impl Held {
    async fn create() -> Self {
        let sqs = Sqs::connect();
        for queue in ["dlq", "orders"] {
            sqs.create_queue(queue, &[]).await;
        }
        let id = IdHash::of(&sqs.send("dlq", &[TestMessage::new("one")]).await[0]);
        let admin = sqs.admin();
        let endpoint = SqsEndpoint::for_test(REGION, sqs.endpoint(), &admin.access_key, &admin.secret_key);
        let (leases, guard) = Leases::start(SqsClient::new(Arc::new(endpoint)), "dlq", MovedIds::default());
        assert_eq!(leases.poll(1).await.unwrap().unwrap().messages.len(), 1);
        Self { sqs, leases, id, guard }
    }

    async fn send(&self, pending: &Arc<PendingPublish>) -> SendResult {
        let watch =
            TargetWatch::open(self.leases.client.clone(), ExitQuery::for_storage("orders")).await.unwrap();
        let request = PublishRequest {
            tag: Tag { pass: 1, channel: 0, number: 1 },
            delivery: Delivery { id: self.id, position: None },
            pending: pending.clone(),
        };
        BatchSender { leases: self.leases.clone(), watch: Arc::new(watch) }
            .send(vec![request])
            .await
            .remove(0)
            .1
    }
}

fn publish_to(queue: &str) -> Arc<PendingPublish> {
    let message = Outgoing {
        origin: MessageOrigin::default(),
        exchange: String::new(),
        routing_key: queue.to_owned(),
        properties: Properties::default(),
        body: b"one".to_vec(),
    };
    Arc::new(PendingPublish { message, replay_id: String::new() })
}

async fn advance(time: Duration) {
    tokio::time::pause();
    tokio::time::advance(time).await;
    tokio::time::resume();
}

#[tokio::test]
async fn lease_is_renewed_until_its_guard_is_dropped() {
    let Held { sqs, leases, id, guard } = Held::create().await;
    advance(LEASE * 7 / 8).await;
    eventually("a renewal", async || leases.has_time_to_move(id).then_some(()).ok_or(String::new())).await;
    assert_eq!(sqs.count_requests("ChangeMessageVisibilityBatch").await, 1);

    drop(guard);

    eventually("a release", async || {
        (sqs.counts("dlq").await.visible == 1).then_some(()).ok_or(String::new())
    })
    .await;
    assert_eq!(sqs.count_requests("ChangeMessageVisibilityBatch").await, 2);
}

#[tokio::test]
async fn lapsed_lease_permits_no_send_and_proves_no_delete() {
    let held = Held::create().await;
    advance(LEASE).await;
    held.sqs.expire_leases("dlq").await;
    held.sqs.hold("dlq", 1).await;

    held.send(&publish_to("orders")).await.unwrap_err();
    held.leases.acknowledge(&[held.id]).await.unwrap_err();
    held.leases.release().await;

    assert_eq!(held.sqs.count_requests("SendMessageBatch").await, 0);
    assert_eq!(held.sqs.count_requests("ChangeMessageVisibilityBatch").await, 0);
}

#[tokio::test]
async fn spooled_message_is_not_delivered_after_its_lease_has_lapsed() {
    let held = Held::create().await;
    held.leases.set_spool(MessageSpool::create(&std::env::temp_dir()));
    held.sqs.send("dlq", &[TestMessage::new("two")]).await;
    assert_eq!(held.leases.poll(1).await.unwrap().unwrap().messages.len(), 1);
    assert!(held.leases.rewind().await);
    advance(LEASE).await;

    assert!(held.leases.poll(1).await.unwrap().is_err());
}

#[tokio::test]
async fn read_is_partial_if_a_message_stays_hidden_for_a_lease() {
    let held = Held::create().await;
    let (leases, _guard) = Leases::start(held.leases.client.clone(), "dlq", MovedIds::default());
    let mut reader = Reader::start(leases, 100).await.unwrap();
    assert!(matches!(reader.next().await, Ok(ReadStep::Waiting)));
    advance(LEASE).await;
    assert!(matches!(reader.next().await, Ok(ReadStep::Drained(gaps)) if gaps == [LeaseGap::Hidden(1)]));
}
