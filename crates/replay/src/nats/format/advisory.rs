//! The server's report that a consumer has given up a message.

use serde::{Deserialize, Serialize};

use super::names::ConsumerName;
use crate::message::origin::nats_time::NatsTime;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdvisoryKind {
    /// The message has used up its deliveries.
    #[serde(rename = "max_deliver", alias = "io.nats.jetstream.advisory.v1.max_deliver")]
    Exhausted,
    #[serde(rename = "terminated", alias = "io.nats.jetstream.advisory.v1.terminated")]
    Terminated,
}

impl AdvisoryKind {
    /// The broker's reason for the dead letter.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Exhausted => "max_deliver",
            Self::Terminated => "terminated",
        }
    }

    pub(crate) fn from_reason(reason: &str) -> Option<Self> {
        [Self::Exhausted, Self::Terminated].into_iter().find(|kind| kind.reason() == reason)
    }
}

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
