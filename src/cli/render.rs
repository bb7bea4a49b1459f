//! Turns results into text for terminals and scripts.

pub(super) mod cause_cells;
pub(super) mod escape;
pub(super) mod output;
pub(super) mod suggested_command;
pub(super) mod table;
pub(super) mod units;
pub(super) mod wrap;
