//! Each released wrapper gives the result of the code that has replaced it.

#![allow(deprecated, reason = "these tests are the only callers")]

use std::time::Duration;

use serde_json::json;

use super::lab::checked;
use super::plans::plan_of;
use super::preflight::{asked, facts, guard, with_origin, with_target};
use super::replay_engine::properties::{controls, unlimited};
use crate::api::{DlqReplaySpec, ReplayPolicy, ReplayRun, RetryPipelineSpec, RunName};
use crate::replay::engine::{Engine, EngineOptions, Setup};
use crate::replay::plan::counts::SelectionCounts;
use crate::replay::plan::preflight::{danger_of_reading, findings};
use crate::replay::plan::{PlanInput, PlannedReplay};
use crate::replay::recovery::retry_breaker::RetryBreaker;
use crate::replay::settings::RunSettings;
use crate::topology::read_safety::{ReadFacts, ReaderOptions, read_refusals};

#[test]
fn new_engine_has_the_default_options() {
    let setup =
        || Setup { limits: unlimited(None), controls: controls(10, 5, 5), checkpoint: None, planned: None };
    let released = Engine::new(setup(), Duration::ZERO);
    let current = Engine::start(setup(), EngineOptions::default(), Duration::ZERO);
    assert_eq!(format!("{released:?}"), format!("{current:?}"));
}

#[test]
fn plan_and_danger_of_reading_have_the_refusals_of_the_queue() {
    let exclusive = with_origin(|queue| queue.exclusive = true);
    let read = ReadFacts { name: exclusive.from.clone(), is_exclusive: true, ..ReadFacts::default() };
    let refusals = read_refusals(&read, ReaderOptions::default());
    let pace = controls(10, 5, 5).pace;
    let input = PlanInput { spec: "{}", pace: &pace, guard: &guard(), asked: asked(), limit: None };
    let summary =
        Some(SelectionCounts { examined: 9, matching: 7, colliding: 2, ..SelectionCounts::default() });
    let released = PlannedReplay::new(&input, &exclusive, summary.clone());
    assert_eq!(released, plan_of(&input, &exclusive, &refusals, summary));
    assert_eq!(danger_of_reading(&exclusive.from_queue.unwrap()), Some(refusals[0].message.clone()));
}

#[test]
fn findings_warn_about_the_limits_of_the_target() {
    let limited = with_target(|queue| {
        queue.max_length = Some(5);
        queue.message_ttl = Some(300);
    });
    let checks =
        |facts| Vec::from_iter(findings(facts, &asked(), &guard(), None).iter().map(|found| found.check));
    assert_eq!(checks(&limited), ["TargetDropsHead", "TargetExpires"]);
    assert_eq!(findings(&facts(), &asked(), &guard(), None), []);
}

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

#[test]
fn distrust_restarts_the_time_until_the_circuit_breaker_closes() {
    let mut distrusting = RetryBreaker::new(1_000);
    distrusting.distrust(5_000);
    assert_eq!(format!("{distrusting:?}"), format!("{:?}", RetryBreaker::new(5_000)));
}
