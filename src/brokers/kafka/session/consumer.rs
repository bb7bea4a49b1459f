//! Delivers the records of one pass.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::deliveries::Deliveries;
use crate::brokers::interface::SessionOutput;
use crate::brokers::kafka::ledger::{DeadLetter, LedgerClaim, LedgerError, MergedReader};
use crate::brokers::kafka::registry::SchemaReader;
use crate::replay::end_offsets::EndOffsets;

const BATCH_RECORDS: usize = 256;
const BATCH_BYTES: usize = 1 << 20;

/// How often a consumer that has delivered everything looks for new records.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct PassConsumer {
    pub(super) claim: Arc<LedgerClaim>,
    pub(super) schemas: SchemaReader,
    pub(super) deliveries: watch::Sender<Deliveries>,
    /// The records of the plan come first, as in a queue, even if later ones have older timestamps.
    pub(super) planned: Option<EndOffsets>,
}

impl PassConsumer {
    pub(super) async fn run(
        mut self,
        output: &SessionOutput,
        cancel: CancellationToken,
    ) -> Result<(), LedgerError> {
        let mut reader = None;
        while let Some(batch) = cancel.run_until_cancelled(self.read_batch(&mut reader)).await {
            let batch = batch?;
            let mut messages = Vec::with_capacity(batch.len());
            self.deliveries.send_modify(|deliveries| {
                messages.extend(
                    batch.into_iter().map(|letter| (deliveries.deliver(letter.identity), letter.message)),
                );
            });
            if !messages.is_empty() && output.deliver(messages).await.is_err() {
                return Ok(());
            }
        }
        // Without a driver, the confirmation is not needed.
        let _ = output.confirm_cancellation().await;
        Ok(())
    }

    /// Takes `reader` away at its end.
    async fn read_batch(
        &mut self,
        reader: &mut Option<MergedReader>,
    ) -> Result<Vec<DeadLetter>, LedgerError> {
        let mut changes = self.deliveries.subscribe();
        let credit = changes.wait_for(|now| now.credit() > 0).await.map_or(0, |now| now.credit());
        let mut open = match reader.take() {
            Some(open) => open,
            None => self.wait_for_records().await?,
        };
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < credit.min(BATCH_RECORDS) && bytes < BATCH_BYTES {
            let Some(mut letter) = open.next().await? else { return Ok(batch) };
            self.schemas.mark(&mut letter.message).await;
            bytes += letter.bytes;
            batch.push(letter);
        }
        *reader = Some(open);
        Ok(batch)
    }

    async fn wait_for_records(&mut self) -> Result<MergedReader, LedgerError> {
        loop {
            let snapshot = self.claim.snapshot().await?;
            let offsets = snapshot.unsettled.clone().without(&self.deliveries.borrow().delivered);
            if let Some(planned) = self.planned.take() {
                return Ok(snapshot.read(offsets.before(|partition| planned.end_of(partition))));
            }
            if offsets.count() > 0 {
                return Ok(snapshot.read(offsets));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
