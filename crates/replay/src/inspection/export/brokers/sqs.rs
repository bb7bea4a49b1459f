//! The key `sqs`, with the parts of an SQS message that the other keys of a line can't hold.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::message::broker::RESERVED_HEADER;
use crate::message::{HeaderTable, Message, Properties};
use crate::sqs::format::{SqsView, attach};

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
    /// `None` for a message that is not from SQS.
    pub(crate) fn of(properties: &'a Properties) -> Option<Self> {
        let view = SqsView::of(properties)?;
        let types =
            properties.shown_headers().filter_map(|(name, _)| Some((name.as_str(), view.listed_type(name)?)));
        Some(Self {
            queue_arn: view.queue_arn,
            sent_timestamp: view.sent_at,
            dead_letter_queue_source_arn: view.source_arn,
            message_group_id: view.group,
            sequence_number: view.sequence_number,
            message_deduplication_id: view.deduplication_id,
            aws_trace_header: view.trace,
            attribute_types: types.collect(),
        })
    }
}

/// A part of a line that a restore could only drop.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidSqsLine {
    #[error("an SQS message has neither the key record nor a header without a name: remove it")]
    ReservedHeader,
    #[error("an SQS message has no properties except messageId and timestamp: write the others as headers")]
    Property,
    #[error("sqs.attributeTypes has {0:?}, which is not among the headers: remove that entry")]
    UnusedType(String),
}

impl ExportedSqsParts<String> {
    pub(crate) fn attach_to(self, message: &mut Message) -> Result<(), InvalidSqsLine> {
        self.check(&message.properties)?;
        let types: HeaderTable = self
            .attribute_types
            .into_iter()
            .map(|(name, data_type)| (name, data_type.as_str().into()))
            .collect();
        let view = SqsView {
            queue_arn: &self.queue_arn,
            sent_at: self.sent_timestamp,
            group: self.message_group_id.as_deref(),
            sequence_number: self.sequence_number.as_deref(),
            deduplication_id: self.message_deduplication_id.as_deref(),
            source_arn: self.dead_letter_queue_source_arn.as_deref(),
            trace: self.aws_trace_header.as_deref(),
            types: Some(&types),
            ..SqsView::default()
        };
        attach(message, view);
        Ok(())
    }

    fn check(&self, properties: &Properties) -> Result<(), InvalidSqsLine> {
        if properties.header(RESERVED_HEADER).is_some() {
            return Err(InvalidSqsLine::ReservedHeader);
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
