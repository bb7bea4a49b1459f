//! Released functions that read messages without a user's row in the table of frameworks. They are not deprecated,
//! because their successors are private. `tests/fast/structure.rs` checks that only tests call them.

use crate::cause::{Cause, CauseVariant};
use crate::dead_letter::failure::{Failure, FailureContext};
use crate::dead_letter::pipeline_queues::PipelineQueues;
use crate::framework::FrameworkTable;
use crate::message::Message;

/// The type of the error.
#[must_use]
pub fn error_type(message: &Message) -> Option<String> {
    FrameworkTable::BUILT_IN.error_type(message)
}

/// The error message, without stack frames.
#[must_use]
pub fn error_message(message: &Message) -> Option<String> {
    FrameworkTable::BUILT_IN.error_message(message)
}

/// Whether a header contains an error message or a stack trace.
#[must_use]
pub fn is_error_text(header: &str) -> bool {
    FrameworkTable::BUILT_IN.is_error_text(header)
}

/// Whether a header records a failure.
#[must_use]
pub fn is_failure_header(name: &str) -> bool {
    FrameworkTable::BUILT_IN.is_failure_header(name)
}

/// When a message failed, or else when it was published, in seconds since 1970.
#[must_use]
pub fn time(message: &Message) -> Option<u64> {
    FrameworkTable::BUILT_IN.failure_time(message)
}

/// How often consumers have attempted a message.
#[must_use]
pub fn attempts(message: &Message, queues: &PipelineQueues) -> Option<u64> {
    FailureContext::built_in(queues).attempts(message)
}

/// Whether a message's error is from before its last replay.
#[must_use]
pub fn has_outdated_error(message: &Message, queues: &PipelineQueues) -> bool {
    FailureContext::built_in(queues).has_outdated_error(message)
}

/// Whether a message of an External queue names no work queue.
#[must_use]
pub fn is_assumed_own(message: &Message, queues: &PipelineQueues) -> bool {
    FailureContext::built_in(queues).is_assumed_own(message)
}

/// Whether a message belongs to another user of an External queue.
#[must_use]
pub fn is_hidden(message: &Message, queues: &PipelineQueues) -> bool {
    FailureContext::built_in(queues).is_hidden(message)
}

#[doc(hidden)]
impl Failure {
    /// The failure of a dead letter.
    #[must_use]
    pub fn of(message: &Message, queues: &PipelineQueues) -> Self {
        Self::read(message, FailureContext::built_in(queues))
    }
}

#[doc(hidden)]
impl Cause {
    /// The cause of a dead letter.
    #[must_use]
    pub fn of(message: &Message, queues: &PipelineQueues) -> Self {
        Self::read(message, FailureContext::built_in(queues))
    }
}

#[doc(hidden)]
impl CauseVariant {
    /// The variant of a dead letter with this cause.
    #[must_use]
    pub fn of(message: &Message, cause: &Cause) -> Self {
        Self::read(message, cause, FrameworkTable::BUILT_IN)
    }
}
