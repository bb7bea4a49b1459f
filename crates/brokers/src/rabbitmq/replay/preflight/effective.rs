//! The effective settings of a queue, from its arguments and policies.

use std::time::Duration;

use redrive_replay::plan::facts::{QueueFacts, QueueKind};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::QueueType;
use redrive_topology::observed::{Observed, ObservedQueue};
use redrive_topology::queue_settings::QueueSettings;

pub(super) fn policies(observed: &Observed) -> PolicyIndex {
    PolicyIndex::of(observed)
}

/// The facts of a queue, except those that need a request to the queue itself.
pub(super) fn queue(vhost: &str, name: &str, queue: &ObservedQueue, policies: &PolicyIndex) -> QueueFacts {
    let of = QueueSettings::new(name, queue, policies, None);
    let timeout = of.lowest("consumer-timeout").and_then(|millis| u64::try_from(millis).ok());
    QueueFacts {
        name: name.to_owned(),
        kind: match queue.kind {
            QueueType::Quorum => QueueKind::Quorum,
            QueueType::Classic => QueueKind::Classic,
            QueueType::Stream => QueueKind::Stream,
        },
        available: true,
        exclusive: queue.exclusive,
        single_active_consumer: of.has_single_active_consumer(),
        delivery_limit: of.delivery_limit().or((!of.may_have_default_delivery_limit()).then_some(-1)),
        delivery_limit_remedy: of.delivery_limit_remedy(vhost),
        consumers: None,
        ready: None,
        max_length: of.lowest("max-length"),
        max_length_bytes: of.lowest("max-length-bytes"),
        rejects: of.rejects(),
        message_ttl: of.lowest("message-ttl"),
        consumer_timeout: timeout.map(Duration::from_millis),
    }
}

#[cfg(test)]
mod tests {
    use redrive_topology::model::{ApplyTo, Arg, Args, Policy};
    use redrive_topology::observed::Totals;

    use super::*;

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
    fn lowest_delivery_limit_of_argument_and_policies_applies() {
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
    fn lowest_value_of_argument_and_policies_applies() {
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
