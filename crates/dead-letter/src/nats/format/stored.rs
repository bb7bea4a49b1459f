//! The messages that the client reads and publishes.

use base64::Engine as _;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

use super::headers::NatsHeaders;
use crate::message::origin::NatsTime;

/// A message of a stream, as `STREAM.MSG.GET` returns it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct StoredMessage {
    pub subject: String,
    #[serde(rename = "seq")]
    pub sequence: u64,
    pub time: NatsTime,
    /// The header block. The server stores any bytes.
    #[serde(rename = "hdrs", default, deserialize_with = "from_base64")]
    pub headers: Vec<u8>,
    #[serde(rename = "data", default, deserialize_with = "from_base64")]
    pub body: Vec<u8>,
}

fn from_base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    base64::engine::general_purpose::STANDARD
        .decode(String::deserialize(deserializer)?)
        .map_err(D::Error::custom)
}

/// A message to publish.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewStreamMessage {
    pub subject: String,
    pub headers: NatsHeaders,
    pub body: Vec<u8>,
}

impl NewStreamMessage {
    /// What `max_payload` and `max_msg_size` limit.
    pub fn size(&self) -> usize {
        self.headers.size() + self.body.len()
    }

    /// The message as a stream would return it.
    pub fn into_stored(self, sequence: u64, time: NatsTime) -> StoredMessage {
        StoredMessage {
            subject: self.subject,
            sequence,
            time,
            headers: self.headers.to_block(),
            body: self.body,
        }
    }
}
