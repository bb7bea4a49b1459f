//! Finds the exits of a replay's target, for its plan and for its worker.

use crate::api::{AcceptedLoss, ReplayOperation, ReplayRun};
use crate::broker::BrokerError;
use crate::broker::replay::TargetWatch;
use crate::broker::replay::preflight::PreflightReader;
use crate::replay::exits::{ExitQuery, OutgoingMessages, RunDepth, TargetUse};
use crate::replay::plan::exit_findings::exit_findings;
use crate::replay::plan::preflight::PreflightFinding;
use crate::topology::observed::BrokerFacts;

/// Reads the exits of the target. `None` for a discard, which has no target.
pub(super) async fn watch_target(
    run: &ReplayRun,
    accepted: &[AcceptedLoss],
    messages: OutgoingMessages,
    broker: &BrokerFacts,
    reader: PreflightReader<'_>,
) -> Result<Option<TargetWatch>, BrokerError> {
    let target_use = match run.operation() {
        ReplayOperation::Replay => TargetUse::Consumption,
        ReplayOperation::SetAside => TargetUse::Storage,
        ReplayOperation::Discard => return Ok(None),
    };
    let query = ExitQuery {
        target: run.target.clone(),
        target_use,
        work_queue: Some(run.rewriting.work_queue.clone()),
        replayed_queue: Some(run.from.clone()),
        failure_queues: run.failure_queues.clone(),
        has_own_retries: run.external_dlq.is_some(),
        accepted: accepted.iter().map(|loss| (*loss).into()).collect(),
    };
    TargetWatch::open(reader.management, reader.vhost, broker, query, messages).await.map(Some)
}

/// The findings of the exits for the planned messages.
pub(super) async fn check_exits(
    run: &ReplayRun,
    accepted: &[AcceptedLoss],
    messages: &OutgoingMessages,
    broker: &BrokerFacts,
    reader: PreflightReader<'_>,
) -> Result<Vec<PreflightFinding>, BrokerError> {
    if messages.is_empty() {
        return Ok(Vec::new());
    }
    let Some(watch) = watch_target(run, accepted, messages.clone(), broker, reader).await? else {
        return Ok(Vec::new());
    };
    let exits = watch.exits();
    let depths = reader.depths(exits.counted_queues()).await?;
    Ok(exit_findings(&exits, &watch.permit(&depths, RunDepth::default())))
}
