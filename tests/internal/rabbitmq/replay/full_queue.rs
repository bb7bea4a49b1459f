//! Replays from a queue that drops its oldest messages.

use redrive_resources::conditions::ReplayReason;
use redrive_topology::model::ApplyTo;
use serde_json::json;

use crate::internal_tests::harness::{BrokerFixture, DLQ, RabbitMqFixture, TestReplay, orders};
use crate::internal_tests::memory_broker::ConsumerVerdict;
use crate::internal_tests::rabbitmq::support::Version;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_does_not_start_if_its_queue_has_filled_up_since_the_plan() {
    RabbitMqFixture::run(Version::V43, async |fixture| {
        fixture
            .vhost
            .policy("limit", &format!("^{DLQ}$"), ApplyTo::Queues, [("max-length", 20.into())])
            .await;
        fixture.dead_letter(orders(0..3)).await;
        let replay = TestReplay::plan(fixture, json!({})).await;
        fixture.dead_letter(orders(3..18)).await;

        let outcome = replay.finish().await;

        assert_eq!(outcome.result, ReplayReason::PreflightFailed, "{}", outcome.message);
        assert!(outcome.message.contains("can push out others"), "{}", outcome.message);
        assert_eq!(fixture.count_ready(DLQ).await, 18);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_pauses_while_its_queue_has_no_room_for_duplicates() {
    RabbitMqFixture::run(Version::V43, async |fixture| {
        fixture
            .vhost
            .policy("limit", &format!("^{DLQ}$"), ApplyTo::Queues, [("max-length", 40.into())])
            .await;
        fixture.dead_letter(orders(0..25)).await;
        let _consumer = fixture.consume(|_| ConsumerVerdict::Acknowledge).await;
        let replay = TestReplay::plan(fixture, json!({"pace": {"messagesPerSecond": 1}})).await;

        let user = async {
            replay.wait_for(|progress| progress.replayed > 0).await;
            for _ in 0..40 {
                let channel = &fixture.vhost.channel;
                let publish = channel.basic_publish(
                    "".into(),
                    DLQ.into(),
                    Default::default(),
                    b"new",
                    Default::default(),
                );
                publish.await.unwrap().await.unwrap();
            }
            let why = replay.wait_for_pause().await;
            assert!(why.contains("can push out others"), "{why}");
            replay.cancel();
        };

        assert_eq!(replay.finish_while(user).await.result, ReplayReason::Cancelled);
    })
    .await;
}
