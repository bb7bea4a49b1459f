//! The consumers of a work queue, as the broker reports them every 5 s.

use std::collections::BTreeMap;

use redrive_topology::consumers::{Consumer, QueueCounts};
use redrive_topology::model::{Arg, Args};
use serde::de::MapAccess;
use serde_json::Value;

use super::amqp::PassiveDeclaration;
use super::http::{CallDescription, ManagementCall};
use super::lenient::{Row, Scalar, take, take_table};
use super::management::Management;
use super::path;
use crate::interface::{BrokerError, ClientActivity};

const COUNTS: &str = "?columns=name,messages,messages_unacknowledged,messages_delayed,messages_ready_returned,message_stats.deliver,message_stats.redeliver,message_stats.ack,message_stats.deliver_no_ack";
const TRAFFIC: &str = "?columns=name,messages,messages_unacknowledged,message_stats.deliver,message_stats.get,message_stats.ack,message_stats.publish_details";
const CONSUMERS: &str = "?columns=consumer_details";

impl Management {
    /// The counts of each queue of a vhost. Deliveries are 0 if the broker keeps no statistics.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing vhost, and connection errors.
    pub async fn queue_counts(&self, vhost: &str) -> Result<BTreeMap<String, QueueCounts>, BrokerError> {
        let mut counts = BTreeMap::new();
        let add = |row: CountsRow| counts.extend(row.into_counts());
        self.list("queues", COUNTS, vhost, add).await?;
        Ok(counts)
    }

    /// The counts of one queue; `None` if it does not exist.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn counts_of(&self, vhost: &str, queue: &str) -> Result<Option<QueueCounts>, BrokerError> {
        let found =
            self.each("queues", COUNTS, vhost, &[queue.to_owned()].into(), CountsRow::into_counts).await?;
        Ok(found.into_iter().next().map(|(_, counts)| counts))
    }

    /// The counters of a queue, with one request. Deliveries without acknowledgement don't count, because their result
    /// is unknown.
    pub async fn client_activity(&self, vhost: &str, queue: &str) -> Result<ClientActivity, BrokerError> {
        let row = self.queue_columns(vhost, queue, TRAFFIC).await?.unwrap_or_default();
        let statistics = &row["message_stats"];
        let count = |name: &str| statistics[name].as_u64().unwrap_or_default();
        let held = row["messages_unacknowledged"].as_u64().unwrap_or_default();
        Ok(ClientActivity {
            ready: row["messages"].as_u64().unwrap_or_default().saturating_sub(held),
            held,
            delivered: count("deliver") + count("get"),
            acknowledged: count("ack"),
            published_per_second: statistics["publish_details"]["rate"].as_f64().unwrap_or_default(),
        })
    }

    /// The consumers of one queue; `None` if it does not exist. Any user who may read the queue may list them.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn consumers_of(&self, vhost: &str, queue: &str) -> Result<Option<Vec<Consumer>>, BrokerError> {
        let Some(answer) = self.queue_columns(vhost, queue, CONSUMERS).await? else { return Ok(None) };
        let rows = answer.get("consumer_details").and_then(Value::as_array);
        Ok(Some(rows.into_iter().flatten().map(consumer).collect()))
    }

    /// The size of all bodies in a queue, if it exists and the broker keeps statistics.
    pub async fn message_bytes(&self, vhost: &str, queue: &str) -> Result<Option<i64>, BrokerError> {
        let answer = self.queue_columns(vhost, queue, "?columns=message_bytes").await?;
        Ok(answer.and_then(|answer| answer.get("message_bytes")?.as_i64()))
    }

    pub(super) async fn queue_columns(
        &self,
        vhost: &str,
        queue: &str,
        columns: &'static str,
    ) -> Result<Option<Value>, BrokerError> {
        let about = CallDescription::new("read", format!("queue {queue:?}"), vhost);
        let call = ManagementCall::get(path::api(&["queues", vhost, queue])?, columns, about);
        match self.send(call, &[]).await {
            Err(BrokerError::NotFound { .. }) => Ok(None),
            answer => answer?.json().await.map(Some),
        }
    }

    /// The counts of a passive declaration, for a user without a permission on the queue; `None` if it does not exist,
    /// or the statistics lack it. They are some seconds old.
    pub async fn listed_counts(
        &self,
        vhost: &str,
        queue: &str,
    ) -> Result<Option<PassiveDeclaration>, BrokerError> {
        let (totals, consumers) =
            futures::try_join!(self.queue_totals(vhost, queue), self.consumers_of(vhost, queue))?;
        let ready = totals.and_then(|totals| totals.totals.ready);
        Ok(ready.zip(consumers).map(|(ready, consumers)| PassiveDeclaration {
            ready: u32::try_from(ready).unwrap_or(u32::MAX),
            consumers: u32::try_from(consumers.len()).unwrap_or(u32::MAX),
        }))
    }
}

fn consumer(row: &Value) -> Consumer {
    let text = |pointer: &str| row.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();
    Consumer {
        id: format!("{} {}", text("/channel_details/name"), text("/consumer_tag")),
        user: text("/channel_details/user"),
        acknowledges: row.get("ack_required").and_then(Value::as_bool).unwrap_or(true),
        prefetch: row.get("prefetch_count").and_then(Value::as_i64).unwrap_or_default(),
        // An AMQP 1.0 consumer has no channel name, and its tag is the link's number. A new AMQP 0.9.1 consumer briefly
        // lacks the name too, but its tag is rarely a number.
        is_amqp10: text("/channel_details/name").is_empty() && text("/consumer_tag").parse::<u32>().is_ok(),
    }
}

/// The counts of a queue of `/api/queues`.
#[derive(Default)]
struct CountsRow {
    name: Option<String>,
    counts: QueueCounts,
    deliveries: Option<Args>,
}

impl Row for CountsRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        let count = match key {
            "name" => return take(&mut self.name, map, Scalar::text),
            "message_stats" => return take_table(&mut self.deliveries, map),
            "messages" => &mut self.counts.messages,
            "messages_unacknowledged" => &mut self.counts.held,
            "messages_delayed" => &mut self.counts.delayed,
            "messages_ready_returned" => &mut self.counts.given_back,
            _ => return Ok(false),
        };
        let mut found = None;
        let is_taken = take(&mut found, map, Scalar::int)?;
        *count = found.unwrap_or_default();
        Ok(is_taken)
    }
}

impl CountsRow {
    fn into_counts(self) -> Option<(String, QueueCounts)> {
        let deliveries = self.deliveries.unwrap_or_default();
        let count = |key: &str| match deliveries.get(key) {
            Some(Arg::Int(count)) => *count,
            _ => 0,
        };
        let counts = QueueCounts {
            delivered: count("deliver") + count("deliver_no_ack"),
            redelivered: count("redeliver"),
            acknowledged: count("ack"),
            without_acknowledgement: count("deliver_no_ack"),
            ..self.counts
        };
        Some((self.name?, counts))
    }
}
