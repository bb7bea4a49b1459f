//! What client frameworks record in a message. A failure is read only from the row of its last writer.
//! [`rows_of`] lists the rows for each broker. A `FrameworkTable` adds the row that a user has described.

mod custom;
mod header_filter;
pub mod json;
mod kafka_headers;
mod kafka_table;
mod kafka_writer;
mod location;
mod nats_table;
pub mod php;
mod sqs_table;
mod suggestion;
pub(crate) mod table;
mod writer;

use std::cell::LazyCell;

pub use self::custom::{CustomFrameworkRow, FrameworkColumn, FrameworkTable, PayloadField};
use self::header_filter::HeaderFilter;
pub(crate) use self::kafka_headers::newest_value;
use self::kafka_table::RECORD_FRAMEWORKS;
pub(crate) use self::kafka_table::{
    HeaderPlacement, RecordColumns, binary_number_bytes, is_deserialization_header,
};
pub use self::kafka_table::{is_body_copy, is_record_error_text};
pub use self::kafka_writer::all_record_rows;
use self::kafka_writer::is_inherited_topic;
pub(crate) use self::kafka_writer::{match_record_rows, record_rows};
pub use self::location::{FieldLocation, FrameworkMarker};
pub use self::sqs_table::is_sqs_error_text;
pub(crate) use self::sqs_table::sqs_row;
pub use self::suggestion::RowSuggestion;
pub(crate) use self::table::{EASYNETQ, FAILURE_STAMP, MASSTRANSIT_TYPE, REBUS_DETAILS, WATERMILL_REASON};
pub use self::table::{FRAMEWORKS, SNEAKERS_INFO};
use crate::message::broker::BrokerKind;
use crate::message::header_types::HeaderTypes;
use crate::message::{HeaderValue, Message, MessageOrigin};

/// The locations of one value, in order of preference.
pub type FieldLocations = &'static [FieldLocation];

/// A row of [`FRAMEWORKS`].
#[derive(Debug)]
pub struct FrameworkFormat {
    /// The framework's name.
    pub name: &'static str,
    /// The row applies to a message with any of these; without markers, to every message.
    pub markers: &'static [FrameworkMarker],
    /// The type of the error.
    pub error_type: FieldLocations,
    /// The message of the error.
    pub error_message: FieldLocations,
    /// The printed exception. Its type and message take precedence over `error_type` and `error_message`.
    pub exception: FieldLocations,
    /// Stack frames alone.
    pub frames: FieldLocations,
    /// The time of the failure.
    pub failure_time: FieldLocations,
    /// The queue of the failed consumer.
    pub work_queue: FieldLocations,
    /// The parts of that queue's name, which dots separate.
    pub work_queue_parts: FieldLocations,
    /// Whether the framework can publish a dead letter with the name of its work queue as the routing key.
    pub routes_by_queue_name: bool,
    /// The topic of the failed consumer: the name of its queue, or of a fanout exchange that leads to its queue.
    pub topic: FieldLocations,
    /// The exchange, and the routing key unless it is empty, with which the consumer has received the message.
    pub origin: Option<(OriginWitness, FieldLocation, Option<FieldLocation>)>,
    /// The message's type, or the name of its task.
    pub message_type: FieldLocations,
    /// An id that is the same after each failure, if the framework does not use the property `message_id`.
    pub id: FieldLocations,
    /// A counter of attempts, and the number to add for attempts that it doesn't count.
    pub attempts: Option<(FieldLocation, u64)>,
    /// State that would deny a replayed message its retries, or keep it from reaching the dead-letter queue again.
    pub retry_state: FieldLocations,
    /// The time after which the message expires.
    pub deadline: FieldLocations,
    /// The duration after which the message expires.
    pub time_to_live: FieldLocations,
    /// How a dead letter wraps the failed message.
    pub envelope: Option<EnvelopeFormat>,
    /// Behaviour that a replay or a read must allow for.
    pub hazard: Option<FrameworkHazard>,
    /// The prefixes of the headers, other than error texts, that every export contains.
    pub exported: &'static [&'static str],
    /// Exported headers whose values an inspection counts for each cause.
    pub counted: &'static [&'static str],
    /// The header types that its consumers accept.
    pub header_types: HeaderTypes,
    /// Only for a framework that writes records.
    pub record: Option<RecordColumns>,
}

