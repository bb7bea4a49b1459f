//! Upgrades: the operator takes over the pipelines, statuses and broker objects of released versions.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::path::Path;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use reqwest::Method;
use rstest::rstest;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::support::amqp::Wire;
use crate::support::replays::{DLQ, SOURCE, moved};
use crate::support::world::{World, describe, inventory};
use crate::support::{eventually, kubernetes};

/// A file that the release `commit` has produced.
fn recorded(commit: &str, file: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(commit);
    std::fs::read_to_string(folder.join(file)).unwrap()
}

/// As [`recorded`], on this version of the broker.
fn stored(commit: &str, version: &str, file: &str) -> String {
    recorded(commit, &format!("rabbitmq-{version}/{file}"))
}

/// Later exports from RabbitMQ 4.3 lack the internal exchanges that their bindings name. Other exports have them.
fn with_internal_exchanges(mut definitions: Value) -> Value {
    let complete =
        [("edcfc26", "40"), ("f263f3a", "40"), ("b669898", "43"), ("d0c58ec", "40"), ("7f8b5ca", "40")];
    for (commit, version) in complete {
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

fn stored_pipelines(commit: &str, version: &str) -> Vec<Value> {
    serde_yaml::from_str::<List>(&stored(commit, version, "pipelines.yaml")).unwrap().items
}

/// Loads a release's definitions, and creates the pipelines with their status. Returns their names.
async fn restore(world: &mut World, commit: &str, version: &str, pipelines: Vec<Value>) -> Vec<String> {
    let mut definitions = match (commit, version) {
        // The same vhost, after a replay has declared the queue of originals.
        ("7f8b5ca", "43") => include_str!("../released/7f8b5ca/definitions-with-originals.json").to_owned(),
        _ => stored(commit, version, "definitions.json"),
    };
    // The ownership markers contain the namespace and the UIDs, which differ in this test.
    definitions = definitions.replace(&format!("released-{version}"), &world.namespace);
    let mut created = BTreeMap::new();
    for mut item in pipelines {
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
    world.settings.cluster_id = Some(cluster);
    created.into_keys().collect()
}

/// The only objects that later versions add to a pipeline.
const ADDED: &str = ".return.replay";
/// The exchange for the errors that consumers report.
const REPORTS: &str = ".dlx.failed";

/// The header of the routing rule for replayed messages. Its replacement also matches `SCOPE`, which limits it to one
/// pipeline.
const RULE: &str = "x-redrive-on-failure";
const SCOPE: &str = "x-redrive-work-queue";

#[rstest]
#[case::on_4_3("43")]
#[case::differs_on_4_0("40")]
#[tokio::test]
async fn pipelines_of_an_older_release_get_only_the_expected_additions(
    #[case] version: &str,
    #[values("b669898", "edcfc26")] commit: &str,
) {
    let mut world = World::on(version, "released").await;
    let names = restore(&mut world, commit, version, stored_pipelines(commit, version)).await;
    let before = world.broker.contents(&world.vhost).await;

    world.start();
    for name in &names {
        let source = world.get(name).await.spec.source.queue.name;
        eventually(&format!("{name} has its exchange and its rule for replays"), async || {
            let contents = world.broker.contents(&world.vhost).await;
            let has_exchange = contents.iter().any(|line| line.contains(&format!("{source}{ADDED}")));
            let has_old_rule = contents.iter().any(|line| line.contains(RULE) && !line.contains(SCOPE));
            if has_exchange && !has_old_rule { Ok(()) } else { Err(describe(&world.get(name).await)) }
        })
        .await;
    }
    // Any further write would have happened after two more reads.
    world.looked_at(2).await;
    for name in &names {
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

#[rstest]
#[case::of_d0c58ec_on_4_3("d0c58ec", "43")]
#[case::of_d0c58ec_on_4_0("d0c58ec", "40")]
#[case::of_3b39ebf_on_4_3("3b39ebf", "43")]
#[case::of_3b39ebf_on_4_0("3b39ebf", "40")]
#[case::of_8379fc7_on_4_3("8379fc7", "43")]
#[case::of_8379fc7_on_4_0("8379fc7", "40")]
#[case::f263f3a_on_4_3("f263f3a", "43")]
#[case::f263f3a_on_4_0("f263f3a", "40")]
#[tokio::test]
async fn pipelines_of_the_last_release_need_no_write(#[case] commit: &str, #[case] version: &str) {
    let mut world = World::on(version, "released-last").await;
    let names = restore(&mut world, commit, version, stored_pipelines(commit, version)).await;
    let before = world.broker.contents(&world.vhost).await;
    // The restored status is Ready already. A new generation shows that the operator has reconciled.
    for name in &names {
        world.edit(name, json!({"owner": {"team": "upgraded"}})).await;
    }
    world.start();
    for name in &names {
        world.ready(name).await;
    }
    world.looked_at(2).await;
    for name in &names {
        world.assert_no_event(name, "Drift").await;
    }
    assert!(world.proxy.writes().is_empty(), "{:#?}", world.proxy.writes());
    assert_eq!(world.broker.contents(&world.vhost).await, before);
    world.leave().await;
}

#[rstest]
#[case::on_4_3("43", &["kept.queue.redrive.originals"])]
#[case::on_4_0("40", &[])]
#[tokio::test]
async fn pipelines_of_7f8b5ca_get_only_markers_on_their_auxiliary_objects(
    #[case] version: &str,
    #[case] originals: &[&str],
) {
    const ERRORS: &str = "recovering.queue.redrive.errors";
    let mut world = World::on(version, "released-markers").await;
    let names = restore(&mut world, "7f8b5ca", version, stored_pipelines("7f8b5ca", version)).await;
    for queue in originals {
        world.broker.fill(&world.vhost, queue, 3).await;
    }
    let before = world.broker.contents(&world.vhost).await;
    // The queue of recent errors and its exchange have the same name.
    let auxiliary = [originals, &[ERRORS, ERRORS]].concat();

    world.start();

    eventually("the inventories list the auxiliary objects", async || {
        let mut created = Vec::new();
        for name in ["kept", "recovering"] {
            created.extend(inventory(&world.get(name).await, "Created"));
        }
        created.retain(|entry| entry.contains(".redrive."));
        if created.len() == auxiliary.len() { Ok(()) } else { Err(format!("{created:?}")) }
    })
    .await;
    world.looked_at(2).await;
    for name in &names {
        world.ready(name).await;
        world.assert_no_event(name, "Drift").await;
    }
    let after = world.broker.contents(&world.vhost).await;
    assert!(before.iter().all(|line| after.contains(line)));
    let added = Vec::from_iter(after.iter().filter(|line| !before.contains(line)));
    let is_marker =
        |line: &&String| line.contains("redrive.owner") && auxiliary.iter().any(|name| line.contains(name));
    assert!(added.len() == auxiliary.len() && added.iter().all(is_marker), "{added:#?}");
    assert_eq!(world.proxy.writes().len(), auxiliary.len(), "{:#?}", world.proxy.writes());
    for queue in originals {
        world.until_messages(&[(queue, 3)]).await;
    }
    world.leave().await;
}

fn to_table(exported: &Value) -> FieldTable {
    let fields = exported.as_object().unwrap().iter();
    fields.map(|(name, value)| (name.as_str().into(), to_amqp(value))).collect::<BTreeMap<_, _>>().into()
}

fn to_amqp(exported: &Value) -> AMQPValue {
    match exported {
        Value::String(text) => AMQPValue::LongString(text.as_str().into()),
        Value::Number(number) => AMQPValue::LongLongInt(number.as_i64().unwrap()),
        Value::Array(items) => AMQPValue::FieldArray(items.iter().map(to_amqp).collect::<Vec<_>>().into()),
        table => table["timestamp"]
            .as_u64()
            .map_or_else(|| AMQPValue::FieldTable(to_table(table)), AMQPValue::Timestamp),
    }
}

/// Checks that an output has each released value. Of the values at `varying` only the type is compared.
fn assert_kept(released: &Value, output: &Value, path: &str, varying: &[&str]) {
    match released {
        Value::Object(fields) => {
            for (name, field) in fields {
                assert_kept(field, &output[name], &format!("{path}/{name}"), varying);
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for (index, item) in items.iter().enumerate() {
                assert_kept(item, &output[index], &format!("{path}/{index}"), varying);
            }
        }
        _ if varying.contains(&path) => assert_eq!(discriminant(output), discriminant(released), "{path}"),
        _ => assert_eq!(output, released, "{path}"),
    }
}

#[tokio::test]
async fn status_keeps_the_fields_of_7f8b5ca() {
    let mut world = World::for_replays("released-status").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    let released: Value = serde_json::from_str(&recorded("7f8b5ca", "status.json")).unwrap();
    let fields = released["queues"][0].as_object().unwrap();
    let uri = format!("http://{}@{}", world.broker.user, world.broker.address);
    let status = ["status", "--broker", &uri, "--vhost", &world.vhost, "-o", "json"];
    eventually("the dead-letter queue has each released field, with its type", async || {
        let (_, output, _) = run(&status, &[("REDRIVE_BROKER_PASSWORD", &world.broker.password)]).await;
        let output: Value = serde_json::from_str(&output).unwrap();
        assert!(output["omissions"].is_array());
        let queue = &output["queues"][0];
        let is_kept = fields.iter().all(|(name, value)| discriminant(value) == discriminant(&queue[name]));
        is_kept.then_some(()).ok_or_else(|| queue.to_string())
    })
    .await;
    world.leave().await;
}

/// Parses YAML or JSON, with the test's namespace in place of the recorded one.
fn parse_in(world: &World, text: &str) -> Value {
    serde_yaml::from_str(&text.replace("released-43", &world.namespace)).unwrap()
}

/// Declares an exchange again, with the bindings of which it is the source.
async fn set_internal(world: &World, name: &str, is_internal: bool) {
    let (broker, path) = (&world.broker, ["exchanges", &world.vhost, name]);
    let mut exchange = broker.get(&path).await;
    let bindings = broker.get(&["exchanges", &world.vhost, name, "bindings", "source"]).await;
    exchange["internal"] = json!(is_internal);
    broker.delete(&path).await;
    broker.put(&path, exchange).await;
    for binding in bindings.as_array().unwrap() {
        let kind = if binding["destination_type"] == "queue" { "q" } else { "e" };
        let destination = binding["destination"].as_str().unwrap();
        broker.post(&["bindings", &world.vhost, "e", name, kind, destination], binding.clone()).await;
    }
}

/// The pipeline `none` with the dead letters that `commit` has exported, and their lines. No operator runs yet.
async fn with_dead_letters(commit: &str) -> (World, Vec<Value>) {
    let mut world = World::for_replays("released-replay").await;
    let pipeline = parse_in(&world, &recorded(commit, "pipeline-with-replays.yaml"));
    restore(&mut world, commit, "43", vec![pipeline]).await;
    let exported: Vec<Value> =
        recorded(commit, "export.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    // A fingerprint covers the exchange, and no client may publish to an internal one.
    set_internal(&world, "none.queue.dlx", false).await;
    let wire = Wire::open(&world).await;
    for line in &exported {
        let properties = BasicProperties::default()
            .with_content_type("text/plain".into())
            .with_delivery_mode(2)
            .with_message_id(line["properties"]["messageId"].as_str().unwrap().into())
            .with_headers(to_table(&line["headers"]));
        let body = line["body"].as_str().unwrap();
        wire.publish_with_body("none.queue.dlx", "k", vec![properties], body.as_bytes()).await;
    }
    set_internal(&world, "none.queue.dlx", true).await;
    world.until_messages(&[("none.queue.dlq", 3)]).await;
    (world, exported)
}

#[rstest]
#[tokio::test]
async fn released_dead_letters_keep_their_outputs(#[values("f263f3a", "7f8b5ca")] commit: &str) {
    let (world, exported) = with_dead_letters(commit).await;
    let parse = |text: &str| parse_in(&world, text);
    let (code, report, error) = run(&["inspect", "none", "-n", &world.namespace, "-o", "json"], &[]).await;
    assert_eq!(code, 0, "{error}");
    let mut released = parse(&recorded(commit, "inspect.json"));
    if commit == "f263f3a" {
        // That release dates a cause from the failure after the replay.
        released["causes"][0]["firstFailure"] = json!("2026-12-28T06:25:28Z");
    }
    let age = "/counts/2/values/0/value";
    assert_kept(&released, &parse(&report), "", &[age, "/causes/0/activity"]);

    let broker = &world.broker;
    let uri = format!("http://{}@{}", broker.user, broker.address);
    let export = [
        "export",
        "--broker",
        &uri,
        "--amqp",
        &broker.amqp,
        "--vhost",
        &world.vhost,
        "--queue",
        "none.queue.dlq",
    ];
    let (code, lines, error) = run(&export, &[("REDRIVE_BROKER_PASSWORD", &broker.password)]).await;
    assert_eq!((code, lines.lines().count()), (0, 3), "{error}");
    let varying = ["/headers/x-acquired-count", "/headers/x-delivery-count"];
    for (released, line) in exported.iter().zip(lines.lines()) {
        assert_kept(released, &serde_json::from_str(line).unwrap(), "", &varying);
    }
    world.leave().await;
}

/// Creates the recorded ConfigMap with the messages of an exact plan, for the replay with this `uid`.
async fn store_fingerprints(world: &World, uid: &str, config_map: &str) {
    let mut stored = parse_in(world, config_map);
    stored["metadata"] = json!({"name": format!("redrive-plan-{uid}")});
    let config_maps = Api::<ConfigMap>::namespaced(world.client.clone(), &world.namespace);
    config_maps.create(&Default::default(), &serde_json::from_value(stored).unwrap()).await.unwrap();
}

#[rstest]
#[tokio::test]
async fn released_plan_starts(#[values("f263f3a", "7f8b5ca")] commit: &str) {
    let (mut world, _) = with_dead_letters(commit).await;
    let mut planned = parse_in(&world, &recorded(commit, "planned-replay.yaml"));
    planned["spec"].as_object_mut().unwrap().remove("requestedBy");
    world.replay("planned", planned["spec"].take()).await;
    let status = Patch::Merge(json!({"status": planned["status"]}));
    let replay = world.replays().patch_status("planned", &PatchParams::default(), &status).await.unwrap();
    if planned["status"]["plan"]["exact"].is_object() {
        let config_map = recorded(commit, "planned-replay-fingerprints.yaml");
        store_fingerprints(&world, &replay.uid().unwrap(), &config_map).await;
    }
    world.start();
    world.edit_replay("planned", json!({"suspend": false})).await;
    let replay = world.until_phase("planned", "Completed").await;
    assert_eq!(moved(&replay), 3);
    assert_kept(&planned["status"]["plan"], &json!(replay.status.unwrap().plan), "", &[]);
    world.until_messages(&[("none.queue", 3), ("none.queue.dlq", 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn exact_plan_of_8379fc7_starts_with_its_edit_and_leaves_later_messages() {
    let mut world = World::for_replays("released-exact").await;
    world.start();
    let spec = json!({
        "retry": {"mode": "None", "delays": null},
        "deadLetter": {"parkingLot": true},
        "replayPolicy": {"allowEdit": true, "allowBody": true},
    });
    world.create_ready("orders", spec).await;
    world.stop().await;
    let wire = Wire::open(&world).await;
    let message = |id: &str| BasicProperties::default().with_delivery_mode(2).with_message_id(id.into());
    let messages = ["m0", "later", "m1", "m2"].map(message).to_vec();
    wire.publish_with_body("", DLQ, messages, br#"{"tenant":"old"}"#).await;

    let planned = parse_in(&world, &recorded("8379fc7", "planned-edit.yaml"));
    world.replay("edited", planned["spec"].clone()).await;
    let status = Patch::Merge(json!({"status": planned["status"]}));
    let replay = world.replays().patch_status("edited", &PatchParams::default(), &status).await.unwrap();
    let config_map = recorded("8379fc7", "planned-edit-fingerprints.yaml");
    store_fingerprints(&world, &replay.uid().unwrap(), &config_map).await;

    world.start();
    world.edit_replay("edited", json!({"suspend": false})).await;
    let replay = world.until_phase("edited", "Completed").await;
    assert_kept(&planned["status"]["plan"], &json!(replay.status.unwrap().plan), "", &[]);
    world.until_messages(&[(SOURCE, 3), (DLQ, 1), ("orders.queue.redrive.originals", 3)]).await;
    assert!(wire.drain(SOURCE).await.iter().all(|message| message.data == br#"{"tenant":"new"}"#));
    world.leave().await;
}
