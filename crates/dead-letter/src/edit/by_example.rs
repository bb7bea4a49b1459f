//! Turns the changes to one body into a patch for similar bodies.
//!
//! A value that reappears under another name is moved or copied, so each message keeps its own. Any other new value is
//! a constant, and takes the place only of the value that the example had.

#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeSet;

use serde_json::json;

use self::values::{PlacedValue, is_within, list_items, parent};
use super::patch::{MAX_OPERATIONS, find_value, is_equal};
use crate::edit::json_difference::{JsonDifference, compact, differences};

#[derive(Debug, thiserror::Error)]
pub enum ExampleError {
    #[error("the body is not valid JSON: {0}")]
    Syntax(#[from] serde_json::Error),
    #[error("the changes need more than {MAX_OPERATIONS} operations: change fewer values")]
    TooManyChanges,
    #[error(
        "several fields have the value of {0}, so its origin is unclear: choose another example, or write a JSON Patch"
    )]
    UnclearOrigin(String),
}

/// What a constant does to a message that has another value than the example.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherValues {
    Keep,
    Overwrite,
}

/// What it means if a new value equals that of another field of the example.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EqualValues {
    MovedOrCopied,
    Coincidence,
}

/// A reason not to patch a message, which the patch itself does not test. JSON Patch can't test that a path is absent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum PathConflict {
    #[error("the body already has {0}")]
    Field(String),
    /// The user may mean every item of a list, and the patch would change only the first ones.
    #[error("a list is longer than in the example: it has {0}")]
    Item(String),
    /// A test would show the removed value to all readers of the replay.
    #[error("{path} has another value")]
    RemovedValue { path: String, value: String },
}

impl PathConflict {
    pub fn applies_to(&self, body: &[u8]) -> bool {
        match self {
            Self::Field(path) | Self::Item(path) => find_value(body, path).is_some(),
            Self::RemovedValue { path, value } => {
                find_value(body, path).is_some_and(|own| !is_equal(value, &own))
            }
        }
    }
}

#[derive(Debug, Default)]
pub struct ExamplePatch {
    operations: Vec<String>,
    /// The operations in words.
    pub statements: Vec<String>,
    pub conflicts: BTreeSet<PathConflict>,
}

impl ExamplePatch {
    pub fn new(
        before: &str,
        after: &str,
        other_values: OtherValues,
        equal_values: EqualValues,
    ) -> Result<Self, ExampleError> {
        let found = differences(before.as_bytes(), after.as_bytes())?;
        if found.len() > MAX_OPERATIONS {
            return Err(ExampleError::TooManyChanges);
        }
        let mut writer = PatchWriter {
            before: compact(before),
            after: compact(after),
            other_values,
            equal_values,
            removed: Vec::new(),
            moved: Vec::new(),
            tests_removals: false,
            patch: Self::default(),
        };
        writer.write(&found)?;
        writer.check_size()?;
        Ok(writer.patch)
    }

    /// `None` if the body is unchanged.
    pub fn to_text(&self) -> Option<String> {
        (!self.operations.is_empty()).then(|| format!("[{}]", self.operations.join(",")))
    }

