//! Creates, approves, steers and reports replays.

pub(crate) mod approve;
pub(crate) mod audit;
pub(crate) mod cause_rows;
pub(crate) mod control;
pub(crate) mod create;
pub(crate) mod direct_replay;
pub(crate) mod edit_examples;
pub(crate) mod explanation;
pub(crate) mod plan_listing;
pub(crate) mod replay_result;
pub(crate) mod result_view;
