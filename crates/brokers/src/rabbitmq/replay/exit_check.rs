//! The part of a run's periodic check that concerns the exits of its target.

use std::collections::BTreeSet;

use redrive_replay::engine::TargetObservation;
use redrive_replay::exits::{QueueDepths, RunDepth, TargetPermit};
use tokio::sync::OnceCell;

use super::target_watch::TargetWatch;
use crate::interface::{BrokerError, CountedQueue, TransferSession};

pub(super) struct ExitCheck {
    pub(super) watch: TargetWatch,
    /// Set after the attempt to bind the replay exchange to itself.
    self_binding: OnceCell<()>,
}

impl ExitCheck {
    pub(super) fn new(watch: TargetWatch) -> Self {
        watch.read_between_checks();
        Self { watch, self_binding: OnceCell::new() }
    }

    pub(super) async fn observe(
        &self,
        session: &dyn TransferSession,
        run: RunDepth,
    ) -> Result<TargetObservation, BrokerError> {
        let exits = match self.watch.current_exits().await {
            Ok(exits) => exits,
            // Only a new worker gets new credentials, and RabbitMQ 4.0 keeps the connections of an expired token open.
            Err(error @ BrokerError::Unauthorized { .. }) => return Err(error),
            Err(error) => {
                let permit =
                    TargetPermit::Unsafe(format!("the settings of the target can't be read: {error}"));
                return Ok(TargetObservation::new(permit));
            }
        };
        if let Some(exchange) = &exits.diverting_exchange {
            self.self_binding.get_or_init(|| self.prevent_diversion(exchange)).await;
        }
        let depths = count_queues(session, &exits.counted_queues()).await?;
        Ok(self.watch.observe(&depths, run))
    }

    /// If this fails, the run still pauses when a read shows that messages are diverted.
    async fn prevent_diversion(&self, exchange: &str) {
        if let Err(error) = self.watch.bind_to_itself(exchange).await {
            tracing::warn!(%error, exchange, "an alternate exchange gets messages if the work queue is deleted");
        }
    }
}

/// The counts of the queues that exist and can be counted.
async fn count_queues(
    session: &dyn TransferSession,
    queues: &BTreeSet<String>,
) -> Result<QueueDepths, BrokerError> {
    let mut depths = QueueDepths::new();
    for queue in queues {
        if let CountedQueue::Counted(depth) = session.count_queue(queue).await? {
            depths.insert(queue.clone(), depth);
        }
    }
    Ok(depths)
}
