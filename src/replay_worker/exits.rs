//! Finds the exits of a replay's target, for its plan and for its worker.

use crate::api::{AcceptedLoss, ReplayOperation, ReplayRun};
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::replay::TargetWatch;
use crate::brokers::rabbitmq::replay::preflight::PreflightReader;
use crate::replay::exits::{ExitQuery, ORIGINALS_CHECK, OutgoingMessages, RunDepth, TargetUse};
use crate::replay::plan::exit_findings::exit_findings;
use crate::replay::plan::preflight::PreflightFinding;
use crate::topology::observed::BrokerFacts;

/// Reads the exits of the target. `None` for a discard that keeps no originals.
pub(super) async fn watch_target(
    run: &ReplayRun,
    accepted: &[AcceptedLoss],
    messages: OutgoingMessages,
    broker: &BrokerFacts,
    reader: PreflightReader<'_>,
) -> Result<Option<TargetWatch>, BrokerError> {
    let target_use = match run.operation() {
        ReplayOperation::Replay => TargetUse::Consumption,
        ReplayOperation::Discard if !run.keeps_originals() => return Ok(None),
        ReplayOperation::SetAside | ReplayOperation::Discard => TargetUse::Storage,
    };
    let query = ExitQuery {
        target: run.target.clone(),
        target_use,
        work_queue: Some(run.rewriting.work_queue.clone()),
        replayed_queue: Some(run.from.clone()),
        failure_queues: run.failure_queues.clone(),
        limit_queue: run.rewriting.replay_limit_queue.clone(),
        originals_queue: run.originals_queue().cloned(),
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
    if messages.is_empty() && !messages.has_over_limit {
        return Ok(Vec::new());
    }
    let Some(watch) = watch_target(run, accepted, messages.clone(), broker, reader).await? else {
        return Ok(Vec::new());
    };
    let exits = watch.exits();
    let depths = reader.depths(exits.counted_queues()).await?;
    let mut findings = exit_findings(&exits, &watch.permit(&depths, RunDepth::default()));
    // The queue for the originals has its own check, which covers more than its exits.
    findings.retain(|finding| finding.check != ORIGINALS_CHECK);
    Ok(findings)
}
