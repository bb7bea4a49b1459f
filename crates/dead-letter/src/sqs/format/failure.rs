//! Where and when an SQS message has failed, and where a replay returns it. Senders can forge all of it, except
//! `DeadLetterQueueSourceArn`.

use super::address::SqsAddress;
use super::arn::{Arn, is_queue_name};
use super::body::JsonFields;
use super::writer::has_consumer_error;
use crate::framework;
use crate::framework::{FrameworkColumn, FrameworkTable};
use crate::kafka::record::ARRIVAL_TIMESTAMP;
use crate::message::event::MessageEvent;
use crate::message::header_types::read_integer;
use crate::message::missing_target::MissingTarget;
use crate::message::origin::{DeadLetterWriter, SqsMetadata};
use crate::message::{Message, Properties};

/// The broker's reason for a message that a redrive policy has moved.
pub(crate) const RECEIVE_LIMIT: &str = "maxReceiveCount";

/// The queue, or `function:NAME`, to which a replay returns a message.
pub fn return_target(message: &Message, frameworks: &FrameworkTable) -> Result<String, MissingTarget> {
    let sqs = message.origin.sqs().ok_or(MissingTarget::Unrecorded)?;
    match (sqs.writer, recorded_place(message, sqs, frameworks)) {
        (DeadLetterWriter::StreamPointer, _) => Err(MissingTarget::StreamPointer),
        (DeadLetterWriter::Scheduler, _) => Err(MissingTarget::ScheduledCall),
        (_, Some(place)) => resolve(&place, sqs),
        (DeadLetterWriter::Sns, None) => Err(MissingTarget::Subscription),
        (DeadLetterWriter::LambdaDeadLetterQueue, None) => Err(MissingTarget::UnnamedFunction),
        (DeadLetterWriter::EventBridge, None) => Err(MissingTarget::Unsupported),
        (_, None) => Err(MissingTarget::Unrecorded),
    }
}

/// Where a message has failed. What has no local name keeps its ARN, so that no pipeline takes it for its own.
pub fn failed_in(message: &Message, frameworks: &FrameworkTable) -> Option<String> {
    let sqs = message.origin.sqs()?;
    let place = recorded_place(message, sqs, frameworks)?;
    Some(resolve(&place, sqs).unwrap_or(place))
}

/// The local queue whose redrive policy has moved the message.
pub(crate) fn redrive_source(message: &Message) -> Option<String> {
    let sqs = message.origin.sqs().filter(|sqs| sqs.writer == DeadLetterWriter::RedrivePolicy)?;
    resolve(sqs.failed_resource.as_deref()?, sqs).ok()
}

fn recorded_place(message: &Message, sqs: &SqsMetadata, frameworks: &FrameworkTable) -> Option<String> {
    if sqs.writer == DeadLetterWriter::Consumer {
        return framework::work_queue(message, frameworks);
    }
    // A topic does not tell which subscriber has failed.
    let by_writer = sqs.failed_resource.as_deref().filter(|_| sqs.writer != DeadLetterWriter::Sns);
    frameworks.custom_text(message, FrameworkColumn::WorkQueue).or_else(|| by_writer.map(str::to_owned))
}

/// The local name for a name, an ARN or a queue's URL.
fn resolve(place: &str, sqs: &SqsMetadata) -> Result<String, MissingTarget> {
    if is_queue_name(place) {
        return Ok(place.to_owned());
    }
    let home = Arn::parse(&sqs.queue_arn).ok_or(MissingTarget::NotLocal)?;
    let by_url = || {
        let address = SqsAddress::parse(place).ok()?;
        Some(Arn {
            region: address.region,
            account: address.account?,
            resource: address.queue?,
            ..home.clone()
        })
    };
    let arn = Arn::parse(place).or_else(by_url).ok_or(MissingTarget::Unsupported)?;
    if !arn.is_local_to(&home) {
        return Err(MissingTarget::NotLocal);
    }
    arn.local_name(&home).ok_or(MissingTarget::Unsupported)
}

/// The name of the topic whose subscription has failed.
pub(crate) fn sns_topic(message: &Message) -> Option<String> {
    let sqs = message.origin.sqs().filter(|sqs| sqs.writer == DeadLetterWriter::Sns)?;
    Some(Arn::parse(sqs.failed_resource.as_deref()?)?.resource)
}

/// The request id with which Lambda has accepted the failed invocation.
pub fn invocation_id(message: &Message) -> Option<String> {
    match DeadLetterWriter::of(message) {
        DeadLetterWriter::LambdaDestination => {
            JsonFields::parse(&message.body).object("requestContext").text("requestId")
        }
        DeadLetterWriter::LambdaDeadLetterQueue => message.properties.header("RequestID")?.printed(),
        _ => None,
    }
}

/// When the writer has sent a dead letter, in milliseconds since 1970. A redrive policy sends no new message.
pub(super) fn arrival_millis(sqs: &SqsMetadata, properties: &Properties) -> Option<u64> {
    match sqs.writer {
        DeadLetterWriter::RedrivePolicy => None,
        DeadLetterWriter::Consumer if !has_consumer_error(properties) => None,
        _ => properties.header(ARRIVAL_TIMESTAMP).and_then(read_integer).or(sqs.sent_at),
    }
}

/// The time of the failure in seconds since 1970, for a writer that records none.
pub fn failure_time(message: &Message) -> Option<u64> {
    arrival_millis(message.origin.sqs()?, &message.properties).map(|millis| millis / 1_000)
}

/// Whether `SentTimestamp` can be days away from the failure.
pub(crate) fn has_only_send_time(message: &Message) -> bool {
    message.origin.sqs().is_some_and(|sqs| sqs.writer == DeadLetterWriter::RedrivePolicy)
}

/// The source of a message, and the time from which its retention counts.
pub fn events(message: &Message, frameworks: &FrameworkTable, has_failure_time: bool) -> Vec<MessageEvent> {
    let time = message.properties.timestamp;
    let mut events = vec![MessageEvent { time, text: "Start of the retention period".to_owned() }];
    let source = failed_in(message, frameworks);
    events.extend(source.map(|source| MessageEvent { time: None, text: format!("Failed in {source}") }));
    // The time of sending is then that of the dead letter.
    if has_failure_time {
        events.reverse();
    }
    events
}
