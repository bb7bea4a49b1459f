//! The work queue, with its dead-letter route, its numeric settings and the user's bindings.

use super::super::model::{Arg, Args, Exchange, PRIORITIES, Queue, QueueType};
use super::super::observed::BrokerFacts;
use super::super::spec::Mode;
use super::super::validate::{MAX_PRIORITY, Pipeline};
use super::{
    Builder, DEFAULT_DELIVERY_LIMIT, DesiredBinding, DesiredExchange, DesiredPolicy, DesiredQueue,
    QueuePurpose, new_queue, own_policy, policy_keys,
};
use crate::change_list::Stage;

/// How long a requeued message waits, in milliseconds.
const REQUEUE_DELAY: i64 = 1_000;

impl Builder<'_> {
    pub(super) fn source(&mut self) {
        let pipeline = self.pipeline;
        let source = &pipeline.spec.source;
        if source.ownership.uses_policy() {
            self.source_with_policy();
            return;
        }
        let mut queue = new_queue(source.queue.clone(), source.kind, source.group_size);
        queue.arguments.extend(self.priorities());
        if source.single_active_consumer {
            queue.arguments.insert("x-single-active-consumer".into(), true.into());
        }
        if source.kind == QueueType::Classic && source.is_limited() {
            queue.arguments.insert("x-overflow".into(), "reject-publish".into());
        }
        let way = self.dead_letter_way();
        queue.arguments.extend(way.into_iter().map(|(key, value)| (format!("x-{key}"), value)));
        self.apply_settings(Stage::Policy, "source", &mut queue, &self.source_numbers());
        self.queue(Stage::Source, QueuePurpose::Source, queue, 1);
    }

    /// Adds a work queue that its application may declare. Everything except its type and priorities is set by policy.
    fn source_with_policy(&mut self) {
        let source = &self.pipeline.spec.source;
        let mut arguments = Args::from([("x-queue-type".to_owned(), Arg::from(source.kind.as_str()))]);
        arguments.extend(self.priorities());
        let queue = Queue { name: source.queue.clone(), kind: source.kind, arguments };
        let mut definition = self.dead_letter_way();
        if source.kind == QueueType::Quorum || source.is_limited() {
            definition.insert("overflow".into(), "reject-publish".into());
        }
        definition.extend(policy_keys(&queue, &self.source_numbers()));
        let declared = source.ownership.declares();
        if declared {
            self.slow_requeues(&mut definition);
        }
        let mut policy = own_policy(self.pipeline, "source", &queue, definition);
        if declared {
            // If another user's policy overrode this one, dead letters would be lost.
            policy.priority = MAX_PRIORITY;
        }
        let name = queue.name.clone();
        self.desired.policies.push(DesiredPolicy { stage: Stage::Source, queue: name, policy });
        let role = QueuePurpose::Source;
        self.desired.queues.push(DesiredQueue { stage: Stage::Source, role, queue, declared, generation: 1 });
    }

    fn priorities(&self) -> Option<(String, Arg)> {
        self.pipeline.spec.source.max_priority.map(|highest| (PRIORITIES.to_owned(), highest.into()))
    }

    /// Delays the redelivery of mistakenly requeued messages by a second. Messages of a lost connection are still
    /// redelivered immediately.
    fn slow_requeues(&self, definition: &mut Args) {
        let is_native = matches!(self.pipeline.spec.mode, Mode::Native { .. });
        if self.pipeline.spec.source.kind == QueueType::Quorum && self.facts.has_delayed_retry() && !is_native
        {
            definition.insert("delayed-retry-type".into(), "returned".into());
            definition.insert("delayed-retry-min".into(), REQUEUE_DELAY.into());
        }
    }

    /// The work queue's dead-letter route, as policy keys.
    fn dead_letter_way(&self) -> Args {
        let mut way = Args::new();
        if self.pipeline.has_routing() {
            way.insert("dead-letter-exchange".into(), self.pipeline.names().head().as_str().into());
        } else {
            way.insert("dead-letter-exchange".into(), "".into());
            way.insert("dead-letter-routing-key".into(), self.pipeline.dlq.as_str().into());
        }
        if self.pipeline.spec.source.kind == QueueType::Quorum {
            way.insert("dead-letter-strategy".into(), "at-least-once".into());
        }
        way
    }

    fn source_numbers(&self) -> Vec<(&'static str, Option<i64>)> {
        let source = &self.pipeline.spec.source;
        let mut numbers = vec![
            ("max-length", source.max_length),
            ("max-length-bytes", source.max_length_bytes),
            ("message-ttl", source.message_ttl),
            ("consumer-timeout", source.consumer_timeout),
            ("delivery-limit", delivery_limit(self.pipeline, self.facts)),
        ];
        if let Mode::Native { min, max, .. } = self.pipeline.spec.mode {
            numbers.extend([("delayed-retry-min", Some(min)), ("delayed-retry-max", Some(max))]);
        }
        numbers
    }

    pub(super) fn user_side(&mut self) {
        let source = &self.pipeline.spec.source;
        if let Some(exchange) = &source.exchange {
            let exchange = Exchange {
                name: exchange.name.clone(),
                kind: exchange.kind.clone(),
                internal: false,
                arguments: Args::new(),
            };
            let wanted = DesiredExchange {
                stage: Stage::UserExchange,
                exchange,
                shared: true,
                closed: false,
                generation: 1,
            };
            self.desired.exchanges.push(wanted);
        }
        for wanted in &source.bindings {
            let binding = wanted.to_queue(&source.queue);
            self.desired.bindings.push(DesiredBinding { stage: Stage::UserBinding, binding, user: true });
        }
    }
}

/// The delivery limit to set on the work queue, or `None` where the broker's default is right.
///
/// From 4.3 on one count follows a message from queue to queue and is checked on
/// every requeue, so the limit must allow `limit` failures in each attempt and one per rejection. Before 4.3, the
/// count restarts each time the message enters the queue.
#[must_use]
pub fn delivery_limit(pipeline: &Pipeline, facts: &BrokerFacts) -> Option<i64> {
    let source = &pipeline.spec.source;
    if source.kind != QueueType::Quorum {
        return None;
    }
    let per_stay = source.delivery_limit.unwrap_or(DEFAULT_DELIVERY_LIMIT);
    let limit = match pipeline.spec.mode {
        Mode::Native { attempts, .. } => attempts,
        Mode::Broker if facts.counts_deliveries_across_queues() => {
            let tiers = i64::try_from(pipeline.tiers.len()).unwrap_or(i64::MAX);
            per_stay * (tiers + 1) + tiers
        }
        _ => per_stay,
    };
    (limit != DEFAULT_DELIVERY_LIMIT || !facts.limits_deliveries_by_default()).then_some(limit)
}
