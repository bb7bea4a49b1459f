//! The runtime state of queues: their consumers, and messages that they hold back internally.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::model::{Arg, Args};
use serde::de::MapAccess;

use super::lenient::{Row, Scalar, take, take_table};
use super::management::Management;
use super::totals_list::TOTALS;
use super::wire::QueueRow;
use crate::interface::BrokerError;

/// Consumers come with the statistics, up to 5 s late.
const CONSUMERS: &str = "?columns=queue.name,channel_details.user";
/// Also up to 5 s late. The field is missing until the queue has statistics.
const COUNTS: &str = "?columns=name,consumers";
/// Only the statistics report delayed retries, up to 10 s late.
const DELAYED: &str = "?columns=name,messages_delayed";

/// The consumers of the queues of a vhost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VhostConsumers {
    /// The consumers' user names for each queue that has consumers. A name is empty if the broker does not report it
    /// yet. The set is empty if Redrive's user may not see the connections of other users.
    pub users: BTreeMap<String, BTreeSet<String>>,
    /// The number of consumers of each of these queues; `None` if the broker keeps no statistics.
    pub counts: Option<BTreeMap<String, u64>>,
}

impl Management {
    /// The consumers of each queue of a vhost. Empty if the broker keeps no statistics.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing vhost, and connection errors.
    pub async fn consumers(&self, vhost: &str) -> Result<VhostConsumers, BrokerError> {
        let mut users = BTreeMap::new();
        let mut counts = BTreeMap::new();
        if !self.whoami().await?.sees_connections() {
            let mut is_told = false;
            let add = |row: CountRow| {
                is_told |= row.consumers.is_some();
                let count = row.consumers.and_then(|count| u64::try_from(count).ok());
                if let Some((name, count)) = row.name.zip(count.filter(|count| *count > 0)) {
                    users.insert(name.clone(), BTreeSet::new());
                    counts.insert(name, count);
                }
            };
            self.list("queues", COUNTS, vhost, add).await?;
            return Ok(VhostConsumers { users, counts: is_told.then_some(counts) });
        }
        let add = |row: ConsumerRow| {
            if let Some(queue) = text(row.queue.as_ref(), "name") {
                *counts.entry(queue.clone()).or_default() += 1;
                let user = text(row.channel.as_ref(), "user").unwrap_or_default();
                users.entry(queue).or_insert_with(BTreeSet::new).insert(user);
            }
        };
        match self.list("consumers", CONSUMERS, vhost, add).await {
            Ok(()) => Ok(VhostConsumers { users, counts: Some(counts) }),
            // Without statistics the broker refuses the request.
            Err(BrokerError::Refused { .. }) => Ok(VhostConsumers::default()),
            Err(error) => Err(error),
        }
    }

    /// How many consumers each of these queues has. Empty if the broker keeps no statistics.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn consumer_counts(
        &self,
        vhost: &str,
        queues: &BTreeSet<String>,
    ) -> Result<BTreeMap<String, u64>, BrokerError> {
        let count = |row: CountRow| row.name.zip(u64::try_from(row.consumers?).ok());
        Ok(self.each("queues", COUNTS, vhost, queues, count).await?.into_iter().collect())
    }

    /// How many messages of each queue are neither ready nor delivered, if the broker reports it:
    /// dead letters that wait for their next queue, and delayed retries.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing vhost, and connection errors.
    pub async fn waiting(&self, vhost: &str) -> Result<BTreeMap<String, i64>, BrokerError> {
        let mut waiting = BTreeMap::new();
        let add = |row: QueueRow| {
            let count = row.totals().waiting();
            waiting.extend(row.name.zip(count));
        };
        self.list("queues", TOTALS, vhost, add).await?;
        Ok(waiting)
    }

    /// How many messages of each queue are in delayed retry, if the broker reports it.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing vhost, and connection errors.
    pub async fn delayed(&self, vhost: &str) -> Result<BTreeMap<String, i64>, BrokerError> {
        let mut delayed = BTreeMap::new();
        self.list("queues", DELAYED, vhost, |row: QueueRow| delayed.extend(row.name.zip(row.delayed)))
            .await?;
        Ok(delayed)
    }
}

/// The consumers of a queue of `/api/queues`.
#[derive(Default)]
struct CountRow {
    name: Option<String>,
    consumers: Option<i64>,
}

impl Row for CountRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "name" => take(&mut self.name, map, Scalar::text),
            "consumers" => take(&mut self.consumers, map, Scalar::int),
            _ => Ok(false),
        }
    }
}

/// A consumer of `/api/consumers`.
#[derive(Default)]
struct ConsumerRow {
    queue: Option<Args>,
    channel: Option<Args>,
}

impl Row for ConsumerRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "queue" => take_table(&mut self.queue, map),
            // The broker reports none for AMQP 1.0.
            "channel_details" => take_table(&mut self.channel, map),
            _ => Ok(false),
        }
    }
}

fn text(table: Option<&Args>, key: &str) -> Option<String> {
    match table?.get(key) {
        Some(Arg::Str(text)) => Some(text.clone()),
        _ => None,
    }
}
