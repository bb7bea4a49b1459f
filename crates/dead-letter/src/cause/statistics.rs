//! Counts dead letters by cause, in bounded memory.

use std::cmp::Reverse;
use std::collections::HashMap;

use serde::Serialize;

use super::row::{CauseRow, SeenPeriod};
use super::{Cause, CauseVariant, SimilarCauses, group_similar};
use crate::cause::sketch::ValueSketch;
use crate::failure::{FailureContext, publish_time};
use crate::framework::FrameworkTable;
use crate::message::{Message, truncate};
use crate::secrets::mask_secrets;

/// The longest attribute value that is kept, in characters.
const MAX_VALUE: usize = 255;
/// The maximum number of variants that are counted for one cause, and for all causes apart from the first of each.
const MAX_VARIANTS: usize = 100;
const MAX_ALL_VARIANTS: usize = 1_000;
/// The maximum number of variants that a cause lists.
const MAX_LISTED_VARIANTS: usize = 20;

/// The first message of a cause.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CauseExample {
    /// Its id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message_id: Option<String>,
    /// Its error message, as the consumer wrote it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error_message: Option<String>,
}

/// A value that most messages of a cause have, and most others don't.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SharedValue {
    /// The attribute, such as `header tenant`.
    pub name: String,
    /// Its value.
    pub value: String,
    /// A lower bound of the messages of the cause that have it.
    pub count: u64,
}

/// A cause and its messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CauseSummary {
    /// [`Cause::id`].
    pub id: String,
    /// What they have in common.
    pub cause: Cause,
    /// Their number; a lower bound if the queue has too many causes to count each.
    pub count: u64,
    /// The first failure, before any retries, and the last one, in seconds since 1970.
    pub times: Option<(u64, u64)>,
    /// The minimum and the maximum number of attempts.
    pub attempts: Option<(u64, u64)>,
    /// The first message.
    pub example: CauseExample,
    /// The values that distinguish its messages from the others.
    pub shared_values: Vec<SharedValue>,
}

/// A variant and its messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariantSummary {
    pub id: String,
    /// Error text, which no status may contain.
    pub label: String,
    pub inner_type: Option<String>,
    pub count: u64,
    /// The first and the last failure, in seconds since 1970.
    pub times: Option<(u64, u64)>,
    pub example: CauseExample,
}

/// One row of a list of causes: a cause with its variants, or causes that differ only in a name.
#[derive(Clone, Debug)]
pub struct CauseGroup {
    /// The ids of the causes, the largest first.
    pub ids: Vec<String>,
    /// The messages of all these causes, with the id and the example of the first.
    pub summary: CauseSummary,
    /// The largest variants; empty unless the cause has several.
    pub variants: Vec<VariantSummary>,
}

impl CauseGroup {
    fn include(&mut self, other: &CauseSummary) {
        self.ids.push(other.id.clone());
        let summary = &mut self.summary;
        summary.count += other.count;
        summary.times = unite(summary.times, other.times);
        summary.attempts = unite(summary.attempts, other.attempts);
        // The shared values were typical only of the first cause.
        summary.shared_values.clear();
    }
}

/// What [`CauseStatistics`] counts of one message.
#[derive(Clone)]
pub struct CauseValues {
    pub id: String,
    pub cause: Cause,
    pub variant: Option<CauseVariant>,
    /// When the message has failed, in seconds since 1970.
    pub time: Option<u64>,
    /// The same before its retries.
    pub(super) first_time: Option<u64>,
    /// False if `time` is missing, or is the time of publishing.
    has_failure_time: bool,
    attempts: Option<u64>,
    example: CauseExample,
}

impl CauseExample {
    fn masked(&self) -> Self {
        let error_message = self.error_message.as_deref().map(|text| mask_secrets(text).into_owned());
        Self { message_id: self.message_id.clone(), error_message }
    }
}

impl CauseValues {
    /// The values of a message.
    pub fn read(message: &Message, context: FailureContext<'_>) -> Self {
        let message_id = message.properties.message_id.clone();
        let text = context.frameworks.error_message(message);
        let cause = Cause::with_text(message, context, text.as_deref());
        let error_message = text.filter(|_| matches!(cause, Cause::Error { .. }));
        let recorded = context.frameworks.recorded_time(message);
        let time =
            recorded.or_else(|| publish_time(message).filter(|_| !message.origin.was_sent_after_failure()));
        Self {
            id: cause.id(),
            cause,
            variant: None,
            time,
            first_time: recorded.map(|last| context.first_failure(message, last)).or(time),
            has_failure_time: recorded.is_some(),
            attempts: context.attempts(message),
            example: CauseExample { message_id, error_message },
        }
    }

