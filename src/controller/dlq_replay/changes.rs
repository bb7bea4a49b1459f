//! The users who have changed a running replay, with the fields that may change.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use redrive_resources::conditions::shortened;
use redrive_resources::{DlqReplay, DlqReplaySpec, DlqReplayStatus, ReplayChange};
use serde_json::{Map, Value};

/// Changes that the status keeps. The first entry, the creation, is always kept.
const MAX_CHANGES: usize = 20;

/// The fields that may change while a replay runs, except the approval, which has its own record.
const FIELDS: [&str; 4] = ["suspend", "cancel", "pace", "guard"];

/// Records the changes since the last status write.
pub(super) fn record(object: &DlqReplay, status: &mut DlqReplayStatus, now: &Time) {
    let settings = settings(&object.spec);
    let changes = &mut status.changes;
    if changes.last().is_some_and(|last| last.settings == settings) {
        return;
    }
    let generation = object.metadata.generation.unwrap_or(1);
    let by = match generation {
        1 => object.spec.requested_by.clone(),
        _ => object.changed_by().map(str::to_owned),
    };
    if changes.len() == MAX_CHANGES {
        changes.remove(1);
    }
    changes.push(ReplayChange { generation, time: now.clone(), by, settings });
}

fn settings(spec: &DlqReplaySpec) -> String {
    let is_set = |value: &Value| !matches!(value, Value::Null | Value::Bool(false));
    let all = serde_json::to_value(spec).unwrap_or_default();
    let fields = FIELDS.iter().filter_map(|field| Some((*field, all.get(field)?)));
    let set = fields.filter(|(_, value)| is_set(value));
    let settings: Map<String, Value> = set.map(|(field, value)| (field.to_owned(), value.clone())).collect();
    shortened(Value::Object(settings).to_string())
}

#[cfg(test)]
mod tests {
    use kube::ResourceExt;
    use redrive_resources::annotations::CHANGED_BY;
    use redrive_resources::conditions::now;
    use serde_json::json;

    use super::*;

    fn replay(generation: i64, more: Value) -> DlqReplay {
        let mut spec = json!({
            "pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "requestedBy": "alice",
        });
        spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let mut replay = DlqReplay::new("r", serde_json::from_value(spec).unwrap());
        replay.metadata.generation = Some(generation);
        replay.metadata.uid = Some("u".to_owned());
        replay
    }

    fn by(mut replay: DlqReplay, changed_by: &str) -> DlqReplay {
        replay.annotations_mut().insert(CHANGED_BY.to_owned(), changed_by.to_owned());
        replay
    }

    #[test]
    fn each_change_is_recorded_with_its_user() {
        let mut status = DlqReplayStatus::default();
        let approval = json!({"approval": {"approvedBy": "b", "maxMessages": 3, "planHash": "h"}});
        for mut replay in [
            replay(1, json!({})),
            replay(1, json!({})),
            // An approval is not recorded as a change.
            by(replay(2, approval), "u/2 bob"),
            by(replay(3, json!({"suspend": true})), "u/3 bob smith"),
            // Another user, whose client doesn't set the annotation.
            by(replay(4, json!({"pace": {"messagesPerSecond": 5}})), "u/3 bob smith"),
            // Two changes, of which the operator saw one.
            by(replay(6, json!({"cancel": true})), "u/6 bob"),
            // A copy of another replay.
            by(replay(7, json!({})), "v/7 bob"),
        ] {
            replay.status = Some(status.clone());
            record(&replay, &mut status, &now());
            status.observed_generation = replay.metadata.generation;
        }
        let changes = status.changes;
        let found: Vec<_> = changes
            .iter()
            .map(|change| (change.generation, change.by.as_deref(), change.settings.as_str()))
            .collect();
        assert_eq!(
            found,
            [
                (1, Some("alice"), "{}"),
                (3, Some("bob smith"), r#"{"suspend":true}"#),
                (4, None, r#"{"pace":{"messagesPerSecond":5}}"#),
                (6, None, r#"{"cancel":true}"#),
                (7, None, "{}"),
            ]
        );
    }

    #[test]
    fn the_first_and_the_last_changes_are_kept() {
        let mut status = DlqReplayStatus::default();
        for generation in 1..=30 {
            let replay = replay(generation, json!({"suspend": generation % 2 == 0}));
            record(&replay, &mut status, &now());
        }
        let changes = status.changes;
        assert_eq!((changes.len(), changes[0].generation, changes[19].generation), (MAX_CHANGES, 1, 30));
    }
}
