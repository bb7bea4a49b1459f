//! Each released wrapper gives the result of the code that has replaced it.

#![allow(deprecated, reason = "these tests are the only callers")]

use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::{PlanInput, PlannedReplay};
use redrive_replay::recovery::retry_breaker::RetryBreaker;
use redrive_replay::released::preflight::{danger_of_reading, findings};
use redrive_topology::read_safety::{ReadFacts, ReaderOptions, read_refusals};

use crate::engine::properties::controls;
use crate::plans::plan_of;
use crate::preflight::{asked, facts, guard, with_origin, with_target};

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

#[test]
fn distrust_restarts_the_time_until_the_circuit_breaker_closes() {
    let mut distrusting = RetryBreaker::new(1_000);
    distrusting.distrust(5_000);
    assert_eq!(format!("{distrusting:?}"), format!("{:?}", RetryBreaker::new(5_000)));
}
