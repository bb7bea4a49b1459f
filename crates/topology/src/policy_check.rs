//! Policies of other users that would lose or misroute messages.
//!
//! Only one user policy applies to a queue, and one operator policy in addition, so
//! another user's wildcard policy can break a pipeline's guarantees. Redrive refuses to
//! write while such a policy applies, and reports one that appears later.

use super::desired::{DEFAULT_DELIVERY_LIMIT, Desired, DesiredQueue, QueuePurpose};
use super::effective::{PolicyIndex, Subject, top_priority};
use super::model::{Arg, Args, Policy, QueueType};
use super::observed::Observed;
use super::ownership::is_policy_of;
use super::spec::Identity;

/// A key of a foreign policy that must not apply to one of the pipeline's queues.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnsafePolicyKey {
    /// The policy's name.
    pub policy: String,
    /// Whether it is an operator policy.
    pub operator: bool,
    /// The key.
    pub key: String,
    /// Its value, as text.
    pub value: String,
    /// Its harmful effect.
    pub effect: &'static str,
}

impl UnsafePolicyKey {
    /// Whether it is a length limit that loses no message of this queue. A full quorum queue refuses a dead letter,
    /// and a quorum queue that dead-letters keeps the message until there is room.
    #[must_use]
    pub fn is_backpressure(&self, queue: &DesiredQueue, desired: &Desired, observed: &Observed) -> bool {
        let is_quorum = |wanted: &DesiredQueue| wanted.queue.kind == QueueType::Quorum;
        let dead_letters =
            |wanted: &&DesiredQueue| matches!(wanted.role, QueuePurpose::Source | QueuePurpose::Retry { .. });
        // An earlier generation of a queue may still pass messages on.
        let was_classic = |source: &DesiredQueue| {
            let name = &source.queue.name;
            let retries = format!("{}.retry.", source.queue.name);
            let mut existing =
                observed.queues.range(name.clone()..).take_while(|(other, _)| other.starts_with(name));
            existing.any(|(other, found)| {
                (other == name || other.starts_with(&retries)) && found.kind != QueueType::Quorum
            })
        };
        matches!(self.key.as_str(), "max-length" | "max-length-bytes")
            && is_quorum(queue)
            && desired.queues.iter().filter(dead_letters).all(is_quorum)
            && !desired.queues.iter().filter(|wanted| wanted.role == QueuePurpose::Source).any(was_classic)
    }
}

impl std::fmt::Display for UnsafePolicyKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = if self.operator { "operator policy" } else { "policy" };
        write!(
            f,
            "{kind} {:?} sets {}: {}, which {}; narrow its pattern or remove the key",
            self.policy, self.key, self.value, self.effect
        )
    }
}

/// The unsafe keys of foreign policies that would apply to a queue. `ours` is Redrive's desired policy for it.
///
/// An auxiliary queue has none: samples may be dropped, and each replay checks the queue of its originals.
#[must_use]
pub fn dangers(
    owner: &Identity,
    queue: &DesiredQueue,
    ours: Option<&Policy>,
    index: &PolicyIndex,
) -> Vec<UnsafePolicyKey> {
    if queue.role.is_auxiliary() {
        return Vec::new();
    }
    let subject = Subject::Queue(queue.queue.kind);
    let name = &queue.queue.name;
    let foreign = index.user(name, subject).into_iter().filter(|policy| !is_policy_of(owner, policy));
    let beats_ours = |policy: &&Policy| ours.is_none_or(|ours| policy.priority >= ours.priority);
    let user = top_priority(foreign).into_iter().filter(beats_ours).map(|policy| (policy, false));
    let operator = top_priority(index.operator(name, subject)).into_iter().map(|policy| (policy, true));
    let wanted = WantedPolicy::new(queue, ours);
    user.chain(operator).flat_map(|(policy, operator)| wanted.dangers_of(policy, operator)).collect()
}

/// Finds a policy that sets an alternate exchange. An exchange that has none must not get one: dead letters that it
/// can't route must stay in their queue.
#[must_use]
pub fn alternate_by_policy(exchange: &str, index: &PolicyIndex) -> Option<UnsafePolicyKey> {
    let policies = top_priority(index.user(exchange, Subject::Exchange));
    let alternate = |policy: &'_ Policy| policy.definition.get("alternate-exchange").cloned();
    let (policy, value) = policies.into_iter().find_map(|policy| Some((policy, alternate(policy)?)))?;
    Some(UnsafePolicyKey {
        policy: policy.name.clone(),
        operator: false,
        key: "alternate-exchange".to_owned(),
        value: value.to_string(),
        effect: "would route messages elsewhere instead of holding them",
    })
}

