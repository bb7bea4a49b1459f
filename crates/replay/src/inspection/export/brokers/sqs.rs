//! The key `sqs`, with the parts of an SQS message that the other keys of a line can't hold.

use std::collections::BTreeMap;

use redrive_dead_letter::message::origin::SqsMetadata;
use redrive_dead_letter::message::{Message, Properties};
use redrive_dead_letter::sqs::format::attach;
use serde::{Deserialize, Serialize};

/// The keys are named after SQS's system attributes. `Text` is a string.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct ExportedSqsParts<Text: Ord> {
    queue_arn: Text,
    #[serde(skip_serializing_if = "Option::is_none")]
    sent_timestamp: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dead_letter_queue_source_arn: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    message_group_id: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sequence_number: Option<Text>,
    /// Hidden with the body, whose hash it can be.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) message_deduplication_id: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    aws_trace_header: Option<Text>,
    #[serde(default = "BTreeMap::new", skip_serializing_if = "BTreeMap::is_empty")]
    attribute_types: BTreeMap<Text, Text>,
}

impl<'a> ExportedSqsParts<&'a str> {
    pub(crate) fn new(sqs: &'a SqsMetadata, properties: &'a Properties) -> Self {
        let types =
            properties.iter_headers().filter_map(|(name, _)| Some((name.as_str(), sqs.listed_type(name)?)));
        Self {
            queue_arn: &sqs.queue_arn,
            sent_timestamp: sqs.sent_at,
            dead_letter_queue_source_arn: sqs.source_arn.as_deref(),
            message_group_id: sqs.group.as_deref(),
            sequence_number: sqs.sequence_number.as_deref(),
            message_deduplication_id: sqs.deduplication_id.as_deref(),
            aws_trace_header: sqs.trace.as_deref(),
            attribute_types: types.collect(),
        }
    }
}

/// A part of a line that a restore could only drop.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidSqsLine {
    #[error("an SQS message has neither the key record nor a header without a name: remove it")]
    OtherBroker,
    #[error("an SQS message has no properties except messageId and timestamp: write the others as headers")]
    Property,
    #[error("sqs.attributeTypes has {0:?}, which is not among the headers: remove that entry")]
    UnusedType(String),
}

impl ExportedSqsParts<String> {
    pub(crate) fn attach_to(self, message: &mut Message) -> Result<(), InvalidSqsLine> {
        self.check(message)?;
        let sqs = SqsMetadata {
            queue_arn: self.queue_arn,
            sent_at: self.sent_timestamp,
            group: self.message_group_id,
            sequence_number: self.sequence_number,
            deduplication_id: self.message_deduplication_id,
            source_arn: self.dead_letter_queue_source_arn,
            trace: self.aws_trace_header,
            types: self.attribute_types,
            ..SqsMetadata::default()
        };
        attach(message, sqs);
        Ok(())
    }

    fn check(&self, Message { origin, properties, .. }: &Message) -> Result<(), InvalidSqsLine> {
        if !origin.is_rabbitmq() || properties.header("").is_some() {
            return Err(InvalidSqsLine::OtherBroker);
        }
        let others = Properties { headers: None, message_id: None, timestamp: None, ..properties.clone() };
        if others != Properties::default() {
            return Err(InvalidSqsLine::Property);
        }
        match self.attribute_types.keys().find(|name| properties.header(name).is_none()) {
            Some(name) => Err(InvalidSqsLine::UnusedType(name.clone())),
            None => Ok(()),
        }
    }
}