/// What recorded the origin of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OriginWitness {
    /// Redrive, at an earlier replay.
    Redrive,
    /// The broker, at the first death.
    Broker,
    /// rabbitkit.
    Rabbitkit,
    /// Spring AMQP.
    Spring,
    /// EasyNetQ, whose error queue holds envelopes: the message itself is inside the body.
    EasyNetQ,
    /// MassTransit; the exchange of a receive endpoint has its queue's name.
    MassTransit,
}

/// How a dead letter wraps the failed message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnvelopeFormat {
    /// The body has the message as a string, and its properties.
    EasyNetQ,
    /// A header has the properties, and the body is unchanged.
    SneakersHeader,
    /// The body has the message and its properties in Base64.
    SneakersBody,
}

/// Behaviour of a framework that a replay or a read must allow for.
#[derive(Clone, Copy, Debug)]
pub enum FrameworkHazard {
    /// By default its consumers acknowledge a message that fails.
    AcknowledgesFailures,
    /// Its consumers reject a redelivered message without handling it.
    RejectsRedelivered,
    /// A message with this field has a signature that is valid only once, and for a short time.
    SignatureExpires(FieldLocation),
    /// A message with one of these fields has a retry counter in its body, which may be encrypted or binary.
    CountsInBody(FieldLocations),
    /// This time ends the retries instead of a counter. Without it they may never end.
    RetriesUntil(FieldLocation),
}

impl FrameworkFormat {
    pub fn applies_to(&self, message: &Message) -> bool {
        self.markers.is_empty() || self.markers.iter().any(|marker| marker.is_in(message))
    }
}

/// The rows that can apply to the messages of a broker.
pub fn rows_of(broker: BrokerKind) -> &'static [FrameworkFormat] {
    match broker {
        BrokerKind::RabbitMq => FRAMEWORKS,
        BrokerKind::Kafka => RECORD_FRAMEWORKS,
        BrokerKind::Sqs => sqs_table::SQS_FRAMEWORKS,
        BrokerKind::Nats => nats_table::NATS_FRAMEWORKS,
    }
}

/// The rows that describe a message and its last failure.
pub fn formats(message: &Message) -> impl Iterator<Item = &'static FrameworkFormat> {
    formats_with(message, |_| true)
}

/// As [`formats`], for the rows that have a column. The markers of other rows are not searched.
pub(crate) fn formats_with(
    message: &Message,
    has_column: impl Fn(&FrameworkFormat) -> bool + Copy,
) -> impl Iterator<Item = &'static FrameworkFormat> {
    let known = record_rows(&message.origin).chain(service_row(&message.origin));
    let filter = LazyCell::new(|| HeaderFilter::of(message));
    let is_current = move |row: &&FrameworkFormat| {
        let applies = |row: &&FrameworkFormat| filter.applies(row, message);
        has_column(row)
            && applies(row)
            && !writer::is_superseded(row, unordered_rows(message).filter(applies), message)
    };
    known.filter(move |row| has_column(row)).chain(unordered_rows(message).filter(is_current))
}

/// As [`formats`], including the writers of earlier failures, whose state a replay must reset too.
pub(crate) fn all_formats(message: &Message) -> impl Iterator<Item = &'static FrameworkFormat> {
    let known = all_record_rows(&message.origin).chain(service_row(&message.origin));
    let filter = LazyCell::new(|| HeaderFilter::of(message));
    known.chain(unordered_rows(message).filter(move |row| filter.applies(row, message)))
}

/// The candidates on a broker whose headers have no order. A record's rows were matched when it was read.
fn unordered_rows(message: &Message) -> impl Iterator<Item = &'static FrameworkFormat> + use<> {
    let rows = match message.origin.broker() {
        BrokerKind::Kafka => &[],
        broker @ (BrokerKind::RabbitMq | BrokerKind::Sqs | BrokerKind::Nats) => rows_of(broker),
    };
    let is_by_consumer = service_row(&message.origin).is_none();
    rows.iter().filter(move |row| is_by_consumer || !row.records_failures())
}

