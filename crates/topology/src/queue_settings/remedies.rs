//! How to change a setting of an existing queue. That depends on its source: an argument is immutable, an operator policy
//! overrides a policy, and a policy with a pattern also applies to other queues.
//!
//! Each remedy is an imperative clause.

use super::{DELIVERY_LIMIT, QueueSettings};
use crate::effective::{ambiguity, exact_name};
use crate::formatting::shell_word;
use crate::model::{ApplyTo, Arg, Policy, QueueType};
use crate::names::exact_pattern;
use crate::ownership::is_pipeline_policy;
use crate::remedy_command::RemedyCommand;

/// The remedy if no setting can make a queue readable. A shovel requeues nothing, so it uses only one delivery.
pub const SHOVEL_REMEDY: &str = "move the messages with a shovel to a queue without this setting, and read them \
    there (docs/reference/reading.md)";

/// The priority of a user policy that must yield to all policies that are written later.
const LOWEST_PRIORITY: i64 = -1_000;

/// The user policy that lifts the default delivery limit where no operator policy can be written.
#[derive(Clone, Debug)]
pub struct LiftingUserPolicy {
    pub policy: Policy,
    /// The policy that no longer applies to the queue afterwards. Its keys are copied.
    pub displaced: Option<String>,
}

impl QueueSettings<'_> {
    /// Where to change a key of `policy` for this queue alone.
    fn describe_place(&self, policy: &Policy) -> String {
        let is_operator_policy = self.operator.iter().any(|operator| std::ptr::eq(*operator, policy));
        let kind = if is_operator_policy { "operator policy" } else { "policy" };
        let name = &policy.name;
        if is_pipeline_policy(policy) {
            "the spec of the queue's pipeline".to_owned()
        } else if exact_name(&policy.pattern).is_some() {
            format!("the {kind} {name:?}")
        } else {
            format!(
                "a copy of the {kind} {name:?} that matches only {:?} and has a higher priority",
                self.name
            )
        }
    }

    /// How to raise the keys of which the lowest value applies. `None` if an argument has such a value.
    fn raising_remedy(&self, keys: &[&str]) -> Option<String> {
        let mut changes = Vec::new();
        for key in keys {
            let Some(lowest) = self.lowest(key).map(Arg::Int) else { continue };
            if self.argument(key) == Some(&lowest) {
                return None;
            }
            let limiting = self.policies().filter(|policy| policy.definition.get(*key) == Some(&lowest));
            changes.extend(limiting.map(|policy| format!("{key} in {}", self.describe_place(policy))));
        }
        (!changes.is_empty()).then(|| format!("raise {}", changes.join(" and ")))
    }

    /// How to set a key for which a policy overrides the argument.
    pub fn overriding_remedy(&self, key: &str, value: &str) -> String {
        let operator = self.operator.iter().find(|policy| policy.definition.contains_key(key));
        let place = match operator.or(self.user.first()) {
            Some(policy) => self.describe_place(policy),
            None => format!("a new policy for {:?}", self.name),
        };
        format!("set {key} to {value} in {place}")
    }

    /// How to raise the message TTL, if a policy can.
    pub fn ttl_remedy(&self) -> Option<String> {
        self.raising_remedy(&["message-ttl"])
    }

    /// How to raise the length limits, if a policy can.
    pub fn length_remedy(&self) -> Option<String> {
        self.raising_remedy(&["max-length", "max-length-bytes"])
    }

    /// How to keep a full queue from dropping messages, if a policy can. `reject-publish` is no remedy for a classic
    /// queue, which then drops new dead letters.
    pub fn overflow_remedy(&self) -> Option<String> {
        let can_reject = self.queue.kind == QueueType::Quorum && !self.rejects();
        let rejection = can_reject.then(|| self.overriding_remedy("overflow", "reject-publish"));
        self.length_remedy()
            .into_iter()
            .chain(rejection)
            .reduce(|first, second| format!("{first}, or {second}"))
    }

    /// The operator policy that lifts the delivery limit, or what to do instead. It applies in addition to the user
    /// policy.
    pub(crate) fn unlimited_policy(&self) -> Result<Policy, String> {
        let is_limit = |value: Option<&Arg>| value.and_then(|value| self.to_limit(value)).is_some();
        if is_limit(self.argument(DELIVERY_LIMIT)) {
            return Err(format!("no policy lifts its argument x-delivery-limit, so {SHOVEL_REMEDY}"));
        }
        match self.policies().find(|policy| is_limit(policy.definition.get(DELIVERY_LIMIT))) {
            limiting if !self.has_default_limit() => {
                let place = limiting.map_or("its policy".to_owned(), |policy| self.describe_place(policy));
                Err(format!("remove delivery-limit from {place}, or {SHOVEL_REMEDY}"))
            }
            Some(policy) if self.user.contains(&policy) => {
                Err(format!("set delivery-limit to -1 in {}, and keep it so", self.describe_place(policy)))
            }
            _ => Ok(self.unlimited_copy(self.operator.first().copied(), 0)),
        }
    }

    /// `None` if the limit is not the default, or if it is unknown which policy's keys must be copied.
    pub(crate) fn unlimited_user_policy(&self) -> Option<LiftingUserPolicy> {
        let displaced = self.user.first().copied();
        (self.delivery_limit().is_none() && ambiguity(&self.user).is_none()).then(|| LiftingUserPolicy {
            policy: self.unlimited_copy(displaced, LOWEST_PRIORITY),
            displaced: displaced.map(|policy| policy.name.clone()),
        })
    }

    /// Only one policy of each kind applies to a queue, so the new policy copies the keys of the displaced policy.
    fn unlimited_copy(&self, displaced: Option<&Policy>, default_priority: i64) -> Policy {
        let mut definition = displaced.map(|policy| policy.definition.clone()).unwrap_or_default();
        definition.insert(DELIVERY_LIMIT.to_owned(), Arg::Int(-1));
        Policy {
            name: format!("unlimited-{}", self.name),
            pattern: exact_pattern(self.name),
            apply_to: ApplyTo::QuorumQueues,
            priority: displaced.map_or(default_priority, |policy| policy.priority.saturating_add(1)),
            definition,
        }
    }

    /// How to lift the delivery limit, as the end of a sentence.
    pub fn delivery_limit_remedy(&self, vhost: &str) -> String {
        let Policy { name, pattern, priority, definition, .. } = match self.unlimited_policy() {
            Ok(policy) => policy,
            Err(instead) => return instead,
        };
        let [vhost, name, pattern, definition] =
            [vhost, &name, &pattern, &serde_json::json!(definition).to_string()].map(shell_word);
        let arguments = format!(
            "set_operator_policy -p {vhost} --apply-to quorum_queues --priority {priority} {name} {pattern} {definition}"
        );
        let command = RemedyCommand { arguments: &arguments };
        format!(
            "lift the limit permanently with --lift-delivery-limit when you run redrive inspect on this queue, or with: {command}"
        )
    }
}
