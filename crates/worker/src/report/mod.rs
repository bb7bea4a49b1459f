//! What users learn about a run: its progress, its outcome, and what has become of each planned message.

pub(super) mod accounting;
pub(super) mod causes;
pub(super) mod outcome;
pub(super) mod progress;
pub(super) mod state;
pub(super) mod verdict;
