//! The next step of recovery, and the status that reports it. Pure.

use k8s_openapi::jiff::Timestamp;
use kube::{Resource, ResourceExt};
use sha2::{Digest, Sha256};

use crate::api::annotations::RECOVERY_OF;
use crate::api::conditions::{ReplayReason, shortened};
use crate::api::{
    BreakerMode, DlqReplay, Recovery, RecoveryState, RecoveryStatus, ReplayFrom, ReplayOperation,
    ReplayRecovery, RetryMode, RetryPipeline, Time, timestamp,
};
use crate::replay::recovery::signs::UsualTraffic;
use crate::replay::recovery::timing::{RecoveryAction, RecoveryTiming};
use crate::topology::pipeline::{Pipeline, REPLAY_LIMIT_CATEGORY};

/// The number of ended automatic replays that are kept for each pipeline.
const KEPT_REPLAYS: usize = 10;
/// The maximum length of a replay name's prefix: 63 characters minus the suffix.
const MAX_PREFIX: usize = 38;

/// The reason that stays in the status while a count is retried.
pub(super) const UNREADABLE: &str = "QueueUnreadable";

/// The inputs of the decision.
pub(super) struct RecoveryFacts<'a> {
    pub(super) pipeline: &'a RetryPipeline,
    /// The pipeline's replays, and users' replays of other pipelines that need the same DLQ.
    pub(super) replays: &'a [&'a DlqReplay],
    pub(super) timing: &'a RecoveryTiming,
    pub(super) usual: &'a UsualTraffic,
    /// A recent failure, which is not retried yet.
    pub(super) failure: Option<&'a Blockage>,
    /// Milliseconds since 1970.
    pub(super) now: u64,
}

/// Why recovery can't replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Blockage {
    pub(super) reason: &'static str,
    pub(super) message: String,
    /// The time of the next attempt; `None` if recovery waits for a change.
    pub(super) until: Option<u64>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum RecoveryStep {
    Wait,
    /// Cancels a running count, and discards the last one.
    StandBack,
    Count,
    Create(Box<DlqReplay>),
    Cancel(String),
    Delete(String),
}

/// The next step, and the status to write before it. The status keeps the previous state of the circuit breaker, and is
/// `None` once the rule is removed and its replay has ended.
pub(super) fn decide(facts: &RecoveryFacts<'_>) -> (RecoveryStep, Option<RecoveryStatus>) {
    let RecoveryFacts { pipeline, replays, .. } = *facts;
    let last = pipeline.recovery_status().cloned().unwrap_or_default();
    if let Some(replay) = replays.iter().find(|replay| replay.is_automatic() && replay.summary().is_none()) {
        let (step, status) = follow(replay, facts, &last);
        return (step, Some(status));
    }
    let Some(rule) = &pipeline.spec.recovery else { return (RecoveryStep::StandBack, None) };
    let (step, status) = match (by_user(facts).or_else(|| by_pipeline(pipeline)), facts.failure) {
        (Some(blockage), _) => (RecoveryStep::StandBack, blocked(&blockage, &last)),
        (None, Some(failure)) => (RecoveryStep::Wait, blocked(failure, &last)),
        (None, None) => advance(rule, facts, last),
    };
    let step = if step == RecoveryStep::Wait { delete_oldest(replays) } else { step };
    (step, Some(status))
}

fn with_state(last: &RecoveryStatus, state: RecoveryState, reason: &str, message: &str) -> RecoveryStatus {
    RecoveryStatus {
        state,
        reason: reason.to_owned(),
        message: shortened(message),
        next_attempt: None,
        ..last.clone()
    }
}

fn blocked(blockage: &Blockage, last: &RecoveryStatus) -> RecoveryStatus {
    let status = with_state(last, RecoveryState::Blocked, blockage.reason, &blockage.message);
    RecoveryStatus {
        due: None,
        next_attempt: blockage.until.filter(|_| blockage.reason != UNREADABLE).and_then(time),
        ..status
    }
}

fn time(millis: u64) -> Option<Time> {
    timestamp(millis.div_ceil(1_000)).map(Time)
}

