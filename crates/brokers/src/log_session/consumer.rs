//! Delivers the messages of one pass.

use std::sync::Arc;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::log::{BATCH_MESSAGES, DeadLetterLog, LogBatch};
use crate::channel::EmulatedChannel;
use crate::interface::{ScanError, SessionOutput};

pub(super) struct LogConsumer<L: DeadLetterLog> {
    pub(super) log: Arc<L>,
    pub(super) claim: Arc<L::Claim>,
    pub(super) channel: watch::Sender<EmulatedChannel<L::Entry>>,
}

impl<L: DeadLetterLog> LogConsumer<L> {
    pub(super) async fn run(self, output: SessionOutput, cancel: CancellationToken) -> Result<(), ScanError> {
        let mut reader = L::Reader::default();
        while let Some(batch) = cancel.run_until_cancelled(self.read_batch(&mut reader)).await {
            let batch = batch?;
            let mut messages = Vec::with_capacity(batch.len());
            self.channel.send_modify(|channel| {
                messages.extend(batch.into_iter().map(|(entry, message)| (channel.deliver(entry), message)));
            });
            if !messages.is_empty() && output.deliver(messages).await.is_err() {
                return Ok(());
            }
        }
        // Without a driver, the confirmation is not needed.
        let _ = output.confirm_cancellation().await;
        Ok(())
    }

    async fn read_batch(&self, reader: &mut L::Reader) -> Result<LogBatch<L::Entry>, ScanError> {
        let mut changes = self.channel.subscribe();
        let credit = changes.wait_for(|now| now.credit() > 0).await.map_or(0, |now| now.credit());
        self.log.deliver(&self.claim, reader, credit.min(BATCH_MESSAGES)).await
    }
}
