//! The result of a replay by cause, with the answer in one sentence. The command and the console show this view.

use std::cmp::Reverse;

use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{CauseCount, CauseResult, DlqReplay, ReplayPlan, ReplaySummary, StayReason};

pub(crate) struct ResultView {
    /// In the order of the plan.
    pub(crate) rows: Vec<ResultRow>,
    /// Whether the broker has shown only commits, which don't prove a success.
    pub(crate) counts_commits: bool,
    words: BrokerWords,
}

/// The selected messages of one cause. The other counts add up to `selected`.
pub(crate) struct ResultRow {
    /// `None` for all causes that the plan does not list.
    pub(crate) id: Option<String>,
    pub(crate) summary: String,
    pub(crate) selected: i64,
    /// They have succeeded, or were committed.
    pub(crate) finished: i64,
    pub(crate) failed_again: i64,
    /// The causes with which they have failed again.
    pub(crate) errors: Vec<CauseCount>,
    pub(crate) unknown: i64,
    pub(crate) stayed: i64,
    reasons_for_staying: Vec<String>,
}

impl ResultRow {
    fn new(id: Option<&String>, summary: &str, selected: i64, results: &[&CauseResult]) -> Self {
        let total = |count: fn(&CauseResult) -> i64| results.iter().copied().map(count).sum::<i64>();
        let replayed = total(|result| result.replayed);
        let finished = total(|result| result.succeeded + result.committed);
        let failed_again = total(|result| result.failed_again);
        Self {
            id: id.cloned(),
            summary: summary.to_owned(),
            selected: selected.max(replayed),
            finished,
            failed_again,
            errors: results.iter().flat_map(|result| result.errors.clone()).collect(),
            unknown: replayed - finished - failed_again,
            stayed: (selected - replayed).max(0),
            reasons_for_staying: Vec::new(),
        }
    }

    /// Adds the row of the same cause in another part.
    fn add(&mut self, other: Self) {
        self.selected += other.selected;
        self.finished += other.finished;
        self.failed_again += other.failed_again;
        self.unknown += other.unknown;
        self.stayed += other.stayed;
        for error in other.errors {
            match self.errors.iter_mut().find(|known| known.id == error.id) {
                Some(known) => known.count += error.count,
                None => self.errors.push(error),
            }
        }
        for reason in other.reasons_for_staying {
            if !self.reasons_for_staying.contains(&reason) {
                self.reasons_for_staying.push(reason);
            }
        }
    }

    pub(crate) fn why_stayed(&self) -> Option<String> {
        (!self.reasons_for_staying.is_empty()).then(|| self.reasons_for_staying.join(", or "))
    }

    fn still_fails(&self) -> bool {
        self.failed_again > 0 && self.finished == 0 && self.unknown == 0
    }
}

impl ResultView {
    /// `None` unless the replay has ended, and has counted its moved messages by cause.
    pub(crate) fn of(replay: &DlqReplay, summary: &ReplaySummary, words: BrokerWords) -> Option<Self> {
        let results = Some(&replay.progress()?.causes).filter(|results| !results.is_empty())?;
        Some(Self::new(replay.plan()?, results, summary, words))
    }

    /// The sum of the parts of a shared DLQ. `None` for a single part, and unless all moved messages are counted by cause.
    pub(crate) fn of_parts(parts: &[DlqReplay], words: BrokerWords) -> Option<Self> {
        let mut sum = Self { rows: Vec::new(), counts_commits: false, words };
        for part in parts {
            let summary =
                part.summary().cloned().unwrap_or_else(|| part.to_summary(ReplayReason::Cancelled, ""));
            let view = match summary.replayed {
                0 => Self::new(part.plan()?, &[], &summary, words),
                _ => Self::of(part, &summary, words)?,
            };
            sum.counts_commits |= view.counts_commits;
            for row in view.rows {
                match sum.rows.iter_mut().find(|known| known.id == row.id) {
                    Some(known) => known.add(row),
                    None => sum.rows.push(row),
                }
            }
        }
        sum.rows.sort_by_key(|row| (row.id.is_none(), Reverse(row.selected)));
        let has_moved = sum.rows.iter().any(|row| row.stayed < row.selected);
        (parts.len() > 1 && has_moved).then_some(sum)
    }

