//! The result of an inspection. Its JSON form is the output of `redrive inspect -o json`.

use std::collections::{BTreeMap, HashMap};

use jiff::Timestamp;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::broker_rules::MissingTarget;
use redrive_dead_letter::cause::message_statistics::MessageStatistics;
use redrive_dead_letter::cause::sketch::TopValues;
use redrive_dead_letter::framework::CustomFrameworkRow;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_replay::inspection::story::StoryEvidence;
use redrive_resources::Bucket;
use redrive_topology::routes::roles::QueueRoutes;
use serde::{Serialize, Serializer};

use super::causes::CauseReport;
use super::sample::MessageSample;
use crate::actions::read::collection::CollectionReport;
use crate::actions::read::expiry::NextExpiry;

const MAX_ROWS: usize = 20;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct InspectReport {
    pub(crate) queue: String,
    /// Includes the messages that other clients are known to hold. Missing for a stream, which has no such count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) messages: Option<u64>,
    pub(crate) read: u64,
    /// The messages that have failed, and wait for another attempt. Missing if they can't be counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retrying: Option<u64>,
    /// Of the whole queue, regardless of the filters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next_expiry: Option<NextExpiry>,
    #[serde(rename = "collector", skip_serializing_if = "Option::is_none")]
    pub(crate) collection: Option<CollectionReport>,
    /// When the read began.
    #[serde(skip)]
    pub(crate) time: Timestamp,
    #[serde(serialize_with = "serialize_coverage")]
    pub(crate) coverage: ReadCoverage,
    /// The gaps of the coverage, each with its remedy.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) not_read: Vec<String>,
    #[serde(skip)]
    pub(crate) requeue_warning: Option<String>,
    /// Messages that were read and not counted: dead-lettered since the start, or by a broker whose clock is ahead.
    pub(crate) later: u64,
    /// Messages in a shared External queue that belong to other work queues.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) of_other_queues: u64,
    /// Messages that lack the requested id.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) with_other_ids: u64,
    /// Messages without the requested text or cause.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) without_match: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) search: Option<SearchReport>,
    /// Messages that are shown although they may belong to another work queue.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) work_queue_unknown: u64,
    #[serde(skip)]
    pub(crate) redelivery_warning: Option<String>,
    /// The number of bodies that their schema does not decode, for each reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) undecoded_bodies: BTreeMap<String, u64>,
    /// Why no key is shown or compared.
    #[serde(skip)]
    pub(crate) key_note: Option<String>,
    /// The largest causes, in descending order.
    pub(crate) causes: Vec<CauseReport>,
    /// The causes, with similar ones merged into one row. JSON includes only the merged rows.
    #[serde(rename = "similarCauses", serialize_with = "serialize_similar")]
    pub(crate) rows: Vec<CauseReport>,
    /// The names of some headers whose values are not shown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) hidden_headers: Vec<String>,
    /// Headers whose names suggest a record of the failure, and that no row of the framework table reads.
    #[serde(skip_serializing_if = "CustomFrameworkRow::is_empty")]
    pub(crate) suggested_framework_headers: CustomFrameworkRow,
    #[serde(skip)]
    pub(crate) allows_bodies: bool,
    /// Whether there were too many causes to count each exactly.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) causes_at_least: bool,
    pub(crate) counts: Vec<CountsBy>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    /// The first messages in queue order.
    pub(crate) oldest: Vec<MessageSample>,
    /// Whether the queue was read without its lock, because the user may not take it.
    #[serde(skip)]
    pub(crate) is_unlocked: bool,
    /// By cause id, the number of messages that don't show in which queue they have failed.
    #[serde(skip)]
    pub(crate) without_return_queue: HashMap<String, u64>,
    /// By cause id, how many of those messages an alternate exchange has collected.
    #[serde(skip)]
    pub(crate) unroutable: HashMap<String, u64>,
    /// By reason and cause id, the messages that must not be taken for those of the queue's only work queue.
    #[serde(skip)]
    pub(crate) without_target: BTreeMap<MissingTarget, HashMap<String, u64>>,
    /// By cause id, the kept originals, which a replay leaves unless it selects them by their header.
    #[serde(skip)]
    pub(crate) superseded: HashMap<String, u64>,
    #[serde(skip)]
    pub(crate) routes: QueueRoutes,
    #[serde(rename = "routes", skip_serializing_if = "Vec::is_empty")]
    pub(crate) route_notes: Vec<String>,
    #[serde(skip)]
    pub(crate) capabilities: Capabilities,
    /// For a search: the messages that its stories start from.
    #[serde(skip)]
    pub(crate) evidence: Option<StoryEvidence>,
}

