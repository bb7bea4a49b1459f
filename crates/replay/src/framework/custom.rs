//! The table with a row that a user has described.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Serialize, Serializer};
use sha2::{Digest, Sha256};

use super::json;
use crate::message::body::DecodedBody;
use crate::message::body_fields::{BodyField, is_pointer};
use crate::message::{HeaderValue, Message};
use crate::view::BrokerView;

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

    pub(crate) fn custom_column(&self, header: &str) -> Option<FrameworkColumn> {
        self.custom.as_ref()?.iter().find_map(|(column, name)| (name == header).then_some(*column))
    }

    /// A plain name stands for a field at the top of the body.
    pub fn with_payload(self, pointer: Option<&str>) -> Self {
        let mut row = self.custom.as_deref().cloned().unwrap_or_default();
        let to_pointer = |text: &str| format!("/{}", text.trim_start_matches('/'));
        row.extend(pointer.map(|text| (FrameworkColumn::Payload, to_pointer(text))));
        Self::with_row(row)
    }

    pub(crate) fn payload_pointer(&self) -> Option<&str> {
        self.custom_header(FrameworkColumn::Payload)
    }

    /// Where the body has parts of the failure.
    pub(crate) fn body_pointers(&self) -> impl Iterator<Item = &str> {
        let columns = self.custom.as_deref().into_iter().flatten();
        columns
            .filter(|(column, name)| **column != FrameworkColumn::Payload && is_body_pointer(name))
            .map(|(_, name)| name.as_str())
    }

    pub(crate) fn custom_value<'a>(
        &self,
        message: &'a Message,
        column: FrameworkColumn,
    ) -> Option<Cow<'a, HeaderValue>> {
        let name = self.custom_header(column).filter(|_| !has_only_producer_headers(message))?;
        let in_body = || {
            let body = is_body_pointer(name).then(|| DecodedBody::of(message).ok())??.bytes;
            let value: Option<_> = serde_json::from_slice(&body[BodyField::range(&body, name)?]).ok()?;
            Some(Cow::Owned(json::to_header(&value?)))
        };
        message.properties.header(name).map(Cow::Borrowed).or_else(in_body)
    }

    pub(crate) fn wrapper_warning(&self) -> Option<&'static str> {
        let warning = "bodies are replayed with the error that they contain: if they wrap the event, name its field as payload \
                       in the file of --framework-headers, or in the pipeline's annotation redrive.dev/payload";
        self.body_pointers().next().filter(|_| self.payload_pointer().is_none()).map(|_| warning)
    }

    /// A counter in the body becomes 0.
    pub(crate) fn reset_custom_counter(&self, message: &mut Message) {
        let Some(counter) = self.custom_header(FrameworkColumn::RetryCount) else { return };
        message.properties.headers.iter_mut().for_each(|headers| drop(headers.remove(counter)));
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
    BrokerView::of(&message.properties).lacks_consumer_headers()
}

pub fn is_body_pointer(text: &str) -> bool {
    !text.is_empty() && is_pointer(text)
}
