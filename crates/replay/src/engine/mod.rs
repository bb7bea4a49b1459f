//! The state machine of a run: what to read, publish, record and acknowledge, and when.
//!
//! It receives events ([`EngineEvent`]) and returns commands ([`EngineCommand`]). It knows tags and counts, never the
//! content of a message. A run is a series of *passes*: each takes the lock, reads up to the fence, and ends without
//! unacknowledged messages, because the run is over, is paused, or has lost a connection.
//!
//! [`Engine`] owns the phase and connects the parts. No part knows the engine.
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
mod guard;
mod kept_originals;
mod leased;
mod ledger;
mod leftovers;
mod options;
mod outbox;
pub mod outcome;
mod pass;
mod phase;
mod prefetch;
mod progress;
mod queue_checks;
pub mod rate;
mod retry;

use std::time::Duration;

pub use event::{
    CommandNumber, EngineCommand, EngineEvent, MessageAction, ReturnCount, Setup, Tag, TargetQueueState,
};
pub use flow::CONFIRM_TIMEOUT;
pub use guard::MAX_SILENT_WAIT;
pub use options::{
    ConsumerEvidence, DrainedRead, EngineOptions, LeasedRun, PendingTest, ReadExtent, TargetObservation,
};

use self::checkpoints::Checkpoints;
use self::event::millis;
use self::flow::Flow;
use self::guard::{CountVerdict, GuardDemand, GuardStateMachine};
use self::leftovers::Leftovers;
use self::outbox::Outbox;
use self::outcome::{Activity, Counts, ReplayOutcome, RunEnd};
use self::pass::{ConsumerState, Pass};
use self::phase::{AfterPass, EnginePhase};
use self::progress::RunProgress;
use self::queue_checks::QueueChecks;
use self::rate::{RateLimit, RateMeter};
use self::retry::RetryBackoff;
use crate::exits::{RunDepth, TargetPermit};
use crate::results::replay_guard::DepthCheck;
use crate::settings::{ReplayControls, RunFence};

/// How long a run holds its messages while it waits for the target. Then it requeues them and releases the queue.
const MAX_HOLD_FOR_TARGET: Duration = Duration::from_secs(10);

/// One worker's part of a run.
#[derive(Debug)]
pub struct Engine {
    controls: ReplayControls,
    planned: Option<RunFence>,
    phase: EnginePhase,
    flags: EngineFlags,
    progress: RunProgress,
    pass: Pass,
    flow: Flow,
    leftovers: Leftovers,
    checkpoints: Checkpoints,
    checks: QueueChecks,
    options: EngineOptions,
    guard: GuardStateMachine,
    rate: RateLimit,
    meter: RateMeter,
    outbox: Outbox,
}

#[derive(Debug, Default)]
struct EngineFlags {
    is_stopping: bool,
    /// Why the queue is not open.
    connection_problem: Option<String>,
    has_lock: bool,
    /// Whether the next pass continues at the current step of the ramp.
    keeps_rate: bool,
    /// The observation for the next [`EngineEvent::QueuesChecked`].
    observation: Option<TargetObservation>,
    /// Why the target has ended the run.
    target_end: Option<String>,
    /// Since when only kept originals delay the end.
    ending_since: Option<Duration>,
}

