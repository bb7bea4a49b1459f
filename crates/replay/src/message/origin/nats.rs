//! The parts of a dead letter for which a message has no field.

use crate::message::broker::BrokerKind;
use crate::message::origin::nats_time::NatsTime;
use crate::message::{HeaderValue, Properties};
use crate::nats::format::AdvisoryKind;

const ITEMS: usize = 4;

/// The content of the reserved header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NatsView<'a> {
    /// `STREAM.CONSUMER` of the dead-letter queue that it was read from. Empty for an application's own stream,
    /// where `subject` is that of the dead letter until a replay prepares it.
    pub work_queue: &'a str,
    /// Its position in the dead-letter stream.
    pub sequence: u64,
    /// When it arrived in the dead-letter stream.
    pub stored_at: NatsTime,
    /// The subject of the failed message; empty if unknown. A consumer's own copy can name any subject.
    pub subject: &'a str,
    pub failed_at: NatsTime,
    /// `None` for a consumer's own copy, which also lacks the following fields.
    pub kind: Option<AdvisoryKind>,
    /// The position of the failed message in the application's stream.
    pub stream_sequence: Option<u64>,
    pub published_at: Option<NatsTime>,
    pub deliveries: Option<u64>,
}

impl<'a> NatsView<'a> {
    /// `None` for a message that is not from NATS.
    #[inline]
    pub fn of(properties: &'a Properties) -> Option<Self> {
        let items: &[HeaderValue; ITEMS] = BrokerKind::Nats.reserved_items(properties)?.try_into().ok()?;
        let [work_queue, subject, kind, HeaderValue::Array(numbers)] = items else { return None };
        let numbers: &[HeaderValue; 6] = numbers.as_slice().try_into().ok()?;
        let [sequence, stored_at, failed_at, stream_sequence, published_at, deliveries] =
            numbers.each_ref().map(|item| match item {
                HeaderValue::I64(number) => Some(number.cast_unsigned()),
                _ => None,
            });
        Some(Self {
            work_queue: work_queue.as_text()?,
            sequence: sequence?,
            stored_at: NatsTime(stored_at?),
            subject: subject.as_text()?,
            failed_at: NatsTime(failed_at?),
            kind: kind.as_text().and_then(AdvisoryKind::from_reason),
            stream_sequence,
            published_at: published_at.map(NatsTime),
            deliveries,
        })
    }

    pub(crate) fn to_header(self) -> HeaderValue {
        let numbers = [
            Some(self.sequence),
            Some(self.stored_at.0),
            Some(self.failed_at.0),
            self.stream_sequence,
            self.published_at.map(|time| time.0),
            self.deliveries,
        ];
        let to_item =
            |number: Option<u64>| number.map(u64::cast_signed).map_or(HeaderValue::Void, HeaderValue::I64);
        let items: [HeaderValue; ITEMS] = [
            HeaderValue::Short(self.work_queue.to_owned()),
            HeaderValue::Short(self.subject.to_owned()),
            self.kind.map_or(HeaderValue::Void, |kind| HeaderValue::Short(kind.reason().to_owned())),
            HeaderValue::Array(numbers.map(to_item).into()),
        ];
        BrokerKind::Nats.to_reserved_header(items)
    }
}
