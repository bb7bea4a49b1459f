//! What the releases have stored is taken over: pipelines with their status, and what they have on the broker.

use std::collections::BTreeMap;
use std::path::Path;

use kube::ResourceExt;
use kube::api::{Patch, PatchParams};
use reqwest::Method;
use rstest::rstest;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::support::world::{World, describe};
use crate::support::{eventually, kubernetes};

/// What that version has written on a version of the broker, as text.
fn stored(commit: &str, version: &str, file: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(commit);
    std::fs::read_to_string(folder.join(format!("rabbitmq-{version}")).join(file)).unwrap()
}

/// The export of edcfc26 from RabbitMQ 4.3 lacks the internal exchanges that its bindings name. Other exports have them.
fn with_internal_exchanges(mut definitions: Value) -> Value {
    for (commit, version) in [("edcfc26", "40"), ("b669898", "43")] {
        let other: Value = serde_json::from_str(&stored(commit, version, "definitions.json")).unwrap();
        for exchange in other["exchanges"].as_array().unwrap() {
            let has = |list: &str, key: &str| {
                definitions[list].as_array().unwrap().iter().any(|one| one[key] == exchange["name"])
            };
            if (has("bindings", "source") || has("bindings", "destination")) && !has("exchanges", "name") {
                definitions["exchanges"].as_array_mut().unwrap().push(exchange.clone());
            }
        }
    }
    definitions
}

#[derive(Deserialize)]
struct List {
    items: Vec<Value>,
}

/// The only objects that later versions add to a pipeline.
const ADDED: &str = ".return.replay";
/// The exchange for the errors that consumers report.
const REPORTS: &str = ".dlx.failed";

/// The rule for replayed messages, and the header by which its replacement is limited to one pipeline.
const RULE: &str = "x-redrive-on-failure";
const SCOPE: &str = "x-redrive-work-queue";

#[rstest]
#[case::on_4_3("43")]
#[case::differs_on_4_0("40")]
#[tokio::test]
async fn pipelines_of_a_release_are_taken_over_as_they_are(
    #[case] version: &str,
    #[values("b669898", "edcfc26")] commit: &str,
) {
    let mut world = World::on(version, "released").await;
    let pipelines: List = serde_yaml::from_str(&stored(commit, version, "pipelines.yaml")).unwrap();
    let mut definitions = stored(commit, version, "definitions.json");
    // The markers name the namespace and the UIDs, which are others here.
    definitions = definitions.replace(&format!("released-{version}"), &world.namespace);
    let mut created = BTreeMap::new();
    for mut item in pipelines.items {
        item["spec"]["vhost"] = json!(world.vhost);
        let name = item["metadata"]["name"].as_str().unwrap().to_owned();
        let manifest = json!({
            "apiVersion": item["apiVersion"], "kind": item["kind"], "spec": item["spec"],
            "metadata": {"name": name, "namespace": world.namespace},
        });
        let pipeline = kubernetes::create(&world.pipelines(), &manifest).await.unwrap();
        let before = item["metadata"]["uid"].as_str().unwrap();
        definitions = definitions.replace(before, &pipeline.uid().unwrap());
        created.insert(name, item["status"].take());
    }
    let definitions = with_internal_exchanges(serde_json::from_str(&definitions).unwrap());
    let marker =
        definitions["bindings"].as_array().unwrap().iter().find(|one| one["source"] == "redrive.owner");
    let cluster = marker.unwrap()["arguments"]["cluster"].as_str().unwrap().to_owned();
    world.broker.call(Method::POST, &["definitions", &world.vhost], definitions).await;
    let broker = world.broker.get(&["global-parameters", "internal_cluster_id"]).await["value"].clone();
    for (name, mut status) in created.clone() {
        status["brokerId"] = broker.clone();
        let text = status.to_string().replace(&format!("released-{version}"), &world.namespace);
        let status: Value = serde_json::from_str(&text).unwrap();
        let patch = Patch::Merge(json!({"status": status}));
        world.pipelines().patch_status(&name, &PatchParams::default(), &patch).await.unwrap();
    }
    let before = world.broker.contents(&world.vhost).await;

    world.settings.cluster_id = Some(cluster);
    world.start();
    for name in created.keys() {
        let source = world.get(name).await.spec.source.queue.name;
        eventually(&format!("{name} has its exchange and its rule for replays"), async || {
            let contents = world.broker.contents(&world.vhost).await;
            let has_exchange = contents.iter().any(|line| line.contains(&format!("{source}{ADDED}")));
            let has_old_rule = contents.iter().any(|line| line.contains(RULE) && !line.contains(SCOPE));
            if has_exchange && !has_old_rule { Ok(()) } else { Err(describe(&world.get(name).await)) }
        })
        .await;
    }
    // Whatever else there was to write would be written by then.
    world.looked_at(2).await;
    for name in created.keys() {
        world.ready(name).await;
        world.assert_no_event(name, "DriftFound").await;
    }
    let after = world.broker.contents(&world.vhost).await;
    let rules =
        |lines: &[String]| lines.iter().filter(|line| line.contains(RULE) && !line.contains(REPORTS)).count();
    assert_eq!(rules(&after), rules(&before));
    let gone: Vec<_> = before.iter().filter(|line| !after.contains(line) && !line.contains(RULE)).collect();
    let is_expected = |line: &str| [ADDED, SCOPE, REPORTS].iter().any(|part| line.contains(part));
    let new: Vec<_> = after.iter().filter(|line| !before.contains(line) && !is_expected(line)).collect();
    assert!(gone.is_empty() && new.is_empty(), "gone: {gone:#?}, new: {new:#?}");
    world.leave().await;
}
