//! The plan for the groups of a FIFO queue. It has a cut-off, and a stored list of its groups.

use redrive_replay::plan::hash;
use redrive_replay::plan::messages::PlannedMessages;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::ReplayPlan;
use super::stored_finding::MAX_FINDING;
use crate::conditions::cut;

impl ReplayPlan {
    /// Binds the plan and its hash to its groups and its time.
    pub fn bind_to_groups(&mut self, list: &PlannedMessages, names: &str) {
        let names = cut(names, MAX_FINDING / 2);
        let digest = list.digest();
        let made = self.made.0;
        self.hash = hash::with_messages(&self.hash, &format!("{digest} {made}"));
        self.cut_off = Some(self.made.clone());
        let message = format!(
            "the plan covers these message groups ({} in all), each in its order and up to the cut-off, {made}: {names}. Their digest is {digest}",
            list.count()
        );
        self.add_findings([Finding::info(FindingCode::MessageGroups, message)]);
        self.stored_facts.get_or_insert_default().groups_digest = Some(digest);
    }

    pub fn moves_groups(&self) -> bool {
        self.facts().groups_digest.is_some()
    }

    /// Whether a worker needs the list of the plan's messages or groups.
    pub fn has_stored_list(&self) -> bool {
        self.stored_digest().is_some()
    }

    pub fn stored_digest(&self) -> Option<String> {
        match &self.exact {
            Some(exact) => Some(exact.digest.clone()),
            None => self.facts().groups_digest.clone(),
        }
    }

    /// Whether `matching` is only a lower bound.
    pub fn has_unseen_messages(&self) -> bool {
        self.finding(FindingCode::UnseenMessages).is_some()
    }

    /// The number of messages that an approval or a budget must allow, before any limit.
    pub fn max_messages(&self) -> i64 {
        if self.has_unseen_messages() { self.in_queue } else { self.movable() }
    }

    /// The matching messages that can move.
    pub fn movable(&self) -> i64 {
        (self.matching - self.staying.unwrap_or_default()).max(0)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use serde_json::json;

    use super::*;

    fn bound(group: u8, second: u8) -> ReplayPlan {
        let made = format!("2026-11-29T22:00:0{second}Z");
        let plan = json!({"hash": "h", "made": made, "inSource": 9, "matching": 2, "routeCount": 1, "collidingIds": 0});
        let mut plan: ReplayPlan = serde_json::from_value(plan).unwrap();
        plan.bind_to_groups(&PlannedMessages::from_bytes(&[group; 8]), &"long ".repeat(MAX_FINDING));
        plan
    }

    #[test]
    fn approval_covers_the_groups_and_the_cut_off() {
        assert_eq!(bound(1, 0).hash, bound(1, 0).hash);
        assert_ne!(bound(1, 0).hash, bound(2, 0).hash);
        assert_ne!(bound(1, 0).hash, bound(1, 1).hash);
    }

    #[test]
    fn digest_fits_into_the_status_despite_long_names() {
        let plan = bound(1, 0);
        assert_eq!(plan.stored_digest().unwrap(), PlannedMessages::from_bytes(&[1; 8]).digest());
        assert!(plan.findings[0].message.ends_with(&plan.stored_digest().unwrap()));
    }
}
