//! The outcome of a replay. Its worker starts from the end that the run has reached, and adds what it learns afterwards.

use super::ProgressOutcome;
use crate::conditions::{ReplayReason, now, shortened};

impl ProgressOutcome {
    /// The outcome of a replay that ends now.
    pub fn new(result: ReplayReason, message: &str) -> Self {
        Self { result, message: shortened(message), finished: now() }
    }

    /// Appends a clause to the message.
    pub fn with(self, clause: &str) -> Self {
        Self { message: shortened(format!("{}; {clause}", self.message)), ..self }
    }

    /// Adds a clause that rules out success. The message of a failure starts with its first reason.
    pub fn with_failure(self, clause: &str) -> Self {
        if self.result != ReplayReason::Completed {
            return self.with(clause);
        }
        let message = shortened(format!("{clause}; {}", self.message));
        Self { result: ReplayReason::CompletedWithFailures, message, ..self }
    }
}
