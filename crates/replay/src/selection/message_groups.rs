//! The message groups of a FIFO queue. A read sees only the first messages of each, so a replay plans groups and a
//! cut-off instead of messages. A message that stays blocks the rest of its group.

use std::collections::HashSet;

use jiff::Timestamp;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use sha2::{Digest, Sha256};

/// The hash of a group's name. A plan stores it in place of the fingerprints of its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupKey(pub(crate) Fingerprint);

impl GroupKey {
    /// `None` unless the message is in a FIFO queue.
    pub fn of(message: &Message) -> Option<Self> {
        ordered_group(message).map(Self::of_name)
    }

    pub fn of_name(name: &str) -> Self {
        let digest = Sha256::digest(name);
        Self(Fingerprint(u64::from_be_bytes(std::array::from_fn(|index| digest[index]))))
    }
}

pub(crate) fn ordered_group(message: &Message) -> Option<&str> {
    message.origin.ordered_group()
}

/// Whether a message was sent by the end of the cut-off's second. A redrive policy records no later time.
pub(crate) fn has_arrived_by(message: &Message, cut_off: Timestamp) -> bool {
    let arrival = message.origin.sent_at();
    arrival.is_some_and(|millis| (millis / 1_000).cast_signed() <= cut_off.as_second())
}

/// The messages of a FIFO queue that a run may move.
#[derive(Clone, Debug)]
pub struct GroupScope {
    pub groups: HashSet<GroupKey>,
    /// If set, a message with another work queue stays.
    pub work_queue: Option<String>,
}

/// The groups of which a run has left a message in its current pass.
#[derive(Debug, Default)]
pub struct BlockedGroups {
    pass: u32,
    groups: HashSet<GroupKey>,
}

impl BlockedGroups {
    /// Takes each message in the order of its delivery. Returns whether moving it would overtake one that stays.
    pub fn must_stay(&mut self, group: Option<GroupKey>, pass: u32, is_left: bool) -> bool {
        // Each pass begins at the head of each group.
        if std::mem::replace(&mut self.pass, pass) != pass {
            self.groups.clear();
        }
        let Some(group) = group else { return false };
        if is_left {
            self.groups.insert(group);
        }
        !is_left && self.groups.contains(&group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_that_stays_blocks_only_the_rest_of_its_group_in_its_pass() {
        let [one, other] = ["one", "other"].map(|name| Some(GroupKey::of_name(name)));
        let mut blocked = BlockedGroups::default();
        assert!(!blocked.must_stay(one, 1, false));
        assert!(!blocked.must_stay(one, 1, true));
        assert!(blocked.must_stay(one, 1, false));
        assert!(!blocked.must_stay(other, 1, false));
        assert!(!blocked.must_stay(one, 2, false));
    }
}
