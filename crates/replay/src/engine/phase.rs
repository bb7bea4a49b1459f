//! The phases of the engine.

use std::time::Duration;

use super::event::CommandNumber;
use crate::engine::outcome::{ReplayOutcome, RunEnd};

/// A pass goes through the first five phases in this order, and leads to `Idle` or to the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum EnginePhase {
    /// No message is held: the run is paused, or about to begin a pass.
    Idle,
    /// The driver connects and takes the lock.
    Opening,
    /// Messages are read and published.
    Moving,
    /// Nothing more is published. Messages in flight must settle before this time.
    Settling(AfterPass, Duration),
    /// Held messages are requeued, until this flush is answered.
    Requeueing(AfterPass, CommandNumber),
    /// The last checkpoint is being saved.
    Ending(RunEnd, CommandNumber),
    Ended,
}

/// What follows a pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum AfterPass {
    /// Another pass, after a pause if one is required.
    Idle,
    /// The pass has reached the fence or a limit, and its numbers decide the outcome.
    Finish,
    /// The run ends early with this outcome.
    End(ReplayOutcome),
    /// Another worker continues the run.
    HandOver,
}
