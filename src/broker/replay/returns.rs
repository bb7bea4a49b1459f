//! Counts the messages of a run that are dead letters again.

use tokio_util::sync::CancellationToken;

use super::queue_read::ScanError;
use super::scanner::{MessageVisitor, Scanner};
use crate::replay::classifier::was_moved_by;
use crate::replay::message::Message;
use crate::replay::run::RunFence;

/// Identifies the messages of a run.
#[derive(Clone)]
pub struct ReturnSearch {
    /// The run as `namespace/name`, which its messages carry in a header.
    pub request: String,
    /// The maximum number of messages to read.
    pub scan_limit: u64,
}

struct ReturnCounter {
    request: String,
    fence: RunFence,
    returned: u64,
}

impl MessageVisitor for ReturnCounter {
    fn visit(&mut self, message: Message) {
        self.returned += u64::from(was_moved_by(&message, &self.request, self.fence));
    }
}

impl ReturnSearch {
    /// How many moved messages are in the scanner's queue; `None` if it holds more than may be read.
    ///
    /// # Errors
    /// [`ScanError`].
    pub async fn count(
        &self,
        scanner: &Scanner,
        fence: RunFence,
        stop: &CancellationToken,
    ) -> Result<Option<u64>, ScanError> {
        if scanner.queue.as_ref().and_then(|queue| queue.ready).is_some_and(|ready| ready > self.scan_limit) {
            return Ok(None);
        }
        let counter = ReturnCounter { request: self.request.clone(), fence, returned: 0 };
        Ok(Some(scanner.scan(self.scan_limit, stop, counter).await?.returned))
    }
}
