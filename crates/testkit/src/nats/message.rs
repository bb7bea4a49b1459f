//! A message, as applications publish and receive it.

use async_nats::HeaderMap;
use async_nats::jetstream::message::PublishMessage;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestMessage {
    pub subject: String,
    /// Received headers are sorted by name. The values of one name keep their order.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
    /// 0 until a stream has stored the message.
    pub sequence: u64,
}

pub fn sorted_bodies(messages: &[TestMessage]) -> Vec<String> {
    let mut bodies = Vec::from_iter(messages.iter().map(TestMessage::text));
    bodies.sort();
    bodies
}

impl TestMessage {
    pub fn new(subject: &str, body: impl Into<Vec<u8>>) -> Self {
        Self { subject: subject.to_owned(), body: body.into(), ..Self::default() }
    }

    pub fn with_header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.headers.push((name.into(), value.into()));
        self
    }

    /// The first value.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(found, _)| found == name).map(|(_, value)| value.as_str())
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub(super) fn to_publish(&self) -> PublishMessage {
        let mut headers = HeaderMap::new();
        for (name, value) in &self.headers {
            headers.append(name.as_str(), value.as_str());
        }
        let publish = PublishMessage::build().payload(self.body.clone().into());
        if headers.is_empty() { publish } else { publish.headers(headers) }
    }

    pub(super) fn from_delivery(delivery: &async_nats::jetstream::Message) -> Self {
        let mut message = Self::new(&delivery.subject, delivery.payload.to_vec());
        for (name, values) in delivery.headers.iter().flat_map(HeaderMap::iter) {
            message.headers.extend(values.iter().map(|value| (name.to_string(), value.to_string())));
        }
        message.into_received(delivery.info().unwrap().stream_sequence)
    }

    /// Reads the response to `STREAM.MSG.GET`. Unlike async-nats, it accepts headers that are not UTF-8.
    pub(super) fn from_stored(stored: &Value) -> Self {
        let decode = |field: &str| BASE64_STANDARD.decode(stored[field].as_str().unwrap_or("")).unwrap();
        let mut message = Self::new(stored["subject"].as_str().unwrap(), decode("data"));
        let block = decode("hdrs");
        for (name, value) in String::from_utf8_lossy(&block).lines().filter_map(|line| line.split_once(':')) {
            message = message.with_header(name, value.trim_start());
        }
        message.into_received(stored["seq"].as_u64().unwrap())
    }

    fn into_received(mut self, sequence: u64) -> Self {
        self.headers.sort_by(|left, right| left.0.cmp(&right.0));
        Self { sequence, ..self }
    }
}
