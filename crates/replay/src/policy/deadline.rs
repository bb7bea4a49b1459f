//! Ends a run at its deadline.

use super::{Permit, Policy, Situation};
use crate::engine::outcome::ReplayOutcome;

#[derive(Debug)]
pub(super) struct Deadline;

impl Policy for Deadline {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        match situation.now >= situation.deadline {
            true => Permit::End(ReplayOutcome::DeadlineExceeded),
            false => Permit::UNLIMITED,
        }
    }
}
