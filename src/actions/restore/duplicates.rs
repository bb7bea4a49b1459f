//! Finds the lines of an export whose messages the queue already has, as after an earlier restore of the same file.

use std::collections::HashMap;

use redrive_replay::message::Message;
use redrive_replay::message::fingerprint::Fingerprint;
use tokio_util::sync::CancellationToken;

use super::messages::RestoreTotals;
use super::{CONNECTION_NAME, QueueRestore, RestoreError};
use crate::brokers::interface::MessageVisitor;

/// Bounds the time and the memory of the comparison.
const SCAN_LIMIT: u64 = 100_000;

/// The number of messages with each fingerprint.
#[derive(Default)]
struct QueuedMessages(HashMap<Fingerprint, u32>);

impl MessageVisitor for QueuedMessages {
    fn visit(&mut self, message: Message) {
        *self.0.entry(Fingerprint::of(&message)).or_default() += 1;
    }
}

impl QueuedMessages {
    /// Each queued message matches only one line, because an export can have identical messages.
    fn take(&mut self, fingerprint: Fingerprint) -> bool {
        self.0.get_mut(&fingerprint).filter(|count| **count > 0).map(|count| *count -= 1).is_some()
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
    /// Reads the queue, and leaves its messages in it. Call it after [`Self::check`].
    pub(crate) async fn find_duplicates(
        &mut self,
        stop: &CancellationToken,
    ) -> Result<DuplicateLines, RestoreError> {
        let queue = self.messages.queue.open(&*self.broker, CONNECTION_NAME, stop).await?;
        let scan = queue.scan(SCAN_LIMIT, stop, QueuedMessages::default()).await;
        queue.close().await;
        let mut queued = scan?.visitor;
        self.messages.find_queued(&*self.writer, |fingerprint| queued.take(fingerprint)).map(DuplicateLines)
    }

    pub(crate) fn skip(&mut self, duplicates: DuplicateLines) {
        for (line, size) in duplicates.0 {
            self.messages.skipped_lines.insert(line);
            self.remaining.subtract(size);
        }
    }
}
