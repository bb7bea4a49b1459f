//! Released names of methods and enum variants that were renamed or replaced since.

#![allow(non_snake_case, non_upper_case_globals, reason = "some stand in for enum variants")]

use super::engine::EngineEvent;
use crate::dead_letter::rewrite::Purpose;
use crate::engine::Tag;
use crate::message::Message;
use crate::recovery::retry_breaker::RetryBreaker;
use crate::selection::Expression;
use crate::settings::ReplayControls;

#[doc(hidden)]
impl EngineEvent {
    #[deprecated(note = "use `ControlsChanged`")]
    pub fn Ordered(controls: ReplayControls) -> Self {
        Self::ControlsChanged(controls)
    }

    #[deprecated(note = "use `Unroutable`")]
    pub fn Returned(tag: Tag) -> Self {
        Self::Unroutable(tag)
    }
}

#[doc(hidden)]
impl Purpose {
    #[deprecated(note = "use `Quarantine`")]
    pub const PutAside: Self = Self::Quarantine;
}

#[doc(hidden)]
impl Expression {
    #[deprecated(note = "use `evaluate`")]
    pub fn holds(&self, message: &Message) -> Option<bool> {
        self.evaluate(message).ok()
    }
}

#[doc(hidden)]
impl RetryBreaker {
    /// Counts the traffic until now as failing.
    #[deprecated(note = "use `set_failed_tests`")]
    pub fn distrust(&mut self, now: u64) {
        self.record_unhealthy(now);
    }
}
