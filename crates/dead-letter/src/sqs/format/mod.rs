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
mod writer;

pub use self::arn::{Arn, function_name, is_queue_name};
pub use self::attribute::{AttributeValue, MessageAttribute};
pub(crate) use self::failure::{RECEIVE_LIMIT, has_only_send_time, redrive_source, sns_topic};
pub use self::failure::{events, failed_in, failure_time, invocation_id, return_target};
pub use self::new_message::{MAX_MESSAGE_BYTES, NewMessage, SendRefusal, SendTarget};
pub use self::received::{ReceivedMessage, attach};
pub use self::rewrite::{GROUP_HEADER, prepare_replay};
pub(crate) use self::rewrite::{adapt_to_target, check_replay, keep_failure};
pub use crate::message::origin::{DeadLetterWriter, is_fifo};
