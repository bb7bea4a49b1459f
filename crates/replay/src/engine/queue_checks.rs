//! Periodic counts of the replayed queue and of the target.

use std::time::Duration;

use super::event::{CommandNumber, EngineCommand, TargetQueueState};
use super::options::EngineOptions;
use super::outbox::Outbox;
use crate::exits::TargetPermit;
use crate::results::replay_guard::DepthCheck;
use crate::settings::RunGuard;

const INTERVAL: Duration = Duration::from_secs(1);

/// The minimum interval, however short the batches are.
const MIN_INTERVAL: Duration = Duration::from_millis(20);

/// While the run waits for a target with a short TTL, only decreases of its depth show how fast consumers are.
const EXPIRY_INTERVAL: Duration = Duration::from_millis(100);

/// How long the run waits for consumers to make room before it reports a pause, and checks less often.
const SHORT_WAIT: Duration = Duration::from_secs(2);

/// The time without ready messages or deliveries after which the queue counts as read. A message is no longer
/// counted as ready once it is being delivered, and a quorum queue without a leader counts none.
const EMPTY_AFTER: Duration = Duration::from_secs(10);

/// A target without consumers may hold half of the moved messages, within these bounds.
const MIN_UNCONSUMED: u64 = 20;
const MAX_UNCONSUMED: u64 = 500;

#[derive(Debug, Default)]
pub(super) struct QueueChecks {
    pending: Option<PendingCheck>,
    last_request: Option<Duration>,
    /// Whether a check of this pass was answered.
    has_answer: bool,
    /// Whether a check was requested and answered after the last batch.
    covers_last_batch: bool,
    /// Since when no message is ready, and the deliveries up to then.
    empty_since: Option<(Duration, u64)>,
    /// Why the target must get no messages, and since when.
    pub(super) target_problem: Option<(String, Duration)>,
    /// The number of moved messages up to which the last check permits the run.
    pub(super) permitted: u64,
    /// Since when the target has no room.
    waiting_since: Option<Duration>,
    pub(super) has_short_ttl: bool,
}

#[derive(Clone, Copy, Debug)]
struct PendingCheck {
    number: CommandNumber,
    /// The engine's numbers at the time of the request.
    state: DepthCheck,
    is_between_batches: bool,
}

impl QueueChecks {
    /// Requests a check if the last one is a second old, or sooner if it `is_urgent`. `state` has the engine's
    /// numbers and the time.
    pub(super) fn check_periodically(
        &mut self,
        state: DepthCheck,
        is_between_batches: bool,
        is_urgent: bool,
        outbox: &mut Outbox,
    ) {
        let interval = if is_urgent && self.target_problem.is_none() {
            MIN_INTERVAL
        } else if self.has_short_ttl && self.waiting_since.is_some() {
            EXPIRY_INTERVAL
        } else {
            INTERVAL
        };
        let next = self.last_request.map_or(state.time, |last| last + interval);
        if self.pending.is_none() && outbox.is_due(next, state.time) {
            self.request(state, is_between_batches, outbox);
        }
    }

    /// Whether the next batch may begin. It waits for a check of the previous batch, or else the replay guard would
    /// trip one batch late. A batch that `lasts` no longer than a check overlaps with the check instead.
    pub(super) fn permit_batch(&mut self, state: DepthCheck, lasts: Duration, outbox: &mut Outbox) -> bool {
        if self.covers_last_batch || self.pending.is_some() {
            return self.covers_last_batch;
        }
        if self.last_request.is_none_or(|last| last + MIN_INTERVAL <= state.time) {
            self.request(state, true, outbox);
            return self.has_answer && lasts <= MIN_INTERVAL;
        }
        self.has_answer
    }

    fn request(&mut self, state: DepthCheck, is_between_batches: bool, outbox: &mut Outbox) {
        let number = outbox.request(EngineCommand::CheckQueues);
        self.last_request = Some(state.time);
        self.pending = Some(PendingCheck { number, state, is_between_batches });
    }

