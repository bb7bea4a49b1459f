//! What a dead letter records about its origin and its failure, and how a move rewrites that.

pub mod broker_rules;
pub mod compatibility;
pub(crate) mod envelope;
pub mod error_text;
pub mod error_type;
pub mod failure;
pub mod history;
mod inherited;
pub mod kept;
pub mod origin;
pub mod pipeline_queues;
pub mod relocate;
pub mod rewrite;
pub mod secrets;
pub(crate) mod stack_trace;
pub mod trace_link;
pub mod vhost_routes;
