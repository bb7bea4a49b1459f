//! The queue that a replay, a plan or an inspection reads.

use std::sync::Arc;

use tokio::time::timeout;

use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;
use crate::rabbitmq::http::REQUEST_TIMEOUT;
use crate::rabbitmq::{Endpoint, Management, amqp};

/// A queue, and the settings for connecting to its broker.
#[derive(Clone)]
pub struct ReplayedQueue {
    /// The broker and the user.
    pub endpoint: Arc<Endpoint>,
    /// Which addresses may be connected to.
    pub guard: AddressGuard,
    /// The vhost of the queue and of the replay's target.
    pub vhost: String,
    /// The queue's name.
    pub queue: String,
}

impl ReplayedQueue {
    /// A cluster without its majority drops new connections, and can neither declare nor delete a lock.
    pub(super) async fn explain_by_cluster(
        &self,
        management: &Management,
        error: BrokerError,
    ) -> BrokerError {
        if !matches!(
            error,
            BrokerError::InUse { .. } | BrokerError::Timeout { .. } | BrokerError::Unreachable { .. }
        ) {
            return error;
        }
        let Some(outage) = management.cluster_outage(&self.vhost).await else { return error };
        let action = format!("read the queue {:?}", self.queue);
        BrokerError::NodeDown { action, reason: format!("the cluster has no majority, because {outage}") }
    }

    /// Makes an AMQP call with the request timeout. `action` describes it in errors.
    pub(super) async fn call<T>(
        &self,
        action: &str,
        call: impl Future<Output = lapin::Result<T>>,
    ) -> Result<T, BrokerError> {
        match timeout(REQUEST_TIMEOUT, call).await {
            Ok(answer) => {
                answer.map_err(|error| amqp::classify_error(&self.endpoint, &self.vhost, action, error))
            }
            Err(_) => Err(amqp::late(&self.endpoint)),
        }
    }
}
