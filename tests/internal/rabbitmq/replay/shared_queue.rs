//! A replay without a cluster of a DLQ that twenty work queues share.

use lapin::options::BasicPublishOptions;
use redrive_brokers::rabbitmq::convert;
use redrive_dead_letter::message::death;
use redrive_resources::conditions::ReplayReason;
use redrive_topology::model::QueueType;
use rstest::rstest;
use serde_json::json;

use crate::internal_tests::harness::{
    BrokerFixture, DLQ, RabbitMqFixture, TestDirectReplay, numbers_of, order, wait_until,
};
use crate::internal_tests::rabbitmq::support::Version;

const WORK_QUEUES: u32 = 20;

fn work_queue(number: u32) -> String {
    format!("work-{}", number % WORK_QUEUES)
}

/// Gives each work queue three dead letters, which alternate in the DLQ.
async fn fill(fixture: &RabbitMqFixture) {
    let vhost = &fixture.vhost;
    for number in 0..3 * WORK_QUEUES {
        let queue = work_queue(number);
        if number < WORK_QUEUES {
            let route = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", DLQ.into())];
            vhost.queue(&queue, QueueType::Classic, route).await;
        }
        let message = order(number);
        let properties = convert::to_properties(message.properties).unwrap();
        let options = BasicPublishOptions::default();
        let publish =
            vhost.channel.basic_publish("".into(), queue.as_str().into(), options, &message.body, properties);
        assert!(publish.await.unwrap().await.unwrap().is_ack());
        vhost.reject(&queue).await;
        wait_until("the dead letter arrives", async || fixture.count_ready(DLQ).await > number.into()).await;
    }
}

#[rstest]
#[case::on_4_3(Version::V43)]
#[case::on_4_0(Version::V40)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twenty_work_queues_are_replayed_in_two_reads(#[case] version: Version) {
    let test = async |fixture: &RabbitMqFixture| {
        fill(fixture).await;
        let ids = Vec::from_iter((WORK_QUEUES..3 * WORK_QUEUES).map(|number| format!("order-{number}")));
        let spec = json!({"select": {"messageIds": ids}});

        let parts = TestDirectReplay::plan(fixture.client(), fixture.vhost(), &spec).await.run().await;

        for index in 0..WORK_QUEUES {
            let part = &parts[&work_queue(index)];
            let own = [index + WORK_QUEUES, index + 2 * WORK_QUEUES];
            assert_eq!(part.summary.result, ReplayReason::Completed, "{:?}", part.summary);
            assert_eq!(numbers_of(&fixture.take_ready(&work_queue(index)).await), own);
            assert_eq!(part.archived, own);
            assert_eq!(part.audited, own);
        }
        let unselected = fixture.take_ready(DLQ).await;
        assert_eq!(numbers_of(&unselected), Vec::from_iter(0..WORK_QUEUES));
        assert_eq!(unselected.iter().filter_map(death::delivery_count).max(), Some(2));
    };
    RabbitMqFixture::run(version, test).await;
}
