//! The expected queue of every message, and what each replay may move and has moved. The ledger uses neither Redrive's
//! selection nor its fingerprints. All lists are multisets, because messages can be identical.

use std::collections::BTreeMap;

use redrive_resources::conditions::ReplayReason;
use redrive_resources::{CauseCount, ReplayPlan, ReplaySummary, StayReason};

use super::choices::{AGE_SECONDS, ERRORS, Effect, HEALTHY_TENANT, Operation, Selector};
use super::queues::{Contents, Letter, PARKING_LOT};
use crate::support::replays::{DLQ, SOURCE};

/// The `maxReplaysPerMessage` of all replays.
pub(super) const MAX_REPLAYS: i64 = 2;

macro_rules! ensure {
    ($condition:expr, $($text:tt)+) => {
        $condition.then_some(()).ok_or_else(|| format!($($text)+))?
    };
}

fn difference<T: Clone + PartialEq>(items: &[T], removed: &[T]) -> Vec<T> {
    let mut rest = items.to_vec();
    for item in removed {
        if let Some(position) = rest.iter().position(|other| other == item) {
            rest.remove(position);
        }
    }
    rest
}

fn intersection<T: Clone + PartialEq>(first: &[T], second: &[T]) -> Vec<T> {
    difference(first, &difference(first, second))
}

fn bodies(letters: &[Letter]) -> Vec<String> {
    letters.iter().map(|letter| letter.body.clone()).collect()
}

fn cause(letter: &Letter) -> &str {
    letter.body.split('/').nth(1).unwrap()
}

fn count<T>(items: &[T]) -> i64 {
    i64::try_from(items.len()).unwrap()
}

pub(super) fn assert_causes(causes: &[CauseCount], letters: &[Letter]) {
    let mut expected = BTreeMap::new();
    for letter in letters {
        *expected.entry(cause(letter)).or_insert(0) += 1;
    }
    let reported: BTreeMap<_, _> = causes.iter().map(|cause| (cause.summary.as_str(), cause.count)).collect();
    assert_eq!(reported, expected, "the causes of {letters:?}");
}

#[derive(Default)]
pub(super) struct Ledger {
    /// The last verified read, and the messages that were published to the DLQ since.
    pub(super) contents: Contents,
    /// The bodies of new messages that the broker dead-letters before the next read.
    pub(super) rejected: Vec<String>,
}

impl Ledger {
    /// Explains each difference between the ledger and a read by an arrival, or by the replay that has run.
    pub(super) fn reconcile(&self, now: &Contents, account: Option<&mut Account>) -> Result<(), String> {
        let removed = |queue| difference(self.contents.of(queue), now.of(queue));
        let added = |queue| difference(now.of(queue), self.contents.of(queue));
        let operation = account.as_ref().map(|account| account.operation);
        let (from, target) = (operation.map(Operation::queue), operation.and_then(Operation::target));
        if let Some((account, from)) = account.zip(from) {
            account.record_moves(removed(from), &target.map(added).unwrap_or_default())?;
        }
        for queue in [DLQ, PARKING_LOT] {
            ensure!(from == Some(queue) || removed(queue).is_empty(), "{queue} lost {:?}", removed(queue));
        }
        for queue in [SOURCE, PARKING_LOT] {
            ensure!(target == Some(queue) || added(queue).is_empty(), "{queue} got {:?}", added(queue));
        }
        let returned: Vec<_> = added(SOURCE).into_iter().filter(Letter::is_poison).collect();
        let mut expected = [self.rejected.clone(), bodies(&returned)].concat();
        let mut arrived = bodies(&added(DLQ));
        expected.sort();
        arrived.sort();
        ensure!(arrived == expected, "the new dead letters are {arrived:?} instead of {expected:?}");
        Ok(())
    }
}

