//! The queues of all vhosts that a user may access.

use serde::Deserialize;
use serde_json::Value;

use super::http::{CallDescription, ManagementCall};
use super::management::Management;
use super::path;
use crate::brokers::interface::{BrokerError, ListedQueue};

const COLUMNS: &str = "?disable_stats=true&enable_queue_totals=true&columns=vhost,name,messages";

impl Management {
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
