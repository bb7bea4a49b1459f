//! Why the console can't show the messages of a queue.

use crate::actions::access::leased_read::UnrequestedRead;
use crate::actions::access::readable_queue::ReadableQueueError;
use crate::actions::error::ActionError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(in crate::console) enum QueueScanError {
    /// The user lacks a right, or the broker can't be reached.
    #[error(transparent)]
    Access(#[from] ActionError),
    #[error(transparent)]
    Queue(#[from] ReadableQueueError),
    #[error(transparent)]
    Unrequested(#[from] UnrequestedRead),
    /// The broker's error, as explained to the user.
    #[error("{0}")]
    Broker(String),
    #[error("the queue {0}: choose Read again to read it anyway")]
    SideEffect(&'static str),
    #[error("their memory was needed for another queue. The console will read them again")]
    EvictedUntilNextRead,
    #[error("their memory was needed for another queue: choose Read again")]
    EvictedUntilRequest,
    #[error("the console has stopped")]
    Stopped,
}
