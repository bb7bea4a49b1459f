//! The next state of a pipeline's circuit breaker. Pure.

use crate::api::{BreakerMode, BreakerState, BreakerStatus, DlqReplay, RetryPipeline, Time};
use crate::replay::recovery::retry_breaker::RetryBreaker;
use crate::replay::recovery::traffic::TrafficHistory;
use crate::topology::consumers::BlindSpot;

/// A replay whose messages all fail stops before it has moved so many.
const TEST_MESSAGES: i64 = 100;

/// The state that the status reports.
pub(super) fn current(pipeline: &RetryPipeline) -> Option<&BreakerStatus> {
    pipeline.recovery_status()?.circuit_breaker.as_ref()
}

/// Whether the breaker has detected an outage.
pub(super) fn is_tripped(status: Option<&BreakerStatus>) -> bool {
    status.is_some_and(|status| matches!(status.state, BreakerState::Open | BreakerState::WouldOpen))
}

/// Whether an automatic replay may still be testing a dependency that no other traffic has shown to be up.
pub(super) fn is_testing(replay: &DlqReplay) -> bool {
    let progress = replay.status.as_ref().and_then(|status| status.progress.as_ref());
    replay.spec.recovery.as_ref().is_some_and(|recovery| !recovery.others_succeed)
        && replay.summary().is_none()
        && progress.is_none_or(|progress| progress.replayed <= TEST_MESSAGES)
}

/// `None` without a circuit breaker. Without new `traffic` it neither opens nor closes.
pub(super) fn next(
    pipeline: &RetryPipeline,
    breaker: &mut RetryBreaker,
    traffic: Option<&TrafficHistory>,
    now: Time,
) -> Option<BreakerStatus> {
    let spec = pipeline.spec.recovery.as_ref()?.circuit_breaker.as_ref()?;
    let effective = pipeline.status.as_ref().and_then(|status| status.effective.as_ref());
    let thresholds = spec.thresholds(effective.map_or(0, |effective| effective.delays.len()));
    let last = current(pipeline);
    let outage = match last.filter(|_| is_tripped(last)) {
        Some(_) if traffic.is_some_and(|traffic| breaker.closes(traffic, &thresholds)) => None,
        Some(last) => Some(last.message.clone()),
        None => traffic.and_then(|traffic| breaker.opens(traffic, &thresholds)).map(|window| {
            format!(
                "{} of the last {} deliveries failed",
                window.failures,
                window.failures + window.successes
            )
        }),
    };
    let (state, message) = match (spec.mode.unwrap_or_default(), outage, blind_spot(pipeline)) {
        (BreakerMode::ForceOpen, ..) => (BreakerState::ForcedOpen, "the mode is ForceOpen".to_owned()),
        (BreakerMode::Enforce, Some(why), _) => (BreakerState::Open, why),
        (BreakerMode::Report, Some(why), _) => (BreakerState::WouldOpen, why),
        (_, None, Some(why)) => (BreakerState::Unavailable, why.to_owned()),
        (_, None, None) => (BreakerState::Closed, "no outage is detected".to_owned()),
    };
    Some(last.filter(|last| last.state == state).cloned().unwrap_or(BreakerStatus {
        state,
        message,
        since: now,
    }))
}

/// Why the broker counts no deliveries, by the condition ConsumersHealthy.
fn blind_spot(pipeline: &RetryPipeline) -> Option<&'static str> {
    let conditions = &pipeline.status.as_ref()?.conditions;
    let mut reasons = [BlindSpot::NoStatistics, BlindSpot::Amqp10].map(BlindSpot::reason).into_iter();
    reasons.find(|reason| conditions.iter().any(|condition| condition.message.ends_with(reason)))
}
