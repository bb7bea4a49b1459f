//! What an inspection says about recovery, so that users don't replay what the operator would.

use jiff::Timestamp;
use redrive_resources::{RecoveryState, RetryPipeline};

use crate::cli::render::escape::clean;

/// `None` unless the pipeline's recovery reads `queue`.
pub(super) fn recovery_note(pipeline: &RetryPipeline, queue: &str, now: Timestamp) -> Option<String> {
    if pipeline.spec.recovery.is_none() || queue != pipeline.spec.dead_letter_name() {
        return None;
    }
    let Some(status) = pipeline.recovery_status() else {
        return Some("Recovery is on, but the operator has not reported on it yet.".to_owned());
    };
    if let Some(warning) = status.staleness(now) {
        return Some(format!("Recovery is on, but {warning}."));
    }
    if status.state == RecoveryState::Blocked {
        return Some(format!("Recovery is blocked: {}.", clean(&status.message)));
    }
    let rest = match status.given_up {
        Some(count @ 1..) => format!("It has given up {count} of them: redrive status shows why."),
        _ => "redrive status shows its next step.".to_owned(),
    };
    Some(format!("Recovery is on: the operator replays the dead letters of an outage by itself. {rest}"))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    fn pipeline(changes: &Value) -> RetryPipeline {
        let mut status = json!({"state": "Waiting", "reason": "Outage", "message": "why"});
        json_patch::merge(&mut status, changes);
        let spec = json!({"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "q"}}, "recovery": {}});
        serde_json::from_value(json!({"metadata": {}, "spec": spec, "status": {"recovery": status}})).unwrap()
    }

    #[rstest]
    #[case(json!({}), "by itself. redrive status shows its next step")]
    #[case(json!({"givenUp": 3}), "given up 3 of them")]
    #[case(json!({"state": "Blocked"}), "blocked: why")]
    #[case(json!({"validUntil": "2020-01-01T00:00:00Z"}), "out of date")]
    #[case(json!(null), "not reported")]
    fn note_follows_the_state_of_recovery(#[case] changes: Value, #[case] expected: &str) {
        let note = recovery_note(&pipeline(&changes), "q.dlq", Timestamp::MAX).unwrap();
        assert!(note.contains(expected), "{note}");
    }

    #[test]
    fn queue_without_recovery_has_no_note() {
        let mut pipeline = pipeline(&json!({}));
        assert_eq!(recovery_note(&pipeline, "q.dlq.quarantine.poison", Timestamp::MAX), None);
        pipeline.spec.recovery = None;
        assert_eq!(recovery_note(&pipeline, "q.dlq", Timestamp::MAX), None);
    }
}
