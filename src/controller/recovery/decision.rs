//! The next step of recovery, and the status that reports it. Pure.

use k8s_openapi::jiff::Timestamp;
use kube::{Resource, ResourceExt};
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::recovery::count::DeadLetterCensus;
use redrive_replay::recovery::timing::{RecoveryAction, RecoveryTiming};
use redrive_replay::recovery::usual_traffic::UsualTraffic;
use redrive_replay::selection::schedule::GiveUpReason;
use redrive_resources::annotations::RECOVERY_OF;
use redrive_resources::conditions::{ReplayReason, shortened};
use redrive_resources::{
    BreakerMode, DlqReplay, QueueRole, Recovery, RecoveryOverload, RecoveryState, RecoveryStatus,
    ReplayRecovery, RetryMode, RetryPipeline, Time,
};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::pipeline::REPLAY_LIMIT_CATEGORY;
use sha2::{Digest, Sha256};

use super::explanation::{self, describe_time, to_time};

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
    /// The last read of the DLQ.
    pub(super) census: &'a DeadLetterCensus,
    pub(super) overload: Option<&'a RecoveryOverload>,
    /// The end of a rollout whose release has not been tested with the waiting and given-up messages.
    pub(super) untested_rollout: Option<&'a Time>,
    /// Why the rule is invalid.
    pub(super) invalid_rule: Option<&'a str>,
    /// Whether the last replay has ended with messages that can still fail.
    pub(super) is_result_unknown: bool,
    /// Whether the running replay may have planned messages that a user's replay now withholds.
    pub(super) is_plan_outdated: bool,
    /// A recent failure, which is not retried yet.
    pub(super) failure: Option<&'a Blockage>,
    pub(super) now: Timestamp,
}

