//! The conditions and counts of a pipeline with a collector. Pure.

use redrive_brokers::interface::{CollectorCounts, StreamAction, StreamChange};
use redrive_replay::count::Count;
use redrive_resources::annotations::TAKE_OVER;
use redrive_resources::conditions::{PipelineCondition, PipelineReason};
use redrive_resources::{Broker, CollectorStatus, DriftAction};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::super::conditions::{ConditionUpdate, listed, update};
use super::super::state::DetectedDrift;
use super::result::{PollBlocker, to_health, unchecked};
use crate::controller::collector_tasks::CollectorTaskState;

/// The maximum number of sequences in a status.
const MAX_SEQUENCES: usize = 10;

/// The checks that make a dead-letter queue unhealthy, the most urgent first.
const STREAM_PROBLEMS: [(FindingCode, PipelineReason); 5] = [
    (FindingCode::TerminatedMessagesLost, PipelineReason::TerminatedMessagesLost),
    (FindingCode::RepublishMissing, PipelineReason::TerminatedMessagesLost),
    (FindingCode::BacklogOutrunsCopies, PipelineReason::TerminatedMessagesLost),
    (FindingCode::UnlimitedDeliveries, PipelineReason::UnlimitedDeliveries),
    (FindingCode::ShortBackOff, PipelineReason::ShortBackOff),
];

/// The blockers whose reason is not `Blocked`, the most urgent first.
const BLOCKER_REASONS: [(FindingCode, PipelineReason); 3] = [
    (FindingCode::NotOwned, PipelineReason::Conflict),
    (FindingCode::SourceNotFound, PipelineReason::ConsumerNotFound),
    (FindingCode::ImmutableSetting, PipelineReason::ArgumentMismatch),
];

const LOST_ADVISORIES: &str =
    "NATS reports a failure at most once, so a message that fails while a server stops can be missed";

pub(super) fn to_blocker(blockers: &[Finding]) -> Option<PollBlocker> {
    let known = BLOCKER_REASONS.iter().find(|(code, _)| blockers.iter().any(|blocker| blocker.code == *code));
    let reason = known.map_or(PipelineReason::Blocked, |(_, reason)| *reason);
    let mut texts = Vec::from_iter(blockers.iter().map(|blocker| blocker.message.clone()));
    if reason == PipelineReason::Conflict {
        texts.push(format!("to take over another pipeline's streams, name it in the {TAKE_OVER} annotation"));
    }
    let message = listed(texts);
    (!blockers.is_empty()).then_some(PollBlocker::Undeclared { reason, message })
}

/// Even the condition of a healthy stream lists what the stream can lose.
pub(super) fn check_losses(broker: &Broker, findings: &[Finding]) -> ConditionUpdate {
    let mut health = to_health(broker, &STREAM_PROBLEMS, findings);
    if health.status == "True" {
        let notes = findings.iter().map(|finding| finding.message.clone());
        health.message = listed(notes.chain([LOST_ADVISORIES.to_owned()]).collect());
    }
    health
}

/// An advisory that was stored before `overdue_before`, in seconds since 1970, must have been handled.
pub(super) fn check_collector(
    task: CollectorTaskState,
    counts: &CollectorCounts,
    overdue_before: u64,
) -> ConditionUpdate {
    let condition = PipelineCondition::CollectorHealthy;
    match task {
        CollectorTaskState::Failing(why) => update(condition, "False", PipelineReason::CollectorStuck, why),
        _ if counts.waiting_since.is_some_and(|since| since < overdue_before) => {
            let message = "advisories wait longer than --stuck-after: if status.collector.waitingAdvisories does not \
                           fall, check the load of the operator and of NATS";
            update(condition, "False", PipelineReason::CollectorStuck, message)
        }
        CollectorTaskState::Starting => unchecked(condition),
        CollectorTaskState::Collecting if counts.missed.at_least() > 0 => {
            let message = "messages have used up their deliveries without an advisory reaching Redrive, and are only in \
                           the application's stream: status.collector.missed counts them";
            update(condition, "False", PipelineReason::MessagesMissed, message)
        }
        CollectorTaskState::Collecting => {
            let message = "the collector handles the advisories that reach it; status.collector counts the known \
                           failures that it could not collect";
            update(condition, "True", PipelineReason::Healthy, message)
        }
    }
}

