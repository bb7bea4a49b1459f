//! The replay id: how consumers recognise a message that a crash published twice.

use aws_lc_rs::digest::{Context, Digest, SHA256};

use crate::message::broker::identifying_items;
use crate::message::origin::kafka::RecordView;
use crate::message::{HeaderValue, Message, Properties, death};

/// Headers that the broker changes with every delivery, even if a message is only inspected or read again after a
/// crash. Hashing them would give the two copies different ids.
const COUNTERS: [&str; 2] = ["x-delivery-count", "x-acquired-count"];
const USUAL_HEADER_BYTES: usize = 2048;

/// The id of a message in a run: 32 hexadecimal digits.
///
/// It is a hash of the run, the exchange and routing key, all properties and headers except the delivery counters, the
/// body and the time of the last death. Reading the message again gives the same id. Two messages share an id only if
/// they are equal in all of these, and the plan counts such messages. The id of a Kafka record covers its topic id,
/// position, timestamp and key instead.
#[must_use]
pub fn replay_id(run: &str, message: &Message) -> String {
    let digest = match RecordView::of(&message.properties) {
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
    hash.number(death::last_time(message));
    hash.finish_with(&message.body)
}

/// A truncated partition uses its offsets again, so the position alone is not enough.
fn record_digest(run: &str, record: RecordView<'_>) -> Digest {
    let mut hash = Hash::new();
    hash.bytes(run.as_bytes());
    hash.bytes(record.topic_id.as_bytes());
    hash.bytes(&record.position.partition.to_be_bytes());
    hash.bytes(&record.position.offset.to_be_bytes());
    hash.bytes(&record.timestamp.to_be_bytes());
    hash.finish_with(record.key.unwrap_or_default())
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
        identifying_items(properties).iter().for_each(|item| self.value(item));
        self.headers(properties);
    }

    fn headers(&mut self, properties: &Properties) {
        // A table that has only the counters hashes like a missing table.
        let counted = |name: &&String| !COUNTERS.contains(&name.as_str());
        let all = properties.shown_headers().filter(|(name, _)| counted(name));
        for (name, value) in all {
            self.bytes(name.as_bytes());
            self.value(value);
        }
        self.0.push(0xFF);
    }

    fn value(&mut self, value: &HeaderValue) {
        let mut scalar = |kind: u8, bytes: &[u8]| {
            self.0.push(kind);
            self.bytes(bytes);
        };
        match value {
            HeaderValue::Bool(value) => scalar(b't', &[u8::from(*value)]),
            HeaderValue::I8(value) => scalar(b'b', &value.to_be_bytes()),
            HeaderValue::U8(value) => scalar(b'B', &value.to_be_bytes()),
            HeaderValue::I16(value) => scalar(b's', &value.to_be_bytes()),
            HeaderValue::U16(value) => scalar(b'u', &value.to_be_bytes()),
            HeaderValue::I32(value) => scalar(b'I', &value.to_be_bytes()),
            HeaderValue::U32(value) => scalar(b'i', &value.to_be_bytes()),
            HeaderValue::I64(value) => scalar(b'l', &value.to_be_bytes()),
            HeaderValue::F32(value) => scalar(b'f', &value.to_bits().to_be_bytes()),
            HeaderValue::F64(value) => scalar(b'd', &value.to_bits().to_be_bytes()),
            HeaderValue::Decimal { scale, value } => {
                scalar(b'D', &[&[*scale][..], &value.to_be_bytes()[..]].concat());
            }
            HeaderValue::Short(text) => scalar(b'_', text.as_bytes()),
            HeaderValue::Text(bytes) => scalar(b'S', bytes),
            HeaderValue::Timestamp(seconds) => scalar(b'T', &seconds.to_be_bytes()),
            HeaderValue::Bytes(bytes) => scalar(b'x', bytes),
            HeaderValue::Void => scalar(b'V', &[]),
            HeaderValue::Array(values) => {
                scalar(b'A', &(values.len() as u64).to_be_bytes());
                values.iter().for_each(|value| self.value(value));
            }
            HeaderValue::Table(table) => {
                scalar(b'F', &(table.len() as u64).to_be_bytes());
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