/// The ledger's record of one replay.
#[derive(Clone, Debug)]
pub(super) struct Account {
    pub(super) operation: Operation,
    pub(super) selector: Selector,
    pub(super) limit: Option<usize>,
    pub(super) planned: Vec<Letter>,
    pub(super) moved: Vec<Letter>,
    /// Messages that have arrived since the start, behind the end marker.
    pub(super) late_arrivals: Vec<Letter>,
    /// Whether the selector needs an age, and the plan has read a message without one.
    has_unknown_ages: bool,
    pub(super) has_adaptive_pace: bool,
    pub(super) was_killed: bool,
    pub(super) was_cancelled: bool,
    duplicates: i64,
    returned: i64,
}

impl Account {
    pub(super) fn new(operation: Operation, selector: Selector, limit: Option<usize>) -> Self {
        let (planned, moved, late_arrivals, was_killed, was_cancelled, duplicates, returned) =
            Default::default();
        Self {
            operation,
            selector,
            limit,
            planned,
            moved,
            late_arrivals,
            has_unknown_ages: false,
            has_adaptive_pace: false,
            was_killed,
            was_cancelled,
            duplicates,
            returned,
        }
    }

    fn select(&self, contents: &Contents, time: jiff::Timestamp) -> Vec<Letter> {
        let is_selected = |letter: &&Letter| {
            let age = letter.failed_at().map(|failed| time.as_millisecond() - failed * 1_000);
            match self.selector {
                Selector::Everything => true,
                Selector::Cause => letter.body.contains(ERRORS[0]),
                Selector::Header => letter.body.ends_with(HEALTHY_TENANT),
                Selector::OlderThan => age.is_some_and(|age| age > AGE_SECONDS * 1_000),
                Selector::NewerThan => age.is_some_and(|age| age < AGE_SECONDS * 1_000),
            }
        };
        contents.of(self.operation.queue()).iter().filter(is_selected).cloned().collect()
    }

    /// Selects the messages that the plan must have selected, and checks the plan's counts.
    pub(super) fn record_plan(&mut self, plan: &ReplayPlan, contents: &Contents) {
        self.planned = self.select(contents, plan.made.0);
        if count(&self.planned) != plan.matching {
            // The status omits the fraction of a second.
            self.planned = self.select(contents, plan.made.0 + jiff::SignedDuration::from_millis(999));
        }
        self.has_unknown_ages = matches!(self.selector, Selector::OlderThan | Selector::NewerThan)
            && contents.of(self.operation.queue()).iter().any(|letter| letter.failed_at().is_none());
        let expected = (count(contents.of(self.operation.queue())), count(&self.planned));
        assert_eq!((plan.in_queue, plan.matching), expected, "the counts of the plan: {self:?}");
        assert_causes(&plan.causes, &self.planned);
    }

    fn movable(&self) -> Vec<Letter> {
        let is_movable = |letter: &&Letter| {
            self.operation.target() != Some(SOURCE) || letter.limited_replays() < MAX_REPLAYS
        };
        self.planned.iter().filter(is_movable).cloned().collect()
    }

    fn permitted(&self) -> Vec<Letter> {
        self.movable().into_iter().take(self.limit.unwrap_or(usize::MAX)).collect()
    }

    /// The messages that the replay has yet to move.
    pub(super) fn outstanding(&self, contents: &Contents) -> Vec<Letter> {
        let reachable = difference(contents.of(self.operation.queue()), &self.late_arrivals);
        intersection(&difference(&self.permitted(), &self.moved), &reachable)
    }