    /// Adds the variant of the same message.
    pub fn with_variant(self, message: &Message, frameworks: &FrameworkTable) -> Self {
        if self.variant.is_some() {
            return self;
        }
        let text = self.example.error_message.as_deref();
        Self {
            variant: Some(CauseVariant::with_text(message, &self.cause, &self.id, text, frameworks)),
            ..self
        }
    }
}

/// Finds the value that a majority has, in constant memory (Boyer and Moore).
#[derive(Clone, Debug, Default)]
struct MajorityVote {
    value: Option<String>,
    lead: u64,
    /// Occurrences since the value took the lead.
    count: u64,
}

impl MajorityVote {
    fn add(&mut self, value: Option<&str>) {
        let value = value.map(|value| truncate(value, MAX_VALUE));
        if self.value.as_deref() == value {
            self.lead += 1;
            self.count += 1;
        } else if self.lead > 0 {
            self.lead -= 1;
        } else {
            *self = Self { value: value.map(str::to_owned), lead: 1, count: 1 };
        }
    }
}

/// The first variants of a cause, with exact counts.
#[derive(Debug, Default)]
struct VariantCounts {
    counted: Vec<VariantSummary>,
    /// Whether a variant was left out. No variant is added afterwards, because its count could be too low.
    is_full: bool,
}

impl VariantCounts {
    /// `all` is the number of counted variants of all causes, apart from the first of each.
    fn add(
        &mut self,
        variant: CauseVariant,
        times: Option<(u64, u64)>,
        example: CauseExample,
        all: &mut usize,
    ) {
        if let Some(known) = self.counted.iter_mut().find(|known| known.id == variant.id) {
            known.count += 1;
            known.times = unite(known.times, times);
            return;
        }
        let is_further = !self.counted.is_empty();
        self.is_full |= self.counted.len() == MAX_VARIANTS || (is_further && *all == MAX_ALL_VARIANTS);
        if !self.is_full {
            *all += usize::from(is_further);
            let label = variant.label();
            let inner_type = variant.inner_type().map(str::to_owned);
            let example = example.masked();
            self.counted.push(VariantSummary { id: variant.id, label, inner_type, count: 1, times, example });
        }
    }
}

#[derive(Debug)]
struct CountedCause {
    summary: CauseSummary,
    votes: Vec<MajorityVote>,
    variants: VariantCounts,
    /// Unlike the times of the summary, these leave out the retries.
    dead_letter_times: Option<(u64, u64)>,
    has_failure_times: bool,
}

/// The largest causes. A rare cause is evicted when the sketch is full.
#[derive(Debug, Default)]
pub struct CauseStatistics {
    ids: ValueSketch,
    causes: HashMap<String, CountedCause>,
    further_variants: usize,
    total: u64,
}

impl CauseStatistics {
    /// Counts a message. `attributes` are its values that could set a cause apart, always in the same order.
    pub fn add(&mut self, values: CauseValues, attributes: &[Option<String>]) {
        let CauseValues { id, cause, variant, time, first_time, has_failure_time, attempts, example } =
            values;
        if let Some(evicted) = self.ids.add(&id).and_then(|evicted| self.causes.remove(&*evicted)) {
            self.further_variants -= evicted.variants.counted.len().saturating_sub(1);
        }
        let counted = self.causes.entry(id).or_insert_with_key(|id| CountedCause {
            summary: CauseSummary {
                id: id.clone(),
                cause,
                count: 0,
                times: None,
                attempts: None,
                example: example.masked(),
                shared_values: Vec::new(),
            },
            votes: vec![MajorityVote::default(); attributes.len()],
            variants: VariantCounts::default(),
            dead_letter_times: None,
            has_failure_times: true,
        });
        let times = first_time.zip(time);
        self.total += 1;
        counted.summary.count += 1;
        counted.summary.times = unite(counted.summary.times, times);
        counted.summary.attempts = widen(counted.summary.attempts, attempts);
        counted.dead_letter_times = widen(counted.dead_letter_times, time);
        counted.has_failure_times &= has_failure_time;
        counted.votes.iter_mut().zip(attributes).for_each(|(vote, value)| vote.add(value.as_deref()));
        if let Some(variant) = variant {
            counted.variants.add(variant, times, example, &mut self.further_variants);
        }
    }

