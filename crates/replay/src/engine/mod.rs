//! The passes of a run: what to read, publish, record and acknowledge.
//!
//! A *pass* takes the lock, reads up to the fence, and ends without unacknowledged messages. The engine knows tags and
//! counts, never the content of a message. It does not decide whether messages may move: the [run](crate::run) opens
//! each pass, passes on what its policies permit, and learns the results from [`PassNotice`]s.
//!
//! Guarantees for every sequence of events:
//! - A message is acknowledged only after its confirm and its audit record. If the target reports that it would
//!   drop the message by age, a consumer must also have finished it.
//! - At most `window` messages are published and not settled. A crash duplicates at most these, and
//!   `duplicates_possible` counts them. It also counts the [`leftovers`] of a queue that has lost acknowledgements.
//! - Unacknowledged messages are requeued in their order, channel by channel, after the consumer is cancelled.
//! - A crash leaves at most the allowance of the last checkpoint uncounted: a batch, or two seconds of the rate. The
//!   next worker may read that many messages beyond the fence, and `beyond_fence` is an upper bound for those it moves.

mod checkpoints;
mod event;
mod expiry;
mod fence_estimate;
mod flow;
mod kept_originals;
mod ledger;
mod leftovers;
mod moving;
mod notice;
mod options;
mod outbox;
pub mod outcome;
mod pass;
mod prefetch;
mod progress;
mod queue_checks;
pub mod rate;
mod retry;
mod settling;

pub use event::{
    CommandNumber, DeliveredMessage, EngineCommand, EngineEvent, MessageAction, MessageLabel, ReturnCount,
    Tag, TargetQueueState,
};
pub use flow::CONFIRM_TIMEOUT;
use jiff::Timestamp;
pub(crate) use moving::PassPermit;
pub use notice::PassEnd;
pub(crate) use notice::PassNotice;
pub use options::{DrainedRead, EngineOptions, ReadExtent, TargetObservation};
pub(crate) use queue_checks::MIN_CHECK_INTERVAL;
pub(crate) use settling::Haste;

use self::checkpoints::Checkpoints;
use self::flow::Flow;
use self::leftovers::Leftovers;
use self::outbox::Outbox;
use self::outcome::{Checkpoint, Counts};
use self::pass::Pass;
use self::progress::RunProgress;
use self::queue_checks::QueueChecks;
use self::rate::{RateLimit, RateMeter};
use self::retry::RetryBackoff;
use crate::exits::RunDepth;
use crate::results::replay_guard::DepthCheck;
use crate::settings::{Limits, RunFence, RunPace};

/// A pass goes through these phases in this order.
#[derive(Clone, Debug, PartialEq, Eq)]
enum EnginePhase {
    /// No message is held.
    Idle,
    /// The driver connects and takes the lock.
    Opening(PassScope),
    Moving,
    /// Nothing more is published. Messages in flight must settle before this time.
    Settling(PassEnd, Timestamp),
    /// Held messages are requeued, until this flush is answered.
    Requeueing(PassEnd, CommandNumber),
}

/// What a pass reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PassScope {
    /// The selected messages that the queue can have, if an exact plan names them. The pass ends when it has read them.
    pub(crate) unmoved: Option<u64>,
    /// The window from which the prefetch follows.
    pub(crate) read_window: u32,
    pub(crate) restarts_ramp: bool,
}

/// The numbers of the current pass, or else of the last one.
#[derive(Clone, Copy, Debug, Default)]
pub struct PassState {
    /// Whether no pass is open, and no message is held.
    pub is_idle: bool,
    pub is_moving: bool,
    pub began: Timestamp,
    /// The ready messages at its beginning.
    pub ready: u64,
    pub acknowledged: u64,
    /// Selected messages that are read, and not published yet.
    pub waiting: u64,
    /// When the target confirmed the oldest copy that is unfinished, and whose original is kept.
    pub oldest_unfinished_copy: Option<Timestamp>,
}

