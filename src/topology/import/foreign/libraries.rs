//! Queues in which client libraries delay messages of any work queue.

use std::collections::{BTreeMap, BTreeSet};

use super::super::UnfitQueue;

/// The beginnings or ends of names that a library gives to its delay queues.
const KNOWN: [(&str, &str, &str); 5] = [
    ("nsb.v2.delay-level-", "", "NServiceBus"),
    ("nsb.delay-level-", "", "NServiceBus"),
    ("celery_delayed_", "", "Celery"),
    ("delay_", "_delay", "Symfony Messenger"),
    ("delay_", "_retry", "Symfony Messenger"),
];

/// The queues of one library, or of one that is not known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct DelayQueues<'a> {
    pub(super) queues: Vec<&'a str>,
    library: Option<&'static str>,
}

/// The delay queues among all that dead-letter. `levels` are those with a time that lead to an exchange, each
/// with the queues behind it: where each leads to the next, they delay in levels, as NServiceBus and Celery do.
pub(super) fn delay_queues<'a>(
    all: impl Iterator<Item = &'a str>,
    levels: &[(&'a str, Vec<&'a str>)],
) -> Vec<DelayQueues<'a>> {
    let mut found: BTreeMap<Option<&'static str>, BTreeSet<&'a str>> = BTreeMap::new();
    for name in all {
        if let Some(library) = library(name) {
            found.entry(Some(library)).or_default().insert(name);
        }
    }
    let unknown = levels.iter().filter(|(name, _)| library(name).is_none());
    let unknown: BTreeMap<&str, &Vec<&str>> = unknown.map(|(name, targets)| (*name, targets)).collect();
    // Only three levels in a row are sure to be levels: a DLQ may have a time, and an archive.
    for (first, next) in &unknown {
        for second in next.iter().filter(|second| *second != first) {
            let Some(next) = unknown.get(second) else { continue };
            let thirds = next.iter().filter(|third| *third != first && *third != second);
            for third in thirds.filter(|third| unknown.contains_key(*third)) {
                found.entry(None).or_default().extend([*first, *second, *third]);
            }
        }
    }
    found
        .into_iter()
        .map(|(library, queues)| DelayQueues { queues: queues.into_iter().collect(), library })
        .collect()
}

fn library(name: &str) -> Option<&'static str> {
    // Dramatiq's delayed messages; its dead letters are in the queue's other neighbour.
    if name.ends_with(".DQ") {
        return Some("Dramatiq");
    }
    let is_named = |(start, end, _): &&(&str, &str, &str)| name.starts_with(start) && name.ends_with(end);
    KNOWN.iter().find(is_named).map(|(_, _, library)| *library)
}

impl DelayQueues<'_> {
    /// One entry for all of them.
    pub(super) fn entry(&self) -> Option<UnfitQueue> {
        let (first, others) = self.queues.split_first()?;
        let library = self.library.unwrap_or("a client library, such as NServiceBus or Celery,");
        Some(UnfitQueue {
            queue: (*first).to_owned(),
            related: others.iter().map(|name| (*name).to_owned()).collect(),
            why: format!("{library} delays messages in it, for any work queue"),
            instead:
                "keep it for delayed messages. To let a RetryPipeline retry instead, turn the library's own \
                      retries off, and create a RetryPipeline for the work queue: docs/guides/frameworks.md"
                    .to_owned(),
        })
    }
}
