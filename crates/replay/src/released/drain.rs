//! The released estimate of whether consumers have finished the moved messages, by the depth of the target.

use std::time::Duration;

/// How long the depth may stay above its lowest value before the wait ends.
pub const MAX_STANDSTILL: Duration = Duration::from_secs(120);

/// The state of the target after the last message has moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrainState {
    /// The target is empty, or has settled at no more than its depth before the replay.
    Drained,
    /// Consumers may still work on moved messages.
    Draining,
    /// The target stays deeper than before the replay.
    Stalled,
}

/// Tracks the depth of the target.
#[derive(Clone, Copy, Debug)]
pub struct TargetDrain {
    before: u64,
    /// The lowest depth so far, and when it was reached.
    lowest: (u64, Duration),
}

impl TargetDrain {
    /// `before` is the depth before the first message moved.
    #[must_use]
    pub fn new(before: u64) -> Self {
        Self { before, lowest: (u64::MAX, Duration::ZERO) }
    }

    /// Adds a measurement.
    pub fn update(&mut self, depth: u64, now: Duration) -> DrainState {
        let (lowest, since) = self.lowest;
        if depth == 0 || (lowest..=self.before).contains(&depth) {
            DrainState::Drained
        } else if depth < lowest {
            // Moved messages are at the end of a backlog, so wait until it stops shrinking.
            self.lowest = (depth, now);
            DrainState::Draining
        } else if now.saturating_sub(since) < MAX_STANDSTILL {
            DrainState::Draining
        } else {
            DrainState::Stalled
        }
    }
}

#[cfg(test)]
mod tests {
    use super::DrainState::{Drained, Draining, Stalled};
    use super::*;

    #[test]
    fn target_is_draining_while_deeper_than_before_or_shrinking() {
        for (before, depths, expected) in [
            (0, &[0][..], Drained),
            (0, &[5, 5, 5], Draining),
            (0, &[5, 5, 4, 4, 4, 4, 0], Drained),
            (0, &[5, 5, 6, 5, 7], Stalled),
            (20, &[18, 19], Drained),
            (1_000, &[900, 800, 700], Draining),
        ] {
            let mut drain = TargetDrain::new(before);
            let times = (0..).map(|step| Duration::from_secs(30 * step));
            let states: Vec<_> =
                depths.iter().zip(times).map(|(depth, now)| drain.update(*depth, now)).collect();
            let (last, earlier) = states.split_last().unwrap();
            assert!(
                *last == expected && earlier.iter().all(|state| *state == Draining),
                "{depths:?}: {states:?}"
            );
        }
    }
}
