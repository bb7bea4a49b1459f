//! Checks a resource against the schema of its CRD, without an API server.
//!
//! Unknown fields, which an API server prunes silently, are errors here, because in a file they are nearly always
//! typos. One pass finds all errors. The CEL rules are not run: `rules` and `topology::validate` implement them in
//! Rust.

use std::sync::LazyLock;

use redrive_resources::{Duration, crds, union_rule};
use serde_json::{Map, Value};

use super::yaml::Segment;

/// A value that does not match the schema, with its path.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::cli) struct SchemaMismatch {
    pub(in crate::cli) path: Vec<Segment>,
    pub(in crate::cli) message: String,
}

/// The schema of a RetryPipeline's spec.
static SPEC: LazyLock<Value> = LazyLock::new(|| {
    crds::all()
        .iter()
        .filter(|crd| crd.spec.names.kind == "RetryPipeline")
        .filter_map(|crd| serde_json::to_value(crd).ok())
        .map(|crd| crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"].clone())
        .next()
        .unwrap_or_default()
});

/// Checks a RetryPipeline's spec. Null values are dropped first, as the API server does.
pub(in crate::cli) fn check_spec(spec: &mut Value) -> Vec<SchemaMismatch> {
    drop_nulls(spec);
    let mut check = SchemaCheck { path: vec![Segment::Key("spec".to_owned())], found: Vec::new() };
    check.value(spec, &SPEC);
    // The CRD requires this field with a CEL rule.
    if spec["source"].is_object() && spec["source"]["queue"].is_null() && spec["broker"]["nats"].is_null() {
        check.path.extend(["source", "queue"].map(|key| Segment::Key(key.to_owned())));
        check.add("is missing");
    }
    check.found
}

/// Checks one field of a spec. Paths start at that field, and a null value is an error.
pub(in crate::cli) fn check_field(field: &str, value: &Value) -> Vec<SchemaMismatch> {
    let mut check = SchemaCheck { path: vec![Segment::Key(field.to_owned())], found: Vec::new() };
    check.value(value, &SPEC["properties"][field]);
    check.found
}

fn drop_nulls(value: &mut Value) {
    match value {
        Value::Object(map) => {
            map.retain(|_, value| !value.is_null());
            map.values_mut().for_each(drop_nulls);
        }
        Value::Array(list) => list.iter_mut().for_each(drop_nulls),
        _ => {}
    }
}

struct SchemaCheck {
    path: Vec<Segment>,
    found: Vec<SchemaMismatch>,
}

impl SchemaCheck {
    fn add(&mut self, message: impl Into<String>) {
        self.found.push(SchemaMismatch { path: self.path.clone(), message: message.into() });
    }

    fn inside(&mut self, segment: Segment, check: impl FnOnce(&mut Self)) {
        self.path.push(segment);
        check(self);
        self.path.pop();
    }

    fn value(&mut self, value: &Value, schema: &Value) {
        match (value, schema["type"].as_str().unwrap_or_default()) {
            (Value::Object(map), "object") => self.object(map, schema),
            (Value::Array(list), "array") => self.list(list, schema),
            (Value::String(text), "string") => self.text(text, schema),
            (Value::Number(number), "integer") if number.is_i64() || number.is_u64() => {
                self.integer(number.as_i64().unwrap_or(i64::MAX), schema);
            }
            (Value::Bool(_), "boolean") | (_, "") => {}
            (_, wanted) => self.add(format!("is {} instead of {}", describe(value), article(wanted))),
        }
    }

    fn object(&mut self, map: &Map<String, Value>, schema: &Value) {
        if schema["x-kubernetes-preserve-unknown-fields"] == Value::Bool(true) {
            return;
        }
        let known = schema["properties"].as_object();
        for field in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            if !map.contains_key(field) {
                self.inside(Segment::Key(field.to_owned()), |check| check.add("is missing"));
            }
        }
        for (field, value) in map {
            let schema = known.and_then(|known| known.get(field)).unwrap_or(&schema["additionalProperties"]);
            self.inside(Segment::Key(field.clone()), |check| match schema {
                Value::Null => check.add(unknown(field, known)),
                schema => check.value(value, schema),
            });
        }
        // An unknown field has its own error, and may be a misspelled member.
        let members = map.keys().filter(|field| known.is_some_and(|known| known.contains_key(*field)));
        if let Some(message) = union_message(schema)
            && (map.is_empty() || members.count() > 1)
        {
            self.add(message);
        }
        self.at_most(map.len(), &schema["maxProperties"], "entries");
    }

    fn list(&mut self, list: &[Value], schema: &Value) {
        for (index, value) in list.iter().enumerate() {
            self.inside(Segment::Index(index), |check| check.value(value, &schema["items"]));
        }
        if schema["x-kubernetes-list-type"] == "set"
            && let Some(twice) = (1..list.len()).find(|&index| list[..index].contains(&list[index]))
        {
            self.inside(Segment::Index(twice), |check| check.add("is listed twice: remove one"));
        }
        self.at_most(list.len(), &schema["maxItems"], "entries");
        if list.is_empty() && schema["minItems"] == 1 {
            self.add("is empty: add an entry, or leave the field out".to_owned());
        }
    }

    fn text(&mut self, text: &str, schema: &Value) {
        if schema["format"] == "duration" {
            match text.parse::<Duration>() {
                Err(error) => self.add(error.to_string()),
                Ok(duration) if duration == Duration::default() => {
                    self.add("a duration of zero has no meaning here: write 1ms or more")
                }
                Ok(_) => {}
            }
            return;
        }
        if let Some(choices) = schema["enum"].as_array() {
            let choices: Vec<&str> = choices.iter().filter_map(Value::as_str).collect();
            if !choices.contains(&text) {
                self.add(format!("{text:?} is none of {}", choices.join(", ")));
            }
        }
        if text.is_empty() && schema["minLength"].as_u64() > Some(0) {
            self.add("is empty");
        }
        self.at_most(text.chars().count(), &schema["maxLength"], "characters");
    }

    fn integer(&mut self, number: i64, schema: &Value) {
        if let Some(least) = schema["minimum"].as_f64().filter(|least| (number as f64) < *least) {
            self.add(format!("{number} is too small: write {least} or more"));
        }
        let highest = match schema["format"].as_str() {
            Some("int32") => Some(f64::from(i32::MAX)),
            _ => None,
        };
        let most = schema["maximum"].as_f64().or(highest);
        if let Some(most) = most.filter(|most| number as f64 > *most) {
            self.add(format!("{number} is too large: write {most} or less"));
        }
    }

    fn at_most(&mut self, length: usize, most: &Value, what: &str) {
        if let Some(most) = most.as_u64().filter(|most| length as u64 > *most) {
            self.add(format!("has {length} {what}: at most {most} are allowed"));
        }
    }
}

