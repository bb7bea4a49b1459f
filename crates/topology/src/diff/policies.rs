//! Policies: the pipeline's own, and foreign ones that override them or are dangerous.

use std::collections::BTreeMap;

use super::super::desired::{Desired, DesiredPolicy, DesiredQueue};
use super::super::effective::{Subject, ambiguity, top_priority};
use super::super::model::{Destination, ObjectKey, Policy};
use super::super::ownership::{RecordState, is_policy_of};
use super::super::policy_check::{self, UnsafePolicyKey};
use super::super::upgrades::{overridden, writable};
use super::{ComparisonInput, DiffBuilder};
use crate::change_list::{Blocked, BlockedBy, Stage, Step};

/// Raises a policy on which dead letters depend above all others, and copies the overridden one's harmless keys.
pub(super) fn raise_priority(context: &ComparisonInput<'_>, desired: &mut Desired) {
    for queue in desired.queues.iter().filter(|queue| queue.is_shared()) {
        let other = overridden(context, queue);
        let ours = desired.policies.iter_mut().find(|policy| policy.queue == queue.queue.name);
        let (Some(other), Some(DesiredPolicy { policy, .. })) = (other, ours) else { continue };
        policy.priority = policy.priority.max(other.priority.saturating_add(1));
        let harmless = policy_check::harmless_keys(queue, policy, other);
        policy.definition.extend(harmless);
    }
}

