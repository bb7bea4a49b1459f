//! The CRDs still have every field that a released version has stored.
//!
//! `tests/released/` has a folder for each released commit.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use redrive_resources::crds;
use serde_json::Value;

/// The lines of a file in all releases that have it.
fn released(file: &str) -> Vec<String> {
    let folders = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")).unwrap();
    let paths = folders.map(|folder| folder.unwrap().path().join(file)).filter(|path| path.exists());
    let text: Vec<String> = paths.map(|path| fs::read_to_string(path).unwrap()).collect();
    let lines: BTreeSet<&str> = text.iter().flat_map(|text| text.lines()).collect();
    assert!(lines.len() > 20, "{file} has {} lines", lines.len());
    lines.into_iter().map(str::to_owned).collect()
}

/// The type and the allowed values of every field below a schema, by its path.
fn fields(path: &str, schema: &Value, found: &mut BTreeMap<String, (String, BTreeSet<String>)>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = if path.ends_with(' ') { format!("{path}{name}") } else { format!("{path}.{name}") };
        let values = field["enum"].as_array().into_iter().flatten();
        let values = values.filter_map(Value::as_str).map(str::to_owned).collect();
        found.insert(path.clone(), (field["type"].as_str().unwrap_or_default().to_owned(), values));
        fields(&path, field, found);
        fields(&format!("{path}[]"), &field["items"], found);
    }
}

#[test]
fn every_released_field_keeps_its_type_and_enum_values() {
    let mut found = BTreeMap::new();
    for crd in crds::all() {
        let kind = &crd.spec.names.kind;
        for version in &crd.spec.versions {
            let schema = serde_json::to_value(version).unwrap()["schema"]["openAPIV3Schema"].clone();
            fields(&format!("{kind} {} ", version.name), &schema, &mut found);
        }
    }
    let is_kept = |line: &String| {
        let mut columns = line.split('\t');
        let (path, kind) = (columns.next().unwrap(), columns.next().unwrap());
        let values = columns.next().unwrap_or_default().split(',').filter(|value| !value.is_empty());
        found.get(path).is_some_and(|(type_, allowed)| {
            let mut values = values;
            type_ == kind && (allowed.is_empty() || values.all(|value| allowed.contains(value)))
        })
    };
    let missing: Vec<String> = released("crd-fields.tsv").into_iter().filter(|line| !is_kept(line)).collect();
    assert!(missing.is_empty(), "released fields are gone: {missing:#?}");
}
