//! The rate limit of a run: a token bucket that fills at the pace's rate, in batches with
//! pauses between them.
//!
//! Over a minute without pauses the rate is kept within 3 %, because the tokens that a late timer missed stay in the
//! bucket. The bucket holds at most a batch, and at most a tenth of a second, so that nothing bursts after a wait; two
//! milliseconds' worth always fit, because timers have a resolution of one millisecond.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use crate::settings::RunPace;

/// The maximum capacity of the bucket, in seconds of the rate.
const MOST: f64 = 0.1;
/// The minimum capacity of the bucket, in seconds of the rate. Timers have a resolution of one millisecond.
const LEAST: f64 = 0.002;
/// One token, with a tolerance for floating-point errors.
const TOKEN: f64 = 1.0 - 1e-6;

/// The rate limit of one run. All times must come from the same clock.
#[derive(Clone, Debug)]
pub struct RateLimit {
    pace: RunPace,
    tokens: f64,
    filled: Timestamp,
    started: Timestamp,
    left: u32,
    resume: Timestamp,
}

impl RateLimit {
    /// Starts at `now`, with the ramp's first step and a token for one message. The first batch is not open yet.
    #[must_use]
    pub fn new(pace: RunPace, now: Timestamp) -> Self {
        Self { pace, tokens: 1.0, filled: now, started: now, left: 0, resume: now }
    }

    /// Restarts at the ramp's first step, after a time in which nothing moved.
    pub fn restart(&mut self, now: Timestamp) {
        *self = Self { resume: self.resume.max(now), ..Self::new(self.pace.clone(), now) };
    }

    /// Changes the pace. The current batch ends, and the ramp's clock keeps running.
    pub fn edit(&mut self, pace: RunPace, now: Timestamp) {
        self.fill(now);
        self.pace = pace;
        self.tokens = self.tokens.min(self.most(now));
        self.left = 0;
        self.resume = now;
        // A pause has moved it into the future.
        self.filled = now;
    }

    /// The pace in use.
    #[must_use]
    pub fn pace(&self) -> &RunPace {
        &self.pace
    }

    /// Messages per second that the ramp allows at `now`.
    #[must_use]
    pub fn per_second(&self, now: Timestamp) -> f64 {
        self.pace.per_second_after(now.elapsed_since(self.started))
    }

    /// Whether the next message is the first of a batch that is not open yet.
    #[must_use]
    pub fn between_batches(&self) -> bool {
        self.left == 0
    }

    /// How long a batch takes at the current rate.
    #[must_use]
    pub fn batch_lasts(&self, now: Timestamp) -> Duration {
        Duration::from_secs_f64(f64::from(self.pace.batch) / self.per_second(now))
    }

    /// Opens the next batch, once the pause is over; returns whether one is open.
    pub fn open_batch(&mut self, now: Timestamp) -> bool {
        if self.left == 0 && now >= self.resume {
            self.left = self.pace.batch.max(1);
        }
        self.left > 0
    }

    /// Takes the token for one message. Returns false if there is none, or no batch is open.
    pub fn take(&mut self, now: Timestamp) -> bool {
        self.fill(now);
        if self.left == 0 || self.tokens < TOKEN {
            return false;
        }
        self.tokens -= 1.0;
        self.left -= 1;
        if self.left == 0 && !self.pace.pause.is_zero() {
            self.resume = now.plus(self.pace.pause);
            // A pause earns no tokens.
            self.tokens = 0.0;
            self.filled = self.resume;
        }
        true
    }

    /// When the next message is due at the earliest.
    #[must_use]
    pub fn due(&self, now: Timestamp) -> Timestamp {
        if self.left == 0 && now < self.resume {
            return self.resume;
        }
        let missing = TOKEN - self.tokens;
        if missing <= 0.0 {
            return now;
        }
        // A nanosecond more, so that rounding down never wakes too early.
        self.filled.plus(Duration::from_secs_f64(missing / self.per_second(now)) + Duration::from_nanos(1))
    }

    fn most(&self, now: Timestamp) -> f64 {
        let rate = self.per_second(now);
        // With room for just one token, a slow run would never make up for a late timer.
        let at_least = 1.0 + (rate * MOST).min(0.9);
        f64::from(self.pace.batch).min(rate * MOST).max(rate * LEAST).max(at_least)
    }

    fn fill(&mut self, now: Timestamp) {
        if now > self.filled {
            let passed = now.elapsed_since(self.filled).as_secs_f64();
            self.tokens = (self.tokens + passed * self.per_second(now)).min(self.most(now));
            self.filled = now;
        }
    }
}

/// Measures how many messages per second moved over the last ten seconds.
#[derive(Clone, Debug, Default)]
pub struct RateMeter {
    // At most one sample per second: the time, and the number of messages moved by then.
    marks: std::collections::VecDeque<(Timestamp, u64)>,
}

impl RateMeter {
    /// Records the number of messages moved so far.
    pub fn mark(&mut self, moved: u64, now: Timestamp) {
        let last = self.marks.back().map(|(time, _)| *time);
        if last.is_none_or(|last| now.elapsed_since(last) >= Duration::from_secs(1)) {
            self.marks.push_back((now, moved));
        }
        while self.marks.len() > 11 {
            self.marks.pop_front();
        }
    }

    /// The current rate, in messages per second.
    #[must_use]
    pub fn per_second(&self, moved: u64, now: Timestamp) -> f64 {
        let old = now.minus(Duration::from_secs(10));
        let Some((time, before)) = self.marks.iter().find(|(time, _)| *time >= old) else { return 0.0 };
        let passed = now.elapsed_since(*time).as_secs_f64();
        // The cast loses precision only for counts that no queue reaches.
        #[allow(clippy::cast_precision_loss)]
        let moved = moved.saturating_sub(*before) as f64;
        if passed > 0.0 { moved / passed } else { 0.0 }
    }
}

#[cfg(test)]
mod tests;