/// The message of the validation rule that requires exactly one member of a union.
fn union_message(schema: &Value) -> Option<&str> {
    let rules = schema["x-kubernetes-validations"].as_array()?;
    let members: Vec<&str> = schema["properties"].as_object()?.keys().map(String::as_str).collect();
    let wanted = union_rule(&members);
    let rule = rules.iter().find(|rule| rule["rule"] == wanted)?;
    rule["message"].as_str()
}

fn unknown(field: &str, known: Option<&Map<String, Value>>) -> String {
    let plain = |name: &str| name.to_lowercase().replace(['_', '-'], "");
    let names: Vec<&str> = known.into_iter().flatten().map(|(name, _)| name.as_str()).collect();
    match names.iter().min_by_key(|name| strsim::levenshtein(&plain(name), &plain(field))) {
        Some(near) if strsim::levenshtein(&plain(near), &plain(field)) <= 2 => {
            format!("is not a known field: did you mean {near}?")
        }
        _ => format!("is not a known field: the fields are {}", names.join(", ")),
    }
}

fn describe(value: &Value) -> String {
    match value {
        Value::Null => "nothing".to_owned(),
        Value::Bool(value) => format!("{value}"),
        Value::Number(number) => format!("the number {number}"),
        Value::String(text) => format!("the text {text:?}"),
        Value::Array(_) => "a list".to_owned(),
        Value::Object(_) => "a map".to_owned(),
    }
}

fn article(kind: &str) -> &str {
    match kind {
        "object" => "a map",
        "array" => "a list",
        "string" => "text",
        "integer" => "a whole number",
        "boolean" => "true or false",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::manifest::yaml::show;

    fn found(mut spec: Value) -> Vec<String> {
        check_spec(&mut spec)
            .into_iter()
            .map(|mismatch| format!("{}: {}", show(&mismatch.path), mismatch.message))
            .collect()
    }

    fn minimal() -> Value {
        json!({"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "q"}}})
    }

    #[test]
    fn minimal_spec_matches_the_schema() {
        assert_eq!(found(minimal()), Vec::<String>::new());
    }

    #[test]
    fn null_field_counts_as_absent() {
        let mut spec = minimal();
        spec["retry"] = json!({"mode": null, "delays": null});
        assert_eq!(found(spec), Vec::<String>::new());
    }

    #[test]
    fn all_schema_errors_are_reported_in_one_pass() {
        let mut spec = minimal();
        spec["source"]["queue"] = json!({"tpye": "quorum", "maxLength": 0, "groupSize": 3_000_000_000_i64});
        spec["retry"] = json!({"mode": "broker", "delays": ["5s", 7, "2w", "0s"]});
        spec["broker"] = json!({"secretRef": {"name": "s"}, "clusterRef": {"name": "c"}});
        spec["colour"] = json!("red");
        let found = found(spec);
        for wanted in [
            "spec.source.queue.name: is missing",
            "spec.source.queue.tpye: is not a known field: did you mean type?",
            "spec.source.queue.maxLength: 0 is too small: write 1 or more",
            "spec.source.queue.groupSize: 3000000000 is too large: write 15 or less",
            "spec.retry.mode: \"broker\" is none of Broker, Application, Native, None",
            "spec.retry.delays[1]: is the number 7 instead of text",
            "spec.retry.delays[3]: a duration of zero has no meaning here: write 1ms or more",
            "spec.broker: set exactly one of clusterRef, kafka, nats, secretRef, sqs",
        ] {
            assert!(found.iter().any(|line| line == wanted), "{wanted} is not among {found:#?}");
        }
        assert!(found.iter().any(|line| line.starts_with("spec.retry.delays[2]: \"2w\" is not a duration")));
        assert!(
            found.iter().any(|line| line.starts_with("spec.colour: is not a known field: the fields are"))
        );
    }

    #[test]
    fn unknown_field_does_not_count_as_a_union_member() {
        let mut spec = minimal();
        spec["broker"]["vhost"] = json!("shop");
        assert_eq!(
            found(spec),
            [
                "spec.broker.vhost: is not a known field: the fields are clusterRef, kafka, nats, secretRef, sqs"
            ]
        );
    }
}
