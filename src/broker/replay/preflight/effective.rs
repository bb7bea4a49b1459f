//! What arguments and policies make of a queue together.

use std::time::Duration;

use crate::replay::plan::facts::{QueueFacts, QueueKind};
use crate::topology::effective::{PolicyIndex, Subject, top_priority};
use crate::topology::model::{Arg, Policy, QueueType};
use crate::topology::names::{exact_pattern, shell_word};
use crate::topology::observed::{Observed, ObservedQueue};

/// The policies of what was observed.
pub(super) fn policies(observed: &Observed) -> PolicyIndex {
    PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref())
}

/// The facts of a queue, except those that need a request to the queue itself.
pub(super) fn queue(vhost: &str, name: &str, queue: &ObservedQueue, policies: &PolicyIndex) -> QueueFacts {
    let of = Sources::new(name, queue, policies);
    let flag = |key: &str| queue.arguments.get(key) == Some(&Arg::Bool(true));
    let timeout = of.least("consumer-timeout").and_then(|millis| u64::try_from(millis).ok());
    QueueFacts {
        name: name.to_owned(),
        kind: match queue.kind {
            QueueType::Quorum => QueueKind::Quorum,
            QueueType::Classic => QueueKind::Classic,
            QueueType::Stream => QueueKind::Stream,
        },
        available: true,
        exclusive: queue.exclusive,
        single_active_consumer: flag("x-single-active-consumer"),
        delivery_limit: of.delivery_limit(),
        delivery_limit_remedy: of.delivery_limit_remedy(vhost, name),
        consumers: None,
        ready: None,
        max_length: of.least("max-length"),
        max_length_bytes: of.least("max-length-bytes"),
        rejects: of.rejects(),
        message_ttl: of.least("message-ttl"),
        consumer_timeout: timeout.map(Duration::from_millis),
    }
}

/// The places that may set a key: the queue's argument, its policy, its operator policy.
struct Sources<'a> {
    queue: &'a ObservedQueue,
    /// Those of which the broker may apply any.
    user: Vec<&'a Policy>,
    operator: Vec<&'a Policy>,
}

impl<'a> Sources<'a> {
    fn new(name: &str, queue: &'a ObservedQueue, policies: &'a PolicyIndex) -> Self {
        let subject = Subject::Queue(queue.kind);
        Self {
            queue,
            user: top_priority(policies.user(name, subject)),
            operator: top_priority(policies.operator(name, subject)),
        }
    }

    /// The values of a key, the argument first.
    fn all(&self, key: &str) -> impl Iterator<Item = &'a Arg> {
        let argument = self.queue.arguments.get(&format!("x-{key}"));
        let policies = self.user.iter().chain(&self.operator);
        argument.into_iter().chain(policies.filter_map(move |policy| policy.definition.get(key)))
    }

    fn numbers(&self, key: &str) -> impl Iterator<Item = i64> {
        self.all(key).filter_map(|value| match value {
            Arg::Int(number) => Some(*number),
            _ => None,
        })
    }

    /// Of several numbers the least applies.
    fn least(&self, key: &str) -> Option<i64> {
        self.numbers(key).min()
    }

    /// Whether a full queue refuses messages, whichever policy the broker applies. Quorum queues follow the
    /// policy, classic queues the argument (POL-18).
    fn rejects(&self) -> bool {
        let argument = self.queue.arguments.get("x-overflow");
        let (user, operator) = (choices(&self.user, "overflow"), choices(&self.operator, "overflow"));
        let mut by_policy = operator.iter().flat_map(|operator| user.iter().map(|user| operator.or(*user)));
        by_policy.all(|policy| match self.queue.kind {
            // With `reject-publish-dlx` it drops the oldest messages (`rabbit_quorum_queue:overflow/3`).
            QueueType::Quorum => policy.or(argument) == Some(&"reject-publish".into()),
            _ => matches!(argument.or(policy), Some(Arg::Str(text)) if text.starts_with("reject-publish")),
        })
    }

    /// Whether the queue has the key, whichever policy the broker applies.
    fn is_certain(&self, key: &str) -> bool {
        self.queue.arguments.contains_key(&format!("x-{key}"))
            || [&self.user, &self.operator].into_iter().any(|tied| !choices(tied, key).contains(&None))
    }

    /// How an administrator lifts the delivery limit. An operator policy applies in addition to the user policy, but
    /// overrides other operator policies, so that it copies their keys.
    fn delivery_limit_remedy(&self, vhost: &str, name: &str) -> String {
        let is_limit = |value: Option<&Arg>| matches!(value, Some(Arg::Int(limit)) if *limit >= 0);
        if is_limit(self.queue.arguments.get("x-delivery-limit")) {
            return "no policy lifts its argument x-delivery-limit, so move the messages with a shovel to a queue without it".to_owned();
        }
        if let Some(policy) =
            self.user.iter().find(|policy| is_limit(policy.definition.get("delivery-limit")))
        {
            return format!(
                "set delivery-limit to -1 for this queue in the policy {:?}, and keep it so",
                policy.name
            );
        }
        let overridden = self.operator.first();
        let mut definition = overridden.map(|policy| policy.definition.clone()).unwrap_or_default();
        definition.insert("delivery-limit".to_owned(), Arg::Int(-1));
        let priority = overridden.map_or(0, |policy| policy.priority.saturating_add(1));
        let words = [
            vhost,
            &format!("unlimited-{name}"),
            &exact_pattern(name),
            &serde_json::json!(definition).to_string(),
        ];
        let [vhost, policy, pattern, definition] = words.map(shell_word);
        format!(
            "lift the limit permanently with: rabbitmqctl set_operator_policy -p {vhost} --apply-to quorum_queues --priority \
             {priority} {policy} {pattern} {definition}"
        )
    }

    /// Of several limits the least applies. A policy's limit beats an argument's -1 (seen on
    /// both series); a limit counts here wherever it is set, since any doubt must forbid reading.
    fn delivery_limit(&self) -> Option<i64> {
        let limits: Vec<i64> = self.numbers("delivery-limit").collect();
        let limited = limits.iter().copied().filter(|limit| *limit >= 0).min();
        limited.or_else(|| limits.into_iter().max().filter(|_| self.is_certain("delivery-limit")))
    }
}