impl DiffBuilder<'_> {
    fn block_by_policy(&mut self, policy: &str, by: BlockedBy, object: String, why: String) {
        let blocked = Blocked { by, object, why };
        self.blocking_policies.insert(blocked.clone(), policy.to_owned());
        self.change_list.blocked.push(blocked);
    }

    pub(super) fn check_policies(&mut self, desired: &Desired) {
        let owner = &self.context.pipeline.identity;
        // A policy is reported once, however many queues it matches.
        let mut queues: BTreeMap<UnsafePolicyKey, Vec<&str>> = BTreeMap::new();
        for queue in &desired.queues {
            let ours = desired.policy_of(&queue.queue.name);
            let dangers = policy_check::dangers(owner, queue, ours, self.context.policies);
            for danger in dangers
                .into_iter()
                .filter(|danger| !danger.is_backpressure(queue, desired, self.context.observed))
            {
                queues.entry(danger).or_default().push(&queue.queue.name);
                if queue.declared {
                    self.avoid_if_new(Destination::Queue(queue.queue.name.clone()));
                }
            }
        }
        let mut exchanges: BTreeMap<UnsafePolicyKey, Vec<&str>> = BTreeMap::new();
        let without_alternate = desired
            .exchanges
            .iter()
            .filter(|exchange| exchange.closed && exchange.exchange.arguments.is_empty());
        for exchange in without_alternate {
            let name = &exchange.exchange.name;
            if let Some(danger) = policy_check::alternate_by_policy(name, self.context.policies) {
                exchanges.entry(danger).or_default().push(name);
            }
        }
        for (kind, met) in [("queue", queues), ("exchange", exchanges)] {
            for (danger, names) in met {
                let objects = all_of(kind, names);
                self.block_by_policy(&danger.policy, BlockedBy::PolicyShadowed, objects, danger.to_string());
            }
        }
    }

    pub(super) fn policies(&mut self, desired: &Desired) {
        for wanted in &desired.policies {
            let Some(queue) = desired.queues.iter().find(|queue| queue.queue.name == wanted.queue) else {
                continue;
            };
            let Some(policy) = self.policy_to_write(wanted, queue) else { continue };
            self.record(ObjectKey::Policy(policy.name.clone()), RecordState::Created, 1);
            let policy = writable(policy, self.context.facts);
            let found = self.context.policies.named(&policy.name);
            if found.is_none_or(|found| writable(found.clone(), self.context.facts) != policy) {
                // A queue that does not exist yet can't lose messages, so its policy is written early.
                let is_new = queue.declared && !self.context.observed.queues.contains_key(&wanted.queue);
                let stage = if is_new { Stage::Policy } else { wanted.stage };
                self.change_list.push(stage, Step::SetPolicy(policy));
            }
        }
    }

    /// The pipeline's policy with the keys that it must take over, or `None` if it would not apply.
    fn policy_to_write(&mut self, wanted: &DesiredPolicy, queue: &DesiredQueue) -> Option<Policy> {
        let policy = wanted.policy.clone();
        let external = !queue.declared;
        if queue.needs_policy() && !self.is_usable(&Destination::Queue(wanted.queue.clone())) {
            return None;
        }
        let owner = &self.context.pipeline.identity;
        let matching = self.context.policies.user(&wanted.queue, Subject::Queue(queue.queue.kind));
        let tied = top_priority(matching.into_iter().filter(|other| !is_policy_of(owner, other)));
        let Some(other) = tied.first() else {
            return Some(policy);
        };
        if other.priority >= policy.priority {
            let by = if external { BlockedBy::PolicyConflict } else { BlockedBy::PolicyShadowed };
            let keys: Vec<&str> = other.definition.keys().map(String::as_str).collect();
            let lost = if queue.needs_policy() { ", so that rejected messages are lost" } else { "" };
            let why = format!(
                "policy {:?} with {} has priority {} and overrides Redrive's policy{lost}: write settings.policy.priority above {}",
                other.name,
                keys.join(", "),
                other.priority,
                other.priority
            );
            self.block_by_policy(&other.name, by, format!("queue {}", wanted.queue), why);
            // The pipeline's policy must already exist when the other one is deleted.
            return (!external).then_some(policy);
        }
        if external {
            let Some(why) = ambiguity(&tied) else { return self.merged(policy, queue, other) };
            self.block(BlockedBy::PolicyConflict, format!("queue {}", wanted.queue), why);
            return None;
        }
        let ours = policy.definition.get("dead-letter-exchange");
        let leads_elsewhere = |other: &&Policy| {
            other.definition.get("dead-letter-exchange").is_some_and(|way| ours != Some(way))
        };
        if queue.is_shared()
            && let Some(other) = tied.into_iter().find(leads_elsewhere)
        {
            let why = format!(
                "policy {:?} routes its dead letters elsewhere, which Redrive's policy overrides: remove that key from it, or the policy",
                other.name
            );
            let object = format!("queue {}", wanted.queue);
            self.block_by_policy(&other.name, BlockedBy::PolicyConflict, object, why);
        }
        Some(policy)
    }

    /// Merges in the keys of the External work queue's own policy, which Redrive's policy overrides.
    fn merged(&mut self, mut policy: Policy, queue: &DesiredQueue, other: &Policy) -> Option<Policy> {
        let object = format!("queue {}", queue.queue.name);
        if !self.context.pipeline.spec.merge_policy {
            let keys: Vec<&str> = other.definition.keys().map(String::as_str).collect();
            let why = format!(
                "has the policy {:?} with {}, which Redrive's policy would override: set mergePolicy: true",
                other.name,
                keys.join(", ")
            );
            self.block_by_policy(&other.name, BlockedBy::PolicyConflict, object, why);
            return None;
        }
        let ours = |key: &str| policy.definition.get(key);
        let differing =
            other.definition.iter().filter(|(key, value)| ours(key).is_some_and(|ours| ours != *value));
        let dead_letters = differing.clone().any(|(key, _)| key.starts_with("dead-letter-"));
        let differing: Vec<String> = differing.map(|(key, value)| format!("{key} to {value}")).collect();
        let dangers = policy_check::unmergeable(queue, other).into_iter();
        let mut whys: Vec<String> =
            dangers.filter(|danger| ours(&danger.key).is_none()).map(|danger| danger.to_string()).collect();
        if let Some(keys) = (!differing.is_empty()).then(|| differing.join(", ")) {
            let move_from = if dead_letters {
                // If only these keys were removed, the queue would drop its dead letters until Redrive's policy is
                // written.
                format!(
                    "stop the consumers, change the pattern of {:?} so that it does not match the queue, and start \
                     them once the pipeline is Ready",
                    other.name
                )
            } else if differing.len() == 1 {
                "remove that key from it".to_owned()
            } else {
                "remove these keys from it".to_owned()
            };
            let why =
                format!("policy {:?} sets {keys}, and Redrive's policy must differ: {move_from}", other.name);
            whys.insert(0, why);
        }
        if whys.is_empty() {
            policy.definition.extend(other.definition.clone());
            return Some(policy);
        }
        let why = whys.join("; ");
        self.block_by_policy(&other.name, BlockedBy::PolicyConflict, object, why);
        None
    }
}

/// `queue a`, or `queues a, b, c and 4 more`.
fn all_of(kind: &str, mut names: Vec<&str>) -> String {
    const NAMED: usize = 3;
    names.sort_unstable();
    if let [only] = names.as_slice() {
        return format!("{kind} {only}");
    }
    let more = names.len().saturating_sub(NAMED);
    names.truncate(NAMED);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    format!("{kind}s {}{more}", names.join(", "))
}
