//! Whether a DLQ is due for a survey, and what the status reports of it. Pure.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use redrive_dead_letter::cause::message_statistics::MessageHistogram;
use redrive_dead_letter::cause::row::percent;
use redrive_dead_letter::cause::sketch::TopValues;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_resources::conditions::shortened;
use redrive_resources::{CauseCount, DeadLetterSurvey, RetryPipeline, Time, buckets, timestamp};

/// The maximum number of causes, and of error types, that a status lists.
const MAX_LISTED: usize = 10;

/// What to do about a pipeline's DLQ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SurveyStep {
    Nothing,
    /// The status reports dead letters, and the queue is empty or is not surveyed any more.
    Clear,
    /// Read the queue, which has this depth.
    Read(i64),
}

/// Decides whether to survey the DLQ. `depth` is `None` if it is unknown.
pub(super) fn decide(
    pipeline: &RetryPipeline,
    depth: Option<i64>,
    interval: Duration,
    now: Timestamp,
) -> SurveyStep {
    let last = pipeline.status.as_ref().and_then(|status| status.dead_letters.as_ref());
    if interval.is_zero() || !pipeline.is_surveyed() || depth == Some(0) {
        return if last.is_some() { SurveyStep::Clear } else { SurveyStep::Nothing };
    }
    let Some(depth) = depth.filter(|_| pipeline.why_unusable().is_none()) else { return SurveyStep::Nothing };
    let is_over = |since: &Time, time: Duration| {
        Duration::try_from(now.duration_since(since.0)).is_ok_and(|age| age >= time)
    };
    let is_due = last.is_none_or(|last| {
        // New dead letters may have replaced those that have expired.
        let has_expired = last
            .oldest
            .as_ref()
            .zip(last.retention)
            .is_some_and(|(oldest, ttl)| is_over(oldest, ttl.to_std()));
        // Replayed messages may have returned with another cause.
        let was_replayed = pipeline.last_replay_time() > Some(&last.surveyed);
        let has_gaps = last.not_surveyed.is_some() || last.incomplete.is_some();
        let has_changed = last.depth != depth || last.framework_hash != pipeline.frameworks().custom_hash();
        is_over(&last.surveyed, interval) && (has_changed || has_gaps || has_expired || was_replayed)
    });
    if is_due { SurveyStep::Read(depth) } else { SurveyStep::Nothing }
}

/// The value of `deadLetter.survey`.
pub(super) fn requested(pipeline: &RetryPipeline) -> Option<bool> {
    pipeline.spec.dead_letter.as_ref()?.survey
}

/// The dead letters of a pipeline, as one pass has found them.
pub(super) struct SurveyResult {
    pub(super) messages: u64,
    /// Messages whose work queue is unknown.
    pub(super) unknown: u64,
    pub(super) histogram: MessageHistogram,
    /// The queue's message TTL, in milliseconds.
    pub(super) retention: Option<i64>,
    pub(super) coverage: ReadCoverage,
    pub(super) framework_hash: Option<String>,
}

/// The status after a survey, or after a refusal to read the queue. A refusal or an incomplete read that repeats the
/// last one does not change the status.
pub(super) fn status(
    last: Option<&DeadLetterSurvey>,
    result: Result<SurveyResult, String>,
    depth: i64,
    now: Time,
) -> DeadLetterSurvey {
    let empty = DeadLetterSurvey {
        surveyed: now,
        depth,
        framework_hash: None,
        not_surveyed: None,
        incomplete: None,
        messages: None,
        work_queue_unknown: None,
        oldest: None,
        retention: None,
        top_cause: None,
        causes: Vec::new(),
        error_types: Vec::new(),
    };
    let SurveyResult { messages, unknown, histogram, retention, coverage, framework_hash } = match result {
        Ok(result) => result,
        Err(why) => {
            let why = shortened(why);
            let same = last.filter(|last| last.not_surveyed.as_ref() == Some(&why));
            return same.cloned().unwrap_or(DeadLetterSurvey { not_surveyed: Some(why), ..empty });
        }
    };
    let with_since = |cause: CauseCount| {
        let known = last.iter().flat_map(|last| &last.causes).find(|known| known.id == cause.id);
        let known = known.and_then(|known| known.since.clone());
        // The first dead letter of a sample is newer at each read, which would make its cause look new.
        let since = if coverage.skips_oldest() {
            known.or(cause.since.clone())
        } else {
            cause.since.clone().or(known)
        };
        CauseCount { since: Some(since.unwrap_or_else(|| empty.surveyed.clone())), ..cause }
    };
    let causes: Vec<_> =
        histogram.causes.iter().take(MAX_LISTED).map(CauseCount::from).map(with_since).collect();
    let share = |cause: &CauseCount| {
        let percent = percent(cause.count.unsigned_abs(), messages);
        let base = if coverage.is_complete() { "" } else { " of those read" };
        format!("{} ({percent}%{base})", cause.summary)
    };
    let survey = DeadLetterSurvey {
        framework_hash,
        incomplete: coverage.describe_gaps(BrokerWords::COMMON).map(shortened),
        messages: i64::try_from(messages).ok(),
        work_queue_unknown: i64::try_from(unknown).ok().filter(|count| *count > 0),
        oldest: histogram.oldest.filter(|_| !coverage.skips_oldest()).and_then(timestamp).map(Time),
        retention: retention.filter(|millis| *millis > 0).map(redrive_resources::Duration::from_millis),
        top_cause: causes.first().map(share),
        causes,
        error_types: buckets(&most_frequent(histogram.error_types)),
        ..empty
    };
    let is_repeated = |last: &&DeadLetterSurvey| {
        last.incomplete.is_some()
            && **last == DeadLetterSurvey { surveyed: last.surveyed.clone(), ..survey.clone() }
    };
    last.filter(is_repeated).cloned().unwrap_or(survey)
}

