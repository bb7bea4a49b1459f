//! Amazon SQS as pure data: its messages, the services that write dead letters, and the settings of queues.
//!
//! Guarantees: the conversion to and from [`super::message::Message`] keeps the body, each attribute with its exact
//! type and value, the group and the trace header. An ARN of another account or region never becomes a local name.

pub(crate) mod address;
mod arn;
mod attribute;
mod body;
mod failure;
mod new_message;
mod own_attribute;
pub(crate) mod queue_settings;
mod received;
mod rewrite;
#[cfg(test)]
mod tests;
mod writer;

pub(crate) use self::arn::{Arn, function_name, is_fifo, is_queue_name};
pub(crate) use self::attribute::{AttributeValue, MessageAttribute};
pub(super) use self::body::{request_payload, sns_message};
pub(crate) use self::failure::{MissingTarget, RECEIVE_LIMIT, invocation_id, missing_target};
pub(super) use self::failure::{
    failed_in, failure_time, has_only_send_time, redrive_source, return_target, sns_topic,
};
pub(crate) use self::new_message::{MAX_MESSAGE_BYTES, NewMessage, SendRefusal, SendTarget};
pub(crate) use self::received::ReceivedMessage;
pub(super) use self::received::attach;
pub(super) use self::rewrite::{check_replay, keep_failure, prepare_replay};
pub(crate) use super::sqs_view::{DeadLetterWriter, SqsView, is_sqs_message};
