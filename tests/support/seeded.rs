//! Deterministic pseudo-random choices from a seed.

use std::any::type_name;
use std::collections::BTreeMap;

/// Declares an enum, and `ALL` with each variant.
macro_rules! kinds {
    ($name:ident: $($variant:ident),+) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum $name { $($variant),+ }

        impl $name {
            pub(super) const ALL: &[Self] = &[$(Self::$variant),+];
        }
    };
}
pub(crate) use kinds;

/// SplitMix64, so that a seed keeps its meaning when dependencies are updated.
pub(crate) struct Choices {
    seed: u64,
    state: u64,
    /// Each type has its own generator, so that timing does not change the order of its items.
    unused: BTreeMap<&'static str, (Choices, Vec<usize>)>,
}

impl Choices {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, state: seed, unused: BTreeMap::new() }
    }

    pub(crate) fn below(&mut self, end: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) as usize % end
    }

    pub(crate) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    /// Returns each item once before it repeats any. All calls for one type must pass the same items.
    pub(crate) fn pick_unused<T: Copy>(&mut self, items: &[T]) -> T {
        let first = (Self::new((self.seed << 8) + self.unused.len() as u64), Vec::new());
        let (generator, unused) = self.unused.entry(type_name::<T>()).or_insert(first);
        if unused.is_empty() {
            unused.extend(0..items.len());
        }
        items[unused.swap_remove(generator.below(unused.len()))]
    }
}
