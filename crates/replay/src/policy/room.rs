//! Moves only as many messages as the target can take, by its exits, its depth and its consumers.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;
use redrive_topology::statistics::MAX_STATISTICS_DELAY;

use super::{Allowance, Notice, PartFacts, Permit, Policy, Situation, TargetReport, Wait};
use crate::engine::outcome::ReplayOutcome;
use crate::engine::{MIN_CHECK_INTERVAL, TargetQueueState};
use crate::exits::TargetPermit;
use crate::settings::RunGuard;

/// How long the run waits for consumers to make room before it reports that, and checks less often.
const SHORT_WAIT: Duration = Duration::from_secs(2);
/// How long a run holds its messages while it waits for the target. Then it requeues them and releases the queue.
pub(super) const MAX_HOLD: Duration = Duration::from_secs(10);
/// While the run waits for a target with a short TTL, only decreases of its depth show how fast consumers are.
const EXPIRY_INTERVAL: Duration = Duration::from_millis(100);
/// A target without consumers may hold half of the moved messages, within these bounds.
const MIN_UNCONSUMED: u64 = 20;
const MAX_UNCONSUMED: u64 = 500;

/// Why the target must get no messages.
#[derive(Debug)]
struct TargetHold {
    why: String,
    since: Timestamp,
    /// False if consumers only have to make room.
    is_problem: bool,
}

#[derive(Debug, Default)]
pub(super) struct TargetRoom {
    /// The number of moved messages up to which the last check permits the run.
    permitted: u64,
    hold: Option<TargetHold>,
    /// Since when the target has no room.
    waiting_since: Option<Timestamp>,
    /// While the target has no consumer: the number of moved messages with which it has its test messages.
    waking_limit: Option<u64>,
    has_short_ttl: bool,
    stop_reason: Option<String>,
}

impl Policy for TargetRoom {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        if let Some(why) = &self.stop_reason {
            return Permit::End(ReplayOutcome::Stopped(why.clone()));
        }
        let quick_checks = (self.has_short_ttl && self.waiting_since.is_some()).then_some(EXPIRY_INTERVAL);
        if let Some(TargetHold { why, since, is_problem }) = &self.hold {
            return Permit::Wait(Wait {
                is_pause: *is_problem,
                releases_at: if situation.pass.is_idle { situation.now } else { since.plus(MAX_HOLD) },
                check_interval: quick_checks.or(Some(Wait::CHECK_INTERVAL)),
                ..Wait::pause(why, None)
            });
        }
        let permitted = if situation.facts.needs_permit { self.permitted } else { u64::MAX };
        if !situation.facts.needs_permit && self.waking_limit.is_none() {
            return Permit::UNLIMITED;
        }
        let messages = match permitted.min(self.waking_limit.unwrap_or(u64::MAX)) {
            u64::MAX => u64::MAX,
            limit => situation.room_up_to(limit).saturating_sub(situation.quarantined),
        };
        let is_held = messages == 0 && situation.pass.waiting > 0;
        Permit::Move(Allowance {
            check_interval: is_held.then_some(MIN_CHECK_INTERVAL),
            ..Allowance::of(messages)
        })
    }

    fn on_notice(&mut self, notice: &Notice<'_>, situation: &Situation<'_>) {
        match notice {
            Notice::PassBegan { .. } | Notice::ConnectionLost => {
                *self = Self { stop_reason: self.stop_reason.take(), ..Self::default() }
            }
            Notice::ExitsChanged => self.permitted = 0,
            Notice::Checked { report, in_target, .. } => self.on_checked(report, *in_target, situation),
            _ => {}
        }
    }
}

