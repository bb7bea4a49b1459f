//! Where the messages of a pipeline have their key.

use redrive_replay::inspection::key::{INVALID_KEY_POINTER, KeyLocation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{rules, schema};
use super::RetryPipelineSpec;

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
    pub fn to_location(&self) -> KeyLocation {
        match self {
            Self::Body(pointer) => KeyLocation::Body(pointer.clone()),
            Self::Header(name) => KeyLocation::Header(name.clone()),
        }
    }

    pub fn field(&self) -> &'static str {
        match self {
            Self::Body(_) => "spec.messageKey.body",
            Self::Header(_) => "spec.messageKey.header",
        }
    }
}

impl RetryPipelineSpec {
    /// The key, if `auditHeaders` lists its header or its pointer.
    pub fn listed_key(&self) -> Option<&MessageKey> {
        let listed = &self.replay_policy.as_ref()?.audit_headers;
        self.message_key
            .as_ref()
            .filter(|(MessageKey::Body(name) | MessageKey::Header(name))| listed.contains(name))
    }

    /// The key that audit records have. A policy that hides bodies also hides a key in them.
    pub fn audited_key(&self) -> Option<KeyLocation> {
        let allows_body = self.replay_policy.as_ref()?.allow_body;
        let is_allowed = |key: &&MessageKey| allows_body || matches!(key, MessageKey::Header(_));
        self.listed_key().filter(is_allowed).map(MessageKey::to_location)
    }
}

fn key_pointer(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let rule = r"size(bytes(self)) <= 127 && self.matches(r'^(/([^/~\p{Cc}]|~[01])+)+$')";
    let rules = schema::rules(&[(rule, INVALID_KEY_POINTER)]);
    schemars::json_schema!({"type": "string", "maxLength": 127, "x-kubernetes-validations": rules})
}
