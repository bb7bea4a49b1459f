//! Moves nothing while a user or a rule of the pipeline pauses the run.

use super::{Permit, Policy, Situation, Wait};

#[derive(Debug)]
pub(super) struct Suspension;

impl Policy for Suspension {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        situation
            .controls
            .pause
            .as_ref()
            .map_or(Permit::UNLIMITED, |why| Permit::Wait(Wait::pause(why, None)))
    }
}