    fn record_moves(&mut self, removed: Vec<Letter>, published: &[Letter]) -> Result<(), String> {
        let (permitted, copies) = (self.permitted(), bodies(published));
        let lost = difference(&bodies(&removed), &copies);
        self.duplicates += count(&difference(&copies, &bodies(&removed)));
        self.moved.extend(removed);
        let mut unplanned = difference(&self.moved, &permitted);
        // The next worker can't distinguish an uncounted message from its copy. `check_moved` limits the surplus.
        unplanned.retain(|letter| !(self.was_killed && permitted.contains(letter)));
        ensure!(unplanned.is_empty(), "unplanned messages have left the queue: {unplanned:?}");
        ensure!(lost.is_empty() || self.operation == Operation::Discard, "messages are lost: {lost:?}");
        for copy in published {
            let is_original = |letter: &Letter| match self.operation {
                Operation::SetAside => {
                    (letter.replays(), letter.failed_at()) == (copy.replays(), copy.failed_at())
                }
                _ => letter.replays() + 1 == copy.replays(),
            };
            let is_planned = permitted.iter().any(|letter| letter.body == copy.body && is_original(letter));
            ensure!(
                is_planned,
                "the target got {copy:?}, which is unplanned, or has a wrong age or replay count"
            );
            self.returned += i64::from(copy.is_poison() && self.operation != Operation::SetAside);
        }
        Ok(())
    }

    pub(super) fn check_summary(&self, summary: &ReplaySummary, now: &Contents) -> Result<(), String> {
        let is_cancelled = self.was_cancelled && summary.result == ReplayReason::Cancelled;
        if summary.selected.is_none() {
            ensure!(self.moved.is_empty() && summary.replayed == 0, "messages have moved without a read");
            let is_empty = self.planned.is_empty() && summary.result == ReplayReason::Completed;
            let has_only_exhausted = !self.planned.is_empty() && self.movable().is_empty();
            let is_uncertain = self.planned.is_empty() && self.has_unknown_ages;
            let is_refused =
                (has_only_exhausted || is_uncertain) && summary.result == ReplayReason::PreflightFailed;
            ensure!(is_cancelled || is_empty || is_refused, "the replay has not run");
            return Ok(());
        }
        let parts = [Some(summary.replayed), summary.stayed, summary.disappeared, summary.uncounted];
        ensure!(summary.selected == Some(count(&self.planned)), "selected differs from the plan");
        ensure!(
            summary.selected == Some(parts.iter().flatten().sum()),
            "selected is not the sum of its parts"
        );
        self.check_moved(summary, now)?;
        self.check_stayed(summary, now)?;
        if is_cancelled { Ok(()) } else { self.check_result(summary, now) }
    }

    /// The number of moved messages that a worker after a kill may confuse with an identical message in the queue.
    fn interchangeable(&self, now: &Contents) -> i64 {
        if self.was_killed { count(&intersection(&self.moved, now.of(self.operation.queue()))) } else { 0 }
    }

    /// In mode None, a new dead letter with the id or the body of a moved message counts as a return.
    fn apparent_returns(&self) -> i64 {
        let key = |letter: &Letter| {
            letter.properties.message_id().as_ref().map_or(letter.body.clone(), ToString::to_string)
        };
        let [moved, late] =
            [&self.moved, &self.late_arrivals].map(|all| all.iter().map(key).collect::<Vec<_>>());
        count(&intersection(&moved, &late))
    }

    fn check_moved(&self, summary: &ReplaySummary, now: &Contents) -> Result<(), String> {
        let (uncounted, possible) = (summary.uncounted.unwrap_or(0), summary.duplicates_possible);
        ensure!(self.was_killed || uncounted + possible == 0, "the counts are inexact without a kill");
        let surplus = count(&difference(&self.moved, &self.permitted()));
        ensure!(
            self.duplicates + surplus <= possible,
            "duplicatesPossible is too low; {surplus} unplanned copies moved"
        );
        let moved = count(&self.moved) - surplus;
        let declared = summary.replayed..=summary.replayed + uncounted + self.interchangeable(now);
        ensure!(declared.contains(&moved), "{moved} messages have moved");
        ensure!(summary.returned <= Some(self.returned + self.apparent_returns()), "returned is too high");
        ensure!(
            summary.quarantined.unwrap_or(0) + summary.failed == 0,
            "no message was quarantined or refused"
        );
        ensure!((summary.replayed..=count(&self.planned)).contains(&summary.matched), "matched is wrong");
        ensure!(summary.skipped <= count(&self.planned) - count(&self.movable()), "skipped is too high");
        Ok(())
    }