/// Cancels an automatic replay that can't start, no longer follows the rule, or must yield to a user. While the
/// pipeline is suspended, the replay worker pauses the replay instead.
fn follow(
    replay: &DlqReplay,
    facts: &RecoveryFacts<'_>,
    last: &RecoveryStatus,
) -> (RecoveryStep, RecoveryStatus) {
    let name = replay.name_any();
    let pipeline = facts.pipeline;
    let can_not_start = replay.admission().is_none() && by_pipeline(pipeline).is_some();
    let is_overtaken = can_not_start || !replay.follows_rule(pipeline) || by_user(facts).is_some();
    let step = if is_overtaken && !replay.spec.cancel {
        RecoveryStep::Cancel(name.clone())
    } else {
        RecoveryStep::Wait
    };
    // The state Replaying admits the replay that the status names, so a replay that a user has created must not set
    // that state.
    if replay.admission().is_none()
        && (last.state, last.replay.as_ref()) != (RecoveryState::Replaying, Some(&name))
    {
        return (step, last.clone());
    }
    let is_paused = replay.phase() == Some(ReplayReason::Paused);
    let status = match by_pipeline(pipeline).filter(|_| pipeline.spec.suspend && replay.admission().is_some())
    {
        Some(blockage) => blocked(&blockage, last),
        None if is_paused => {
            let message = format!("the replay {name} is {}", replay.describe_phase());
            with_state(last, RecoveryState::Replaying, "ReplayPaused", &message)
        }
        None => replaying(&name, last),
    };
    (step, RecoveryStatus { due: status.due.filter(|_| replay.admission().is_none()), ..status })
}

fn replaying(name: &str, last: &RecoveryStatus) -> RecoveryStatus {
    let message = format!("the replay {name} moves the messages that are due");
    RecoveryStatus {
        replay: Some(name.to_owned()),
        ..with_state(last, RecoveryState::Replaying, "MessagesDue", &message)
    }
}

/// Whether a user's replay has started, or waits only for its turn.
fn needs_turn(replay: &DlqReplay, now: u64) -> bool {
    let is_only_a_plan = replay.spec.dry_run
        || replay.spec.suspend
        || replay.phase() != Some(ReplayReason::Scheduled)
        || replay.spec.not_before > time(now);
    replay.admission().is_some() || (replay.plan().is_some() && !is_only_a_plan)
}

/// Whether a discard, set-aside or edit of dead letters only awaits its approval. Recovery must not replay those
/// messages unchanged meanwhile.
fn withholds_messages(replay: &DlqReplay) -> bool {
    let spec = &replay.spec;
    replay.phase() == Some(ReplayReason::AwaitingApproval)
        && !spec.suspend
        && (spec.operation() != ReplayOperation::Replay || spec.edit().is_some())
        && spec.from() == (ReplayFrom::DeadLetter {})
}

/// A user's replay has priority from its start to its end, even if the user pauses it.
fn by_user(facts: &RecoveryFacts<'_>) -> Option<Blockage> {
    let open = facts.replays.iter().filter(|replay| {
        !replay.is_automatic()
            && replay.summary().is_none()
            && (needs_turn(replay, facts.now) || withholds_messages(replay))
    });
    let open =
        open.map(|replay| (replay.name_any(), &replay.spec.pipeline_ref.name, withholds_messages(replay)));
    let (reason, message) = match open.min() {
        Some((name, other, _)) if *other != facts.pipeline.name_any() => (
            "ManualReplay",
            format!("the replay {name} of the pipeline {other} reads the same DLQ, and has priority"),
        ),
        Some((name, _, true)) => (
            "ManualReplay",
            format!("the replay {name} awaits approval, and has priority: approve or cancel it"),
        ),
        Some((name, ..)) => ("ManualReplay", format!("the replay {name} has priority until it ends")),
        None if facts.pipeline.spec.breaker_mode() == Some(BreakerMode::ForceOpen) => (
            "ForcedOpen",
            "the circuit breaker is forced open: change recovery.circuitBreaker.mode".to_owned(),
        ),
        None => return None,
    };
    Some(Blockage { reason, message, until: None })
}

