//! A scan that ends early or meets an unusual message leaves its queue as it was.

use lapin::BasicProperties;
use lapin::options::{BasicPublishOptions, BasicRejectOptions};
use lapin::types::{AMQPValue, FieldTable};
use redrive_brokers::interface::{MessageVisitor, ScanError};
use redrive_dead_letter::message::Message;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::model::QueueType;
use rstest::rstest;
use tokio_util::sync::CancellationToken;

use crate::internal_tests::rabbitmq::client::{open, run_settings};
use crate::internal_tests::rabbitmq::readable_queue::{fill, readable};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::*;

/// Collects the ids, and calls a function at the hundredth message.
struct Ids(Vec<String>, Box<dyn Fn() + Send>);

impl MessageVisitor for Ids {
    fn visit(&mut self, message: Message) {
        self.0.push(message.properties.message_id.unwrap_or_default());
        if self.0.len() == 100 {
            self.1();
        }
    }
}

async fn scan(
    v: &Vhost,
    stop: &CancellationToken,
    midway: impl Fn() + Send + 'static,
) -> Result<Vec<String>, ScanError> {
    let queue = open(v, &run_settings(v, "q", ReplayTarget::Discard)).await;
    let result = queue.scan(u64::MAX, stop, Ids(Vec::new(), Box::new(midway))).await;
    queue.close().await;
    result.map(|scan| scan.visitor.0)
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn a_cancellation_and_a_panic_keep_the_order_and_release_the_lock(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "scan-cancel", async |v| {
        readable(&v, "q", QueueType::Quorum).await;
        fill(&v, "q", 900).await;
        let (stop, never) = (CancellationToken::new(), CancellationToken::new());
        let cancel = stop.clone();
        let cancelled = scan(&v, &stop, move || cancel.cancel()).await;
        assert!(matches!(cancelled, Err(ScanError::Cancelled)), "{cancelled:?}");
        let panicked = scan(&v, &never, || panic!("a bug")).await;
        assert!(panicked.is_err_and(|error| !error.can_pass()));
        let in_order: Vec<String> = (0..900).map(|number| format!("m-{number}")).collect();
        assert_eq!(scan(&v, &never, || ()).await.unwrap(), in_order);
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn a_dead_letter_whose_headers_exceed_a_frame_is_read(#[values(V43, V40)] version: Version) {
    in_vhost(version, "scan-frame", async |v| {
        readable(&v, "q", QueueType::Quorum).await;
        let to_dlq = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "q".into())];
        v.queue("work", QueueType::Classic, to_dlq).await;
        for (id, length) in [("before", 1), ("large", 130_900), ("after", 1)] {
            let mut headers = FieldTable::default();
            headers.insert("trace".into(), AMQPValue::LongString("x".repeat(length).into()));
            let properties = BasicProperties::default().with_message_id(id.into()).with_headers(headers);
            let publish = v.channel.basic_publish(
                "".into(),
                "work".into(),
                BasicPublishOptions::default(),
                b"",
                properties,
            );
            publish.await.unwrap().await.unwrap();
            v.wait_ready("work", 1).await;
            v.take("work").await.unwrap().acker.reject(BasicRejectOptions { requeue: false }).await.unwrap();
        }
        v.wait_ready("q", 3).await;
        assert_eq!(scan(&v, &CancellationToken::new(), || ()).await.unwrap(), ["before", "large", "after"]);
    })
    .await;
}