    pub(super) fn on_batch_start(&mut self) {
        self.covers_last_batch = false;
        if let Some(pending) = &mut self.pending {
            pending.is_between_batches = false;
        }
    }

    /// Ignores the answer to a pending check, whose numbers are outdated.
    pub(super) fn discard_pending(&mut self) {
        self.pending = None;
        self.last_request = None;
    }

    /// The completed check, or `None` for an outdated answer.
    pub(super) fn on_answer(&mut self, number: CommandNumber, ready: u64) -> Option<DepthCheck> {
        let pending = self.pending.take_if(|pending| pending.number == number)?;
        self.has_answer = true;
        self.covers_last_batch |= pending.is_between_batches;
        Some(DepthCheck { ready, ..pending.state })
    }

    /// `moved` is the count from when the check was requested: later messages may be missing from the depth.
    pub(super) fn check_target(
        &mut self,
        target: Option<TargetQueueState>,
        guard: &RunGuard,
        permit: TargetPermit,
        options: &EngineOptions,
        moved: u64,
        now: Duration,
    ) {
        let since = self.target_problem.as_ref().map_or(now, |(_, since)| *since);
        let unconsumed = options.wakes_consumers.then(|| (moved / 2).clamp(MIN_UNCONSUMED, MAX_UNCONSUMED));
        // A leased queue does not count its consumers.
        let require_consumers = guard.require_consumers && options.extent.leased().is_none();
        let guard = &RunGuard { require_consumers, ..guard.clone() };
        let problem = target.and_then(|target| target_problem(target, guard, unconsumed, options));
        let waiting_since = self.waiting_since.take().unwrap_or(now);
        self.permitted = 0;
        let problem = match permit {
            TargetPermit::Allows(allowance) => {
                self.permitted = moved.saturating_add(allowance);
                problem
            }
            TargetPermit::Wait(why) | TargetPermit::Unmeasured(why) => {
                self.waiting_since = Some(waiting_since);
                problem
                    .or((now >= waiting_since + SHORT_WAIT || self.target_problem.is_some()).then_some(why))
            }
            TargetPermit::Unsafe(why) | TargetPermit::End(why) => Some(why),
        };
        self.target_problem = problem.map(|why| (why, since));
    }

    /// Whether the queue has run empty before the fence, because messages expired or another client took them.
    pub(super) fn is_queue_drained(&mut self, ready: u64, received: u64, now: Duration) -> bool {
        let since =
            self.empty_since.filter(|(_, before)| *before == received).map_or(now, |(since, _)| since);
        self.empty_since = (ready == 0).then_some((since, received));
        ready == 0 && since + EMPTY_AFTER <= now
    }
}

impl TargetQueueState {
    /// Whether a run that a user has requested may publish to this target.
    #[doc(hidden)]
    pub fn takes_messages(self, guard: &RunGuard) -> bool {
        target_problem(self, guard, None, &EngineOptions::default()).is_none()
    }
}

fn target_problem(
    target: TargetQueueState,
    guard: &RunGuard,
    unconsumed: Option<u64>,
    options: &EngineOptions,
) -> Option<String> {
    let words = options.words();
    if target == TargetQueueState::MISSING {
        return Some(format!(
            "the target {} was deleted: declare it again, or cancel the replay",
            words.queue
        ));
    }
    if let Some(limit) = unconsumed.filter(|_| target.consumers == 0) {
        let why = format!(
            "{} wait in the target, which has no consumer: the replay continues when they are taken",
            words.messages
        );
        return (target.ready >= limit).then(|| why.to_owned());
    }
    if guard.require_consumers && target.consumers == 0 {
        let problem = options.broker.sentences().no_consumer;
        return Some(format!("{problem}: start one, or use {}", options.names.without_consumers()));
    }
    let limit = guard.pause_above_target_depth.filter(|limit| target.ready > *limit)?;
    Some(format!("the target has more than {limit} {}", words.messages))
}
