//! A replay without a cluster of a DLQ that many work queues share.

use std::sync::Arc;
use std::{env, fs, process};

use serde_json::json;
use tokio_util::sync::CancellationToken;

use crate::actions::direct_replay::{DirectReplay, PartObserver};
use crate::actions::readable_queue::ReadableQueue;
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, ReplaySummary};
use crate::brokers::memory::MemoryBroker;
use crate::internal_tests::harness::{DLQ, numbers_of, order, to_spec};
use crate::replay::message::{Message, Outgoing};
use crate::replay::setting_names::SettingNames;

const MESSAGES: u32 = 400;
const WORK_QUEUES: u32 = 20;

struct NoObserver;

impl PartObserver for NoObserver {
    fn on_skipped(&mut self, _: usize) {}

    fn on_start(&mut self, _: usize) {}

    fn on_progress(&mut self, _: usize, _: &DlqReplay) {}

    fn on_end(&mut self, _: usize, _: &DlqReplay, _: ReplaySummary) {}
}

fn work_queue(index: u32) -> String {
    format!("work-{index}")
}

/// The messages of the work queues alternate.
fn with_work_queues() -> MemoryBroker {
    let broker = MemoryBroker::default();
    broker.declare(DLQ, None);
    (0..WORK_QUEUES).for_each(|index| broker.declare(&work_queue(index), Some(DLQ)));
    for number in 0..MESSAGES {
        let Message { exchange, properties, body, .. } = order(number);
        let routing_key = work_queue(number % WORK_QUEUES);
        broker.dead_letter(&routing_key.clone(), Outgoing { exchange, routing_key, properties, body });
    }
    broker
}

#[tokio::test(start_paused = true)]
async fn twenty_work_queues_are_planned_and_archived_in_two_reads_and_get_their_own_messages() {
    let broker = with_work_queues();
    let queue = ReadableQueue::without_pipeline(String::new(), DLQ.to_owned());
    let spec = to_spec(&json!({}));
    let stop = CancellationToken::new();
    let directory = env::temp_dir().join(format!("redrive-shared-queue-{}", process::id()));
    fs::create_dir_all(&directory).unwrap();

    let plan = DirectReplay::plan(&queue, Arc::new(broker.clone()), &spec, SettingNames::Flags, &stop);
    let replay = plan.await.unwrap();
    let archive = directory.join("archive.jsonl");
    let audit = replay.prepare(&directory.join("audit.jsonl"), Some(&archive), &queue, &stop).await.unwrap();
    let deliveries_before_moves = broker.deliveries(DLQ);
    let result = Box::pin(replay.run(&audit, &mut NoObserver, &stop)).await;
    fs::remove_dir_all(directory).unwrap();

    assert_eq!(deliveries_before_moves, 2 * u64::from(MESSAGES));
    assert_eq!(result, ReplayReason::Completed);
    for index in 0..WORK_QUEUES {
        let expected = Vec::from_iter((0..MESSAGES).filter(|number| number % WORK_QUEUES == index));
        assert_eq!(numbers_of(&broker.messages(&work_queue(index))), expected);
    }
}
