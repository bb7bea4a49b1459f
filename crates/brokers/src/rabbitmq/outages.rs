//! Names the stopped nodes behind a failure.
//!
//! Only the list of a vhost shows them. For a classic queue on a stopped node, a single read answers `running`, or fails
//! with 500 if it asks for totals.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::outage::QueueOutage;
use serde::Deserialize;

use super::http::{CallDescription, ManagementCall};
use super::management::Management;
use super::path;
use super::refusal::bounded;
use super::snapshot::ALL_QUEUES;
use super::wire::QueueRow;
use crate::interface::{BrokerError, ReplyCode, ScanError};

#[derive(Deserialize)]
struct NodeRow {
    name: String,
    running: bool,
}

impl Management {
    /// The queues that are down. The result only explains another failure, so it is empty if the list can't be read.
    pub async fn outages(&self, vhost: &str) -> BTreeMap<String, QueueOutage> {
        let mut outages = BTreeMap::new();
        let add = |row: QueueRow| outages.extend(row.outage());
        if let Err(error) = self.list("queues", ALL_QUEUES, vhost, add).await {
            tracing::debug!(%error, "the stopped nodes can't be listed");
        }
        outages
    }

    /// The stopped nodes, if the others lack the majority that each declaration needs. Without the tag `monitoring`, a
    /// user sees them only as members of the vhost's queues.
    pub async fn cluster_outage(&self, vhost: &str) -> Option<QueueOutage> {
        let about = CallDescription::new("list", "nodes", "");
        let call = ManagementCall::get(path::api(&["nodes"]).ok()?, "?columns=name,running", about);
        let read = async { self.send(call, &[]).await?.json::<Vec<NodeRow>>().await };
        let Ok(nodes) = read.await else {
            return self.outages(vhost).await.into_values().find(QueueOutage::has_several_nodes);
        };
        let name = |node: &NodeRow| bounded(&node.name);
        let running = nodes.iter().filter(|node| node.running).map(name).collect();
        QueueOutage::of_members(&nodes.iter().map(name).collect(), &running)
    }

    /// Replaces the error of a read of these queues, if a stopped node has caused it.
    pub(super) async fn explain_failure(
        &self,
        vhost: &str,
        queues: &BTreeSet<String>,
        error: BrokerError,
    ) -> BrokerError {
        if !matches!(error, BrokerError::ServerError { code: Some(ReplyCode::Http(500)), .. }) {
            return error;
        }
        let outages = self.outages(vhost).await;
        let down = queues.iter().find_map(|queue| Some(queue_down(queue, outages.get(queue)?)));
        down.unwrap_or(error)
    }
}

/// The error for a queue that does not answer.
pub(super) fn unavailable(queue: &str, outages: &BTreeMap<String, QueueOutage>) -> ScanError {
    match outages.get(queue) {
        Some(outage) => queue_down(queue, outage).into(),
        None => ScanError::Unavailable { queue: queue.to_owned() },
    }
}

fn queue_down(queue: &str, outage: &QueueOutage) -> BrokerError {
    BrokerError::NodeDown { action: format!("use the queue {queue:?}"), reason: outage.to_string() }
}
