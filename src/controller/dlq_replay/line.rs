//! The order of a pipeline's replays: only the replay that has the turn is planned or moves messages.
//!
//! An admitted replay has the turn through its status, even after a restart of the operator. While a replay is planned,
//! and until the watch shows its admission, it has the turn through a claim in this process.
//!
//! An adaptive replay releases its queue between rounds, so one other replay at a time is planned while it runs.

use std::collections::HashMap;

use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_replay::run::ReplayStage;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, DlqReplayStatus, ReplayTo};

use super::finalizer;

/// Namespace and name of a pipeline.
type ReplayedPipeline = (String, String);

/// Whether a replay may use its pipeline now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    /// The replay has claimed the turn.
    Ours,
    /// No replay has the turn.
    Free,
    /// Another replay has the turn, and `ahead` more wait in front of this one.
    Taken { by: String, ahead: usize },
}

/// The UID of the replay that has claimed the turn, for each pipeline.
#[derive(Debug, Default)]
pub(super) struct TurnClaims(Mutex<HashMap<ReplayedPipeline, Option<String>>>);

impl TurnClaims {
    /// The turn of a replay among `all` replays.
    pub(super) fn turn(&self, replay: &DlqReplay, all: &[&DlqReplay]) -> Turn {
        let claims = self.0.lock();
        turn(replay, claims.get(&pipeline(replay)), all)
    }

    /// The turn to make a plan.
    pub(super) fn plan_turn(&self, replay: &DlqReplay, all: &[&DlqReplay]) -> Turn {
        self.turn(replay, &delaying_plans(all))
    }

    /// Claims the turn if it is still free for a plan. An admitted replay takes precedence over the claim.
    pub(super) fn claim(&self, replay: &DlqReplay, all: &[&DlqReplay]) {
        let mut claims = self.0.lock();
        if turn(replay, claims.get(&pipeline(replay)), &delaying_plans(all)) == Turn::Free {
            claims.insert(pipeline(replay), replay.uid());
        }
    }

    /// Releases the pipeline for the next replay.
    pub(super) fn release(&self, replay: &DlqReplay) {
        let mut claims = self.0.lock();
        if claims.get(&pipeline(replay)) == Some(&replay.metadata.uid) {
            claims.remove(&pipeline(replay));
        }
    }
}

/// Whether a replay has started with an adaptive pace.
pub(super) fn moves_in_rounds(replay: &DlqReplay) -> bool {
    replay.spec.is_adaptive() && replay.admission().is_some()
}

fn delaying_plans<'a>(all: &[&'a DlqReplay]) -> Vec<&'a DlqReplay> {
    all.iter().copied().filter(|replay| !moves_in_rounds(replay)).collect()
}

fn pipeline(replay: &DlqReplay) -> ReplayedPipeline {
    (replay.namespace().unwrap_or_default(), replay.spec.pipeline_ref.name.clone())
}

fn turn(replay: &DlqReplay, claim: Option<&Option<String>>, all: &[&DlqReplay]) -> Turn {
    let has_turn = |other: &&DlqReplay| match other.admission() {
        Some(_) => is_unrecorded(other) && !has_released_queue(other),
        None => claim == Some(&other.metadata.uid),
    };
    match others(replay, all).find(has_turn) {
        Some(other) => {
            let ahead = waiting(replay, all).filter(|other| place(other) < place(replay)).count();
            Turn::Taken { by: other.name_any(), ahead }
        }
        None if claim == Some(&replay.metadata.uid) => Turn::Ours,
        None => match others(replay, all)
            .filter(|other| yields_to(replay, other))
            .min_by_key(|other| place(other))
        {
            Some(other) => Turn::Taken { by: other.name_any(), ahead: 0 },
            None => Turn::Free,
        },
    }
}

/// A suspended replay keeps its plan, so the plan must not count messages that an earlier replay is about to move.
/// It does not wait for a replay that is paused, awaits approval, or waits until `notBefore`.
/// Replays of one manifest are reconciled in any order, and can have the same creation time.
fn yields_to(replay: &DlqReplay, other: &DlqReplay) -> bool {
    let has_had_turn = other.admission().is_some()
        || other.plan().is_some()
        || other.status.as_ref().is_some_and(|status| status.accepted.is_some());
    let is_over =
        other.summary().is_some() || other.spec.cancel || other.metadata.deletion_timestamp.is_some();
    let is_held = other.spec.suspend || other.spec.dry_run || is_timed(other);
    let is_about_to_start = !has_had_turn && !is_over && !is_held;
    replay.spec.suspend && is_about_to_start && other.creation_timestamp() <= replay.creation_timestamp()
}