fn most_frequent(mut types: TopValues) -> TopValues {
    types.other += types.values.iter().skip(MAX_LISTED).map(|rare| rare.count).sum::<u64>();
    types.values.truncate(MAX_LISTED);
    types
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use redrive_replay::inspection::coverage::CoverageGap;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::SurveyStep::{Clear, Nothing, Read};
    use super::*;

    const NOW: &str = "2026-01-01T12:00:00Z";

    fn last(surveyed: &str) -> Value {
        json!({"status": {"deadLetters": {"surveyed": format!("2026-01-01T{surveyed}Z"), "depth": 7}}})
    }

    fn old(more: &Value) -> Value {
        let mut change = last("11:00:00");
        json_patch::merge(&mut change["status"]["deadLetters"], more);
        change
    }

    fn replayed(finished: &str) -> Value {
        let mut change = last("11:00:00");
        change["status"]["lastReplay"] = json!(format!("2026-01-01T{finished}Z"));
        change
    }

    fn adopted(survey: Option<bool>) -> Value {
        let inventory = json!([{"kind": "Queue", "state": "Adopted", "names": ["orders.dlq"]}]);
        json!({"spec": {"deadLetter": {"survey": survey}}, "status": {"inventory": inventory}})
    }

    #[rstest]
    #[case::first(json!({}), Some(7), Read(7))]
    #[case::empty(json!({}), Some(0), Nothing)]
    #[case::unknown_depth(last("11:00:00"), None, Nothing)]
    #[case::emptied(last("11:59:59"), Some(0), Clear)]
    #[case::unchanged(last("11:00:00"), Some(7), Nothing)]
    #[case::changed(last("11:55:00"), Some(8), Read(8))]
    #[case::other_framework_headers(old(&json!({"frameworkHash": "0"})), Some(7), Read(7))]
    #[case::too_early(last("11:55:01"), Some(8), Nothing)]
    #[case::refused_before(old(&json!({"notSurveyed": "-"})), Some(7), Read(7))]
    #[case::incomplete_before(old(&json!({"incomplete": "-"})), Some(7), Read(7))]
    #[case::oldest_has_expired(old(&json!({"oldest": "2026-01-01T10:00:00Z", "retention": "2h"})), Some(7), Read(7))]
    #[case::oldest_is_kept(old(&json!({"oldest": "2026-01-01T10:00:00Z", "retention": "3h"})), Some(7), Nothing)]
    #[case::replayed_since(replayed("11:30:00"), Some(7), Read(7))]
    #[case::replayed_before(replayed("10:30:00"), Some(7), Nothing)]
    #[case::adopted(adopted(None), Some(7), Nothing)]
    #[case::adopted_and_requested(adopted(Some(true)), Some(7), Read(7))]
    #[case::switched_off(json!({"spec": {"deadLetter": {"survey": false}}}), Some(7), Nothing)]
    #[case::suspended(json!({"spec": {"suspend": true}}), Some(7), Nothing)]
    #[case::edited(json!({"metadata": {"generation": 2}}), Some(7), Nothing)]
    fn a_queue_is_read_only_after_a_change(
        #[case] change: Value,
        #[case] depth: Option<i64>,
        #[case] step: SurveyStep,
    ) {
        let ready = json!({
            "type": "Ready", "status": "True", "reason": "Reconciled", "message": "", "lastTransitionTime": NOW,
            "observedGeneration": 1,
        });
        let mut pipeline = json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"generation": 1},
            "spec": {"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": "orders"}}},
            "status": {"conditions": [ready], "inventory": [{"kind": "Queue", "state": "Created", "names": ["orders.dlq"]}]},
        });
        json_patch::merge(&mut pipeline, &change);
        let pipeline = serde_json::from_value(pipeline).unwrap();
        assert_eq!(decide(&pipeline, depth, Duration::from_secs(300), NOW.parse().unwrap()), step);
    }

    fn survey_at(second: i64, last: Option<&DeadLetterSurvey>, coverage: ReadCoverage) -> DeadLetterSurvey {
        let histogram = MessageHistogram::default();
        let result = SurveyResult {
            messages: 3,
            unknown: 0,
            histogram,
            retention: None,
            coverage,
            framework_hash: None,
        };
        status(last, Ok(result), 7, Time(Timestamp::from_second(second).unwrap()))
    }

    #[test]
    fn survey_that_misses_messages_gives_the_reason_and_is_written_once() {
        let held = || ReadCoverage::Partial(vec![CoverageGap::Held(4)]);
        let first = survey_at(1, None, held());
        assert!(
            first
                .incomplete
                .as_ref()
                .unwrap()
                .starts_with("4 messages were not read, because another client")
        );
        assert_eq!(survey_at(2, Some(&first), held()), first);
        assert_eq!(survey_at(3, Some(&first), ReadCoverage::Complete).incomplete, None);
    }

    #[test]
    fn the_same_refusal_changes_no_status() {
        let refuse = |last, why: &str, second| {
            status(last, Err(why.to_owned()), second, Time(Timestamp::from_second(second).unwrap()))
        };
        let first = refuse(None, "too large", 1);
        assert_eq!(refuse(Some(&first), "too large", 2), first);
        assert_eq!(refuse(Some(&first), "forbidden", 2).not_surveyed.unwrap(), "forbidden");
    }
}