/// The values that a key can get from policies of the same priority.
fn choices<'a>(tied: &[&'a Policy], key: &str) -> Vec<Option<&'a Arg>> {
    if tied.is_empty() { vec![None] } else { tied.iter().map(|policy| policy.definition.get(key)).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::model::{ApplyTo, Args};
    use crate::topology::observed::Totals;

    fn observed(arguments: Args) -> ObservedQueue {
        ObservedQueue {
            kind: QueueType::Quorum,
            durable: true,
            auto_delete: false,
            exclusive: false,
            arguments,
            totals: Totals::default(),
        }
    }

    fn args<const N: usize>(pairs: [(&str, Arg); N]) -> Args {
        pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }

    fn policy(definition: Args) -> Policy {
        let apply_to = ApplyTo::Queues;
        Policy { name: "p".into(), pattern: "^q$".into(), apply_to, priority: 1, definition }
    }

    fn facts(arguments: Args, user: Option<Args>, operator: Option<Args>) -> QueueFacts {
        let user: Vec<Policy> = user.map(policy).into_iter().collect();
        let operator: Vec<Policy> = operator.map(policy).into_iter().collect();
        queue("/", "q", &observed(arguments), &PolicyIndex::new(&user, Some(&operator)))
    }

    #[test]
    fn a_delivery_limit_anywhere_is_a_limit() {
        let limit = |number: i64| args([("delivery-limit", number.into())]);
        let argument = |number: i64| args([("x-delivery-limit", number.into())]);
        let none = Args::new;
        let cases = [
            (facts(none(), None, None), None),
            (facts(argument(-1), None, None), Some(-1)),
            (facts(none(), Some(limit(-1)), None), Some(-1)),
            (facts(argument(-1), Some(limit(2)), None), Some(2)),
            (facts(argument(5), Some(limit(-1)), None), Some(5)),
            (facts(argument(-1), Some(limit(-1)), Some(limit(7))), Some(7)),
            (facts(argument(5), Some(limit(3)), None), Some(3)),
        ];
        for (facts, expected) in cases {
            assert_eq!(facts.delivery_limit, expected);
        }
    }

    #[test]
    fn a_safe_value_counts_only_if_all_tied_policies_have_it() {
        let safe = policy(args([("delivery-limit", (-1).into()), ("overflow", "reject-publish".into())]));
        let beside = |other: Policy| {
            let policies = PolicyIndex::new(&[safe.clone(), Policy { name: "z".into(), ..other }], None);
            let found = queue("/", "q", &observed(Args::new()), &policies);
            (found.delivery_limit, found.rejects)
        };
        assert_eq!(beside(safe.clone()), (Some(-1), true));
        assert_eq!(beside(policy(args([("max-length", 7.into())]))), (None, false));
    }

    #[test]
    fn overflow_follows_the_policy_of_a_quorum_queue_and_the_argument_of_a_classic_one() {
        for (argument, by_policy) in [("drop-head", "reject-publish"), ("reject-publish", "drop-head")] {
            let policies = PolicyIndex::new(&[policy(args([("overflow", by_policy.into())]))], None);
            for (kind, deciding) in [(QueueType::Quorum, by_policy), (QueueType::Classic, argument)] {
                let found = ObservedQueue { kind, ..observed(args([("x-overflow", argument.into())])) };
                assert_eq!(
                    queue("/", "q", &found, &policies).rejects,
                    deciding == "reject-publish",
                    "{kind}"
                );
            }
        }
        assert!(!facts(args([("x-overflow", "reject-publish-dlx".into())]), None, None).rejects);
    }

    #[test]
    fn the_least_number_applies() {
        let found = facts(
            args([("x-max-length", 9.into())]),
            Some(args([("max-length", 7.into()), ("message-ttl", 5.into())])),
            Some(args([("max-length", 8.into()), ("consumer-timeout", 60_000.into())])),
        );
        assert_eq!((found.max_length, found.message_ttl), (Some(7), Some(5)));
        assert_eq!(found.consumer_timeout, Some(Duration::from_secs(60)));
        let single = facts(args([("x-single-active-consumer", true.into())]), None, None);
        assert!(single.single_active_consumer && !single.rejects);
    }
}