fn by_pipeline(pipeline: &RetryPipeline) -> Option<Blockage> {
    let (reason, message) = match pipeline.why_unusable() {
        Some(why) => (if pipeline.spec.suspend { "Suspended" } else { "PipelineNotReady" }, why),
        None => {
            let problems =
                pipeline.to_pipeline().and_then(|checked| pipeline.spec.recovery_settings(&checked)).err()?;
            ("InvalidRule", problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
        }
    };
    Some(Blockage { reason, message, until: None })
}

fn advance(
    rule: &Recovery,
    facts: &RecoveryFacts<'_>,
    mut last: RecoveryStatus,
) -> (RecoveryStep, RecoveryStatus) {
    let number = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
    if let Some(count) = facts.timing.count() {
        last.due = facts.timing.current_due(facts.now).map(number);
        last.given_up = Some(number(count.given_up).saturating_add(quarantined(facts.pipeline)));
    }
    let waiting = |reason, message, until: Option<u64>| RecoveryStatus {
        next_attempt: until.and_then(time),
        ..with_state(&last, RecoveryState::Waiting, reason, message)
    };
    // A check that changes nothing writes nothing.
    let checking = || match last.state {
        RecoveryState::Blocked if last.reason == UNREADABLE => last.clone(),
        RecoveryState::Idle | RecoveryState::Waiting if !last.reason.is_empty() => last.clone(),
        _ => RecoveryStatus {
            due: None,
            ..waiting("Checking", "the operator checks which messages are due", None)
        },
    };
    let status = match facts.timing.decide(rule.first_delay().to_std(), facts.now) {
        RecoveryAction::Observe => checking(),
        RecoveryAction::Count => return (RecoveryStep::Count, checking()),
        RecoveryAction::Replay { others_succeed } => return create(others_succeed, facts, &last),
        RecoveryAction::AwaitEnd(until) => {
            let message =
                "messages keep failing: recovery tests again when that ends, or at the next attempt";
            RecoveryStatus { due: None, ..waiting("Outage", message, Some(until)) }
        }
        RecoveryAction::Wait(until) => {
            waiting("Scheduled", "dead letters wait for the next attempt", Some(until))
        }
        RecoveryAction::Idle => {
            with_state(&last, RecoveryState::Idle, "NothingToReplay", "there are no messages to replay")
        }
    };
    (RecoveryStep::Wait, status)
}

fn quarantined(pipeline: &RetryPipeline) -> i64 {
    let name =
        pipeline.to_pipeline().map(|checked: Pipeline| checked.names().quarantine(REPLAY_LIMIT_CATEGORY));
    let mut queues = pipeline.status.iter().flat_map(|status| &status.queues);
    queues.find(|queue| name.as_ref() == Ok(&queue.name)).map_or(0, |queue| queue.total())
}

fn create(
    others_succeed: bool,
    facts: &RecoveryFacts<'_>,
    last: &RecoveryStatus,
) -> (RecoveryStep, RecoveryStatus) {
    let pipeline = facts.pipeline;
    let name = facts.pipeline.name_any();
    // In mode Application a consumer acknowledges each message that it retries.
    let others_succeed = others_succeed && pipeline.spec.mode() != RetryMode::Application;
    let observed = ReplayRecovery {
        others_succeed,
        excused_since: facts.timing.excused_since().and_then(|since| timestamp(since / 1_000)).map(Time),
        searches_all: facts.timing.searches_all(facts.now),
        recent_successes: i64::try_from(facts.timing.recent_successes()).ok().filter(|count| *count > 0),
        ..ReplayRecovery::default()
    };
    let has_retries = matches!(pipeline.spec.mode(), RetryMode::Native | RetryMode::Application);
    let limit = facts.usual.rate_limit(has_retries);
    let Some(spec) = pipeline.spec.replay_of_rule(&name, observed, limit.try_into().ok()) else {
        return (RecoveryStep::Wait, last.clone());
    };
    let now = timestamp(facts.now / 1_000).unwrap_or(Timestamp::UNIX_EPOCH);
    let replay_name = format!("{}-recovery-{}", name_prefix(&name), now.strftime("%Y%m%d-%H%M%S"));
    let mut replay = DlqReplay::new(&replay_name, spec);
    replay.metadata.namespace = pipeline.namespace();
    replay.metadata.labels = Some([(RECOVERY_OF.to_owned(), name)].into());
    replay.metadata.owner_references = pipeline.owner_ref(&()).map(|owner| vec![owner]);
    let status = RecoveryStatus {
        last_attempt: Some(Time(now)),
        rate_limit: replay.spec.rate(),
        ..replaying(&replay_name, last)
    };
    (RecoveryStep::Create(Box::new(replay)), status)
}

/// The pipeline's name. A long name is truncated, and gets a hash to stay unique.
fn name_prefix(name: &str) -> String {
    if name.len() <= MAX_PREFIX {
        return name.to_owned();
    }
    let hash = format!("{:.6x}", Sha256::digest(name));
    format!("{name:.*}{hash}", MAX_PREFIX - hash.len())
}

fn delete_oldest(replays: &[&DlqReplay]) -> RecoveryStep {
    let kept = || {
        replays.iter().filter(|replay| replay.is_automatic() && replay.metadata.deletion_timestamp.is_none())
    };
    let oldest =
        kept().min_by_key(|replay| replay.creation_timestamp()).filter(|_| kept().count() > KEPT_REPLAYS);
    oldest.map_or(RecoveryStep::Wait, |replay| RecoveryStep::Delete(replay.name_any()))
}

#[cfg(test)]
mod tests;
