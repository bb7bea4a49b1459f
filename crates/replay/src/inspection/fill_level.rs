//! Whether the limits of a queue can keep new dead letters from showing in it.

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FillLevel {
    /// Each of its messages would fit once more.
    #[default]
    Free,
    /// It has a limit in bytes, and its size is unknown or a large message may not fit.
    Unknown,
    /// It rejects new messages or drops old ones, or is about to.
    Full,
}

/// The limits of a queue, and how much of them it uses.
#[derive(Clone, Copy, Debug)]
pub struct QueueUsage {
    pub max_length: Option<i64>,
    pub max_bytes: Option<i64>,
    pub messages: i64,
    pub bytes: Option<i64>,
}

impl QueueUsage {
    /// The depth at which the queue is full, if that is known.
    pub fn capacity(self) -> Option<i64> {
        self.max_length.into_iter().chain(self.capacity_by_size()).min()
    }

    /// Messages differ in size, so the last tenth counts as full.
    fn capacity_by_size(self) -> Option<i64> {
        let fitting = self.max_bytes?.saturating_mul(self.messages).checked_div(self.bytes?)?;
        Some((fitting - fitting / 10).max(1))
    }

    pub fn room(self) -> FillLevel {
        if self.capacity().is_some_and(|capacity| self.messages >= capacity) {
            return FillLevel::Full;
        }
        // No message is larger than all together. A size of 0 can be older than the messages.
        let fits_twice = |limit: i64| self.bytes.is_some_and(|bytes| (1..=limit / 2).contains(&bytes));
        if self.messages == 0 || self.max_bytes.is_none_or(fits_twice) {
            FillLevel::Free
        } else {
            FillLevel::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::empty(0, None, FillLevel::Free)]
    #[case::half(50, Some(500), FillLevel::Free)]
    #[case::large_message_may_not_fit(50, Some(600), FillLevel::Unknown)]
    #[case::no_statistics(50, None, FillLevel::Unknown)]
    #[case::old_statistics(50, Some(0), FillLevel::Unknown)]
    #[case::nearly_full(95, Some(950), FillLevel::Full)]
    #[case::third_does_not_fit(2, Some(700), FillLevel::Full)]
    #[case::above_the_limit(1, Some(5_000), FillLevel::Full)]
    #[case::length_limit(200, Some(200), FillLevel::Full)]
    fn room_is_free_only_below_both_limits(
        #[case] messages: i64,
        #[case] bytes: Option<i64>,
        #[case] expected: FillLevel,
    ) {
        let usage = QueueUsage { max_length: Some(200), max_bytes: Some(1_000), messages, bytes };
        assert_eq!(usage.room(), expected);
        assert_eq!(QueueUsage { max_length: None, max_bytes: None, ..usage }.room(), FillLevel::Free);
    }
}
