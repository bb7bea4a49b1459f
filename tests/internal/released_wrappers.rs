//! Each released wrapper gives the result of the code that has replaced it.

#![allow(deprecated, reason = "these tests are the only callers")]

use redrive_replay::plan::settings::RunSettings;
use redrive_testkit::lab::checked;
use serde_json::json;

use crate::resources::{DlqReplaySpec, ReplayPolicy, ReplayRun, RetryPipelineSpec, RunName};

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
    let spec: RetryPipelineSpec = serde_json::from_value(spec).unwrap();
    let pipeline = checked(&spec.to_topology());
    let name = || RunName { namespace: "shop", name: "run", uid: "uid" };
    let replay = DlqReplaySpec::default();
    let policy = ReplayPolicy::default();
    assert_same_run(
        &replay.to_run(name(), &pipeline, &[], &policy).unwrap(),
        &replay.to_pipeline_settings(name(), &pipeline, &[], &policy).unwrap(),
    );
    assert_same_run(
        &spec.recovery_run(&pipeline).unwrap().unwrap(),
        &spec.recovery_settings(&pipeline).unwrap().unwrap(),
    );
}
