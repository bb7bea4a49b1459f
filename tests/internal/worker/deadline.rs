//! Replays without a cluster that take longer than the default deadline.

use std::sync::Arc;

use redrive_resources::conditions::ReplayReason;
use redrive_topology::finding_code::FindingCode;
use rstest::rstest;
use serde_json::{Value, json};

use super::with_dead_letters;
use crate::internal_tests::harness::{TestDirectReplay, WORK_QUEUE};

#[rstest]
#[case::derived(Value::Null, ReplayReason::Completed)]
#[case::set_by_the_user(json!("1h"), ReplayReason::DeadlineExceeded)]
#[tokio::test(start_paused = true)]
async fn long_replay_either_completes_or_was_planned_with_a_warning(
    #[case] deadline: Value,
    #[case] wanted: ReplayReason,
) {
    let fixture = with_dead_letters(10).await;
    let spec = json!({"pace": {"batch": 1, "pauseBetweenBatches": "10m"}, "deadline": deadline});
    let direct = TestDirectReplay::plan(Arc::new(fixture.broker.clone()), "", &spec).await;
    let plan = direct.replay.parts[0].replay.status.clone().unwrap().plan.unwrap();
    let has_warning = plan.findings.iter().any(|finding| finding.code == FindingCode::DeadlineTooShort);

    let parts = direct.run().await;

    assert_eq!(parts[WORK_QUEUE].summary.result, wanted);
    assert_eq!(has_warning, wanted == ReplayReason::DeadlineExceeded, "{:?}", plan.findings);
}
