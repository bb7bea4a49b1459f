//! Writes `status.recovery`, with an event for each change of state.

use redrive_resources::conditions::shortened;
use redrive_resources::{BreakerState, RecoveryState, RecoveryStatus, RetryPipeline};
use serde_json::json;

use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::controller::events::EventKind;
use crate::controller::patch_status::{patch_status, set};

/// Writes nothing if the status is the same.
pub(super) async fn save(
    pipeline: &RetryPipeline,
    next: Option<&RecoveryStatus>,
    context: &Context,
) -> Result<(), WriteError> {
    let last = pipeline.recovery_status();
    if last == next {
        return Ok(());
    }
    let removal = || json!({"op": "remove", "path": "/status/recovery"});
    let step = next.map_or_else(removal, |status| set("recovery", &json!(status)));
    context.last_written.record(&patch_status(&context.client, pipeline, true, vec![step], true).await?);
    for (kind, reason, note) in next.map(|next| events(last, next)).unwrap_or_default() {
        context.events.publish(pipeline, kind, &reason, "Recover", &note).await;
    }
    Ok(())
}

fn events(last: Option<&RecoveryStatus>, next: &RecoveryStatus) -> Vec<(EventKind, String, String)> {
    let kind = |is_warning| if is_warning { EventKind::Warning } else { EventKind::Normal };
    let mut events = Vec::new();
    let last_breaker = last.and_then(|last| last.circuit_breaker.as_ref());
    if let Some(breaker) = &next.circuit_breaker
        && breaker.state != last_breaker.map_or(BreakerState::Closed, |last| last.state)
    {
        let reason = format!("CircuitBreaker{:?}", breaker.state);
        events.push((kind(breaker.state != BreakerState::Closed), reason, breaker.message.clone()));
    }
    if last.map(|last| last.state) != Some(next.state) {
        let reason = format!("Recovery{:?}", next.state);
        events.push((kind(next.state == RecoveryState::Blocked), reason, next.message.clone()));
    }
    let given_up = |status: &RecoveryStatus| status.given_up.unwrap_or_default();
    if given_up(next) > last.map_or(0, given_up) {
        let reasons = Vec::from_iter(next.given_up_because.iter().map(ToString::to_string));
        let note = shortened(format!(
            "dead letters that recovery has given up: {}; {}",
            given_up(next),
            reasons.join("; ")
        ));
        events.push((EventKind::Warning, "MessagesGivenUp".to_owned(), note));
    }
    if let Some(overload) = &next.overload
        && last.is_none_or(|last| last.overload != next.overload)
    {
        events.push((EventKind::Warning, "RecoverySlowed".to_owned(), overload.to_string()));
    }
    events
}