    pub fn has_failure_times(&self, cause_id: &str) -> bool {
        self.causes.get(cause_id).is_none_or(|counted| counted.has_failure_times)
    }

    /// When the first and the last dead letter of these causes failed for good.
    pub(super) fn dead_letter_times(&self, cause_ids: &[String]) -> Option<(u64, u64)> {
        let counted = cause_ids.iter().filter_map(|id| self.causes.get(id));
        counted.map(|counted| counted.dead_letter_times).fold(None, unite)
    }

    /// The `most` largest causes, with their error texts.
    pub fn rows(&self, most: usize) -> Vec<CauseRow> {
        let summaries = self.largest(most, &[]).0;
        let to_row = |one: &CauseSummary| {
            let period = SeenPeriod::new(one.times, self.has_failure_times(&one.id));
            CauseRow::new(&one.id, &one.cause, one.count, period)
        };
        summaries.iter().map(to_row).collect()
    }

    /// The largest variants of a cause; empty unless it has several.
    pub fn variants(&self, cause_id: &str) -> Vec<VariantSummary> {
        let all = self.causes.get(cause_id).map(|counted| &counted.variants);
        let several = all.filter(|all| all.is_full || all.counted.len() > 1);
        let mut variants: Vec<_> = several.into_iter().flat_map(|all| &all.counted).collect();
        variants.sort_by_key(|variant| (Reverse(variant.count), &variant.id));
        variants.into_iter().take(MAX_LISTED_VARIANTS).cloned().collect()
    }

    /// All counted causes as rows, the largest first. A cause with several variants has its own row.
    pub fn groups(&self, attributes: &[(String, ValueSketch)]) -> Vec<CauseGroup> {
        let all = self.largest(usize::MAX, attributes).0.into_iter().map(|summary| CauseGroup {
            ids: vec![summary.id.clone()],
            variants: self.variants(&summary.id),
            summary,
        });
        let (uniform, mut groups): (Vec<_>, Vec<_>) = all.partition(|group| group.variants.is_empty());
        let causes: Vec<_> = uniform.iter().map(|group| &group.summary.cause).collect();
        for SimilarCauses { members, cause } in group_similar(&causes) {
            let mut group = uniform[members[0]].clone();
            group.summary.cause = cause;
            members[1..].iter().for_each(|member| group.include(&uniform[*member].summary));
            groups.push(group);
        }
        groups.sort_by(|a, b| b.summary.count.cmp(&a.summary.count).then_with(|| a.ids.cmp(&b.ids)));
        groups
    }

    /// The `most` largest causes, and whether their counts are lower bounds. `attributes` has the name of each
    /// attribute, and its values among all messages.
    #[must_use]
    pub fn largest(&self, most: usize, attributes: &[(String, ValueSketch)]) -> (Vec<CauseSummary>, bool) {
        let largest = self.ids.top(most);
        let summaries = largest.values.iter().filter_map(|id| self.causes.get(&id.value)).map(|counted| {
            let CountedCause { summary, votes, .. } = counted;
            let shared = votes.iter().zip(attributes).filter_map(|(vote, (name, all))| {
                let value = vote.value.clone()?;
                let elsewhere = all.count(&value)?.saturating_sub(vote.count);
                let is_typical = summary.count > 1 && vote.count * 10 >= summary.count * 9;
                let is_rare_elsewhere = elsewhere * 2 < self.total - summary.count;
                (is_typical && is_rare_elsewhere).then(|| SharedValue {
                    name: name.clone(),
                    value,
                    count: vote.count,
                })
            });
            CauseSummary { shared_values: shared.collect(), ..summary.clone() }
        });
        (summaries.collect(), largest.lower_bounds)
    }
}

fn unite(range: Option<(u64, u64)>, other: Option<(u64, u64)>) -> Option<(u64, u64)> {
    let (least, most) = other.unzip();
    widen(widen(range, least), most)
}

fn widen(range: Option<(u64, u64)>, value: Option<u64>) -> Option<(u64, u64)> {
    let Some(value) = value else { return range };
    Some(range.map_or((value, value), |(least, most)| (least.min(value), most.max(value))))
}
