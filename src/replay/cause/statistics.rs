//! Counts dead letters by cause, in bounded memory.

use std::collections::HashMap;

use serde::Serialize;

use super::Cause;
use crate::replay::error_text::error_message;
use crate::replay::failure;
use crate::replay::message::{Message, truncate};
use crate::replay::pipeline_queues::PipelineQueues;
use crate::replay::sketch::ValueSketch;

/// The longest attribute value that is kept, in characters.
const MAX_VALUE: usize = 255;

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
    /// The first and the last failure, in seconds since 1970.
    pub times: Option<(u64, u64)>,
    /// The minimum and the maximum number of attempts.
    pub attempts: Option<(u64, u64)>,
    /// The first message.
    pub example: CauseExample,
    /// What sets them apart from the other messages.
    pub shared_values: Vec<SharedValue>,
}

/// What [`CauseStatistics`] counts of one message.
pub struct CauseValues {
    cause: Cause,
    /// When the message has failed, in seconds since 1970.
    pub time: Option<u64>,
    attempts: Option<u64>,
    example: CauseExample,
}

impl CauseValues {
    /// The values of a message.
    #[must_use]
    pub fn of(message: &Message, queues: &PipelineQueues) -> Self {
        let message_id = message.properties.message_id.clone();
        let cause = Cause::of(message, queues);
        let error_message = matches!(cause, Cause::Error { .. }).then(|| error_message(message)).flatten();
        Self {
            cause,
            time: failure::time(message),
            attempts: failure::attempts(message, queues),
            example: CauseExample { message_id, error_message },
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
            (self.lead, self.count) = (self.lead + 1, self.count + 1);
        } else if self.lead > 0 {
            self.lead -= 1;
        } else {
            *self = Self { value: value.map(str::to_owned), lead: 1, count: 1 };
        }
    }
}

/// The largest causes. A rare cause is evicted when the sketch is full.
#[derive(Debug, Default)]
pub struct CauseStatistics {
    ids: ValueSketch,
    causes: HashMap<String, (CauseSummary, Vec<MajorityVote>)>,
    total: u64,
}

impl CauseStatistics {
    /// Counts a message. `attributes` are its values that could set a cause apart, always in the same order.
    pub fn add(&mut self, values: CauseValues, attributes: &[Option<String>]) {
        let CauseValues { cause, time, attempts, example } = values;
        let id = cause.id();
        if let Some(evicted) = self.ids.add(&id) {
            self.causes.remove(&*evicted);
        }
        let (summary, votes) = self.causes.entry(id).or_insert_with_key(|id| {
            let (id, shared_values) = (id.clone(), Vec::new());
            let summary =
                CauseSummary { id, cause, count: 0, times: None, attempts: None, example, shared_values };
            (summary, vec![MajorityVote::default(); attributes.len()])
        });
        (self.total, summary.count) = (self.total + 1, summary.count + 1);
        summary.times = widen(summary.times, time);
        summary.attempts = widen(summary.attempts, attempts);
        votes.iter_mut().zip(attributes).for_each(|(vote, value)| vote.add(value.as_deref()));
    }

    /// The `most` largest causes, and whether their counts are lower bounds. `attributes` has the name of each
    /// attribute, and its values among all messages.
    #[must_use]
    pub fn largest(&self, most: usize, attributes: &[(String, ValueSketch)]) -> (Vec<CauseSummary>, bool) {
        let largest = self.ids.top(most);
        let summaries =
            largest.values.iter().filter_map(|id| self.causes.get(&id.value)).map(|(summary, votes)| {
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

fn widen(range: Option<(u64, u64)>, value: Option<u64>) -> Option<(u64, u64)> {
    let Some(value) = value else { return range };
    Some(range.map_or((value, value), |(least, most)| (least.min(value), most.max(value))))
}
