//! The replay id: how consumers recognise a message that a crash published twice.

use aws_lc_rs::digest::{Context, Digest, SHA256};

use crate::message::origin::{KafkaMetadata, NatsMetadata, SqsMetadata};
use crate::message::{HeaderValue, Message, MessageOrigin, Properties, death};

/// Headers that the broker changes with every delivery, even if a message is only inspected or read again after a
/// crash. Hashing them would give the two copies different ids.
const COUNTERS: [&str; 2] = ["x-delivery-count", "x-acquired-count"];
const USUAL_HEADER_BYTES: usize = 2048;

// The tags of the types that both headers and origins have.
const BOOL: u8 = b't';
const I32: u8 = b'I';
const I64: u8 = b'l';
const SHORT: u8 = b'_';
const TEXT: u8 = b'S';
const TIMESTAMP: u8 = b'T';
const BYTES: u8 = b'x';
const VOID: u8 = b'V';
const ARRAY: u8 = b'A';
const TABLE: u8 = b'F';

/// The id of a message in a run: 32 hexadecimal digits.
///
/// It is a hash of the run, the exchange and routing key, all properties and headers except the delivery counters, the
/// body and the time of the last death. Reading the message again gives the same id. Two messages share an id only if
/// they are equal in all of these, and the plan counts such messages. The id of a Kafka record covers its topic id,
/// position, timestamp and key instead.
#[must_use]
pub fn replay_id(run: &str, message: &Message) -> String {
    let digest = match message.origin.kafka() {
        Some(record) => record_digest(run, record),
        None => digest(run, message),
    };
    let id = digest.as_ref()[..16].iter().fold(0, |number, byte| number << 8 | u128::from(*byte));
    format!("{id:032x}")
}

