//! How many messages clients have published to queues and consumed from them, by the broker's statistics.
//!
//! Only channels of AMQP 0.9.1 count (`?INCR_STATS` in `rabbit_channel.erl`): neither dead letters that arrive, nor
//! clients of AMQP 1.0 or MQTT. The counts begin again when the broker starts, and are missing if it collects none.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::import::QueueTraffic;
use redrive_topology::model::{Arg, Args};
use serde::de::MapAccess;

use super::lenient::{Row, Scalar, take, take_table};
use super::management::Management;
use crate::interface::BrokerError;

const COLUMNS: &str = "?columns=name,message_stats.publish,message_stats.ack,message_stats.deliver_no_ack,message_stats.get_no_ack";

/// Deliveries that remove a message. The other counters include deliveries that are requeued, as when a user inspects
/// messages.
const CONSUMED: [&str; 3] = ["ack", "deliver_no_ack", "get_no_ack"];

impl Management {
    /// The traffic of the queues of a vhost.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing vhost, and connection errors.
    pub async fn traffic(&self, vhost: &str) -> Result<BTreeMap<String, QueueTraffic>, BrokerError> {
        let mut found = BTreeMap::new();
        self.list("queues", COLUMNS, vhost, |row: TrafficRow| found.extend(row.into_traffic())).await?;
        Ok(found)
    }

    /// The traffic of some queues, with one request for each.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn traffic_of(
        &self,
        vhost: &str,
        queues: &BTreeSet<String>,
    ) -> Result<BTreeMap<String, QueueTraffic>, BrokerError> {
        Ok(self.each("queues", COLUMNS, vhost, queues, TrafficRow::into_traffic).await?.into_iter().collect())
    }
}

/// The statistics of a queue of `/api/queues`.
#[derive(Default)]
struct TrafficRow {
    name: Option<String>,
    statistics: Option<Args>,
}

impl Row for TrafficRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "name" => take(&mut self.name, map, Scalar::text),
            "message_stats" => take_table(&mut self.statistics, map),
            _ => Ok(false),
        }
    }
}

impl TrafficRow {
    fn into_traffic(self) -> Option<(String, QueueTraffic)> {
        let statistics = self.statistics?;
        let count = |key: &str| match statistics.get(key) {
            Some(Arg::Int(count)) => u64::try_from(*count).unwrap_or_default(),
            _ => 0,
        };
        let consumed = CONSUMED.into_iter().map(count).fold(0, u64::saturating_add);
        Some((self.name?, QueueTraffic { published: count("publish"), consumed }))
    }
}
