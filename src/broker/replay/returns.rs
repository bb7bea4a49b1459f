//! Counts the messages of a run that are dead letters again.

use std::time::Duration;

use super::examine::{Examination, ExamineError, HOLD};
use super::preflight::PreflightReader;
use super::{ReplaySource, lock};
use crate::broker::{Management, ReadingConnection, amqp};
use crate::replay::classifier::was_moved_by;
use crate::replay::plan::preflight::danger_of_reading;
use crate::replay::run::{Limits, RunFence};

/// Where to look for returned messages.
#[derive(Clone)]
pub struct ReturnSearch {
    /// The queue to search.
    pub site: ReplaySource,
    /// The one queue that the run publishes to, where it is known.
    pub target: Option<String>,
    /// The run as `namespace/name`, which its messages carry in a header.
    pub request: String,
    /// The most messages to read.
    pub scan_limit: u64,
    /// How long the broker lets the consumer hold messages, where the consumer may say so.
    pub hold: Option<Duration>,
}

impl ReturnSearch {
    /// The search for what a run with these limits has moved.
    #[must_use]
    pub fn new(
        site: ReplaySource,
        target: Option<String>,
        request: String,
        limits: &Limits,
        sets_consumer_timeout: bool,
    ) -> Self {
        let hold = sets_consumer_timeout.then_some(HOLD);
        Self { site, target, request, scan_limit: limits.scan, hold }
    }

    /// Whether the target queue has a consumer, without which no message can fail. True as well if the
    /// target isn't one known queue.
    ///
    /// # Errors
    /// Every error of a connection.
    pub async fn may_have_consumers(&self) -> Result<bool, ExamineError> {
        let Some(target) = &self.target else { return Ok(true) };
        let ReplaySource { endpoint, guard, vhost, .. } = &self.site;
        let connection = amqp::connect(endpoint, guard, vhost, "redrive end of a replay").await?;
        let declared = amqp::declared(&connection, endpoint, vhost, target).await?;
        Ok(declared.is_none_or(|declared| declared.consumers > 0))
    }

    /// How many moved messages are in the queue; nothing if it holds more than may be read.
    ///
    /// # Errors
    /// [`ExamineError`].
    pub async fn count(&self, fence: RunFence) -> Result<Option<u64>, ExamineError> {
        let ReplaySource { endpoint, guard, vhost, queue } = &self.site;
        let connection = ReadingConnection::open(endpoint, guard, vhost, "redrive end of a replay").await?;
        let management = Management::new(endpoint, guard.clone())?;
        let reader = PreflightReader { management: &management, connection: &connection, endpoint, vhost };
        if let Some(danger) = reader.queue(queue).await?.as_ref().and_then(danger_of_reading) {
            return Err(ExamineError::Unsafe(danger));
        }
        lock::acquire(&connection, endpoint, vhost, queue).await?;
        let returned = self.count_over(&connection, fence).await?;
        lock::unlock(&connection, queue).await;
        Ok(returned)
    }

    /// The same over a connection that has the queue's lock.
    ///
    /// # Errors
    /// [`ExamineError`].
    pub async fn count_over(
        &self,
        connection: &ReadingConnection,
        fence: RunFence,
    ) -> Result<Option<u64>, ExamineError> {
        let ReplaySource { endpoint, vhost, queue, .. } = &self.site;
        let ready = amqp::ready_count(connection, endpoint, vhost, queue).await?;
        if ready.is_some_and(|ready| u64::from(ready) > self.scan_limit) {
            return Ok(None);
        }
        let (most, hold) = (self.scan_limit, self.hold);
        let examination = Examination { connection, endpoint, vhost, queue, most, hold };
        let mut returned = 0;
        let count = |message| returned += u64::from(was_moved_by(&message, &self.request, fence));
        examination.run(count).await?;
        Ok(Some(returned))
    }
}
