//! When a channel can close without losing acknowledgements, which would leave moved messages in their queue.
//!
//! While a quorum queue has too many unapplied commands of a channel, that channel buffers further acknowledgements, and
//! drops them if it closes (`rabbit_fifo_client:settle/3`). Once the consumer is cancelled, AMQP has no request that
//! shows when the buffer is empty.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

/// The default of the broker's `quorum_commands_soft_limit`.
const COMMAND_LIMIT: usize = 32;

/// How long a busy quorum queue may take to apply a command.
pub(super) const APPLY_TIME: Duration = Duration::from_secs(1);

/// The times of a channel's last commits, the newest first.
#[derive(Default)]
pub(super) struct RecentAcks(VecDeque<Instant>);

impl RecentAcks {
    pub(super) fn record(&mut self, now: Instant) {
        self.0.push_front(now);
        self.0.truncate(COMMAND_LIMIT);
    }

    /// `None` if the channel has never reached the limit.
    pub(super) fn buffered_until(&self) -> Option<Instant> {
        self.0.get(COMMAND_LIMIT - 1).map(|sent| *sent + APPLY_TIME)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::few(31, 0, 0)]
    #[case::burst(40, 0, 1_000)]
    #[case::throttled(100, 50, 0)]
    fn channel_waits_only_after_a_burst(#[case] count: u32, #[case] spacing: u64, #[case] millis: u128) {
        let mut acks = RecentAcks::default();
        let mut now = Instant::now();
        for _ in 0..count {
            now += Duration::from_millis(spacing);
            acks.record(now);
        }
        let until = acks.buffered_until().unwrap_or(now);
        assert_eq!(until.saturating_duration_since(now).as_millis(), millis);
    }
}
