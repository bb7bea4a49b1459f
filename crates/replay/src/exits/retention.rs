//! The pace for a topic or a stream that deletes messages by their age, even those that a consumer holds.

use std::time::Duration;

use super::departures::SeenDepartures;
use super::job_time::{BACKLOG_DIVISOR, JobTimes, LateCount};
use super::monitor::{describe_expiry, describe_wait};
use super::stall::StallDetector;
use super::{PaceRule, RunDepth, TargetExits, TargetPermit};

/// What the consumers of the target have left to do, counted after the run's moves.
#[derive(Clone, Copy, Debug)]
pub struct ConsumerBacklog {
    pub unfinished: u64,
    pub consumers: u64,
}

/// Permits as many unfinished messages as consumers have been seen to finish in a quarter of the retention.
#[derive(Debug, Default)]
pub struct RetentionPace {
    departures: SeenDepartures,
    stall: Option<StallDetector>,
    jobs: Option<JobTimes>,
}

impl RetentionPace {
    /// `backlog` is `None` if the broker hides it.
    pub fn permit(
        &mut self,
        exits: &TargetExits,
        backlog: Option<ConsumerBacklog>,
        run: RunDepth,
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
        self.departures.record(unfinished, Some(run.tried), now);
        let jobs = self.jobs.get_or_insert_with(|| JobTimes::new(run));
        jobs.record(run, LateCount::default(), *ttl, now);
        let outstanding = jobs.outstanding().min(unfinished);
        let stall = self.stall.get_or_insert_with(|| StallDetector::new(outstanding, run.moved, now));
        if stall.is_stalled(outstanding, run.moved, *ttl, now) {
            return TargetPermit::End(describe_expiry(exit, *ttl));
        }
        let wait = |why| TargetPermit::Wait(describe_wait(exit, rule, why));
        let backlog = self.departures.expected_within(*ttl / BACKLOG_DIVISOR, consumers);
        match backlog.saturating_sub(unfinished).min(jobs.room(*ttl, unfinished)) {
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
        fn consumer_finishes_each_message_within_the_retention(
            job in 1..40_u64,
            retention in 60..900_u64,
            live_per_second in 0..5_usize,
        ) {
            let exits = exits(retention);
            let mut pace = RetentionPace::default();
            // The second of each message, and whether the run has moved it. Live messages take no time.
            let mut waiting = VecDeque::new();
            let mut run = RunDepth::default();
            for second in 0..2_000_u64 {
                while waiting.pop_front_if(|(_, is_own): &mut (u64, bool)| !*is_own).is_some() {}
                if second.is_multiple_of(job) && waiting.pop_front().is_some() {
                    run.tried += 1;
                }
                prop_assert!(waiting.front().is_none_or(|(since, _)| second - since < retention));
                let backlog = ConsumerBacklog { unfinished: waiting.len() as u64, consumers: 1 };
                match pace.permit(&exits, Some(backlog), run, Duration::from_secs(second)) {
                    TargetPermit::Allows(room) => {
                        run.moved += room;
                        waiting.extend((0..room).map(|_| (second, true)));
                    }
                    other => prop_assert!(matches!(other, TargetPermit::Wait(_)), "{other:?}"),
                }
                waiting.extend(vec![(second, false); live_per_second]);
            }
            prop_assert!(run.moved >= 1_000 / job);
        }
    }

    #[test]
    fn no_message_moves_unless_a_consumer_is_seen() {
        let permit = |backlog| {
            RetentionPace::default().permit(&exits(600), backlog, RunDepth::default(), Duration::ZERO)
        };
        assert!(matches!(permit(None), TargetPermit::Unmeasured(_)));
        assert!(matches!(
            permit(Some(ConsumerBacklog { unfinished: 0, consumers: 0 })),
            TargetPermit::Wait(_)
        ));
    }
}
