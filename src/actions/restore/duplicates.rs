//! Finds the lines of an export whose messages the queue already has, as after an earlier restore of the same file.

use std::collections::HashMap;

use redrive_brokers::interface::MessageVisitor;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use tokio_util::sync::CancellationToken;

use super::messages::RestoreTotals;
use super::{CONNECTION_NAME, QueueRestore, RestoreError};

/// Bounds the time and the memory of the comparison.
const SCAN_LIMIT: u64 = 100_000;

#[derive(Default)]
pub(crate) struct QueuedMessages {
    counts: HashMap<Fingerprint, u32>,
    /// False if the queue is too long, or another client holds some of its messages.
    pub(crate) is_complete: bool,
}

impl MessageVisitor for QueuedMessages {
    fn visit(&mut self, message: Message) {
        *self.counts.entry(Fingerprint::of(&message)).or_default() += 1;
    }
}

impl QueuedMessages {
    /// Each queued message matches only one line, because an export can have identical messages.
    fn take(&mut self, fingerprint: Fingerprint) -> bool {
        self.counts.get_mut(&fingerprint).filter(|count| **count > 0).map(|count| *count -= 1).is_some()
    }
}

/// The number and the size of each line.
pub(crate) struct DuplicateLines(Vec<(u64, RestoreTotals)>);

impl DuplicateLines {
    pub(crate) fn count(&self) -> u64 {
        self.0.len() as u64
    }
}

impl QueueRestore {
    /// Reads the queue, and leaves its messages in it.
    pub(crate) async fn read_queue(&self, stop: &CancellationToken) -> Result<QueuedMessages, RestoreError> {
        let queue = self.messages.queue.open(&*self.broker, CONNECTION_NAME, stop).await?;
        let scan = queue.scan(SCAN_LIMIT, stop, QueuedMessages::default()).await;
        queue.close().await;
        let scan = scan?;
        Ok(QueuedMessages { is_complete: scan.coverage.is_complete(), ..scan.visitor })
    }

    /// Call it after [`Self::check`]. After an error, the restore can't continue.
    pub(crate) fn find_duplicates(
        &mut self,
        mut queued: QueuedMessages,
    ) -> Result<DuplicateLines, RestoreError> {
        self.messages.find_queued(&*self.writer, |fingerprint| queued.take(fingerprint)).map(DuplicateLines)
    }

    pub(crate) fn skip(&mut self, duplicates: DuplicateLines) {
        for (line, size) in duplicates.0 {
            self.messages.skipped_lines.insert(line);
            self.progress.skip(line);
            self.remaining.subtract(size);
        }
    }
}
