//! A worker compares the pipeline with the facts of its plan, and ignores the texts of the findings.

use redrive_dead_letter::kept::OriginalsPlace;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_worker::plan::describe_kept_originals;
use std::time::Duration;

use redrive_replay::plan::settings::RunSettings;
use redrive_resources::ReplayPlan;
use redrive_resources::conditions::ReplayReason;
use rstest::rstest;
use serde_json::json;

use super::with_dead_letters;
use crate::internal_tests::harness::{BrokerFixture, DLQ, MemoryFixture, TestReplay};

/// `originals` are a queue and its retention in seconds.
async fn plan(fixture: &MemoryFixture, originals: Option<(&str, u64)>) -> TestReplay {
    let originals = originals.map(|(queue, seconds)| OriginalsPlace {
        queue: queue.to_owned(),
        retention: Some(Duration::from_secs(seconds)),
        max_bytes: None,
    });
    let run = TestReplay::to_settings(&*fixture.client(), fixture, &json!({}));
    TestReplay::plan_run(fixture.client(), RunSettings { originals, ..run }).await.unwrap()
}

fn reword_findings(plan: &mut ReplayPlan) {
    plan.findings.iter_mut().for_each(|finding| finding.message = "reworded".to_owned());
}

/// As an older CRD does. The operator's finding remains.
fn prune_facts(plan: &mut ReplayPlan) {
    let kept = plan
        .stored_facts
        .take()
        .unwrap()
        .originals
        .map(|kept| describe_kept_originals(&kept, BrokerWords::COMMON));
    plan.findings.extend(kept.map(|message| Finding::info(FindingCode::OriginalsKept, message).into()));
}

#[rstest]
#[case::unchanged(Some(("kept", 3_600)), ReplayReason::Completed, 0)]
#[case::other_retention(Some(("kept", 60)), ReplayReason::Failed, 3)]
#[case::other_queue(Some(("other", 3_600)), ReplayReason::Failed, 3)]
#[case::not_kept(None, ReplayReason::Failed, 3)]
#[tokio::test(start_paused = true)]
async fn replay_runs_only_while_the_originals_are_kept_as_planned(
    #[case] originals: Option<(&str, u64)>,
    #[case] result: ReplayReason,
    #[case] left: u64,
    #[values(reword_findings, prune_facts)] change: fn(&mut ReplayPlan),
) {
    let fixture = with_dead_letters(3).await;
    fixture.broker.declare("kept", None);
    fixture.broker.declare("other", None);
    let mut replay = plan(&fixture, originals).await;
    replay.plan = plan(&fixture, Some(("kept", 3_600))).await.plan;
    change(&mut replay.plan.shown);

    let outcome = replay.finish().await;

    assert_eq!((outcome.result, fixture.broker.count_ready(DLQ)), (result, left), "{}", outcome.message);
}
