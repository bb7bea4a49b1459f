//! Moves messages in rounds. A survey of the queue precedes each round, and the [`AdaptivePace`] chooses its messages.

use std::collections::HashMap;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::time::TimestampExt;

use super::room::MAX_HOLD;
use super::{
    AdaptiveMode, Allowance, HeldBackRecords, Notice, Permit, Policy, PolicyFindings, QueueRead, Situation,
    SurveyItem, SurveyResult, Wait,
};
use crate::engine::outcome::ReplayOutcome;
use crate::engine::{DeliveredMessage, PassEnd};
use crate::recovery::adaptive::{AdaptivePace, AdaptiveStep, ReplayRound, TargetSample};
use crate::results::progress::FinishedMessages;
use crate::results::replay_guard::exceeds;
use crate::settings::RunPace;
use crate::settings::thresholds::{MAX_FAILED_TESTS, MAX_WAIT, STATISTICS_DELAY, TEST_MESSAGES};

/// Another client can hold messages for a moment. After this many consecutive incomplete reads, the replay stops.
const MAX_INCOMPLETE_READS: u32 = 5;
const INCOMPLETE_READ_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug)]
enum RoundStage {
    Surveying,
    Moving(OpenRound),
    /// The next survey begins at `until`, or when consumers have finished the `awaited` messages.
    Resting {
        until: Timestamp,
        awaited: Option<u64>,
    },
    Ended(ReplayOutcome),
}

#[derive(Debug, Default)]
struct OpenRound {
    /// How many messages with each id may still move.
    wanted: HashMap<u64, u32>,
    /// `None` for the last round, which moves poison at the user's pace.
    limits: Option<ReplayRound>,
    /// The outcome of the run after the last round.
    outcome: Option<ReplayOutcome>,
    replayed_before: u64,
    first_move: Option<Timestamp>,
    /// Since when the target has more ready messages than the round permits.
    backlog_since: Option<Timestamp>,
}

#[derive(Debug)]
pub(super) struct AdaptiveRounds {
    pace: AdaptivePace,
    stage: RoundStage,
    began: Timestamp,
    /// When the last round ended.
    last_round: Timestamp,
    /// The messages that earlier workers have moved.
    earlier: u64,
    /// From before the current survey.
    finished: FinishedMessages,
    poison: Vec<u64>,
    incomplete_reads: u32,
    /// The outcome of the last round.
    reached: ReplayOutcome,
    findings: PolicyFindings,
}

impl AdaptiveRounds {
    pub(super) fn new(mode: &AdaptiveMode, situation: &Situation<'_>, earlier: &PolicyFindings) -> Self {
        let requested = &situation.controls.pace;
        let per_second =
            mode.first_rate_limit.map_or(requested.per_second, |limit| limit.min(requested.per_second));
        let pace = AdaptivePace::new(mode.settings, &RunPace { per_second, ..requested.clone() })
            .testing_every_cause(!situation.facts.is_automatic)
            .after_overload(mode.follows_overload)
            .with_failure_time(situation.facts.failure_time)
            .below(earlier.harmful_rate);
        Self {
            pace,
            stage: RoundStage::Surveying,
            began: situation.now,
            last_round: situation.now,
            earlier: situation.replayed,
            finished: FinishedMessages::default(),
            poison: Vec::new(),
            incomplete_reads: 0,
            reached: ReplayOutcome::Completed,
            findings: *earlier,
        }
    }

    fn on_item(&mut self, item: SurveyItem, situation: &Situation<'_>) {
        match item {
            SurveyItem::Began => {
                self.poison.clear();
                self.finished = situation.evidence.finished().beyond(self.earlier);
                self.pace.begin_read(situation.now.elapsed_since(self.began));
            }
            SurveyItem::Waiting(message) => self.pace.add_waiting(message),
            SurveyItem::Poison(id) => self.poison.push(id),
            SurveyItem::Returned { message, has_headers } => {
                self.findings.has_dropped_headers |= !has_headers;
                self.pace.add_return(message);
            }
            SurveyItem::LastReplay { cause, time } => self.pace.add_replay_time(cause, time),
            SurveyItem::Other => self.pace.add_other(),
            SurveyItem::FailedKey(_) => {}
        }
    }

