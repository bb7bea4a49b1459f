//! Fuzz targets for the errors that consumers record, and for the files that users write.

use super::body::{BodyFormat, DecodedBody, MAX_DECODED_BYTES};
use super::cause::{self, Cause, CauseVariant};
use super::edit::JsonPatch;
use super::export::{ExportReader, ExportRules, ExportedMessage};
use super::failure::FailureContext;
use super::message::{Message, Properties};
use super::pipeline_queues::PipelineQueues;
use super::search::{SearchableText, TextSearch};
use super::sqs::{self, Arn, AttributeValue, MessageAttribute, NewMessage, ReceivedMessage, SendTarget};
use super::stack_trace;

const EVERYTHING: ExportRules = ExportRules { headers: None, with_bodies: true };

/// Any stack trace has a cause and a variant, whichever header carries it.
pub(crate) fn traces(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    assert!(text.contains(stack_trace::without_frames(&text)));
    for header in ["x-error-stack", "x-exception-stacktrace", "rbs2-error-details"] {
        checked_cause(&with_header(header, &text));
    }
}

/// Any error message and routing key has a pattern, and a search for the message's first word finds it in a body.
pub(crate) fn patterns(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    checked_cause(&with_header("x-error-message", &text));
    let message =
        Message { routing_key: text.to_string(), body: text.as_bytes().to_vec(), ..Message::default() };
    checked_cause(&message);
    let searchable = SearchableText::of(
        &message,
        FailureContext::built_in(&PipelineQueues::default()),
        &EVERYTHING,
        text.len(),
    );
    // A string with NUL can be UTF-16.
    if !text.contains('\0')
        && let Some(Ok(search)) = text.split_whitespace().next().map(TextSearch::new)
    {
        assert!(search.find(&searchable).is_some());
    }
}

/// A decoded body stays within the limit, and MessagePack becomes valid JSON.
pub(crate) fn encoded_body(input: &[u8]) {
    sqs_body_and_attributes(&String::from_utf8_lossy(input));
    let message = Message { body: input.to_vec(), ..Message::default() };
    let Ok(decoded) = DecodedBody::of(&message) else { return };
    assert!(decoded.bytes.len() <= MAX_DECODED_BYTES.max(input.len()));
    if decoded.format == BodyFormat::MessagePack {
        serde_json::from_slice::<serde::de::IgnoredAny>(&decoded.bytes).expect("JSON");
    }
}

/// The text as the body of an SQS message, and as each attribute that is parsed.
fn sqs_body_and_attributes(text: &str) {
    assert!(Arn::parse(text).is_none_or(|arn| arn.to_string() == text));
    let queue = Arn::parse("arn:aws:sqs:eu-west-1:111111111111:orders-dlq").expect("an ARN");
    check_sqs_message(
        ReceivedMessage { body: text.to_owned(), ..ReceivedMessage::default() }.into_message(&queue),
    );
    for (name, data_type) in [("x-redrive", "String"), ("x-error-queue", "String"), ("amount", "Number")] {
        let attribute = MessageAttribute {
            data_type: data_type.to_owned(),
            value: AttributeValue::Text(text.to_owned()),
        };
        let attributes = [(name.to_owned(), attribute)].into();
        check_sqs_message(
            ReceivedMessage { body: "{}".to_owned(), attributes, ..ReceivedMessage::default() }
                .into_message(&queue),
        );
    }
}

/// It has a cause, its target is a plain name, and what is sent is a part of its body, within SQS's limits.
fn check_sqs_message(mut message: Message) {
    checked_cause(&message);
    let queues = PipelineQueues::default();
    let context = FailureContext::built_in(&queues);
    SearchableText::of(&message, context, &EVERYTHING, message.body.len() / 4);
    let target = context.return_queue(&message);
    assert!(target.is_none_or(|name| sqs::is_queue_name(&name) || sqs::function_name(&name).is_some()));
    let body = String::from_utf8_lossy(&message.body).into_owned();
    sqs::prepare_replay(&mut message);
    let target = SendTarget { is_fifo: false, max_bytes: 1_024 };
    if let Ok(sent) = NewMessage::from_parts(message.properties, message.body, target) {
        assert!(
            body.contains(&sent.body) && sent.size() <= target.max_bytes && !sent.attributes.contains_key("")
        );
    }
}

/// Each accepted line of an export is a message that a further export and restore leave as it is.
pub(crate) fn exports(input: &[u8]) {
    let to_line = |message: Message| {
        let cause = checked_cause(&message);
        serde_json::to_string(&ExportedMessage::new(message, &cause, &EVERYTHING)).expect("JSON")
    };
    let mut reader = ExportReader::new(1, false);
    for parsed in input.split(|byte| *byte == b'\n').filter_map(|line| reader.read_line(line).ok()) {
        if sqs::is_sqs_message(&parsed.message.properties) {
            check_sqs_message(parsed.message.clone());
        }
        let line = to_line(parsed.message);
        let again = ExportReader::new(1, false).read_line(line.as_bytes()).expect("an exported line");
        assert_eq!(to_line(again.message), line);
    }
    drop(reader.check_end());
}

/// A patch keeps JSON valid. The input is the patch, a line feed, and the body.
pub(crate) fn patches(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let Some((patch, body)) = text.split_once('\n') else { return };
    if let Ok(Ok(edited)) = JsonPatch::parse(patch).map(|patch| patch.apply(body.as_bytes())) {
        serde_json::from_slice::<serde::de::IgnoredAny>(&edited).expect("JSON");
    }
}

fn with_header(name: &str, text: &str) -> Message {
    let headers = Some([(name.to_owned(), text.into())].into());
    Message { properties: Properties { headers, ..Properties::default() }, ..Message::default() }
}

fn checked_cause(message: &Message) -> Cause {
    let cause = Cause::of(message, &PipelineQueues::default());
    let variant = CauseVariant::of(message, &cause);
    assert!(cause::is_id(&variant.id) && cause::cause_of_id(&variant.id) == cause.id());
    cause
}
