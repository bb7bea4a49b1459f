//! The part of a replay's result that reports whether moved messages have failed again.

use std::time::Duration;

use redrive_dead_letter::words::BrokerWords;
use redrive_replay::exits::UnverifiedExits;
use redrive_replay::results::progress::EvidenceGrade;
use redrive_replay::results::returns::ReturnCauses;
use redrive_replay::run::FinalCheck;
use redrive_resources::ProgressOutcome;
use redrive_resources::conditions::{ReplayReason, now};

const CONTRADICTED: &str = "messages have failed after they counted as finished";
const UNDELIVERED: &str = "more messages have left the target than the broker has counted deliveries, so moved ones may have been purged or dropped, or have expired";

/// The check for failures at the end of a replay, with what the worker knows in addition.
pub(crate) struct Verdict<'a> {
    pub check: &'a FinalCheck,
    pub causes: ReturnCauses,
    pub exits: &'a UnverifiedExits,
    pub has_retry_queues: bool,
    pub is_automatic: bool,
    pub words: BrokerWords,
}

impl Verdict<'_> {
    /// Whether every finished message that has failed was counted, as a return or as a suspected one.
    pub(super) fn has_seen_all_failures(&self) -> bool {
        self.check.returned.gap().is_none() && self.exits.describe().is_none() && !self.has_losses()
    }

    fn has_losses(&self) -> bool {
        self.check.rejected > 0 || self.check.has_undelivered
    }

    /// Why more messages than the counted ones may have failed again.
    pub(crate) fn gap(&self) -> Option<String> {
        let FinalCheck { returned, suspected, .. } = self.check;
        let messages = self.words.messages;
        let unidentified = (*suspected > 0).then(|| {
            format!("{suspected} of the dead letters may be moved {messages} without Redrive's headers, or other failures")
        });
        returned.gap().map(str::to_owned).or(unidentified)
    }

    /// A run that has not waited reports no unfinished messages, because it knows nothing of any.
    fn unknown(&self) -> u64 {
        self.check.waited.map_or(0, |_| self.check.unknown())
    }

    /// "None failed again" needs proof that all are finished, a complete count, and exits that all lead to the counted
    /// queues.
    pub(crate) fn add_to(&self, reached: ProgressOutcome) -> ProgressOutcome {
        let FinalCheck { returned, unfinished, grade, waited, .. } = self.check;
        let is_uncertain = self.exits.describe().is_some() || self.has_losses() || *unfinished > 0;
        let waited = span(waited.unwrap_or_default());
        let ended = match (returned.at_least(), self.gap()) {
            (1.., _) => self.add_returned(reached, is_uncertain),
            (0, _) if self.has_losses() => reached,
            (0, Some(why)) => reached.with(&format!("whether some failed again is unknown: {why}")),
            (0, None) if is_uncertain || *grade < EvidenceGrade::Proof => {
                reached.with(&format!("no failure was seen within {waited}"))
            }
            (0, None) => reached.with(&format!("none failed again within {waited}")),
        };
        let clauses = [self.causes.describe(), self.describe_finished(), self.describe_unknown()];
        let ended = clauses.iter().flatten().fold(ended, |ended, clause| ended.with(clause));
        with_exits(with_losses(ProgressOutcome { finished: now(), ..ended }, self.check), self.exits)
    }

    fn describe_finished(&self) -> Option<String> {
        let FinalCheck { moved, returned, suspected, .. } = self.check;
        let finished = moved.saturating_sub(returned.at_least() + suspected + self.unknown());
        let verb = if self.check.grade == EvidenceGrade::Proof { "finished" } else { "committed" };
        (finished > 0 && self.has_seen_all_failures()).then(|| format!("consumers {verb} {finished}"))
    }

    fn describe_unknown(&self) -> Option<String> {
        let place = match self.has_retry_queues {
            true => &format!("the target or its retry {}", self.words.queues),
            false => "the target",
        };
        let unknown = self.unknown();
        (unknown > 0).then(|| match self.check.grade {
            EvidenceGrade::Contradicted => {
                format!("not verified: {unknown} may still fail, because {CONTRADICTED}")
            }
            _ => format!("not yet known: up to {unknown} may still be in {place}"),
        })
    }

    fn add_returned(&self, reached: ProgressOutcome, is_uncertain: bool) -> ProgressOutcome {
        let FinalCheck { moved, returned, .. } = self.check;
        let count = returned.at_least();
        let may_be_more = count < *moved && (is_uncertain || self.gap().is_some());
        let bound = if may_be_more { "at least " } else { "" };
        let text =
            format!("{bound}{count} of {} moved {} failed again", count.max(*moved), self.words.messages);
        if reached.result != ReplayReason::Completed {
            return reached.with(&text);
        }
        let next = match self.is_automatic {
            true => "recovery replays those that have a delay left",
            false => "repair their consumer, then move them with a new replay",
        };
        ProgressOutcome::new(ReplayReason::MessagesReturned, &format!("{text}: {next}"))
    }
}

/// Adds what is known of the failures of a replay that was ended on request during its final wait.
pub(crate) fn ended_before_count(reached: ProgressOutcome, causes: Option<String>) -> ProgressOutcome {
    match causes {
        Some(causes) => reached
            .with_failure(&format!("{causes}; the replay was ended before the other results were known")),
        None => reached
            .with("whether some failed again is unknown: the replay was ended before they were counted"),
    }
}