/// The first other replay of the same pipeline that waits for its turn.
pub(super) fn next<'a>(replay: &'a DlqReplay, all: &'a [&DlqReplay]) -> Option<&'a DlqReplay> {
    waiting(replay, all).min_by_key(|other| place(other))
}

/// Messages that the pipeline's other replays may move without approval, and that its status doesn't record yet.
pub(super) fn reserved_budget(
    replay: &DlqReplay,
    all: &[&DlqReplay],
    has_record: impl Fn(&DlqReplay) -> bool,
) -> i64 {
    let unrecorded = others(replay, all).filter(|other| is_unrecorded(other) && !has_record(other));
    let unapproved = unrecorded.filter_map(DlqReplay::admission).filter(|one| one.uses_budget());
    unapproved.map(|admission| admission.max_messages.unwrap_or(i64::MAX)).fold(0, i64::saturating_add)
}

/// The other replays of the same pipeline.
fn others<'a>(replay: &'a DlqReplay, all: &'a [&DlqReplay]) -> impl Iterator<Item = &'a DlqReplay> {
    let own = pipeline(replay);
    all.iter()
        .copied()
        .filter(move |other| other.metadata.uid != replay.metadata.uid && pipeline(other) == own)
}

fn waiting<'a>(replay: &'a DlqReplay, all: &'a [&DlqReplay]) -> impl Iterator<Item = &'a DlqReplay> {
    others(replay, all).filter(|other| other.phase() == Some(ReplayReason::Scheduled))
}

fn is_timed(replay: &DlqReplay) -> bool {
    replay.spec.not_before.is_some() || replay.spec.after_release.is_some()
}

/// The sort key of waiting replays. A replay that may be waiting for a time or a release sorts last.
fn place(replay: &DlqReplay) -> impl Ord + use<> {
    (is_timed(replay), replay.creation_timestamp(), replay.name_any())
}

/// Whether the pipeline may lack the record of a replay, so that the budget does not count its messages yet.
fn is_unrecorded(replay: &DlqReplay) -> bool {
    replay.summary().is_none() || finalizer::has(replay)
}

