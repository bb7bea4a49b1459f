//! Reads the bytes of a body as text.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

use super::compression::names_compression;
use super::{BodyError, MAX_DECODED_BYTES};
use crate::message::Properties;

/// The values of `content_encoding` that are neither a character set nor a compression.
const TRANSFER_ENCODINGS: [&str; 5] = ["7bit", "8bit", "base64", "binary", "identity"];

/// Chooses the character set of a body.
pub(super) type CharsetRule = fn(&[u8], &Properties) -> Result<&'static Encoding, BodyError>;

pub fn is_printable(bytes: &[u8]) -> bool {
    !bytes.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())
}

/// The character set of the byte order mark, or else the declared one, or else UTF-8.
pub(super) fn marked_or_declared(
    bytes: &[u8],
    properties: &Properties,
) -> Result<&'static Encoding, BodyError> {
    match (Encoding::for_bom(bytes), declared_name(properties)) {
        (Some((marked, _)), _) => Ok(marked),
        (None, Some(name)) => {
            Encoding::for_label_no_replacement(name.as_bytes()).ok_or(BodyError::UnknownCharset)
        }
        (None, None) => Ok(UTF_8),
    }
}

/// The parameter `charset` of the content type, or else the content encoding. Spring writes `gzip:UTF-8` there.
fn declared_name(properties: &Properties) -> Option<&str> {
    let parameters = properties.content_type.iter().flat_map(|text| text.split(';').skip(1));
    let in_type = parameters
        .filter_map(|parameter| parameter.split_once('='))
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))
        .map(|(_, value)| value.trim().trim_matches('"'));
    let in_encoding = properties
        .content_encoding
        .iter()
        .flat_map(|text| text.split([':', ',']))
        .map(str::trim)
        .filter(|name| !TRANSFER_ENCODINGS.iter().any(|other| other.eq_ignore_ascii_case(name)))
        .filter(|name| !names_compression(name));
    in_type.chain(in_encoding).find(|name| !name.is_empty())
}

/// The text in UTF-8. It is borrowed if the bytes need no conversion.
pub(super) fn decode<'a>(bytes: &'a [u8], charset: &'static Encoding) -> Result<Cow<'a, str>, BodyError> {
    // A conversion shrinks text by at most half.
    if bytes.len() > 2 * MAX_DECODED_BYTES
        && charset != UTF_8
        && !(charset.is_ascii_compatible() && bytes.is_ascii())
    {
        return Err(BodyError::TooLarge(charset.name()));
    }
    match charset.decode_with_bom_removal(bytes) {
        (_, true) => Err(BodyError::Malformed(charset.name())),
        (Cow::Owned(text), _) if text.len() > MAX_DECODED_BYTES => Err(BodyError::TooLarge(charset.name())),
        (text, _) => Ok(text),
    }
}
