//! Reads the records of one pass.

use parking_lot::Mutex;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;
use tokio::time::sleep;

use crate::kafka::ledger::{DeadLetter, LedgerClaim, LedgerError, MergedReader, OffsetSet};
use crate::kafka::registry::SchemaReader;
use crate::log_session::POLL_INTERVAL;

const BATCH_BYTES: usize = 1 << 20;

pub(super) struct PassRecords<'a> {
    pub(super) claim: &'a LedgerClaim,
    pub(super) schemas: &'a SchemaReader,
    pub(super) delivered: &'a Mutex<OffsetSet>,
    /// The records of the plan come first, as in a queue, even if later ones have older timestamps.
    pub(super) planned: Option<&'a EndOffsets>,
    pub(super) scope: Option<&'a LogScope>,
}

#[derive(Default)]
pub(crate) struct PassReader {
    open: Option<MergedReader>,
    has_begun: bool,
}

impl PassReader {
    pub(super) async fn read_batch(
        &mut self,
        records: &PassRecords<'_>,
        limit: usize,
    ) -> Result<Vec<DeadLetter>, LedgerError> {
        let mut open = match self.open.take() {
            Some(open) => open,
            None => self.wait_for_records(records).await?,
        };
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < limit && bytes < BATCH_BYTES {
            let Some(mut letter) = open.next().await? else { return Ok(batch) };
            records.schemas.mark(&mut letter.message).await;
            bytes += letter.bytes;
            batch.push(letter);
        }
        self.open = Some(open);
        Ok(batch)
    }

    async fn wait_for_records(&mut self, records: &PassRecords<'_>) -> Result<MergedReader, LedgerError> {
        loop {
            let snapshot = records.claim.snapshot().await?.within(records.scope);
            let offsets = snapshot.unsettled.clone().without(&records.delivered.lock());
            if !std::mem::replace(&mut self.has_begun, true)
                && let Some(planned) = records.planned
            {
                return Ok(snapshot.read(offsets.before(|partition| planned.end_of(partition))));
            }
            if offsets.count() > 0 {
                return Ok(snapshot.read(offsets));
            }
            tracing::debug!("waiting for further records");
            sleep(POLL_INTERVAL).await;
        }
    }
}
