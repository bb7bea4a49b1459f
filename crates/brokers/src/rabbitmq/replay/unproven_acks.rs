//! The committed acknowledgements that the queue may not have applied.
//!
//! A commit only hands them to the queue. If a quorum queue's leader dies, the channel sends them again to the next
//! leader, provided that it is still open (`rabbit_fifo_client:resend_all_pending/1`). AMQP reports neither step. They
//! therefore count as applied once the queue has answered its counts for a while.

use std::collections::VecDeque;

use tokio::time::Instant;

use super::recent_acks::APPLY_TIME;

pub(super) struct UnprovenAcks {
    /// The times and sizes of the commits on open channels.
    commits: VecDeque<(Instant, u64)>,
    /// The acknowledgements of closed channels, which no later leader gets.
    closed: u64,
    /// From when the queue has had the time to catch up. `None` while it does not answer.
    stable_from: Option<Instant>,
}

impl Default for UnprovenAcks {
    fn default() -> Self {
        Self { commits: VecDeque::new(), closed: 0, stable_from: Some(Instant::now()) }
    }
}

impl UnprovenAcks {
    pub(super) fn on_commit(&mut self, messages: u64, now: Instant) {
        self.commits.push_back((now, messages));
    }

    pub(super) fn on_count(&mut self, has_answered: bool, now: Instant) {
        self.stable_from = has_answered.then(|| self.stable_from.unwrap_or(now + APPLY_TIME));
        if self.is_stable(now) {
            let applied = self.commits.partition_point(|(time, _)| *time + APPLY_TIME <= now);
            self.commits.drain(..applied);
        }
    }

    /// The queue has applied all acknowledgements of the open channels.
    pub(super) fn on_applied(&mut self) {
        self.commits.clear();
    }

    pub(super) fn on_close(&mut self) {
        self.closed = self.count();
        self.commits.clear();
    }

    pub(super) fn is_stable(&self, now: Instant) -> bool {
        self.stable_from.is_some_and(|from| from <= now)
    }

    /// Whether an open channel may still have to send acknowledgements again.
    pub(super) fn has_pending(&self) -> bool {
        !self.commits.is_empty()
    }

    pub(super) fn count(&self) -> u64 {
        self.closed + self.commits.iter().map(|(_, messages)| messages).sum::<u64>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acks_are_proven_only_after_the_queue_has_answered_for_a_while() {
        let mut acks = UnprovenAcks::default();
        let start = Instant::now();
        acks.on_commit(5, start);
        let mut count_after = |steps: u32, has_answered| {
            acks.on_count(has_answered, start + APPLY_TIME / 2 * steps);
            acks.count()
        };
        assert_eq!([count_after(1, true), count_after(4, false), count_after(5, true)], [5, 5, 5]);
        assert_eq!([count_after(6, true), count_after(7, true)], [5, 0]);
    }

    #[test]
    fn later_answers_prove_nothing_about_a_closed_channel() {
        let mut acks = UnprovenAcks::default();
        let start = Instant::now();
        acks.on_commit(5, start);
        acks.on_close();
        acks.on_count(true, start + APPLY_TIME * 9);
        assert_eq!(acks.count(), 5);
    }
}
