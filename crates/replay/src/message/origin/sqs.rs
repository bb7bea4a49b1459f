//! The parts of an SQS message for which [`Message`] has no field.

use crate::message::broker::{BrokerKind, RESERVED_HEADER};
use crate::message::{HeaderTable, HeaderValue, Message, Properties};

pub(crate) const FIFO_SUFFIX: &str = ".fifo";
const ITEMS: usize = 10;

/// What has put a message into its dead-letter queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeadLetterWriter {
    /// A consumer's own copy, or any other sender that is not recognised.
    #[default]
    Consumer,
    /// SQS itself, after `maxReceiveCount` receives.
    RedrivePolicy,
    /// The body is an invocation record, with the payload and the error.
    LambdaDestination,
    /// The body is the payload, and nothing names the function.
    LambdaDeadLetterQueue,
    EventBridge,
    /// The body is the request to the target's API, and can be truncated.
    Scheduler,
    Sns,
    /// The body has only the positions of records in a stream.
    StreamPointer,
}

impl DeadLetterWriter {
    const ALL: [Self; 8] = [
        Self::Consumer,
        Self::RedrivePolicy,
        Self::LambdaDestination,
        Self::LambdaDeadLetterQueue,
        Self::EventBridge,
        Self::Scheduler,
        Self::Sns,
        Self::StreamPointer,
    ];

    /// [`Self::Consumer`] for a message that is not from SQS.
    pub fn of(message: &Message) -> Self {
        SqsView::of(&message.properties).map(|view| view.writer).unwrap_or_default()
    }
}

/// The content of the reserved header. It has nothing that differs between two reads.
#[derive(Clone, Copy, Debug, Default)]
pub struct SqsView<'a> {
    /// `MessageId`, which is stored in the property `message_id`.
    pub id: &'a str,
    /// The queue that it was read from.
    pub queue_arn: &'a str,
    /// `SentTimestamp`, in milliseconds since 1970.
    pub sent_at: Option<u64>,
    pub group: Option<&'a str>,
    pub sequence_number: Option<&'a str>,
    /// It can be a hash of the body, so it is hidden wherever the body is.
    pub deduplication_id: Option<&'a str>,
    /// `DeadLetterQueueSourceArn`, which only SQS can set. A restored message lacks it.
    pub source_arn: Option<&'a str>,
    /// `AWSTraceHeader`.
    pub trace: Option<&'a str>,
    /// The data types of attributes. Plain `String` and `Binary` are listed only for names that resemble Redrive's.
    pub types: Option<&'a HeaderTable>,
    /// Derived when the message is read, as `origin` is, so that no edit changes them.
    pub writer: DeadLetterWriter,
    /// The ARN or the name of what has failed, as the writer has recorded it.
    pub origin: Option<&'a str>,
}

impl<'a> SqsView<'a> {
    /// `None` for a message that is not from SQS.
    #[inline]
    pub fn of(properties: &'a Properties) -> Option<Self> {
        let items: &[HeaderValue; ITEMS] = BrokerKind::Sqs.reserved_items(properties)?.try_into().ok()?;
        let [
            queue_arn,
            sent_at,
            group,
            sequence_number,
            deduplication_id,
            source_arn,
            trace,
            types,
            writer,
            origin,
        ] = items;
        Some(Self {
            id: properties.message_id.as_deref().unwrap_or_default(),
            queue_arn: queue_arn.as_text()?,
            sent_at: if let HeaderValue::Timestamp(millis) = sent_at { Some(*millis) } else { None },
            group: group.as_text(),
            sequence_number: sequence_number.as_text(),
            deduplication_id: deduplication_id.as_text(),
            source_arn: source_arn.as_text(),
            trace: trace.as_text(),
            types: if let HeaderValue::Table(types) = types { Some(types) } else { None },
            writer: DeadLetterWriter::ALL
                .into_iter()
                .find(|known| writer.as_count() == Some(*known as u64))?,
            origin: origin.as_text(),
        })
    }

    pub fn listed_type(self, attribute: &str) -> Option<&'a str> {
        self.types?.get(attribute)?.as_text()
    }

    pub(crate) fn to_header(self) -> HeaderValue {
        let text =
            |text: Option<&str>| text.map_or(HeaderValue::Void, |text| HeaderValue::Short(text.to_owned()));
        let items: [HeaderValue; ITEMS] = [
            text(Some(self.queue_arn)),
            self.sent_at.map_or(HeaderValue::Void, HeaderValue::Timestamp),
            text(self.group),
            text(self.sequence_number),
            text(self.deduplication_id),
            text(self.source_arn),
            text(self.trace),
            HeaderValue::Table(self.types.cloned().unwrap_or_default()),
            HeaderValue::U8(self.writer as u8),
            text(self.origin),
        ];
        BrokerKind::Sqs.to_reserved_header(items)
    }
}

#[inline]
pub fn is_sqs_message(properties: &Properties) -> bool {
    BrokerKind::of(properties) == BrokerKind::Sqs
}

pub(crate) fn set_writer(properties: &mut Properties, writer: DeadLetterWriter) {
    if let Some(view) = SqsView::of(properties) {
        let changed = SqsView { writer, ..view }.to_header();
        properties.headers.get_or_insert_default().insert(RESERVED_HEADER.to_owned(), changed);
    }
}

pub fn is_fifo(queue: &str) -> bool {
    queue.ends_with(FIFO_SUFFIX)
}