/// Such a replay is no success. The message of a cancelled one keeps its failures.
pub(crate) fn without_success(ended: ProgressOutcome, requested: ReplayReason) -> ProgressOutcome {
    let result = match (ended.result, requested) {
        (_, ReplayReason::Cancelled) => ReplayReason::Cancelled,
        (ReplayReason::Completed, _) => ReplayReason::CompletedWithFailures,
        (result, _) => result,
    };
    ProgressOutcome { result, ..ended }
}

/// Adds the messages that the counters of the target show to be lost. They can be live messages too.
pub(crate) fn with_losses(ended: ProgressOutcome, check: &FinalCheck) -> ProgressOutcome {
    let rejected = (check.rejected > 0).then(|| {
        format!(
            "consumers have rejected {} messages, which the target drops: repair the consumers, and restore the originals",
            check.rejected
        )
    });
    let losses = rejected.as_deref().into_iter().chain(check.has_undelivered.then_some(UNDELIVERED));
    losses.fold(ended, ProgressOutcome::with_failure)
}

/// Names the exits that moved messages may have taken unnoticed. An exit that has begun to drop them is a failure.
pub(crate) fn with_exits(ended: ProgressOutcome, exits: &UnverifiedExits) -> ProgressOutcome {
    let Some(described) = exits.describe() else { return ended };
    let clause = format!("not verified: {described}");
    if exits.dropped.is_some() { ended.with_failure(&clause) } else { ended.with(&clause) }
}

fn span(time: Duration) -> redrive_resources::Duration {
    redrive_resources::Duration::from_secs(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use redrive_brokers::interface::Capabilities;
    use redrive_replay::count::Count;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::cancelled(ReplayReason::Cancelled, None, UnverifiedExits::default(), ReplayReason::Cancelled)]
    #[case::after_failures(
        ReplayReason::Cancelled,
        Some("5 TimeoutError"),
        UnverifiedExits::default(),
        ReplayReason::Cancelled
    )]
    #[case::after_a_loss(ReplayReason::Cancelled, None, dropped(), ReplayReason::Cancelled)]
    #[case::stopped(
        ReplayReason::Stopped,
        None,
        UnverifiedExits::default(),
        ReplayReason::CompletedWithFailures
    )]
    fn end_during_the_final_wait_is_no_success(
        #[case] requested: ReplayReason,
        #[case] causes: Option<&str>,
        #[case] exits: UnverifiedExits,
        #[case] result: ReplayReason,
    ) {
        let ended =
            ended_before_count(ProgressOutcome::new(ReplayReason::Completed, ""), causes.map(str::to_owned));
        assert_eq!(without_success(with_exits(ended, &exits), requested).result, result);
    }

    fn dropped() -> UnverifiedExits {
        UnverifiedExits { dropped: Some("the route was gone".to_owned()), ..UnverifiedExits::default() }
    }

    #[rstest]
    #[case(Count::Complete(0), UnverifiedExits::default(), "Completed: moved; none failed again within 10s")]
    #[case(
        Count::unknown("unread"),
        UnverifiedExits::default(),
        "Completed: moved; whether some failed again is unknown: unread"
    )]
    #[case(Count::Complete(0), dropped(), "CompletedWithFailures: not verified: during")]
    #[case(
        Count::Complete(2),
        UnverifiedExits::default(),
        "MessagesReturned: 2 of 5 moved messages failed again"
    )]
    #[case(Count::Complete(2), dropped(), "MessagesReturned: at least 2 of 5 moved messages failed again")]
    #[case(Count::Complete(2).with_gap("unread"), UnverifiedExits::default(), "MessagesReturned: at least 2 of 5")]
    fn result_reports_returns_only_as_far_as_they_were_counted(
        #[case] returned: Count,
        #[case] exits: UnverifiedExits,
        #[case] wanted: &str,
    ) {
        let text = describe(returned, 0, &exits);
        assert!(text.starts_with(wanted), "{text}");
    }

    #[test]
    fn unidentified_dead_letter_leaves_only_one_result_unknown() {
        let text = describe(Count::Complete(0), 1, &UnverifiedExits::default());
        assert!(text.contains("unknown: 1 of the dead letters") && text.ends_with("finished 4"), "{text}");
    }

    /// For five moved messages that consumers have finished.
    fn describe(returned: Count, suspected: u64, exits: &UnverifiedExits) -> String {
        let waited = Duration::from_secs(10);
        let check = FinalCheck {
            moved: 5,
            sent: 5,
            returned,
            suspected,
            unfinished: 0,
            grade: EvidenceGrade::Proof,
            has_undelivered: false,
            rejected: 0,
            waited: Some(waited),
            is_cut_short: false,
        };
        let verdict = Verdict {
            check: &check,
            causes: ReturnCauses::default(),
            exits,
            has_retry_queues: false,
            is_automatic: false,
            words: Capabilities::RABBITMQ.words,
        };
        let mut reached = ProgressOutcome::new(ReplayReason::Completed, "moved");
        let end_of_wait = reached.finished.0;
        reached.finished.0 -= waited;
        let ended = verdict.add_to(reached);
        assert!(ended.finished.0 >= end_of_wait, "the wait is part of the replay");
        format!("{}: {}", ended.result, ended.message)
    }
}
