//! Compares the failures of a run with the messages that consumers have tried, and limits how far the run gets ahead.
//!
//! A replay gets no report that its messages fail: they come back to the queue. Every new dead letter is therefore a
//! possible failure, until a read has counted the run's own.
//!
//! The number of tried messages is only known to lie between the finished and the moved ones. The run pauses if its
//! failures are too many even for the higher number. It gets more than one sample ahead of its consumers only while
//! its failures are few even for the lower number.

use std::collections::VecDeque;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use crate::settings::RunGuard;

/// How long a successful sample lets the run get ahead. One outstanding sample keeps a slower consumer busy.
const TRUST_TIME: Duration = Duration::from_secs(120);

/// One count of the replayed queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DepthCheck {
    /// Messages ready.
    pub ready: u64,
    /// Messages that the run holds unacknowledged, counted before the request to the broker.
    pub held: u64,
    /// Messages expected in the queue if none had arrived: ready when this pass began, minus those acknowledged since.
    pub expected: u64,
    /// Messages moved by the run so far.
    pub moved: u64,
    /// The time of the count.
    pub time: Timestamp,
}

impl DepthCheck {
    /// The arrivals of this pass. Messages in transit to the run are missing, so the highest result is the best.
    pub(crate) fn arrivals(self) -> u64 {
        (self.ready + self.held).saturating_sub(self.expected)
    }
}

/// The totals of a run at one time. They only grow.
#[derive(Clone, Copy, Debug, Default)]
pub struct GuardCheck {
    pub moved: u64,
    /// `None` if the run waits for no evidence. Each moved message then counts as tried.
    pub finished: Option<u64>,
    /// The new dead letters, of any origin.
    pub arrived: u64,
    pub time: Timestamp,
}

