//! `CauseNoteSet`: the notes on the causes of one pipeline. Only consoles use it.
//!
//! It is a kind of its own so that RBAC can grant it separately: notes can quote errors, and their authors need no
//! right to change a pipeline. It is not in the category `redrive`, since `kubectl get redrive` would fail for viewers.

use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Time, schema};

pub const MAX_NOTES: usize = 50;
/// The maximum lengths of a note's fields, in characters.
pub const MAX_NOTE_TEXT: usize = 2_000;
pub const MAX_NOTE_OWNER: usize = 100;
pub const MAX_NOTE_SUMMARY: usize = 160;

/// The notes on the causes of the pipeline that has the same name.
#[derive(CustomResource, Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[kube(
    group = "redrive.dev",
    version = "v1alpha1",
    kind = "CauseNoteSet",
    plural = "causenotesets",
    namespaced,
    doc = "The notes and owners of the causes of one pipeline's dead letters. The console writes it."
)]
#[schemars(transform = schema::spec)]
pub struct CauseNoteSetSpec {
    /// At most 50 notes, one for each cause or variant.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = MAX_NOTES),
        extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["cause"])
    )]
    pub notes: Vec<CauseNote>,
}

/// The note and the owner of one cause.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CauseNote {
    /// The id of the cause or variant, as `redrive inspect` shows it.
    #[schemars(length(max = 17), pattern("^[b-df-hj-np-tv-xz]{10}(-[b-df-hj-np-tv-xz]{6})?$"))]
    pub cause: String,
    /// The name of the cause, such as its error type. It identifies the cause after its messages have left the queue.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = MAX_NOTE_SUMMARY))]
    pub summary: String,
    /// The user or team that handles the cause, at most 100 characters. It is not verified.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = MAX_NOTE_OWNER))]
    pub owner: String,
    /// Plain text, at most 2,000 characters.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = MAX_NOTE_TEXT))]
    pub text: String,
    /// When a console last saved the note.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub saved: Option<Time>,
}
