//! Waits for `waitForReturns`, and until consumers have finished the moved messages or a longer wait would show nothing.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::{CountedReturns, Output, RemainingMessages, RunObservation};
use super::part::Part;
use super::stage::ReplayStage;
use super::state::{FinalCheck, PartActivity};
use crate::count::Count;
use crate::engine::outcome::Checkpoint;
use crate::exits::describe_time;
use crate::results::progress::{EvidenceGrade, LEASED_COUNT_DELAY, MAX_JOB_TIME};
use crate::results::returns::ReleasedQueue;
use crate::settings::ReplayControls;
use crate::settings::setting_names::NamedSetting;
use crate::settings::thresholds::STATISTICS_DELAY;

/// The interval between reads of the target's settings and of the replayed queue's depth.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct FinalWait {
    pub(super) part: usize,
    /// Why its returns are not counted.
    exemption: Option<String>,
    began: Timestamp,
    ended: Option<Timestamp>,
    released: ReleasedQueue,
    /// When the last refresh was requested.
    refreshed: Timestamp,
    is_refreshing: bool,
    /// Why the settings of the target could not be read.
    problem: Option<String>,
}

impl FinalWait {
    /// `None` if no consumer has got a message.
    pub(super) fn begin(
        index: usize,
        part: &mut Part,
        found: &RemainingMessages,
        controls: &ReplayControls,
        now: Timestamp,
    ) -> Option<Self> {
        let Checkpoint { counts, in_flight, .. } = part.state.checkpoint.as_ref()?;
        // A killed worker may have moved messages without counting them.
        let published = counts.replayed + counts.duplicates_possible + in_flight;
        if published == 0 || !part.facts.reaches_consumers {
            return None;
        }
        part.evidence.on_settled(counts.replayed, published + counts.uncounted);
        let exemption = match (controls.guard.wait_for_returns.is_zero(), &part.facts) {
            (true, facts) if facts.is_automatic => {
                Some("recovery finds later failures in its next read".to_owned())
            }
            (true, facts) => Some(format!("{} is 0s", facts.names.name(NamedSetting::WAIT_FOR_RETURNS))),
            (false, facts) if !facts.has_failure_queues => {
                Some(format!("the target is a {} for dead letters", facts.words().queue))
            }
            (false, _) => found.lacks_consumers.then(|| "the target has no consumer".to_owned()),
        };
        Some(Self {
            part: index,
            exemption,
            began: now,
            ended: None,
            released: ReleasedQueue::new(part.to_return_query(index, now)?.left_in_queue),
            refreshed: now,
            is_refreshing: false,
            problem: None,
        })
    }

    pub(super) fn counts_returns(&self) -> bool {
        self.exemption.is_none()
    }

    pub(super) fn is_refreshing(&self) -> bool {
        self.is_refreshing
    }

    pub(super) fn has_steady_depth(&self) -> bool {
        self.ended.is_some() && !self.released.has_grown()
    }

    /// Returns what it waits for, and until when at the latest. `None` once the wait is over.
    pub(super) fn advance(
        &mut self,
        part: &Part,
        controls: &ReplayControls,
        deadline: Timestamp,
        output: &mut Output,
        now: Timestamp,
    ) -> Option<(String, Timestamp)> {
        if self.ended.is_some() {
            return None;
        }
        let minimum = self.began.plus(controls.guard.wait_for_returns);
        let wait = match self
            .latest_result(part, controls, deadline)
            .filter(|time| !output.is_due(*time, now))
        {
            Some(_) if part.evidence.grade() == EvidenceGrade::Contradicted => {
                let why = format!(
                    "waiting for further {} that fail after their commit",
                    part.facts.words().messages
                );
                Some((why, deadline.max(minimum)))
            }
            Some(_) => {
                let patience = describe_time(MAX_JOB_TIME + part.facts.failure_time.duration());
                let why = format!(
                    "waiting until the consumers have finished them, or show no progress for {patience}"
                );
                Some((why, deadline.max(minimum)))
            }
            None if output.is_due(minimum, now) => None,
            None => {
                let time = describe_time(controls.guard.wait_for_returns);
                Some((format!("waiting {time} for {} that fail again", part.facts.words().messages), minimum))
            }
        };
        // Messages that still wait in the target can take an exit that has changed since their move.
        if !self.is_refreshing
            && (wait.is_none() || output.is_due(self.refreshed.plus(REFRESH_INTERVAL), now))
        {
            self.refreshed = now;
            self.is_refreshing = true;
            self.ended = wait.is_none().then_some(now);
            output.observe(RunObservation::ReleasedQueue(self.part));
        }
        wait
    }

