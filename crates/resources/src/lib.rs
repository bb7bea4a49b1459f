//! The resources `RetryPipeline`, `DlqReplay` and `CauseNoteSet`, group `redrive.dev`, version `v1alpha1`.
//!
//! This crate has the types behind the manifests, their schema with the rules that the API server checks at admission,
//! their printer columns, and the condition types and reasons.
//!
//! Guarantees: every string, list and map that a user writes is bounded; no schema default exists, so that the API
//! server never adds to a user's manifest; durations are compared by value.
//!
//! It uses no client. The controller performs the checks that need the broker or expanded templates.

pub mod annotations;
pub mod audit_record_set;
pub mod cause_notes;
pub mod conditions;
pub mod crds;
mod death_reason;
mod dlq_replay;
pub mod duration;
pub mod field_phrase;
mod json_object;
mod listed_targets;
mod operation;
mod pace;
pub mod replay_history;
mod retry_pipeline;
pub mod rules;
mod schema;
mod selection;
mod stored;

pub use conditions::{Condition, Time};
pub use death_reason::DeathReason;
pub use dlq_replay::*;
pub use duration::Duration;
pub use json_object::JsonObject;
pub use k8s_openapi::ByteString;
pub use operation::ReplayOperation;
pub use pace::*;
pub use retry_pipeline::*;
pub use schema::union_rule;
pub use selection::{MAX_SELECTED_FINGERPRINTS, OutdatedRecords, Selection};

/// The API group of all resources.
pub const GROUP: &str = "redrive.dev";
/// The version of all resources.
pub const VERSION: &str = "v1alpha1";

/// For serde: whether a switch that defaults to off may be left out.
#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
fn is_false(switch: &bool) -> bool {
    !*switch
}