    fn new(plan: &ReplayPlan, results: &[CauseResult], summary: &ReplaySummary, words: BrokerWords) -> Self {
        let result_of =
            |cause: &CauseCount| results.iter().find(|result| result.id.as_ref() == Some(&cause.id));
        let is_listed =
            |result: &CauseResult| plan.causes.iter().any(|cause| result.id.as_ref() == Some(&cause.id));
        let others = Vec::from_iter(results.iter().filter(|result| !is_listed(result)));
        // A plan can list more causes than its worker tells apart. Their moved messages are then among the others.
        let listed = plan.causes.iter().filter(|cause| others.is_empty() || result_of(cause).is_some());
        let mut rows = Vec::from_iter(listed.map(|cause| {
            ResultRow::new(Some(&cause.id), &cause.summary, cause.count, result_of(cause).as_slice())
        }));
        let unlisted = plan.matching - rows.iter().map(|row| row.selected).sum::<i64>();
        rows.push(ResultRow::new(None, "other causes", unlisted, &others));
        rows.retain(|row| row.selected > 0);
        for row in rows.iter_mut().filter(|row| row.stayed > 0) {
            row.reasons_for_staying = explain_staying(row, summary, words);
        }
        // A status has no error texts, but a plan without a cluster does.
        for error in rows.iter_mut().flat_map(|row| &mut row.errors) {
            if let Some(known) = plan.causes.iter().find(|cause| cause.id == error.id) {
                error.summary.clone_from(&known.summary);
            }
        }
        Self { rows, counts_commits: results.iter().any(|result| result.committed > 0), words }
    }

    /// Whether messages of some cause have succeeded, or were committed.
    pub(crate) fn has_finished_messages(&self) -> bool {
        self.rows.iter().any(|row| row.finished > 0)
    }

    /// The heading of [`ResultRow::finished`].
    pub(crate) fn finished_label(&self) -> &'static str {
        if self.counts_commits { "committed" } else { self.words.finished }
    }

    /// Such as "60 messages succeeded; 2 causes still fail." `number` writes a count.
    pub(crate) fn answer(&self, number: fn(i64) -> String) -> String {
        let BrokerWords { message, messages, .. } = self.words;
        let noun = |count| if count == 1 { message } else { messages };
        let counted = |count| format!("{} {}", number(count), noun(count));
        let total = |count: fn(&ResultRow) -> i64| self.rows.iter().map(count).sum::<i64>();
        let finished = Some(total(|row| row.finished)).filter(|count| *count > 0).map(counted);
        let finished = finished.map(|subject| match self.counts_commits {
            true => format!("consumers committed {subject}"),
            false => format!("{subject} succeeded"),
        });
        let failing = self.describe_failing_causes();
        let further = if failing.is_some() { " further" } else { "" };
        let failed = Some(total(|row| if row.still_fails() { 0 } else { row.failed_again }))
            .filter(|count| *count > 0);
        let unknown = Some(total(|row| row.unknown)).filter(|count| *count > 0);
        let clauses = [
            finished,
            failing,
            failed.map(|count| format!("{}{further} {} failed again", number(count), noun(count))),
            unknown.map(|count| format!("the result of {} is not known", counted(count))),
        ];
        capitalized(&(Vec::from_iter(clauses.into_iter().flatten()).join("; ") + "."))
    }

    fn describe_failing_causes(&self) -> Option<String> {
        let failing = Vec::from_iter(self.rows.iter().filter(|row| row.still_fails()));
        // The row without an id can stand for several causes.
        let bound = if failing.iter().any(|row| row.id.is_none()) { "at least " } else { "" };
        match failing.len() {
            0 => None,
            1 => Some(format!("{bound}1 cause still fails")),
            count => Some(format!("{bound}{count} causes still fail")),
        }
    }
}

/// The summary has the reasons of all causes together.
fn explain_staying(row: &ResultRow, summary: &ReplaySummary, words: BrokerWords) -> Vec<String> {
    let is_given_up = summary.result == ReplayReason::Stopped && row.still_fails();
    let explain = |reason| match reason {
        StayReason::NotReached if is_given_up => "not reached, as their cause still fails".to_owned(),
        reason => StayReason::explanation(reason, words),
    };
    let mut reasons = Vec::from_iter(summary.stayed_because.iter().map(|stayed| explain(stayed.reason)));
    if reasons.is_empty() && summary.stayed != Some(0) {
        reasons.push(explain(StayReason::NotReached));
    }
    reasons.extend(summary.quarantined.map(|_| "quarantined".to_owned()));
    reasons
        .extend(summary.disappeared.or(summary.uncounted).map(|_| format!("no longer {}", words.in_queue)));
    reasons
}

#[cfg(test)]
mod tests {
    use redrive_brokers::interface::Capabilities;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    const NAMES: [&str; 3] = ["ConnectionError", "KeyError", "ValueError"];

    /// Each result is the replayed, succeeded, committed and failed messages of a cause with 60 selected ones.
    fn view(results: &[[i64; 4]]) -> ResultView {
        view_by_ids(&NAMES.map(Some), results)
    }

    fn view_by_ids(ids: &[Option<&str>], results: &[[i64; 4]]) -> ResultView {
        let replay = ended_replay(ids, results);
        ResultView::of(&replay, replay.summary().unwrap(), Capabilities::RABBITMQ.words).unwrap()
    }

