//! The metadata of a manifest, checked as the API server checks it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Map, Value};

use super::{DefaultNamespace, DocumentPlace, ManifestProblem, Segment};

/// Returns the namespace, name and UID, and adds invalid metadata to `problems`.
pub(super) fn read(
    place: &DocumentPlace<'_>,
    document: &Map<String, Value>,
    problems: &mut Vec<ManifestProblem>,
) -> (String, String, Option<String>) {
    if let Some(Value::Object(metadata)) = document.get("metadata") {
        problems.extend(other_problems(metadata).into_iter().map(|(keys, message)| {
            let path = ["metadata"].into_iter().chain(keys).map(|key| Segment::Key(key.to_owned()));
            place.problem(&path.collect::<Vec<_>>(), message.to_owned())
        }));
    }
    let mut text = |field: &str| match document.get("metadata").and_then(|metadata| metadata.get(field)) {
        None | Some(Value::Null) => None,
        Some(Value::String(text)) => Some(text.clone()),
        Some(_) => {
            problems.push(place.at(&format!("metadata.{field}"), "is not a string: put it in quotes"));
            None
        }
    };
    let own_namespace = text("namespace");
    let name = text("name");
    let uid = text("uid");
    let DefaultNamespace { name: namespace, is_required } = place.namespace;
    if let Some(own) = own_namespace.as_ref().filter(|own| *is_required && *own != namespace) {
        let message = format!("is {own}, but --namespace is {namespace}: remove one of them");
        problems.push(place.at("metadata.namespace", &message));
    }
    let message = match &name {
        None => Some("is missing"),
        Some(name) if name.len() > 63 => Some("is longer than 63 characters: shorten it"),
        Some(name) if !is_object_name(name) => Some(
            "is not a valid resource name: use a-z, 0-9, '-' and '.', with a letter or digit at both ends",
        ),
        Some(_) => None,
    };
    if let Some(message) =
        message.filter(|_| !problems.iter().any(|found| found.field.as_deref() == Some("metadata.name")))
    {
        problems.push(place.at("metadata.name", message));
    }
    (own_namespace.unwrap_or_else(|| namespace.clone()), name.unwrap_or_default(), uid)
}

/// RFC 1123, as Kubernetes checks it.
fn is_object_name(name: &str) -> bool {
    let ends = |label: &str| {
        let alphanumeric = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
        alphanumeric(label.as_bytes().first()) && alphanumeric(label.as_bytes().last())
    };
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-.".contains(&byte);
    name.bytes().all(allowed) && name.split('.').all(ends)
}

/// Unknown fields, and wrong labels and annotations.
fn other_problems(metadata: &Map<String, Value>) -> Vec<(Vec<&str>, &'static str)> {
    static SCHEMA: std::sync::LazyLock<schemars::Schema> =
        std::sync::LazyLock::new(|| schemars::schema_for!(ObjectMeta));
    let unknown = metadata.keys().filter(|key| SCHEMA.as_value()["properties"].get(key).is_none());
    let mut found: Vec<_> = unknown.map(|key| (vec![key.as_str()], "is not a field of metadata")).collect();
    for field in ["labels", "annotations"] {
        match metadata.get(field) {
            None | Some(Value::Null) => {}
            Some(Value::Object(entries)) => found.extend(entries.iter().filter_map(|(key, value)| {
                Some((vec![field, key.as_str()], entry_problem(key, value, field == "labels")?))
            })),
            Some(_) => found.push((vec![field], "is not a map: write KEY: VALUE")),
        }
    }
    found
}

fn entry_problem(key: &str, value: &Value, is_label: bool) -> Option<&'static str> {
    let key = if is_label { key.to_owned() } else { key.to_lowercase() };
    let is_key = match key.split_once('/') {
        Some((prefix, name)) => prefix.len() <= 253 && is_object_name(prefix) && is_label_text(name),
        None => is_label_text(&key),
    };
    match value {
        _ if !is_key => Some(
            "is not a valid key: use up to 63 letters, digits, '-', '_' and '.', optionally after a domain and '/'",
        ),
        Value::String(text) if is_label && !text.is_empty() && !is_label_text(text) => Some(
            "is not a valid label value: use up to 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends",
        ),
        Value::String(_) | Value::Null => None,
        _ => Some("is not a string: put it in quotes"),
    }
}

fn is_label_text(text: &str) -> bool {
    const INNER: [char; 3] = ['-', '_', '.'];
    (1..=63).contains(&text.len())
        && text.trim_matches(INNER) == text
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || INNER.contains(&letter))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unknown_fields_and_invalid_labels_and_annotations_are_reported() {
        let metadata = json!({
            "name": "orders", "resourceVersion": "7", "lables": {},
            "labels": {"app.kubernetes.io/name": "a_b", "empty": "", "blank": "b c", "number": 1, "-key": "a"},
            "annotations": {"Example.com/note": "b c", "a/b/c": ""},
        });
        let found = other_problems(metadata.as_object().expect("a map"));
        let mut found: Vec<String> = found.iter().map(|(keys, _)| keys.join(" ")).collect();
        found.sort();
        assert_eq!(found, ["annotations a/b/c", "labels -key", "labels blank", "labels number", "lables"]);
    }
}
