//! The settings of a run from a leased queue, and the runs that such a queue refuses. Pure.

use redrive_replay::engine::LeasedRun;
use redrive_replay::settings::RunGuard;

use crate::brokers::interface::Transfer;
use crate::replay_worker::plan::WorkerPlan;
use crate::resources::{ProgressState, ReplayOperation, ReplayProgress};

pub(super) fn to_leased_run(
    plan: &WorkerPlan,
    transfer: &dyn Transfer,
    guard: &RunGuard,
    saved: &ReplayProgress,
) -> LeasedRun {
    let test_messages = i64::from(guard.canary.messages);
    // The ids of an unfinished test are lost with its worker, so the next worker tests again.
    let has_passed_test = saved.state == Some(ProgressState::Running) && saved.moved() > test_messages;
    let most = plan.shown.max_messages().min(plan.limit().unwrap_or(i64::MAX));
    LeasedRun {
        failure_time: transfer.failure_time(),
        tests_first: ReplayOperation::of(&plan.run) == ReplayOperation::Replay
            && transfer.failure_time().is_some()
            && guard.waits_for_evidence()
            && most - saved.moved() > test_messages
            && !has_passed_test,
    }
}

/// Why the first message must not move.
pub(super) fn refuse_leased_run(plan: &WorkerPlan) -> Option<String> {
    let why = "an adaptive pace would read and hide the whole queue in each round: use a fixed pace";
    (plan.broker.capabilities().has_leased_reads && plan.run.is_adaptive).then(|| why.to_owned())
}
