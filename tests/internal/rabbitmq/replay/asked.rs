//! Replay requests that use the production classifier, and messages of every kind.

use jiff::Timestamp;
use lapin::options::BasicPublishOptions;
use lapin::types::{AMQPValue, DecimalValue, FieldArray, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation};
use redrive_brokers::rabbitmq::convert;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_replay::selection::classifier::ReplayClassifier;
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::ReplayTarget;

use super::lab::{REQUEST, Start, Worker};
use crate::internal_tests::rabbitmq::replay_queues::{WORK, deliveries};
use crate::internal_tests::rabbitmq::support::Vhost;

/// A replay as its resource describes it.
pub(crate) struct Asked {
    pub(crate) criteria: Criteria,
    pub(crate) rewriting: Rewriting,
    pub(crate) target: ReplayTarget,
}

impl Asked {
    /// Replays every message to the work queue, with the default settings.
    pub(crate) fn all() -> Self {
        Self {
            criteria: Criteria::default(),
            rewriting: Rewriting {
                work_queue: "orders".to_owned(),
                request: REQUEST.to_owned(),
                run: "uid".to_owned(),
                on_failure: FailureHandling::DeadLetter,
                keep_expiration: false,
                idempotency: None,
                max_replays: 3,
                replay_limit_queue: None,
            },
            target: ReplayTarget::Queue(WORK.to_owned()),
        }
    }

    /// Selects only messages that match the expression.
    pub(crate) fn matching(expression: &str) -> Self {
        let expression = Some(expression.to_owned());
        Self { criteria: Criteria { expression, ..Criteria::default() }, ..Self::all() }
    }

    pub(crate) fn classifier(&self) -> ReplayClassifier {
        let selection = CompiledSelection::new(self.criteria.clone(), true).unwrap();
        let wire = Wire { frame_max: 131_072, max_body: None };
        ReplayClassifier::new(
            selection,
            self.target.clone(),
            self.rewriting.clone(),
            wire,
            Box::new(Timestamp::now),
        )
    }

    /// Starts the replay with guards that never trip, even for unroutable messages.
    pub(crate) fn go(self, vhost: &Vhost) -> Worker {
        let mut start = Start::all(50);
        start.controls.guard.max_unroutable = 100_000;
        self.go_as(start, vhost)
    }

    pub(crate) fn go_as(self, start: Start, vhost: &Vhost) -> Worker {
        start.go_by(vhost, self.classifier(), self.target)
    }
}

/// Publishes a message and asserts that it is routed.
pub(crate) async fn put(channel: &Channel, queue: &str, properties: BasicProperties, body: &[u8]) {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let confirm = channel.basic_publish("".into(), queue.into(), options, body, properties).await.unwrap();
    assert!(matches!(confirm.await.unwrap(), Confirmation::Ack(None)), "it was routed");
}

/// Takes everything out of a queue, in its order.
pub(crate) async fn take_all(vhost: &Vhost, queue: &str) -> Vec<Message> {
    deliveries(vhost, queue).await.into_iter().map(convert::message).collect()
}

/// A persistent message with an id.
pub(crate) fn numbered(number: usize) -> BasicProperties {
    BasicProperties::default().with_delivery_mode(2).with_message_id(number.to_string().into())
}

/// Headers from names and values.
pub(crate) fn headers<const N: usize>(pairs: [(&str, AMQPValue); N]) -> FieldTable {
    let mut table = FieldTable::default();
    for (name, value) in pairs {
        table.insert(name.into(), value);
    }
    table
}

/// A string header value.
pub(crate) fn text(value: &str) -> AMQPValue {
    AMQPValue::LongString(value.into())
}

/// A header of every type that the broker supports, including the extreme values of numbers.
pub(crate) fn every_type() -> FieldTable {
    let decimal = |scale, value| AMQPValue::DecimalValue(DecimalValue { scale, value });
    let list = vec![
        AMQPValue::Boolean(true),
        text("two"),
        AMQPValue::FieldArray(FieldArray::from(vec![AMQPValue::Void, AMQPValue::LongInt(-3)])),
        AMQPValue::FieldTable(headers([("inner", AMQPValue::Float(0.25))])),
    ];
    let inner = headers([
        ("deep", AMQPValue::FieldTable(headers([("deeper", AMQPValue::Timestamp(1))]))),
        ("list", AMQPValue::FieldArray(FieldArray::from(vec![AMQPValue::Double(-0.5)]))),
    ]);
    headers([
        ("bool", AMQPValue::Boolean(false)),
        ("i8", AMQPValue::ShortShortInt(i8::MIN)),
        ("u8", AMQPValue::ShortShortUInt(u8::MAX)),
        ("i16", AMQPValue::ShortInt(i16::MIN)),
        ("u16", AMQPValue::ShortUInt(u16::MAX)),
        ("i32", AMQPValue::LongInt(i32::MIN)),
        ("u32", AMQPValue::LongUInt(u32::MAX)),
        ("i64", AMQPValue::LongLongInt(i64::MIN)),
        ("i64-max", AMQPValue::LongLongInt(i64::MAX)),
        ("float", AMQPValue::Float(-1.5)),
        ("double", AMQPValue::Double(1e300)),
        ("decimal", decimal(2, 1_234)),
        ("decimal-max", decimal(255, u32::MAX)),
        ("text", text("naïve ☃")),
        ("no-text", AMQPValue::LongString(vec![0xFF_u8, 0x00].into())),
        ("nothing", text("")),
        ("bytes", AMQPValue::ByteArray(vec![0_u8, 0xFF].into())),
        ("when", AMQPValue::Timestamp(1_700_000_000)),
        ("void", AMQPValue::Void),
        ("list", AMQPValue::FieldArray(FieldArray::from(list))),
        ("no-list", AMQPValue::FieldArray(FieldArray::default())),
        ("table", AMQPValue::FieldTable(inner)),
        ("no-table", AMQPValue::FieldTable(FieldTable::default())),
    ])
}
