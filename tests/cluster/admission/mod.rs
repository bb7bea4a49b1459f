//! Validation by the API server, including its error messages. `tests/support/manifests.rs` explains the table.

mod approval;
mod careful;
mod cluster;
mod command;
mod flags;
mod floor;
mod people;
pub(crate) mod place;
mod recovery;
mod status;
mod team_console;
mod verified;
mod written;

use cluster::Cluster;
use redrive_resources::crds;
use serde_json::Value;

use crate::manifests::{Case, base, cases, documents, merged, yaml_files};

fn verdict(case: &Case, found: &[String]) -> Option<String> {
    let mut expected = case.refused.clone();
    expected.sort();
    (found != expected).then(|| format!("{}\n    expected {expected:#?}\n    found {found:#?}", case.case))
}

#[tokio::test]
async fn api_server_validates_every_creation_as_the_table_expects() {
    let cluster = Cluster::connect("creates").await;
    let mut wrong = Vec::new();
    for case in cases().iter().filter(|case| case.updates.is_empty()) {
        let object = case.object();
        wrong.extend(verdict(case, &cluster.complaints_on_create(&object).await));
    }
    cluster.leave().await;
    assert!(wrong.is_empty(), "{} cases differ:\n{}", wrong.len(), wrong.join("\n"));
}

#[tokio::test]
async fn api_server_validates_every_update_as_the_table_expects() {
    let cluster = Cluster::connect("updates").await;
    let mut wrong = Vec::new();
    for case in &cases() {
        if !case.updates.is_empty() {
            let object = case.object();
            let found = cluster.complaints_on_update(&object, &case.updates).await;
            wrong.extend(verdict(case, &found));
        }
    }
    cluster.leave().await;
    assert!(wrong.is_empty(), "{} cases differ:\n{}", wrong.len(), wrong.join("\n"));
}

#[tokio::test]
async fn the_api_server_accepts_every_example() {
    let cluster = Cluster::connect("examples").await;
    let mut wrong = Vec::new();
    // The golden files hold the output of `redrive replay --print`.
    for path in [yaml_files("examples"), yaml_files("tests/golden/cli")].concat() {
        for mut object in documents::<Value>(&path) {
            // The dry run uses the test's namespace.
            object["metadata"].as_object_mut().unwrap().remove("namespace");
            if object["apiVersion"] == "redrive.dev/v1alpha1" {
                let found = cluster.complaints_on_create(&object).await;
                if !found.is_empty() {
                    wrong.push(format!("{}: {found:#?}", path.display()));
                }
            }
        }
    }
    cluster.leave().await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Needs no cluster. A rule that no case violates is untested.
#[test]
fn every_validation_rule_is_violated_by_some_case() {
    fn messages(schema: &Value, found: &mut Vec<String>) {
        let rules = schema["x-kubernetes-validations"].as_array();
        for rule in rules.into_iter().flatten() {
            found.push(rule["message"].as_str().unwrap().to_owned());
        }
        match schema {
            Value::Object(members) => members.values().for_each(|part| messages(part, found)),
            Value::Array(items) => items.iter().for_each(|part| messages(part, found)),
            _ => {}
        }
    }
    let mut rules = Vec::new();
    for crd in crds::all() {
        messages(&serde_json::to_value(crd).unwrap(), &mut rules);
    }
    rules.sort();
    rules.dedup();
    let refused: Vec<String> = cases().into_iter().flat_map(|case| case.refused).collect();
    rules.retain(|message| !refused.iter().any(|complaint| complaint.ends_with(message.as_str())));
    assert_eq!(rules, Vec::<String>::new(), "no case in tests/manifests breaks these");
}