/// The row of the service that has written a dead letter. No header of a consumer then explains its failure.
pub fn service_row(origin: &MessageOrigin) -> Option<&'static FrameworkFormat> {
    match origin {
        MessageOrigin::Sqs(sqs) => sqs_table::sqs_row_of(sqs),
        MessageOrigin::Nats(nats) => nats_table::nats_row_of(nats),
        MessageOrigin::RabbitMq | MessageOrigin::Kafka(_) => None,
    }
}

/// Whether several writers name different work queues, and nothing shows which of them was the last.
pub fn has_ambiguous_writer(message: &Message, frameworks: &FrameworkTable) -> bool {
    let is_ambiguous = match message.origin.kafka() {
        Some(record) => record.rows.is_ambiguous,
        None => {
            let mut queues = recorded_queues(message);
            queues.next().is_some_and(|first| queues.any(|other| other != first))
        }
    };
    is_ambiguous && frameworks.custom_text(message, FrameworkColumn::WorkQueue).is_none()
}

fn recorded_queues(message: &Message) -> impl Iterator<Item = String> {
    formats_with(message, |row| !row.work_queue.is_empty() || !row.work_queue_parts.is_empty())
        .filter_map(|row| row.read_work_queue(message))
}

/// Removes what writers have recorded in the headers, which would be taken for the record of the next failure.
pub(crate) fn remove_failure_headers(message: &mut Message) {
    let writers = Vec::from_iter(unordered_rows(message).filter(|row| row.applies_to(message)));
    let headers = message.properties.headers.get_or_insert_default();
    headers.retain(|name, _| !writers.iter().any(|row| row.has_failure_in(name)));
}

/// The values of a message in one column, in the order of the rows.
pub fn values(
    message: &Message,
    column: fn(&FrameworkFormat) -> FieldLocations,
) -> impl Iterator<Item = HeaderValue> {
    let rows = formats_with(message, move |row| !column(row).is_empty());
    rows.flat_map(column).filter_map(|location| location.read(message))
}

/// The times that the last writer has recorded, in seconds since 1970.
pub fn failure_times(message: &Message) -> impl Iterator<Item = u64> {
    formats_with(message, |row| !row.failure_time.is_empty()).flat_map(|row| row.failure_time).filter_map(
        |location| {
            location
                .read(message)?
                .as_time()
                .filter(|_| !kafka_writer::precedes_last_writer(&message.origin, location))
        },
    )
}

/// The queue of the failed consumer, unless that is ambiguous.
pub fn work_queue(message: &Message, frameworks: &FrameworkTable) -> Option<String> {
    frameworks.custom_text(message, FrameworkColumn::WorkQueue).or_else(|| {
        let mut queues = recorded_queues(message);
        queues.next().filter(|first| queues.all(|other| other == *first))
    })
}

/// The failure headers that tell the messages of one cause apart.
pub fn counted_headers() -> impl Iterator<Item = &'static str> {
    FRAMEWORKS.iter().flat_map(|row| row.counted).copied()
}

/// Whether a built-in framework keeps the state of its retries in this header.
pub fn is_retry_state_header(name: &str) -> bool {
    FRAMEWORKS.iter().flat_map(|row| row.retry_state).any(|state| state.is_in_header(name))
}

/// The header types that all frameworks of a message accept.
pub(crate) fn accepted_header_types(message: &Message) -> HeaderTypes {
    if !message.origin.is_rabbitmq() {
        return HeaderTypes::Strings;
    }
    let mut restricted = FRAMEWORKS.iter().filter(|row| row.header_types != HeaderTypes::Any);
    restricted.find(|row| row.applies_to(message)).map_or(HeaderTypes::Any, |row| row.header_types)
}

/// The warning for a user who has read this message, if its framework treats redelivered messages differently.
pub fn redelivery_warning(message: &Message) -> Option<String> {
    let mut rows =
        formats_with(message, |row| matches!(row.hazard, Some(FrameworkHazard::RejectsRedelivered)));
    let name = rows.next()?.name;
    Some(format!(
        "RabbitMQ has marked the messages that were read as redelivered. A {name} consumer of this queue counts that \
         as a failed attempt, and deletes a message that has no retry left: allow it at least one retry, or move the \
         messages with redrive replay"
    ))
}
