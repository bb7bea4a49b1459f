//! `redrive replay` creates the replays that the API server accepts as manifests, and no others.

use std::process::Command;

use kube::CustomResourceExt;
use redrive_resources::DlqReplay;
use serde_json::Value;

use super::cluster::Cluster;
use crate::manifests::{base, cases};

/// Fields of the specification, each with the flag that takes its value.
const FLAGS: [(&str, &str); 27] = [
    ("justification", "justification"),
    ("to/exchange/routingKey", "to-key"),
    ("select/causes/0", "cause"),
    ("select/fingerprints/0", "fingerprint"),
    ("select/failedAfter", "failed-after"),
    ("select/failedBefore", "failed-before"),
    ("select/olderThan", "older-than"),
    ("select/newerThan", "newer-than"),
    ("select/expression", "expression"),
    ("select/limit", "limit"),
    ("select/scanLimit", "scan-limit"),
    ("pace/messagesPerSecond", "rate"),
    ("pace/batch", "batch"),
    ("pace/window", "window"),
    ("pace/ramp/from", "ramp-from"),
    ("guard/stopOnReturnPercent", "stop-on-return-percent"),
    ("guard/sample", "sample"),
    ("guard/minReturns", "min-returns"),
    ("guard/canary/messages", "canary-messages"),
    ("guard/canary/tries", "canary-tries"),
    ("guard/pauseAboveTargetDepth", "pause-above-target-depth"),
    ("guard/maxUnroutable", "max-unroutable"),
    ("guard/waitForReturns", "wait-for-returns"),
    ("maxReplaysPerMessage", "max-replays-per-message"),
    ("notBefore", "not-before"),
    ("deadline", "deadline"),
    // It has no flag, and must not get one.
    ("approval", "approval"),
];

fn flags(object: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut flags = vec![format!("--name={}", text(&object["metadata"]["name"]))];
    for (field, flag) in FLAGS {
        flags.extend(
            object.pointer(&format!("/spec/{field}")).map(|value| format!("--{flag}={}", text(value))),
        );
    }
    flags.extend((object["spec"]["adaptivePace"] == true).then(|| "--adaptive".to_owned()));
    for side in ["from", "to"] {
        let Some(places) = object["spec"][side].as_object() else { continue };
        let places =
            places.iter().map(|(kind, fields)| match fields.get("name").or(fields.get("category")) {
                Some(name) => format!("{kind}:{}", text(name)),
                None => kind.replace('L', "-l").replace('Q', "-q"),
            });
        flags.push(format!("--{side}"));
        flags.extend(places);
    }
    flags
}

/// The manifest that the command would send, unless it refuses the flags.
fn printed(flags: &[String]) -> Option<Value> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    let output = command.args(["replay", "orders", "--print", "-o", "json"]).args(flags).output().unwrap();
    output.status.success().then(|| serde_json::from_slice(&output.stdout).unwrap())
}

#[tokio::test]
async fn manifest_cases_are_validated_alike_as_flags() {
    let cluster = Cluster::connect("flags").await;
    let mut cases = cases();
    cases.retain(|case| case.base == "replay" && case.updates.is_empty());
    assert!(cases.len() > 20);
    for case in cases {
        let is_created = match printed(&flags(&case.object())) {
            Some(manifest) => cluster.complaints_on_create(&manifest).await.is_empty(),
            None => false,
        };
        assert_eq!(is_created, case.refused.is_empty(), "{}", case.case);
    }
    cluster.leave().await;
}

#[test]
fn numeric_flags_have_the_bounds_of_their_fields() {
    let definition = serde_json::to_value(DlqReplay::crd()).unwrap();
    let spec = &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let mut bounds = 0;
    for (field, flag) in FLAGS {
        let schema = field.split('/').fold(spec, |schema, name| &schema["properties"][name]);
        let is_accepted = |value: f64| {
            printed(&[flags(&base("replay")), vec![format!("--{flag}={value}")]].concat()).is_some()
        };
        for (name, outwards) in [("minimum", -1.0), ("maximum", 1.0)] {
            let Some(bound) = schema[name].as_f64() else { continue };
            assert!(
                is_accepted(bound) && !is_accepted(bound + outwards),
                "the {name} of --{flag} is not {bound}"
            );
            bounds += 1;
        }
    }
    assert!(bounds > 20);
}