#[derive(Debug)]
pub(crate) struct Engine {
    options: EngineOptions,
    phase: EnginePhase,
    has_lock: bool,
    /// Why the queue is not open.
    connection_problem: Option<String>,
    haste: Haste,
    /// Since when only kept originals delay the end of the run.
    ending_since: Option<Timestamp>,
    progress: RunProgress,
    pass: Pass,
    flow: Flow,
    leftovers: Leftovers,
    checkpoints: Checkpoints,
    checks: QueueChecks,
    rate: RateLimit,
    meter: RateMeter,
    outbox: Outbox,
}

impl Engine {
    pub(crate) fn new(
        options: EngineOptions,
        limits: Limits,
        pace: RunPace,
        checkpoint: Option<Checkpoint>,
        now: Timestamp,
    ) -> Self {
        Self {
            progress: RunProgress::new(limits, &options, checkpoint),
            options,
            phase: EnginePhase::Idle,
            has_lock: false,
            connection_problem: None,
            haste: Haste::None,
            ending_since: None,
            pass: Pass::default(),
            flow: Flow::default(),
            leftovers: Leftovers::default(),
            checkpoints: Checkpoints::default(),
            checks: QueueChecks::default(),
            rate: RateLimit::new(pace, now),
            meter: RateMeter::default(),
            outbox: Outbox::default(),
        }
    }

    /// Begins a pass, unless one is open.
    pub(crate) fn open(&mut self, scope: PassScope) {
        if self.phase == EnginePhase::Idle {
            self.phase = EnginePhase::Opening(scope);
            let expected = self.progress.estimate.without_uncounted(self.progress.remaining());
            self.outbox.push(EngineCommand::Open { expected });
        }
    }

    /// Releases the lock, unless a pass needs it.
    pub(crate) fn unlock(&mut self) {
        if self.phase == EnginePhase::Idle && std::mem::take(&mut self.has_lock) {
            self.outbox.push(EngineCommand::Unlock);
        }
    }

    /// Records that a read between two passes takes the lock.
    pub(crate) fn on_locked(&mut self) {
        self.has_lock = true;
    }

    /// Saves the last checkpoint, if the run has a fence. [`PassNotice::Saved`] has the same number.
    pub(crate) fn finish(&mut self) -> Option<CommandNumber> {
        self.count_leftovers(None);
        self.checkpoints.save_settled(&self.progress, &mut self.outbox)
    }

    pub(crate) fn set_pace(&mut self, pace: RunPace, now: Timestamp) {
        if pace != *self.rate.pace() {
            self.rate.edit(pace, now);
        }
    }

