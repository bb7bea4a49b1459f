use rstest::rstest;

use super::*;
use crate::message::fingerprint::Fingerprint;
use crate::message::{HeaderTable, Message, size};

fn kafka() -> MessageOrigin {
    let mut packed_order = Vec::new();
    OrderedHeader { name: "a", value: OrderedValue::Shown }.append_to(&mut packed_order);
    MessageOrigin::Kafka(Box::new(KafkaMetadata {
        topic_id: "id".to_owned(),
        position: RecordPosition { partition: 1, offset: 2 },
        timestamp: -1,
        key: Some("key".into()),
        has_null_value: true,
        packed_order,
        rows: MatchedRows { all: 3, current: 1, is_ambiguous: true },
        kept_source: Some(RecordSource { topic: Some("orders".to_owned()), partition: Some(3), group: None }),
        schema: Some(Ok([7; 32])),
    }))
}

fn sqs() -> MessageOrigin {
    MessageOrigin::Sqs(Box::new(SqsMetadata {
        queue_arn: "arn".to_owned(),
        sent_at: Some(1),
        group: Some("group".to_owned()),
        sequence_number: Some("2".to_owned()),
        deduplication_id: Some("hash".to_owned()),
        source_arn: Some("source".to_owned()),
        trace: Some("trace".to_owned()),
        types: [("n".to_owned(), "Number".to_owned())].into(),
        writer: DeadLetterWriter::RedrivePolicy,
        failed_resource: Some("orders".to_owned()),
    }))
}

fn nats() -> MessageOrigin {
    MessageOrigin::Nats(Box::new(NatsMetadata {
        work_queue: "ORDERS.billing".to_owned(),
        sequence: 1,
        stored_at: NatsTime(2),
        subject: "orders.new".to_owned(),
        failed_at: NatsTime(3),
        kind: Some(AdvisoryKind::Terminated),
        stream_sequence: Some(4),
        published_at: Some(NatsTime(5)),
        deliveries: Some(6),
    }))
}

/// Plans and exports store these values, so they must never change.
#[rstest]
#[case::empty_kafka(MessageOrigin::Kafka(Box::default()), "srftfflllqrhcrhk", 89)]
#[case::kafka(kafka(), "hcpmmnrqljcfqgkk", 156)]
#[case::empty_sqs(MessageOrigin::Sqs(Box::default()), "ksgssgkrjbrdbmqd", 50)]
#[case::sqs(sqs(), "crhmqjdcklpslgrd", 107)]
#[case::empty_nats(MessageOrigin::Nats(Box::default()), "bnfmnskgscnsmmrf", 74)]
#[case::nats(nats(), "phsthqcsstjmhgph", 133)]
fn origin_has_a_fixed_fingerprint_and_size(
    #[case] origin: MessageOrigin,
    #[case] fingerprint: &str,
    #[case] bytes: usize,
) {
    let mut message = Message { origin, ..Message::default() };
    message.properties.headers = Some(HeaderTable::new());
    assert_eq!(Fingerprint::of(&message).to_string(), fingerprint);
    assert_eq!(size::without_body(&message.origin, &message.properties), bytes);
}
