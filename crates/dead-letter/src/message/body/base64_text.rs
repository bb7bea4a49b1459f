//! Base64 around a body, with which clients carry bytes through JSON and through brokers that accept only text.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// How a JSON object, a JSON list, gzip and zstd begin in Base64.
const KNOWN_STARTS: [&[u8]; 5] = [b"ey", b"ew", b"W", b"H4sI", b"KLUv"];

/// Ruby and MIME add line breaks.
pub fn decode(text: &[u8]) -> Option<Vec<u8>> {
    STANDARD.decode(Vec::from_iter(text.iter().copied().filter(|byte| !b"\r\n".contains(byte)))).ok()
}

pub fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

/// `None` unless the content is JSON or compressed. An ordinary word can be valid Base64 too.
pub(crate) fn decode_undeclared(text: &[u8]) -> Option<Vec<u8>> {
    let bytes = KNOWN_STARTS.iter().any(|start| text.starts_with(start)).then(|| decode(text))??;
    let is_json = || serde_json::from_slice::<serde::de::IgnoredAny>(&bytes).is_ok();
    (super::compression::Compression::by_magic_number(&bytes).is_some() || is_json()).then_some(bytes)
}
