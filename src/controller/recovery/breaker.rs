//! The next state of a pipeline's circuit breaker. Pure.

use redrive_replay::recovery::retry_breaker::RetryBreaker;
use redrive_replay::recovery::traffic::TrafficSamples;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{
    BreakerMode, BreakerState, BreakerStatus, DlqReplay, RecoveryState, RecoveryStatus, RetryPipeline, Time,
};
use redrive_topology::consumers::{BlindSpot, ConsumerVerdict};

use crate::controller::consumer_verdicts::LastConsumerCheck;

/// The state that the status reports.
pub(super) fn current(pipeline: &RetryPipeline) -> Option<&BreakerStatus> {
    pipeline.recovery_status()?.circuit_breaker.as_ref()
}

/// Whether the breaker has detected an outage.
pub(super) fn is_tripped(status: Option<&BreakerStatus>) -> bool {
    status.is_some_and(|status| matches!(status.state, BreakerState::Open | BreakerState::WouldOpen))
}

/// Whether recovery can't drain the DLQ. An edit that is not reconciled yet does not count, because it blocks recovery
/// only briefly.
pub(super) fn prevents_draining(
    pipeline: &RetryPipeline,
    status: &RecoveryStatus,
    replays: &[&DlqReplay],
) -> bool {
    let mut started = replays
        .iter()
        .filter(|replay| replay.is_automatic() && replay.admission().is_some() && replay.summary().is_none());
    let mut conditions = pipeline.status.iter().flat_map(|status| &status.conditions);
    let is_reconciled = conditions.any(|one| one.observed_generation == pipeline.metadata.generation);
    (status.state == RecoveryState::Blocked && is_reconciled)
        || started.any(|replay| replay.spec.suspend || replay.phase() == Some(ReplayReason::Paused))
}

/// The breaker's next status; `None` without a circuit breaker. Without new `traffic` it neither opens nor closes.
/// While recovery `is_blocked` it is closed, because no replay would make up for the skipped retries.
pub(super) fn next(
    pipeline: &RetryPipeline,
    breaker: &mut RetryBreaker,
    traffic: Option<&TrafficSamples>,
    consumers: LastConsumerCheck,
    retries: usize,
    is_blocked: bool,
    now: Time,
) -> Option<BreakerStatus> {
    let spec = pipeline.spec.recovery.as_ref()?.circuit_breaker.as_ref()?;
    let thresholds = spec.thresholds(retries);
    let last = current(pipeline);
    let closes =
        if spec.mode == Some(BreakerMode::Report) { RetryBreaker::would_close } else { RetryBreaker::closes };
    let outage = match last.filter(|_| is_tripped(last)) {
        Some(_) if traffic.is_some_and(|traffic| closes(breaker, traffic, &thresholds)) => None,
        Some(last) => Some(last.message.clone()),
        None => traffic.and_then(|traffic| breaker.opens(traffic, &thresholds)).map(|window| {
            format!("{} of the last {} messages failed", window.failures, window.failures + window.successes)
        }),
    };
    let (state, message) = match (spec.mode.unwrap_or_default(), outage, why_unavailable(consumers, last)) {
        (BreakerMode::ForceOpen, ..) => (BreakerState::ForcedOpen, "the mode is ForceOpen".to_owned()),
        _ if is_blocked => (
            BreakerState::Closed,
            "recovery is blocked or paused, and could not replay skipped retries".to_owned(),
        ),
        // Unlike a replay, a skipped retry has no check of its route.
        _ if pipeline.needs_repair() => {
            (BreakerState::Closed, "the pipeline is not Ready, so messages keep their retries".to_owned())
        }
        (BreakerMode::Enforce, Some(why), _) => (BreakerState::Open, why),
        (BreakerMode::Report, Some(why), _) => (BreakerState::WouldOpen, why),
        (_, None, Some(why)) => (BreakerState::Unavailable, why),
        (_, None, None) => (BreakerState::Closed, "no outage is detected".to_owned()),
    };
    let since = last.filter(|last| last.state == state).map_or(now, |last| last.since.clone());
    Some(BreakerStatus { state, message, since })
}

/// Why the broker counts no deliveries. After a restart, the last status applies until the pipeline is reconciled.
fn why_unavailable(consumers: LastConsumerCheck, last: Option<&BreakerStatus>) -> Option<String> {
    match consumers {
        LastConsumerCheck::Done(Some(ConsumerVerdict::Unknown(
            blind_spot @ (BlindSpot::NoStatistics | BlindSpot::Amqp10),
        ))) => Some(blind_spot.reason().to_owned()),
        LastConsumerCheck::Done(_) => None,
        LastConsumerCheck::Pending => {
            last.filter(|last| last.state == BreakerState::Unavailable).map(|last| last.message.clone())
        }
    }
}
