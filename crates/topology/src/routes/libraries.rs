//! Queues in which client libraries delay messages of any work queue.

use std::collections::{BTreeMap, BTreeSet};

/// The prefix and suffix of delay queue names, and the library that uses them.
const KNOWN: [(&str, &str, &str); 5] = [
    ("nsb.v2.delay-level-", "", "NServiceBus"),
    ("nsb.delay-level-", "", "NServiceBus"),
    ("celery_delayed_", "", "Celery"),
    ("delay_", "_delay", "Symfony Messenger"),
    ("delay_", "_retry", "Symfony Messenger"),
];

/// The delay queues of one library, which may be unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DelayQueues<'a> {
    pub(crate) queues: Vec<&'a str>,
    pub(crate) library: Option<&'static str>,
}

/// Finds the delay queues among `all` queues that dead-letter.
///
/// `levels` lists the queues that have a TTL and dead-letter to a named exchange, each with its targets. If each routes
/// to the next, they are delay levels, as in NServiceBus and Celery.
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
    // Three levels in a row are required: two could be a DLQ with a TTL and its archive.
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
    // Dramatiq keeps delayed messages in `.DQ`, and dead letters in a separate queue.
    if name.ends_with(".DQ") {
        return Some("Dramatiq");
    }
    let is_named = |(start, end, _): &&(&str, &str, &str)| name.starts_with(start) && name.ends_with(end);
    KNOWN.iter().find(is_named).map(|(_, _, library)| *library)
}