/// Why recovery can't replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Blockage {
    pub(super) reason: &'static str,
    pub(super) message: String,
    /// The time of the next attempt; `None` if recovery waits for a change.
    pub(super) until: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum RecoveryStep {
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
    let last = RecoveryStatus { overload: facts.overload.cloned(), ..last };
    if let Some(replay) = replays.iter().find(|replay| replay.is_automatic() && replay.summary().is_none()) {
        let (step, status) = follow(replay, facts, &last);
        return (step, Some(status));
    }
    let Some(rule) = &pipeline.spec.recovery else { return (RecoveryStep::StandBack, None) };
    let (step, status) = match (by_user(facts).or_else(|| by_pipeline(facts)), facts.failure) {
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
    let until = blockage.until.filter(|_| blockage.reason != UNREADABLE);
    let message = match until {
        Some(until) => {
            format!("recovery tries again at {}, because {}", describe_time(until), blockage.message)
        }
        None if blockage.reason == UNREADABLE => {
            format!("recovery tries to read the queue each minute, but {}", blockage.message)
        }
        None => format!("recovery waits while {}", blockage.message),
    };
    let status = with_state(last, RecoveryState::Blocked, blockage.reason, &message);
    RecoveryStatus { due: None, next_attempt: until.and_then(to_time), ..status }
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
    let can_not_start = replay.admission().is_none() && by_pipeline(facts).is_some();
    let is_overtaken =
        can_not_start || facts.is_plan_outdated || !replay.follows_rule(pipeline) || by_user(facts).is_some();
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
    let status = match by_pipeline(facts).filter(|_| pipeline.spec.suspend && replay.admission().is_some()) {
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
    let message = explanation::replaying(name, last);
    RecoveryStatus {
        replay: Some(name.to_owned()),
        ..with_state(last, RecoveryState::Replaying, "MessagesDue", &message)
    }
}

/// Whether a user's replay has started, or waits only for its turn.
fn needs_turn(replay: &DlqReplay, now: Timestamp) -> bool {
    let is_only_a_plan = replay.spec.dry_run
        || replay.spec.suspend
        || replay.phase() != Some(ReplayReason::Scheduled)
        || replay.spec.not_before > to_time(now);
    replay.admission().is_some() || (replay.plan().is_some() && !is_only_a_plan)
}

/// Whether a user's replay needs the whole queue, or withholds messages and its plan doesn't say which.
fn blocks_recovery(replay: &DlqReplay, now: Timestamp) -> bool {
    match replay.withholds_messages() {
        // A list in memory would be lost at a restart, and a rejection lasts longer.
        true if replay.is_rejected() && replay.finding(FindingCode::PlanNotStored).is_some() => true,
        true => replay.plan().is_none_or(|plan| plan.exact.is_none()),
        false => needs_turn(replay, now) && !replay.awaits_results(),
    }
}

/// What a user can do about a replay that withholds messages. `None` for any other replay.
fn how_to_release(replay: &DlqReplay) -> Option<&'static str> {
    let action =
        if replay.is_rejected() { "delete that rejected request" } else { "approve, resume or cancel it" };
    replay.withholds_messages().then_some(action)
}

fn by_user(facts: &RecoveryFacts<'_>) -> Option<Blockage> {
    let is_open = |replay: &DlqReplay| replay.summary().is_none() || replay.is_rejected();
    let open = facts
        .replays
        .iter()
        .filter(|replay| !replay.is_automatic() && is_open(replay) && blocks_recovery(replay, facts.now));
    let open = open.map(|replay| (replay.name_any(), &replay.spec.pipeline_ref.name, how_to_release(replay)));
    let (reason, message) = match open.min() {
        Some((name, other, _)) if *other != facts.pipeline.name_any() => (
            "ManualReplay",
            format!("the replay {name} of the pipeline {other} reads the same DLQ, and has priority"),
        ),
        Some((name, _, Some(release))) => {
            ("ManualReplay", format!("the replay {name} is on hold, and may concern any message: {release}"))
        }
        Some((name, ..)) => ("ManualReplay", format!("the replay {name} has priority, until it ends")),
        None if facts.pipeline.spec.breaker_mode() == Some(BreakerMode::ForceOpen) => (
            "ForcedOpen",
            "the circuit breaker is forced open: change recovery.circuitBreaker.mode".to_owned(),
        ),
        None => return None,
    };
    Some(Blockage { reason, message, until: None })
}

fn by_pipeline(facts: &RecoveryFacts<'_>) -> Option<Blockage> {
    let (reason, message) = match facts.pipeline.why_unusable() {
        Some(why) => (if facts.pipeline.spec.suspend { "Suspended" } else { "PipelineNotReady" }, why),
        None => ("InvalidRule", format!("its rule is invalid: {}", facts.invalid_rule?)),
    };
    Some(Blockage { reason, message, until: None })
}

fn advance(
    rule: &Recovery,
    facts: &RecoveryFacts<'_>,
    mut last: RecoveryStatus,
) -> (RecoveryStep, RecoveryStatus) {
    // Given-up messages count as due until their test.
    if facts.timing.count().is_some() && facts.untested_rollout.is_none() {
        let mut given_up = facts.census.given_up.clone();
        *given_up.entry(GiveUpReason::Poison).or_default() += quarantined(facts.pipeline);
        last.due = facts.timing.current_due(facts.now).map(u64::cast_signed);
        last.given_up = Some(given_up.values().sum::<u64>().cast_signed());
        last.given_up_because = explanation::given_up(&given_up);
    }
    let waiting = |reason, message: &str, until: Option<Timestamp>| RecoveryStatus {
        next_attempt: until.and_then(to_time),
        ..with_state(&last, RecoveryState::Waiting, reason, message)
    };
    // A check that changes nothing writes nothing.
    let checking = || match last.state {
        RecoveryState::Blocked if last.reason == UNREADABLE => last.clone(),
        RecoveryState::Idle | RecoveryState::Waiting if !last.reason.is_empty() => last.clone(),
        _ => RecoveryStatus {
            due: None,
            ..waiting("Checking", "recovery checks now which messages are due", None)
        },
    };
    let status = match facts.timing.decide(rule.first_delay().to_std(), facts.now) {
        RecoveryAction::Observe => checking(),
        RecoveryAction::Count => return (RecoveryStep::Count, checking()),
        RecoveryAction::Replay { others_succeed } => return create(others_succeed, facts, &last),
        RecoveryAction::AwaitEnd(until) => {
            RecoveryStatus { due: None, ..waiting("Outage", &explanation::outage(until), Some(until)) }
        }
        RecoveryAction::Wait(until) if facts.is_result_unknown => {
            waiting("Unknown", &explanation::unknown(until), Some(until))
        }
        RecoveryAction::Wait(until) => {
            waiting("Scheduled", &explanation::scheduled(facts.timing, until), Some(until))
        }
        RecoveryAction::Idle => without_next_step(facts, &last),
    };
    (RecoveryStep::Wait, status)
}

/// Recovery is idle only if no message waits for a user.
fn without_next_step(facts: &RecoveryFacts<'_>, last: &RecoveryStatus) -> RecoveryStatus {
    let withholding =
        facts.replays.iter().filter_map(|replay| Some((replay.name_any(), how_to_release(replay)?)));
    if let Some((name, release)) = withholding.min().filter(|_| facts.census.withheld > 0) {
        let message = format!("recovery leaves the due messages to the replay {name}, until you {release}");
        return with_state(last, RecoveryState::Waiting, "ManualReplay", &message);
    }
    match last.given_up_because.first() {
        Some(first) => {
            let message = format!("the remaining messages wait for you, with {first}");
            with_state(last, RecoveryState::Waiting, "GivenUp", &message)
        }
        None => with_state(last, RecoveryState::Idle, "NothingToReplay", "there are no messages to replay"),
    }
}

fn quarantined(pipeline: &RetryPipeline) -> u64 {
    let queues = pipeline.status.iter().flat_map(|status| &status.queues);
    let mut filled = queues.filter(|queue| queue.role == QueueRole::Quarantine && queue.total() > 0);
    let is_for_poison = |name: &str| {
        pipeline.to_pipeline().is_ok_and(|checked| checked.names().quarantine(REPLAY_LIMIT_CATEGORY) == name)
    };
    filled.find(|queue| is_for_poison(&queue.name)).map_or(0, |queue| queue.total().unsigned_abs())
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
    let limit = i32::try_from(facts.usual.default_limit()).ok();
    let observed = ReplayRecovery {
        others_succeed,
        excused_since: facts.timing.excused_since().map(Timestamp::to_whole_seconds).map(Time),
        searches_all: facts.timing.searches_all(facts.now),
        recent_successes: i64::try_from(facts.timing.recent_successes()).ok().filter(|count| *count > 0),
        default_limit: limit,
        after_rollout: facts.untested_rollout.cloned(),
        ..ReplayRecovery::default()
    };
    let Some(spec) = pipeline.spec.replay_of_rule(&name, observed, limit, facts.overload) else {
        return (RecoveryStep::Wait, last.clone());
    };
    let now = facts.now.to_whole_seconds();
    let replay_name = format!("{}-recovery-{}", name_prefix(&name), now.strftime("%Y%m%d-%H%M%S"));
    let mut replay = DlqReplay::new(&replay_name, spec);
    replay.metadata.namespace = pipeline.namespace();
    replay.metadata.labels = Some([(RECOVERY_OF.to_owned(), name)].into());
    replay.metadata.owner_references = pipeline.owner_ref(&()).map(|owner| vec![owner]);
    let status =
        RecoveryStatus { last_attempt: Some(Time(now)), rate_limit: replay.spec.rate(), ..last.clone() };
    (RecoveryStep::Create(Box::new(replay)), replaying(&replay_name, &status))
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
