//! Recognises what has written a dead letter. The framework table has the place of each writer's error.

use super::body::{JsonFields, REQUEST_PAYLOAD};
use super::own_attribute::SOURCE_ARN;
use crate::framework::rows_of;
use crate::message::broker::BrokerKind;
use crate::message::origin::DeadLetterWriter;
use crate::message::{Message, Properties};

/// The fields in which Lambda and EventBridge Pipes describe a failed batch.
const BATCH_FIELDS: [&str; 3] = ["KinesisBatchInfo", "DDBStreamBatchInfo", "KafkaBatchInfo"];

impl DeadLetterWriter {
    /// How the replayed message can differ from what its target expects.
    pub fn replay_warning(self) -> Option<&'static str> {
        match self {
            Self::EventBridge => Some(
                "events of EventBridge go straight to the target, and no input transformer of their rule is applied: \
                 check that the target accepts their body as it is",
            ),
            Self::Sns => Some(
                "notifications of SNS keep the form that their subscription has given them: check that the consumer \
                 expects the same setting of raw message delivery",
            ),
            _ => None,
        }
    }
}

/// The writer, and the ARN or the name that it has recorded. A message can have the marks of several writers if it has
/// failed more than once, so those that pass a message on unchanged come first.
pub(super) fn recognise(message: &Message, source_arn: Option<&str>) -> (DeadLetterWriter, Option<String>) {
    let text = |name: &str| Some(message.properties.header(name)?.as_text()?.to_owned());
    let has = |name: &str| message.properties.header(name).is_some();
    if let Some(source) = source_arn.map(str::to_owned).or_else(|| text(SOURCE_ARN)) {
        return (DeadLetterWriter::RedrivePolicy, Some(source));
    }
    if has_consumer_error(&message.properties) {
        return (DeadLetterWriter::Consumer, None);
    }
    if has("ERROR_CODE") && has("SCHEDULE_ARN") {
        return (DeadLetterWriter::Scheduler, text("SCHEDULE_ARN"));
    }
    if has("ERROR_CODE") && (has("RULE_ARN") || has("TARGET_ARN")) {
        return (DeadLetterWriter::EventBridge, text("TARGET_ARN"));
    }
    let body = JsonFields::parse(&message.body);
    if let Some(topic) = body.notifying_topic() {
        return (DeadLetterWriter::Sns, Some(topic));
    }
    match text("ErrorCode").filter(|_| has("RequestID") && has("ErrorMessage")) {
        // Lambda's code is an HTTP status. SNS can add the same attributes to a raw message, with the name of an error.
        Some(code) if code.parse::<u16>().is_ok() => (DeadLetterWriter::LambdaDeadLetterQueue, None),
        Some(_) => (DeadLetterWriter::Sns, None),
        None => recognise_invocation_record(&body),
    }
}

fn recognise_invocation_record(body: &JsonFields<'_>) -> (DeadLetterWriter, Option<String>) {
    let context = body.object("requestContext");
    let function = context.arn("functionArn", "lambda");
    if BATCH_FIELDS.iter().any(|name| body.raw(name).is_some()) {
        return (DeadLetterWriter::StreamPointer, function);
    }
    // The destination for successes can be the same queue, and their events must not run again.
    let has_failed = context.text("condition").is_some_and(|condition| condition != "Success");
    match function.filter(|_| has_failed && body.raw(REQUEST_PAYLOAD).is_some()) {
        Some(function) => (DeadLetterWriter::LambdaDestination, Some(function)),
        None => (DeadLetterWriter::Consumer, None),
    }
}

pub(super) fn has_consumer_error(properties: &Properties) -> bool {
    properties
        .iter_headers()
        .any(|(name, _)| rows_of(BrokerKind::Sqs).iter().any(|row| row.has_failure_in(name)))
}
