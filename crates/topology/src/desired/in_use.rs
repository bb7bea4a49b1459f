//! The parts of a topology that depend on the existing objects, such as generations and temporary queues.

use std::collections::{BTreeMap, BTreeSet};

/// The generations in use. An unlisted tier has generation 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Generations {
    /// The generation of each tier, by tier number.
    pub tiers: BTreeMap<u32, u32>,
    /// The generation of the dead-letter routing.
    pub chain: u32,
    /// Numbers of removed tiers whose messages may still be in flight.
    pub retired: BTreeSet<u32>,
    /// The temporary queues for queues whose names must not change.
    pub temporary_queues: TemporaryQueues,
    /// Whether the queue of originals is in use. The first replay that keeps originals requests it.
    pub has_originals_queue: bool,
}

impl Default for Generations {
    fn default() -> Self {
        Self {
            tiers: BTreeMap::new(),
            chain: 1,
            retired: BTreeSet::new(),
            temporary_queues: TemporaryQueues::default(),
            has_originals_queue: false,
        }
    }
}

impl Generations {
    /// The generation of a tier.
    #[must_use]
    pub fn tier(&self, number: u32) -> u32 {
        self.tiers.get(&number).copied().unwrap_or(1)
    }
}

/// The current temporary queue of each fixed-name queue that has one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TemporaryQueues(pub(crate) BTreeMap<String, String>);

impl TemporaryQueues {
    /// The name of the queue's temporary queue, or its own name if it has none.
    #[must_use]
    pub fn in_use(&self, queue: &str) -> String {
        self.0.get(queue).map_or(queue, String::as_str).to_owned()
    }
}
