//! Finds the most frequent of millions of values, in bounded memory.
//!
//! The Space-Saving algorithm counts a fixed number of values. A further value replaces the rarest, and inherits its
//! count as a possible error. The reported count excludes that error: it is exact until the first eviction, and a lower
//! bound afterwards.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use crate::message::truncate;

/// The maximum number of distinct values that are counted.
const MAX_VALUES: usize = 1_000;

/// The longest value that is kept, in characters.
const MAX_CHARACTERS: usize = 255;

/// How often a value occurs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValueCount {
    /// The value, shortened to 255 characters.
    pub value: String,
    /// Messages that have it; see [`TopValues::lower_bounds`].
    pub count: u64,
}

/// The most frequent values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopValues {
    /// By count, the largest first; equal ones by value.
    pub values: Vec<ValueCount>,
    /// Messages with any other value.
    pub other: u64,
    /// Whether the counts are lower bounds, as there were too many distinct values; `other` is
    /// an upper bound then.
    pub lower_bounds: bool,
}

/// Counts values.
#[derive(Clone, Debug, Default)]
pub struct ValueSketch {
    total: u64,
    counters: HashMap<Arc<str>, SketchCounter>,
    /// Empty until the first eviction.
    by_count: BTreeSet<(u64, Arc<str>)>,
    replaced: bool,
}

#[derive(Clone, Copy, Debug)]
struct SketchCounter {
    count: u64,
    error: u64,
}

impl ValueSketch {
    /// Counts a value once. Returns the value that was evicted for it.
    pub fn add(&mut self, value: &str) -> Option<Arc<str>> {
        self.total += 1;
        let value = truncate(value, MAX_CHARACTERS);
        if let Some(counter) = self.counters.get_mut(value) {
            counter.count += 1;
            if self.replaced {
                let (_, name) = self.by_count.take(&(counter.count - 1, Arc::from(value)))?;
                self.by_count.insert((counter.count, name));
            }
            return None;
        }
        let (error, evicted) = self.make_room().unzip();
        let error = error.unwrap_or_default();
        let name = Arc::<str>::from(value);
        self.counters.insert(Arc::clone(&name), SketchCounter { count: error + 1, error });
        self.by_count.extend(self.replaced.then_some((error + 1, name)));
        evicted
    }

    /// Evicts the rarest value if all counters are in use. Its count becomes the error of the value that replaces it.
    fn make_room(&mut self) -> Option<(u64, Arc<str>)> {
        if self.counters.len() < MAX_VALUES {
            return None;
        }
        if !std::mem::replace(&mut self.replaced, true) {
            self.by_count = self.counters.iter().map(|(name, one)| (one.count, Arc::clone(name))).collect();
        }
        let (count, name) = self.by_count.pop_first()?;
        self.counters.remove(&name);
        Some((count, name))
    }

    /// An upper bound of how often a frequent value occurs; `None` for a value without a counter.
    #[must_use]
    pub fn count(&self, value: &str) -> Option<u64> {
        self.counters.get(truncate(value, MAX_CHARACTERS)).map(|counter| counter.count)
    }

    /// The `most` most frequent values, and how many messages have another.
    #[must_use]
    pub fn top(&self, most: usize) -> TopValues {
        let sure = |(name, counter): (&Arc<str>, &SketchCounter)| ValueCount {
            value: name.to_string(),
            count: counter.count - counter.error,
        };
        let mut values: Vec<ValueCount> = self.counters.iter().map(sure).collect();
        values.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.value.cmp(&b.value)));
        values.truncate(most);
        let shown: u64 = values.iter().map(|bucket| bucket.count).sum();
        TopValues { values, other: self.total - shown, lower_bounds: self.replaced }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn few_values_are_counted_exactly() {
        let mut sketch = ValueSketch::default();
        for value in ["b", "a", "b", "c", "b", "a"] {
            sketch.add(value);
        }
        let top = sketch.top(2);
        let bucket = |value: &str, count| ValueCount { value: value.to_owned(), count };
        assert_eq!(
            top,
            TopValues { values: vec![bucket("b", 3), bucket("a", 2)], other: 1, lower_bounds: false }
        );
    }

    #[test]
    fn frequent_value_is_found_among_many_distinct_ones_in_bounded_memory() {
        let mut sketch = ValueSketch::default();
        for number in 0..200_000_u32 {
            sketch.add(&number.to_string());
            if number % 4 == 0 {
                sketch.add("often");
            }
        }
        assert_eq!((sketch.counters.len(), sketch.by_count.len()), (MAX_VALUES, MAX_VALUES));
        let top = sketch.top(20);
        assert!(top.lower_bounds);
        assert_eq!(top.values[0].value, "often");
        assert!((49_000..=50_000).contains(&top.values[0].count), "{:?}", top.values[0]);
        let shown: u64 = top.values.iter().map(|bucket| bucket.count).sum();
        assert_eq!(shown + top.other, 250_000);
    }

    #[test]
    fn long_values_are_truncated_at_a_character_boundary() {
        let mut sketch = ValueSketch::default();
        sketch.add(&"é".repeat(300));
        sketch.add(&"é".repeat(255));
        assert_eq!(sketch.top(5).values, [ValueCount { value: "é".repeat(255), count: 2 }]);
    }

    proptest! {
        #[test]
        fn no_count_is_ever_too_high(values in prop::collection::vec(0..3_000_u32, 0..6_000)) {
            let mut sketch = ValueSketch::default();
            let mut exact: BTreeMap<String, u64> = BTreeMap::new();
            for value in values {
                sketch.add(&value.to_string());
                *exact.entry(value.to_string()).or_default() += 1;
            }
            let top = sketch.top(20);
            for bucket in &top.values {
                prop_assert!(bucket.count <= exact[&bucket.value]);
                prop_assert!(top.lower_bounds || bucket.count == exact[&bucket.value]);
            }
        }
    }
}
