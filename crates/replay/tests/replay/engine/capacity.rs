//! A target with limited room, and the publishes that its permits cover.

use std::collections::{BTreeMap, BTreeSet};

use redrive_replay::engine::{CommandNumber, Tag, TargetObservation};
use redrive_replay::exits::TargetPermit;

/// The answer to one check of the target.
struct Permit {
    allowance: u64,
    /// The publishes that the check can't have counted, except those that are known to have failed or timed out.
    uncounted: BTreeSet<Tag>,
}

pub(crate) struct TargetCapacity {
    /// The number of messages that the next answer permits.
    pub(crate) room: u64,
    /// The uncounted publishes of each check that is not answered yet.
    requested: BTreeMap<CommandNumber, BTreeSet<Tag>>,
    permit: Option<Permit>,
}

impl TargetCapacity {
    pub(crate) fn new(room: u64) -> Self {
        Self { room, requested: BTreeMap::new(), permit: None }
    }

    pub(crate) fn on_check(&mut self, number: CommandNumber, in_flight: BTreeSet<Tag>) {
        self.requested.insert(number, in_flight);
    }

    pub(crate) fn answer(&mut self, number: CommandNumber) -> TargetObservation {
        self.permit =
            self.requested.remove(&number).map(|uncounted| Permit { allowance: self.room, uncounted });
        let permit = match self.room {
            0 => TargetPermit::Wait("the target is full".to_owned()),
            room => TargetPermit::Allows(room),
        };
        TargetObservation::new(permit)
    }

    /// Ends the current permit, and those that pending checks would give.
    pub(crate) fn revoke(&mut self) {
        self.requested.clear();
        self.permit = None;
    }

    /// Asserts that the current permit covers this publish.
    pub(crate) fn on_publish(&mut self, tag: Tag) {
        for uncounted in self.requested.values_mut() {
            uncounted.insert(tag);
        }
        let Permit { allowance, uncounted } = self.permit.as_mut().expect("published without a permit");
        uncounted.insert(tag);
        let published = uncounted.len() as u64;
        assert!(published <= *allowance, "{published} were published, and {allowance} permitted");
    }

    pub(crate) fn on_publish_failed(&mut self, tag: Tag) {
        let of_permit = self.permit.as_mut().map(|permit| &mut permit.uncounted);
        for uncounted in self.requested.values_mut().chain(of_permit) {
            uncounted.remove(&tag);
        }
    }
}
