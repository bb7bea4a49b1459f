//! Where the messages of a pipeline have their key.

use redrive_replay::inspection::key::{INVALID_KEY_POINTER, KeyLocation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{rules, schema};

/// The value by which a team knows a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::union)]
pub enum MessageKey {
    /// A JSON Pointer to a string or number in the body, such as /orderId. It is shown only where bodies are.
    Body(#[schemars(schema_with = "key_pointer")] String),
    /// The name of a header. It is shown only where that header is visible.
    Header(#[schemars(schema_with = "rules::application_header")] String),
}

impl MessageKey {
    pub(crate) fn to_location(&self) -> KeyLocation {
        match self {
            Self::Body(pointer) => KeyLocation::Body(pointer.clone()),
            Self::Header(name) => KeyLocation::Header(name.clone()),
        }
    }

    pub(crate) fn field(&self) -> &'static str {
        match self {
            Self::Body(_) => "spec.messageKey.body",
            Self::Header(_) => "spec.messageKey.header",
        }
    }
}

fn key_pointer(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let rule = r"size(bytes(self)) <= 127 && self.matches(r'^(/([^/~\p{Cc}]|~[01])+)+$')";
    let rules = schema::rules(&[(rule, INVALID_KEY_POINTER)]);
    schemars::json_schema!({"type": "string", "maxLength": 127, "x-kubernetes-validations": rules})
}
