//! Why moved messages have failed again.

use std::cmp::Reverse;
use std::collections::HashMap;

use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::message::truncate;

const MAX_COUNTED: usize = 100;
const MAX_NAMED: usize = 3;
/// The longest summary of a cause. A status has room for little text.
const MAX_SUMMARY: usize = 100;

#[derive(Clone, Debug, Default)]
pub struct ReturnCauses {
    counts: HashMap<Cause, u64>,
    /// The messages of the causes beyond [`MAX_COUNTED`].
    uncounted: u64,
}

impl ReturnCauses {
    pub fn add(&mut self, cause: Cause, count: u64) {
        if self.counts.len() < MAX_COUNTED || self.counts.contains_key(&cause) {
            *self.counts.entry(cause).or_default() += count;
        } else {
            self.uncounted += count;
        }
    }

    pub fn merge(&mut self, other: Self) {
        self.uncounted += other.uncounted;
        other.counts.into_iter().for_each(|(cause, count)| self.add(cause, count));
    }

    pub fn total(&self) -> u64 {
        self.uncounted + self.counts.values().sum::<u64>()
    }

    pub fn most_frequent(&self) -> Vec<(&Cause, u64)> {
        let mut causes = Vec::from_iter(self.counts.iter().map(|(cause, count)| (cause, *count)));
        causes.sort_by_cached_key(|(cause, count)| (Reverse(*count), cause.id()));
        causes.truncate(MAX_NAMED);
        causes
    }

    /// The most frequent causes as one clause. It contains no error text, so that a status may show it.
    pub fn describe(&self) -> Option<String> {
        let named = self.most_frequent();
        let mut parts = Vec::from_iter(named.iter().map(|(cause, count)| {
            format!("{count} {} ({})", truncate(cause.summary(), MAX_SUMMARY), cause.id())
        }));
        let others = self.total() - named.iter().map(|(_, count)| count).sum::<u64>();
        parts.extend((others > 0).then(|| format!("{others} with other causes")));
        (!parts.is_empty()).then(|| format!("causes: {}", parts.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn description_names_the_most_frequent_types_and_no_error_text() {
        let mut causes = ReturnCauses::default();
        assert_eq!(causes.describe(), None);
        for count in 1..=5 {
            let error_type = Some(format!("Error{count}"));
            causes.add(Cause::Error { error_type, pattern: Some("private".to_owned()) }, count);
        }
        let text = causes.describe().unwrap();
        assert!(text.starts_with("causes: 5 Error5 ("), "{text}");
        assert!(text.ends_with("), 3 with other causes") && !text.contains("private"), "{text}");
    }
}