/// Keys of an overridden policy that Redrive's policy does not set and that lose no messages.
#[must_use]
pub fn harmless_keys(queue: &DesiredQueue, ours: &Policy, hidden: &Policy) -> Vec<(String, Arg)> {
    let dangers = unmergeable(queue, hidden);
    let is_harmless =
        |key: &String| !ours.definition.contains_key(key) && !dangers.iter().any(|danger| danger.key == *key);
    let keys = hidden.definition.iter().filter(|(key, _)| is_harmless(key));
    keys.map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// Keys of a work queue's own policy that can't be merged into Redrive's policy.
#[must_use]
pub fn unmergeable(source: &DesiredQueue, policy: &Policy) -> Vec<UnsafePolicyKey> {
    let its_own = ["message-ttl", "max-length", "max-length-bytes"];
    let mut dangers = WantedPolicy::new(source, None).dangers_of(policy, false);
    dangers.retain(|danger| !its_own.contains(&danger.key.as_str()));
    dangers
}

struct WantedPolicy<'a> {
    queue: &'a DesiredQueue,
    ours: Option<&'a Policy>,
}

impl<'a> WantedPolicy<'a> {
    fn new(queue: &'a DesiredQueue, ours: Option<&'a Policy>) -> Self {
        Self { queue, ours }
    }

    fn dangers_of(&self, policy: &Policy, operator: bool) -> Vec<UnsafePolicyKey> {
        let definition = &policy.definition;
        definition
            .iter()
            .filter_map(|(key, value)| {
                let effect = self.effect_of(key, value)?;
                Some(UnsafePolicyKey {
                    policy: policy.name.clone(),
                    operator,
                    key: key.clone(),
                    value: value.to_string(),
                    effect,
                })
            })
            .collect()
    }

    fn effect_of(&self, key: &str, value: &Arg) -> Option<&'static str> {
        let external = self.queue.needs_policy();
        match key {
            "expires" => Some("deletes the queue with its messages"),
            "message-ttl" => self.lowers(key, value).then_some("expires messages too early"),
            "max-length" | "max-length-bytes" => {
                self.lowers(key, value).then_some("drops or refuses messages")
            }
            "dead-letter-routing-key" => Some("sends dead letters elsewhere"),
            "dead-letter-exchange" if external || self.ends_the_line() => {
                Some("sends dead letters elsewhere")
            }
            // A Managed work queue has this key as an argument, which overrides the policy.
            "dead-letter-strategy" if external => (*value != Arg::from("at-least-once"))
                .then_some("loses dead letters that can't be delivered immediately"),
            "overflow" if self.queue.queue.kind == QueueType::Quorum => {
                (*value != Arg::from("reject-publish")).then_some("switches at-least-once dead-lettering off")
            }
            "delivery-limit" if self.queue.role != QueuePurpose::Source => {
                matches!(value, Arg::Int(limit) if *limit >= 0)
                    .then_some("drops messages that were read and returned too often")
            }
            // The application's limit applies to an External work queue for which Redrive sets none.
            "delivery-limit" => self
                .cuts_attempts(value)
                .then_some("treats failing messages as poison before all their retries are used"),
            _ => None,
        }
    }

    /// Whether a delivery limit of the work queue is below Redrive's, or below the broker's default if Redrive relies
    /// on that. An External work queue for which Redrive sets no limit keeps its own.
    fn cuts_attempts(&self, value: &Arg) -> bool {
        let ours = by_argument(&self.queue.queue.arguments, "delivery-limit")
            .or_else(|| self.ours.and_then(|policy| number(policy.definition.get("delivery-limit"))));
        if ours.is_none() && !self.queue.declared {
            return false;
        }
        matches!(value, Arg::Int(limit) if (0..ours.unwrap_or(DEFAULT_DELIVERY_LIMIT)).contains(limit))
    }

    fn ends_the_line(&self) -> bool {
        matches!(
            self.queue.role,
            QueuePurpose::DeadLetter | QueuePurpose::Quarantine(_) | QueuePurpose::ParkingLot
        )
    }

    /// Whether a foreign limit is below Redrive's, or is set where Redrive sets none. The
    /// broker applies the lowest of argument, policy and operator policy.
    fn lowers(&self, key: &str, value: &Arg) -> bool {
        let ours = [
            by_argument(&self.queue.queue.arguments, key),
            self.ours.and_then(|policy| number(policy.definition.get(key))),
        ];
        let Some(lowest) = ours.into_iter().flatten().min() else { return true };
        number(Some(value)).is_none_or(|value| value < lowest)
    }
}

fn by_argument(arguments: &Args, key: &str) -> Option<i64> {
    number(arguments.get(&format!("x-{key}")))
}

fn number(value: Option<&Arg>) -> Option<i64> {
    match value {
        Some(Arg::Int(value)) => Some(*value),
        _ => None,
    }
}
