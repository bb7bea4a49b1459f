//! Whether a worker still reports. A running pod proves nothing: its process can be frozen, or cut off from the API
//! server. Pure.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use redrive_resources::{DlqReplay, ReplayProgress};

/// The longest time between two writes of a worker, unless its replay is suspended.
pub(super) const INTERVAL: Duration = Duration::from_secs(20);

/// The silence after which a worker's last report no longer counts.
pub(crate) const MAX_SILENCE: Duration = Duration::from_secs(60);

/// Whether a worker should only wait for a user.
pub(super) fn is_on_hold(replay: &DlqReplay) -> bool {
    replay.spec.suspend && !replay.spec.cancel
}

/// Whether a worker may write nothing. Its last report then stays true even if it has died.
pub(super) fn may_rest(is_on_hold: bool, progress: Option<&ReplayProgress>) -> bool {
    is_on_hold && progress.is_some_and(|progress| progress.stage().is_paused())
}

/// For how long the worker has owed a report: since its last one, or since the last change that it must answer. Workers
/// of earlier versions have no heartbeat, and owe only the answer to a cancellation.
pub(crate) fn silence(replay: &DlqReplay, now: Timestamp) -> Duration {
    let Some(status) = &replay.status else { return Duration::ZERO };
    let heartbeat = status.progress.as_ref().and_then(|progress| progress.checkpoint().heartbeat.as_ref());
    let has_just_changed = status.observed_generation != replay.metadata.generation;
    if may_rest(is_on_hold(replay), replay.progress())
        || has_just_changed
        || heartbeat.is_none() && !replay.spec.cancel
    {
        return Duration::ZERO;
    }
    let since = heartbeat.max(status.changes.last().map(|change| &change.time));
    since.and_then(|since| Duration::try_from(now.duration_since(since.0)).ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use redrive_resources::Time;
    use redrive_resources::WorkerCheckpoint;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + second).unwrap()
    }

    #[rstest]
    #[case::after_its_report(json!({}), Some(30), 70)]
    #[case::after_a_resumption(json!({}), Some(-900), 100)]
    #[case::suspended(json!({"suspend": true, "state": "Paused"}), Some(30), 0)]
    #[case::suspended_without_an_answer(json!({"suspend": true}), Some(30), 70)]
    #[case::suspended_and_cancelled(json!({"suspend": true, "cancel": true}), Some(-900), 100)]
    #[case::earlier_version(json!({}), None, 0)]
    #[case::earlier_version_cancelled(json!({"cancel": true}), None, 100)]
    fn silence_counts_from_the_last_report_or_change(
        #[case] mut spec: Value,
        #[case] heartbeat: Option<i64>,
        #[case] seconds: u64,
    ) {
        spec["pipelineRef"] = json!({"name": "orders"});
        spec["justification"] = json!("the fix is deployed");
        let state = spec.as_object_mut().unwrap().remove("state").unwrap_or(json!("Running"));
        let progress = ReplayProgress {
            checkpoint: Some(WorkerCheckpoint {
                heartbeat: heartbeat.map(|second| Time(at(second))),
                ..Default::default()
            }),
            stage_fields: serde_json::from_value(json!({"state": state})).unwrap(),
            ..Default::default()
        };
        let change = json!({"generation": 2, "time": Time(at(0)), "settings": "{}"});
        let replay = json!({
            "metadata": {"generation": 2},
            "spec": spec,
            "status": {"observedGeneration": 2, "progress": progress, "changes": [change]},
        });
        assert_eq!(silence(&serde_json::from_value(replay).unwrap(), at(100)).as_secs(), seconds);
    }
}
