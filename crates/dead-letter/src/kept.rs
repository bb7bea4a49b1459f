//! What a kept original records about the move for which it was kept. With that, a story needs no audit record.

use serde::{Deserialize, Serialize};

use super::rewrite::header::KEPT_FOR;
use crate::message::Properties;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeptOperation {
    Replay,
    Edit,
    Discard,
}

/// The value of the header `x-redrive-kept-for`, as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeptFor {
    pub operation: KeptOperation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved_by: Option<String>,
    pub justification: String,
}

/// A longer header is not Redrive's.
const MAX_BYTES: usize = 16 << 10;

impl KeptFor {
    pub fn read(properties: &Properties) -> Option<Self> {
        serde_json::from_str(properties.header(KEPT_FOR)?.as_text().filter(|text| text.len() <= MAX_BYTES)?)
            .ok()
    }

    pub fn write(&self, properties: &mut Properties) {
        let json = serde_json::to_string(self).unwrap_or_default();
        properties.headers.get_or_insert_default().insert(KEPT_FOR.to_owned(), json.as_str().into());
    }
}

/// Turns a kept original into an ordinary dead letter. Its expiration is the retention of the originals.
pub fn release(properties: &mut Properties) {
    if properties.headers.as_mut().is_some_and(|headers| headers.remove(KEPT_FOR).is_some()) {
        properties.expiration = None;
    }
}
