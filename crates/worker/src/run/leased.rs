//! The settings of a run from a leased queue. Pure.

use redrive_replay::policy::LeasedRun;
use redrive_replay::run::{PartState, ReplayStage};
use redrive_replay::settings::RunGuard;
use redrive_resources::ReplayOperation;

use super::task::ReplayTask;

pub(super) fn to_leased_run(task: &ReplayTask, guard: &RunGuard, saved: &PartState) -> LeasedRun {
    let plan = &task.plan;
    let test_messages = u64::from(guard.canary.messages);
    let moved = saved.checkpoint.as_ref().map_or(0, |last| last.counts.replayed + last.counts.quarantined);
    // The ids of an unfinished test are lost with its worker, so the next worker tests again.
    let was_moving = matches!(saved.activity.stage, ReplayStage::Moving | ReplayStage::AwaitingConsumers);
    let has_passed_test = was_moving && moved > test_messages;
    let most = plan.shown.max_messages().min(plan.limit().unwrap_or(i64::MAX)).unsigned_abs();
    let failure_time = task.transfer().and_then(|transfer| transfer.failure_time());
    LeasedRun {
        failure_time,
        tests_first: ReplayOperation::of(&plan.run) == ReplayOperation::Replay
            && failure_time.is_some()
            && guard.waits_for_evidence()
            && most.saturating_sub(moved) > test_messages
            && !has_passed_test,
    }
}
