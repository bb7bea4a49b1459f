//! Queues with their depths, and without their routes.

use std::collections::BTreeMap;

use redrive_topology::names::is_auxiliary_queue;
use serde::Deserialize;
use serde_json::Value;

use super::http::{CallDescription, ManagementCall};
use super::management::Management;
use super::path;
use super::wire::QueueRow;
use crate::interface::{BrokerError, ListedQueue};

const COLUMNS: &str = "?disable_stats=true&enable_queue_totals=true&columns=vhost,name,state,messages";

impl Management {
    pub async fn count_queues(&self, vhost: &str) -> Result<BTreeMap<String, u64>, BrokerError> {
        let mut counts = BTreeMap::new();
        let add = |row: QueueRow| {
            let depth = row.totals().messages.and_then(|depth| u64::try_from(depth).ok());
            counts.extend(row.name.filter(|name| !is_auxiliary_queue(name)).zip(depth));
        };
        let listed = self.list("queues", COLUMNS, vhost, add).await;
        self.explained(vhost, listed).await?;
        Ok(counts)
    }

    /// Lists the queues of all vhosts in which the user has a permission.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn list_queues(&self) -> Result<Vec<ListedQueue>, BrokerError> {
        let about = CallDescription::new("list", "queues", "");
        let call = ManagementCall::get(path::api(&["queues"])?, COLUMNS, about);
        // RabbitMQ 4.0 sends duplicate keys, which only a `Value` accepts.
        let rows: Vec<Value> = self.send(call, &[]).await?.json().await?;
        Ok(rows.iter().filter_map(|row| ListedQueue::deserialize(row).ok()).collect())
    }
}
