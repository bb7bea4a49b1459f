//! The rate of an adaptive replay: it rises while messages succeed, and halves when too many return.

/// The share of returns above the usual share that does not count as overload.
const TOLERANCE: f64 = 0.1;
const MIN_RATE: f64 = 1.0;
/// The usual share of returns is the mean of about this many messages.
const USUAL_SAMPLE: f64 = 50.0;
/// The initial guess for the usual share of returns: a DLQ usually has some poison. It has the weight of one test.
const FIRST_USUAL_LOSS: (f64, f64) = (0.2, 5.0);

/// Congestion control for one replay.
#[derive(Clone, Copy, Debug)]
pub(super) struct AdaptiveRate {
    per_second: f64,
    /// The share of messages that return at any rate, such as poison, and the number of messages that it is based on.
    usual_loss: (f64, f64),
    /// The rate of the last round with too many returns, and the highest rate of successes while the rate has fallen.
    overload: Option<(f64, f64)>,
    /// Whether a second round has confirmed the overload. The rate then rises in small steps.
    is_cautious: bool,
}

impl AdaptiveRate {
    pub(super) fn new(per_second: u32) -> Self {
        Self {
            per_second: per_second.into(),
            usual_loss: FIRST_USUAL_LOSS,
            overload: None,
            is_cautious: false,
        }
    }

    /// The rate of the next round, and its length in seconds. A round is short if its rate is uncertain.
    pub(super) fn next_round(&mut self, limit: f64) -> (u32, u32) {
        // The rate has doubled after a good round at the limit.
        let is_proven = self.per_second >= 2.0 * limit;
        self.per_second = self.per_second.min(limit).max(MIN_RATE);
        let seconds = match self.is_cautious {
            true => 5,
            false if is_proven => 10,
            false if self.per_second >= limit => 5,
            false => 2,
        };
        (self.per_second.round() as u32, seconds)
    }

    /// Adjusts the rate to the result of a round.
    pub(super) fn update(&mut self, sent: u64, lost: u64) {
        let loss = lost.min(sent) as f64 / sent as f64;
        let sent = sent as f64;
        let rate = self.per_second.round();
        let (usual, weight) = &mut self.usual_loss;
        // Below the rate at which messages have succeeded, overload explains no return.
        let is_safe = rate <= self.overload.map_or(0.0, |(_, successes)| successes).max(MIN_RATE);
        let mean = usual.midpoint(loss);
        let chance = (mean * (1.0 - mean) / sent).sqrt();
        let is_excessive = |usual: f64| loss > usual + chance + TOLERANCE;
        if is_safe || !is_excessive(*usual) {
            *usual += (loss - *usual) * sent / (*weight + sent);
            *weight = (*weight + sent).min(USUAL_SAMPLE);
        }
        if lost > 1 && is_excessive(*usual) {
            let earlier = self
                .overload
                .filter(|(overload, _)| rate < *overload)
                .map_or(0.0, |(_, successes)| successes);
            self.is_cautious = self.overload.replace((rate, earlier.max(rate * (1.0 - loss)))).is_some();
            self.per_second /= 2.0;
        } else {
            let fails_at_any_rate = is_safe && loss > FIRST_USUAL_LOSS.0;
            self.is_cautious &=
                !fails_at_any_rate && self.overload.is_some_and(|(overload, _)| rate < 1.5 * overload);
            self.per_second *= if self.is_cautious { 1.3 } else { 2.0 };
        }
    }

    /// Doubles the rate after a round whose returns were expected.
    pub(super) fn raise(&mut self) {
        self.per_second *= 2.0;
    }
}
