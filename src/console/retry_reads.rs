//! Reads the retry queues in the background while a page shows them. All pages of a queue share one read.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::scans::{QueueSource, Scans};
use crate::actions::read::retry_report::RetryReport;

const MAX_QUEUES: usize = 16;
const READ_PAUSE: Duration = Duration::from_secs(15);
/// An older report can describe the previous incident.
const MAX_AGE: Duration = Duration::from_secs(60);

struct RetryRead {
    source: QueueSource,
    state: Mutex<RetryReadState>,
}

#[derive(Default)]
struct RetryReadState {
    is_running: bool,
    /// The last report, and when its read ended.
    last: Option<(Instant, Arc<RetryReport>)>,
}

/// The most recently used first.
#[derive(Default)]
pub(super) struct RetryReads(Mutex<Vec<Arc<RetryRead>>>);

impl RetryReads {
    /// The last report. Starts another read if the pause is over.
    pub(super) fn current(&self, scans: &Arc<Scans>, source: &QueueSource) -> Option<Arc<RetryReport>> {
        if source.access().refusal().is_some() {
            return None;
        }
        let read = self.find_or_add(source);
        let mut state = read.state.lock();
        if !state.is_running && state.last.as_ref().is_none_or(|(ended, _)| ended.elapsed() >= READ_PAUSE) {
            state.is_running = true;
            scans.reads.spawn(Box::pin(read.clone().run(scans.clone())));
        }
        state.last.as_ref().filter(|(ended, _)| ended.elapsed() < MAX_AGE).map(|(_, report)| report.clone())
    }

    fn find_or_add(&self, source: &QueueSource) -> Arc<RetryRead> {
        let mut recent = self.0.lock();
        let read = match recent.iter().position(|read| read.source.is_same(source)) {
            Some(position) => recent.remove(position),
            None => Arc::new(RetryRead { source: source.clone(), state: Mutex::default() }),
        };
        recent.insert(0, read.clone());
        recent.truncate(MAX_QUEUES);
        read
    }
}

impl RetryRead {
    async fn run(self: Arc<Self>, scans: Arc<Scans>) {
        let _turn = scans.other_turns.acquire().await;
        let report = match scans.stop.run_until_cancelled(self.source.open()).await {
            Some(Ok((queue, broker))) => RetryReport::read(&queue, &*broker.client(), &scans.stop).await,
            Some(Err(error)) => RetryReport { not_read: vec![error.to_string()], ..RetryReport::default() },
            None => return,
        };
        *self.state.lock() =
            RetryReadState { is_running: false, last: Some((Instant::now(), Arc::new(report))) };
    }
}
