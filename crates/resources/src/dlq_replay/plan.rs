//! Converts a plan to its form in the status, within the limits of the schema.

use k8s_openapi::jiff::Timestamp;
use redrive_dead_letter::cause::sketch::TopValues;
use redrive_dead_letter::cause::{CauseSummary, VariantSummary, cause_of_id};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::messages::{MAX_EXACT_PLAN, MAX_LISTED_MESSAGES, PlannedMessages};
use redrive_replay::plan::{PlannedReplay, hash};
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;

use super::{
    Bucket, CauseCount, ExactPlan, HeaderBuckets, Histogram, PlannedOffsets, ReplayPlan, StoredFinding,
    VariantCount,
};
use crate::conditions::{cut, now};
use crate::{Duration, ReplayOperation, Time};

/// The maximum number of findings, and of routes, in a status.
pub const MAX_PLAN_ITEMS: usize = 64;

/// The maximum length of a histogram value and of a route's name, in bytes.
pub const MAX_PLAN_VALUE: usize = 255;

/// The longest summary of a cause, in bytes.
pub const MAX_SUMMARY: usize = 128;

impl From<PlannedReplay> for ReplayPlan {
    fn from(plan: PlannedReplay) -> Self {
        let count = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
        let summary = plan.summary.unwrap_or_default();
        Self {
            hash: plan.hash,
            settings_hash: None,
            framework_hash: None,
            operation: None,
            is_edit: false,
            exact: None,
            cut_off: None,
            end_offsets: None,
            keys: None,
            stored_facts: None,
            for_review: false,
            made: now(),
            in_queue: count(plan.in_queue),
            matching: count(summary.matching),
            staying: Some(count(summary.left_behind())).filter(|count| *count > 0),
            matching_bytes: Some(count(summary.matching_bytes)),
            route_count: i64::try_from(plan.routes.len()).unwrap_or(i64::MAX),
            routes: plan.routes.iter().take(MAX_PLAN_ITEMS).map(|route| cut(route, MAX_PLAN_VALUE)).collect(),
            colliding_ids: count(summary.colliding),
            causes: cause_counts(&summary.histogram.causes),
            variants: summary.variants.iter().map(VariantCount::from).collect(),
            histogram: (summary.matching > 0).then(|| histogram(&summary)),
            findings: plan.findings.into_iter().take(MAX_PLAN_ITEMS).map(StoredFinding::from).collect(),
            expected_duration: plan.expected.map(|time| {
                // In whole seconds, at least one.
                Duration::from_secs(i64::try_from(time.as_secs().max(1)).unwrap_or(i64::MAX))
            }),
        }
    }
}

impl From<EndOffsets> for PlannedOffsets {
    fn from(EndOffsets { topic_id, ledger_id, offsets }: EndOffsets) -> Self {
        Self { topic_id, ledger_id, offsets }
    }
}

impl From<PlannedOffsets> for EndOffsets {
    fn from(PlannedOffsets { topic_id, ledger_id, offsets }: PlannedOffsets) -> Self {
        Self { topic_id, ledger_id, offsets }
    }
}

impl ReplayPlan {
    pub fn add_findings(&mut self, findings: impl IntoIterator<Item = Finding>) {
        self.findings.extend(findings.into_iter().map(StoredFinding::from));
    }

    /// Makes the finding with this code an error, with the message that `explain` builds from its own.
    pub fn refuse_for(&mut self, code: FindingCode, explain: impl FnOnce(&str) -> String) {
        if let Some(finding) = self.findings.iter_mut().find(|finding| finding.code == code) {
            *finding = Finding::error(code, explain(&finding.message)).into();
        }
    }

    /// Whether an error has ended the plan before it counted its selection. `matching` is then no count.
    pub fn is_uncounted(&self) -> bool {
        let has_error = self.findings.iter().any(|finding| finding.severity == Severity::Error);
        has_error && self.matching == 0 && self.expected_duration.is_none()
    }

    /// The largest variants of a cause; empty unless it has several.
    pub fn variants_of(&self, cause_id: &str) -> impl Iterator<Item = &VariantCount> {
        self.variants.iter().filter(move |variant| cause_of_id(&variant.id) == cause_id)
    }

    /// Binds the plan and its hash to its messages, or to its time if they are too many.
    pub fn bind_to(&mut self, messages: Option<&PlannedMessages>, words: BrokerWords) {
        self.exact = messages.map(|all| ExactPlan {
            messages: all.count().cast_signed(),
            digest: all.digest(),
            first: all.within(None).take(MAX_LISTED_MESSAGES).map(|one| one.to_string()).collect(),
        });
        let covered =
            self.exact.as_ref().map_or_else(|| self.made.0.to_string(), |exact| exact.digest.clone());
        self.hash = hash::with_messages(&self.hash, &covered);
        let why = format!(
            "it selects more than {MAX_EXACT_PLAN} {}: set select.limit (--limit) to at most that number",
            words.messages
        );
        match (messages, self.operation) {
            (Some(_), _) => {}
            (None, Some(ReplayOperation::Discard)) => {
                let message = format!("a discard needs a plan that names each {}, but {why}", words.message);
                self.add_findings([Finding::error(FindingCode::DiscardTooLarge, message)]);
            }
            (None, _) => self.use_cut_off(&why, words),
        }
    }

