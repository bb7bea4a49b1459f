//! The changes to a moved SQS message, in addition to those to every message.

use serde::de::IgnoredAny;

use super::arn::function_name;
use super::body::{request_payload, to_function_event};
use super::failure::arrival_millis;
use super::new_message::{NewMessage, SendRefusal, SendTarget};
use super::own_attribute::SOURCE_ARN;
use crate::framework::{remove_failure_headers, sqs_row};
use crate::kafka::record::ARRIVAL_TIMESTAMP;
use crate::message::broker::{RESERVED_HEADER, SOURCE_ID};
use crate::message::origin::sqs::{DeadLetterWriter, SqsView, is_fifo, set_writer};
use crate::message::{HeaderValue, Message, Outgoing, Properties};

/// An edit sets it to give the messages of a standard queue the group that a FIFO queue needs.
pub const GROUP_HEADER: &str = "MessageGroupId";

/// Keeps the id, and the source or the time of the failure, in a message that stays a dead letter. A send would lose them.
pub(crate) fn keep_failure(properties: &mut Properties) {
    let moved = SqsView::of(properties).filter(|view| view.writer == DeadLetterWriter::RedrivePolicy);
    let source = moved.and_then(|view| view.origin).map(HeaderValue::from);
    let arrival = arrival_millis(properties).map(|millis| HeaderValue::Text(millis.to_string().into_bytes()));
    let id = properties.message_id.as_deref().map(HeaderValue::from);
    let headers = properties.headers.get_or_insert_default();
    headers.extend(id.map(|id| (SOURCE_ID.to_owned(), id)));
    headers.extend(source.map(|source| (SOURCE_ARN.to_owned(), source)));
    headers.extend(arrival.map(|arrival| (ARRIVAL_TIMESTAMP.to_owned(), arrival)));
}

/// Leaves the message that has failed. What its writer has added would be taken for the record of its next failure.
pub(crate) fn prepare_replay(message: &mut Message) {
    let writer = DeadLetterWriter::of(message);
    if let Some(payload) = request_payload(message) {
        message.body = payload.to_vec();
        // It is a bare event now, even if that is the record of another function.
        set_writer(&mut message.properties, DeadLetterWriter::LambdaDeadLetterQueue);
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
    let Some(view) = SqsView::of(&message.properties) else { return };
    if function_name(&message.routing_key).is_some()
        && view.writer == DeadLetterWriter::Sns
        && let Some(event) = to_function_event(&message.body)
    {
        message.body = event;
        set_writer(&mut message.properties, DeadLetterWriter::LambdaDeadLetterQueue);
    } else if is_fifo(&message.routing_key)
        && !is_fifo(view.queue_arn)
        && let Some(group) = message.properties.header(GROUP_HEADER)
    {
        let grouped = SqsView { group: group.as_text(), ..view }.to_header();
        let headers = message.properties.headers.get_or_insert_default();
        headers.remove(GROUP_HEADER);
        headers.insert(RESERVED_HEADER.to_owned(), grouped);
    }
}

/// Whether a prepared message can be replayed to the queue or the function `name`.
pub(crate) fn check_replay(
    properties: &Properties,
    body: &[u8],
    name: &str,
    target: SendTarget,
) -> Result<(), SendRefusal> {
    match SqsView::of(properties).unwrap_or_default().writer {
        DeadLetterWriter::StreamPointer | DeadLetterWriter::Scheduler => Err(SendRefusal::LacksContent),
        _ if function_name(name).is_none() => NewMessage::check(properties, body, target),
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
