//! The table with a row that a user has described.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Serialize, Serializer};
use sha2::{Digest, Sha256};

use super::json;
use crate::message::body::DecodedBody;
use crate::message::body_fields::{BodyField, is_pointer, pointer_names, to_pointer};
use crate::message::{HeaderValue, Message};

/// A column of the table for which users can name a header or a field of the body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FrameworkColumn {
    ErrorType,
    ErrorMessage,
    StackTrace,
    WorkQueue,
    FailureTime,
    RetryCount,
    Partition,
    /// The event inside a wrapper.
    Payload,
    Offset,
}

impl FrameworkColumn {
    /// Its field in `frameworkHeaders`.
    pub fn field(self) -> &'static str {
        match self {
            Self::ErrorType => "errorType",
            Self::ErrorMessage => "errorMessage",
            Self::StackTrace => "stackTrace",
            Self::WorkQueue => "workQueue",
            Self::FailureTime => "failureTime",
            Self::RetryCount => "retryCount",
            Self::Partition => "partition",
            Self::Payload => "payload",
            Self::Offset => "offset",
        }
    }
}

impl Serialize for FrameworkColumn {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.field())
    }
}

/// The name of a header, or a JSON Pointer into the body, in each column.
pub type CustomFrameworkRow = BTreeMap<FrameworkColumn, String>;

/// The rows that apply to one queue: the user's row, followed by [`super::FRAMEWORKS`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FrameworkTable {
    custom: Option<Arc<CustomFrameworkRow>>,
}

impl FrameworkTable {
    pub const BUILT_IN: &'static Self = &Self { custom: None };

    pub fn with_row(row: CustomFrameworkRow) -> Self {
        Self { custom: (!row.is_empty()).then(|| Arc::new(row)) }
    }

    pub(crate) fn custom_header(&self, column: FrameworkColumn) -> Option<&str> {
        self.custom.as_ref()?.get(&column).map(String::as_str)
    }

    pub fn custom_column(&self, header: &str) -> Option<FrameworkColumn> {
        self.custom.as_ref()?.iter().find_map(|(column, name)| (name == header).then_some(*column))
    }

    pub fn with_payload(self, payload: Option<&str>) -> Self {
        let mut row = self.custom.as_deref().cloned().unwrap_or_default();
        row.extend(payload.map(|text| (FrameworkColumn::Payload, text.to_owned())));
        Self::with_row(row)
    }