    fn check_stayed(&self, summary: &ReplaySummary, now: &Contents) -> Result<(), String> {
        let (queue, unmoved) = (now.of(self.operation.queue()), difference(&self.planned, &self.moved));
        let least = count(&intersection(&unmoved, &difference(queue, &self.late_arrivals)));
        let most = count(&intersection(&unmoved, queue)) + self.interchangeable(now);
        let stayed = summary.stayed.unwrap_or(0);
        ensure!((least..=most).contains(&stayed), "{least} to {most} planned messages have stayed");
        ensure!(summary.disappeared <= Some(count(&unmoved) - least), "disappeared is too high");
        for entry in &summary.stayed_because {
            let candidates = match entry.reason {
                StayReason::AboveLimit => difference(&self.movable(), &self.permitted()),
                StayReason::TooManyReplays => difference(&self.planned, &self.movable()),
                StayReason::NotReached | StayReason::HeldBack => self.permitted(),
                _ => Vec::new(),
            };
            ensure!(entry.count <= count(&intersection(&candidates, queue)), "{entry:?} is too high");
        }
        Ok(())
    }

    fn check_result(&self, summary: &ReplaySummary, now: &Contents) -> Result<(), String> {
        let is_repeated = |letter| self.planned.iter().filter(|other| *other == letter).count() > 1;
        let may_stop_early = self.was_killed && self.planned.iter().any(is_repeated);
        let outstanding = self.outstanding(now);
        if self.has_adaptive_pace && summary.result == ReplayReason::Stopped {
            return self.check_stopped(summary, &outstanding);
        }
        ensure!(outstanding.is_empty() || may_stop_early, "planned messages have not moved: {outstanding:?}");
        let has_shortfall = !outstanding.is_empty()
            || summary.disappeared > Some(0)
            || summary.skipped > 0
            || self.has_unknown_ages;
        let is_complete = count(&self.moved) == count(&self.permitted()) && self.movable() == self.planned;
        let is_true = match summary.result {
            ReplayReason::Completed => {
                self.limit == Some(self.moved.len())
                    || (!has_shortfall && (self.was_killed || self.moved.len() == self.permitted().len()))
            }
            ReplayReason::CompletedWithFailures => has_shortfall || !is_complete || self.was_killed,
            ReplayReason::MessagesReturned => summary.returned > Some(0),
            _ => false,
        };
        ensure!(is_true, "the result is wrong");
        Ok(())
    }

    /// The adaptive pace leaves only causes whose messages have returned.
    fn check_stopped(&self, summary: &ReplaySummary, outstanding: &[Letter]) -> Result<(), String> {
        ensure!(
            summary.returned > Some(0) && summary.stayed > Some(0),
            "the replay has stopped without a reason"
        );
        let has_failed =
            |left| self.moved.iter().any(|moved| moved.is_poison() && cause(moved) == cause(left));
        ensure!(
            self.duplicates + self.apparent_returns() > 0 || outstanding.iter().all(has_failed),
            "a cause without returns has stayed: {outstanding:?}"
        );
        Ok(())
    }

    /// The situations that this finished replay has tested.
    pub(super) fn effects(&self, now: &Contents) -> Vec<Effect> {
        let unmoved = difference(&self.planned, &self.moved);
        let has_occurred = |effect: &Effect| match effect {
            Effect::LimitReached => self.limit == Some(self.moved.len()) && !unmoved.is_empty(),
            Effect::PlannedMessageTaken => !difference(&unmoved, now.of(self.operation.queue())).is_empty(),
            Effect::LaterMatchKept => {
                !difference(&self.select(now, jiff::Timestamp::now()), &unmoved).is_empty()
            }
            Effect::FailedAgain => self.returned > 0,
        };
        Effect::ALL.iter().copied().filter(has_occurred).collect()
    }
}
