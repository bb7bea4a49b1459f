//! Counts the messages that reach the application's delay queues during a run.

use std::collections::{BTreeMap, BTreeSet};

use super::pace::QueueDepths;

/// The counts of the delay queues. A queue's first count is its baseline, and a queue that can't be counted keeps its
/// last count.
#[derive(Debug, Default)]
pub(crate) struct DelayQueueCounts {
    /// The queues that had messages at their first count. Their growth says nothing about the moved messages.
    busy: BTreeSet<String>,
    /// The last count of each other queue.
    ready: BTreeMap<String, u64>,
    is_unknown: bool,
}

impl DelayQueueCounts {
    /// `depths` omits the `queues` that could not be counted.
    pub(crate) fn update(&mut self, queues: &BTreeSet<String>, depths: &QueueDepths) {
        self.ready.retain(|name, _| queues.contains(name));
        self.is_unknown = !queues.is_empty() && depths.is_empty();
        for (name, depth) in depths {
            if let Some(ready) = self.ready.get_mut(name) {
                *ready = depth.ready;
            } else if depth.ready > 0 || self.busy.contains(name) {
                self.busy.insert(name.clone());
            } else {
                self.ready.insert(name.clone(), 0);
            }
        }
    }

    /// The messages in the queues that were empty at first. `None` if no queue could be counted.
    pub(crate) fn delayed(&self) -> Option<u64> {
        (!self.is_unknown).then(|| self.ready.values().sum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::exits::QueueDepth;

    fn delayed_after(counts: &[&[(&str, u64)]]) -> Option<u64> {
        let queues = BTreeSet::from(["short".to_owned(), "long".to_owned()]);
        let mut delay_queues = DelayQueueCounts::default();
        for counted in counts {
            let depth = |ready| QueueDepth { ready, ..QueueDepth::default() };
            let depths = counted.iter().map(|(name, ready)| ((*name).to_owned(), depth(*ready)));
            delay_queues.update(&queues, &depths.collect());
        }
        delay_queues.delayed()
    }

    #[test]
    fn queue_that_had_messages_at_first_is_ignored() {
        assert_eq!(delayed_after(&[&[("short", 0), ("long", 9)], &[("short", 4), ("long", 20)]]), Some(4));
    }

    #[test]
    fn queue_that_cannot_be_counted_keeps_its_last_count() {
        let empty = &[("short", 0), ("long", 0)][..];
        assert_eq!(delayed_after(&[empty, &[("short", 4), ("long", 1)], &[("long", 2)]]), Some(6));
        assert_eq!(delayed_after(&[empty, &[]]), None);
    }

    #[test]
    fn existing_messages_of_a_queue_that_is_counted_late_are_ignored() {
        assert_eq!(delayed_after(&[&[("short", 0)], &[("short", 0), ("long", 50)]]), Some(0));
    }
}
