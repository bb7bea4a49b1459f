//! The rate of an adaptive replay. It doubles while messages fail no more often than before.
//!
//! If more fail, the next rounds run at a quarter of the rate. If that helps, the rate was *harmful*, and the replay
//! stays at half of it. If not, the messages fail at any rate, and the replay speeds up again.
//!
//! After an overload, early repeats run at half of the lowered limit. Even with a higher `pace`, a replay of recovery
//! without a ramp starts at a quarter of the default limit.

use std::time::Duration;

use super::tally::FailureTally;
use crate::settings::thresholds::{MAX_TESTS, RATE_FACTOR, TEST_MESSAGES, TICK, WINDOW};

#[derive(Clone, Copy, Debug)]
struct SuspectRate {
    per_second: u32,
    at_rate: FailureTally,
    before: FailureTally,
    /// The later rounds at lower rates.
    below: FailureTally,
}

impl SuspectRate {
    fn is_proven(&self) -> bool {
        self.at_rate.is_significantly_above(self.before + self.below)
    }

    /// A small replay ends before its failures are significant. They count if no message has failed at a lower rate.
    fn is_harmful(&self) -> bool {
        self.is_proven() || (self.before + self.below).failed == 0
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RoundPace {
    pub(super) per_second: u32,
    pub(super) length: Duration,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct AdaptiveRate {
    wanted: u32,
    /// The first rate, or that of the last full round with the usual failures.
    proven: u32,
    last: RoundPace,
    /// The rounds whose failures, such as poison, don't depend on the rate.
    usual: FailureTally,
    /// The last rounds, if they had too many failures to raise the rate and too few to lower it.
    doubtful: FailureTally,
    suspect: Option<SuspectRate>,
    pub(super) confirmed_harm: Option<u32>,
}

impl AdaptiveRate {
    pub(super) fn new(per_second: u32) -> Self {
        Self { wanted: per_second, proven: per_second, ..Self::default() }
    }

    /// A round at a new rate is short, so that it can do little harm.
    pub(super) fn next_round(&mut self, limit: u32) -> RoundPace {
        let too_high = self.suspect.map(|suspect| suspect.per_second).or(self.confirmed_harm);
        let per_second = self.wanted.min(limit).min(too_high.unwrap_or(u32::MAX) / RATE_FACTOR).max(1);
        let tried = if per_second == self.last.per_second { self.last.length } else { TICK };
        self.last = RoundPace { per_second, length: (tried * RATE_FACTOR).min(WINDOW) };
        self.last
    }

    /// Whether the last round was the first at its rate.
    pub(super) fn is_new(&self) -> bool {
        self.last.length == TICK * RATE_FACTOR
    }

    /// The lowest rate that has made messages fail.
    pub(super) fn harmful(&self) -> Option<u32> {
        self.suspect.filter(SuspectRate::is_harmful).map(|suspect| suspect.per_second).or(self.confirmed_harm)
    }

    /// Starts a new comparison, because the next messages have another share of poison.
    pub(super) fn forget_results(&mut self) {
        *self = Self { last: self.last, confirmed_harm: self.harmful(), ..Self::new(self.proven) };
    }

    /// Whether the last round suggests an overload.
    pub(super) fn is_overload(&self, result: FailureTally) -> bool {
        let recent = self.doubtful + result;
        let excess = (recent.share() - self.usual.share()) * recent.sent as f64;
        result.exceeds(self.usual) && excess.round() as u64 >= TEST_MESSAGES
    }

    pub(super) fn update(&mut self, result: FailureTally) {
        let rate = self.last.per_second;
        self.wanted = rate;
        if result.sent > 0 && self.check_suspect(result) {
            return;
        }
        if self.is_overload(result) {
            let at_rate = std::mem::take(&mut self.doubtful) + result;
            self.suspect = Some(SuspectRate {
                per_second: rate,
                at_rate,
                before: self.usual,
                below: FailureTally::default(),
            });
            let handled = (f64::from(rate) * (1.0 - at_rate.share())) as u32;
            self.wanted = handled.min(rate / RATE_FACTOR.pow(2));
        } else if result.exceeds(self.usual) {
            self.doubtful += result;
        } else {
            self.usual += std::mem::take(&mut self.doubtful) + result;
            self.wanted = rate.saturating_mul(RATE_FACTOR);
            if result.sent >= u64::from(rate) * self.last.length.as_secs() {
                self.proven = rate;
            }
        }
    }

    /// Compares a round with the suspect rate. Returns whether that has decided the next rate.
    fn check_suspect(&mut self, result: FailureTally) -> bool {
        let Some(suspect) = &mut self.suspect else { return false };
        if result.failed >= result.sent {
            // The dependency has collapsed, and is still down.
            suspect.at_rate += result;
            return true;
        }
        suspect.below += result;
        let SuspectRate { per_second, at_rate, before, below } = *suspect;
        let has_improved = result.share().min(below.share()) < at_rate.share() / 2.0;
        if below.sent < MAX_TESTS {
            return !has_improved;
        }
        if below.share() < before.share().midpoint(at_rate.share()) && suspect.is_proven() {
            self.confirmed_harm = Some(per_second);
            self.suspect = None;
        } else if !has_improved {
            self.usual = at_rate + below;
            self.suspect = None;
            self.wanted = per_second;
            return true;
        }
        false
    }
}
