//! Finds the retry queues that an application has declared by their routes, and counts their messages.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_brokers::interface::{Broker, DiscoveredQueue};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::RetryPipeline;
use redrive_topology::routes::roles::RouteRole;
use tokio::time::Instant;

use super::{RetryCount, RetryCountError, needs_routes, retries_of_consumer, sum_depths};

const MAX_ROUTES_AGE: Duration = Duration::from_mins(1);

/// The retry queues that can hold the messages of some work queues.
#[derive(Clone, Debug, Default)]
pub(crate) struct ApplicationRetryQueues {
    pub(super) own: Vec<String>,
    /// These can also hold the messages of other work queues.
    shared: Vec<String>,
}

impl ApplicationRetryQueues {
    /// An empty list of work queues is unknown, here and in the routes, so it can mean any.
    pub(crate) fn find<'a>(
        work_queues: &[String],
        queues: impl Iterator<Item = &'a DiscoveredQueue>,
    ) -> Self {
        let mut found = Self::default();
        for queue in queues.filter(|queue| queue.routes.role == RouteRole::Retry) {
            let targets = &queue.routes.returns_to;
            let matches = targets.iter().filter(|name| work_queues.contains(name)).count();
            if matches > 0 && matches == targets.len() {
                found.own.push(queue.name.clone());
            } else if matches > 0 || targets.is_empty() || work_queues.is_empty() {
                found.shared.push(queue.name.clone());
            }
        }
        found
    }

    fn is_empty(&self) -> bool {
        self.own.is_empty() && self.shared.is_empty()
    }

    pub(crate) fn count(&self, depths: &BTreeMap<String, u64>) -> RetryCount {
        if self.is_empty() {
            return Err(RetryCountError::NoKnownQueue);
        }
        if sum_depths(&self.shared, depths)? > 0 {
            return Err(RetryCountError::SharedQueue);
        }
        sum_depths(&self.own, depths)
    }
}

/// For a dead-letter queue that a collector fills.
pub(crate) async fn count_consumer_retries(broker: &dyn Broker, dlq: &str) -> RetryCount {
    let consumer = broker.capabilities().kind.work_queue_of(dlq).ok_or(RetryCountError::NotCounted)?;
    retries_of_consumer(broker.count_messages("", &consumer).await.unwrap_or_default())
}

/// The last count for one DLQ.
#[derive(Clone, Debug)]
pub(crate) struct ApplicationRetries {
    routes_read: Option<Instant>,
    pub(super) queues: Option<ApplicationRetryQueues>,
    pub(crate) count: RetryCount,
}

impl Default for ApplicationRetries {
    fn default() -> Self {
        Self { routes_read: None, queues: None, count: Err(RetryCountError::NotCounted) }
    }
}

impl ApplicationRetries {
    /// Requests nothing if the pipeline defines the retries.
    pub(crate) async fn refresh(
        &mut self,
        broker: &dyn Broker,
        vhost: &str,
        dlq: &str,
        pipeline: Option<&RetryPipeline>,
    ) {
        if !pipeline.is_none_or(needs_routes) {
            return;
        }
        match broker.capabilities().kind {
            BrokerKind::Sqs => {
                self.count = Err(RetryCountError::InWorkQueue);
                return;
            }
            BrokerKind::Nats => {
                self.count = count_consumer_retries(broker, dlq).await;
                return;
            }
            BrokerKind::RabbitMq | BrokerKind::Kafka => {}
        }
        if self.routes_read.is_none_or(|time| time.elapsed() >= MAX_ROUTES_AGE) {
            self.queues = broker.discover(vhost).await.ok().and_then(|queues| {
                let work_queues = match pipeline {
                    Some(pipeline) => std::slice::from_ref(&pipeline.spec.source.queue.name),
                    None => queues.iter().find(|queue| queue.name == dlq)?.routes.work_queues.as_slice(),
                };
                Some(ApplicationRetryQueues::find(work_queues, queues.iter()))
            });
            self.routes_read = Some(Instant::now());
        }
        self.count = match &self.queues {
            None => Err(RetryCountError::NotCounted),
            Some(queues) if queues.is_empty() => Err(RetryCountError::NoKnownQueue),
            Some(queues) => {
                let names = queues.own.iter().chain(&queues.shared).cloned().collect();
                queues.count(&broker.count_named_queues(vhost, names).await.unwrap_or_default())
            }
        };
    }
}
