//! Observes a queue for `topology::read_safety`.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use lapin::Connection;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::observed::Observed;
use redrive_topology::read_safety::{
    ReadFacts, ReadVhost, ReaderOptions, RefusalBasis, ReportedQueue, read_refusals,
};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::ReplayedQueue;
use crate::interface::BrokerError;
use crate::rabbitmq::refusal::bounded;
use crate::rabbitmq::{Management, ObjectNames, Overview, amqp};

const COLUMNS: &str = "?columns=type,messages,message_bytes,delivery_limit,effective_policy_definition";

/// How long a check waits for statistics that reflect a new queue or policy. Queues emit them every five seconds.
const STATISTICS_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The broker collects a queue's count and its size separately, each every five seconds.
const SIZE_DELAY: Duration = Duration::from_secs(6);

/// The highest delivery count that a reader has seen. Clones share it.
#[derive(Clone, Default)]
pub(super) struct HighestDeliveryCount(Arc<AtomicI64>);

impl HighestDeliveryCount {
    pub(super) fn record(&self, message: &Message) {
        // On a first delivery the header is the publisher's.
        let header = message.properties.header("x-delivery-count").filter(|_| message.redelivered);
        self.0.fetch_max(
            header.and_then(HeaderValue::as_count).unwrap_or_default().cast_signed(),
            Ordering::Relaxed,
        );
    }

    pub(super) fn get(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl Management {
    /// The facts that decide whether a queue may be read, and the objects that they were derived from. `None` for a
    /// missing queue.
    ///
    /// If the queue drops messages above a size, this waits until the statistics cover the messages that it has now.
    /// The size can lag behind the count, so `needs_exact_size` always waits for one more collection.
    pub async fn read_facts(
        &self,
        overview: &Overview,
        ReplayedQueue { endpoint, vhost, queue, .. }: &ReplayedQueue,
        connection: &Connection,
        needs_exact_size: bool,
    ) -> Result<Option<(ReadFacts, Observed)>, BrokerError> {
        let until = Instant::now() + STATISTICS_TIMEOUT;
        let mut fewest = i64::MAX;
        let mut was_counted = None;
        loop {
            let mut found = self.reported_read_facts(overview, vhost, queue).await?;
            let Some((facts, observed)) = &mut found else { return Ok(None) };
            let can_count = !facts.is_exclusive && !observed.unavailable.contains(queue);
            if facts.max_bytes.and(facts.bytes).is_none() || !can_count {
                return Ok(found);
            }
            let ready =
                amqp::ready_count(connection, endpoint, vhost, queue).await?.unwrap_or_default().into();
            fewest = fewest.min(ready);
            facts.extrapolate_to(ready);
            let is_counted = facts.sized_messages >= fewest && facts.bytes.is_some();
            let is_sized = was_counted.unwrap_or(!needs_exact_size && (ready == 0 || facts.bytes != Some(0)));
            if (is_counted && is_sized) || Instant::now() >= until {
                return Ok(found);
            }
            was_counted = Some(is_counted);
            let delay = if is_counted { SIZE_DELAY } else { POLL_INTERVAL };
            tracing::info!(?delay, "waiting for the current size of the queue");
            sleep(delay).await;
        }
    }

    async fn reported_read_facts(
        &self,
        overview: &Overview,
        vhost: &str,
        queue: &str,
    ) -> Result<Option<(ReadFacts, Observed)>, BrokerError> {
        let until = Instant::now() + STATISTICS_TIMEOUT;
        loop {
            let found = self.read_facts_once(overview, vhost, queue).await?;
            // A periodic reader needs the most statistics.
            let reader = ReaderOptions { allows_unknown: true, is_periodic: true };
            let refusals = found.as_ref().map(|(facts, _)| read_refusals(facts, reader)).unwrap_or_default();
            let is_final = refusals.iter().all(|one| one.basis == RefusalBasis::Settings);
            if is_final || overview.statistics_disabled || Instant::now() >= until {
                return Ok(found);
            }
            tracing::info!(delay = ?POLL_INTERVAL, "waiting for current statistics of the queue");
            sleep(POLL_INTERVAL).await;
        }
    }

    /// The facts for a caller without an AMQP connection. The size can be some seconds old.
    pub async fn current_read_facts(
        &self,
        vhost: &str,
        queue: &str,
    ) -> Result<Option<ReadFacts>, BrokerError> {
        Ok(self.reported_read_facts(&self.overview().await?, vhost, queue).await?.map(|(facts, _)| facts))
    }

    async fn read_facts_once(
        &self,
        overview: &Overview,
        name: &str,
        queue: &str,
    ) -> Result<Option<(ReadFacts, Observed)>, BrokerError> {
        let names = ObjectNames { queues: [queue.to_owned()].into(), ..ObjectNames::default() };
        let observed = self.read_objects(name, &names).await?;
        let Some(columns) = self.queue_columns(name, queue, COLUMNS).await? else { return Ok(None) };
        let reported = to_reported_queue(overview, &columns);
        let policies = PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref())
            .for_broker(&overview.facts);
        let vhost = ReadVhost { name, broker: &overview.facts, observed: &observed, policies: &policies };
        let mut facts = vhost.facts(queue, &reported);
        let limit = facts.as_ref().and_then(|facts| facts.delivery_limit.as_ref());
        if limit.is_some_and(|limit| vhost.depends_on_senders(limit.deliveries)) {
            facts = ReadVhost { observed: &self.snapshot(name).await?, ..vhost }.facts(queue, &reported);
        }
        Ok(facts.map(|facts| (facts, observed)))
    }
}

fn to_reported_queue(overview: &Overview, columns: &Value) -> ReportedQueue {
    let definition = columns["effective_policy_definition"].as_object().into_iter().flatten();
    ReportedQueue {
        other_product: overview.other_product().map(str::to_owned),
        queue_type: columns["type"].as_str().map(bounded),
        messages: columns["messages"].as_i64().unwrap_or_default(),
        bytes: columns["message_bytes"].as_i64(),
        // A queue without a limit reports "unlimited". Without statistics the broker only repeats the settings.
        delivery_limit: columns["delivery_limit"].as_i64().filter(|_| !overview.statistics_disabled),
        definition: definition.map(|(key, value)| (key.clone(), value.clone().into())).collect(),
    }
}
