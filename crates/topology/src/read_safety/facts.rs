//! Collects the facts that decide whether a queue may be read.

use super::known::{QUEUE_TYPES, is_known_key};
use super::{DeliveryLimit, MIN_DELIVERY_LIMIT, ReadFacts, RequeueDelay, UNREACHABLE_DELIVERY_LIMIT};
use crate::desired::DEFAULT_DELIVERY_LIMIT;
use crate::effective::PolicyIndex;
use crate::model::{Arg, Args, QueueType};
use crate::observed::{BrokerFacts, Observed, ObservedQueue};
use crate::queue_settings::QueueSettings;
use crate::routes::senders::dead_letter_senders;

/// The fields that the management API returns only for a single queue. Its statistics are some seconds old.
#[derive(Clone, Debug, Default)]
pub struct ReportedQueue {
    /// The broker's product, unless it is RabbitMQ.
    pub other_product: Option<String>,
    pub queue_type: Option<String>,
    pub messages: i64,
    pub bytes: Option<i64>,
    /// The limit in the state of a quorum queue, which a policy may have failed to change.
    pub delivery_limit: Option<i64>,
    /// The keys of its policy and its operator policy.
    pub definition: Args,
}

/// A vhost whose queues are to be read.
#[derive(Clone, Copy)]
pub struct ReadVhost<'a> {
    pub name: &'a str,
    pub broker: &'a BrokerFacts,
    pub observed: &'a Observed,
    pub policies: &'a PolicyIndex,
}

impl<'a> ReadVhost<'a> {
    /// The facts of a queue, if it exists.
    pub fn facts(&self, name: &'a str, reported: &ReportedQueue) -> Option<ReadFacts> {
        let queue = self.observed.queues.get(name)?;
        let settings = self.settings(name, queue);
        let other_type = reported.queue_type.as_deref().filter(|kind| !QUEUE_TYPES.contains(kind));
        let mut unknown = self.unknown_settings(queue, &settings, reported);
        unknown.extend(other_type.map(|kind| format!("the queue type {kind:?}")));
        let facts = ReadFacts { name: name.to_owned(), unknown, ..ReadFacts::default() };
        if queue.kind == QueueType::Stream && other_type.is_none() {
            return Some(ReadFacts { is_stream: true, ..facts });
        }
        // Other products apply a delivery limit to their ordinary queues too.
        let counts_deliveries = queue.kind != QueueType::Classic || reported.other_product.is_some();
        let limit = delivery_limit(queue, &settings).filter(|_| counts_deliveries);
        let by_policy = reported.definition.get("delivery-limit").and_then(|value| settings.to_limit(value));
        let drops_head = !settings.rejects();
        Some(ReadFacts {
            is_auto_delete: queue.auto_delete,
            is_exclusive: queue.exclusive,
            has_single_active_consumer: settings.has_single_active_consumer(),
            requeue_delay: settings.requeue_delay().map(|source| RequeueDelay {
                source,
                remedy: settings.overriding_remedy("delayed-retry-type", "disabled"),
            }),
            delivery_limit: limit.map(|deliveries| DeliveryLimit {
                deliveries,
                is_default: Some(deliveries) != settings.delivery_limit(),
                exhausting_sender: self.exhausting_sender(name, deliveries),
                remedy: settings.delivery_limit_remedy(self.name),
                lifting_policy: settings.unlimited_policy().ok().filter(|_| queue.kind == QueueType::Quorum),
                lifting_user_policy: settings.unlimited_user_policy(),
            }),
            reported_delivery_limit: reported.delivery_limit.or(by_policy).filter(|_| counts_deliveries),
            max_length: settings.lowest("max-length").filter(|_| drops_head),
            max_bytes: settings.lowest("max-length-bytes").filter(|_| drops_head),
            overflow_remedy: settings.overflow_remedy(),
            requeues_in_place: !counts_deliveries && !queue.arguments.contains_key("x-max-priority"),
            messages: queue.totals.ready.unwrap_or_default(),
            bytes: reported.bytes,
            sized_messages: reported.messages,
            ..facts
        })
    }

    /// Whether the facts of a queue with this limit depend on the other queues of the vhost.
    pub fn depends_on_senders(&self, limit: i64) -> bool {
        self.broker.counts_deliveries_across_queues()
            && (MIN_DELIVERY_LIMIT..UNREACHABLE_DELIVERY_LIMIT).contains(&limit)
    }

    fn settings(&self, name: &'a str, queue: &'a ObservedQueue) -> QueueSettings<'a> {
        QueueSettings::new(name, queue, self.policies, Some(self.broker))
    }

    /// A queue whose dead letters can arrive, directly or through other queues, with more than half of `limit` used.
    fn exhausting_sender(&self, name: &'a str, limit: i64) -> Option<String> {
        let mut found = Vec::from_iter(self.depends_on_senders(limit).then_some(name));
        let mut next = 0;
        while let Some(&receiver) = found.get(next) {
            for (sender, queue) in dead_letter_senders(receiver, self.observed, self.policies) {
                if found.contains(&sender) {
                    continue;
                }
                let own = delivery_limit(queue, &self.settings(sender, queue));
                if queue.kind != QueueType::Quorum || own.is_none_or(|own| own > limit / 2) {
                    return Some(sender.to_owned());
                }
                found.push(sender);
            }
            next += 1;
        }
        None
    }

    fn unknown_settings(
        &self,
        queue: &ObservedQueue,
        settings: &QueueSettings<'_>,
        reported: &ReportedQueue,
    ) -> Vec<String> {
        let (major, minor, patch) = self.broker.version;
        let mut unknown = Vec::from_iter(match &reported.other_product {
            Some(product) => Some(format!("the product {product:?}")),
            None => (!self.broker.has_known_reads()).then(|| format!("RabbitMQ {major}.{minor}.{patch}")),
        });
        let is_unknown = |(key, _): &(&String, &Arg)| !is_known_key(key);
        for policy in settings.policies() {
            let keys = policy.definition.iter().filter(is_unknown);
            unknown.extend(keys.map(|(key, _)| format!("the key {key:?} of the policy {:?}", policy.name)));
        }
        if self.observed.operator_policies.is_none() {
            let keys = reported.definition.iter().filter(is_unknown);
            unknown.extend(keys.map(|(key, _)| format!("the policy key {key:?}")));
        }
        // The known versions ignore all other arguments, and applications use them as labels.
        if self.broker.may_have_new_arguments() {
            let keys = queue.arguments.keys().filter_map(|key| key.strip_prefix("x-"));
            unknown.extend(
                keys.filter(|key| !is_known_key(key))
                    .map(|key| format!("the argument {:?}", format!("x-{key}"))),
            );
        }
        unknown
    }
}

fn delivery_limit(queue: &ObservedQueue, settings: &QueueSettings<'_>) -> Option<i64> {
    let has_default = queue.kind == QueueType::Quorum && settings.may_have_default_delivery_limit();
    settings.delivery_limit().into_iter().chain(has_default.then_some(DEFAULT_DELIVERY_LIMIT)).min()
}
