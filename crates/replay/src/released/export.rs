//! The released members of a line of an export. They read only the built-in frameworks.

use serde::{Serialize, Serializer};

use crate::cause::{Cause, CauseVariant};
use crate::framework::FrameworkTable;
use crate::inspection::export::{self, ExportRules};
use crate::message::Message;

/// The permitted parts of a message, and the names of the omitted headers.
#[derive(Debug)]
pub struct ExportedMessage {
    /// Headers that the pipeline does not permit.
    pub omitted_headers: Vec<String>,
    inner: export::ExportedMessage,
}

impl ExportedMessage {
    /// The line of a message.
    #[must_use]
    pub fn new(message: Message, cause: &Cause, rules: &ExportRules) -> Self {
        let variant = CauseVariant::of(&message, cause);
        let inner = export::ExportedMessage::of_variant(message, &variant, rules, FrameworkTable::BUILT_IN);
        Self { omitted_headers: inner.omitted_headers.clone(), inner }
    }
}

impl Serialize for ExportedMessage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut line = self.inner.clone();
        line.omitted_headers.clone_from(&self.omitted_headers);
        line.serialize(serializer)
    }
}
