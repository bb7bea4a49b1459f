//! The conditions of a replay, computed from its phase.

use redrive_resources::conditions::cut;
use redrive_resources::conditions::{MAX_MESSAGE, ReplayCondition, ReplayReason, put, shortened};
use redrive_resources::field_phrase::FieldPhrase;
use redrive_resources::{Condition, DlqReplay, DlqReplayStatus, ReplayProgress};

/// The maximum size of `status.waitsFor`, which is a column of `kubectl get`.
const MAX_WAIT_TEXT: usize = 56;

/// The phase of a replay, from which its conditions follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ReplayPhase {
    /// No messages have moved: the replay is being planned, or waits for an approval, its start time or another replay.
    Waiting,
    /// A replay worker moves messages.
    Moving,
    /// The replay is paused.
    Paused,
    /// The replay has ended.
    Ended,
}

/// The phase, reason and message from which all conditions of a replay are set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReplayConditionUpdate {
    pub(super) phase: ReplayPhase,
    pub(super) reason: ReplayReason,
    pub(super) message: String,
    /// Status, reason and message of the condition Approved. `None` keeps the condition as it is.
    pub(super) approved: Option<(&'static str, ReplayReason, String)>,
    /// A few words for `status.waitsFor`. By default, that is the start of the message.
    waits_for: Option<&'static str>,
}

impl ReplayConditionUpdate {
    pub(super) fn new(phase: ReplayPhase, reason: ReplayReason, message: impl Into<String>) -> Self {
        Self { phase, reason, message: shortened(message.into()), approved: None, waits_for: None }
    }

    pub(super) fn waiting(reason: ReplayReason, message: impl Into<String>) -> Self {
        Self::new(ReplayPhase::Waiting, reason, message)
    }

    pub(super) fn starting() -> Self {
        Self::new(ReplayPhase::Moving, ReplayReason::Running, "the worker starts")
    }

    pub(super) fn paused(message: impl Into<String>) -> Self {
        Self::new(ReplayPhase::Paused, ReplayReason::Paused, message)
    }

    pub(super) fn ended(reason: ReplayReason, message: impl Into<String>) -> Self {
        Self::new(ReplayPhase::Ended, reason, message)
    }

    pub(super) fn waiting_for(self, what: &'static str) -> Self {
        Self { waits_for: Some(what), ..self }
    }

    /// `None` while messages move or are planned, and after the end.
    fn describe_wait(&self, replay: &DlqReplay) -> Option<String> {
        let has_reason = replay.progress().is_some_and(|progress| progress.message.is_some());
        let waits = match self.phase {
            ReplayPhase::Waiting => self.reason != ReplayReason::Planning,
            ReplayPhase::Moving => has_reason,
            ReplayPhase::Paused => true,
            ReplayPhase::Ended => false,
        };
        let resume = (replay.spec.suspend && self.phase == ReplayPhase::Paused).then_some("redrive resume");
        let first_clause = self
            .message
            .split([':', ';', '\n'])
            .next()
            .unwrap_or_default()
            .trim_start_matches("waiting for ");
        waits.then(|| cut(self.waits_for.or(resume).unwrap_or(first_clause), MAX_WAIT_TEXT))
    }

    /// Adds the condition Approved.
    pub(super) fn with_approval(
        mut self,
        status: &'static str,
        reason: ReplayReason,
        message: impl Into<String>,
    ) -> Self {
        self.approved = Some((status, reason, shortened(message.into())));
        self
    }
}

