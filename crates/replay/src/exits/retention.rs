//! The pace for a topic or a stream that deletes messages by their age, even those that a consumer holds.

use std::time::Duration;

use super::departures::SeenDepartures;
use super::monitor::{describe_expiry, describe_wait};
use super::stall::StallDetector;
use super::{PaceRule, TargetExits, TargetPermit};

/// What the consumers of the target have left to do, counted after the run's moves.
#[derive(Clone, Copy, Debug)]
pub struct ConsumerBacklog {
    pub unfinished: u64,
    pub consumers: u64,
}

/// Permits as many unfinished messages as consumers have been seen to finish in half of the retention.
#[derive(Debug, Default)]
pub struct RetentionPace {
    departures: SeenDepartures,
    stall: Option<StallDetector>,
    /// A lower bound for the finished messages of the run.
    finished: u64,
}

impl RetentionPace {
    /// `backlog` is `None` if the broker hides it.
    pub fn permit(
        &mut self,
        exits: &TargetExits,
        backlog: Option<ConsumerBacklog>,
        moved: u64,
        now: Duration,
    ) -> TargetPermit {
        let expiring = exits.rules().find(|(_, rule)| matches!(rule, PaceRule::Expiring { .. }));
        let Some((exit, rule @ PaceRule::Expiring { ttl, .. })) = expiring else {
            return TargetPermit::Allows(u64::MAX);
        };
        let Some(ConsumerBacklog { unfinished, consumers }) = backlog else {
            let why = format!("{}, and its consumers can't be seen: {}", exit.cause, exit.remedies());
            return TargetPermit::Unmeasured(why);
        };
        self.finished = self.finished.max(moved.saturating_sub(unfinished));
        self.departures.record(unfinished, Some(self.finished), now);
        let stall = self.stall.get_or_insert_with(|| StallDetector::new(unfinished, moved, now));
        if stall.is_stalled(unfinished, moved, *ttl, now) {
            return TargetPermit::End(describe_expiry(exit, *ttl));
        }
        let wait = |why| TargetPermit::Wait(describe_wait(exit, rule, why));
        match self.departures.expected_within(*ttl / 2, consumers).saturating_sub(unfinished) {
            0 => wait("its consumers have not finished the waiting messages"),
            _ if consumers == 0 => wait("it has no consumer"),
            room => TargetPermit::Allows(room),
        }
    }
}

impl TargetPermit {
    /// The stricter of two permits.
    pub fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Allows(first), Self::Allows(second)) => Self::Allows(first.min(second)),
            (_, hold @ Self::End(_)) | (Self::Allows(_), hold) | (hold, _) => hold,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::prelude::*;

    use super::*;
    use crate::exits::{ExitBuilder, ExitQuery, TargetUse};

    fn exits(retention: u64) -> TargetExits {
        let query = ExitQuery {
            target_use: TargetUse::Consumption,
            requires_consumers: true,
            ..ExitQuery::for_storage("orders")
        };
        let builder = ExitBuilder::new("topic", "orders", &query);
        let exit = builder.pace_retention(Duration::from_secs(retention), None, "records", "retention.ms");
        TargetExits { exits: Vec::from_iter(exit), ..TargetExits::default() }
    }

    proptest! {
        #[test]
        fn consumer_finishes_each_message_within_the_retention(job in 1..40_u64, retention in 120..900_u64) {
            let exits = exits(retention);
            let mut pace = RetentionPace::default();
            let mut waiting = VecDeque::new();
            let mut moved = 0;
            for second in 0..2_000_u64 {
                if second.is_multiple_of(job) {
                    waiting.pop_front();
                }
                prop_assert!(waiting.front().is_none_or(|since| second - since < retention));
                let backlog = ConsumerBacklog { unfinished: waiting.len() as u64, consumers: 1 };
                match pace.permit(&exits, Some(backlog), moved, Duration::from_secs(second)) {
                    TargetPermit::Allows(room) => {
                        moved += room;
                        waiting.extend((0..room).map(|_| second));
                    }
                    other => prop_assert!(matches!(other, TargetPermit::Wait(_)), "{other:?}"),
                }
            }
            prop_assert!(moved >= 2_000 / job);
        }
    }

    #[test]
    fn no_message_moves_unless_a_consumer_is_seen() {
        let permit = |backlog| RetentionPace::default().permit(&exits(600), backlog, 0, Duration::ZERO);
        assert!(matches!(permit(None), TargetPermit::Unmeasured(_)));
        assert!(matches!(
            permit(Some(ConsumerBacklog { unfinished: 0, consumers: 0 })),
            TargetPermit::Wait(_)
        ));
    }
}
