//! Which generations and temporary queues a topology is built with.

use std::collections::{BTreeMap, BTreeSet};

/// The generations in use; one that is not named is the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Generations {
    /// By the tier's number.
    pub tiers: BTreeMap<u32, u32>,
    /// Of the chain of exchanges.
    pub chain: u32,
    /// Numbers of removed tiers whose messages may still be on their way.
    pub retired: BTreeSet<u32>,
    /// The temporary queues for queues whose names must not change.
    pub temporary_queues: TemporaryQueues,
}

impl Default for Generations {
    fn default() -> Self {
        Self {
            tiers: BTreeMap::new(),
            chain: 1,
            retired: BTreeSet::new(),
            temporary_queues: TemporaryQueues::default(),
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

/// Queues of a pipeline that are known by name, and their current temporary queues.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TemporaryQueues(pub(in crate::topology) BTreeMap<String, String>);

impl TemporaryQueues {
    /// The name of the queue that is in use.
    #[must_use]
    pub fn in_use(&self, queue: &str) -> String {
        self.0.get(queue).map_or(queue, String::as_str).to_owned()
    }
}
