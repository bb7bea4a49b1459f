//! Amazon SQS as pure data: its messages, the services that write dead letters, and the settings of queues.
//!
//! Guarantees: the conversion to and from [`crate::message::Message`] keeps the body, each attribute with its exact
//! type and value, the group and the trace header. An ARN of another account or region never becomes a local name.

pub mod address;
mod arn;
mod attribute;
mod body;
mod failure;
mod new_message;
mod own_attribute;
pub mod queue_settings;
mod received;
mod rewrite;
#[cfg(test)]
mod tests;
mod writer;

pub use self::arn::{Arn, function_name, is_queue_name};
pub use self::attribute::{AttributeValue, MessageAttribute};
pub use self::failure::failure_time;
pub(crate) use self::failure::{
    RECEIVE_LIMIT, events, failed_in, has_only_send_time, invocation_id, redrive_source, return_target,
    sns_topic,
};
pub use self::new_message::{MAX_MESSAGE_BYTES, NewMessage, SendRefusal, SendTarget};
pub use self::received::ReceivedMessage;
pub(crate) use self::received::attach;
pub use self::rewrite::GROUP_HEADER;
pub(crate) use self::rewrite::{adapt_to_target, check_replay, keep_failure, prepare_replay};
#[cfg(test)]
use crate::message::missing_target::MissingTarget;
pub(crate) use crate::message::origin::DeadLetterWriter;
pub use crate::message::origin::is_fifo;
