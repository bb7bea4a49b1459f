//! The state machine of a run: what to read, publish, record and settle, and when.
//!
//! It receives events ([`EngineEvent`]) and returns commands ([`EngineCommand`]); it knows tags, outcomes
//! and counts, never a message. A run is a series of *passes*: each opens the origin queue, reads
//! up to the fence, and ends with nothing unacknowledged, because the run is over, is held, or
//! lost a connection.
//!
//! Guarantees, whatever the order of events:
//! - a message is acknowledged only after its clean confirm and its record;
//! - at most `window` messages are published and not surely settled, so that a crash doubles
//!   at most so many, and `duplicates_possible` counts them;
//! - what was not acknowledged is returned ascending, once the consumer is cancelled. Each
//!   consumer has a channel of its own, which is what the broker returns in one piece;
//! - what a crash leaves unknown is at most what the last checkpoint allowed: a batch, or two
//!   seconds' worth where batches are shorter. So far may the next worker read beyond the
//!   fence, and `beyond_fence` is at least what it moved there.

mod canary;
mod checkpoints;
mod event;
mod fence_estimate;
mod flow;
mod ledger;
mod pass;
mod phase;
mod prefetch;
mod queue_checks;
mod retry;
mod returns;

pub use event::{
    CommandNumber, Counted, EngineCommand, EngineEvent, PublishOutcome, Setup, Tag, TargetQueueState,
};

use std::time::Duration;

use self::canary::CanaryTest;
use self::checkpoints::Checkpoints;
use self::fence_estimate::FenceEstimate;
use self::flow::Flow;
use self::ledger::Ledger;
use self::pass::Pass;
use self::phase::EnginePhase;
use self::queue_checks::QueueChecks;
use self::returns::Returns;
use super::breaker::CircuitBreaker;
use super::outcome::{Activity, Checkpoint, Counts};
use super::rate::{RateLimit, RateMeter};
use super::run::{Limits, ReplayControls, RunFence};

/// How long a confirm may take, and how long a pass may take to settle.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// One run, or one worker's part of it.
#[derive(Debug)]
pub struct Engine {
    limits: Limits,
    orders: ReplayControls,
    planned: Option<RunFence>,
    fence: Option<RunFence>,
    counts: Counts,
    /// When the first message moved, in milliseconds since 1970.
    started: Option<u64>,
    /// When this worker began.
    began: Duration,
    fence_estimate: FenceEstimate,
    /// Whether this worker continues a run, and has found no message from before the fence so far.
    may_be_purged: bool,
    /// Messages that the pass before returned: they are served first.
    back: u64,
    phase: EnginePhase,
    stop: bool,
    /// Whether the connection was lost and is not open again.
    reconnects: bool,
    /// Whether the next pass continues with the one before, as nothing but time ended that.
    renews: bool,
    pass: Pass,
    ledger: Ledger,
    flow: Flow,
    checkpoints: Checkpoints,
    rate: RateLimit,
    meter: RateMeter,
    breaker: CircuitBreaker,
    queue_checks: QueueChecks,
    canary: CanaryTest,
    /// Tests that failed in a row.
    failed_tests: u32,
    returns: Returns,
    orders_given: u64,
    wake: Option<Duration>,
    out: Vec<EngineCommand>,
}

impl Engine {
    /// A run that has not begun: the first event sets it going. Times count from 1970.
    #[must_use]
    pub fn new(setup: Setup, now: Duration) -> Self {
        let rate = RateLimit::new(setup.orders.pace.clone(), now);
        let mut engine = Self {
            limits: setup.limits,
            orders: setup.orders,
            planned: setup.planned,
            fence: None,
            counts: Counts::default(),
            started: None,
            began: now,
            fence_estimate: FenceEstimate::default(),
            may_be_purged: false,
            back: 0,
            phase: EnginePhase::Closed { opening: false },
            stop: false,
            reconnects: false,
            renews: false,
            pass: Pass::default(),
            ledger: Ledger::default(),
            flow: Flow::default(),
            checkpoints: Checkpoints::default(),
            rate,
            meter: RateMeter::default(),
            breaker: CircuitBreaker::new(0.0),
            queue_checks: QueueChecks::default(),
            canary: CanaryTest::None,
            failed_tests: 0,
            returns: Returns::default(),
            orders_given: 0,
            wake: None,
            out: Vec::new(),
        };
        if let Some(checkpoint) = setup.checkpoint {
            engine.resume(checkpoint);
        }
        engine
    }

    fn resume(&mut self, checkpoint: Checkpoint) {
        self.set_fence(checkpoint.fence);
        self.counts = checkpoint.counts;
        self.back = self.counts.examined.saturating_sub(self.moved());
        self.counts.duplicates_possible += checkpoint.in_flight;
        self.started = checkpoint.started;
        self.may_be_purged = true;
        self.fence_estimate = FenceEstimate::after_crash(checkpoint.under_way);
    }

    fn set_fence(&mut self, fence: RunFence) {
        self.fence = Some(fence);
        let usual = self.planned.map_or(0.0, |planned| arrivals_per_second(planned, fence));
        self.breaker = CircuitBreaker::new(usual);
    }

