//! The pipelines as an AsyncAPI 3 document, from the view of their consumers.

use redrive_dead_letter::rewrite::header;
use redrive_topology::desired::{DesiredQueue, QueuePurpose};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::BindingSpec;
use redrive_topology::spec::Mode;
use serde_json::{Map, Value, json};

use super::report::{DiffReport, PipelineDiff};

const BINDING_VERSION: &str = "0.3.0";

/// The topics of the notes that explain to a consumer how to fail a message.
const CONSUMER_NOTES: [FindingCode; 3] =
    [FindingCode::FailureReport, FindingCode::ExternalQueue, FindingCode::Recovery];

/// The headers that consumers read or set, with their type in JSON Schema.
const HEADERS: [(&str, &str, &str); 10] = [
    ("x-death", "array", "Set by RabbitMQ: the queues in which the message was dead-lettered, and why."),
    ("x-error-type", "string", "Set by a consumer: the class or type of the error."),
    ("x-error-message", "string", "Set by a consumer: the message of the error."),
    ("x-error-stack", "string", "Set by a consumer: the stack trace."),
    (header::ID, "string", "Set by a replay: an id by which consumers recognise duplicates."),
    (
        header::COUNT,
        "integer",
        "Set by a replay: how often the message was replayed. A string with stringHeaders.",
    ),
    (
        header::AT,
        "integer",
        "Set by a replay: its time, in milliseconds since 1970. A string with stringHeaders.",
    ),
    (header::REQUEST, "string", "Set by a replay: its namespace and name."),
    ("x-redrive-origin-exchange", "string", "Set by a replay: the exchange of the original message."),
    ("x-redrive-origin-keys", "array", "Set by a replay: the routing keys of the original message."),
];

#[derive(Default)]
struct AsyncApiDocument {
    channels: Map<String, Value>,
    operations: Map<String, Value>,
}

/// One document for all pipelines.
pub(super) fn document(report: &DiffReport) -> Value {
    let mut document = AsyncApiDocument::default();
    report.pipelines.iter().for_each(|planned| document.add(planned));
    let names: Vec<&str> = report.pipelines.iter().map(|planned| planned.name.as_str()).collect();
    let headers: Map<String, Value> = HEADERS
        .iter()
        .map(|(name, kind, description)| {
            ((*name).to_owned(), json!({"type": kind, "description": description}))
        })
        .collect();
    json!({
        "asyncapi": "3.0.0",
        "info": {"title": names.join(", "), "version": "1.0.0"},
        "channels": document.channels,
        "operations": document.operations,
        "components": {"messages": {"message": {"headers": {"type": "object", "properties": headers}}}},
    })
}

impl AsyncApiDocument {
    fn add(&mut self, planned: &PipelineDiff) {
        // Kubernetes names have no underscore, so the ids are unique.
        let id = |part: &str| format!("{}_{}_{part}", planned.namespace, planned.name);
        let source = &planned.pipeline.spec.source;
        for (index, binding) in source.bindings.iter().enumerate() {
            self.channels.insert(id(&format!("binding{index}")), binding_channel(planned, binding));
        }
        for wanted in &planned.desired.queues {
            let (part, description) = role(planned, wanted);
            let queue = json!({
                "name": wanted.queue.name, "durable": true, "exclusive": false, "autoDelete": false, "vhost": planned.vhost,
            });
            let binding = json!({"is": "queue", "queue": queue, "bindingVersion": BINDING_VERSION});
            self.channels.insert(id(&part), channel(&wanted.queue.name, &description, &binding));
            let reference = json!({"$ref": format!("#/channels/{}", id(&part))});
            match wanted.role {
                QueuePurpose::Source => self.operations.insert(id("consume"), consume(planned, &reference)),
                QueuePurpose::Retry { .. } if planned.pipeline.spec.mode == Mode::Application => {
                    self.operations.insert(id(&part), json!({"action": "send", "channel": reference}))
                }
                _ => None,
            };
        }
    }
}

