//! The receipts of the messages that one reader hides. Pure: times count from any fixed moment.

use std::collections::HashMap;
use std::time::Duration;

use sha2::{Digest, Sha256};

/// How long a receive or a renewal hides a message.
pub(crate) const LEASE: Duration = Duration::from_secs(120);

/// SQS refuses to hide a message for longer than this after its receive.
pub(crate) const MAX_HOLD: Duration = Duration::from_secs(12 * 3_600);

/// Stands for the id of a message or of a group, in less memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct IdHash([u8; 16]);

impl IdHash {
    pub(crate) fn of(id: &str) -> Self {
        let digest = Sha256::digest(id);
        Self(std::array::from_fn(|index| digest[index]))
    }
}

struct Lease<R> {
    receipt: R,
    /// The receipts of receives that overlapped with that of `receipt`. Any of them may be the newest.
    concurrent: Vec<R>,
    asked_at: Duration,
    answered_at: Duration,
    /// The earliest possible end, because it counts from the start of a request.
    ends_at: Duration,
}

/// `R` is a receipt. An answer to a request changes a lease only if the request had its newest receipt.
pub(super) struct LeaseTable<R> {
    leases: HashMap<IdHash, Lease<R>>,
}

impl<R: Clone + PartialEq> LeaseTable<R> {
    pub(super) fn new() -> Self {
        Self { leases: HashMap::new() }
    }

    /// Returns false for a duplicate, whose receipt replaces the earlier one.
    pub(super) fn add(&mut self, id: IdHash, receipt: R, asked_at: Duration, now: Duration) -> bool {
        let earlier = self.leases.remove(&id);
        let is_new = earlier.is_none();
        let mut concurrent = Vec::new();
        if let Some(earlier) = earlier.filter(|earlier| asked_at < earlier.answered_at) {
            concurrent.extend(earlier.concurrent.into_iter().chain([earlier.receipt]));
        }
        self.leases
            .insert(id, Lease { receipt, concurrent, asked_at, answered_at: now, ends_at: asked_at + LEASE });
        is_new
    }

    pub(super) fn concurrent_receipts(&self, ids: &[IdHash]) -> Vec<R> {
        ids.iter().filter_map(|id| self.leases.get(id)).flat_map(|lease| lease.concurrent.clone()).collect()
    }

    pub(super) fn count(&self) -> u64 {
        self.leases.len() as u64
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = IdHash> {
        self.leases.keys().copied()
    }

    pub(super) fn receipt(&self, id: IdHash) -> Option<&R> {
        self.leases.get(&id).map(|lease| &lease.receipt)
    }

    pub(super) fn is_held_at(&self, id: IdHash, time: Duration) -> bool {
        self.leases.get(&id).is_some_and(|lease| time < lease.ends_at)
    }

    /// The leases in their second half, the most urgent first. A lapsed one may belong to another reader by now.
    pub(super) fn list_due(&self, now: Duration) -> Vec<IdHash> {
        let mut due = Vec::from_iter(self.leases.iter().filter(|(_, lease)| {
            let is_renewable = now < lease.ends_at && now + LEASE < lease.asked_at + MAX_HOLD;
            is_renewable && lease.ends_at <= now + LEASE / 2
        }));
        due.sort_unstable_by_key(|(_, lease)| lease.ends_at);
        due.into_iter().map(|(id, _)| *id).collect()
    }

    pub(super) fn on_renewed(&mut self, id: IdHash, receipt: &R, asked_at: Duration, now: Duration) {
        if let Some(lease) = self.find(id, receipt).filter(|lease| now < lease.ends_at) {
            lease.ends_at = asked_at + LEASE;
        }
    }

    pub(super) fn on_outdated(&mut self, id: IdHash, receipt: &R) {
        if let Some(lease) = self.find(id, receipt) {
            lease.ends_at = Duration::ZERO;
        }
    }

    /// SQS reports success for an outdated receipt too, so only a delete within the lease removes the message.
    pub(super) fn on_deleted(&mut self, id: IdHash, receipt: &R, now: Duration) {
        if self.find(id, receipt).is_some_and(|lease| now < lease.ends_at) {
            self.leases.remove(&id);
        }
    }

    fn find(&mut self, id: IdHash, receipt: &R) -> Option<&mut Lease<R>> {
        self.leases.get_mut(&id).filter(|lease| lease.receipt == *receipt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one_lease() -> (LeaseTable<&'static str>, IdHash) {
        let mut table = LeaseTable::new();
        let id = IdHash::of("one");
        assert!(table.add(id, "first", Duration::ZERO, Duration::ZERO));
        (table, id)
    }

    #[test]
    fn both_receipts_are_kept_if_their_order_is_unknown() {
        let (mut table, id) = one_lease();
        let at = Duration::from_secs;
        table.add(id, "second", at(1), at(3));
        table.add(id, "third", at(2), at(4));
        assert_eq!(table.concurrent_receipts(&[id]), ["second"]);
    }

    #[test]
    fn only_the_newest_receipt_of_a_duplicate_deletes_it() {
        let (mut table, id) = one_lease();
        assert!(!table.add(id, "second", Duration::ZERO, Duration::ZERO));
        table.on_deleted(id, &"first", Duration::ZERO);
        table.on_outdated(id, &"first");
        assert_eq!(table.receipt(id), Some(&"second"));
        table.on_deleted(id, &"second", Duration::ZERO);
        assert_eq!(table.count(), 0);
    }

    #[test]
    fn answers_after_the_end_of_a_lease_prove_nothing() {
        let (mut table, id) = one_lease();
        table.on_renewed(id, &"first", LEASE / 2, LEASE);
        table.on_deleted(id, &"first", LEASE);
        assert!(!table.is_held_at(id, LEASE));
        assert_eq!(table.count(), 1);
        assert_eq!(table.list_due(LEASE), []);
    }

    #[test]
    fn lease_is_renewed_in_its_second_half_for_up_to_twelve_hours() {
        let (mut table, id) = one_lease();
        assert_eq!(table.list_due(LEASE / 3), []);
        let mut now = LEASE / 2;
        while table.list_due(now) == [id] {
            table.on_renewed(id, &"first", now, now);
            now += LEASE / 2;
        }
        assert!(table.is_held_at(id, MAX_HOLD - LEASE));
        assert!(!table.is_held_at(id, MAX_HOLD));
    }
}
