//! How many polls run at a time, and when they show that the queue is empty. Pure.

use std::time::Duration;

use crate::sqs::client::MAX_BATCH_ENTRIES;
use crate::sqs::leases::MAX_REQUESTS;

const EMPTY_POLLS: usize = 2;

/// Each concurrent poll ends with an empty one, so a small queue gets few.
const MESSAGES_PER_POLL: u64 = 100;

const MAX_BYTES_IN_FLIGHT: usize = 8 << 20;

/// A read that has passed the queue's first count, and gets no full batch for this long, sees only arrivals.
const ARRIVALS_AFTER: Duration = Duration::from_secs(3);

/// How long such a read tries to find the queue empty between arrivals.
const MAX_ARRIVAL_TIME: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct PollPace {
    /// The queue's count at the start.
    expected: u64,
    seen: u64,
    largest_message: Option<usize>,
    empty_polls: usize,
    arrival_time: Duration,
}

impl PollPace {
    pub(super) fn new(expected: u64) -> Self {
        Self { expected, ..Self::default() }
    }

    /// The number of polls that should be in flight.
    pub(super) fn concurrency(&self) -> usize {
        if self.is_empty() || self.is_endless() {
            return 0;
        }
        let wanted = if self.sees_only_arrivals() {
            // With more polls than arrivals, some stay empty.
            MAX_REQUESTS
        } else if self.empty_polls > 0 {
            return EMPTY_POLLS - self.empty_polls;
        } else {
            usize::try_from(self.expected.max(self.seen) / MESSAGES_PER_POLL).unwrap_or(MAX_REQUESTS)
        };
        wanted.max(EMPTY_POLLS).min(self.max_concurrency())
    }

    pub(super) fn max_concurrency(&self) -> usize {
        let fitting = |size: usize| MAX_BYTES_IN_FLIGHT / MAX_BATCH_ENTRIES / size.max(1);
        self.largest_message.map_or(EMPTY_POLLS, fitting).clamp(1, MAX_REQUESTS)
    }

    pub(super) fn on_waited(&mut self, time: Duration) {
        if self.seen >= self.expected {
            self.arrival_time += time;
        }
    }

    pub(super) fn on_empty(&mut self) {
        self.empty_polls += 1;
    }

    pub(super) fn on_messages(&mut self, count: usize, largest: Option<usize>) {
        self.seen += count as u64;
        self.largest_message = self.largest_message.max(largest);
        if count == MAX_BATCH_ENTRIES {
            self.arrival_time = Duration::ZERO;
        }
        if !self.sees_only_arrivals() {
            self.empty_polls = 0;
        }
    }

    /// Forgets the empty polls, because more messages may become visible.
    pub(super) fn poll_again(&mut self) {
        self.empty_polls = 0;
        self.arrival_time = Duration::ZERO;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.empty_polls >= EMPTY_POLLS
    }

    pub(super) fn has_seen_none(&self) -> bool {
        self.seen == 0
    }

    fn is_endless(&self) -> bool {
        self.arrival_time >= MAX_ARRIVAL_TIME
    }

    fn sees_only_arrivals(&self) -> bool {
        self.arrival_time >= ARRIVALS_AFTER
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queue_is_empty_after_two_empty_polls_in_a_row() {
        let mut pace = PollPace::new(0);
        pace.on_empty();
        pace.on_messages(1, Some(100));
        pace.on_empty();
        assert_eq!((pace.is_empty(), pace.concurrency()), (false, 1));
        pace.on_empty();
        assert_eq!((pace.is_empty(), pace.concurrency()), (true, 0));
    }

    #[test]
    fn large_messages_get_fewer_polls() {
        let mut pace = PollPace::new(50_000);
        assert_eq!(pace.concurrency(), 2);
        pace.on_messages(10, Some(1_000));
        assert_eq!(pace.concurrency(), MAX_REQUESTS);
        pace.on_messages(10, Some(1 << 20));
        assert_eq!(pace.concurrency(), 1);
    }

    #[test]
    fn arrivals_between_empty_polls_do_not_prolong_a_read() {
        let mut pace = PollPace::new(0);
        pace.on_waited(ARRIVALS_AFTER);
        pace.on_empty();
        pace.on_messages(1, Some(100));
        pace.on_empty();
        assert!(pace.is_empty());
    }

    #[test]
    fn read_without_an_empty_poll_ends_only_after_the_counted_messages() {
        let mut pace = PollPace::new(5);
        pace.on_waited(MAX_ARRIVAL_TIME);
        pace.on_messages(5, Some(100));
        assert!(pace.concurrency() > 0);
        pace.on_waited(MAX_ARRIVAL_TIME);
        assert_eq!((pace.is_empty(), pace.concurrency()), (false, 0));
    }
}