/// Sets all conditions.
pub(super) fn set_conditions(
    status: &mut DlqReplayStatus,
    object: &DlqReplay,
    update: &ReplayConditionUpdate,
) {
    let generation = object.metadata.generation;
    status.observed_generation = generation;
    let ReplayConditionUpdate { phase, reason, message, approved, .. } = update;
    status.waits_for = update.describe_wait(object);
    let message = &with_next_step(*reason, message);
    let mut set = |condition: ReplayCondition, state: &str, reason: ReplayReason, message: &str| {
        let kind = condition.as_str();
        let reason = reason.as_str();
        put(&mut status.conditions, kind, state, reason, message.to_owned(), generation);
    };
    let is_good = *reason == ReplayReason::Completed;
    let ended = *phase == ReplayPhase::Ended;
    let moving = *phase == ReplayPhase::Moving;
    let truth = |holds: bool| if holds { "True" } else { "False" };
    let succeeded = if ended { truth(is_good) } else { "Unknown" };
    set(ReplayCondition::Succeeded, succeeded, *reason, message);
    set(ReplayCondition::Running, truth(moving), *reason, message);
    let suspended = object.spec.suspend && !ended;
    let text = if suspended {
        format!("{}: no messages are moved", FieldPhrase::Suspended)
    } else {
        "no pause is requested".to_owned()
    };
    set(ReplayCondition::Suspended, truth(suspended), *reason, &text);
    let text = if ended && !is_good { message } else { "the replay has not failed" };
    set(ReplayCondition::Stalled, truth(ended && !is_good), *reason, text);
    let text = if ended { "the replay has ended" } else { message };
    set(ReplayCondition::Reconciling, truth(!ended), *reason, text);
    let (state, audit_reason, text) = audited(status.progress.as_ref(), *reason);
    let kind = ReplayCondition::Audited.as_str();
    put(&mut status.conditions, kind, state, audit_reason.as_str(), text, generation);
    let known = status.conditions.iter().any(|one| one.type_ == ReplayCondition::Approved.as_str());
    let unknown = ("Unknown", *reason, "approval has not been checked yet".to_owned());
    // The condition Approved keeps its value until a new one is set.
    let approved = approved.clone().or_else(|| (!known).then_some(unknown));
    if let Some((state, reason, message)) = approved {
        let kind = ReplayCondition::Approved.as_str();
        let reason = reason.as_str();
        put(&mut status.conditions, kind, state, reason, message, generation);
    }
}

/// An edit doesn't revive a refused replay. The advice comes first, because a refusal can end with a command.
fn with_next_step(reason: ReplayReason, message: &str) -> String {
    let is_refused = matches!(reason, ReplayReason::InvalidSpec | ReplayReason::PreflightFailed);
    let advised = format!("fix this, then create a new replay: {message}");
    if is_refused && advised.len() <= MAX_MESSAGE { advised } else { message.to_owned() }
}

/// Whether each message that has moved has a record that outlasts the replay.
fn audited(progress: Option<&ReplayProgress>, reason: ReplayReason) -> (&'static str, ReplayReason, String) {
    let count = |number: Option<i64>| number.filter(|count| *count > 0);
    if let Some(missing) = progress.and_then(|progress| count(progress.unaudited)) {
        let why = progress.and_then(|progress| progress.audit_error.as_deref()).unwrap_or("unknown");
        let text =
            shortened(format!("{missing} messages have moved without a record in the audit stream: {why}"));
        return ("False", ReplayReason::AuditStreamUnavailable, text);
    }
    let Some(progress) = progress.filter(|progress| progress.moved() > 0) else {
        return ("Unknown", reason, "no moved message has been reported".to_owned());
    };
    let audited = progress.audited.unwrap_or_default();
    let missing = progress.moved() - audited - progress.recorded.unwrap_or_default();
    match &progress.audit_error {
        _ if audited >= progress.moved() => {
            ("True", reason, "each message that has moved has a record in the audit stream".to_owned())
        }
        _ if missing <= 0 => (
            "True",
            reason,
            "each message that has moved has a record, which `redrive audit` prints".to_owned(),
        ),
        Some(why) => (
            "False",
            ReplayReason::AuditRecordsRefused,
            shortened(format!("{missing} messages have moved without a record: {why}")),
        ),
        None => (
            "Unknown",
            reason,
            "not every message that has moved has a record that outlasts this resource".to_owned(),
        ),
    }
}

