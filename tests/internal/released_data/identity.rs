//! The same message gets the fingerprint, the cause id and the export line that the release has given it. Approved plans,
//! archives and users' selections contain these values.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::kafka::record::{Record, RecordHeader, RecordOrigin};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::nats::format::{ConsumerName, StoredMessage};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::sqs::format::{Arn, AttributeValue, MessageAttribute, ReceivedMessage};
use redrive_replay::inspection::export::{ExportRules, ExportedMessage};
use rstest::rstest;
use serde_json::Value;

use super::{read, read_messages};

const COMMIT: &str = "7f8b5ca";

fn parse_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn decode(value: &Value) -> Option<Vec<u8>> {
    value.as_str().map(|text| BASE64_STANDARD.decode(text).unwrap())
}

/// Compares the bytes of each line, which include the cause, the variant and the fingerprint.
fn assert_exported_as(messages: Vec<Message>, export: &str) {
    assert_eq!(messages.len(), export.lines().count());
    let count = messages.len() as u64;
    let queues = PipelineQueues::default();
    let context = FailureContext { queues: &queues, frameworks: FrameworkTable::BUILT_IN };
    let rules = ExportRules { headers: None, with_bodies: true };
    for ((message, released), sequence) in messages.into_iter().zip(export.lines()).zip(1..) {
        let fingerprint = Fingerprint::of(&message);
        let variant = CauseVariant::read(&message, &Cause::read(&message, context), context.frameworks);
        let mut line = ExportedMessage::of_variant(message, &variant, &rules, context.frameworks)
            .with_fingerprint(fingerprint);
        line.sequence = Some(sequence);
        line.last = sequence == count;
        assert_eq!(serde_json::to_string(&line).unwrap(), released);
    }
}

/// A line from RabbitMQ has every byte and type of its AMQP message.
#[rstest]
#[case(".", "export.jsonl")]
#[case(".", "originals.jsonl")]
#[case("rabbitmq", "varied-export.jsonl")]
#[case("rabbitmq", "parking-lot.jsonl")]
#[case("rabbitmq", "recent-errors.jsonl")]
#[case("kafka", "export.jsonl")]
#[case("kafka", "varied-export.jsonl")]
#[case("sqs", "export.jsonl")]
#[case("sqs", "varied-export.jsonl")]
#[case("sqs", "fifo-export.jsonl")]
#[case("nats", "export.jsonl")]
#[case("nats", "applied-export.jsonl")]
#[case("nats", "varied-export.jsonl")]
fn message_from_an_export_gets_its_released_line(#[case] folder: &str, #[case] file: &str) {
    let export = read(COMMIT, folder, file);
    assert_exported_as(read_messages(&export), &export);
}

fn to_record(stored: &Value) -> Record {
    let to_header =
        |pair: &Value| RecordHeader { name: pair[0].as_str().unwrap().to_owned(), value: decode(&pair[1]) };
    Record {
        partition: stored["partition"].as_i64().unwrap().try_into().unwrap(),
        offset: stored["offset"].as_i64().unwrap(),
        timestamp: stored["timestamp"].as_i64().unwrap(),
        key: decode(&stored["key"]),
        value: decode(&stored["value"]),
        headers: stored["headers"].as_array().unwrap().iter().map(to_header).collect(),
    }
}

fn read_kafka_messages() -> Vec<Message> {
    let exported = parse_lines(&read(COMMIT, "kafka", "varied-export.jsonl"));
    let topic_id = exported[0]["record"]["topicId"].as_str().unwrap();
    let stored = parse_lines(&read(COMMIT, "kafka", "varied-messages.jsonl"));
    stored.iter().map(|one| to_record(one).into_message("released-varied-dlt", topic_id)).collect()
}

#[test]
fn record_of_kafka_gets_its_released_line() {
    // The ledger hides the first record, which was replayed.
    assert_exported_as(read_kafka_messages().split_off(1), &read(COMMIT, "kafka", "varied-export.jsonl"));
}

#[test]
fn record_that_has_failed_again_keeps_its_first_position() {
    let messages = read_kafka_messages();
    let [first, again] = [messages.first(), messages.last()]
        .map(|message| RecordOrigin::of(message.unwrap(), FrameworkTable::BUILT_IN));
    assert_eq!((first.replay, again.replay), (0, 1));
    assert_eq!(again.first.unwrap().to_string(), "released-orders:0:0");
    assert_eq!(again.last.unwrap().to_string(), "released-orders:0:3");
    assert_eq!(again.arrival_millis, first.arrival_millis);
}

fn to_received(stored: &Value) -> ReceivedMessage {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let system = |name: &str| text(&stored["Attributes"][name]);
    let to_attribute = |one: &Value| MessageAttribute {
        data_type: text(&one["DataType"]).unwrap(),
        value: match decode(&one["BinaryValue"]) {
            Some(bytes) => AttributeValue::Binary(bytes),
            None => AttributeValue::Text(text(&one["StringValue"]).unwrap()),
        },
    };
    let attributes = stored["MessageAttributes"].as_object().into_iter().flatten();
    ReceivedMessage {
        id: text(&stored["MessageId"]).unwrap(),
        body: text(&stored["Body"]).unwrap(),
        attributes: attributes.map(|(name, one)| (name.clone(), to_attribute(one))).collect(),
        sent_at: system("SentTimestamp").map(|millis| millis.parse().unwrap()),
        group: system("MessageGroupId"),
        sequence_number: system("SequenceNumber"),
        deduplication_id: system("MessageDeduplicationId"),
        source_arn: system("DeadLetterQueueSourceArn"),
        trace: system("AWSTraceHeader"),
    }
}

#[rstest]
fn message_of_sqs_gets_its_released_line(#[values("varied", "fifo")] name: &str) {
    let export = read(COMMIT, "sqs", &format!("{name}-export.jsonl"));
    let stored = parse_lines(&read(COMMIT, "sqs", &format!("{name}-messages.jsonl")));
    // Each read of a queue has another order.
    let to_message = |line: &Value| {
        let received = stored.iter().find(|one| one["MessageId"] == line["properties"]["messageId"]).unwrap();
        to_received(received).into_message(&Arn::parse(line["sqs"]["queueArn"].as_str().unwrap()).unwrap())
    };
    assert_exported_as(parse_lines(&export).iter().map(to_message).collect(), &export);
}

#[test]
fn message_of_nats_gets_its_released_line() {
    let name = ConsumerName::new("ORDERS", "billing").unwrap();
    let to_message = |line| serde_json::from_str::<StoredMessage>(line).unwrap().into_message(&name);
    let stored = read(COMMIT, "nats", "varied-messages.jsonl");
    assert_exported_as(
        stored.lines().map(to_message).collect(),
        &read(COMMIT, "nats", "varied-export.jsonl"),
    );
}
