//! The failures that a collected dead-letter queue lacks, and those that it can lose.

use std::collections::BTreeSet;

use redrive_brokers::interface::{Broker, BrokerError, CollectorCounts};
use redrive_replay::count::Count;
use redrive_resources::RetryPipeline;
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use serde::{Serialize, Serializer};
use serde_json::json;

use super::retries::count_consumer_retries;

const MAX_LISTED_SEQUENCES: usize = 10;

/// The numbers are those of [`CollectorCounts`]. `None` is unknown.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CollectionReport {
    missed: Option<u64>,
    gone: Option<u64>,
    uncopyable: Option<u64>,
    #[serde(serialize_with = "serialize_notes")]
    pub(crate) notes: Vec<Finding>,
    /// Whether no failed message waits for another delivery, or for the collector.
    #[serde(skip)]
    pub(crate) is_idle: bool,
}

/// The levels of notes in JSON output, in the order in which notes are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::actions) enum NoteLevel {
    Warning,
    Unknown,
    Info,
}

impl NoteLevel {
    pub(in crate::actions) fn of(note: &Finding) -> Self {
        if note.is_problem() {
            Self::Warning
        } else if note.code.is_inconclusive() {
            Self::Unknown
        } else {
            Self::Info
        }
    }
}

/// The JSON form of the notes on a collected queue.
pub(crate) fn serialize_notes<S: Serializer>(notes: &[Finding], serializer: S) -> Result<S::Ok, S::Error> {
    serializer
        .collect_seq(notes.iter().map(|note| json!({"level": NoteLevel::of(note), "text": note.message})))
}

pub(crate) fn note_label(note: &Finding) -> &'static str {
    match note.severity {
        Severity::Error => "Error: ",
        Severity::Warning => "Warning: ",
        Severity::Info => "Note: ",
    }
}

impl CollectionReport {
    /// Collects first, which shows whether failures must wait. `None` for a queue without a collector.
    pub(crate) async fn read(broker: &dyn Broker, queue: &str) -> Option<Self> {
        let collector = broker.storage().collector()?;
        broker.capabilities().kind.work_queue_of(queue)?;
        let obstacle = collector.collect(queue).await;
        let (counts, findings, retries) = tokio::join!(
            collector.counts(queue),
            collector.findings(queue),
            count_consumer_retries(broker, queue)
        );
        let mut report = match counts {
            Ok(counts) => Self {
                is_idle: retries == Ok(0) && counts.waiting_advisories == 0,
                ..Self::of_counts(&counts)
            },
            Err(error) => Self::unknown(&error.to_string()),
        };
        match findings {
            Ok(findings) => report.notes.extend(findings),
            Err(error) => {
                report.warn(
                    FindingCode::CollectionUnknown,
                    format!("what the stream can lose is unknown: {error}"),
                );
            }
        }
        match obstacle {
            Ok(Some(finding)) if report.notes.iter().all(|note| note.code != finding.code) => {
                report.notes.push(finding);
            }
            Ok(_) => {}
            Err(error) => {
                let is_broken = matches!(error, BrokerError::NotFound { .. });
                let code =
                    if is_broken { FindingCode::CollectorUnhealthy } else { FindingCode::CollectionUnknown };
                report.warn(code, format!("new failures can be missing: {error}"));
            }
        }
        report.notes.sort_by_key(NoteLevel::of);
        Some(report)
    }

    pub(crate) fn unknown(why: &str) -> Self {
        let mut report = Self::default();
        report.add_gap(why);
        report
    }

    /// The operator's last counts. What the stream can lose is in the pipeline's conditions.
    pub(crate) fn of_pipeline(pipeline: &RetryPipeline) -> Option<Self> {
        let status = pipeline.status.as_ref()?.collector.as_ref()?;
        let counts =
            [status.missed, status.gone, status.uncopyable].map(|count| count.map(i64::unsigned_abs));
        let [missed, gone, uncopyable] = counts;
        let mut report = Self { missed, gone, uncopyable, ..Self::default() };
        report.add_counts(
            counts.map(Option::unwrap_or_default),
            Severity::Warning,
            &status.uncopyable_sequences,
        );
        if counts.contains(&None) {
            report.add_gap("`redrive check PIPELINE` shows why");
        }
        Some(report)
    }

    fn of_counts(all: &CollectorCounts) -> Self {
        let counts = [&all.missed, &all.gone, &all.uncopyable];
        let [missed, gone, uncopyable] = counts.map(Count::complete);
        let mut report = Self { missed, gone, uncopyable, ..Self::default() };
        // A total never falls, so a lasting warning would make `redrive check` fail forever.
        let severity = if all.has_recent_loss { Severity::Warning } else { Severity::Info };
        report.add_counts(counts.map(Count::at_least), severity, &all.uncopyable_sequences);
        for why in BTreeSet::from_iter(counts.into_iter().filter_map(Count::gap)) {
            report.add_gap(why);
        }
        if all.waiting_advisories > 0 {
            let text = format!("up to {} not collected yet", failed_messages_are(all.waiting_advisories));
            report.warn(FindingCode::FailuresPending, text);
        }
        report
    }

    fn add_counts(
        &mut self,
        [missed, gone, uncopyable]: [u64; 3],
        severity_of_totals: Severity,
        sequences: &[impl ToString],
    ) {
        let latest = &sequences[sequences.len().saturating_sub(MAX_LISTED_SEQUENCES)..];
        let latest = Vec::from_iter(latest.iter().map(ToString::to_string)).join(", ");
        let not_copied = format!(
            "not copied: too large, or with invalid headers. Read each with `nats stream get STREAM SEQUENCE`. The latest sequences: {latest}"
        );
        let not_reported = "missed: still in the stream, but without an advisory. Such messages may have failed before \
            the pipeline existed. Find their sequences in the consumer's log, and follow docs/runbooks/dead-letters.md unless the DLQ has \
            them from before a restore";
        let gone_state = "lost in total: deleted from the stream before the collector could make a copy";
        let groups = [
            (gone, severity_of_totals, FindingCode::FailuresGone, gone_state),
            (missed, Severity::Warning, FindingCode::FailuresMissed, not_reported),
            (uncopyable, severity_of_totals, FindingCode::FailuresUncopyable, not_copied.as_str()),
        ];
        for (count, severity, code, state) in groups.into_iter().filter(|(count, ..)| *count > 0) {
            self.notes.push(Finding::new(severity, code, format!("{} {state}", failed_messages_are(count))));
        }
    }

    fn add_gap(&mut self, why: &str) {
        self.warn(
            FindingCode::FailuresUncounted,
            format!("the failures outside the DLQ can't all be counted: {why}"),
        );
    }

    pub(in crate::actions) fn warn(&mut self, code: FindingCode, message: String) {
        self.notes.push(Finding::warning(code, message));
    }
}

fn failed_messages_are(count: u64) -> String {
    if count == 1 { "1 failed message is".to_owned() } else { format!("{count} failed messages are") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case(true, 3)]
    #[case(false, 1)]
    fn old_losses_are_reported_without_a_warning(#[case] has_recent_loss: bool, #[case] warnings: usize) {
        let report = CollectionReport::of_counts(&CollectorCounts {
            dead_letters: 0,
            collected: Count::Complete(0),
            gone: Count::Complete(1),
            uncopyable: Count::Complete(1),
            uncopyable_sequences: vec![7],
            has_recent_loss,
            missed: Count::Complete(1),
            waiting_advisories: 0,
            waiting_since: None,
        });
        assert_eq!(report.notes.len(), 3);
        assert_eq!(report.notes.iter().filter(|note| note.is_problem()).count(), warnings);
    }
}
