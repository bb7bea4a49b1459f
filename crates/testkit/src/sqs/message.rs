//! A message as SQS's JSON protocol has it.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct TestMessage {
    #[serde(rename = "Body")]
    pub body: String,
    /// Each has a `DataType`, and a `StringValue` or a `BinaryValue`.
    #[serde(rename = "MessageAttributes")]
    pub attributes: BTreeMap<String, Value>,
    /// Such as `MessageGroupId`, `AWSTraceHeader` and `ApproximateReceiveCount`.
    #[serde(rename = "Attributes")]
    pub system: BTreeMap<String, String>,
    /// Empty unless the message was received.
    #[serde(rename = "MessageId")]
    pub id: String,
    #[serde(rename = "ReceiptHandle")]
    pub receipt: String,
}

impl TestMessage {
    pub fn new(body: impl ToString) -> Self {
        Self { body: body.to_string(), ..Self::default() }
    }

    /// Adds an attribute of the type `String`.
    pub fn attribute(self, name: &str, value: &str) -> Self {
        self.typed(name, "String", value)
    }

    /// Adds an attribute of a type such as `Number`, `String.json` or `Binary.gzip`.
    pub fn typed(mut self, name: &str, data_type: &str, value: impl AsRef<[u8]>) -> Self {
        let attribute = if data_type.starts_with("Binary") {
            json!({"DataType": data_type, "BinaryValue": STANDARD.encode(value)})
        } else {
            json!({"DataType": data_type, "StringValue": str::from_utf8(value.as_ref()).unwrap()})
        };
        self.attributes.insert(name.to_owned(), attribute);
        self
    }

    pub fn group(self, group: &str) -> Self {
        self.with_system("MessageGroupId", group)
    }

    /// Without one, a message for a FIFO queue gets a random id.
    pub fn deduplication_id(self, id: &str) -> Self {
        self.with_system("MessageDeduplicationId", id)
    }

    pub fn trace(self, header: &str) -> Self {
        self.with_system("AWSTraceHeader", header)
    }

    fn with_system(mut self, name: &str, value: &str) -> Self {
        self.system.insert(name.to_owned(), value.to_owned());
        self
    }

    /// The value of a `String` or `Number` attribute.
    pub fn text_of(&self, attribute: &str) -> Option<&str> {
        self.attributes.get(attribute)?["StringValue"].as_str()
    }

    pub(super) fn from_received(message: &Value) -> Self {
        Self::deserialize(message).unwrap()
    }

    pub(super) fn to_entry(&self, is_fifo: bool) -> Value {
        let mut entry = json!({"MessageBody": self.body, "MessageAttributes": self.attributes});
        if is_fifo {
            entry["MessageDeduplicationId"] = json!(getrandom::u64().unwrap().to_string());
        }
        for name in ["MessageGroupId", "MessageDeduplicationId"] {
            if let Some(value) = self.system.get(name) {
                entry[name] = json!(value);
            }
        }
        if let Some(header) = self.system.get("AWSTraceHeader") {
            entry["MessageSystemAttributes"] =
                json!({"AWSTraceHeader": {"DataType": "String", "StringValue": header}});
        }
        entry
    }
}
