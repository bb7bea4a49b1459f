//! The values of a JSON document with their pointers. They stay text, because parsing would round large numbers.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::edit::patch::{MAX_SEGMENTS, find_value};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PlacedValue {
    pub(super) path: String,
    pub(super) value: String,
}

impl PlacedValue {
    pub(super) fn new(path: &str, value: &str) -> Self {
        Self { path: path.to_owned(), value: value.to_owned() }
    }

    pub(super) fn find(document: &str, path: &str) -> Option<Self> {
        Some(Self { path: path.to_owned(), value: find_value(document.as_bytes(), path)? })
    }

    /// Empty unless the value is an object whose fields a patch can name.
    pub(super) fn fields(&self) -> Vec<Self> {
        /// Each field repeats the path of its object.
        const MAX_PATH_BYTES: usize = 256;
        if self.path.matches('/').count() >= MAX_SEGMENTS || self.path.len() > MAX_PATH_BYTES {
            return Vec::new();
        }
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(&self.value).unwrap_or_default();
        let to_path = |name: &str| format!("{}/{}", self.path, name.replace('~', "~0").replace('/', "~1"));
        fields.iter().map(|(name, value)| Self::new(&to_path(name), value.get())).collect()
    }

    /// This value, its fields, their fields, and so on.
    pub(super) fn with_inner_fields(&self) -> Vec<Self> {
        let mut all = vec![self.clone()];
        all.extend(self.fields().iter().flat_map(Self::with_inner_fields));
        all
    }

    /// False for values that unrelated fields often share, such as `0`, `""` and `true`.
    pub(super) fn is_distinctive(&self) -> bool {
        self.value.len() > 2 && !["true", "false", "null"].contains(&&*self.value)
    }

    /// 2 for a field of the same name, 1 for a field of the same object, and otherwise 0.
    pub(super) fn closeness(&self, other: &Self) -> u8 {
        if self.path.rsplit('/').next() == other.path.rsplit('/').next() {
            2
        } else {
            u8::from(parent(&self.path) == parent(&other.path))
        }
    }
}

pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}

/// Whether `path` is `outer`, or names a part of it.
pub(super) fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// `None` unless the document has a list at `path`.
pub(super) fn list_items(document: &str, path: &str) -> Option<Vec<String>> {
    let list = find_value(document.as_bytes(), path)?;
    let items: Vec<&RawValue> = serde_json::from_str(&list).ok()?;
    Some(items.iter().map(|item| item.get().to_owned()).collect())
}
