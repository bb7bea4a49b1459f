//! The totals of single queues, whichever node answers.
//!
//! A read of one queue asks the queue itself only if it is classic. For any other type, the answering node reads its own
//! table of metrics, and reports zero unless it leads the queue. The list of a vhost asks each leader's node.
//! A name filter would save little, because the broker builds the whole list first. Concurrent reads share one instead.

use std::collections::HashMap;

use redrive_topology::model::QueueType;
use redrive_topology::observed::{Observed, Totals};
use tokio::time::Instant;

use super::management::Management;
use super::totals_list::{TOTALS, TotalsList};
use super::wire::QueueRow;
use crate::interface::BrokerError;

/// The totals of the available quorum queues in an earlier read of the whole vhost. They are good enough for a status,
/// but prove nothing about a queue's present messages.
#[derive(Debug, Default)]
pub struct EarlierTotals(HashMap<String, Totals>);

impl EarlierTotals {
    pub fn of(vhost: &Observed) -> Self {
        let queues = vhost.queues.iter();
        let counted = queues
            .filter(|(name, queue)| queue.kind == QueueType::Quorum && !vhost.unavailable.contains(*name));
        Self(counted.map(|(name, queue)| (name.clone(), queue.totals)).collect())
    }

    /// Gives the row of a single read its queue's earlier totals. Returns whether it did.
    pub(super) fn apply_to(&self, row: &mut QueueRow) -> bool {
        match row.name.as_ref().and_then(|name| self.0.get(name)) {
            Some(totals) if row.is_available() && row.needs_listed_totals() => {
                row.set_totals(*totals);
                true
            }
            _ => false,
        }
    }
}

impl Management {
    /// Corrects the totals of rows from single reads, from a list that is requested after this call has begun. The
    /// totals of a queue that the list leaves out are unknown.
    pub(super) async fn correct_totals(&self, vhost: &str, rows: &mut [QueueRow]) -> Result<(), BrokerError> {
        if !rows.iter().any(QueueRow::needs_listed_totals) {
            return Ok(());
        }
        let began = Instant::now();
        let shared = self.lists.of_vhost(vhost);
        let mut last = shared.lock().await;
        let list = match last.take().filter(|list| list.requested >= began) {
            Some(list) => list,
            None => self.list_totals(vhost).await,
        };
        let listed = last.insert(list).rows.as_ref().map_err(Clone::clone)?;
        for row in rows.iter_mut().filter(|row| row.needs_listed_totals()) {
            row.replace_totals(row.name.as_ref().and_then(|name| listed.get(name)));
        }
        Ok(())
    }

    async fn list_totals(&self, vhost: &str) -> TotalsList {
        let requested = Instant::now();
        let mut rows = HashMap::new();
        let add = |row: QueueRow| {
            if let Some(name) = row.name.clone() {
                rows.entry(name).or_insert(row);
            }
        };
        let result = self.list("queues", TOTALS, vhost, add).await;
        TotalsList { requested, rows: result.map(|()| rows) }
    }
}