impl TargetRoom {
    /// `moved` is the count from when the check was requested: later messages may be missing from the depth.
    fn on_checked(&mut self, report: &TargetReport, moved: u64, situation: &Situation<'_>) {
        let Situation { now, facts, controls, .. } = *situation;
        let observation = report.observation.as_ref();
        let expiry = observation.and_then(|observation| observation.expiry.as_ref());
        self.has_short_ttl = expiry.is_some_and(|expiry| expiry.ttl < MAX_STATISTICS_DELAY * 2);
        let problem =
            report.target.and_then(|target| describe_problem(target, moved, &controls.guard, facts));
        let lacking = report.target.and_then(|target| count_waking_messages(target, &controls.guard, facts));
        self.waking_limit = lacking.map(|count| moved + count);
        let waiting_since = self.waiting_since.take().unwrap_or(now);
        self.permitted = 0;
        let permit = observation.map_or(TargetPermit::Allows(u64::MAX), |seen| seen.permit.clone());
        let lacks_consumers = report.target.is_some_and(|target| target.consumers == 0);
        let is_problem = problem.is_some() || lacks_consumers || !matches!(permit, TargetPermit::Wait(_));
        let why = match permit {
            TargetPermit::Allows(allowance) => {
                self.permitted = moved.saturating_add(allowance);
                problem
            }
            TargetPermit::Wait(why) | TargetPermit::Blocked(why) | TargetPermit::Unmeasured(why) => {
                self.waiting_since = Some(waiting_since);
                problem.or((now >= waiting_since.plus(SHORT_WAIT) || self.hold.is_some()).then_some(why))
            }
            TargetPermit::Unsafe(why) => Some(why),
            TargetPermit::End(why) => Some(self.stop_reason.insert(why).clone()),
        };
        let since = self.hold.as_ref().map_or(now, |hold| hold.since);
        self.hold = why.map(|why| TargetHold { why, since, is_problem });
    }
}

/// Whether a target takes any number of messages now.
pub(crate) fn takes_messages(report: &TargetReport, guard: &RunGuard, facts: &PartFacts) -> bool {
    report.target.is_some_and(|target| {
        describe_problem(target, 0, guard, facts).is_none()
            && count_waking_messages(target, guard, facts).is_none()
    }) && report.observation.as_ref().is_some_and(|seen| seen.permit == TargetPermit::Allows(u64::MAX))
}

/// How many test messages a target without consumers still needs. `None` unless the replay wakes its consumers.
fn count_waking_messages(target: TargetQueueState, guard: &RunGuard, facts: &PartFacts) -> Option<u64> {
    let is_waking =
        facts.wakes_consumers && guard.require_consumers && !facts.is_automatic && facts.leased.is_none();
    (is_waking && target.consumers == 0)
        .then(|| u64::from(guard.canary.messages).saturating_sub(target.ready))
}

fn describe_problem(
    target: TargetQueueState,
    moved: u64,
    guard: &RunGuard,
    facts: &PartFacts,
) -> Option<String> {
    let words = facts.words();
    if target == TargetQueueState::MISSING {
        return Some(format!(
            "the target {} was deleted: declare it again, or cancel the replay",
            words.queue
        ));
    }
    if facts.is_automatic && target.consumers == 0 {
        let why = format!(
            "{} wait in the target, which has no consumer: the replay continues when they are taken",
            words.messages
        );
        return (target.ready >= (moved / 2).clamp(MIN_UNCONSUMED, MAX_UNCONSUMED)).then_some(why);
    }
    if let Some(lacking) = count_waking_messages(target, guard, facts) {
        return (lacking == 0).then(|| {
            format!(
                "{} wait in the target, which has no consumer: the replay continues when one has started",
                words.messages
            )
        });
    }
    // A leased queue does not count its consumers.
    if guard.require_consumers && facts.leased.is_none() && target.consumers == 0 {
        let problem = facts.broker.sentences().no_consumer;
        return Some(format!("{problem}: start one, or use {}", facts.names.without_consumers()));
    }
    let limit = guard.pause_above_target_depth.filter(|limit| target.ready > *limit)?;
    Some(format!("the target has more than {limit} {}", words.messages))
}
