//! The part of a replay's result that reports whether moved messages have failed again.

use std::time::Duration;

use redrive_replay::count::Count;
use redrive_replay::exits::UnverifiedExits;
use redrive_replay::results::returns::ReturnCauses;
use redrive_replay::words::BrokerWords;

use super::outcome::{outcome, with};
use crate::resources::conditions::{ReplayReason, now};
use crate::resources::{self, ProgressOutcome};

/// The result of the check for failures at the end of a replay.
#[derive(Clone, Debug)]
pub(in crate::replay_worker) struct FinalCheck {
    pub(in crate::replay_worker) moved: u64,
    pub(in crate::replay_worker) returned: Count,
    pub(in crate::replay_worker) causes: ReturnCauses,
    /// The moved messages that are not known to have left the target. Returns can be among them.
    pub(in crate::replay_worker) unfinished: u64,
    pub(in crate::replay_worker) has_retry_queues: bool,
    /// A client that commits automatically can commit a record that is still in work.
    pub(in crate::replay_worker) counts_commits: bool,
    pub(in crate::replay_worker) waited: Duration,
    pub(in crate::replay_worker) exits: UnverifiedExits,
    pub(in crate::replay_worker) is_automatic: bool,
}

impl FinalCheck {
    pub(in crate::replay_worker) fn new(moved: u64, is_automatic: bool) -> Self {
        Self {
            moved,
            returned: Count::Complete(0),
            causes: ReturnCauses::default(),
            unfinished: 0,
            has_retry_queues: false,
            counts_commits: false,
            waited: Duration::ZERO,
            exits: UnverifiedExits::default(),
            is_automatic,
        }
    }

    /// The moved messages that can still fail.
    pub(in crate::replay_worker) fn unknown(&self) -> u64 {
        self.unfinished.min(self.moved.saturating_sub(self.returned.at_least()))
    }

    /// "None failed again" needs finished messages, a complete count, and exits that all lead to the counted queues.
    pub(in crate::replay_worker) fn add_to(
        &self,
        reached: ProgressOutcome,
        words: BrokerWords,
    ) -> ProgressOutcome {
        let is_uncertain = self.exits.describe().is_some() || self.unfinished > 0;
        let waited = span(self.waited);
        let ended = match (self.returned.at_least(), self.returned.gap()) {
            (1.., _) => self.add_returned(reached, is_uncertain, words),
            (0, Some(why)) => with(reached, &format!("whether some failed again is unknown: {why}")),
            (0, None) if is_uncertain => with(reached, &format!("no failure was seen within {waited}")),
            (0, None) => with(reached, &format!("none failed again within {waited}")),
        };
        let clauses = [self.causes.describe(), self.describe_finished(), self.describe_unknown(words)];
        let ended = clauses.iter().flatten().fold(ended, |ended, clause| with(ended, clause));
        with_exits(ProgressOutcome { finished: now(), ..ended }, &self.exits)
    }

    fn describe_finished(&self) -> Option<String> {
        let finished = self.moved.saturating_sub(self.returned.complete()? + self.unknown());
        let verb = if self.counts_commits { "committed" } else { "finished" };
        (finished > 0 && self.exits.describe().is_none()).then(|| format!("consumers {verb} {finished}"))
    }

    fn describe_unknown(&self, words: BrokerWords) -> Option<String> {
        let place = if self.has_retry_queues {
            &format!("the target or its retry {}", words.queues)
        } else {
            "the target"
        };
        (self.unknown() > 0)
            .then(|| format!("not yet known: up to {} may still be in {place}", self.unknown()))
    }

    fn add_returned(
        &self,
        reached: ProgressOutcome,
        is_uncertain: bool,
        words: BrokerWords,
    ) -> ProgressOutcome {
        let returned = self.returned.at_least();
        let may_be_more = returned < self.moved && (is_uncertain || self.returned.gap().is_some());
        let bound = if may_be_more { "at least " } else { "" };
        let text = format!(
            "{bound}{returned} of {} moved {messages} failed again",
            self.moved.max(returned),
            messages = words.messages
        );
        if reached.result != ReplayReason::Completed {
            return with(reached, &text);
        }
        let next = match self.is_automatic {
            true => "recovery replays those that have a delay left",
            false => "repair their consumer, then move them with a new replay",
        };
        outcome(ReplayReason::MessagesReturned, &format!("{text}: {next}"))
    }
}

/// Names the exits that moved messages may have taken unnoticed. An exit that has begun to drop them is a failure.
pub(in crate::replay_worker) fn with_exits(
    ended: ProgressOutcome,
    exits: &UnverifiedExits,
) -> ProgressOutcome {
    let Some(described) = exits.describe() else { return ended };
    let has_failed = exits.dropped.is_some() && ended.result == ReplayReason::Completed;
    let result = if has_failed { ReplayReason::CompletedWithFailures } else { ended.result };
    with(ProgressOutcome { result, ..ended }, &format!("not verified: {described}"))
}

pub(in crate::replay_worker) fn span(time: Duration) -> resources::Duration {
    resources::Duration::from_secs(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::brokers::interface::Capabilities;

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
    #[case(
        Count::Complete(0),
        dropped(),
        "CompletedWithFailures: moved; no failure was seen within 10s; not verified: during"
    )]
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
        let waited = Duration::from_secs(10);
        let check = FinalCheck { returned, waited, exits, ..FinalCheck::new(5, false) };
        let mut reached = outcome(ReplayReason::Completed, "moved");
        let end_of_wait = reached.finished.0;
        reached.finished.0 -= waited;
        let ended = check.add_to(reached, Capabilities::RABBITMQ.words);
        assert!(ended.finished.0 >= end_of_wait, "the wait is part of the replay");
        let text = format!("{}: {}", ended.result, ended.message);
        assert!(text.starts_with(wanted), "{text}");
    }
}
