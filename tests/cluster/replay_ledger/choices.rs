//! The kinds of steps, and the choices that follow from a seed.

use serde_json::{Value, json};

use super::queues::PARKING_LOT;
pub(super) use crate::seeded::Choices;
use crate::seeded::kinds;
use crate::support::replays::{DLQ, SOURCE};

pub(super) const ERRORS: [&str; 2] = ["LoadTest", "PaymentTimeout"];
/// The consumer accepts every replayed message of this tenant. Recovery selects no other tenant.
pub(super) const HEALTHY_TENANT: &str = "acme";
/// The age threshold of the selectors. Messages cross it between a plan and its run.
pub(super) const AGE_SECONDS: i64 = 6;
/// Every run applies these to a replay with `adaptivePace`.
pub(super) const INTERRUPTIONS: [Disturbance; 2] = [Disturbance::Kill, Disturbance::Pause];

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