/// The result of a search. The first matches are the report's samples.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SearchReport {
    pub(crate) matches: u64,
    /// The parts that may contain further matches, each with its remedy.
    pub(crate) not_searched: Vec<String>,
    pub(crate) replay_command: String,
    /// Missing for a retry queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) discard_command: Option<String>,
}

/// Message counts by the value of one attribute.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CountsBy {
    pub(crate) by: String,
    /// The name of the header, if the attribute is one.
    #[serde(skip)]
    pub(crate) header: Option<String>,
    /// Whether there were too many values to count each exactly.
    pub(crate) at_least: bool,
    pub(crate) values: Vec<Bucket>,
}

impl InspectReport {
    /// The messages that causes and counts refer to.
    pub(crate) fn counted(&self) -> u64 {
        self.shown() - self.later
    }

    /// The messages that have passed all filters.
    pub(crate) fn shown(&self) -> u64 {
        self.read - self.of_other_queues - self.with_other_ids - self.without_match
    }

    pub(super) fn with_counts(self, statistics: &MessageStatistics) -> Self {
        let mut histogram = statistics.histogram();
        let groups = statistics.cause_groups().into_iter();
        let mut rows: Vec<CauseReport> =
            groups.map(|group| CauseReport::of_group(group, self.counted())).collect();
        let causes = histogram.causes.drain(..).map(|summary| {
            let own_row = rows.iter().find(|row| row.ids == [summary.id.as_str()]).cloned();
            own_row.unwrap_or_else(|| CauseReport::new(summary, self.counted()))
        });
        let causes = causes.collect();
        rows.truncate(MAX_ROWS);
        let counts_by = |by: String, header: Option<String>, top: &TopValues| {
            (!top.values.is_empty()).then(|| CountsBy {
                by,
                header,
                at_least: top.lower_bounds,
                values: values(top, self.counted()),
            })
        };
        let fixed = histogram.parts().into_iter().map(|(by, top)| counts_by(by.to_owned(), None, top));
        let headers = histogram
            .headers
            .iter()
            .map(|(name, top)| counts_by(format!("header {name}"), Some(name.clone()), top));
        let counts = fixed.chain(headers).flatten().collect();
        Self { causes, rows, causes_at_least: histogram.has_uncounted_causes, counts, ..self }
    }

    /// All strings that come from messages or resources, for a caller that escapes them.
    pub(crate) fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let counts = self.counts.iter_mut().flat_map(|CountsBy { by, header, values, .. }| {
            values.iter_mut().map(|bucket| &mut bucket.value).chain([by]).chain(header)
        });
        let causes = self.causes.iter_mut().chain(&mut self.rows).flat_map(CauseReport::strings_mut);
        counts
            .chain(causes)
            .chain(&mut self.hidden_headers)
            .chain(&mut self.route_notes)
            .chain(
                self.collection.iter_mut().flat_map(|report| &mut report.notes).map(|note| &mut note.message),
            )
            .chain(self.oldest.iter_mut().flat_map(MessageSample::strings_mut))
            .chain([&mut self.queue])
    }
}

fn serialize_similar<S: Serializer>(rows: &[CauseReport], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(rows.iter().filter(|row| row.ids.len() > 1))
}

fn serialize_coverage<S: Serializer>(coverage: &ReadCoverage, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match coverage {
        ReadCoverage::Complete => "complete",
        ReadCoverage::Partial(_) => "partial",
        ReadCoverage::Unknown(_) => "unknown",
    })
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// One bucket for each top value, one for all other values, and one for messages without a value. `all` is the total.
fn values(top: &TopValues, all: u64) -> Vec<Bucket> {
    let bucket = |value: &str, count: u64| Bucket {
        value: value.to_owned(),
        count: i64::try_from(count).unwrap_or(i64::MAX),
    };
    let shown: u64 = top.values.iter().map(|one| one.count).sum();
    let without = all.saturating_sub(shown + top.other);
    let rest = [(Bucket::ALL_OTHERS, top.other), (Bucket::NONE, without)];
    let rest = rest.into_iter().filter(|(_, count)| *count > 0);
    top.values
        .iter()
        .map(|one| (one.value.as_str(), one.count))
        .chain(rest)
        .map(|(value, count)| bucket(value, count))
        .collect()
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::cause::sketch::ValueCount;

    use super::*;

    #[test]
    fn messages_without_a_value_are_counted_too() {
        let top = TopValues {
            values: vec![ValueCount { value: "SchemaError".to_owned(), count: 3 }],
            other: 2,
            lower_bounds: false,
        };
        let found: Vec<(String, i64)> =
            values(&top, 9).into_iter().map(|one| (one.value, one.count)).collect();
        let wanted = [("SchemaError", 3), ("all others", 2), ("(none)", 4)];
        assert_eq!(found, wanted.map(|(value, count)| (value.to_owned(), count)));
    }
}