impl Engine {
    /// An engine that begins with its first event. Times count from 1970.
    #[doc(hidden)]
    pub fn start(setup: Setup, options: EngineOptions, now: Duration) -> Self {
        let mut guard = GuardStateMachine::new(options.words());
        if let Some((planned, checkpoint)) = setup.planned.zip(setup.checkpoint.as_ref()) {
            guard.set_usual_arrivals(planned, checkpoint.fence);
        }
        if let Some(run) = options.extent.leased() {
            guard.use_leases(run, &setup.controls.guard);
        }
        if let Some(test) = options.pending_test {
            guard.restore_pause(test, now);
        }
        let mut progress = RunProgress::new(setup.limits, setup.checkpoint, now);
        progress.extent = options.extent;
        progress.planned = options.planned;
        progress.overlaps_consumers = !options.has_unbatched_acks && options.extent.leased().is_none();
        progress.requeued = progress.requeued.max(options.requeued);
        Self {
            rate: RateLimit::new(setup.controls.pace.clone(), now),
            controls: setup.controls,
            planned: setup.planned,
            phase: EnginePhase::Idle,
            flags: EngineFlags::default(),
            progress,
            pass: Pass::default(),
            flow: Flow::default(),
            leftovers: Leftovers::default(),
            checkpoints: Checkpoints::default(),
            checks: QueueChecks::default(),
            options,
            guard,
            meter: RateMeter::default(),
            outbox: Outbox::default(),
        }
    }

    /// Ends the wait of the replay guard, so that the next step begins the test.
    #[doc(hidden)]
    pub fn test_now(&mut self, now: Duration) {
        self.guard.test_now(now);
    }

    /// Attaches an observation to the next [`EngineEvent::QueuesChecked`].
    #[doc(hidden)]
    pub fn observe_target(&mut self, observation: TargetObservation) {
        self.flags.observation = Some(observation);
    }

    /// Publishes no further message before a new check of the target.
    #[doc(hidden)]
    pub fn revoke_permit(&mut self) {
        self.checks.permitted = 0;
        self.checks.discard_pending();
    }

    /// The numbers that a check of the target needs.
    #[doc(hidden)]
    pub fn run_depth(&self) -> RunDepth {
        let DepthCheck { held, expected, moved, .. } = self.depth_state(Duration::ZERO);
        let moved = match self.flow.kept.expiry {
            Some(_) => self.progress.confirmed + self.progress.counts.quarantined,
            None => moved,
        };
        // Without the lock, another replay may have moved messages.
        RunDepth {
            moved,
            confirmed: self.progress.confirmed,
            tried: 0,
            held,
            at_least: if self.flags.has_lock { expected } else { 0 },
            keeps_originals: self.flow.kept.expiry.is_some() && self.flow.unsettled > 0,
        }
    }

    /// When the next test begins, if the replay guard has paused the run.
    #[doc(hidden)]
    pub fn next_test(&self) -> Option<jiff::Timestamp> {
        jiff::Timestamp::UNIX_EPOCH.checked_add(self.guard.next_test()?).ok()
    }

    /// The moved messages that the replay guard has found among the dead letters.
    #[doc(hidden)]
    pub fn total_returned(&self) -> u64 {
        self.guard.total_returned
    }

    /// Whether this worker has ever opened the queue.
    #[doc(hidden)]
    pub fn has_connected(&self) -> bool {
        self.pass.number > 0
    }

    /// Handles a batch of events, and returns the commands that follow from them. `now` never decreases.
    pub fn step(
        &mut self,
        events: impl IntoIterator<Item = EngineEvent>,
        now: Duration,
    ) -> Vec<EngineCommand> {
        for event in events {
            self.handle(event, now);
        }
        self.outbox.wake = None;
        self.meter.mark(self.progress.moved(), now);
        if let Some(next) = self.interruption(now) {
            self.interrupt(next, now);
        }
        match self.phase {
            EnginePhase::Idle => self.wait_or_open(now),
            EnginePhase::Moving => self.move_messages(now),
            EnginePhase::Settling(..) => self.settle(now),
            EnginePhase::Opening
            | EnginePhase::Requeueing(..)
            | EnginePhase::Ending(..)
            | EnginePhase::Ended => {}
        }
        std::mem::take(&mut self.outbox.commands)
    }

    /// When to send an [`EngineEvent::Tick`] if no other event comes first.
    #[must_use]
    pub fn wake(&self) -> Option<Duration> {
        self.outbox.wake
    }