    /// Limits the plan by its time instead of its messages, with a finding that ends with `why`.
    pub fn use_cut_off(&mut self, why: &str, words: BrokerWords) {
        self.exact = None;
        self.cut_off = Some(self.made.clone());
        let message = format!(
            "the plan covers the matching {messages} up to its cut-off, {}. It does not name each of them, because {why}",
            self.made.0,
            messages = words.messages
        );
        self.add_findings([Finding::warning(FindingCode::CutOff, message)]);
    }
}

/// Causes with equal summaries get their routing keys, which the plan's histogram shows anyway.
fn cause_counts(causes: &[CauseSummary]) -> Vec<CauseCount> {
    let to_count = |one: &CauseSummary| {
        let mut count = CauseCount::from(one);
        if causes.iter().any(|other| other.id != one.id && other.cause.summary() == one.cause.summary()) {
            count.summary = cut(&one.cause.summary_with_key(), MAX_SUMMARY);
        }
        count
    };
    causes.iter().map(to_count).collect()
}

impl From<&CauseSummary> for CauseCount {
    fn from(summary: &CauseSummary) -> Self {
        Self {
            id: summary.id.clone(),
            summary: cut(summary.cause.summary(), MAX_SUMMARY),
            count: i64::try_from(summary.count).unwrap_or(i64::MAX),
            since: summary.times.and_then(|(first, _)| timestamp(first)).map(Time),
        }
    }
}

impl From<&VariantSummary> for VariantCount {
    fn from(summary: &VariantSummary) -> Self {
        Self {
            id: summary.id.clone(),
            inner_type: summary.inner_type.as_ref().map(|name| cut(name, MAX_SUMMARY)),
            count: i64::try_from(summary.count).unwrap_or(i64::MAX),
            label: None,
        }
    }
}

impl VariantCount {
    /// The label, or else the inner type. It can be empty.
    pub fn description(&self) -> &str {
        self.label.as_deref().or(self.inner_type.as_deref()).unwrap_or_default()
    }
}

/// Converts seconds since 1970 to a timestamp.
pub fn timestamp(seconds: u64) -> Option<Timestamp> {
    Timestamp::from_second(i64::try_from(seconds).ok()?).ok()
}

fn histogram(summary: &SelectionCounts) -> Histogram {
    let found = &summary.histogram;
    let header =
        |(name, top): &(String, TopValues)| HeaderBuckets { name: name.clone(), values: buckets(top) };
    Histogram {
        reasons: buckets(&found.reasons),
        error_types: buckets(&found.error_types),
        origins: buckets(&found.origins),
        ages: buckets(&found.ages),
        headers: found.headers.iter().map(header).collect(),
    }
}

/// The values with their counts, and one bucket for all other values.
pub fn buckets(top: &TopValues) -> Vec<Bucket> {
    let bucket = |value: &str, count: u64| Bucket {
        value: cut(value, MAX_PLAN_VALUE),
        count: i64::try_from(count).unwrap_or(i64::MAX),
    };
    let mut buckets: Vec<Bucket> = top.values.iter().map(|one| bucket(&one.value, one.count)).collect();
    if top.other > 0 {
        buckets.push(bucket(Bucket::OTHER, top.other));
    }
    buckets
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::capabilities::Capabilities;
    use redrive_dead_letter::cause::{Cause, CauseExample};

    use super::*;

    fn bound(operation: &str, messages: Option<&[u8]>) -> ReplayPlan {
        let plan = serde_json::json!({
            "hash": "h", "operation": operation, "made": "2026-11-29T22:00:00Z", "inSource": 1, "matching": 1,
            "routeCount": 0, "collidingIds": 0,
        });
        let mut plan: ReplayPlan = serde_json::from_value(plan).unwrap();
        plan.bind_to(messages.map(PlannedMessages::from_bytes).as_ref(), Capabilities::RABBITMQ.words);
        plan
    }

    #[test]
    fn causes_with_equal_summaries_show_their_routing_keys_but_no_message_type() {
        let causes =
            [("rejected", "paid"), ("rejected", "sent"), ("expired", "paid")].map(|(reason, key)| {
                let cause = Cause::Unreported {
                    reason: Some(reason.to_owned()),
                    routing_key: key.to_owned(),
                    message_type: Some("Order".to_owned()),
                };
                CauseSummary {
                    id: cause.id(),
                    cause,
                    count: 1,
                    times: None,
                    attempts: None,
                    example: CauseExample::default(),
                    shared_values: Vec::new(),
                }
            });
        let summaries = Vec::from_iter(cause_counts(&causes).into_iter().map(|count| count.summary));
        assert_eq!(
            summaries,
            ["rejected, routing key \"paid\"", "rejected, routing key \"sent\"", "expired"]
        );
    }

    #[test]
    fn status_names_the_first_messages_without_changing_the_hash() {
        let plan = bound("Replay", Some(&[0; 8 * 11]));
        let exact = plan.exact.unwrap();
        assert_eq!(exact.first, ["bbbbbbbbbbbbbbbb"; 10]);
        assert_eq!(plan.hash, hash::with_messages("h", &exact.digest));
    }

    #[test]
    fn hash_covers_the_planned_messages() {
        let hash = |byte| bound("Discard", Some(&[byte; 8])).hash;
        assert_eq!(hash(1), hash(1));
        assert_ne!(hash(1), hash(2));
    }

    #[test]
    fn plan_without_fingerprints_gets_a_cut_off_unless_it_discards() {
        let replay = bound("Replay", None);
        let discard = bound("Discard", None);
        assert_eq!((replay.cut_off, replay.findings[0].severity), (Some(replay.made), Severity::Warning));
        assert_eq!((discard.cut_off, discard.findings[0].severity), (None, Severity::Error));
    }
}
