//! The service that consumers call.

use std::collections::VecDeque;

use super::scenario::Capacity;

#[derive(Default)]
pub(super) struct Dependency {
    /// The times of the calls that count towards the capacity.
    calls: VecDeque<f64>,
    down_until: f64,
    pub collapses: u64,
}

impl Dependency {
    /// Whether it has the capacity for a call at this second.
    pub(super) fn admit(&mut self, capacity: Capacity, is_live: bool, now: f64) -> bool {
        let (since, limit) = match capacity {
            Capacity::Unlimited => return true,
            Capacity::QuotaPerMinute(calls) => (now - now % 60.0, calls),
            Capacity::RefusesAbove(rate)
            | Capacity::DisplacesAbove(rate)
            | Capacity::CollapsesAbove(rate) => (now - 2.0, 2 * rate),
        };
        self.calls.retain(|time| *time > since);
        let is_full = self.calls.len() > limit as usize;
        match capacity {
            _ if !is_full || now < self.down_until => {}
            Capacity::CollapsesAbove(_) => {
                self.collapses += 1;
                self.down_until = now + 15.0;
            }
            Capacity::DisplacesAbove(_) if !is_live => {}
            _ => return false,
        }
        self.calls.push_back(now);
        now >= self.down_until
    }
}
