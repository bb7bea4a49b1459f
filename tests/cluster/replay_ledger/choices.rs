//! The kinds of steps, and the choices that follow from a seed.

use std::any::type_name;
use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::queues::PARKING_LOT;
use crate::support::replays::{DLQ, SOURCE};

pub(super) const ERRORS: [&str; 2] = ["LoadTest", "PaymentTimeout"];
/// The consumer accepts every replayed message of this tenant. Recovery selects no other tenant.
pub(super) const HEALTHY_TENANT: &str = "acme";
/// The limit of the selectors by age. Messages pass it between a plan and its run.
pub(super) const AGE_SECONDS: i64 = 6;
/// Every run applies these to a replay with `adaptivePace`.
pub(super) const INTERRUPTIONS: [Disturbance; 2] = [Disturbance::Kill, Disturbance::Pause];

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

kinds!(Step: Arrive, Plan, Continue, CancelWaiting, Survey, Recover);
kinds!(Arrival: DeadLettered, Published, Old, Identical);
kinds!(Operation: Replay, SetAside, FromParkingLot, Discard);
kinds!(Review: Suspended, Approved, Immediate, Scheduled);
kinds!(Selector: Everything, Cause, Header, OlderThan, NewerThan);
kinds!(Disturbance: Arrivals, Kill, Pause, Cancel);
kinds!(Effect: LimitReached, PlannedMessageTaken, LaterMatchKept, FailedAgain);

/// A disturbance of a user's replay with `adaptivePace`.
pub(super) fn in_rounds(disturbance: Disturbance) -> String {
    format!("{disturbance:?}InRounds")
}

pub(super) fn all_kinds() -> Vec<String> {
    fn names(kinds: &[impl std::fmt::Debug]) -> Vec<String> {
        kinds.iter().map(|kind| format!("{kind:?}")).collect()
    }
    let plans = [names(Operation::ALL), names(Review::ALL), names(Selector::ALL)].concat();
    let disturbances = [names(Disturbance::ALL), INTERRUPTIONS.map(in_rounds).into()].concat();
    [names(Step::ALL), names(Arrival::ALL), plans, disturbances, names(Effect::ALL)].concat()
}

impl Operation {
    pub(super) fn queue(self) -> &'static str {
        if self == Self::FromParkingLot { PARKING_LOT } else { DLQ }
    }

    pub(super) fn target(self) -> Option<&'static str> {
        match self {
            Self::Replay | Self::FromParkingLot => Some(SOURCE),
            Self::SetAside => Some(PARKING_LOT),
            Self::Discard => None,
        }
    }

    pub(super) fn to_spec(self) -> Value {
        match self {
            Self::Replay => json!({}),
            Self::SetAside => json!({"to": {"parkingLot": {}}}),
            Self::FromParkingLot => json!({"from": {"parkingLot": {}}}),
            Self::Discard => json!({"to": {"discard": {}}}),
        }
    }
}

/// SplitMix64, so that a seed keeps its meaning when dependencies are updated.
pub(super) struct Choices {
    seed: u64,
    state: u64,
    /// Each type has its own generator, so that timing does not change the order of its items.
    unused: BTreeMap<&'static str, (Choices, Vec<usize>)>,
}

impl Choices {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, state: seed, unused: BTreeMap::new() }
    }

    pub(super) fn below(&mut self, end: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) as usize % end
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    /// Returns each item once before it repeats any. All calls for one type must pass the same items.
    pub(super) fn pick_unused<T: Copy>(&mut self, items: &[T]) -> T {
        let first = (Self::new((self.seed << 8) + self.unused.len() as u64), Vec::new());
        let (generator, unused) = self.unused.entry(type_name::<T>()).or_insert(first);
        if unused.is_empty() {
            unused.extend(0..items.len());
        }
        items[unused.swap_remove(generator.below(unused.len()))]
    }
}