impl GuardCheck {
    fn tried(self) -> u64 {
        self.finished.unwrap_or(self.moved)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailedSample {
    pub failed: u64,
    /// The last moved messages, among which they are.
    pub size: u64,
}

/// The first check that has shown a number of tried messages.
#[derive(Clone, Copy, Debug, Default)]
struct TriedMark {
    tried: u64,
    failed: u64,
    time: Timestamp,
    /// The time of the last check with that number.
    until: Timestamp,
}

#[derive(Clone, Debug, Default)]
pub struct ReplayGuard {
    /// Arrivals per second before the run.
    usual: f64,
    /// The messages that had moved before this replay guard began. Their success is no evidence.
    earlier: u64,
    last: GuardCheck,
    /// They span one sample.
    marks: VecDeque<TriedMark>,
    /// The state at the last count, or at the start.
    counted: TriedMark,
    arrived_at_count: u64,
    /// The number of moved messages and the time that must be reached before the next count. Otherwise a steady flow of
    /// other dead letters would leave the run no time to move.
    next_count: (u64, Timestamp),
    /// The tried messages that have made room for further ones.
    judged: u64,
    is_trusted: bool,
}

impl ReplayGuard {
    pub fn new(start: GuardCheck, usual: f64) -> Self {
        let mark = TriedMark { tried: start.tried(), failed: 0, time: start.time, until: start.time };
        Self {
            usual,
            earlier: start.moved,
            last: start,
            marks: [mark].into(),
            counted: mark,
            arrived_at_count: start.arrived,
            judged: mark.tried,
            ..Self::default()
        }
    }

    pub fn record_check(&mut self, check: GuardCheck, guard: &RunGuard) {
        self.last = check;
        let mark = self.current_mark();
        match self.marks.back_mut() {
            Some(last) if last.tried >= mark.tried => last.until = check.time,
            _ => self.marks.push_back(mark),
        }
        while self.marks.get(1).is_some_and(|second| second.tried + u64::from(guard.sample) <= mark.tried) {
            self.marks.pop_front();
        }
        self.update_window(guard);
    }

    pub fn arrived(&self) -> u64 {
        self.last.arrived
    }

    /// The number of moved messages up to which the run may go.
    pub fn permitted(&self, guard: &RunGuard) -> u64 {
        match self.is_trusted || self.last.finished.is_none() {
            true => u64::MAX,
            false => self.judged + u64::from(guard.sample),
        }
    }

    /// The messages that had moved before it began.
    pub fn earlier(&self) -> u64 {
        self.earlier
    }

    /// Whether consumers have finished some of its messages, and too few of those are known to have failed.
    pub fn has_seen_success(&self, finished: u64, guard: &RunGuard) -> bool {
        let tried = finished.saturating_sub(self.earlier);
        tried > 0 && !exceeds(self.counted.failed, guard.stop_on_return_percent, tried)
    }

    /// The sample that would fail if all new dead letters were the run's own.
    pub fn suspected(&self, guard: &RunGuard) -> Option<FailedSample> {
        let current = self.current_mark();
        self.marks.iter().chain([&self.counted]).find_map(|mark| {
            let size = self.last.moved.saturating_sub(mark.tried);
            let failed = self.failed_between(*mark, current, guard).min(size);
            fails_sample(failed, size, guard).then_some(FailedSample { failed, size })
        })
    }

    pub fn needs_count(&self, guard: &RunGuard) -> bool {
        let (moved, time) = self.next_count;
        let is_held = self.last.moved >= self.permitted(guard) && self.last.tried() > self.counted.tried;
        self.last.time >= time && (self.last.moved >= moved || is_held) && self.suspected(guard).is_some()
    }

    /// Takes the run's own returns since this replay guard began, or `None` if the read was incomplete. Returns the
    /// sample for which the run must pause.
    pub fn on_counted(
        &mut self,
        returned: Option<u64>,
        guard: &RunGuard,
        next_count: Timestamp,
    ) -> Option<FailedSample> {
        let previous = self.counted;
        let current = self.current_mark();
        let estimate = previous.failed + self.failed_between(previous, current, guard);
        // Another replay may have moved returns since the previous count.
        let failed = returned.unwrap_or(estimate).max(previous.failed);
        let suspected = self.suspected(guard).filter(|_| returned.is_none());
        self.marks.iter_mut().for_each(|mark| mark.failed = mark.failed.min(failed));
        self.counted = TriedMark { failed, ..current };
        self.arrived_at_count = self.last.arrived;
        let messages = if failed == previous.failed { guard.sample } else { guard.min_returns };
        self.next_count = (self.last.moved + u64::from(messages), next_count);
        self.update_window(guard);

        let size = self.last.moved.saturating_sub(previous.tried);
        let new = FailedSample { failed: (failed - previous.failed).min(size), size };
        suspected.or(self.suspected(guard)).or(fails_sample(new.failed, size, guard).then_some(new))
    }

    fn current_mark(&self) -> TriedMark {
        let failed = self.counted.failed + self.last.arrived.saturating_sub(self.arrived_at_count);
        TriedMark { tried: self.last.tried(), failed, time: self.last.time, until: self.last.time }
    }

    /// Slow failures could hide among the usual arrivals, so the first sample does not allow for them.
    fn failed_between(&self, first: TriedMark, last: TriedMark, guard: &RunGuard) -> u64 {
        let is_first_sample =
            self.last.finished.is_some() && self.judged < self.earlier + u64::from(guard.sample);
        let usual = if is_first_sample { 0.0 } else { self.usual };
        let uncounted_time = last.time.elapsed_since(first.time.max(self.counted.time));
        returned(last.failed.saturating_sub(first.failed), usual, uncounted_time)
    }

    fn update_window(&mut self, guard: &RunGuard) {
        let Some((&first, &last)) = self.marks.front().zip(self.marks.back()) else { return };
        let succeeds =
            !fails_sample(self.failed_between(first, last, guard), last.tried - first.tried, guard);
        if self.suspected(guard).is_none() && (succeeds || last.tried >= self.last.moved) {
            self.judged = last.tried;
        }
        self.is_trusted = succeeds
            && last.tried >= first.tried.max(self.earlier) + u64::from(guard.sample)
            && self.last.time <= first.until.plus(TRUST_TIME);
    }
}

fn fails_sample(failed: u64, size: u64, guard: &RunGuard) -> bool {
    are_too_many(failed, guard) && exceeds(failed, guard.stop_on_return_percent, size)
}

/// Whether this number of returns in the last sample trips the replay guard.
#[must_use]
pub fn are_too_many(returns: u64, guard: &RunGuard) -> bool {
    let is_enough = returns > 0 && returns >= u64::from(guard.min_returns);
    is_enough && exceeds(returns, guard.stop_on_return_percent, u64::from(guard.sample))
}

/// Arrivals that the usual rate does not explain.
#[must_use]
pub fn returned(arrived: u64, usual: f64, during: Duration) -> u64 {
    let expected = (usual * during.as_secs_f64()).ceil();
    // The cast saturates, and a rate is never negative.
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    arrived.saturating_sub(expected as u64)
}

/// Whether `returns` is at least `percent` percent of `of`.
#[must_use]
pub fn exceeds(returns: u64, percent: u32, of: u64) -> bool {
    returns.saturating_mul(100) >= u64::from(percent).saturating_mul(of)
}

#[cfg(test)]
mod tests;
