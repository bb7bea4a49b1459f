//! Whether consumers have finished the moved messages, and which of them have failed again.

pub mod progress;
pub mod replay_guard;
pub mod returns;
