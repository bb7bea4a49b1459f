//! The part of a replay's result that reports whether moved messages have failed again.

use std::time::Duration;

use super::outcome::{outcome, with};
use crate::api::conditions::{ReplayReason, now};
use crate::api::{self, ProgressOutcome};
use crate::replay::count::Count;
use crate::replay::exits::UnverifiedExits;

/// The result of the check for failures at the end of a replay.
#[derive(Clone, Debug)]
pub(in crate::replay_worker) struct FinalCheck {
    pub(in crate::replay_worker) moved: u64,
    pub(in crate::replay_worker) returned: Count,
    /// Whether an error or a stalled consumer has left the count incomplete, rather than a setting.
    pub(in crate::replay_worker) has_failed: bool,
    pub(in crate::replay_worker) waited: Duration,
    pub(in crate::replay_worker) exits: UnverifiedExits,
    pub(in crate::replay_worker) is_automatic: bool,
}

impl FinalCheck {
    /// "None came back" needs a complete count, and exits that all lead to the counted queues.
    pub(in crate::replay_worker) fn add_to(&self, reached: ProgressOutcome) -> ProgressOutcome {
        let exits = self.exits.describe();
        let waited = span(self.waited);
        let ended = match (self.returned.at_least(), self.returned.gap()) {
            (1.., _) => self.add_returned(reached, exits.is_some()),
            (0, Some(why)) if self.has_failed => failed_to_count(reached, why),
            (0, Some(why)) => with(reached, &format!("whether some came back is unknown: {why}")),
            (0, None) if exits.is_some() => with(reached, &format!("no failure was seen within {waited}")),
            (0, None) => with(reached, &format!("none came back within {waited}")),
        };
        with_exits(ProgressOutcome { finished: now(), ..ended }, &self.exits)
    }

    fn add_returned(&self, reached: ProgressOutcome, has_unseen_exits: bool) -> ProgressOutcome {
        let returned = self.returned.at_least();
        let may_be_more = returned < self.moved && (has_unseen_exits || self.returned.gap().is_some());
        let bound = if may_be_more { "at least " } else { "" };
        let text = format!("{bound}{returned} of {} moved messages came back", self.moved.max(returned));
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

pub(in crate::replay_worker) fn failed_to_count(reached: ProgressOutcome, why: &str) -> ProgressOutcome {
    let result = ReplayReason::CompletedWithFailures;
    with(ProgressOutcome { result, ..reached }, &format!("whether some came back is unknown: {why}"))
}

pub(in crate::replay_worker) fn span(time: Duration) -> api::Duration {
    api::Duration::from_secs(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn dropped() -> UnverifiedExits {
        UnverifiedExits { dropped: Some("the route was gone".to_owned()), ..UnverifiedExits::default() }
    }

    #[rstest]
    #[case(Count::Complete(0), UnverifiedExits::default(), "Completed: moved; none came back within 10s")]
    #[case(
        Count::unknown("unread"),
        UnverifiedExits::default(),
        "Completed: moved; whether some came back is unknown: unread"
    )]
    #[case(
        Count::Complete(0),
        dropped(),
        "CompletedWithFailures: moved; no failure was seen within 10s; not verified: during"
    )]
    #[case(
        Count::Complete(2),
        UnverifiedExits::default(),
        "MessagesReturned: 2 of 5 moved messages came back"
    )]
    #[case(Count::Complete(2), dropped(), "MessagesReturned: at least 2 of 5 moved messages came back")]
    #[case(Count::Complete(2).with_gap("unread"), UnverifiedExits::default(), "MessagesReturned: at least 2 of 5")]
    fn result_reports_returns_only_as_far_as_they_were_counted(
        #[case] returned: Count,
        #[case] exits: UnverifiedExits,
        #[case] wanted: &str,
    ) {
        let waited = Duration::from_secs(10);
        let check = FinalCheck { moved: 5, returned, has_failed: false, waited, exits, is_automatic: false };
        let mut reached = outcome(ReplayReason::Completed, "moved");
        let end_of_wait = reached.finished.0;
        reached.finished.0 -= waited;
        let ended = check.add_to(reached);
        assert!(ended.finished.0 >= end_of_wait, "the wait is part of the replay");
        let text = format!("{}: {}", ended.result, ended.message);
        assert!(text.starts_with(wanted), "{text}");
    }
}
