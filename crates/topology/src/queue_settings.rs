//! The settings that a queue gets from its arguments, its policy and its operator policy together.

mod remedies;

pub use self::remedies::{LiftingUserPolicy, SHOVEL_REMEDY};
use super::effective::{PolicyIndex, Subject, top_priority};
use super::model::{Arg, Policy, QueueType};
use super::observed::{BrokerFacts, ObservedQueue};

const DELIVERY_LIMIT: &str = "delivery-limit";

/// The arguments and policies that may set a queue's keys. The broker applies any one of several policies with the same
/// priority, so each method assumes the worst case.
pub struct QueueSettings<'a> {
    name: &'a str,
    queue: &'a ObservedQueue,
    user: Vec<&'a Policy>,
    operator: Vec<&'a Policy>,
    /// Policies with unsupported keys, which an old broker may apply anyway.
    unsupported: Vec<&'a Policy>,
    /// `None` stands for any version from 4.0 on.
    broker: Option<&'a BrokerFacts>,
}

impl<'a> QueueSettings<'a> {
    pub fn new(
        name: &'a str,
        queue: &'a ObservedQueue,
        policies: &'a PolicyIndex,
        broker: Option<&'a BrokerFacts>,
    ) -> Self {
        let subject = Subject::Queue(queue.kind);
        let user = top_priority(policies.user(name, subject));
        let operator = top_priority(policies.operator(name, subject));
        Self { name, queue, user, operator, unsupported: policies.unsupported(name, subject), broker }
    }

    pub fn policies(&self) -> impl Iterator<Item = &'a Policy> {
        self.user.iter().chain(&self.operator).chain(&self.unsupported).copied()
    }

    fn argument(&self, key: &str) -> Option<&'a Arg> {
        self.queue.arguments.get(&format!("x-{key}"))
    }

    fn values(&self, key: &str) -> impl Iterator<Item = &'a Arg> {
        self.argument(key)
            .into_iter()
            .chain(self.policies().filter_map(move |policy| policy.definition.get(key)))
    }

    /// The lowest number, which is the one that the broker applies.
    pub fn lowest(&self, key: &str) -> Option<i64> {
        self.values(key)
            .filter_map(|value| if let Arg::Int(number) = value { Some(*number) } else { None })
            .min()
    }

    /// The policies that may determine a key's value. A `None` entry means that the argument may determine it.
    fn deciding_policies(&self, key: &str) -> Vec<Option<&'a Policy>> {
        let with_key = |policy: &&'a Policy| policy.definition.contains_key(key).then_some(*policy);
        let choices = |tied: &[&'a Policy]| -> Vec<_> {
            tied.iter().map(with_key).chain(tied.is_empty().then_some(None)).collect()
        };
        let user = choices(&self.user);
        choices(&self.operator)
            .iter()
            .flat_map(|operator| user.iter().map(|user| operator.or(*user)))
            .chain(self.unsupported.iter().map(with_key))
            .collect()
    }

    pub fn has_single_active_consumer(&self) -> bool {
        self.argument("single-active-consumer") == Some(&Arg::Bool(true))
    }

    /// Whether a full queue refuses messages. Quorum queues follow the policy, classic queues the argument (POL-18).
    pub fn rejects(&self) -> bool {
        let argument = self.argument("overflow");
        let policies = self.deciding_policies("overflow").into_iter();
        policies.map(|policy| policy?.definition.get("overflow")).all(|policy| match self.queue.kind {
            // With `reject-publish-dlx` it drops the oldest messages (`rabbit_quorum_queue:overflow/3`).
            QueueType::Quorum => {
                self.broker.is_none_or(BrokerFacts::has_quorum_overflow)
                    && policy.or(argument) == Some(&"reject-publish".into())
            }
            _ => matches!(argument.or(policy), Some(Arg::Str(text)) if text.starts_with("reject-publish")),
        })
    }

    /// Whether a full classic queue dead-letters a copy of each message that it refuses.
    pub fn dead_letters_refused(&self) -> bool {
        self.queue.kind == QueueType::Classic
            && self.values("overflow").any(|value| *value == "reject-publish-dlx".into())
    }

    /// Whether it keeps a dead letter until another queue has confirmed it. The argument takes precedence.
    pub fn dead_letters_at_least_once(&self) -> bool {
        const STRATEGY: &str = "dead-letter-strategy";
        let is_set = |policy: Option<&Policy>| {
            let by_policy = policy.and_then(|policy| policy.definition.get(STRATEGY));
            self.argument(STRATEGY).or(by_policy) == Some(&"at-least-once".into())
        };
        self.queue.kind == QueueType::Quorum
            && self.rejects()
            && self.deciding_policies(STRATEGY).into_iter().all(is_set)
    }

    /// The policy or argument that delays the messages of a closed channel. These count as failed deliveries, so the
    /// type `returned` does not delay them (`rabbit_fifo:should_delay0/4`).
    pub(crate) fn requeue_delay(&self) -> Option<String> {
        const TYPE: &str = "delayed-retry-type";
        let can_delay =
            self.queue.kind == QueueType::Quorum && self.broker.is_none_or(BrokerFacts::can_delay_requeues);
        self.lowest("delayed-retry-min").filter(|_| can_delay)?;
        self.deciding_policies(TYPE).into_iter().find_map(|policy| {
            let value = policy.map_or(self.argument(TYPE), |policy| policy.definition.get(TYPE))?;
            let source =
                policy.map_or(format!("its argument x-{TYPE}"), |one| format!("the policy {:?}", one.name));
            (!matches!(value, Arg::Str(text) if text == "disabled" || text == "returned")).then_some(source)
        })
    }

    fn has_default_limit(&self) -> bool {
        self.broker.is_none_or(BrokerFacts::limits_deliveries_by_default)
    }

    /// The limit that a value sets, or `None` if it lifts the limit.
    pub fn to_limit(&self, value: &Arg) -> Option<i64> {
        match value {
            Arg::Int(limit) if *limit >= 0 => Some(*limit),
            Arg::Int(_) if self.has_default_limit() => None,
            _ => Some(0),
        }
    }

    /// The lowest delivery limit of arguments and policies. A limit in either overrides -1 in the other.
    pub fn delivery_limit(&self) -> Option<i64> {
        self.values(DELIVERY_LIMIT).filter_map(|value| self.to_limit(value)).min()
    }

    pub fn may_have_default_delivery_limit(&self) -> bool {
        self.has_default_limit()
            && self.argument(DELIVERY_LIMIT).is_none()
            && self.deciding_policies(DELIVERY_LIMIT).contains(&None)
    }
}
