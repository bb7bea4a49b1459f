//! Keeps the order of each group of a FIFO queue, although a batch can fail in part. Pure.

use std::collections::{HashMap, VecDeque};

use crate::sqs::leases::IdHash;

/// The place of a message among those that a pass has delivered of its group.
#[derive(Clone, Copy, Debug)]
pub(super) struct GroupPosition {
    pub(super) group: IdHash,
    pub(super) index: u64,
}

struct GroupState<T> {
    /// The index of the only message that may be added next.
    next: u64,
    is_sending: bool,
    has_failed: bool,
    waiting: VecDeque<T>,
}

/// The publishes of one pass. A message with a position is ready only when all before it in its group are sent.
pub(super) struct SendOrder<T> {
    pub(super) ready: VecDeque<T>,
    /// The messages that must stay, because one before them stays.
    pub(super) blocked: Vec<T>,
    groups: HashMap<IdHash, GroupState<T>>,
}

impl<T> SendOrder<T> {
    pub(super) fn new() -> Self {
        Self { ready: VecDeque::new(), blocked: Vec::new(), groups: HashMap::new() }
    }

    pub(super) fn add(&mut self, position: Option<GroupPosition>, message: T) {
        let Some(GroupPosition { group, index }) = position else { return self.ready.push_back(message) };
        let unused = GroupState { next: 0, is_sending: false, has_failed: false, waiting: VecDeque::new() };
        let group = self.groups.entry(group).or_insert(unused);
        if group.has_failed || index != group.next {
            return self.blocked.push(message);
        }
        group.next += 1;
        match std::mem::replace(&mut group.is_sending, true) {
            true => group.waiting.push_back(message),
            false => self.ready.push_back(message),
        }
    }

    pub(super) fn on_sent(&mut self, position: Option<GroupPosition>) {
        let Some(group) = position.and_then(|position| self.groups.get_mut(&position.group)) else { return };
        match group.waiting.pop_front() {
            Some(next) => self.ready.push_back(next),
            None => {
                group.is_sending = false;
                group.waiting.shrink_to_fit();
            }
        }
    }

    pub(super) fn on_rejected(&mut self, position: Option<GroupPosition>) {
        let Some(group) = position.and_then(|position| self.groups.get_mut(&position.group)) else { return };
        group.has_failed = true;
        self.blocked.extend(group.waiting.drain(..));
    }

    pub(super) fn into_unsent(self) -> impl Iterator<Item = T> {
        let waiting = self.groups.into_values().flat_map(|group| group.waiting);
        self.ready.into_iter().chain(self.blocked).chain(waiting)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// "a1" is the second message of the group "a".
    fn position(name: &str) -> Option<GroupPosition> {
        Some(GroupPosition { group: IdHash::of(&name[..1]), index: name[1..].parse().ok()? })
    }

    fn order_of(names: &[&'static str]) -> SendOrder<&'static str> {
        let mut order = SendOrder::new();
        names.iter().for_each(|name| order.add(position(name), *name));
        order
    }

    #[test]
    fn one_message_of_each_group_is_ready_at_a_time() {
        let mut order = order_of(&["a0", "a1", "a2", "b0", "plain", "plain"]);
        assert_eq!(std::mem::take(&mut order.ready), ["a0", "b0", "plain", "plain"]);
        order.on_sent(position("a0"));
        order.on_sent(position("b0"));
        order.add(position("b1"), "b1");
        assert_eq!(order.ready, ["a1", "b1"]);
    }

    #[test]
    fn rejected_message_blocks_the_rest_of_its_group() {
        let mut order = order_of(&["a0", "a1", "b0", "b1"]);
        order.on_rejected(position("a0"));
        order.add(position("a2"), "a2");
        assert_eq!(order.blocked, ["a1", "a2"]);
    }

    #[test]
    fn message_that_is_never_published_blocks_only_later_ones() {
        let mut order = order_of(&["a0", "a1", "a3", "a4"]);
        order.on_sent(position("a0"));
        assert_eq!(order.ready, ["a0", "a1"]);
        assert_eq!(order.blocked, ["a3", "a4"]);
    }
}
