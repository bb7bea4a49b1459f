//! One active replay per pipeline.
//!
//! Two sources decide which replay is active: the claims of this process, and the status of all replays. After
//! a start of the operator the claims are empty, but a replay that was admitted and has not ended is still active.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use kube::ResourceExt;

use super::{finalizer, history};
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, DlqReplayStatus, RetryPipelineStatus};

/// Namespace and name of a pipeline.
type ReplayedPipeline = (String, String);

/// The active replay of each pipeline.
#[derive(Debug, Default)]
pub(super) struct ActiveReplays(Mutex<HashMap<ReplayedPipeline, ActiveReplay>>);

#[derive(Debug)]
struct ActiveReplay {
    uid: String,
    name: String,
}

impl ActiveReplays {
    /// Claims the pipeline for a replay. The error is the name of the replay that is already active.
    /// `others` are all replays, or none if this replay has the claim already.
    pub(super) fn claim<'a>(
        &self,
        replay: &DlqReplay,
        others: impl IntoIterator<Item = &'a DlqReplay>,
    ) -> Result<(), String> {
        let uid = replay.uid().unwrap_or_default();
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let others: Vec<&DlqReplay> = others.into_iter().collect();
        // A user may have removed the finalizer of a replay and deleted it.
        let exists = |claim: &ActiveReplay| {
            others.is_empty() || others.iter().any(|other| other.metadata.uid.as_ref() == Some(&claim.uid))
        };
        if let Some(claim) = claims.get(&pipeline(replay)).filter(|claim| claim.uid != uid && exists(claim)) {
            return Err(claim.name.clone());
        }
        let at_work = |other: &&DlqReplay| {
            pipeline(other) == pipeline(replay)
                && other.metadata.uid != replay.metadata.uid
                && is_at_work(other)
        };
        if let Some(other) = others.into_iter().find(at_work) {
            return Err(other.name_any());
        }
        claims.insert(pipeline(replay), ActiveReplay { uid, name: replay.name_any() });
        Ok(())
    }

    /// Releases the pipeline for the next replay.
    pub(super) fn release(&self, replay: &DlqReplay) {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if claims.get(&pipeline(replay)).is_some_and(|claim| Some(&claim.uid) == replay.metadata.uid.as_ref())
        {
            claims.remove(&pipeline(replay));
        }
    }
}

fn pipeline(replay: &DlqReplay) -> ReplayedPipeline {
    (replay.namespace().unwrap_or_default(), replay.spec.pipeline_ref.name.clone())
}

/// The oldest other replay of the same pipeline that waits for its turn.
pub(super) fn next_in_line<'a>(
    replay: &DlqReplay,
    others: impl Iterator<Item = &'a DlqReplay>,
) -> Option<&'a DlqReplay> {
    in_line(replay, others).min_by_key(|other| turn(other))
}

/// How many waiting replays of the same pipeline have their turn before this one.
pub(super) fn ahead_in_line<'a>(replay: &DlqReplay, others: impl Iterator<Item = &'a DlqReplay>) -> usize {
    in_line(replay, others).filter(|other| turn(other) < turn(replay)).count()
}

fn in_line<'a>(
    replay: &DlqReplay,
    others: impl Iterator<Item = &'a DlqReplay>,
) -> impl Iterator<Item = &'a DlqReplay> {
    let waiting = others.filter(|other| other.phase() == Some(ReplayReason::Scheduled));
    waiting.filter(|other| pipeline(other) == pipeline(replay) && other.metadata.uid != replay.metadata.uid)
}

/// The order of waiting replays. One with a start time may wait for that instead.
fn turn(replay: &DlqReplay) -> impl Ord + use<> {
    (replay.spec.not_before.is_some(), replay.creation_timestamp(), replay.name_any())
}

/// Whether a replay was admitted and has not ended, or its pipeline doesn't record the end yet. Until then the
/// pipeline's budget does not include the messages that the replay has moved.
pub(super) fn is_at_work(replay: &DlqReplay) -> bool {
    let is_recorded = |status: &DlqReplayStatus| status.summary.is_some() && !finalizer::has(replay);
    replay.status.as_ref().is_some_and(|status| status.admission.is_some() && !is_recorded(status))
}