    /// Only a complete count of the returns permits another round.
    fn after_survey(
        &mut self,
        survey: &SurveyResult,
        held: HeldBackRecords,
        situation: &Situation<'_>,
    ) -> RoundStage {
        let Situation { now, controls, evidence, facts, replayed, .. } = *situation;
        self.findings.returned = self.findings.returned.max(survey.returned.at_least());
        if let Some(why) = survey.returned.gap() {
            self.incomplete_reads += 1;
            if self.incomplete_reads < MAX_INCOMPLETE_READS {
                return RoundStage::Resting { until: now.plus(INCOMPLETE_READ_DELAY), awaited: None };
            }
            let messages = facts.words().messages;
            let why = format!("the adaptive pace can't see the {messages} that fail again, because {why}");
            return RoundStage::Ended(ReplayOutcome::Stopped(why));
        }
        self.incomplete_reads = 0;
        let rejected = evidence.consumers().rejected().saturating_sub(self.findings.returned);
        if rejected >= TEST_MESSAGES && exceeds(rejected, controls.guard.stop_on_return_percent, replayed) {
            let why = "the target drops the messages that fail again: give it a dead-letter exchange";
            return RoundStage::Ended(ReplayOutcome::Stopped(why.to_owned()));
        }
        let target = TargetSample {
            finished: self.finished,
            is_lag: evidence.is_lag(),
            needs_no_evidence: evidence.is_waived() && replayed < unverified_limit(situation),
            is_at_limit: replayed >= evidence.limit_behind_backlog(0, controls.guard.sample.into()),
            ..survey.target
        };
        let step = self.pace.next_step(target, &controls.pace, now.elapsed_since(self.began));
        self.findings.unfinished = self.pace.unfinished();
        self.findings.harmful_rate = self.pace.harmful_rate();
        match step {
            AdaptiveStep::Wait(time) => {
                let awaited =
                    (self.finished.presumed < self.pace.moved).then_some(self.earlier + self.pace.moved);
                RoundStage::Resting { until: now.plus(time), awaited }
            }
            AdaptiveStep::Move(round) => RoundStage::Moving(OpenRound {
                wanted: count_ids(&round.messages),
                limits: Some(round),
                replayed_before: replayed,
                ..OpenRound::default()
            }),
            AdaptiveStep::End { unfinished: 0, .. }
                if held.awaiting_result > 0
                    && now < self.last_round.plus(MAX_WAIT).plus(facts.failure_time.duration()) =>
            {
                let awaited = (self.earlier + self.finished.presumed < replayed).then_some(replayed);
                RoundStage::Resting { until: now.plus(STATISTICS_DELAY), awaited }
            }
            AdaptiveStep::End { left, .. } => {
                self.end_rounds(left, held, survey.returned.at_least(), situation)
            }
        }
    }

    /// Poison moves to its quarantine queue in a last round. A run that has moved nothing needs that pass for its counts.
    fn end_rounds(
        &self,
        left: u64,
        held: HeldBackRecords,
        returned: u64,
        Situation { facts, fence, .. }: &Situation<'_>,
    ) -> RoundStage {
        let outcome = match left {
            0 => describe_held_back(held, facts.is_automatic)
                .map_or_else(|| self.reached.clone(), ReplayOutcome::Stopped),
            _ => ReplayOutcome::Stopped(self.pace.remaining_causes().describe(
                returned > 0,
                facts.is_automatic,
                facts.words(),
            )),
        };
        if self.poison.is_empty() && fence.is_some() {
            return RoundStage::Ended(outcome);
        }
        RoundStage::Moving(OpenRound {
            wanted: count_ids(&self.poison),
            outcome: Some(outcome),
            ..OpenRound::default()
        })
    }

    fn on_pass_ended(&mut self, end: &PassEnd, situation: &Situation<'_>) {
        let RoundStage::Moving(round) = &mut self.stage else { return };
        self.reached = match end {
            PassEnd::Complete { outcome, .. } => outcome.clone(),
            _ if round.is_over(situation) => ReplayOutcome::Completed,
            // The next pass continues the round.
            _ => return round.restart(situation),
        };
        self.last_round = situation.now;
        self.stage = match round.outcome.take() {
            Some(outcome) => RoundStage::Ended(outcome),
            None => {
                let moved = situation.replayed - round.replayed_before;
                let rest = self.pace.on_moved(
                    moved,
                    &situation.controls.pace,
                    situation.now.elapsed_since(self.began),
                );
                RoundStage::Resting { until: situation.now.plus(rest), awaited: None }
            }
        };
    }
}

fn describe_held_back(held: HeldBackRecords, is_automatic: bool) -> Option<String> {
    let why = match held {
        HeldBackRecords { behind_failure: 1.., .. } => "has failed again",
        HeldBackRecords { awaiting_result: 1.., .. } => "has no known result",
        _ => return None,
    };
    let next = if is_automatic {
        "recovery tests again later"
    } else {
        "repair their consumer, then create a new replay"
    };
    Some(format!("the remaining records wait for an earlier record with their key, which {why}: {next}"))
}

fn count_ids(ids: &[u64]) -> HashMap<u64, u32> {
    let mut counts = HashMap::new();
    ids.iter().for_each(|id| *counts.entry(*id).or_default() += 1);
    counts
}

