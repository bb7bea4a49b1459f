//! Counts the values of headers for each cause, with the first failure of each value.
//!
//! A cause, header or value is counted from its first occurrence or never, so every count and time is exact.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use jiff::Timestamp;
use serde::Serialize;

use crate::framework::FrameworkTable;
use crate::message::HeaderValue;
use crate::trace_link::is_trace_header;

const MAX_CAUSES: usize = 1_000;
const MAX_HEADERS_PER_CAUSE: usize = 64;
/// The maximum number of values that are counted for one visible header of a cause.
const MAX_VALUES_PER_HEADER: usize = 50;
/// The limit for the headers and values of all causes together.
const MAX_COUNTERS: usize = 20_000;
const MAX_VALUE_BYTES: usize = 255;
/// The prefixes of headers that repeat the cause, or that change with each read.
const SKIPPED_HEADERS: [&str; 6] =
    ["x-death", "x-first-death-", "x-last-death-", "x-delivery-count", "x-acquired-count", "x-error-type"];

/// The values of one header among the messages of a cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HeaderSpread {
    pub name: String,
    /// The most frequent first.
    pub values: Vec<HeaderValueCount>,
    /// Messages with a value that is not listed.
    pub other: u64,
    /// Messages without the header.
    pub without: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct HeaderValueCount {
    /// As `select.headers` compares it.
    pub value: String,
    pub count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_failure: Option<Timestamp>,
}

#[derive(Debug, Default)]
pub struct HeaderStatistics {
    frameworks: FrameworkTable,
    causes: HashMap<String, CauseHeaders>,
    counters: usize,
}

#[derive(Debug, Default)]
struct CauseHeaders {
    messages: u64,
    /// `None` for a skipped header.
    headers: HashMap<String, Option<HeaderSpread>>,
    has_uncounted_headers: bool,
}

impl HeaderStatistics {
    pub fn new(frameworks: FrameworkTable) -> Self {
        Self { frameworks, ..Self::default() }
    }

    /// Counts a message that has failed at `time`, in seconds since 1970.
    pub fn add<'a>(
        &mut self,
        cause_id: &str,
        time: Option<u64>,
        visible: impl IntoIterator<Item = (&'a String, &'a HeaderValue)>,
    ) {
        if self.causes.len() < MAX_CAUSES && !self.causes.contains_key(cause_id) {
            self.causes.insert(cause_id.to_owned(), CauseHeaders::default());
        }
        let Some(cause) = self.causes.get_mut(cause_id) else { return };
        cause.messages += 1;
        let time = time.and_then(|time| Timestamp::from_second(time.try_into().ok()?).ok());
        for (name, value) in visible {
            let has_room = cause.headers.len() < MAX_HEADERS_PER_CAUSE && self.counters < MAX_COUNTERS;
            if has_room && !cause.headers.contains_key(name) {
                let is_skipped = self.frameworks.is_error_text(name)
                    || is_trace_header(name)
                    || SKIPPED_HEADERS.iter().any(|start| name.starts_with(start));
                let spread = HeaderSpread { name: name.clone(), values: Vec::new(), other: 0, without: 0 };
                cause.headers.insert(name.clone(), (!is_skipped).then_some(spread));
                self.counters += 1;
            }
            match cause.headers.get_mut(name) {
                Some(Some(spread)) => spread.add(value, time, &mut self.counters),
                Some(None) => {}
                None => cause.has_uncounted_headers = true,
            }
        }
    }

    /// The headers of a cause, those with the fewest values first.
    pub fn spread(&self, cause_id: &str) -> Vec<HeaderSpread> {
        self.spread_of_all(&[cause_id])
    }

    /// As [`Self::spread`], for several causes together.
    pub fn spread_of_all(&self, cause_ids: &[impl AsRef<str>]) -> Vec<HeaderSpread> {
        let causes: Option<Vec<&CauseHeaders>> =
            cause_ids.iter().map(|id| self.causes.get(id.as_ref())).collect();
        let causes = causes.unwrap_or_default();
        let messages = causes.iter().map(|cause| cause.messages).sum();
        let mut names: BTreeSet<&String> = causes.iter().flat_map(|cause| cause.headers.keys()).collect();
        names.retain(|name| {
            causes.iter().all(|cause| !cause.has_uncounted_headers || cause.headers.contains_key(*name))
        });
        let merge = |name: &String| {
            let parts: Vec<_> = causes.iter().filter_map(|cause| cause.headers.get(name)?.as_ref()).collect();
            (!parts.is_empty()).then(|| HeaderSpread::merge(name, &parts, messages))
        };
        let mut spreads: Vec<HeaderSpread> = names.into_iter().filter_map(merge).collect();
        spreads.sort_by_key(|spread| (spread.other > 0, spread.values.len()));
        spreads
    }
}

