//! Counts the messages that are missing from the queue of a run that ends before its fence.

use std::time::Duration;

use tokio::time::timeout;

use super::super::Journal;
use super::Driver;
use crate::broker::BrokerError;
use crate::replay::engine::EngineEvent;

/// How long a run that is over waits for the count.
const COUNTED_WITHIN: Duration = Duration::from_secs(12);

impl<R: Journal> Driver<R> {
    pub(super) fn on_queue_deleted(&mut self) {
        self.engine.count_disappeared(0);
        let why =
            format!("the queue {:?} was deleted with its messages during the replay", self.plan.site.queue);
        self.tell([EngineEvent::Failed(why)]);
    }

    /// Counts nothing without a connection, or while this worker still holds messages.
    pub(super) async fn count_disappeared(&mut self) {
        let Some(session) = self.session.as_ref().filter(|_| !self.is_counting) else { return };
        match timeout(COUNTED_WITHIN, session.counting.proven(self.engine.expected_in_queue())).await {
            Ok(Ok(ready)) => self.engine.count_disappeared(ready),
            Ok(Err(BrokerError::NotFound { .. })) => self.engine.count_disappeared(0),
            Ok(Err(_)) | Err(_) => {}
        }
    }
}
