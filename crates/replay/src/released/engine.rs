//! The engine without the options of a replay worker.

use std::time::Duration;

use crate::engine::{Engine, EngineOptions, Setup};

impl Engine {
    /// An engine that begins with its first event. Times count from 1970.
    #[deprecated = "it can't follow an exact plan or a target's permits"]
    #[must_use]
    pub fn new(setup: Setup, now: Duration) -> Self {
        Self::start(setup, EngineOptions { has_unbatched_acks: true, ..EngineOptions::default() }, now)
    }
}
