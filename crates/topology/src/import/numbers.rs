//! Limits and times, from a queue's arguments or from a policy of Redrive.

use super::super::desired::DEFAULT_DELIVERY_LIMIT;
use super::super::model::{Arg, Args, PRIORITIES, Policy, QueueType};
use super::super::observed::{BrokerFacts, ObservedQueue};
use super::super::spec::{Mode, SettingsSpec, SourceSpec};

/// The arguments and policy that hold a queue's numeric settings.
#[derive(Clone, Copy, Debug)]
pub(super) struct SettingsPlace<'a> {
    arguments: Option<&'a Args>,
    policy: Option<&'a Policy>,
    /// The policy whose keys were merged into Redrive's policy.
    merged: Option<&'a Policy>,
}

impl<'a> SettingsPlace<'a> {
    pub(super) fn new(queue: Option<&'a ObservedQueue>, policy: Option<&'a Policy>) -> Self {
        Self { arguments: queue.map(|queue| &queue.arguments), policy, merged: None }
    }

    /// Omits the keys that the other policy sets as well.
    pub(super) fn without(self, other: Option<&'a Policy>) -> Self {
        Self { merged: other, ..self }
    }

    /// The value of a policy key, or else of the corresponding `x-` argument.
    pub(super) fn get(&self, key: &str) -> Option<i64> {
        let by_policy = self.policy.and_then(|policy| policy.definition.get(key));
        let value = by_policy.or_else(|| self.arguments?.get(&format!("x-{key}")))?;
        let is_merged = self.merged.and_then(|other| other.definition.get(key)) == Some(value);
        integer(value).filter(|_| !is_merged)
    }
}

pub(super) fn integer(value: &Arg) -> Option<i64> {
    match value {
        Arg::Int(number) => Some(*number),
        _ => None,
    }
}

/// The value of a string argument.
pub(super) fn text<'a>(arguments: &'a Args, key: &str) -> Option<&'a str> {
    match arguments.get(key) {
        Some(Arg::Str(text)) => Some(text),
        _ => None,
    }
}

/// The initial group size of a queue.
pub(super) fn group_size(queue: &ObservedQueue) -> Option<i64> {
    queue.arguments.get("x-quorum-initial-group-size").and_then(integer)
}

/// The highest priority of a classic queue.
pub(super) fn max_priority(queue: &ObservedQueue) -> Option<i64> {
    let highest = queue.arguments.get(PRIORITIES).and_then(integer);
    highest.filter(|highest| queue.kind == QueueType::Classic && *highest > 0)
}

/// A queue's `x-message-ttl` argument.
pub(super) fn ttl(queue: &ObservedQueue) -> Option<i64> {
    queue.arguments.get("x-message-ttl").and_then(integer)
}

/// Fills in a work queue's numeric settings, except for its delivery limit.
pub(super) fn read_source(source: &mut SourceSpec, numbers: &SettingsPlace<'_>) {
    source.max_length = numbers.get("max-length");
    source.max_length_bytes = numbers.get("max-length-bytes");
    source.message_ttl = numbers.get("message-ttl");
    source.consumer_timeout = numbers.get("consumer-timeout");
}

/// The per-attempt delivery limit that results in this limit on the work queue; `None` if the default does.
pub(super) fn delivery_limit(
    kind: QueueType,
    mode: Mode,
    tiers: usize,
    facts: &BrokerFacts,
    on_the_queue: Option<i64>,
) -> Option<i64> {
    let limit = on_the_queue.unwrap_or(DEFAULT_DELIVERY_LIMIT);
    let tiers = i64::try_from(tiers).unwrap_or(i64::MAX - 1);
    let per_stay = match mode {
        _ if kind != QueueType::Quorum => return None,
        Mode::Native { .. } => return None,
        Mode::Broker if facts.counts_deliveries_across_queues() => {
            ((limit - tiers) % (tiers + 1) == 0).then_some((limit - tiers) / (tiers + 1))?
        }
        _ => limit,
    };
    (per_stay != DEFAULT_DELIVERY_LIMIT && per_stay > 0).then_some(per_stay)
}

/// Where numeric settings are stored, if there are any: in Redrive's policies, or in the arguments.
pub(super) fn settings(policies: &[Option<&Policy>], queues: &[Option<&ObservedQueue>]) -> SettingsSpec {
    const TUNABLE: [&str; 6] = [
        "x-max-length",
        "x-max-length-bytes",
        "x-message-ttl",
        "x-consumer-timeout",
        "x-delayed-retry-min",
        "x-delivery-limit",
    ];
    if let Some(policy) = policies.iter().flatten().next() {
        return SettingsSpec::Policy { priority: policy.priority };
    }
    // Only positive values count: a DLQ always has the delivery limit -1.
    let in_arguments = |queue: &ObservedQueue| {
        TUNABLE.iter().any(|key| queue.arguments.get(*key).and_then(integer).is_some_and(|number| number > 0))
    };
    if queues.iter().flatten().any(|queue| in_arguments(queue)) {
        return SettingsSpec::Arguments;
    }
    SettingsSpec::Policy { priority: 10 }
}
