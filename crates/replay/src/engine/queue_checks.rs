//! When the engine has the replayed queue and the targets counted.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::Engine;
use super::event::{CommandNumber, EngineCommand};
use super::outbox::Outbox;
use crate::results::replay_guard::DepthCheck;

const INTERVAL: Duration = Duration::from_secs(1);
/// The minimum interval, however short the batches are.
pub(crate) const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// The time without ready messages or deliveries after which the queue counts as read. A message is no longer
/// counted as ready once it is being delivered, and a quorum queue without a leader counts none.
const EMPTY_AFTER: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct QueueChecks {
    pending: Option<PendingCheck>,
    last_request: Option<Timestamp>,
    /// Whether the next check is due after the minimum interval.
    is_urgent: bool,
    /// Whether a check of this pass was answered.
    has_answer: bool,
    /// Whether a check was requested and answered after the last batch.
    covers_last_batch: bool,
    /// Since when no message is ready, and the deliveries up to then.
    empty_since: Option<(Timestamp, u64)>,
}

#[derive(Clone, Copy, Debug)]
struct PendingCheck {
    number: CommandNumber,
    /// The engine's numbers at the time of the request.
    state: DepthCheck,
    is_between_batches: bool,
}

impl Engine {
    /// Requests a check if one is due. `interval` replaces the usual one.
    pub(crate) fn check_queues(&mut self, interval: Option<Duration>, now: Timestamp) {
        let interval = match interval {
            _ if self.checks.is_urgent => MIN_CHECK_INTERVAL,
            Some(interval) => interval,
            None if self.flow.kept.has_ready_copies() => MIN_CHECK_INTERVAL,
            None => INTERVAL,
        };
        let next = self.checks.last_request.map_or(now, |last| last.plus(interval));
        if self.checks.pending.is_none() && self.outbox.is_due(next, now) {
            let state = self.depth_state(now);
            self.checks.request(state, self.rate.between_batches(), &mut self.outbox);
        }
    }

    pub(crate) fn check_soon(&mut self) {
        self.checks.is_urgent = true;
    }

    /// Ignores the answer to a pending check, and requests another.
    pub(crate) fn check_again(&mut self) {
        self.checks.discard_pending();
    }

    /// The completed check, or `None` for an outdated answer.
    pub(crate) fn on_checked(
        &mut self,
        number: CommandNumber,
        ready: u64,
        now: Timestamp,
    ) -> Option<DepthCheck> {
        let checks = &mut self.checks;
        let pending = checks.pending.take_if(|pending| pending.number == number)?;
        checks.has_answer = true;
        checks.covers_last_batch |= pending.is_between_batches;
        if !self.progress.is_leased() && checks.is_queue_drained(ready, self.pass.counts.received, now) {
            self.pass.cancel(&mut self.outbox);
        }
        Some(DepthCheck { ready, ..pending.state })
    }
}

impl QueueChecks {
    /// Whether the next batch may begin. It waits for a check of the previous batch, or else the replay guard would
    /// trip one batch late. A batch that `lasts` no longer than a check overlaps with the check instead.
    pub(super) fn permit_batch(&mut self, state: DepthCheck, lasts: Duration, outbox: &mut Outbox) -> bool {
        if self.covers_last_batch || self.pending.is_some() {
            return self.covers_last_batch;
        }
        if self.last_request.is_none_or(|last| last.plus(MIN_CHECK_INTERVAL) <= state.time) {
            self.request(state, true, outbox);
            return self.has_answer && lasts <= MIN_CHECK_INTERVAL;
        }
        self.has_answer
    }

    fn request(&mut self, state: DepthCheck, is_between_batches: bool, outbox: &mut Outbox) {
        let number = outbox.request(EngineCommand::CheckQueues);
        self.last_request = Some(state.time);
        self.is_urgent = false;
        self.pending = Some(PendingCheck { number, state, is_between_batches });
    }

    pub(super) fn on_batch_start(&mut self) {
        self.covers_last_batch = false;
        if let Some(pending) = &mut self.pending {
            pending.is_between_batches = false;
        }
    }

    pub(super) fn discard_pending(&mut self) {
        self.pending = None;
        self.last_request = None;
    }

    /// Whether the queue has run empty before the fence, because messages expired or another client took them.
    fn is_queue_drained(&mut self, ready: u64, received: u64, now: Timestamp) -> bool {
        let since =
            self.empty_since.filter(|(_, before)| *before == received).map_or(now, |(since, _)| since);
        self.empty_since = (ready == 0).then_some((since, received));
        ready == 0 && since.plus(EMPTY_AFTER) <= now
    }
}
