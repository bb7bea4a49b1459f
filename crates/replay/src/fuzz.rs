//! Fuzz targets for the errors that consumers record, and for the files that users write.

use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::edit::JsonPatch;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::kafka::delayed_retries::DelayedRetryTopics;
use redrive_dead_letter::kafka::record::{NewRecord, Record, RecordHeader, RecordOrigin, RecordSource};
use redrive_dead_letter::kept::KeptFor;
use redrive_dead_letter::message::body::{BodyFormat, DecodedBody, MAX_DECODED_BYTES, text};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, Properties};
use redrive_dead_letter::nats::format::{
    Advisory, ConsumerName, NatsHeaders, NatsTime, NewStreamMessage, StoredMessage, SubjectMapping,
};
use redrive_dead_letter::payload::{Payload, remove_custom_wrappers};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::secrets::mask_secrets;
use redrive_dead_letter::sqs::format as sqs;
use redrive_dead_letter::sqs::format::{
    Arn, AttributeValue, MessageAttribute, NewMessage, ReceivedMessage, SendTarget,
};
use redrive_dead_letter::{cause, stack_trace};

use crate::inspection::export::{ExportReader, ExportRules, ExportedMessage};
use crate::inspection::search::{SearchableText, TextSearch};
use crate::inspection::story::{CopyPlace, MessageCopy};

const EVERYTHING: ExportRules = ExportRules { headers: None, with_bodies: true };

/// Any stack trace has a cause and a variant, whichever header carries it.
pub fn traces(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    assert!(text.contains(stack_trace::without_frames(&text)));
    for header in ["x-error-stack", "x-exception-stacktrace", "rbs2-error-details"] {
        checked_cause(&with_header(header, &text));
    }
}

/// Any error message and routing key has a pattern, and a search for the message's first word finds it in a body.
pub fn patterns(input: &[u8]) {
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
    if let Some(Ok(search)) = text.split_whitespace().next().map(TextSearch::new) {
        assert!(search.find(&searchable).is_some());
    }
}

/// No text before a URL keeps its password from being masked.
pub fn secrets(input: &[u8]) {
    const PASSWORD: &str = "Hunter2pass";
    let text = String::from_utf8_lossy(input).replace(PASSWORD, "");
    let text = format!("{text}\nno route to amqp://shop:{PASSWORD}@mq");
    let masked = mask_secrets(&text);
    assert!(!masked.contains(PASSWORD));
    assert_eq!(masked.lines().count(), text.lines().count());
}

/// Exactly the bytes that are UTF-8 are read as text, and that text is found again inside a JSON string.
pub fn body_texts(input: &[u8]) {
    let readings = text::readings(input);
    assert_eq!(readings.is_empty(), str::from_utf8(input).is_err());
    let Some(text) = readings.first() else { return };
    let json = serde_json::to_string(text).expect("JSON");
    assert!(text::readings(json.as_bytes()).iter().any(|reading| reading.contains(&**text)));
}

/// A transform that keeps all tokens keeps a subject. The lines are `src`, `dest` and the subject.
pub fn subjects(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let [src, dest, subject] = Vec::from_iter(text.lines())[..] else { return };
    let transform = |src: &str, dest: &str| {
        SubjectMapping { src: src.to_owned(), dest: dest.to_owned(), headers_only: false }.transform(subject)
    };
    transform(src, dest);
    assert!(transform("*.>", "$1.>").is_none_or(|stored| stored == subject));
}

/// A decoded body is UTF-8 within the limit, and MessagePack becomes valid JSON.
pub fn encoded_body(input: &[u8]) {
    let message = Message { body: input.to_vec(), ..Message::default() };
    let Ok(decoded) = DecodedBody::of(&message) else { return };
    assert!(decoded.bytes.len() <= MAX_DECODED_BYTES.max(input.len()));
    assert!(str::from_utf8(&decoded.bytes).is_ok());
    if decoded.format == BodyFormat::MessagePack {
        serde_json::from_slice::<serde::de::IgnoredAny>(&decoded.bytes).expect("JSON");
    }
}

