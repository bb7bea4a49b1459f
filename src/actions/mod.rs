//! What users do with dead letters and replays, as functions with typed errors.
//!
//! An action parses no arguments and prints nothing. Strings in its results are raw: they may come from any publisher,
//! and the caller escapes them for its medium.

pub(crate) mod access;
pub(crate) mod error;
pub(crate) mod export_file;
pub(crate) mod input_file;
pub(crate) mod overview;
pub(crate) mod read;
pub(crate) mod replay;
pub(crate) mod restore;

/// Names the field manager of a user's change. Flux removes the fields of managers whose name begins with `kubectl`.
pub(crate) fn patch_parameters() -> kube::api::PatchParams {
    kube::api::PatchParams { field_manager: Some("redrive".to_owned()), ..Default::default() }
}
