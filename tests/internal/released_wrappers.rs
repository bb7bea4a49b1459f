//! Each released wrapper gives the result of the code that has replaced it.

#![allow(deprecated, reason = "these tests are the only callers")]

use kube::{CustomResourceExt, Resource};
use redrive_replay::plan::settings::RunSettings;
use redrive_testkit::lab::checked;
use rstest::rstest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::api::{self, DlqReplaySpec, ReplayPolicy, ReplayRun, RetryPipelineSpec, RunName};
use crate::resources;

fn assert_same_run(released: &ReplayRun, current: &RunSettings) {
    assert_eq!(released.from, current.from);
    assert_eq!(released.target, current.target);
    assert_eq!(released.criteria, current.criteria);
    assert_eq!(released.rewriting, current.rewriting);
    assert_eq!(released.pace, current.pace);
    assert_eq!(released.guard, current.guard);
    assert_eq!(released.limits, current.limits);
    assert_eq!(released.immutable, current.immutable);
}

#[test]
fn runs_of_a_replay_and_of_recovery_have_their_settings() {
    let spec = json!({"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "orders"}}, "recovery": {}});
    let current: resources::RetryPipelineSpec = serde_json::from_value(spec.clone()).unwrap();
    let spec: RetryPipelineSpec = serde_json::from_value(spec).unwrap();
    let pipeline = checked(&spec.to_topology());
    let name = || RunName { namespace: "shop", name: "run", uid: "uid" };
    let replay = DlqReplaySpec::default();
    let policy = ReplayPolicy::default();
    assert_same_run(
        &replay.to_run(name(), &pipeline, &[], &policy).unwrap(),
        &resources::DlqReplaySpec::default()
            .to_pipeline_settings(name(), &pipeline, &[], &resources::ReplayPolicy::default())
            .unwrap(),
    );
    assert_same_run(
        &spec.recovery_run(&pipeline).unwrap().unwrap(),
        &current.recovery_settings(&pipeline).unwrap().unwrap(),
    );
}

fn round_trip<T: Serialize + DeserializeOwned>(manifest: &str) -> Value {
    let json: Value = serde_yaml::from_str(manifest).unwrap();
    serde_json::to_value(serde_json::from_value::<T>(json).unwrap()).unwrap()
}

fn assert_same_resource<Released, Current>(manifest: &str)
where
    Released: Resource<DynamicType = ()> + CustomResourceExt + Serialize + DeserializeOwned,
    Current: Resource<DynamicType = ()> + CustomResourceExt + Serialize + DeserializeOwned,
{
    let written = round_trip::<Released>(manifest);
    assert!(written["status"].is_object());
    assert_eq!(written, round_trip::<Current>(manifest));
    assert_eq!(Released::crd(), Current::crd());
    assert_eq!(Released::url_path(&(), Some("shop")), Current::url_path(&(), Some("shop")));
}

#[rstest]
fn frozen_resources_keep_all_released_fields(#[values("kafka", "sqs", "nats")] broker: &str) {
    let folder = format!("{}/tests/released/d0c58ec/{broker}", env!("CARGO_MANIFEST_DIR"));
    let read = |file| std::fs::read_to_string(format!("{folder}/{file}")).unwrap();
    assert_same_resource::<api::DlqReplay, resources::DlqReplay>(&read("finished-replay.yaml"));
    assert_same_resource::<api::RetryPipeline, resources::RetryPipeline>(&read("pipeline.yaml"));
}
