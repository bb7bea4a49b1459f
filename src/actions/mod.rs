//! What users do with dead letters and replays, as functions with typed errors.
//!
//! An action parses no arguments and prints nothing. Strings in its results are raw: they may come from any publisher,
//! and the caller escapes them for its medium.

pub(crate) mod approve;
pub(crate) mod audit;
pub(crate) mod cause_rows;
pub(crate) mod cluster;
pub(crate) mod collection;
pub(crate) mod control;
pub(crate) mod create;
pub(crate) mod credentials;
pub(crate) mod direct_replay;
pub(crate) mod edit_examples;
pub(crate) mod error;
pub(crate) mod expiry;
pub(crate) mod explanation;
pub(crate) mod export;
pub(crate) mod header_names;
pub(crate) mod input_file;
pub(crate) mod inspect;
pub(crate) mod leased_read;
pub(crate) mod list;
pub(crate) mod missing;
pub(crate) mod missing_dlq;
pub(crate) mod notes;
pub(crate) mod overview;
pub(crate) mod plan_listing;
pub(crate) mod port_forward;
pub(crate) mod readable_queue;
pub(crate) mod recovery_label;
pub(crate) mod replay_result;
pub(crate) mod restore;
pub(crate) mod result_view;
pub(crate) mod retries;
pub(crate) mod retry_report;
pub(crate) mod rights;
pub(crate) mod story;

/// Names the field manager of a user's change. Flux removes the fields of managers whose name begins with `kubectl`.
pub(crate) fn patch_parameters() -> kube::api::PatchParams {
    kube::api::PatchParams { field_manager: Some("redrive".to_owned()), ..Default::default() }
}
