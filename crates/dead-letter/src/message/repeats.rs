//! Finds a key that several owners share, in bounded memory.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Later keys are compared only with these.
pub const MAX_KEYS: usize = 100_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepeatedKeys {
    owners: BTreeMap<u64, u64>,
    pub has_repeats: bool,
    /// Whether a repeat can have been missed.
    pub is_partial: bool,
}

impl RepeatedKeys {
    pub fn add(&mut self, key: impl Hash, owner: impl Hash) {
        let key = to_hash(key);
        let owner = to_hash(owner);
        self.has_repeats |= self.owners.get(&key).is_some_and(|first| *first != owner);
        if self.owners.len() < MAX_KEYS {
            self.owners.insert(key, owner);
        } else {
            self.is_partial = true;
        }
    }
}

fn to_hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
