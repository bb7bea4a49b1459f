//! Converts what SQS delivers to a [`Message`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::arn::Arn;
use super::attribute::{MessageAttribute, MessageAttributes};
use super::own_attribute::{OWN_ATTRIBUTE, unpack};
use super::writer::recognise;
use crate::message::origin::SqsMetadata;
use crate::message::{Message, MessageOrigin, Properties};

/// A message that was read from a queue, without its receipt and the count and time of its receives.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedMessage {
    pub id: String,
    pub body: String,
    pub attributes: MessageAttributes,
    /// `SentTimestamp`, in milliseconds since 1970.
    pub sent_at: Option<u64>,
    pub group: Option<String>,
    pub sequence_number: Option<String>,
    pub deduplication_id: Option<String>,
    /// `DeadLetterQueueSourceArn`.
    pub source_arn: Option<String>,
    /// `AWSTraceHeader`.
    pub trace: Option<String>,
}

impl ReceivedMessage {
    /// The message has the name of `queue` as its routing key, and the attributes as its headers.
    pub fn into_message(mut self, queue: &Arn) -> Message {
        let mut headers = unpack(&mut self.attributes).unwrap_or_default();
        let mut types = BTreeMap::new();
        for (name, MessageAttribute { data_type, value }) in self.attributes {
            // A listed type keeps an attribute from being packed with Redrive's headers.
            if data_type != value.plain_type() || name.starts_with(OWN_ATTRIBUTE) {
                types.insert(name.clone(), data_type);
            }
            headers.insert(name, value.into_header());
        }
        let properties = Properties {
            headers: Some(headers),
            message_id: Some(self.id),
            timestamp: self.sent_at.map(|millis| millis / 1_000),
            ..Properties::default()
        };
        let mut message = Message {
            routing_key: queue.resource.clone(),
            properties,
            body: self.body.into_bytes(),
            ..Message::default()
        };
        let sqs = SqsMetadata {
            queue_arn: queue.to_string(),
            sent_at: self.sent_at,
            group: self.group,
            sequence_number: self.sequence_number,
            deduplication_id: self.deduplication_id,
            source_arn: self.source_arn,
            trace: self.trace,
            types,
            ..SqsMetadata::default()
        };
        attach(&mut message, sqs);
        message
    }
}

/// Makes a message an SQS message. Its writer is recognised here, and not again for each column.
pub fn attach(message: &mut Message, sqs: SqsMetadata) {
    let (writer, failed_resource) = recognise(message, sqs.source_arn.as_deref());
    message.origin = MessageOrigin::Sqs(Box::new(SqsMetadata { writer, failed_resource, ..sqs }));
}
