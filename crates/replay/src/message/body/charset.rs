//! Converts text in UTF-16 or in a declared character set.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use super::{BodyError, MAX_DECODED_BYTES};
use crate::message::Properties;

pub(super) struct ConvertedText {
    pub(super) utf8: String,
    pub(super) charset: &'static Encoding,
}

pub fn is_printable(bytes: &[u8]) -> bool {
    !bytes.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())
}

/// `None` if the bytes are best read as they are. That is never so for a body that is marked as UTF-16, in which a
/// search would find nothing.
pub(super) fn to_utf8(bytes: &[u8], properties: &Properties) -> Result<Option<ConvertedText>, BodyError> {
    let marked = Encoding::for_bom(bytes).map(|(charset, _)| charset).or_else(|| declared(bytes, properties));
    let Some(charset) = guess_utf_16(bytes).or(marked).filter(|charset| *charset != UTF_8) else {
        return Ok(None);
    };
    match convert(bytes, charset) {
        Ok(utf8) => Ok(Some(ConvertedText { utf8, charset })),
        Err(error) if marked.is_some_and(|marked| !marked.is_ascii_compatible()) => Err(error),
        Err(error) if !charset.is_ascii_compatible() && begins_with_utf_16(bytes) => Err(error),
        Err(_) => Ok(None),
    }
}

fn convert(bytes: &[u8], charset: &'static Encoding) -> Result<String, BodyError> {
    // UTF-16 shrinks by at most half.
    if bytes.len() > 2 * MAX_DECODED_BYTES {
        return Err(BodyError::TooLarge(charset.name()));
    }
    match charset.decode_with_bom_removal(bytes) {
        (text, _) if text.len() > MAX_DECODED_BYTES => Err(BodyError::TooLarge(charset.name())),
        (text, false) if is_printable(text.as_bytes()) => Ok(text.into_owned()),
        _ => Err(BodyError::Invalid(charset.name())),
    }
}

/// .NET writes no byte order mark, but JSON and XML begin with two ASCII characters.
fn guess_utf_16(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [1..0x80, 0, 1..0x80, 0, ..] => Some(UTF_16LE),
        [0, 1..0x80, 0, 1..0x80, ..] => Some(UTF_16BE),
        _ => None,
    }
}

/// Two characters can be the small numbers of a binary format, but four printable ones hardly are.
fn begins_with_utf_16(bytes: &[u8]) -> bool {
    let is_character = |unit: &[u8]| matches!(unit, [0, byte] | [byte, 0] if is_printable(&[*byte]));
    bytes.get(..8).is_some_and(|start| start.chunks(2).all(is_character))
}

/// The character set that the properties or the XML declaration name.
fn declared(bytes: &[u8], properties: &Properties) -> Option<&'static Encoding> {
    let xml = bytes.strip_prefix(b"<?xml").and_then(|rest| rest.split(|byte| *byte == b'?').next());
    let texts = properties.content_type.iter().chain(&properties.content_encoding).map(String::as_bytes);
    texts
        .chain(xml)
        .flat_map(|text| text.split(|byte| b" ,:;=\"'".contains(byte)))
        .find_map(Encoding::for_label_no_replacement)
        // .NET declares UTF-16 in XML that it sends as UTF-8.
        .filter(|charset| xml.is_none() || charset.is_ascii_compatible())
}