/// Messages that the other replays of a pipeline, which its status doesn't record yet, may still move without
/// approval.
pub(super) fn unapproved<'a>(
    replay: &DlqReplay,
    others: impl IntoIterator<Item = &'a DlqReplay>,
    status: &RetryPipelineStatus,
) -> i64 {
    let is_recorded = |other: &DlqReplay| {
        history::has_run(status, &other.name_any(), &history::spec_hash(&other.spec)).is_some()
    };
    let same = |other: &&DlqReplay| {
        pipeline(other) == pipeline(replay)
            && other.metadata.uid != replay.metadata.uid
            && is_at_work(other)
            && !is_recorded(other)
    };
    let admissions =
        others.into_iter().filter(same).filter_map(|other| other.status.as_ref()?.admission.as_ref());
    let unapproved = admissions.filter(|admission| admission.by != crate::api::AdmittedBy::Approval);
    unapproved.map(|admission| admission.max_messages.unwrap_or(i64::MAX)).fold(0, i64::saturating_add)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use serde_json::{Value, json};

    use super::*;
    use crate::api::annotations::REPLAY_FINALIZER;
    use crate::api::conditions::Time;

    fn replay(name: &str, pipeline: &str, status: Value) -> DlqReplay {
        serde_json::from_value(json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
            "metadata": {"name": name, "namespace": "shop", "uid": name},
            "spec": {"pipelineRef": {"name": pipeline}, "justification": "the fix is deployed"},
            "status": status,
        }))
        .unwrap()
    }

    fn admitted(by: &str, most: i64) -> Value {
        json!({"admission": {"by": by, "maxMessages": most, "time": "2026-01-01T00:00:00Z"}})
    }

    #[test]
    fn a_replay_that_was_removed_with_its_finalizer_holds_nothing() {
        let active = ActiveReplays::default();
        let (a, b) = (replay("a", "orders", json!({})), replay("b", "orders", json!({})));
        assert_eq!(active.claim(&a, [&a, &b]), Ok(()));
        assert_eq!(active.claim(&b, [&a, &b]), Err("a".to_owned()));
        assert_eq!(active.claim(&b, [&b]), Ok(()));
    }

    #[test]
    fn an_end_that_the_pipeline_does_not_record_yet_counts_as_at_work() {
        let mut status = admitted("Budget", 10);
        status["summary"] = json!({
            "result": "Completed", "message": "-", "finished": "2026-01-01T00:00:00Z", "matched": 7, "replayed": 7,
            "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        });
        let mut ended = replay("a", "orders", status);
        assert!(!is_at_work(&ended));
        ended.metadata.finalizers = Some(vec![REPLAY_FINALIZER.to_owned()]);
        assert!(is_at_work(&ended));
        assert_eq!(
            unapproved(&replay("b", "orders", json!({})), [&ended], &RetryPipelineStatus::default()),
            10
        );
    }

    #[test]
    fn a_second_one_waits_for_the_first_and_names_it() {
        let active = ActiveReplays::default();
        let (a, b, c) = (
            replay("a", "orders", json!({})),
            replay("b", "orders", json!({})),
            replay("c", "carts", json!({})),
        );
        assert_eq!(active.claim(&a, []), Ok(()));
        assert_eq!(active.claim(&a, []), Ok(()));
        assert_eq!(active.claim(&b, []), Err("a".to_owned()));
        assert_eq!(active.claim(&c, []), Ok(()));
        active.release(&b);
        assert_eq!(active.claim(&b, []), Err("a".to_owned()));
        active.release(&a);
        assert_eq!(active.claim(&b, []), Ok(()));
    }

    #[test]
    fn after_a_start_whoever_was_let_through_is_still_the_first() {
        let running = replay("a", "orders", admitted("Budget", 5));
        let mut ended = admitted("Budget", 5);
        ended["summary"] = json!({
            "result": "Completed", "message": "m", "finished": "2026-01-01T00:00:00Z",
            "matched": 0, "replayed": 0, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        });
        let ended = replay("z", "orders", ended);
        let b = replay("b", "orders", json!({}));
        assert_eq!(ActiveReplays::default().claim(&b, [&ended, &running]), Err("a".to_owned()));
        assert_eq!(ActiveReplays::default().claim(&b, [&ended, &b]), Ok(()));
        assert_eq!(ActiveReplays::default().claim(&running, [&running]), Ok(()));
    }

    #[test]
    fn the_oldest_waiting_replay_of_the_pipeline_is_next() {
        let waiting = |name: &str, pipeline: &str, reason: &str, second: i64| {
            let condition = json!({
                "type": "Succeeded", "status": "Unknown", "reason": reason, "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            });
            let mut replay = replay(name, pipeline, json!({"conditions": [condition]}));
            replay.metadata.creation_timestamp = Some(Time(Timestamp::from_second(second).unwrap()));
            replay
        };
        let all = [
            waiting("ended", "orders", "Scheduled", 0),
            waiting("elsewhere", "carts", "Scheduled", 1),
            waiting("unapproved", "orders", "AwaitingApproval", 2),
            waiting("younger", "orders", "Scheduled", 4),
            waiting("older", "orders", "Scheduled", 3),
        ];
        assert_eq!(next_in_line(&all[0], all.iter()).unwrap().name_any(), "older");
        assert_eq!([0, 4, 3].map(|index| ahead_in_line(&all[index], all.iter())), [0, 1, 2]);
    }

    #[test]
    fn what_others_may_still_move_unapproved_counts() {
        let b = replay("b", "orders", json!({}));
        let others = [
            replay("a", "orders", admitted("Budget", 5)),
            replay("c", "orders", admitted("Approval", 500)),
            replay("d", "carts", admitted("Budget", 7)),
            replay("b", "orders", admitted("Budget", 9)),
        ];
        assert_eq!(unapproved(&b, &others, &RetryPipelineStatus::default()), 5);
    }
}