    pub fn payload_field(&self) -> Option<PayloadField<'_>> {
        self.custom_header(FrameworkColumn::Payload).map(PayloadField::parse)
    }

    /// The fields by which a wrapper differs from an event: those of its error, or else all that the row names.
    pub(crate) fn wrapper_marks(&self) -> Vec<&str> {
        use FrameworkColumn::{
            ErrorMessage, ErrorType, FailureTime, Offset, Partition, RetryCount, StackTrace, WorkQueue,
        };
        let pointers = |columns: &[FrameworkColumn]| {
            Vec::from_iter(
                columns
                    .iter()
                    .filter_map(|column| self.custom_header(*column))
                    .filter(|name| is_body_pointer(name)),
            )
        };
        let of_error = pointers(&[ErrorType, ErrorMessage, StackTrace]);
        if of_error.is_empty() {
            pointers(&[WorkQueue, FailureTime, RetryCount, Partition, Offset])
        } else {
            of_error
        }
    }

    pub(crate) fn custom_value<'a>(
        &self,
        message: &'a Message,
        column: FrameworkColumn,
    ) -> Option<Cow<'a, HeaderValue>> {
        let name = self.custom_header(column).filter(|_| !has_only_producer_headers(message))?;
        let topic = self.custom_header(FrameworkColumn::WorkQueue);
        if topic.is_some_and(|header| super::is_inherited_topic(message, header)) {
            return None;
        }
        let in_body = || {
            let body = is_body_pointer(name).then(|| DecodedBody::for_cause(message).ok())??.bytes;
            let value: Option<_> = serde_json::from_slice(&body[BodyField::range(&body, name)?]).ok()?;
            Some(Cow::Owned(json::to_header(&value?)))
        };
        message.properties.header(name).map(Cow::Borrowed).or_else(in_body)
    }

    pub fn wrapper_warning(&self, message: &Message) -> Option<&'static str> {
        let warning = "bodies are replayed with the error that they contain: if they wrap the event, name its field as payload \
                       in the file of --framework-headers, or in the pipeline's annotation redrive.dev/payload";
        let has_mark = |mark: &&str| BodyField::at(&message.body, mark).has_value();
        (self.payload_field().is_none() && self.wrapper_marks().iter().any(has_mark)).then_some(warning)
    }

    /// They would be taken for the record of the next failure. On RabbitMQ, a replayed message keeps its error.
    pub(crate) fn remove_custom_headers(&self, message: &mut Message) {
        let keeps_error = message.origin.is_rabbitmq();
        let is_removed = |column| {
            !keeps_error || matches!(column, FrameworkColumn::WorkQueue | FrameworkColumn::RetryCount)
        };
        if let (Some(row), Some(headers)) = (&self.custom, &mut message.properties.headers) {
            for (_, name) in row.iter().filter(|(column, _)| is_removed(**column)) {
                headers.remove(name);
            }
        }
    }

    /// Whether a body has several fields of the row, and lacks none. An exception can have a null message.
    pub(crate) fn has_all_wrapper_fields(&self, body: &[u8]) -> bool {
        let columns = self.custom.as_deref().into_iter().flatten();
        let pointers = Vec::from_iter(
            columns.filter(|(column, name)| **column != FrameworkColumn::Payload && is_body_pointer(name)),
        );
        let has_first_name = |pointer: &str| {
            BodyField::at(body, &to_pointer(&Vec::from_iter(pointer_names(pointer).take(1)))).exists()
        };
        pointers.len() > 1 && pointers.iter().all(|(_, pointer)| has_first_name(pointer))
    }

    /// A counter in the body becomes 0.
    pub(crate) fn reset_custom_counter(&self, message: &mut Message) {
        let Some(counter) = self.custom_header(FrameworkColumn::RetryCount) else { return };

        if is_body_pointer(counter)
            && let Some(range) = BodyField::range(&message.body, counter)
        {
            let zero = if message.body[range.start] == b'"' { "\"0\"" } else { "0" };
            message.body.splice(range, zero.bytes());
        }
    }

    /// A value of the user's row as a string, unless it is empty. Some clients write strings as byte arrays.
    pub(crate) fn custom_text(&self, message: &Message, column: FrameworkColumn) -> Option<String> {
        let value = self.custom_value(message, column)?;
        let text = value.as_lossy_text().map(String::from).or_else(|| value.printed())?;
        (!text.is_empty()).then_some(text)
    }

    /// Identifies the user's row in statuses, so it must be the same in every version.
    pub fn custom_hash(&self) -> Option<String> {
        let mut digest = Sha256::new();
        for (column, header) in self.custom.as_deref()? {
            digest.update(format!("{}={header}\n", column.field()));
        }
        Some(format!("{:.16x}", digest.finalize()))
    }
}

/// A redrive policy and the collector move a message as it was published, so any error in it is from an earlier failure.
pub(super) fn has_only_producer_headers(message: &Message) -> bool {
    message.origin.lacks_consumer_headers()
}

/// `/event`, `base64:/event` or `text:/event`.
#[derive(Clone, Copy, Debug)]
pub struct PayloadField<'a> {
    pub pointer: &'a str,
    /// `None` if the content must show it.
    pub is_base64: Option<bool>,
}

impl<'a> PayloadField<'a> {
    pub fn parse(text: &'a str) -> Self {
        match text.split_once(':') {
            Some(("base64", pointer)) => Self { pointer, is_base64: Some(true) },
            Some(("text", pointer)) => Self { pointer, is_base64: Some(false) },
            _ => Self { pointer: text, is_base64: None },
        }
    }

    pub fn is_valid(self) -> bool {
        is_body_pointer(self.pointer)
    }
}

fn is_body_pointer(text: &str) -> bool {
    !text.is_empty() && is_pointer(text)
}
