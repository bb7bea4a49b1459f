//! The JSON in which Lambda and SNS wrap a message.

use std::collections::BTreeMap;

use serde_json::json;
use serde_json::value::RawValue;

use super::arn::Arn;
use crate::message::Message;
use crate::message::origin::DeadLetterWriter;

pub(super) const REQUEST_PAYLOAD: &str = "requestPayload";

/// The unparsed fields of a JSON object. Anything else has none.
#[derive(Default)]
pub(super) struct JsonFields<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> JsonFields<'a> {
    pub(super) fn parse(json: &'a [u8]) -> Self {
        Self(serde_json::from_slice(json).unwrap_or_default())
    }

    pub(super) fn raw(&self, name: &str) -> Option<&'a [u8]> {
        self.0.get(name).copied().map(|value| value.get().as_bytes())
    }

    pub(super) fn object(&self, name: &str) -> Self {
        self.raw(name).map(Self::parse).unwrap_or_default()
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        serde_json::from_slice(self.raw(name)?).ok()
    }

    /// Users who may not read bodies see it, so it must not be free text.
    pub(super) fn arn(&self, name: &str, service: &str) -> Option<String> {
        self.text(name).filter(|text| Arn::parse(text).is_some_and(|arn| arn.service == service))
    }

    /// The ARN of the topic, if this is a notification of SNS.
    pub(super) fn notifying_topic(&self) -> Option<String> {
        self.arn("TopicArn", "sns").filter(|_| self.text("Type").as_deref() == Some("Notification"))
    }
}

/// The event in the record of a Lambda destination, byte for byte.
pub(crate) fn request_payload(message: &Message) -> Option<&[u8]> {
    if DeadLetterWriter::of(message) != DeadLetterWriter::LambdaDestination {
        return None;
    }
    JsonFields::parse(&message.body).raw(REQUEST_PAYLOAD)
}

/// The event with which SNS invokes a function. `None` if the body is not a notification.
pub(super) fn to_function_event(notification: &[u8]) -> Option<Vec<u8>> {
    let fields = JsonFields::parse(notification);
    let topic = fields.notifying_topic()?;
    let subscription =
        fields.text("UnsubscribeURL").and_then(|url| Some(url.split_once("SubscriptionArn=")?.1.to_owned()));
    let mut sns = json!({"Subject": null, "MessageAttributes": {}});
    for (name, value) in fields.0 {
        sns[name.replace("URL", "Url")] = serde_json::from_str(value.get()).ok()?;
    }
    let record = json!({
        "EventSource": "aws:sns",
        "EventVersion": "1.0",
        "EventSubscriptionArn": subscription.unwrap_or(topic),
        "Sns": sns,
    });
    serde_json::to_vec(&json!({"Records": [record]})).ok()
}
