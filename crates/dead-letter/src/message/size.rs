//! How many bytes a message takes without its body.

use crate::message::{HeaderTable, HeaderValue, MessageOrigin, Properties};

/// Type, channel, length and end of every frame.
const FRAME: usize = 8;

/// Class, weight, size of the body and the flags of a content header.
const CONTENT_HEADER: usize = 14;

/// The bytes that a message of any broker counts in addition to its body, in plans and towards limits.
#[must_use]
pub fn without_body(origin: &MessageOrigin, properties: &Properties) -> usize {
    header_frame(properties) + metadata(origin)
}

/// Each field counts as its encoding in AMQP would. Plans report the sum, and the room in a stream relies on its margin.
fn metadata(origin: &MessageOrigin) -> usize {
    const VOID: usize = 1;
    const SHORT_PREFIX: usize = 2;
    const LONG_PREFIX: usize = 5;
    const BYTE: usize = 2;
    const INT: usize = 5;
    const LONG: usize = 9;
    /// The name of a header with a list of the fields, that list's prefix, and the broker.
    const LIST: usize = 1 + LONG_PREFIX + BYTE;
    let short = |text: Option<&str>| text.map_or(VOID, |text| SHORT_PREFIX + text.len());
    let long = |length: Option<usize>| length.map_or(VOID, |length| LONG_PREFIX + length);
    let number = |is_set: bool| if is_set { LONG } else { VOID };
    match origin {
        MessageOrigin::RabbitMq => 0,
        MessageOrigin::Kafka(record) => {
            let position = short(Some(&record.topic_id)) + INT + LONG;
            let content = LONG + long(record.key.as_ref().map(Vec::len)) + BYTE;
            let order = LONG_PREFIX + record.packed_order.len();
            let rows = 2 * INT + BYTE;
            let schema = LONG_PREFIX + record.schema.map_or(0, |found| found.map_or(1, |hash| hash.len()));
            let source = record.kept_source.as_ref().map_or(0, |source| {
                let names = [&source.topic, &source.group].map(|name| long(name.as_ref().map(String::len)));
                names.iter().sum::<usize>() + source.partition.map_or(VOID, |_| INT)
            });
            LIST + position + content + order + rows + schema + LONG_PREFIX + source
        }
        MessageOrigin::Sqs(sqs) => {
            let ids = [&sqs.group, &sqs.sequence_number, &sqs.deduplication_id, &sqs.trace];
            let arns = [&sqs.source_arn, &sqs.failed_resource];
            let texts: usize = ids.into_iter().chain(arns).map(|text| short(text.as_deref())).sum();
            let types =
                sqs.types.iter().map(|(name, data_type)| 1 + name.len() + LONG_PREFIX + data_type.len());
            let types = LONG_PREFIX + types.sum::<usize>();
            LIST + short(Some(&sqs.queue_arn)) + number(sqs.sent_at.is_some()) + texts + types + BYTE
        }
        MessageOrigin::Nats(nats) => {
            let names = short(Some(&nats.work_queue)) + short(Some(&nats.subject));
            let reason = short(nats.kind.map(|kind| kind.reason()));
            let optional =
                [nats.stream_sequence.is_some(), nats.published_at.is_some(), nats.deliveries.is_some()];
            LIST + names + reason + LONG_PREFIX + 3 * LONG + optional.map(number).iter().sum::<usize>()
        }
    }
}

/// The size in bytes of the frame with a message's properties. AMQP can't split it, so a message above the connection's
/// `frame_max` can't be published.
#[must_use]
pub fn header_frame(properties: &Properties) -> usize {
    let Properties {
        content_type,
        content_encoding,
        headers,
        delivery_mode,
        priority,
        correlation_id,
        reply_to,
        expiration,
        message_id,
        timestamp,
        kind,
        user_id,
        app_id,
        cluster_id,
    } = properties;
    let texts = [
        content_type,
        content_encoding,
        correlation_id,
        reply_to,
        expiration,
        message_id,
        kind,
        user_id,
        app_id,
        cluster_id,
    ];
    let texts: usize = texts.into_iter().flatten().map(|text| 1 + text.len()).sum();
    let octets = usize::from(delivery_mode.is_some()) + usize::from(priority.is_some());
    let timestamp = if timestamp.is_some() { 8 } else { 0 };
    FRAME + CONTENT_HEADER + texts + octets + timestamp + headers.as_ref().map_or(0, table)
}

/// The bytes by which a table grows with these fields.
#[must_use]
pub fn fields(fields: &HeaderTable) -> usize {
    fields.iter().map(|(name, field)| 1 + name.len() + value(field)).sum()
}

fn table(table: &HeaderTable) -> usize {
    4 + fields(table)
}

/// The size of a value in bytes, including its type tag.
fn value(field: &HeaderValue) -> usize {
    1 + match field {
        HeaderValue::Void => 0,
        HeaderValue::Bool(_) | HeaderValue::I8(_) | HeaderValue::U8(_) => 1,
        HeaderValue::I16(_) | HeaderValue::U16(_) => 2,
        HeaderValue::I32(_) | HeaderValue::U32(_) | HeaderValue::F32(_) => 4,
        HeaderValue::Decimal { .. } => 5,
        HeaderValue::I64(_) | HeaderValue::F64(_) | HeaderValue::Timestamp(_) => 8,
        HeaderValue::Short(text) => 1 + text.len(),
        HeaderValue::Text(bytes) | HeaderValue::Bytes(bytes) => 4 + bytes.len(),
        HeaderValue::Array(values) => 4 + values.iter().map(value).sum::<usize>(),
        HeaderValue::Table(fields) => table(fields),
    }
}
