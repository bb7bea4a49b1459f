//! The changes to a moved SQS message, in addition to those to every message.

use serde::de::IgnoredAny;

use super::arn::function_name;
use super::body::{request_payload, to_function_event};
use super::failure::arrival_millis;
use super::new_message::{NewMessage, SendRefusal, SendTarget};
use super::own_attribute::SOURCE_ARN;
use crate::framework::{remove_failure_headers, sqs_row};
use crate::kafka::record::ARRIVAL_TIMESTAMP;
use crate::message::broker::SOURCE_ID;
use crate::message::origin::{DeadLetterWriter, SqsMetadata, is_fifo};
use crate::message::{HeaderValue, Message, Outgoing, Properties};

/// An edit sets it to give the messages of a standard queue the group that a FIFO queue needs.
pub const GROUP_HEADER: &str = "MessageGroupId";

/// Keeps the id, and the source or the time of the failure, in a message that stays a dead letter. A send would lose them.
pub(crate) fn keep_failure(sqs: &SqsMetadata, properties: &mut Properties) {
    let source = sqs.failed_resource.as_deref().filter(|_| sqs.writer == DeadLetterWriter::RedrivePolicy);
    let source = source.map(HeaderValue::from);
    let arrival =
        arrival_millis(sqs, properties).map(|millis| HeaderValue::Text(millis.to_string().into_bytes()));
    let id = properties.message_id.as_deref().map(HeaderValue::from);
    let headers = properties.headers.get_or_insert_default();
    headers.extend(id.map(|id| (SOURCE_ID.to_owned(), id)));
    headers.extend(source.map(|source| (SOURCE_ARN.to_owned(), source)));
    headers.extend(arrival.map(|arrival| (ARRIVAL_TIMESTAMP.to_owned(), arrival)));
}

/// Leaves the message that has failed. What its writer has added would be taken for the record of its next failure.
pub fn prepare_replay(message: &mut Message) {
    let writer = DeadLetterWriter::of(message);
    if let Some(payload) = request_payload(message) {
        message.body = payload.to_vec();
        // It is a bare event now, even if that is the record of another function.
        if let Some(sqs) = message.origin.sqs_mut() {
            sqs.writer = DeadLetterWriter::LambdaDeadLetterQueue;
        }
    }
    remove_failure_headers(message);
    let is_added = |name: &str| sqs_row(writer).exported.contains(&name);
    let headers = message.properties.headers.get_or_insert_default();
    headers.retain(|name, _| {
        !is_added(name) && ![SOURCE_ID, SOURCE_ARN, ARRIVAL_TIMESTAMP].contains(&name.as_str())
    });
}

/// Gives a prepared and edited message the form that its target needs.
pub(crate) fn adapt_to_target(message: &mut Outgoing) {
    let Some(sqs) = message.origin.sqs_mut() else { return };
    if function_name(&message.routing_key).is_some()
        && sqs.writer == DeadLetterWriter::Sns
        && let Some(event) = to_function_event(&message.body)
    {
        message.body = event;
        sqs.writer = DeadLetterWriter::LambdaDeadLetterQueue;
    } else if is_fifo(&message.routing_key)
        && !is_fifo(&sqs.queue_arn)
        && let Some(group) =
            message.properties.headers.as_mut().and_then(|headers| headers.remove(GROUP_HEADER))
    {
        sqs.group = group.as_text().map(str::to_owned);
    }
}

/// Whether a prepared message can be replayed to the queue or the function that its routing key names.
pub(crate) fn check_replay(message: &Outgoing, target: SendTarget) -> Result<(), SendRefusal> {
    let Outgoing { origin, routing_key: name, properties, body, .. } = message;
    match origin.sqs().map(|sqs| sqs.writer).unwrap_or_default() {
        DeadLetterWriter::StreamPointer | DeadLetterWriter::Scheduler => Err(SendRefusal::LacksContent),
        _ if function_name(name).is_none() => NewMessage::check(origin, properties, body, target),
        DeadLetterWriter::LambdaDeadLetterQueue | DeadLetterWriter::EventBridge => {
            check_event(body, target.max_bytes)
        }
        // A function that consumes a queue or a topic expects a list of records, and might ignore a bare body.
        _ => Err(SendRefusal::NotAnEvent),
    }
}

fn check_event(payload: &[u8], max_bytes: usize) -> Result<(), SendRefusal> {
    if payload.len() > max_bytes {
        return Err(SendRefusal::TooLarge { bytes: payload.len(), max_bytes });
    }
    serde_json::from_slice::<IgnoredAny>(payload).map(drop).map_err(|_| SendRefusal::NotAnEvent)
}