    /// Whether messages move, or why they don't.
    #[must_use]
    pub fn activity(&self, now: Duration) -> Activity {
        let blocked = "the broker is blocking publishers: it is short of memory or disk";
        let failing = self.backoffs().into_iter().filter(|backoff| backoff.at > now);
        let by_guard = self.guard.pause();
        let pause = (self.controls.pause.as_deref())
            .or(by_guard.as_deref())
            .or(self.flow.is_blocked.then_some(blocked))
            .or_else(|| failing.filter_map(|backoff| backoff.why.as_deref()).next())
            .or_else(|| self.checks.target_problem.as_ref().map(|(why, _)| why.as_str()))
            .or(self.flags.connection_problem.as_deref());
        match pause {
            Some(why) => Activity::Paused(why.to_owned()),
            None if self.guard.awaits_consumers(now) => {
                Activity::Paused(self.options.describe_wait_for_consumers())
            }
            None if self.guard.is_testing() => Activity::Canary,
            None => Activity::Running,
        }
    }

    /// Whether the run is paused without messages and without the lock.
    #[must_use]
    pub fn has_released_queue(&self) -> bool {
        self.phase == EnginePhase::Idle && !self.flags.has_lock
    }

    /// Whether the engine has received [`EngineEvent::Stop`].
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.flags.is_stopping
    }

    /// The end marker, once the first pass has begun.
    #[must_use]
    pub fn fence(&self) -> Option<RunFence> {
        self.progress.fence
    }

    /// The message counts so far.
    #[must_use]
    pub fn counts(&self) -> &Counts {
        &self.progress.counts
    }

    /// The current rate, in messages per second.
    #[must_use]
    pub fn per_second(&self, now: Duration) -> f64 {
        self.meter.per_second(self.progress.moved(), now)
    }

    fn handle(&mut self, event: EngineEvent, now: Duration) {
        let is_moving = self.phase == EnginePhase::Moving;
        let Self { flow, pass, progress, outbox, options, .. } = self;
        match event {
            EngineEvent::Opened { ready } => self.on_opened(ready, now),
            EngineEvent::OpenFailed(why) => self.flags.connection_problem = Some(why),
            EngineEvent::Read { tag, bytes, decision } if tag.pass == pass.number => {
                pass.last_read = now;
                let group = pass.groups.remove(&tag);
                let may_move =
                    is_moving && group.is_none_or(|group| self.guard.admit(group, &self.controls.guard));
                if pass.on_delivery((tag, bytes, decision), may_move, progress, outbox) {
                    flow.waiting.push_back(tag);
                    pass.groups.extend(group.map(|group| (tag, group)));
                }
            }
            EngineEvent::Cancelled => pass.on_cancelled(),
            EngineEvent::Confirmed(tag) => flow.on_confirmed(tag, pass, progress, now),
            EngineEvent::Unroutable(tag) => {
                flow.on_unroutable(tag, pass, outbox);
                progress.counts.unroutable = progress.counts.unroutable.max(pass.counts.unroutable);
            }
            EngineEvent::Refused(tag) => {
                if flow.on_refused(tag, pass, options, now) {
                    progress.counts.nacked += 1;
                    self.guard.on_refused();
                }
            }
            EngineEvent::Recorded(number) => flow.on_recorded(number, pass, now),
            EngineEvent::RecordFailed(number, why) => flow.on_record_failed(number, &why, now),
            EngineEvent::Flushed(number) => self.on_flushed(number, now),
            EngineEvent::Checkpointed(number) => self.on_checkpoint(number, Ok(()), now),
            EngineEvent::CheckpointFailed(number, why) => self.on_checkpoint(number, Err(why), now),
            EngineEvent::QueuesChecked { number, ready, target } => {
                self.on_queues_checked(number, ready, target, now)
            }
            EngineEvent::ReturnsCounted(number, count) => self.on_returns_counted(number, count, now),
            EngineEvent::Blocked => flow.is_blocked = true,
            EngineEvent::Unblocked => flow.on_unblocked(now),
            EngineEvent::Lost => self.on_connection_lost(now),
            EngineEvent::Failed(why) => {
                self.on_connection_lost(now);
                self.flags.connection_problem = None;
                if matches!(self.phase, EnginePhase::Idle | EnginePhase::Opening) {
                    self.end(AfterPass::End(ReplayOutcome::Failed(why)));
                }
            }
            EngineEvent::ControlsChanged(controls) => {
                if controls.pace != self.controls.pace {
                    self.rate.edit(controls.pace.clone(), now);
                }
                self.controls = controls;
            }
            EngineEvent::Stop => self.flags.is_stopping = true,
            EngineEvent::Read { .. } | EngineEvent::Tick => {}
        }
    }

    fn on_opened(&mut self, mut ready: u64, now: Duration) {
        self.flags.has_lock = true;
        self.flags.connection_problem = None;
        if self.phase != EnginePhase::Opening {
            return;
        }
        self.progress.counts.duplicates_possible += self.leftovers.settle(Some(ready));
        if self.progress.fence.is_none() {
            let start = RunFence { count: ready, time: millis(now) };
            let planned = self.planned.unwrap_or(start);
            self.guard.set_usual_arrivals(planned, start);
            let count = match self.progress.extent {
                ReadExtent::AtStart | ReadExtent::WholeQueue => ready,
                ReadExtent::AtPlan => ready.min(planned.count),
                ReadExtent::UntilDrained(_) => planned.count,
            };
            self.progress.fence = Some(RunFence { count, ..start });
        }
        if let Some(fence) = self.progress.fence.filter(|_| self.is_leased()) {
            // A late count may lack messages that the plan has seen.
            ready = ready.max(fence.count.saturating_sub(self.progress.moved()));
        }
        let since_last_pass = DepthCheck { ready, ..self.depth_state(now) };
        self.guard.begin_pass(
            self.has_connected().then_some(since_last_pass),
            self.progress.counts.replayed,
            now,
        );
        self.pass = self.pass.next(ready, &mut self.progress, now);
        self.flow.reset();
        self.checkpoints.backoff.reset();
        self.checks = QueueChecks::default();
        if !std::mem::take(&mut self.flags.keeps_rate) {
            self.rate.restart(now);
        }
        self.phase = EnginePhase::Moving;
        let window = self.read_window();
        self.pass.start(&self.progress, window, &mut self.outbox);
    }

    fn on_flushed(&mut self, number: CommandNumber, now: Duration) {
        if let Some(acked) = self.flow.on_flushed(number) {
            let RunProgress { counts, estimate, .. } = &mut self.progress;
            counts.replayed += acked.replayed;
            counts.quarantined += acked.quarantined;
            counts.beyond_fence += estimate.take_newer(acked.may_be_newer);
        } else if let EnginePhase::Requeueing(next, flush) = &self.phase
            && *flush == number
        {
            self.end_pass(next.clone(), now);
        }
    }

    /// The run ends even if its last checkpoint can't be saved.
    fn on_checkpoint(&mut self, number: CommandNumber, result: Result<(), String>, now: Duration) {
        self.checkpoints.on_answer(number, result, now);
        if let EnginePhase::Ending(end, last) = &self.phase
            && *last == number
        {
            self.outbox.push(EngineCommand::End(end.clone()));
            self.phase = EnginePhase::Ended;
        }
    }

    fn on_queues_checked(
        &mut self,
        number: CommandNumber,
        ready: u64,
        target: Option<TargetQueueState>,
        now: Duration,
    ) {
        let observation = self.flags.observation.take();
        let Some(check) = self.checks.on_answer(number, ready) else { return };
        let in_target = check.moved + self.flow.kept.count_confirmed_before(check.time);
        if let Some(observation) = &observation {
            self.guard.observe_target(observation);
            self.check_expiry(observation, target, check.time, now);
        }
        let permit = observation.map_or(TargetPermit::Allows(u64::MAX), |observation| observation.permit);
        if let TargetPermit::End(why) = &permit {
            self.flags.target_end = Some(why.clone());
        }
        self.checks.check_target(target, &self.controls.guard, permit, &self.options, in_target, now);
        // No consumer gets the messages that were replayed too often.
        let check =
            DepthCheck { moved: check.moved.saturating_sub(self.progress.counts.quarantined), ..check };
        if self.is_leased() {
            return self.on_depth_estimated(check, now);
        }
        if self.checks.is_queue_drained(ready, self.pass.counts.received, now) {
            self.pass.cancel(&mut self.outbox);
        }
        if self.phase == EnginePhase::Idle {
            self.guard.watch(check, &self.pass, &self.controls.guard, now);
        } else if self.phase == EnginePhase::Moving && self.guard.trips(check, &self.controls.guard) {
            self.begin_settling(AfterPass::Idle, now);
        }
    }

    fn on_returns_counted(&mut self, number: CommandNumber, count: ReturnCount, now: Duration) {
        if self.phase != EnginePhase::Idle {
            return;
        }
        let verdict = self.guard.on_counted(
            (number, count),
            self.progress.counts.replayed,
            &self.pass,
            &self.controls.guard,
            now,
        );
        self.apply_verdict(verdict);
    }

    fn apply_verdict(&mut self, verdict: Option<CountVerdict>) {
        match verdict {
            Some(CountVerdict::FalseAlarm) => self.flags.keeps_rate = true,
            Some(CountVerdict::Stop(why)) => self.end(AfterPass::End(ReplayOutcome::Stopped(why))),
            None => {}
        }
    }

    /// Renews later passes before this timeout, which was not visible at the start.
    #[doc(hidden)]
    pub fn set_consumer_timeout(&mut self, timeout: Duration) {
        self.progress.limits.consumer_timeout = Some(timeout);
    }

    /// The messages of the pending flush are still in the queue. [`EngineEvent::Failed`] must follow.
    #[doc(hidden)]
    pub fn on_flush_refused(&mut self) {
        self.flow.on_flush_refused();
    }

    /// The broker has requeued all unacknowledged messages. Unsettled ones may be in the target as well.
    fn on_connection_lost(&mut self, now: Duration) {
        self.flags.has_lock = false;
        self.checks = QueueChecks::default();
        self.guard.on_connection_lost(now);
        let next = match &self.phase {
            EnginePhase::Moving | EnginePhase::Settling(AfterPass::Finish, _) => AfterPass::Idle,
            EnginePhase::Settling(next, _) | EnginePhase::Requeueing(next, _) => next.clone(),
            EnginePhase::Idle | EnginePhase::Opening | EnginePhase::Ending(..) | EnginePhase::Ended => return,
        };
        self.flags.connection_problem =
            Some("the connection to the broker was lost: connecting again".to_owned());
        self.progress.counts.duplicates_possible += self.flow.unsettled;
        let unflushed = self.flow.reset();
        self.leftovers.on_connection_lost(self.depth_state(now).expected + unflushed.total());
        self.progress.counts.beyond_fence += self.progress.estimate.take_newer(unflushed.may_be_newer);
        self.pass.on_connection_lost(unflushed.total(), &mut self.progress);
        self.checkpoints.revoke();
        self.checkpoints.backoff.reset();
        self.phase = EnginePhase::Idle;
        if next != AfterPass::Idle {
            self.end(next);
        }
    }

    /// What a cancellation, a stop, a pause or a time limit requires.
    fn interruption(&mut self, now: Duration) -> Option<AfterPass> {
        if self.controls.cancel {
            return Some(AfterPass::End(ReplayOutcome::Cancelled));
        }
        if self.flags.is_stopping {
            return Some(AfterPass::HandOver);
        }
        if let Some(why) = &self.flags.target_end {
            return Some(AfterPass::End(ReplayOutcome::Stopped(why.clone())));
        }
        if self.outbox.is_due(self.progress.deadline(), now) {
            return Some(AfterPass::End(ReplayOutcome::DeadlineExceeded));
        }
        if self.controls.pause.is_some() {
            return Some(AfterPass::Idle);
        }
        if self.phase != EnginePhase::Moving {
            return None;
        }
        let target_problem = self.checks.target_problem.as_ref();
        if target_problem.is_some_and(|(_, since)| self.outbox.is_due(*since + MAX_HOLD_FOR_TARGET, now)) {
            return Some(AfterPass::Idle);
        }
        // The broker closes a channel at the consumer timeout. Half of the time is left for settling.
        let timeout = self.progress.limits.consumer_timeout?;
        self.outbox.is_due(self.pass.began + timeout / 2, now).then(|| self.renew_pass())
    }

    fn interrupt(&mut self, next: AfterPass, now: Duration) {
        match &mut self.phase {
            EnginePhase::Moving => self.begin_settling(next, now),
            EnginePhase::Settling(planned, _) | EnginePhase::Requeueing(planned, _)
                if next != AfterPass::Idle && !matches!(planned, AfterPass::End(_)) =>
            {
                *planned = next;
            }
            EnginePhase::Opening if next == AfterPass::Idle => self.phase = EnginePhase::Idle,
            EnginePhase::Idle | EnginePhase::Opening if next != AfterPass::Idle => self.end(next),
            _ => {}
        }
    }

    /// The step after a pass that has run out of time or memory. If only unroutable messages have used it up, the next
    /// pass would end the same way.
    fn renew_pass(&mut self) -> AfterPass {
        if self.pass.counts.acked == 0 && self.pass.counts.unroutable > 0 {
            return AfterPass::End(ReplayOutcome::Unroutable);
        }
        self.flags.keeps_rate = true;
        AfterPass::Idle
    }

    fn wait_or_open(&mut self, now: Duration) {
        if self.controls.pause.is_some() {
            if !self.guard.is_scanning() {
                self.guard.on_suspended(now);
                self.unlock();
            }
            return;
        }
        match self.guard.advance(&self.controls.guard, &mut self.outbox, now) {
            GuardDemand::Count => self.flags.has_lock = true,
            GuardDemand::Watch => {
                if self.guard.awaits_consumers(now) {
                    self.unlock();
                }
                self.check_queues(now);
            }
            GuardDemand::Wait => self.unlock(),
            GuardDemand::Move if self.checks.target_problem.is_some() => {
                self.unlock();
                self.check_queues(now);
            }
            GuardDemand::Move => {
                self.phase = EnginePhase::Opening;
                let expected = self.progress.estimate.without_uncounted(self.progress.remaining());
                self.outbox.push(EngineCommand::Open { expected });
            }
        }
    }

    fn unlock(&mut self) {
        if std::mem::take(&mut self.flags.has_lock) {
            self.outbox.push(EngineCommand::Unlock);
        }
    }

    fn move_messages(&mut self, now: Duration) {
        self.check_queues(now);
        self.advance_flow(now);
        while self.may_publish(now) {
            self.begin_next_group();
            self.flow.publish_next(&mut self.pass, &mut self.outbox, now);
            self.checkpoints.on_publish();
            self.guard.on_publish();
            self.progress.started.get_or_insert_with(|| millis(now));
        }
        // No confirm follows a discard.
        self.flow.record(self.controls.pace.window, &mut self.outbox, now);
        self.pass.awaits_returns = self.can_pause_for_returns();
        if self.pass.is_drained(self.flow.waiting.is_empty() && self.flow.is_settled()) {
            self.pass.cancel(&mut self.outbox);
        }
        let window = self.read_window();
        self.pass.advance_consumer(false, &self.progress, window, &mut self.outbox);
        let is_held = !self.flow.waiting.is_empty() && !self.has_evidence();
        if let Some(next) = self.reason_to_end_pass() {
            self.begin_settling(next, now);
        } else if self.guard.has_held_too_long(is_held, now) {
            self.begin_settling(AfterPass::Idle, now);
        }
    }

    fn depth_state(&self, now: Duration) -> DepthCheck {
        let held = self.pass.ledger.unacked();
        let expected = self.pass.ready.saturating_sub(self.pass.counts.acked);
        DepthCheck { ready: 0, held, expected, moved: self.progress.moved(), time: now }
    }

    fn check_queues(&mut self, now: Duration) {
        let awaits_permit =
            self.phase == EnginePhase::Moving && !self.flow.waiting.is_empty() && !self.has_permit();
        let is_urgent = awaits_permit || self.flow.kept.has_ready_copies();
        let state = self.depth_state(now);
        self.checks.check_periodically(state, self.rate.between_batches(), is_urgent, &mut self.outbox);
    }

    fn has_permit(&self) -> bool {
        !self.options.needs_permit || self.progress.moved() + self.flow.unsettled < self.checks.permitted
    }

    /// Whether the results of the moved messages permit another one.
    fn has_evidence(&self) -> bool {
        self.progress.counts.replayed + self.flow.unsettled < self.guard.permitted(&self.controls.guard)
    }

    fn advance_flow(&mut self, now: Duration) {
        let timed_out = self.flow.time_out(&mut self.pass, &mut self.outbox, now);
        if timed_out > 0 {
            self.progress.counts.duplicates_possible += timed_out;
            self.checkpoints.revoke();
        }
        self.flow.record(self.controls.pace.window, &mut self.outbox, now);
        self.flow.acknowledge(
            self.controls.pace.window,
            &self.options,
            &mut self.pass,
            &mut self.outbox,
            now,
        );
    }

    fn backoffs(&self) -> [&RetryBackoff; 3] {
        [&self.flow.publish_backoff, &self.flow.record_backoff, &self.checkpoints.backoff]
    }

    /// Restarts the time limits for confirms, unless the run must end soon.
    #[doc(hidden)]
    pub fn extend_timeouts(&mut self, now: Duration) {
        match &mut self.phase {
            EnginePhase::Settling(AfterPass::HandOver | AfterPass::End(ReplayOutcome::Cancelled), _) => {
                return;
            }
            EnginePhase::Settling(_, until) => *until = now + CONFIRM_TIMEOUT,
            _ => {}
        }
        self.flow.on_unblocked(now);
    }

    /// Whether the next message may be published now. If so, it is counted against the rate limit.
    fn may_publish(&mut self, now: Duration) -> bool {
        let backoff = self.backoffs().into_iter().map(|backoff| backoff.at).max().unwrap_or_default();
        let is_possible = self.outbox.is_due(backoff, now)
            && !self.flow.is_blocked
            && self.checks.target_problem.is_none()
            && self.has_permit()
            && self.has_evidence()
            && !self.flow.kept.is_batch_complete(now)
            && !self.flow.waiting.is_empty()
            && self.flow.unsettled < self.checkpoints.window(&self.controls.pace)
            && !self.progress.is_limit_reached(self.flow.unsettled)
            && !self.guard.is_test_sent();
        if !is_possible {
            return false;
        }
        if self.rate.between_batches() {
            let state = self.depth_state(now);
            let lasts = self.rate.batch_lasts(now);
            let may_begin = self.outbox.is_due(self.rate.due(now), now)
                && self.checks.permit_batch(state, lasts, &mut self.outbox)
                && self.has_checkpoint(now);
            if !may_begin {
                return false;
            }
            if self.rate.open_batch(now) {
                self.checks.on_batch_start();
            }
        } else if !self.has_checkpoint(now) {
            return false;
        }
        let has_turn = self.rate.take(now);
        if !has_turn {
            self.outbox.wake_at(self.rate.due(now));
        }
        has_turn
    }

    fn has_checkpoint(&mut self, now: Duration) -> bool {
        self.checkpoints.permit_publish(
            &self.progress,
            &self.controls.pace,
            self.flow.unsettled,
            &mut self.outbox,
            now,
        )
    }

    fn reason_to_end_pass(&mut self) -> Option<AfterPass> {
        if self.pass.counts.unroutable >= u64::from(self.controls.guard.max_unroutable.max(1)) {
            return Some(AfterPass::End(ReplayOutcome::Unroutable));
        }
        let is_read = self.pass.is_read() && self.flow.waiting.is_empty();
        if self.flow.unsettled > 0 {
            None
        } else if self.guard.is_test_sent() && !self.has_moved_all_leased(is_read) {
            Some(AfterPass::Idle)
        } else if self.progress.is_limit_reached(0) {
            Some(AfterPass::Finish)
        } else if is_read && self.pass.is_out_of_memory {
            Some(self.renew_pass())
        } else if is_read && self.guard.complete_groups() {
            Some(AfterPass::Idle)
        } else {
            is_read.then_some(AfterPass::Finish)
        }
    }

    fn begin_settling(&mut self, next: AfterPass, now: Duration) {
        self.phase = EnginePhase::Settling(next, now + CONFIRM_TIMEOUT);
        self.settle(now);
    }

    /// Waits for the messages in flight, then requeues the held ones. At the time limit it closes the connections
    /// instead, which can duplicate the messages in flight.
    fn settle(&mut self, now: Duration) {
        self.flow.hold_waiting(&mut self.pass, &mut self.outbox);
        self.wait_for_copies(now);
        self.advance_flow(now);
        let window = self.controls.pace.window;
        self.pass.advance_consumer(self.flow.is_settled(), &self.progress, window, &mut self.outbox);
        if self.pass.consumer.state == ConsumerState::Active || !self.flow.kept.is_empty() {
            self.check_queues(now);
        }
        let EnginePhase::Settling(next, until) = self.phase.clone() else { return };
        if self.pass.consumer.state == ConsumerState::Cancelled && self.flow.is_settled() {
            let mut requeues = self.pass.ledger.requeue_commands();
            if requeues.is_empty() && self.leftovers.unproven > 0 {
                // The session proves its acknowledgements when it closes a channel.
                requeues.push(EngineCommand::Requeue { channel: 0, messages: 0 });
            }
            if requeues.is_empty() {
                return self.end_pass(next, now);
            }
            self.outbox.commands.extend(requeues);
            self.phase = EnginePhase::Requeueing(next, self.outbox.request(EngineCommand::Flush));
        } else if self.outbox.is_due(until.max(self.pass.last_read + CONFIRM_TIMEOUT), now) {
            self.outbox.push(EngineCommand::Close);
            self.on_connection_lost(now);
            // The next step opens the connections again, or releases the lock.
            self.outbox.wake_at(now + Duration::from_millis(1));
        }
    }

    fn end_pass(&mut self, next: AfterPass, now: Duration) {
        self.pass.on_requeued(&mut self.progress);
        if next != AfterPass::Idle {
            return self.end(next);
        }
        self.phase = EnginePhase::Idle;
        self.checks.discard_pending();
        self.guard.end_pass(&self.controls.guard, now);
        self.checkpoints.save_settled(&self.progress, &mut self.outbox);
        self.wait_or_open(now);
    }

    /// Ends this worker's part, after a last checkpoint.
    fn end(&mut self, next: AfterPass) {
        self.progress.counts.duplicates_possible += self.leftovers.settle(None);
        let end = match next {
            AfterPass::HandOver => RunEnd::Interrupted,
            AfterPass::End(outcome) => RunEnd::Finished(outcome),
            AfterPass::Finish | AfterPass::Idle => {
                let is_limit_reached = self.progress.is_limit_reached(self.flow.unsettled);
                RunEnd::Finished(self.pass.finish(is_limit_reached, &mut self.progress))
            }
        };
        self.phase = match self.checkpoints.save_settled(&self.progress, &mut self.outbox) {
            Some(number) => EnginePhase::Ending(end, number),
            None => {
                self.outbox.push(EngineCommand::End(end));
                EnginePhase::Ended
            }
        };
    }
}