/// Whether a replay is paused and reads nothing, or only waits for results. A discard keeps its turn: newer messages
/// could take the place of those that another replay moves.
fn has_released_queue(replay: &DlqReplay) -> bool {
    let is_idle = |status: &DlqReplayStatus| {
        status.killed_generation.is_some() || replay.stage().is_some_and(ReplayStage::has_released_queue)
    };
    replay.summary().is_none()
        && !matches!(replay.spec.to(), ReplayTo::Discard {})
        && replay.status.as_ref().is_some_and(is_idle)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use redrive_resources::ReplayProgress;
    use redrive_resources::annotations::REPLAY_FINALIZER;
    use redrive_resources::conditions::Time;
    use serde_json::{Value, json};

    use super::*;

    fn replay(name: &str, pipeline: &str, status: Value) -> DlqReplay {
        serde_json::from_value(json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
            "metadata": {"name": name, "namespace": "shop", "uid": name},
            "spec": {"pipelineRef": {"name": pipeline}, "justification": "the fix is deployed"},
            "status": status,
        }))
        .unwrap()
    }

    fn new(name: &str) -> DlqReplay {
        replay(name, "orders", json!({}))
    }

    fn admitted(by: &str, most: i64) -> Value {
        json!({"admission": {"by": by, "maxMessages": most, "time": "2026-01-01T00:00:00Z"}})
    }

    fn taken_by(name: &str) -> Turn {
        Turn::Taken { by: name.to_owned(), ahead: 0 }
    }

    #[test]
    fn claim_blocks_only_its_pipeline_until_it_is_released() {
        let claims = TurnClaims::default();
        let a = new("a");
        let b = new("b");
        let c = replay("c", "carts", json!({}));
        let all = [&a, &b, &c];
        claims.claim(&a, &all);
        claims.claim(&b, &all);
        claims.release(&b);
        assert_eq!(all.map(|one| claims.turn(one, &all)), [Turn::Ours, taken_by("a"), Turn::Free]);
        assert_eq!(claims.turn(&b, &[&b]), Turn::Free, "a user has removed the finalizer and the replay");
        claims.release(&a);
        assert_eq!(claims.turn(&b, &all), Turn::Free);
    }

    #[test]
    fn suspended_replay_is_planned_after_an_earlier_one_that_is_about_to_start() {
        let claims = TurnClaims::default();
        let ten = new("ten");
        let mut rest = new("rest");
        rest.spec.suspend = true;
        let all = [&rest, &ten];
        claims.claim(&rest, &all);
        assert_eq!(all.map(|one| claims.plan_turn(one, &all)), [taken_by("ten"), Turn::Free]);

        let mut suspended = new("suspended");
        suspended.spec.suspend = true;
        let mut later = new("later");
        later.metadata.creation_timestamp = Some(Time(Timestamp::MAX));
        let failed_plan = replay("failed", "orders", json!({"accepted": "2026-01-01T00:00:00Z"}));
        assert_eq!(claims.plan_turn(&rest, &[&suspended, &later, &failed_plan]), Turn::Free);
    }

    #[test]
    fn an_admitted_replay_has_the_turn_until_its_pipeline_records_it() {
        let claims = TurnClaims::default();
        let b = new("b");
        let mut status = admitted("Budget", 10);
        assert_eq!(claims.turn(&b, &[&replay("a", "orders", status.clone())]), taken_by("a"));
        status["summary"] = json!({
            "result": "Completed", "message": "-", "finished": "2026-01-01T00:00:00Z", "matched": 7, "replayed": 7,
            "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        });
        let mut ended = replay("a", "orders", status);
        assert_eq!(claims.turn(&b, &[&ended]), Turn::Free);
        ended.metadata.finalizers = Some(vec![REPLAY_FINALIZER.to_owned()]);
        assert_eq!(claims.turn(&b, &[&ended]), taken_by("a"));
        assert_eq!(reserved_budget(&b, &[&ended], |_| false), 10);
    }

    #[test]
    fn adaptive_replay_keeps_its_turn_and_permits_one_plan_at_a_time() {
        let claims = TurnClaims::default();
        let b = new("b");
        let c = new("c");
        let mut running = replay("a", "orders", admitted("Budget", 5));
        assert_eq!(claims.plan_turn(&b, &[&running]), taken_by("a"));
        running.spec.adaptive_pace = true;
        let all = [&running, &b, &c];
        all.iter().for_each(|one| claims.claim(one, &all));
        assert_eq!([&b, &c].map(|one| claims.plan_turn(one, &all)), [Turn::Ours, taken_by("b")]);
        assert_eq!(claims.turn(&b, &all), taken_by("a"));
    }

    #[test]
    fn a_paused_replay_gives_up_its_turn_and_keeps_its_budget() {
        let claims = TurnClaims::default();
        let b = new("b");
        claims.claim(&new("a"), &[]);
        let stage_fields = ReplayStage::Paused { has_released_queue: true }.into();
        let released = ReplayProgress { stage_fields, ..ReplayProgress::default() };
        for (field, value) in [("progress", json!(released)), ("killedGeneration", json!(1))] {
            let mut status = admitted("Budget", 5);
            status[field] = value;
            let mut paused = replay("a", "orders", status);
            assert_eq!(claims.turn(&b, &[&paused]), Turn::Free, "{field}");
            assert_eq!(reserved_budget(&b, &[&paused], |_| false), 5);
            paused.spec.to = Some(ReplayTo::Discard {});
            assert_eq!(claims.turn(&b, &[&paused]), taken_by("a"));
        }
    }

    #[test]
    fn replay_that_awaits_results_needs_neither_the_turn_nor_the_queue() {
        let stage_fields = ReplayStage::AwaitingResults.into();
        let mut status = admitted("Budget", 5);
        status["progress"] = json!(ReplayProgress { stage_fields, ..ReplayProgress::default() });
        let waiting = replay("a", "orders", status);
        assert_eq!(turn(&new("b"), None, &[&waiting]), Turn::Free);
        assert!(!waiting.needs_queue());
        assert_eq!(reserved_budget(&new("b"), &[&waiting], |_| false), 5);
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
            &replay("running", "orders", admitted("Budget", 5)),
            &waiting("elsewhere", "carts", "Scheduled", 1),
            &waiting("unapproved", "orders", "AwaitingApproval", 2),
            &waiting("younger", "orders", "Scheduled", 4),
            &waiting("older", "orders", "Scheduled", 3),
        ];
        assert_eq!(next(all[0], &all).unwrap().name_any(), "older");
        assert_eq!(turn(all[4], None, &all), taken_by("running"));
        assert_eq!(turn(all[3], None, &all), Turn::Taken { by: "running".to_owned(), ahead: 1 });
    }

    #[test]
    fn only_unapproved_replays_of_the_same_pipeline_reserve_budget() {
        let all = [
            &replay("a", "orders", admitted("Budget", 5)),
            &replay("c", "orders", admitted("Approval", 500)),
            &replay("d", "carts", admitted("Budget", 7)),
            &replay("b", "orders", admitted("Budget", 9)),
        ];
        assert_eq!(reserved_budget(&new("b"), &all, |_| false), 5);
    }
}
