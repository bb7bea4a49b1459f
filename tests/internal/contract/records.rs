//! The contract for the records of a work topic, on Kafka and on the in-memory broker of the simulation.

use std::ops::ControlFlow;

use redrive_brokers::interface::BrokerError;
use redrive_dead_letter::kafka::record::Record;
use redrive_replay::keys::LogRange;
use tokio_util::sync::CancellationToken;

use crate::actions::access::readable_queue::ReadableQueue;
use crate::internal_tests::harness::{BrokerFixture, DLQ, MemoryFixture, WORK_QUEUE};

pub(super) async fn work_topic_keeps_finished_records_at_their_offsets(fixture: &impl BrokerFixture) {
    fixture.publish(0..5).await;
    fixture.finish_next(0).await;
    let queue = ReadableQueue::without_pipeline(fixture.vhost().to_owned(), DLQ.to_owned());
    let queue = queue.open(&*fixture.client(), "a test", &CancellationToken::new()).await.unwrap();
    let logs = queue.record_logs().unwrap();

    assert_eq!(logs.ranges(WORK_QUEUE).await.unwrap(), [(0, 0..5)].into());
    for (offsets, last, expected) in [(0..3, 9, 0..3), (2..5, 3, 2..4)] {
        let mut read = Vec::new();
        let mut visit = |record: Record| {
            read.push((record.offset, String::from_utf8(record.value.unwrap()).unwrap()));
            if record.offset == last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let range = LogRange { topic: WORK_QUEUE.to_owned(), partition: 0, offsets };
        assert_eq!(logs.read(&range, &mut visit).await.unwrap().is_break(), expected.contains(&last));
        assert_eq!(read, Vec::from_iter(expected.map(|offset| (offset, offset.to_string()))));
    }
    assert!(!logs.is_compacted(WORK_QUEUE).await.unwrap());
    assert_eq!(logs.waiting_retries(WORK_QUEUE).await.unwrap(), []);
    let missing = logs.ranges("missing").await;
    assert!(
        matches!(missing, Err(BrokerError::NotFound { .. } | BrokerError::Forbidden { .. })),
        "{missing:?}"
    );
    queue.close().await;
}

#[tokio::test(start_paused = true)]
async fn work_topic_in_memory_keeps_finished_records_at_their_offsets() {
    let fixture = MemoryFixture::new();
    [WORK_QUEUE, DLQ].into_iter().for_each(|queue| fixture.broker.keep_records(queue));
    work_topic_keeps_finished_records_at_their_offsets(&fixture).await;
}
