//! The dead letters of frameworks. Those in `recorded/` were written by the real frameworks, with only their paths
//! replaced. The other messages are modelled on the frameworks' source code.

mod attribution;
mod custom;
mod header_types;
mod reading;
mod replaying;

use jiff::Timestamp;
use redrive_dead_letter::message::{HeaderValue, Message, MessageOrigin, Outgoing, Properties};
use redrive_dead_letter::pipeline_queues::{DeadLetterQueueUse, PipelineQueues};
use redrive_dead_letter::rewrite::Wire;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::{MessageDecision, ReplayTarget, RunFence};
use redrive_resources::{DlqReplaySpec, ReplayPolicy, RetryPipelineSpec, RunName};
use redrive_testkit::lab::checked;
use serde_json::{Value, json};

const FENCE: RunFence = RunFence { count: 1, time: Timestamp::constant(1_900_000_000, 0) };

fn value(json: &Value) -> HeaderValue {
    match json {
        Value::Object(fields) => {
            HeaderValue::Table(fields.iter().map(|(name, one)| (name.clone(), value(one))).collect())
        }
        Value::Array(items) => HeaderValue::Array(items.iter().map(value).collect()),
        Value::String(text) => text.as_str().into(),
        Value::Number(number) => HeaderValue::I64(number.as_i64().unwrap()),
        Value::Bool(value) => HeaderValue::Bool(*value),
        Value::Null => HeaderValue::Void,
    }
}

fn message(json: &Value) -> Message {
    let text = |name: &str| json[name].as_str().map(str::to_owned);
    let headers =
        if let HeaderValue::Table(headers) = value(&json["headers"]) { Some(headers) } else { None };
    let (kind, content_type, reply_to) = (text("type"), text("contentType"), text("replyTo"));
    Message {
        origin: MessageOrigin::RabbitMq,
        exchange: text("exchange").unwrap_or_default(),
        routing_key: text("routingKey").unwrap_or_default(),
        redelivered: false,
        properties: Properties { headers, kind, content_type, reply_to, ..Properties::default() },
        body: text("body").unwrap_or_default().into(),
    }
}

fn recorded(name: &str) -> Value {
    let path =
        format!("{}/tests/internal/framework_messages/recorded/{name}.json", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).unwrap().parse().unwrap()
}

fn easynetq(body: &str, headers: &Value) -> Value {
    let envelope = json!({
        "Queue": "orders", "Exchange": "shop", "RoutingKey": "order.placed", "Message": body,
        "Exception": "System.AggregateException: failed\r\n ---> Shop.NoStockException: no stock\r\n   at Shop.Bill()",
        "BasicProperties": {"Type": "Shop.Order, Shop", "CorrelationId": "c-1", "Priority": 0, "Headers": headers},
    });
    json!({"type": "EasyNetQ.SystemMessages.Error, EasyNetQ", "body": envelope.to_string()})
}

fn external(work_queue: &str) -> PipelineQueues {
    PipelineQueues {
        work_queue: Some(work_queue.to_owned()),
        dead_letter_queue: DeadLetterQueueUse::External,
        ..PipelineQueues::default()
    }
}

fn replay_run(fields: &Value) -> RunSettings {
    let pipeline = json!({
        "broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "orders"}},
        "deadLetter": {"quarantine": [{"category": "crash", "reasons": ["delivery_limit"]}]},
    });
    let pipeline: RetryPipelineSpec = serde_json::from_value(pipeline).unwrap();
    let mut spec = json!(DlqReplaySpec::default());
    json_patch::merge(&mut spec, fields);
    let spec: DlqReplaySpec = serde_json::from_value(spec).unwrap();
    let name = RunName { namespace: "shop", name: "r", uid: "u" };
    spec.to_pipeline_settings(name, &checked(&pipeline.to_topology()), &[], &ReplayPolicy::default()).unwrap()
}

/// The classifier of a replay with these fields.
fn classifier(queues: PipelineQueues, fields: &Value) -> ReplayClassifier {
    let mut run = replay_run(fields);
    run.criteria.queues = queues;
    to_classifier(run)
}

fn discarding(criteria: Criteria) -> ReplayClassifier {
    to_classifier(RunSettings { criteria, target: ReplayTarget::Discard, ..replay_run(&json!({})) })
}

fn to_classifier(run: RunSettings) -> ReplayClassifier {
    let selection = CompiledSelection::new(run.criteria, false).unwrap().with_frameworks(run.frameworks);
    let wire = Wire { frame_max: 0, max_body: None };
    ReplayClassifier::new(selection, run.target, run.rewriting, wire, Box::new(|| FENCE.time))
        .through(run.replay_exchange)
        .with_compatibility(run.compatibility)
}

fn decide(classifier: &mut ReplayClassifier, mut message: Message) -> MessageDecision {
    classifier.prepare(&mut message);
    classifier.classify(message, FENCE)
}

fn moved(queues: PipelineQueues, fields: &Value, dead_letter: &Value) -> Outgoing {
    match decide(&mut classifier(queues, fields), message(dead_letter)) {
        MessageDecision::Publish { message, .. } => *message,
        other => panic!("{other:?}"),
    }
}
