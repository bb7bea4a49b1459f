//! Moved messages whose originals may still be in the replayed queue.
//!
//! A broker can answer a flush before the queue has applied its acknowledgements. If the session is lost in between,
//! those originals return. They count as possible duplicates, unless the next pass finds too few messages for that.

#[derive(Debug, Default)]
pub(super) struct Leftovers {
    /// The flushed acknowledgements that the session can still lose.
    pub(super) unproven: u64,
    /// Those of a lost session.
    in_doubt: u64,
    /// The maximum depth of the queue if all of those were applied, and no message has arrived.
    max_ready: u64,
}

impl Leftovers {
    pub(super) fn on_connection_lost(&mut self, max_ready: u64) {
        self.in_doubt = std::mem::take(&mut self.unproven);
        self.max_ready = max_ready;
    }

    /// Returns the number of possible duplicates. `ready` is the depth at the start of the next pass, if there is one.
    pub(super) fn settle(&mut self, ready: Option<u64>) -> u64 {
        // A quorum queue without a leader counts no messages.
        let surplus = ready.filter(|ready| *ready > 0).map(|ready| ready.saturating_sub(self.max_ready));
        std::mem::take(&mut self.in_doubt).min(surplus.unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::all_applied(Some(10), 0)]
    #[case::some_returned(Some(13), 3)]
    #[case::new_dead_letters(Some(500), 8)]
    #[case::no_leader(Some(0), 8)]
    #[case::end_of_the_run(None, 8)]
    fn unproven_acks_of_a_lost_session_count_once_as_far_as_the_depth_permits(
        #[case] ready: Option<u64>,
        #[case] duplicates: u64,
    ) {
        let mut leftovers = Leftovers { unproven: 8, ..Leftovers::default() };
        assert_eq!(leftovers.settle(ready), 0, "the session is not lost");
        leftovers.on_connection_lost(10);
        assert_eq!([leftovers.settle(ready), leftovers.settle(ready)], [duplicates, 0]);
    }
}
