//! Notices that live messages begin to fail during a replay, by the dead letters that arrive between its reads.

use std::time::Duration;

use crate::settings::thresholds::RATE_FACTOR;

#[derive(Clone, Copy, Debug, Default)]
struct OtherDeadLetters {
    count: u64,
    time: Duration,
}

#[derive(Debug, Default)]
pub(super) struct LiveFailures {
    before_replay: Option<OtherDeadLetters>,
    /// The arrivals per second during the first two rounds, which are below the rate limit.
    usual_rate: Option<f64>,
    rounds: u64,
    before_round: OtherDeadLetters,
    current: OtherDeadLetters,
}

impl LiveFailures {
    pub(super) fn begin_read(&mut self, time: Duration) {
        self.current = OtherDeadLetters { count: 0, time };
    }

    pub(super) fn add(&mut self) {
        self.current.count += 1;
    }

    pub(super) fn begin_round(&mut self) {
        self.before_round = self.current;
        let first = self.before_replay.get_or_insert(self.current);
        let watched = self.current.time.saturating_sub(first.time);
        self.rounds += 1;
        if self.rounds > 2 {
            self.usual_rate
                .get_or_insert(self.current.count.saturating_sub(first.count) as f64 / watched.as_secs_f64());
        }
    }

    /// The arrivals during the round, beyond twice their usual rate.
    pub(super) fn excess(&self) -> u64 {
        let Some(usual_rate) = self.usual_rate else { return 0 };
        let length = self.current.time.saturating_sub(self.before_round.time);
        let tolerated = f64::from(RATE_FACTOR) * usual_rate * length.as_secs_f64();
        self.current.count.saturating_sub(self.before_round.count + tolerated.ceil() as u64)
    }
}
