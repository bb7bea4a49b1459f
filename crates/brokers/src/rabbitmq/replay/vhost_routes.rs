//! Reads the routes by which the messages in an application's dead-letter queue are attributed.

use std::sync::Arc;

use redrive_dead_letter::pipeline_queues::{DeadLetterQueueUse, PipelineQueues};
use redrive_dead_letter::vhost_routes::VhostRoutes;

use super::preflight::PreflightReader;
use crate::interface::BrokerError;

impl PreflightReader<'_> {
    /// `queues` with the routes of the vhost, unless Redrive has declared the DLQ.
    pub async fn with_routes(
        &self,
        queues: &PipelineQueues,
        dlq: &str,
    ) -> Result<PipelineQueues, BrokerError> {
        let has_pipeline = queues.work_queue.is_some();
        if has_pipeline && queues.dead_letter_queue == DeadLetterQueueUse::Managed {
            return Ok(queues.clone());
        }
        let routes = match self.management.declarations(self.vhost).await {
            Ok(observed) if has_pipeline => Some(Arc::new(VhostRoutes::new(observed, dlq))),
            Ok(observed) => {
                let clients = self.management.queue_clients(self.vhost, &observed).await;
                Some(Arc::new(VhostRoutes::new(observed, dlq).with_clients(clients)))
            }
            // Without the routes, a pipeline could mistake another queue's messages for its own.
            Err(error) if has_pipeline => return Err(error),
            Err(error) => {
                tracing::warn!(%error, "the routes of the vhost can't be read");
                None
            }
        };
        Ok(PipelineQueues { routes, ..queues.clone() })
    }
}
