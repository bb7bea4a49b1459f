//! How far the consumers of a queue have got.

use std::time::Duration;

use redrive_replay::results::progress::{QueueOrder, QueuePosition};
use redrive_replay::settings::thresholds::STATISTICS_DELAY;
use serde_json::Value;

use super::management::Management;
use crate::interface::BrokerError;

const STATISTICS: &str = "?columns=name,arguments,message_stats.deliver_get,message_stats.redeliver,\
    message_stats.ack,message_stats.deliver_no_ack,message_stats.get_no_ack,\
    messages_active_priorities,messages_ready_high,messages_ready_normal";

impl Management {
    /// The totals need no statistics. `None` while the queue is unavailable, or before a new quorum queue's first tick.
    pub async fn read_position(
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
        let statistics = self.queue_columns(vhost, queue, STATISTICS).await?.unwrap_or_default();
        let counter = |name: &str| statistics["message_stats"][name].as_u64();
        let deliveries = counter("deliver_get");
        // A message that is requeued again and again must not look like progress.
        let first_deliveries =
            deliveries.map(|all| all.saturating_sub(counter("redeliver").unwrap_or_default()));
        let handled: u64 = ["ack", "deliver_no_ack", "get_no_ack"].into_iter().filter_map(counter).sum();
        Ok(Some(QueuePosition {
            ready: ready.max(0).unsigned_abs(),
            held: (messages - ready).max(0).unsigned_abs(),
            delay,
            order: QueueOrder::Deliveries(first_deliveries.filter(|_| messages > 0)),
            has_priorities: has_priorities(&statistics),
            deliveries,
            unacknowledged_deliveries: Some(
                first_deliveries.unwrap_or_default().cast_signed() - handled.cast_signed(),
            ),
            ..QueuePosition::default()
        }))
    }
}

/// Every quorum queue has priorities from RabbitMQ 4.0 on, so only its ready messages show whether publishers use them.
/// It has two levels before 4.3.
fn has_priorities(queue: &Value) -> bool {
    let count = |name: &str| queue[name].as_u64().unwrap_or_default();
    queue["arguments"].get("x-max-priority").is_some()
        || count("messages_active_priorities") > 1
        || (count("messages_ready_high") > 0 && count("messages_ready_normal") > 0)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case::classic(json!({"arguments": {}}), false)]
    #[case::classic_with_priorities(json!({"arguments": {"x-max-priority": 5}}), true)]
    #[case::one_level_on_4_0(json!({"messages_ready_high": 0, "messages_ready_normal": 3}), false)]
    #[case::two_levels_on_4_0(json!({"messages_ready_high": 1, "messages_ready_normal": 2}), true)]
    #[case::one_level_on_4_3(json!({"messages_active_priorities": 1}), false)]
    #[case::two_levels_on_4_3(json!({"messages_active_priorities": 2}), true)]
    fn quorum_queue_has_priorities_only_if_its_messages_differ(#[case] queue: Value, #[case] wanted: bool) {
        assert_eq!(has_priorities(&queue), wanted);
    }
}