    fn ended_replay(ids: &[Option<&str>], results: &[[i64; 4]]) -> DlqReplay {
        let causes = NAMES.map(|name| json!({"id": name, "summary": format!("{name}: a text"), "count": 60}));
        let to_result = |(id, &[replayed, succeeded, committed, failed_again]): (Option<&str>, &[i64; 4])| {
            let id = id.map(str::to_owned);
            json!(CauseResult { id, replayed, succeeded, committed, failed_again, errors: Vec::new() })
        };
        let mut progress = json!(redrive_resources::ReplayProgress::default());
        progress["causes"] = Value::from_iter(ids.iter().copied().zip(results).map(to_result));
        progress["replayed"] = results.iter().map(|result| result[0]).sum::<i64>().into();
        let time = "2026-11-29T22:00:00Z";
        let mut replay: DlqReplay = serde_json::from_value(json!({
            "metadata": {},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "fixed"},
            "status": {
                "plan": {"hash": "h", "made": time, "inSource": 180, "matching": 180, "routeCount": 1, "collidingIds": 0, "causes": causes},
                "progress": progress,
            },
        }))
        .unwrap();
        let summary = replay.to_summary(ReplayReason::Stopped, "");
        replay.status.as_mut().unwrap().summary = Some(summary);
        replay
    }

    #[test]
    fn parts_of_a_shared_queue_have_one_answer_that_includes_those_without_a_move() {
        let part = |results: &[[i64; 4]]| ended_replay(&NAMES.map(Some), results);
        let parts = [part(&[[60, 60, 0, 0], [5, 0, 0, 5]]), part(&[[60, 60, 0, 0]]), part(&[])];
        let view = ResultView::of_parts(&parts, BrokerWords::COMMON).unwrap();
        let rows = Vec::from_iter(view.rows.iter().map(|row| (row.selected, row.finished, row.stayed)));
        assert_eq!(rows, [(180, 120, 60), (180, 0, 175), (180, 0, 180)]);
        assert_eq!(view.rows[2].why_stayed().unwrap(), "not reached before the end");
        let answer = view.answer(|count| count.to_string());
        assert_eq!(answer, "120 messages succeeded; 1 cause still fails.");
    }

    #[test]
    fn broker_that_shows_only_commits_has_no_column_of_successes() {
        let replay = ended_replay(&NAMES.map(Some), &[[5, 0, 0, 5]]);
        let view = ResultView::of(&replay, replay.summary().unwrap(), Capabilities::KAFKA.words).unwrap();
        assert_eq!(view.finished_label(), "committed");
    }

    #[rstest]
    #[case(&[[60, 60, 0, 0], [5, 0, 0, 5], [5, 0, 0, 5]], "60 messages succeeded; 2 causes still fail.")]
    #[case(&[[60, 59, 0, 1], [60, 60, 0, 0]], "119 messages succeeded; 1 message failed again.")]
    #[case(&[[60, 0, 60, 0]], "Consumers committed 60 messages.")]
    #[case(&[[50, 0, 0, 50]], "1 cause still fails.")]
    #[case(&[[50, 0, 0, 2]], "2 messages failed again; the result of 48 messages is not known.")]
    #[case(&[[7, 0, 0, 4]], "4 messages failed again; the result of 3 messages is not known.")]
    #[case(&[[20, 10, 0, 10], [5, 0, 0, 5]], "10 messages succeeded; 1 cause still fails; 10 further messages failed again.")]
    fn answer_claims_only_what_was_seen(#[case] results: &[[i64; 4]], #[case] wanted: &str) {
        assert_eq!(view(results).answer(|count| count.to_string()), wanted);
    }

    #[test]
    fn causes_that_the_worker_has_not_told_apart_share_one_row() {
        let view = view_by_ids(&[Some(NAMES[0]), None], &[[60, 60, 0, 0], [120, 120, 0, 0]]);
        let rows = Vec::from_iter(view.rows.iter().map(|row| (row.selected, row.finished, row.stayed)));
        assert_eq!(rows, [(60, 60, 0), (120, 120, 0)]);
        assert_eq!(view.answer(|count| count.to_string()), "180 messages succeeded.");
    }

    #[test]
    fn rows_add_up_and_explain_the_messages_that_stayed() {
        let rows = view(&[[60, 58, 0, 0], [5, 0, 0, 5]]).rows;
        assert!(rows.iter().all(|row| row.finished + row.failed_again + row.unknown + row.stayed == 60));
        let reasons = Vec::from_iter(rows.iter().map(ResultRow::why_stayed));
        let reasons = Vec::from_iter(reasons.iter().map(Option::as_deref));
        assert_eq!(
            reasons,
            [None, Some("not reached, as their cause still fails"), Some("not reached before the end")]
        );
    }
}
