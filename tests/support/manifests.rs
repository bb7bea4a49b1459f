//! The table of manifests that the API server accepts and refuses.
//!
//! `tests/manifests/*.yaml` is the table: each document is a case that changes a base manifest
//! (`tests/manifests/base`), by a merge patch in which `null` removes a field. A case with `refused` lists every
//! validation error, as `field: message`; without it, the object must be accepted. A case with `updates` creates the
//! object first and then changes it, step by step.

use std::fs;
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::{Value, json};

/// One row of the table.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Case {
    /// What the case shows.
    pub(crate) case: String,
    /// Which base manifest it starts from.
    pub(crate) base: String,
    /// What it changes in the base manifest.
    #[serde(default)]
    pub(crate) manifest: Value,
    /// For an update: successive changes to `manifest`. Only the result of the last one is checked.
    #[serde(default)]
    pub(crate) updates: Vec<Value>,
    /// Every expected validation error; empty if the object must be accepted.
    #[serde(default)]
    pub(crate) refused: Vec<String>,
}

impl Case {
    /// The manifest that the case is about, before any update.
    pub(crate) fn object(&self) -> Value {
        merged(&base(&self.base), &self.manifest)
    }
}

/// A manifest to start from.
pub(crate) fn base(name: &str) -> Value {
    documents(&folder("tests/manifests/base").join(format!("{name}.yaml"))).remove(0)
}

fn folder(below: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(below)
}

pub(crate) fn yaml_files(below: &str) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> = fs::read_dir(folder(below))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "yaml"))
        .collect();
    files.sort();
    files
}

pub(crate) fn documents<T: serde::de::DeserializeOwned>(path: &PathBuf) -> Vec<T> {
    let text = fs::read_to_string(path).unwrap();
    serde_yaml::Deserializer::from_str(&text)
        .map(|document| {
            T::deserialize(document).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
        })
        .collect()
}

pub(crate) fn cases() -> Vec<Case> {
    yaml_files("tests/manifests").iter().flat_map(documents).collect()
}

/// Applies a JSON merge patch (RFC 7386).
pub(crate) fn merged(base: &Value, patch: &Value) -> Value {
    let (Value::Object(base), Value::Object(patch)) = (base, patch) else {
        return if patch.is_null() { base.clone() } else { patch.clone() };
    };
    let mut result = base.clone();
    for (key, change) in patch {
        if change.is_null() {
            result.remove(key);
        } else {
            let before = base.get(key).cloned().unwrap_or(Value::Null);
            let before = if change.is_object() && !before.is_object() { json!({}) } else { before };
            result.insert(key.clone(), merged(&before, change));
        }
    }
    Value::Object(result)
}