pub(super) fn to_status(streams: Vec<String>, counts: &CollectorCounts) -> CollectorStatus {
    let to_signed = |number: u64| i64::try_from(number).ok();
    // A lower bound is reported unless it is zero, which would claim that nothing was lost.
    let to_known =
        |count: &Count| to_signed(count.at_least()).filter(|number| *number > 0 || count.gap().is_none());
    let latest = counts.uncopyable_sequences.rchunks(MAX_SEQUENCES).next().unwrap_or_default();
    CollectorStatus {
        streams,
        collected: to_known(&counts.collected),
        missed: to_known(&counts.missed),
        gone: to_known(&counts.gone),
        uncopyable: to_known(&counts.uncopyable),
        uncopyable_sequences: latest.iter().copied().filter_map(to_signed).collect(),
        waiting_advisories: to_signed(counts.waiting_advisories),
    }
}

/// A stream's first size, and the end of the recent messages, can follow long after the spec was applied.
pub(super) fn is_repair(change: &StreamChange) -> bool {
    match &change.action {
        StreamAction::Create => true,
        StreamAction::Update(settings) => settings != &["max_bytes"],
        StreamAction::Delete => false,
    }
}

pub(super) fn to_drift(change: &StreamChange) -> DetectedDrift {
    DetectedDrift {
        object: format!("stream {}", change.stream),
        what: match &change.action {
            StreamAction::Create => "is missing; any messages in it are lost".to_owned(),
            StreamAction::Update(settings) => format!("differs in {}", settings.join(", ")),
            StreamAction::Delete => "is no longer needed".to_owned(),
        },
        is_missing: change.action == StreamAction::Create,
        by: None,
        names_author: false,
        action: DriftAction::Repaired,
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::CollectorTaskState::{Collecting, Failing, Starting};
    use super::*;

    fn counts(missed: Count, waiting_since: Option<u64>) -> CollectorCounts {
        CollectorCounts {
            dead_letters: 0,
            collected: Count::Complete(0),
            gone: Count::Complete(0),
            uncopyable: Count::Complete(0),
            uncopyable_sequences: Vec::new(),
            has_recent_loss: false,
            missed,
            waiting_advisories: waiting_since.is_some().into(),
            waiting_since,
        }
    }

    #[rstest]
    #[case(Collecting, 0, Some(100), "True Healthy")]
    #[case(Collecting, 0, Some(99), "False CollectorStuck")]
    #[case(Collecting, 1, None, "False MessagesMissed")]
    #[case(Starting, 0, None, "Unknown Progressing")]
    #[case(Starting, 0, Some(99), "False CollectorStuck")]
    #[case(Failing(String::new()), 1, None, "False CollectorStuck")]
    fn collector_is_healthy_only_if_it_keeps_up(
        #[case] task: CollectorTaskState,
        #[case] missed: u64,
        #[case] waiting_since: Option<u64>,
        #[case] expected: &str,
    ) {
        let health = check_collector(task, &counts(Count::Complete(missed), waiting_since), 100);
        assert_eq!(format!("{} {}", health.status, health.reason), expected);
    }

    #[test]
    fn backlog_without_copies_makes_the_queue_unhealthy() {
        let nats =
            serde_json::json!({"nats": {"secretRef": {"name": "nats"}, "stream": "S", "consumer": "c"}});
        let broker = serde_json::from_value(nats).unwrap();
        let health =
            check_losses(&broker, &[Finding::warning(FindingCode::BacklogOutrunsCopies, String::new())]);
        assert_eq!(format!("{} {}", health.status, health.reason), "False TerminatedMessagesLost");
    }

    #[rstest]
    #[case(Count::Complete(0), Some(0))]
    #[case(Count::unknown("no counter"), None)]
    #[case(Count::Complete(0).with_gap("busy"), None)]
    #[case(Count::Complete(3).with_gap("busy"), Some(3))]
    fn incomplete_count_is_never_reported_as_zero(#[case] missed: Count, #[case] expected: Option<i64>) {
        assert_eq!(to_status(Vec::new(), &counts(missed, None)).missed, expected);
    }
}
