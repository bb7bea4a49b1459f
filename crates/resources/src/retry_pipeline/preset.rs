//! `replayPolicy.preset`. It is resolved when the policy is deserialized, so every reader sees the effective values.
//!
//! The API server sees the policy as it was written, so `admission/pipeline-floor.yaml` repeats the values that a floor
//! can limit.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::{Map, Value, json};

use super::{ALL_HEADERS, ReplayPolicy};

/// A set of defaults for the other fields of a replay policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ReplayPreset {
    /// Allows search, export and edit.
    OnCall,
}

fn add_on_call_defaults(fields: &mut Map<String, Value>) {
    fields.entry("allowEdit").or_insert(json!(true));
    fields.entry("allowBody").or_insert(json!(true));
    // Headers can be as confidential as the body.
    if fields["allowBody"] == true {
        fields.entry("visibleHeaders").or_insert(json!([ALL_HEADERS]));
    }
}

impl<'de> Deserialize<'de> for ReplayPolicy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = Map::deserialize(deserializer)?;
        fields.retain(|_, value| !value.is_null());
        if fields.get("preset") == Some(&json!(ReplayPreset::OnCall)) {
            add_on_call_defaults(&mut fields);
        }
        // `remote = "Self"` derives an inherent function of this name.
        Self::deserialize(Value::Object(fields)).map_err(de::Error::custom)
    }
}

impl Serialize for ReplayPolicy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.preset.is_none() {
            return Self::serialize(self, serializer);
        }
        // The derived function omits false and empty values, which the preset would then replace.
        let mut fields = Self::serialize(self, serde_json::value::Serializer).map_err(ser::Error::custom)?;
        fields["allowBody"] = json!(self.allow_body);
        fields["allowEdit"] = json!(self.allow_edit);
        fields["visibleHeaders"] = json!(self.visible_headers);
        fields.serialize(serializer)
    }
}

impl ReplayPolicy {
    pub fn edits_need_approval(&self) -> bool {
        self.preset == Some(ReplayPreset::OnCall)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn on_call(mut fields: Value) -> ReplayPolicy {
        fields["preset"] = json!("OnCall");
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn preset_sets_only_its_documented_fields() {
        let expected = json!({
            "preset": "OnCall", "allowBody": true, "allowEdit": true, "visibleHeaders": ["*"],
        });
        assert_eq!(json!(on_call(json!({}))), expected);
    }

    #[rstest]
    #[case("allowBody", json!(false))]
    #[case("allowEdit", json!(false))]
    #[case("allowedTargets", json!([]))]
    #[case("visibleHeaders", json!([]))]
    #[case("visibleHeaders", json!(["tenant"]))]
    fn written_field_overrides_the_preset_and_survives_a_round_trip(
        #[case] field: &str,
        #[case] value: Value,
    ) {
        let policy = on_call(json!({field: value}));
        assert_eq!(json!(policy)[field], value);
        assert_eq!(on_call(json!(policy)), policy);
    }

    #[test]
    fn preset_without_bodies_shows_no_further_header() {
        assert_eq!(on_call(json!({})).shown_headers(), None);
        assert_eq!(on_call(json!({"allowBody": false})).shown_headers(), Some(Vec::new()));
    }
}