    pub(crate) fn handle(&mut self, event: EngineEvent, now: Timestamp) {
        let is_moving = self.phase == EnginePhase::Moving;
        let Self { flow, pass, progress, outbox, options, .. } = self;
        match event {
            EngineEvent::Opened { ready } => self.on_opened(ready, now),
            EngineEvent::OpenFailed(why) => self.connection_problem = Some(why),
            EngineEvent::Read(message) if message.tag.pass == pass.number => {
                pass.last_read = now;
                let DeliveredMessage { tag, group, .. } = message;
                if pass.on_delivery(message, is_moving, progress, outbox) {
                    flow.waiting.push_back(tag);
                    pass.groups.extend(group.map(|group| (tag, group)));
                }
            }
            EngineEvent::Read(_) => {}
            EngineEvent::Drained(read) => pass.on_drained(read),
            EngineEvent::Cancelled => pass.on_cancelled(),
            EngineEvent::Confirmed(tag) => flow.on_confirmed(tag, pass, progress, outbox, now),
            EngineEvent::Unroutable(tag) => {
                flow.on_unroutable(tag, pass, outbox);
                progress.counts.unroutable = progress.counts.unroutable.max(pass.counts.unroutable);
            }
            EngineEvent::Refused(tag) => {
                if let Some(label) = flow.on_refused(tag, pass, options, now) {
                    progress.counts.nacked += 1;
                    outbox.notify(PassNotice::Refused(label));
                }
            }
            EngineEvent::Withdrawn(tag) => drop(flow.on_refused(tag, pass, options, now)),
            EngineEvent::PossibleDuplicate => {
                progress.counts.duplicates_possible += 1;
                self.checkpoints.revoke();
            }
            EngineEvent::Recorded(number) => flow.on_recorded(number, pass, now),
            EngineEvent::RecordFailed(number, why) => flow.on_record_failed(number, &why, now),
            EngineEvent::Flushed(number) => self.on_flushed(number),
            EngineEvent::FlushRefused => flow.on_flush_refused(),
            EngineEvent::UnprovenAcks(count) => self.leftovers.unproven = count.min(pass.counts.acked),
            EngineEvent::Checkpointed(number) => self.on_checkpoint(number, Ok(()), now),
            EngineEvent::CheckpointFailed(number, why) => self.on_checkpoint(number, Err(why), now),
            EngineEvent::Blocked => flow.is_blocked = true,
            EngineEvent::Unblocked => flow.on_unblocked(now),
            EngineEvent::StillWaiting => self.extend_timeouts(now),
            EngineEvent::ConsumerTimeout(timeout) => progress.limits.consumer_timeout = Some(timeout),
            EngineEvent::Lost => self.on_connection_lost(now),
            EngineEvent::Failed(why) => {
                self.on_connection_lost(now);
                self.connection_problem = None;
                self.outbox.notify(PassNotice::Failed(why));
            }
        }
    }

    fn on_opened(&mut self, mut ready: u64, now: Timestamp) {
        self.has_lock = true;
        self.connection_problem = None;
        let EnginePhase::Opening(scope) = self.phase else { return };
        self.count_leftovers(Some(ready));
        let first_count = self.progress.fence.is_none().then(|| RunFence::at(ready, now));
        if let Some(start) = first_count {
            let planned = self.options.depth_at_plan.unwrap_or(start);
            let count = match self.progress.extent {
                ReadExtent::AtStart | ReadExtent::WholeQueue => ready,
                ReadExtent::AtPlan => ready.min(planned.count),
                ReadExtent::UntilDrained => planned.count,
            };
            self.progress.fence = Some(RunFence { count, ..start });
        }
        if let Some(fence) = self.progress.fence.filter(|_| self.progress.is_leased()) {
            // A late count may lack messages that the plan has seen.
            ready = ready.max(fence.count.saturating_sub(self.progress.moved()));
        }
        let since_last_pass = self.has_connected().then(|| DepthCheck { ready, ..self.depth_state(now) });
        self.outbox.notify(PassNotice::Began { first_count, since_last_pass });
        self.pass = self.pass.next(ready, scope.unmoved, &mut self.progress, now);
        self.flow.reset();
        self.checkpoints.backoff.reset();
        self.checks = QueueChecks::default();
        if scope.restarts_ramp {
            self.rate.restart(now);
        }
        self.phase = EnginePhase::Moving;
        self.pass.start(&self.progress, scope.read_window, &mut self.outbox);
    }

    /// `ready` is the depth at the start of the next pass, if there is one.
    fn count_leftovers(&mut self, ready: Option<u64>) {
        let count = self.leftovers.settle(ready);
        self.progress.counts.duplicates_possible += count;
        if count > 0 {
            self.outbox.notify(PassNotice::PossibleLeftovers(count));
        }
    }

    fn on_flushed(&mut self, number: CommandNumber) {
        if let Some(acked) = self.flow.on_flushed(number) {
            let RunProgress { counts, estimate, .. } = &mut self.progress;
            counts.replayed += acked.replayed.len() as u64;
            counts.quarantined += acked.quarantined.len() as u64;
            counts.beyond_fence += estimate.take_newer(acked.may_be_newer);
            self.outbox
                .notify(PassNotice::Settled { replayed: acked.replayed, quarantined: acked.quarantined });
        } else if let EnginePhase::Requeueing(end, flush) = &self.phase
            && *flush == number
        {
            self.end_pass(end.clone());
        }
    }

