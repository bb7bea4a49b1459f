//! The table with a row that a user has described.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Serialize, Serializer};
use sha2::{Digest, Sha256};

use crate::message::{HeaderValue, Message};
use crate::view::BrokerView;

/// A column of the table for which users can name a header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FrameworkColumn {
    ErrorType,
    ErrorMessage,
    StackTrace,
    WorkQueue,
    FailureTime,
    RetryCount,
    Partition,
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
        }
    }
}

impl Serialize for FrameworkColumn {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.field())
    }
}

/// The name of the header in each column.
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

    pub(crate) fn custom_value<'a>(
        &self,
        message: &'a Message,
        column: FrameworkColumn,
    ) -> Option<&'a HeaderValue> {
        let value = message.properties.header(self.custom_header(column)?);
        value.filter(|_| !has_only_producer_headers(message))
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
