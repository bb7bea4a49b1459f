//! The released wrappers that need a broker give the results of the code that has replaced them.

#![allow(deprecated, reason = "these tests are the only callers")]

use std::sync::Arc;

use redrive_replay::engine::outcome::{Checkpoint, ReplayOutcome, RunEnd};
use redrive_replay::message::Message;
use redrive_topology::model::QueueType;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::replay::asked::Asked;
use super::replay::lab::{Memory, REQUEST, Start, nothing_held};
use super::replay_queues::{DLQ, WORK, empty, fill, queues};
use super::support::{Version, Vhost, guard, in_vhost};
use crate::broker::replay::returns::ReturnSearch;
use crate::broker::replay::scanner::{LockPolicy, MessageVisitor, Scanner};
use crate::broker::replay::{Assignment, Journal, MovedMessage, ReplayedQueue, RunReport, run};

struct MessageCount(usize);

impl MessageVisitor for MessageCount {
    fn visit(&mut self, _: Message) {
        self.0 += 1;
    }
}

impl Journal for Memory {
    async fn record(&self, entries: Vec<MovedMessage>) -> Result<(), String> {
        self.entries.lock().unwrap().extend(entries);
        Ok(())
    }

    async fn checkpoint(&self, checkpoint: Checkpoint) -> Result<(), String> {
        self.checkpoints.lock().unwrap().push(checkpoint);
        Ok(())
    }
}

fn replayed_queue(vhost: &Vhost, queue: &str) -> ReplayedQueue {
    let endpoint = Arc::new(vhost.version.endpoint());
    ReplayedQueue { endpoint, guard: guard(), vhost: vhost.name.clone(), queue: queue.to_owned() }
}

async fn replay_all(vhost: &Vhost, memory: Memory) -> RunEnd {
    let Start { controls, limits, .. } = Start::all(10);
    let asked = Asked::all();
    let assignment = Assignment {
        from: replayed_queue(vhost, DLQ),
        classifier: asked.classifier(),
        target: asked.target,
        replay_exchange: None,
        limits,
        checkpoint: None,
        planned: None,
        watched: None,
        sets_consumer_timeout: false,
        request: REQUEST.to_owned(),
    };
    let (_controls, ordered) = watch::channel(controls);
    let (reports, _reported) = watch::channel(RunReport::default());
    Box::pin(run(assignment, ordered, reports, memory, CancellationToken::new())).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn released_run_moves_messages_that_the_released_scanner_finds() {
    in_vhost(Version::V43, "released", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 20).await;
        let memory = Memory::default();
        assert_eq!(replay_all(&vhost, memory.clone()).await, RunEnd::Finished(ReplayOutcome::Completed));
        assert_eq!(memory.recorded(), 20);
        nothing_held(&vhost, WORK, 20).await;

        let stop = CancellationToken::new();
        let scanner =
            Scanner::open(&replayed_queue(&vhost, WORK), "test", LockPolicy::Required).await.unwrap();
        let search = ReturnSearch { request: REQUEST.to_owned(), scan_limit: 100 };
        assert_eq!(search.count(&scanner, memory.last().unwrap().fence, &stop).await.unwrap(), Some(20));
        nothing_held(&vhost, WORK, 20).await;
        assert_eq!(scanner.scan(u64::MAX, &stop, MessageCount(0)).await.unwrap().0, 20);
        scanner.close().await;
        nothing_held(&vhost, WORK, 20).await;
        assert_eq!(empty(&vhost, WORK).await, Vec::from_iter(0..20));
    })
    .await;
}
