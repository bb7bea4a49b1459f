//! Finds out whether other clients hold messages of a queue, without waiting for the broker's statistics.
//!
//! The totals of a classic queue are current. Those of a quorum queue lag by up to five seconds, but its passive
//! declaration counts a consumer for every client that holds a message, even after `basic.get` or `basic.cancel`.

use redrive_replay::inspection::coverage::OtherClients;
use redrive_replay::plan::facts::QueueKind;
use redrive_topology::observed::Totals;

use super::preflight::PreflightReader;
use crate::interface::BrokerError;
use crate::rabbitmq::amqp;

impl PreflightReader<'_> {
    /// The caller must hold no message of the queue.
    pub(crate) async fn other_clients(
        &self,
        queue: &str,
        kind: QueueKind,
    ) -> Result<OtherClients, BrokerError> {
        let Some(declared) = amqp::declared(self.connection, self.endpoint, self.vhost, queue).await? else {
            return Ok(OtherClients { unacknowledged: None, consumers: 0 });
        };
        let unacknowledged = match kind {
            QueueKind::Stream => return Ok(OtherClients { unacknowledged: Some(0), consumers: 0 }),
            QueueKind::Classic => self.totals(queue).await.unacknowledged,
            QueueKind::Quorum if declared.consumers == 0 => Some(0),
            QueueKind::Quorum => {
                // The totals are outdated if their ready count differs from the passive declaration's.
                let totals = self.totals(queue).await;
                totals.unacknowledged.filter(|_| totals.ready == Some(declared.ready.into()))
            }
        };
        let unacknowledged = unacknowledged.and_then(|count| u64::try_from(count).ok());
        Ok(OtherClients { unacknowledged, consumers: declared.consumers.into() })
    }

    /// A failure leaves the counts unknown, because a read can do without them.
    async fn totals(&self, queue: &str) -> Totals {
        self.management.totals(self.vhost, queue).await.unwrap_or_else(|error| {
            tracing::warn!(%error, queue, "the unacknowledged messages can't be counted");
            Totals::default()
        })
    }
}
