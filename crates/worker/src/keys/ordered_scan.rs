//! Reads a topic so that the selected records of each key come in their first order. A limit then takes the earliest.

use std::collections::HashSet;

use redrive_brokers::interface::{CoveredScan, DeadLetterQueue, MessageVisitor, ScanError};
use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::Message;
use redrive_replay::keys::{PassOrder, SharedKeyRecords};
use redrive_replay::selection::log_scope::LogScope;
use tokio_util::sync::CancellationToken;

struct OrderedVisitor<V> {
    visitor: V,
    order: PassOrder<RecordPosition>,
    /// `None` in the first read, which is for all records.
    wanted: Option<HashSet<RecordPosition>>,
    deferred: HashSet<RecordPosition>,
}

impl<V: MessageVisitor> MessageVisitor for OrderedVisitor<V> {
    fn visit(&mut self, message: Message) {
        let id = message.origin.log_position().map(|(_, id)| id);
        if self.wanted.as_ref().is_some_and(|wanted| id.is_none_or(|id| !wanted.contains(&id))) {
            return;
        }
        match id.filter(|id| !self.order.admit(id)) {
            Some(id) => _ = self.deferred.insert(id),
            None => self.visitor.visit(message),
        }
    }
}

/// The visitor gets each message once. Without a history, this is an ordinary scan.
pub async fn scan_in_key_order<V: MessageVisitor>(
    queue: &dyn DeadLetterQueue,
    key_records: Option<&SharedKeyRecords>,
    limit: u64,
    stop: &CancellationToken,
    visitor: V,
) -> Result<CoveredScan<V>, ScanError> {
    let Some(order) = key_records.map(|key_records| key_records.read().to_pass_order()) else {
        return queue.scan(limit, stop, visitor).await;
    };
    let ordered = OrderedVisitor { visitor, order, wanted: None, deferred: HashSet::new() };
    let CoveredScan { visitor: mut ordered, coverage, counts } = queue.scan(limit, stop, ordered).await?;
    while ordered.order.complete_pass() {
        let wanted = ordered.wanted.insert(std::mem::take(&mut ordered.deferred));
        let ids = wanted.iter().map(ToString::to_string).collect();
        let named = queue.end_offsets().and_then(|after| queue.seek(&LogScope { ids, after }));
        ordered = named.as_deref().unwrap_or(queue).scan(limit, stop, ordered).await?.visitor;
    }
    Ok(CoveredScan { visitor: ordered.visitor, coverage, counts })
}