    /// The time until which the consumers can show more, unless they come closer to the last message meanwhile.
    fn latest_result(
        &self,
        part: &Part,
        controls: &ReplayControls,
        deadline: Timestamp,
    ) -> Option<Timestamp> {
        let Part { evidence, facts, .. } = part;
        let failure_time = facts.failure_time.duration();
        let is_failure_in_time = self.began.plus(failure_time) <= deadline;
        let failure_time = if is_failure_in_time { failure_time } else { Duration::ZERO };
        // A leased queue does not show whether it has consumers.
        let expects_consumers = controls.guard.require_consumers || facts.leased.is_none();
        let can_learn_more = expects_consumers
            && !evidence.has_finished_all()
            && !evidence.is_target_missing()
            && (is_failure_in_time || evidence.problem().is_none())
            && !controls.guard.wait_for_returns.is_zero();
        let patience = if evidence.is_silent() { Duration::ZERO } else { MAX_JOB_TIME };
        let last_advance = evidence.consumers().last_advance().max(self.began);
        can_learn_more.then(|| last_advance.plus(patience).plus(failure_time).min(deadline))
    }

    pub(super) fn on_refreshed(
        &mut self,
        part: &Part,
        depth: Option<u64>,
        problem: Option<String>,
        now: Timestamp,
    ) {
        self.is_refreshing = false;
        self.problem = self.problem.take().or(problem);
        let delay = if part.facts.leased.is_some() { LEASED_COUNT_DELAY } else { STATISTICS_DELAY };
        if let Some(depth) = depth {
            self.released.record_depth(depth, self.refreshed.min(now) < self.began.plus(delay));
        }
    }

    /// `counted` is `None` if the queues were not read.
    pub(super) fn finish(
        &self,
        part: &mut Part,
        counted: Option<CountedReturns>,
        is_cut_short: bool,
        now: Timestamp,
    ) -> FinalCheck {
        let unread =
            || Count::unknown(self.exemption.as_deref().unwrap_or("the replay has ended before the count"));
        let CountedReturns { mut returned, suspected } =
            counted.unwrap_or_else(|| CountedReturns::of(unread()));
        if let Some(total) = returned.complete() {
            part.evidence.on_returns_counted(total, 0);
        }
        let unfinished = part.evidence.unfinished();
        let taken = "another client has taken new dead letters during the wait";
        let gaps = [
            self.problem.as_deref(),
            part.evidence.problem().filter(|_| unfinished > 0 && self.ended.is_some()),
            self.released.may_have_lost_returns().then_some(taken),
        ];
        returned = gaps.into_iter().flatten().fold(returned, Count::with_gap);
        // Another replay may have moved the messages that an earlier read has counted.
        let findings = &mut part.state.findings;
        returned = returned.clone() + Count::Complete(findings.returned.saturating_sub(returned.at_least()));
        findings.returned = returned.at_least();
        // A consumer can reject a message after it has published a copy.
        let rejected = part.evidence.consumers().rejected().saturating_sub(returned.at_least());
        FinalCheck {
            moved: part.replayed(),
            sent: part.evidence.sent(),
            returned,
            suspected,
            unfinished,
            grade: part.evidence.grade(),
            has_undelivered: part.evidence.has_undelivered(),
            rejected,
            waited: self.ended.map(|ended| ended.min(now).elapsed_since(self.began)),
            is_cut_short: is_cut_short && self.counts_returns(),
        }
    }
}

impl Part {
    pub(super) fn show_final_wait(&mut self, why: &str, until: Timestamp, controls: &ReplayControls) {
        let messages = self.facts.words().messages;
        let moved = match self.moved() >= self.facts.total {
            true => format!("all {messages} have moved"),
            false => format!("no more {messages} move"),
        };
        self.state.activity = match &controls.pause {
            Some(why) => PartActivity {
                stage: ReplayStage::Paused { has_released_queue: true },
                why: Some(why.clone()),
                until: None,
            },
            None => PartActivity {
                stage: ReplayStage::AwaitingResults,
                why: Some(format!("{moved}; {why}")),
                until: Some(until),
            },
        };
    }
}
