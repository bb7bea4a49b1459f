//! The entries of the timeline that the console shows.

use serde::{Deserialize, Serialize};

/// One event in a message's timeline.
#[derive(Debug, Serialize, Deserialize)]
pub struct MessageEvent {
    pub time: Option<u64>,
    pub text: String,
}
