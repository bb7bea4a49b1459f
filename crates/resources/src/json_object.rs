//! JSON objects with any fields, such as arguments.

use std::collections::BTreeMap;

use redrive_topology::model::Args;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// An object with arbitrary fields, stored as a JSON string. The operator keeps the status of every pipeline in memory,
/// and parsed fields would take twenty times as much.
#[derive(Clone, Debug)]
pub struct JsonObject(Box<str>);

impl JsonObject {
    /// Parses the fields.
    #[must_use]
    pub fn fields(&self) -> BTreeMap<String, Value> {
        serde_json::from_str(&self.0).unwrap_or_default()
    }

    /// Whether it has no fields.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        &*self.0 == "{}"
    }
}

impl FromIterator<(String, Value)> for JsonObject {
    fn from_iter<I: IntoIterator<Item = (String, Value)>>(fields: I) -> Self {
        let fields: serde_json::Map<String, Value> = fields.into_iter().collect();
        Self(Value::Object(fields).to_string().into())
    }
}

impl From<&Args> for JsonObject {
    fn from(arguments: &Args) -> Self {
        arguments.iter().map(|(name, value)| (name.clone(), value.into())).collect()
    }
}

impl From<&JsonObject> for Args {
    fn from(object: &JsonObject) -> Self {
        object.fields().into_iter().map(|(name, value)| (name, value.into())).collect()
    }
}

impl Default for JsonObject {
    fn default() -> Self {
        [].into_iter().collect()
    }
}

impl PartialEq for JsonObject {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0 || self.fields() == other.fields()
    }
}

impl Eq for JsonObject {}

impl Serialize for JsonObject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.fields().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JsonObject {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from_iter)
    }
}