/// A hash of the whole message, for counting duplicates. For an AMQP message it is the first 64 bits of the id.
#[must_use]
pub fn short_id(run: &str, message: &Message) -> u64 {
    let digest = digest(run, message);
    digest.as_ref()[..8].iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

fn digest(run: &str, message: &Message) -> Digest {
    let mut hash = Hash::new();
    hash.bytes(run.as_bytes());
    hash.bytes(message.exchange.as_bytes());
    hash.bytes(message.routing_key.as_bytes());
    hash.properties(&message.properties);
    hash.origin(&message.origin);
    hash.headers(&message.properties);
    hash.number(death::last_time(message));
    hash.finish_with(&message.body)
}

/// A truncated partition uses its offsets again, so the position alone is not enough.
fn record_digest(run: &str, record: &KafkaMetadata) -> Digest {
    let mut hash = Hash::new();
    hash.bytes(run.as_bytes());
    hash.bytes(record.topic_id.as_bytes());
    hash.bytes(&record.position.partition.to_be_bytes());
    hash.bytes(&record.position.offset.to_be_bytes());
    hash.bytes(&record.timestamp.to_be_bytes());
    hash.finish_with(record.key.as_deref().unwrap_or_default())
}

/// Hashes each part with its type and length, so that different messages never produce the same input.
/// The short parts are collected first, because each call of the hash function has a cost.
struct Hash(Vec<u8>);

impl Hash {
    fn new() -> Self {
        Self(Vec::with_capacity(USUAL_HEADER_BYTES))
    }

    fn finish_with(mut self, bytes: &[u8]) -> Digest {
        self.0.extend_from_slice(&(bytes.len() as u64).to_be_bytes());
        let mut context = Context::new(&SHA256);
        context.update(&self.0);
        context.update(bytes);
        context.finish()
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(&(bytes.len() as u64).to_be_bytes());
        self.0.extend_from_slice(bytes);
    }

    fn tagged(&mut self, tag: u8, bytes: &[u8]) {
        self.0.push(tag);
        self.bytes(bytes);
    }

    fn optional(&mut self, tag: u8, bytes: Option<impl AsRef<[u8]>>) {
        match bytes {
            Some(bytes) => self.tagged(tag, bytes.as_ref()),
            None => self.tagged(VOID, &[]),
        }
    }

    fn number(&mut self, number: Option<u64>) {
        self.0.push(u8::from(number.is_some()));
        self.0.extend_from_slice(&number.unwrap_or_default().to_be_bytes());
    }

    fn text(&mut self, text: Option<&str>) {
        self.0.push(u8::from(text.is_some()));
        self.bytes(text.unwrap_or_default().as_bytes());
    }

    fn properties(&mut self, properties: &Properties) {
        // Without `..`, so that a new property can't be forgotten here.
        let Properties {
            content_type,
            content_encoding,
            headers: _,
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
            message_id,
            content_type,
            content_encoding,
            correlation_id,
            reply_to,
            expiration,
            kind,
            user_id,
            app_id,
            cluster_id,
        ];
        for text in texts {
            self.text(text.as_deref());
        }
        self.number(delivery_mode.map(u64::from));
        self.number(priority.map(u64::from));
        self.number(*timestamp);
    }

    /// Each field counts as a header's value of the type with that tag. Plans and exports store the result, so the
    /// order and the tags are fixed. Fields that follow from the rest of the message are left out.
    fn origin(&mut self, origin: &MessageOrigin) {
        match origin {
            MessageOrigin::RabbitMq => {}
            MessageOrigin::Kafka(record) => self.kafka(record),
            MessageOrigin::Sqs(sqs) => self.sqs(sqs),
            MessageOrigin::Nats(nats) => self.nats(nats),
        }
    }

    fn kafka(&mut self, record: &KafkaMetadata) {
        self.tagged(SHORT, record.topic_id.as_bytes());
        self.tagged(I32, &record.position.partition.to_be_bytes());
        self.tagged(I64, &record.position.offset.to_be_bytes());
        self.tagged(I64, &record.timestamp.to_be_bytes());
        self.optional(BYTES, record.key.as_ref());
        self.tagged(BOOL, &[u8::from(record.has_null_value)]);
        self.tagged(BYTES, &record.packed_order);
    }

    fn sqs(&mut self, sqs: &SqsMetadata) {
        self.tagged(SHORT, sqs.queue_arn.as_bytes());
        self.optional(TIMESTAMP, sqs.sent_at.map(u64::to_be_bytes));
        for text in [&sqs.group, &sqs.sequence_number, &sqs.deduplication_id, &sqs.source_arn, &sqs.trace] {
            self.optional(SHORT, text.as_ref());
        }
        self.tagged(TABLE, &(sqs.types.len() as u64).to_be_bytes());
        for (attribute, data_type) in &sqs.types {
            self.bytes(attribute.as_bytes());
            self.tagged(TEXT, data_type.as_bytes());
        }
    }

    fn nats(&mut self, nats: &NatsMetadata) {
        self.tagged(SHORT, nats.work_queue.as_bytes());
        self.tagged(SHORT, nats.subject.as_bytes());
        self.optional(SHORT, nats.kind.map(|kind| kind.reason()));
        let numbers = [
            Some(nats.sequence),
            Some(nats.stored_at.0),
            Some(nats.failed_at.0),
            nats.stream_sequence,
            nats.published_at.map(|time| time.0),
            nats.deliveries,
        ];
        self.tagged(ARRAY, &(numbers.len() as u64).to_be_bytes());
        for number in numbers {
            self.optional(I64, number.map(u64::to_be_bytes));
        }
    }

    fn headers(&mut self, properties: &Properties) {
        // A table that has only the counters hashes like a missing table.
        let counted = |name: &&String| !COUNTERS.contains(&name.as_str());
        let all = properties.iter_headers().filter(|(name, _)| counted(name));
        for (name, value) in all {
            self.bytes(name.as_bytes());
            self.value(value);
        }
        self.0.push(0xFF);
    }

    fn value(&mut self, value: &HeaderValue) {
        match value {
            HeaderValue::Bool(value) => self.tagged(BOOL, &[u8::from(*value)]),
            HeaderValue::I8(value) => self.tagged(b'b', &value.to_be_bytes()),
            HeaderValue::U8(value) => self.tagged(b'B', &value.to_be_bytes()),
            HeaderValue::I16(value) => self.tagged(b's', &value.to_be_bytes()),
            HeaderValue::U16(value) => self.tagged(b'u', &value.to_be_bytes()),
            HeaderValue::I32(value) => self.tagged(I32, &value.to_be_bytes()),
            HeaderValue::U32(value) => self.tagged(b'i', &value.to_be_bytes()),
            HeaderValue::I64(value) => self.tagged(I64, &value.to_be_bytes()),
            HeaderValue::F32(value) => self.tagged(b'f', &value.to_bits().to_be_bytes()),
            HeaderValue::F64(value) => self.tagged(b'd', &value.to_bits().to_be_bytes()),
            HeaderValue::Decimal { scale, value } => {
                self.tagged(b'D', &[&[*scale][..], &value.to_be_bytes()[..]].concat());
            }
            HeaderValue::Short(text) => self.tagged(SHORT, text.as_bytes()),
            HeaderValue::Text(bytes) => self.tagged(TEXT, bytes),
            HeaderValue::Timestamp(seconds) => self.tagged(TIMESTAMP, &seconds.to_be_bytes()),
            HeaderValue::Bytes(bytes) => self.tagged(BYTES, bytes),
            HeaderValue::Void => self.tagged(VOID, &[]),
            HeaderValue::Array(values) => {
                self.tagged(ARRAY, &(values.len() as u64).to_be_bytes());
                values.iter().for_each(|value| self.value(value));
            }
            HeaderValue::Table(table) => {
                self.tagged(TABLE, &(table.len() as u64).to_be_bytes());
                for (name, value) in table {
                    self.bytes(name.as_bytes());
                    self.value(value);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::HeaderTable;

    fn message(headers: impl IntoIterator<Item = (&'static str, HeaderValue)>) -> Message {
        let headers: HeaderTable =
            headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        Message {
            properties: Properties { headers: Some(headers), ..Properties::default() },
            body: b"body".to_vec(),
            ..Message::default()
        }
    }

    #[test]
    fn a_message_that_is_read_again_has_the_same_id() {
        let first = message([("x", HeaderValue::I32(1))]);
        let mut again = message([
            ("x", HeaderValue::I32(1)),
            ("x-delivery-count", HeaderValue::I64(4)),
            ("x-acquired-count", HeaderValue::I64(7)),
        ]);
        again.redelivered = true;
        assert_eq!(replay_id("run", &first), replay_id("run", &again));
        let mut bare = message([]);
        bare.properties.headers = None;
        assert_eq!(
            replay_id("run", &bare),
            replay_id("run", &message([("x-delivery-count", HeaderValue::I64(1))]))
        );
    }

    #[test]
    fn id_changes_with_the_run_and_every_part_of_the_message() {
        let base = message([("x", HeaderValue::I32(1))]);
        let changes: [fn(&mut Message); 9] = [
            |message| message.body.push(0),
            |message| message.exchange.push('x'),
            |message| message.routing_key.push('x'),
            |message| message.properties.message_id = Some("m".to_owned()),
            |message| message.properties.app_id = Some(String::new()),
            |message| message.properties.timestamp = Some(0),
            |message| message.properties.priority = Some(0),
            |message| *message = self::message([("x", HeaderValue::I64(1))]),
            |message| *message = self::message([("x", HeaderValue::Array(vec![HeaderValue::I32(1)]))]),
        ];
        let mut ids = vec![replay_id("run", &base), replay_id("other", &base)];
        for change in changes {
            let mut other = base.clone();
            change(&mut other);
            ids.push(replay_id("run", &other));
        }
        let distinct: std::collections::BTreeSet<_> = ids.iter().collect();
        assert_eq!(distinct.len(), ids.len());
        assert!(ids.iter().all(|id| id.len() == 32));
    }

    #[test]
    fn short_id_is_a_prefix_of_the_id() {
        let message = message([]);
        assert!(replay_id("r", &message).starts_with(&format!("{:016x}", short_id("r", &message))));
    }
}