/// The text as the body of an SQS message, as lines of `ATTRIBUTE=VALUE`, and as each attribute that is parsed.
pub fn envelopes(input: &[u8]) {
    let text = &*String::from_utf8_lossy(input);
    assert!(Arn::parse(text).is_none_or(|arn| arn.to_string() == text));
    let queue = Arn::parse("arn:aws:sqs:eu-west-1:111111111111:orders-dlq").expect("an ARN");
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    let to_attribute = |value: &str| MessageAttribute {
        data_type: "String".to_owned(),
        value: AttributeValue::Text(value.to_owned()),
    };
    let attributes = pairs.map(|(name, value)| (name.to_owned(), to_attribute(value))).collect();
    check_sqs_message(
        ReceivedMessage { body: text.to_owned(), attributes, ..ReceivedMessage::default() }
            .into_message(&queue),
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
    if let Ok(sent) = NewMessage::from_parts(&message.origin, &message.properties, message.body, target) {
        assert!(
            body.contains(&sent.body) && sent.size() <= target.max_bytes && !sent.attributes.contains_key("")
        );
    }
}

/// A payload that is put back into its envelopes can be read again, with and without a user's own wrapper.
pub fn payloads(input: &[u8]) {
    let queue = Arn::parse("arn:aws:sqs:eu-west-1:111111111111:orders-dlq").expect("an ARN");
    let body = String::from_utf8_lossy(input).into_owned();
    let message = ReceivedMessage { body, ..ReceivedMessage::default() }.into_message(&queue);
    for wrapper in [None, Some("/event")] {
        let frameworks = FrameworkTable::default().with_payload(wrapper);
        remove_custom_wrappers(&mut message.clone(), &frameworks);
        let payload = Payload::open(&message, &frameworks);
        payload.envelope_text();
        payload.envelope_fields();
        let Ok(content) = payload.content() else { continue };
        let Some(body) = payload.rebuild(payload.innermost_layer(), content.bytes.to_vec()) else { continue };
        let rebuilt = Message { body, ..message.clone() };
        let again = Payload::open(&rebuilt, &frameworks);
        assert!(again.envelope_names().eq(payload.envelope_names()));
        assert_eq!(again.content().expect("a payload").bytes, content.bytes);
    }
}

/// A record keeps its binary headers. Each line is `NAME=VALUE`, or `NAME` for a null value.
pub fn record_headers(input: &[u8]) {
    let to_header = |line: &[u8]| {
        let mut parts = line.splitn(2, |byte| *byte == b'=');
        let name = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
        RecordHeader { name, value: parts.next().map(Vec::from) }
    };
    let headers: Vec<_> = input.split(|byte| *byte == b'\n').map(to_header).collect();
    let record = Record { headers: headers.clone(), ..Record::default() };
    DelayedRetryTopics::among(["orders_retry_2000"].into_iter()).add(&record, &["orders"]);
    let message = record.into_message("orders-dlt", "id");
    RecordSource::of(&message.origin, &message.properties);
    RecordOrigin::of(&message, FrameworkTable::BUILT_IN);
    KeptFor::read(&message.properties);
    check_dead_letter(&message);
    assert_eq!(NewRecord::from_parts(message.origin, message.properties, message.body).headers, headers);
}

/// No advisory prevents the copy of its message, or makes it too large.
pub fn advisories(input: &[u8]) {
    const MAX_BYTES: usize = 400;
    let Some(advisory) = Advisory::parse(input) else { return };
    let Ok(name) = ConsumerName::new(&advisory.stream, &advisory.consumer) else { return };
    let original = StoredMessage { subject: "orders".to_owned(), ..StoredMessage::default() };
    let copy = NewStreamMessage::collected(&name, original, &advisory, MAX_BYTES).expect("a copy");
    assert!(copy.size() <= MAX_BYTES);
    let message = copy.into_stored(1, advisory.time).into_message(&name);
    assert_eq!(message.routing_key, "orders");
    check_dead_letter(&message);
}

/// Any header block can be read. A restore keeps it, and a replay has no instruction for the server except its id.
pub fn nats_headers(input: &[u8]) {
    if let Ok(headers) = NatsHeaders::parse(input) {
        assert_eq!(NatsHeaders::parse(&headers.to_block()), Ok(headers));
    }
    let name = ConsumerName::new("ORDERS", "billing").expect("a name");
    for writer in ["restored.1", "failed.1.on.orders"] {
        let subject = format!("redrive.dlq.ORDERS.billing.{writer}");
        let message = StoredMessage { subject, headers: input.to_vec(), ..StoredMessage::default() }
            .into_message(&name);
        check_dead_letter(&message);
        if let Ok(copy) =
            NewStreamMessage::restored(&name, 1, &message.origin, &message.properties, Vec::new(), usize::MAX)
        {
            assert_eq!(copy.into_stored(0, NatsTime(0)).into_message(&name), message);
        }
        if let Ok(replayed) = NewStreamMessage::replayed(
            &message.origin,
            &message.properties,
            Vec::new(),
            None,
            NatsTime(0),
            usize::MAX,
        ) {
            assert_eq!(String::from_utf8_lossy(&replayed.headers.to_block()).matches("\nNats-").count(), 1);
        }
    }
}

/// Its failure can be read, and an export keeps it.
fn check_dead_letter(message: &Message) {
    let queues = PipelineQueues::default();
    let context = FailureContext::built_in(&queues);
    context.attempts(message);
    MessageCopy::read(message, Fingerprint::of(message), CopyPlace::Settled, context);
    SearchableText::of(message, context, &EVERYTHING, 0);
    let line = serde_json::to_vec(&to_exported(message.clone())).expect("JSON");
    assert_eq!(&ExportReader::new(1, false).read_line(&line).expect("an exported line").message, message);
}

fn to_exported(message: Message) -> ExportedMessage {
    let variant = CauseVariant::read(&message, &checked_cause(&message), FrameworkTable::BUILT_IN);
    ExportedMessage::of_variant(message, &variant, &EVERYTHING, FrameworkTable::BUILT_IN)
}

/// Each accepted line of an export is a message that a further export and restore leave as it is.
pub fn exports(input: &[u8]) {
    let to_line = |message: Message| serde_json::to_string(&to_exported(message)).expect("JSON");
    let mut reader = ExportReader::new(1, false);
    for parsed in input.split(|byte| *byte == b'\n').filter_map(|line| reader.read_line(line).ok()) {
        if parsed.message.origin.sqs().is_some() {
            check_sqs_message(parsed.message.clone());
        }
        let line = to_line(parsed.message);
        let again = ExportReader::new(1, false).read_line(line.as_bytes()).expect("an exported line");
        assert_eq!(to_line(again.message), line);
    }
    drop(reader.check_end());
}

/// A patch keeps JSON valid. The input is the patch, a line feed, and the body.
pub fn patches(input: &[u8]) {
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
    let cause = Cause::read(message, FailureContext::built_in(&PipelineQueues::default()));
    let variant = CauseVariant::read(message, &cause, FrameworkTable::BUILT_IN);
    assert!(cause::is_id(&variant.id) && cause::cause_of_id(&variant.id) == cause.id());
    cause
}
