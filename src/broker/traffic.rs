//! Queues that clients both publish to and consume from, by the broker's statistics.
//!
//! The statistics count only what channels do: neither dead letters that arrive nor messages that expire. They begin
//! again when the broker starts, are some seconds late, and are missing if the broker collects none.

use std::collections::BTreeSet;

use serde::de::MapAccess;

use super::error::BrokerError;
use super::lenient::{Row, Scalar, take, take_table};
use super::management::Management;
use crate::topology::model::{Arg, Args};

const COLUMNS: &str = "?columns=name,message_stats.publish,message_stats.ack,message_stats.deliver_no_ack,message_stats.get_no_ack";

/// Deliveries that remove a message. The others include those of users who only look at messages.
const CONSUMED: [&str; 3] = ["ack", "deliver_no_ack", "get_no_ack"];

impl Management {
    /// The queues of a vhost that clients have published to and consumed from.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing vhost, and every error of a connection.
    pub async fn queues_with_traffic(&self, vhost: &str) -> Result<BTreeSet<String>, BrokerError> {
        let mut found = BTreeSet::new();
        self.list("queues", COLUMNS, vhost, |row: TrafficRow| found.extend(row.into_name_if_used())).await?;
        Ok(found)
    }

    /// The same among some queues, with one request for each.
    ///
    /// # Errors
    /// Every error of a connection.
    pub async fn queues_with_traffic_among(
        &self,
        vhost: &str,
        queues: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, BrokerError> {
        let found = self.each("queues", COLUMNS, vhost, queues, TrafficRow::into_name_if_used).await?;
        Ok(found.into_iter().collect())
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
    fn into_name_if_used(self) -> Option<String> {
        let statistics = self.statistics?;
        let has_counted = |key: &str| matches!(statistics.get(key), Some(Arg::Int(1..)));
        self.name.filter(|_| has_counted("publish") && CONSUMED.into_iter().any(has_counted))
    }
}
