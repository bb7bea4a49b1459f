//! How far the consumers of a queue have got.

use std::time::Duration;

use redrive_replay::results::progress::{QueueOrder, QueuePosition};
use redrive_replay::run::thresholds::STATISTICS_DELAY;

use super::management::Management;
use crate::brokers::interface::BrokerError;

const COUNTERS: &str = "?columns=name,message_stats.deliver_get,message_stats.redeliver";

impl Management {
    /// The totals need no statistics. `None` while the queue is unavailable, or before a new quorum queue's first tick.
    pub(super) async fn read_position(
        &self,
        vhost: &str,
        queue: &str,
    ) -> Result<Option<QueuePosition>, BrokerError> {
        let row = self.totals_row(vhost, queue).await?;
        let delay = match row.kind.as_deref() {
            Some("stream") => return Ok(Some(QueuePosition::default())),
            Some("classic") => Duration::ZERO,
            _ => STATISTICS_DELAY,
        };
        let totals = row.totals();
        let Some((messages, ready)) = totals.messages.zip(totals.ready) else { return Ok(None) };
        let deliveries = if messages > 0 { self.count_first_deliveries(vhost, queue).await? } else { None };
        Ok(Some(QueuePosition {
            ready: ready.max(0).unsigned_abs(),
            held: (messages - ready).max(0).unsigned_abs(),
            delay,
            order: QueueOrder::Deliveries(deliveries),
        }))
    }

    /// A message that is requeued again and again must not look like progress.
    async fn count_first_deliveries(&self, vhost: &str, queue: &str) -> Result<Option<u64>, BrokerError> {
        let row = self.queue_columns(vhost, queue, COUNTERS).await?.unwrap_or_default();
        let counter = |name: &str| row["message_stats"][name].as_u64();
        Ok(counter("deliver_get").map(|all| all.saturating_sub(counter("redeliver").unwrap_or_default())))
    }
}