/// The last part of a queue's id, and its description.
fn role(planned: &PipelineDiff, wanted: &DesiredQueue) -> (String, String) {
    let (part, description) = match &wanted.role {
        QueuePurpose::Source => ("work", "The work queue."),
        QueuePurpose::DeadLetter => ("dlq", "The dead-letter queue."),
        QueuePurpose::ParkingLot => ("parking", "Dead letters that a user has set aside."),
        QueuePurpose::Originals => ("originals", "Copies of replayed and discarded messages."),
        QueuePurpose::RecentErrors => ("errors", "Samples of the errors that consumers report."),
        QueuePurpose::Quarantine(category) => {
            return (format!("quarantine_{category}"), format!("Dead letters of the category {category}."));
        }
        QueuePurpose::Retry { number } => {
            let tier = planned.pipeline.tiers.iter().find(|tier| tier.number == *number);
            let delay = tier.map(|tier| redrive_topology::formatting::span(tier.delay)).unwrap_or_default();
            return (
                format!("retry{number}"),
                format!("Holds a failed message for {delay}, then returns it."),
            );
        }
    };
    (part.to_owned(), description.to_owned())
}

fn binding_channel(planned: &PipelineDiff, binding: &BindingSpec) -> Value {
    let source = &planned.pipeline.spec.source;
    let mut exchange = json!({"name": binding.exchange, "vhost": planned.vhost});
    let declared = source.exchange.as_ref().filter(|exchange| exchange.name == binding.exchange);
    // The schema of AsyncAPI's AMQP binding does not allow the exchange types of plugins.
    if let Some(declared) =
        declared.filter(|one| ["direct", "fanout", "headers", "topic"].contains(&one.kind.as_str()))
    {
        exchange["type"] = json!(declared.kind);
    }
    let amqp = json!({"is": "routingKey", "exchange": exchange, "bindingVersion": BINDING_VERSION});
    let mut channel = channel(&binding.routing_key, &format!("Routed to {}.", source.queue), &amqp);
    if !binding.arguments.is_empty() {
        channel["x-binding-arguments"] = json!(binding.arguments);
    }
    channel
}

fn channel(address: &str, description: &str, amqp: &Value) -> Value {
    json!({
        // AsyncAPI reads these as parameters, a query or a fragment, and has no escape. The title has the whole text.
        "address": (!address.contains(['{', '}', '?', '#'])).then_some(address),
        "title": address,
        "description": markdown(description),
        "messages": {"message": {"$ref": "#/components/messages/message"}},
        "bindings": {"amqp": amqp},
    })
}

fn consume(planned: &PipelineDiff, channel: &Value) -> Value {
    let pipeline = &planned.pipeline;
    let notes = planned.notes.iter().filter(|note| CONSUMER_NOTES.contains(&note.code));
    let paragraphs: Vec<String> = notes.map(|note| markdown(&note.message)).collect();
    let delays: Vec<i64> = pipeline.tiers.iter().map(|tier| tier.delay).collect();
    let mut retry = match pipeline.spec.mode {
        Mode::Broker => json!({"mode": "Broker", "delaysMilliseconds": delays}),
        Mode::Application => json!({"mode": "Application", "delaysMilliseconds": delays}),
        Mode::Native { min, max, attempts } => {
            json!({"mode": "Native", "minMilliseconds": min, "maxMilliseconds": max, "retries": attempts})
        }
        Mode::None => json!({"mode": "None"}),
    };
    retry["deadLetterQueue"] = json!(pipeline.dlq);
    json!({
        "action": "receive",
        "channel": channel,
        "description": paragraphs.join("\n\n"),
        "bindings": {"amqp": {"ack": true, "bindingVersion": BINDING_VERSION}},
        "x-redrive-retry": retry,
    })
}

/// Descriptions are CommonMark, and contain names that users have chosen.
fn markdown(text: &str) -> String {
    let escape = |character| "\\`*_[]<>&!#~".contains(character).then_some('\\');
    text.chars().flat_map(|character| escape(character).into_iter().chain([character])).collect()
}