impl HeaderSpread {
    fn add(&mut self, value: &HeaderValue, time: Option<Timestamp>, counters: &mut usize) {
        let value = value.printed().filter(|value| value.len() <= MAX_VALUE_BYTES);
        let has_room = self.values.len() < MAX_VALUES_PER_HEADER && *counters < MAX_COUNTERS;
        if let Some(known) = self.values.iter_mut().find(|known| Some(&known.value) == value.as_ref()) {
            known.add(1, time);
        } else if let Some(value) = value.filter(|_| has_room) {
            *counters += 1;
            self.values.push(HeaderValueCount { value, count: 1, first_failure: time });
        } else {
            self.other += 1;
        }
    }

    fn merge(name: &str, parts: &[&Self], messages: u64) -> Self {
        let sum = |values: &[HeaderValueCount]| values.iter().map(|one| one.count).sum::<u64>();
        let mut merged: BTreeMap<&str, HeaderValueCount> = BTreeMap::new();
        for one in parts.iter().flat_map(|part| &part.values) {
            merged
                .entry(&one.value)
                .and_modify(|all| all.add(one.count, one.first_failure))
                .or_insert_with(|| one.clone());
        }
        let is_exact = |one: &HeaderValueCount| {
            parts
                .iter()
                .all(|part| part.other == 0 || part.values.iter().any(|known| known.value == one.value))
        };
        let mut values: Vec<HeaderValueCount> = merged.into_values().filter(is_exact).collect();
        values.sort_by_key(|one| Reverse(one.count));
        values.truncate(MAX_VALUES_PER_HEADER);
        let present: u64 = parts.iter().map(|part| sum(&part.values) + part.other).sum();
        Self {
            name: name.to_owned(),
            other: present - sum(&values),
            without: messages.saturating_sub(present),
            values,
        }
    }
}

impl HeaderValueCount {
    fn add(&mut self, count: u64, time: Option<Timestamp>) {
        self.count += count;
        self.first_failure = self.first_failure.into_iter().chain(time).min();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn add(statistics: &mut HeaderStatistics, cause: &str, time: Option<u64>, name: &str, value: &str) {
        statistics.add(cause, time, [(&name.to_owned(), &value.into())]);
    }

    #[test]
    fn values_have_their_count_and_earliest_time_within_a_cause() {
        let mut statistics = HeaderStatistics::default();
        for (cause, time, value) in [
            ("a", None, "1"),
            ("a", Some(9), "2"),
            ("a", Some(5), "2"),
            ("a", None, "2"),
            ("b", Some(1), "2"),
        ] {
            add(&mut statistics, cause, time, "version", value);
        }
        add(&mut statistics, "a", None, "x-error-message", "refused");
        let values = json!([{"value": "2", "count": 3, "firstFailure": "1970-01-01T00:00:05Z"}, {"value": "1", "count": 1}]);
        assert_eq!(
            json!(statistics.spread("a")),
            json!([{"name": "version", "values": values, "other": 0, "without": 1}])
        );
        let both = &statistics.spread_of_all(&["a", "b"])[0].values[0];
        assert_eq!((both.count, both.first_failure.map(Timestamp::as_second)), (4, Some(1)));
    }

    #[test]
    fn value_beyond_the_limit_of_one_cause_is_not_listed_with_a_partial_count() {
        let mut statistics = HeaderStatistics::default();
        (0..60).for_each(|number| add(&mut statistics, "a", None, "pod", &number.to_string()));
        (0..5).for_each(|_| add(&mut statistics, "b", None, "pod", "59"));
        let spread = &statistics.spread_of_all(&["a", "b"])[0];
        assert_eq!((spread.values.len(), spread.other, spread.without), (50, 15, 0));
    }
}