    fn push_value(&mut self, name: &str, path: &str, value: &str) {
        self.operations.push(format!(r#"{{"op":"{name}","path":{},"value":{value}}}"#, json!(path)));
    }

    fn push_from(&mut self, name: &str, from: &str, path: &str) {
        self.operations.push(format!(r#"{{"op":"{name}","from":{},"path":{}}}"#, json!(from), json!(path)));
    }

    fn test_and_remove(&mut self, path: &str, value: &str) {
        self.push_value("test", path, value);
        self.remove(path, Some(value));
    }

    /// The caller ensures that the value is the `expected` one.
    fn remove(&mut self, path: &str, expected: Option<&str>) {
        if let Some(value) = expected {
            self.statements.push(format!("Remove {path} where it is {value}."));
        } else {
            self.statements.push(format!("Remove {path} regardless of its value."));
        }
        self.operations.push(format!(r#"{{"op":"remove","path":{}}}"#, json!(path)));
    }
}

struct PatchWriter {
    before: String,
    after: String,
    other_values: OtherValues,
    equal_values: EqualValues,
    /// The removed fields, and the fields within them.
    removed: Vec<PlacedValue>,
    moved: Vec<PlacedValue>,
    /// Whether a constant may stand for a removed field, as when a field is renamed and corrected at once.
    tests_removals: bool,
    patch: ExamplePatch,
}

impl PatchWriter {
    /// Lists change their length last, because that shifts the paths of their items.
    fn write(&mut self, found: &[JsonDifference]) -> Result<(), ExampleError> {
        let removed = found.iter().filter(|one| one.after.is_none() && !self.is_item(&one.path));
        let removed: Vec<_> =
            removed.filter_map(|one| Some(PlacedValue::new(&one.path, one.before.as_ref()?))).collect();
        self.removed = removed.iter().flat_map(PlacedValue::with_inner_fields).collect();
        let mut items = Vec::new();
        for difference in found {
            let path = &difference.path;
            self.exclude_longer_lists(path);
            match (&difference.before, &difference.after) {
                (Some(old), Some(new)) => self.replace(old, &PlacedValue::new(path, new))?,
                (_, new) if self.is_item(path) => {
                    self.tests_removals |= new.is_some();
                    items.push(difference);
                }
                (_, Some(new)) => self.add_field(&PlacedValue::new(path, new))?,
                (_, None) => {}
            }
        }
        removed.iter().try_for_each(|field| self.remove_field(field))?;
        for item in items {
            match &item.after {
                Some(value) => self.add_item(&item.path, value),
                None => self.patch.test_and_remove(&item.path, item.before.as_deref().unwrap_or_default()),
            }
        }
        Ok(())
    }

    fn check_size(&self) -> Result<(), ExampleError> {
        if self.patch.operations.len() > MAX_OPERATIONS { Err(ExampleError::TooManyChanges) } else { Ok(()) }
    }

    fn is_item(&self, path: &str) -> bool {
        list_items(&self.before, parent(path)).is_some()
    }

    fn exclude_longer_lists(&mut self, path: &str) {
        for (end, _) in path.match_indices('/') {
            let list = &path[..end];
            if let Some(length @ 1..) = list_items(&self.before, list).map(|items| items.len())
                && is_within(path, &format!("{list}/{}", length - 1))
            {
                self.patch.conflicts.insert(PathConflict::Item(format!("{list}/{length}")));
            }
        }
    }

    fn replace(&mut self, old: &str, new: &PlacedValue) -> Result<(), ExampleError> {
        let PlacedValue { path, value } = new;
        let condition = match self.other_values {
            OtherValues::Keep => {
                self.patch.push_value("test", path, old);
                format!(" where it is {old}")
            }
            OtherValues::Overwrite => " regardless of its value".to_owned(),
        };
        let was_empty = ["null", "\"\""].contains(&old) && !self.is_item(path);
        if was_empty && let Some(origin) = self.copied_field(new)? {
            self.patch.push_from("copy", &origin.path, path);
            self.patch
                .statements
                .push(format!("Set {path} to each message's own {}{condition}.", origin.path));
        } else {
            self.tests_removals |= was_empty || self.removed.iter().any(|field| value.contains(&field.value));
            self.patch.push_value("replace", path, value);
            self.patch.statements.push(format!("Set {path} to {value}{condition}."));
        }
        Ok(())
    }

    fn add_field(&mut self, new: &PlacedValue) -> Result<(), ExampleError> {
        self.check_size()?;
        let PlacedValue { path, value } = new;
        let fields = new.fields();
        if let Some(origin) = self.renamed_field(new)? {
            self.patch.push_from("move", &origin.path, path);
            self.patch
                .statements
                .push(format!("Rename {} to {path}. Each message keeps its own value.", origin.path));
            self.moved.push(origin);
        } else if let Some(origin) = self.copied_field(new)? {
            self.patch.push_from("copy", &origin.path, path);
            self.patch
                .statements
                .push(format!("Add {path} as a copy of each message's own {}.", origin.path));
        } else if !fields.is_empty() {
            self.patch.push_value("add", path, "{}");
            fields.iter().try_for_each(|field| self.add_field(field))?;
        } else {
            self.tests_removals = true;
            self.patch.push_value("add", path, value);
            if self.other_values == OtherValues::Overwrite {
                self.patch.statements.push(format!("Set {path} to {value}, even if it exists."));
                return Ok(());
            }
            self.patch.statements.push(format!("Add {path} with the same value in every message: {value}."));
        }
        self.patch.conflicts.insert(PathConflict::Field(path.clone()));
        Ok(())
    }

    fn renamed_field(&self, new: &PlacedValue) -> Result<Option<PlacedValue>, ExampleError> {
        if self.equal_values == EqualValues::Coincidence {
            return Ok(None);
        }
        let is_unused = |old: &&PlacedValue| {
            !self
                .moved
                .iter()
                .any(|moved| is_within(&old.path, &moved.path) || is_within(&moved.path, &old.path))
        };
        let is_related = |old: &&PlacedValue| new.is_distinctive() || new.closeness(old) > 0;
        let equal = self.removed.iter().filter(is_related).filter(|old| old.value == new.value);
        match closest(new, equal.clone().filter(is_unused).cloned().collect())? {
            None if equal.count() > 0 => Err(ExampleError::UnclearOrigin(new.path.clone())),
            origin => Ok(origin),
        }
    }

    /// An unchanged field with the same value.
    fn copied_field(&self, new: &PlacedValue) -> Result<Option<PlacedValue>, ExampleError> {
        if self.equal_values == EqualValues::Coincidence || !new.is_distinctive() {
            return Ok(None);
        }
        let equal_fields = |document: &str| -> BTreeSet<PlacedValue> {
            let objects =
                ["", parent(&new.path)].into_iter().filter_map(|path| PlacedValue::find(document, path));
            objects
                .flat_map(|object| object.with_inner_fields())
                .filter(|field| field.value == new.value)
                .collect()
        };
        closest(new, equal_fields(&self.before).intersection(&equal_fields(&self.after)).cloned().collect())
    }

    /// An object whose fields have moved out is removed only if no other field is left in it.
    fn remove_field(&mut self, old: &PlacedValue) -> Result<(), ExampleError> {
        if self.moved.contains(old) {
            return Ok(());
        }
        if self.moved.iter().any(|moved| is_within(&moved.path, &old.path)) {
            old.fields().iter().try_for_each(|field| self.remove_field(field))?;
            self.patch.test_and_remove(&old.path, "{}");
        } else if self.tests_removals && self.other_values == OtherValues::Keep {
            // Parsing a tree limits the depth of the value, and so the recursion of its comparison.
            serde_json::from_str::<serde_json::Value>(&old.value)?;
            self.patch
                .conflicts
                .insert(PathConflict::RemovedValue { path: old.path.clone(), value: old.value.clone() });
            self.patch.remove(&old.path, Some(&old.value));
        } else {
            self.patch.remove(&old.path, None);
        }
        Ok(())
    }

    fn add_item(&mut self, path: &str, value: &str) {
        let list = parent(path);
        let last_item = |document: &str| list_items(document, list)?.pop();
        if last_item(&self.before) == last_item(&self.after) {
            self.patch.push_value("add", path, value);
            self.patch.statements.push(format!("Insert {value} at {path}."));
        } else {
            self.patch.push_value("add", &format!("{list}/-"), value);
            self.patch.statements.push(format!("Append {value} to {list}."));
        }
    }
}

/// The field from which `new` has its value. A tie is an error, because a guess would swap values in other messages.
fn closest(new: &PlacedValue, mut origins: Vec<PlacedValue>) -> Result<Option<PlacedValue>, ExampleError> {
    let best = origins.iter().map(|origin| new.closeness(origin)).max();
    origins.retain(|origin| Some(new.closeness(origin)) == best);
    if origins.len() > 1 { Err(ExampleError::UnclearOrigin(new.path.clone())) } else { Ok(origins.pop()) }
}