/// The condition of an audit failure for which no Kubernetes event was published yet.
pub(super) fn new_audit_trouble<'a>(object: &DlqReplay, next: &'a DlqReplayStatus) -> Option<&'a Condition> {
    let is_trouble =
        |one: &&Condition| one.type_ == ReplayCondition::Audited.as_str() && one.status == "False";
    let before = object.status.iter().flat_map(|status| &status.conditions);
    let is_known = before.clone().any(|one| is_trouble(&one));
    next.conditions.iter().find(is_trouble).filter(|_| !is_known)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn replay(suspend: bool) -> DlqReplay {
        serde_json::from_value(json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
            "metadata": {"name": "r", "generation": 3},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "suspend": suspend},
        }))
        .unwrap()
    }

    fn texts(object: &DlqReplay, update: &ReplayConditionUpdate) -> Vec<String> {
        let mut status = DlqReplayStatus::default();
        set_conditions(&mut status, object, update);
        let text =
            |one: &redrive_resources::Condition| format!("{} {} {}", one.type_, one.status, one.reason);
        status.conditions.iter().map(text).collect()
    }

    #[test]
    fn every_condition_is_set_in_every_phase() {
        for phase in [ReplayPhase::Waiting, ReplayPhase::Moving, ReplayPhase::Paused, ReplayPhase::Ended] {
            let update = ReplayConditionUpdate::new(phase, ReplayReason::Planning, "text");
            assert_eq!(texts(&replay(false), &update).len(), ReplayCondition::ALL.len());
        }
    }

    #[test]
    fn stopped_replay_is_stalled_and_completed_replay_is_not() {
        let good = texts(&replay(false), &ReplayConditionUpdate::ended(ReplayReason::Completed, "done"));
        assert!(good.contains(&"Succeeded True Completed".to_owned()), "{good:?}");
        assert!(good.contains(&"Stalled False Completed".to_owned()), "{good:?}");
        let bad = texts(&replay(true), &ReplayConditionUpdate::ended(ReplayReason::Stopped, "no"));
        assert!(bad.contains(&"Succeeded False Stopped".to_owned()), "{bad:?}");
        assert!(bad.contains(&"Stalled True Stopped".to_owned()), "{bad:?}");
        assert!(bad.contains(&"Suspended False Stopped".to_owned()), "{bad:?}");
    }

    #[test]
    fn replay_that_has_moved_nothing_reports_no_missing_audit_records() {
        for progress in [None, Some(&ReplayProgress::default())] {
            let (state, _, text) = audited(progress, ReplayReason::ApprovalMismatch);
            assert_eq!((state, text.as_str()), ("Unknown", "no moved message has been reported"));
        }
    }

    #[test]
    fn only_a_refusal_asks_for_a_new_replay() {
        let advised = with_next_step(ReplayReason::InvalidSpec, "write at most 5");
        assert_eq!(advised, "fix this, then create a new replay: write at most 5");
        assert_eq!(with_next_step(ReplayReason::Paused, "write at most 5"), "write at most 5");
    }

    #[test]
    fn the_condition_approved_keeps_its_value() {
        let mut status = DlqReplayStatus::default();
        let given = ReplayConditionUpdate::waiting(ReplayReason::Scheduled, "later").with_approval(
            "True",
            ReplayReason::Approved,
            "approved",
        );
        set_conditions(&mut status, &replay(false), &given);
        set_conditions(
            &mut status,
            &replay(false),
            &ReplayConditionUpdate::new(ReplayPhase::Moving, ReplayReason::Running, "goes"),
        );
        let approved = status.conditions.iter().find(|one| one.type_ == "Approved").unwrap();
        assert_eq!((approved.status.as_str(), approved.reason.as_str()), ("True", "Approved"));
    }
}