    fn on_checkpoint(&mut self, number: CommandNumber, result: Result<(), String>, now: Timestamp) {
        self.checkpoints.on_answer(number, result, now);
        self.outbox.notify(PassNotice::Saved(number));
    }

    fn depth_state(&self, now: Timestamp) -> DepthCheck {
        let held = self.pass.ledger.unacked();
        let expected = self.pass.ready.saturating_sub(self.pass.counts.acked);
        DepthCheck { ready: 0, held, expected, moved: self.progress.moved(), time: now }
    }

    fn backoffs(&self) -> [&RetryBackoff; 3] {
        [&self.flow.publish_backoff, &self.flow.record_backoff, &self.checkpoints.backoff]
    }

    pub(crate) fn take_notices(&mut self) -> Vec<PassNotice> {
        std::mem::take(&mut self.outbox.notices)
    }

    /// The commands since the last call, and the time of the next step.
    pub(crate) fn take_commands(&mut self, now: Timestamp) -> (Vec<EngineCommand>, Option<Timestamp>) {
        self.meter.mark(self.progress.moved(), now);
        (std::mem::take(&mut self.outbox.commands), self.outbox.wake.take())
    }

    pub(crate) fn pass_state(&self) -> PassState {
        PassState {
            is_idle: self.phase == EnginePhase::Idle,
            is_moving: self.phase == EnginePhase::Moving,
            began: self.pass.began,
            ready: self.pass.ready,
            acknowledged: self.pass.counts.acked,
            waiting: self.flow.waiting.len() as u64,
            oldest_unfinished_copy: self.flow.kept.oldest_unfinished(),
        }
    }

    /// The numbers that a check of the target needs.
    pub(crate) fn run_depth(&self) -> RunDepth {
        let DepthCheck { held, expected, moved, .. } = self.depth_state(Timestamp::UNIX_EPOCH);
        let keeps_originals = self.flow.kept.expiry.is_some();
        RunDepth {
            moved: if keeps_originals {
                self.progress.confirmed + self.progress.counts.quarantined
            } else {
                moved
            },
            confirmed: self.progress.confirmed,
            tried: 0,
            held,
            // Without the lock, another replay may have moved messages.
            at_least: if self.has_lock { expected } else { 0 },
            keeps_originals: keeps_originals && self.flow.unsettled > 0,
        }
    }

    /// Why the broker, the audit trail or the store lets no message move.
    pub(crate) fn obstacle(&self, now: Timestamp) -> Option<&str> {
        let blocked = "the broker is blocking publishers: it is short of memory or disk";
        let mut failing = self.backoffs().into_iter().filter(|backoff| backoff.at > now);
        self.flow.is_blocked.then_some(blocked).or_else(|| failing.find_map(|backoff| backoff.why.as_deref()))
    }

    pub(crate) fn connection_problem(&self) -> Option<&str> {
        self.connection_problem.as_deref()
    }

    /// Whether it has ever opened the queue.
    pub(crate) fn has_connected(&self) -> bool {
        self.pass.number > 0
    }

    pub(crate) fn has_released_queue(&self) -> bool {
        self.phase == EnginePhase::Idle && !self.has_lock
    }

    pub(crate) fn fence(&self) -> Option<RunFence> {
        self.progress.fence
    }

    pub(crate) fn counts(&self) -> &Counts {
        &self.progress.counts
    }

    /// The published messages whose acknowledgement is not flushed yet.
    pub(crate) fn unsettled(&self) -> u64 {
        self.flow.unsettled
    }

    pub(crate) fn per_second(&self, now: Timestamp) -> f64 {
        self.meter.per_second(self.progress.moved(), now)
    }
}
