//! The server's report that a consumer has given up a message.

use serde::Deserialize;

use super::names::ConsumerName;
use crate::message::origin::{AdvisoryKind, NatsTime};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Advisory {
    #[serde(rename = "type")]
    pub kind: AdvisoryKind,
    pub stream: String,
    pub consumer: String,
    #[serde(rename = "stream_seq")]
    pub sequence: u64,
    /// Zero if unknown.
    pub deliveries: u64,
    #[serde(rename = "timestamp")]
    pub time: NatsTime,
    /// The argument of `term`. It is error text, which no log may contain.
    pub reason: Option<String>,
}

impl Advisory {
    pub fn parse(body: &[u8]) -> Option<Self> {
        serde_json::from_slice::<Self>(body).ok().filter(|advisory| advisory.sequence > 0)
    }

    pub fn is_of(&self, name: &ConsumerName) -> bool {
        self.stream == name.stream() && self.consumer == name.consumer()
    }
}