/// The number of moved messages up to which the evidence permits the run.
fn permitted(situation: &Situation<'_>) -> u64 {
    let evidence = situation.evidence;
    if evidence.is_waived() {
        unverified_limit(situation)
    } else if evidence.trusted() < evidence.finished().presumed.min(TEST_MESSAGES) {
        evidence.finished().presumed.saturating_sub(TEST_MESSAGES) + MAX_FAILED_TESTS
    } else {
        evidence.limit_behind_backlog(0, situation.controls.guard.sample.into())
    }
}

/// Recovery tests again later, so it moves nothing more after a sign of trouble.
fn unverified_limit(Situation { evidence, controls, facts, .. }: &Situation<'_>) -> u64 {
    evidence.unverified_limit(if facts.is_automatic { 0 } else { controls.guard.sample.into() })
}

impl OpenRound {
    fn is_over(&self, situation: &Situation<'_>) -> bool {
        let Some(limits) = &self.limits else { return false };
        let has_moved = situation.replayed + situation.unsettled > self.replayed_before;
        self.first_move.is_some_and(|time| situation.now >= time.plus(limits.time_limit))
            || (has_moved && situation.room_up_to(permitted(situation)) == 0)
    }

    /// A moved message is no longer in the queue, so only equal messages could exceed the round.
    fn restart(&mut self, situation: &Situation<'_>) {
        if let Some(limits) = self.limits.as_ref().filter(|_| situation.replayed == self.replayed_before) {
            self.wanted = count_ids(&limits.messages);
        }
    }

    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        if situation.replayed > self.replayed_before {
            self.first_move.get_or_insert(situation.now);
        }
        let Some(limits) = &self.limits else { return Permit::UNLIMITED };
        let messages = situation.facts.words().messages;
        if !situation.pass.is_idle && self.is_over(situation) {
            let why = format!("waiting until the consumers have finished the moved {messages}");
            return Permit::Wait(Wait { is_test: limits.is_test, ..Wait::for_consumers(why) });
        }
        if let Some(since) = self.backlog_since {
            let why = format!("waiting until the target has at most {} {messages}", limits.max_target_depth);
            return Permit::Wait(Wait { releases_at: since.plus(MAX_HOLD), ..Wait::for_consumers(why) });
        }
        let room = situation.room_up_to(permitted(situation).max(self.replayed_before + 1));
        Permit::Move(Allowance {
            per_second: Some(limits.per_second),
            is_test: limits.is_test,
            ..Allowance::of(room)
        })
    }
}

impl Policy for AdaptiveRounds {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        match &mut self.stage {
            RoundStage::Surveying => Permit::Read(QueueRead::Survey),
            RoundStage::Moving(round) => round.permit(situation),
            RoundStage::Ended(outcome) => Permit::End(outcome.clone()),
            RoundStage::Resting { until, awaited } => {
                let evidence = situation.evidence;
                // After a slow read the rest is long.
                let has_result = awaited.is_some_and(|count| {
                    evidence.finished().presumed >= count || unverified_limit(situation) > count
                });
                if situation.now >= *until || has_result {
                    self.stage = RoundStage::Surveying;
                    return Permit::Read(QueueRead::Survey);
                }
                let why = format!("waiting for the result of the moved {}", situation.facts.words().messages);
                Permit::Wait(Wait { is_pause: false, review: Some(*until), ..Wait::pause(why, None) })
            }
        }
    }

    fn on_notice(&mut self, notice: &Notice<'_>, situation: &Situation<'_>) {
        match (notice, &mut self.stage) {
            (Notice::Surveyed(items), _) => items.iter().for_each(|item| self.on_item(*item, situation)),
            (Notice::SurveyEnded(survey, held), _) => {
                self.stage = self.after_survey(survey, *held, situation)
            }
            (Notice::PassEnded(end), _) => self.on_pass_ended(end, situation),
            (
                Notice::Checked { report, .. },
                RoundStage::Moving(OpenRound { limits: Some(limits), backlog_since, .. }),
            ) => {
                let has_backlog = report.target.is_some_and(|target| target.ready > limits.max_target_depth);
                *backlog_since = has_backlog.then(|| backlog_since.unwrap_or(situation.now));
            }
            (Notice::ConnectionLost, RoundStage::Moving(round)) => round.backlog_since = None,
            _ => {}
        }
    }

    fn admits(&mut self, message: &DeliveredMessage, _: &Situation<'_>) -> bool {
        let RoundStage::Moving(round) = &mut self.stage else { return false };
        let wanted = message.fingerprint.and_then(|fingerprint| round.wanted.get_mut(&fingerprint.0));
        wanted.filter(|count| **count > 0).map(|count| *count -= 1).is_some()
    }

    fn is_test(&self, message: Fingerprint) -> bool {
        self.pace.is_test(message.0)
    }

    fn needs_another_pass(&self) -> bool {
        true
    }

    fn report(&self, findings: &mut PolicyFindings) {
        *findings =
            PolicyFindings { returned: findings.returned.max(self.findings.returned), ..self.findings };
    }
}
