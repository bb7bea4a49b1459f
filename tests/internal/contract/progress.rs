use std::time::Duration;

use redrive_replay::results::progress::{ConsumerProgress, FailureTime, ProgressSample};
use redrive_worker::clock;
use tokio::time::sleep;

use crate::internal_tests::harness::{BrokerFixture, wait_until};

const BACKLOG: u32 = 30;
const MOVED: u32 = 5;
const JOB_TIME: Duration = Duration::from_millis(250);

/// A live message replaces each finished one, so the depth of the queue shows nothing. A queue without an order has
/// only its depth, so its traffic ends.
pub(super) async fn finished_messages_never_exceed_the_record_of_a_slow_busy_consumer(
    fixture: &impl BrokerFixture,
) {
    let broker = fixture.client();
    let read_sample = async || {
        let position = broker.read_position(fixture.vhost(), fixture.work_queue_name()).await.unwrap();
        position.map(|target| ProgressSample { target, retry_queues: Vec::new() })
    };
    let moved = BACKLOG..BACKLOG + MOVED;
    fixture.publish(0..BACKLOG).await;
    let mut progress = ConsumerProgress::new(read_sample().await.unwrap_or_default(), FailureTime::default());
    fixture.publish(moved.clone()).await;
    let mut published = moved.end;
    let mut finished = Vec::new();

    wait_until("the moved messages count as finished", async || {
        let now = clock::now();
        if let Some(sample) = read_sample().await {
            progress.record(MOVED.into(), &sample, now);
        }
        let truth = finished.iter().filter(|number| moved.contains(*number)).count() as u64;
        assert!(progress.finished().presumed <= truth, "after {finished:?}: {progress:?}");
        sleep(JOB_TIME).await;
        if fixture.keeps_order() || published < 2 * moved.end {
            fixture.publish(published..published + 1).await;
            published += 1;
        }
        if finished.len() < published as usize {
            finished.push(fixture.finish_next(finished.len() as u32).await);
        }
        progress.finished().presumed == u64::from(MOVED)
    })
    .await;
}