    /// Handles a batch of events, and produces the commands for them. `now` never decreases.
    pub fn step(
        &mut self,
        events: impl IntoIterator<Item = EngineEvent>,
        now: Duration,
    ) -> Vec<EngineCommand> {
        for event in events {
            self.apply(event, now);
        }
        self.advance(now);
        std::mem::take(&mut self.out)
    }

    /// When to send a [`EngineEvent::Tick`] if nothing happens before.
    #[must_use]
    pub fn wake(&self) -> Option<Duration> {
        self.wake
    }

    /// What the run does at present.
    #[must_use]
    pub fn activity(&self, now: Duration) -> Activity {
        if let Some(why) = &self.orders.hold {
            return Activity::Paused(why.clone());
        }
        if let Some(why) = self.canary.pause() {
            return Activity::Paused(why.to_owned());
        }
        if let Some(why) = self.obstacle(now) {
            return Activity::Paused(why);
        }
        if self.reconnects {
            return Activity::Paused("the connection to the broker was lost: connecting again".to_owned());
        }
        if self.canary == CanaryTest::None { Activity::Running } else { Activity::Canary }
    }

    /// Whether the worker was ordered to stop.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.stop
    }

    /// Where reading stops, once that is known.
    #[must_use]
    pub fn fence(&self) -> Option<RunFence> {
        self.fence
    }

    /// The numbers so far.
    #[must_use]
    pub fn counts(&self) -> &Counts {
        &self.counts
    }

    /// Messages per second at present.
    #[must_use]
    pub fn per_second(&self, now: Duration) -> f64 {
        self.meter.per_second(self.moved(), now)
    }

    /// Messages that surely left the origin queue.
    fn moved(&self) -> u64 {
        self.counts.replayed + self.counts.quarantined
    }

    fn apply(&mut self, event: EngineEvent, now: Duration) {
        match event {
            EngineEvent::Opened { ready } => self.opened(ready, now),
            EngineEvent::Read { tag, bytes, decision } => self.read(tag, bytes, decision, now),
            EngineEvent::Cancelled => self.pass.cancelled(),
            EngineEvent::Confirmed(tag) => self.confirmed(tag),
            EngineEvent::Returned(tag) => self.returned(tag),
            EngineEvent::Refused(tag) => self.refused(tag, now),
            EngineEvent::Recorded(order) => self.recorded(order, now),
            EngineEvent::RecordFailed(order, why) => self.record_failed(order, &why, now),
            EngineEvent::Flushed(order) => self.flushed(order, now),
            EngineEvent::Checkpointed(order) => self.checkpointed(order),
            EngineEvent::CheckpointFailed(order, why) => self.checkpoint_failed(order, &why, now),
            EngineEvent::QueuesChecked { order, ready, target } => {
                self.on_queues_checked(order, ready, target, now)
            }
            EngineEvent::ReturnsCounted(order, returned) => self.returns_counted(order, returned, now),
            EngineEvent::Blocked => self.flow.blocked = true,
            EngineEvent::Unblocked => self.unblocked(now),
            EngineEvent::Lost => self.lost(now),
            EngineEvent::Failed(why) => self.failed(why, now),
            EngineEvent::Ordered(orders) => self.ordered(orders, now),
            EngineEvent::Stop => self.stop = true,
            EngineEvent::Tick => {}
        }
    }

    fn advance(&mut self, now: Duration) {
        self.wake = None;
        self.meter.mark(self.moved(), now);
        self.interrupt(now);
        match self.phase {
            EnginePhase::Closed { .. } | EnginePhase::Resting => self.rest_or_open(now),
            EnginePhase::Moving => {
                self.check_queues_each_second(now);
                self.advance_in_flight(now);
                self.publish(now);
                self.read_on();
                self.end_pass(now);
            }
            EnginePhase::Settling(..) => self.finish_in_flight(now),
            EnginePhase::Returning(..) | EnginePhase::Parting(..) | EnginePhase::Over => {}
        }
    }

    fn ordered(&mut self, orders: ReplayControls, now: Duration) {
        if orders.pace != self.orders.pace {
            self.rate.edit(orders.pace.clone(), now);
        }
        self.orders = orders;
    }

    fn next_order(&mut self) -> CommandNumber {
        self.orders_given += 1;
        CommandNumber(self.orders_given)
    }

    fn wake_at(&mut self, at: Duration) {
        self.wake = Some(self.wake.map_or(at, |wake| wake.min(at)));
    }

    /// When the run must end.
    fn deadline(&self) -> Duration {
        let from = self.started.map_or(self.began, Duration::from_millis);
        from.saturating_add(self.limits.deadline)
    }
}

/// How many messages arrive per second anyhow, by two counts before anything moved.
fn arrivals_per_second(planned: RunFence, fence: RunFence) -> f64 {
    let arrived = fence.count.saturating_sub(planned.count);
    let millis = fence.time.saturating_sub(planned.time);
    if millis == 0 {
        return 0.0;
    }
    // Lossy for counts that no queue ever reaches.
    #[allow(clippy::cast_precision_loss)]
    let rate = arrived as f64 * 1_000.0 / millis as f64;
    rate
}
