//! Reads the bytes of a body as text.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

use super::{BodyError, MAX_DECODED_BYTES};
use crate::message::Properties;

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
    match (Encoding::for_bom(bytes), charset_parameter(properties)) {
        (Some((marked, _)), _) => Ok(marked),
        (None, Some(name)) => by_name(name).ok_or(BodyError::UnknownCharset),
        (None, None) => Ok(in_content_encoding(properties).unwrap_or(UTF_8)),
    }
}

fn by_name(name: &str) -> Option<&'static Encoding> {
    Encoding::for_label_no_replacement(name.as_bytes())
}

fn charset_parameter(properties: &Properties) -> Option<&str> {
    let parameters = properties.content_type.as_deref()?.split(';').skip(1);
    parameters
        .filter_map(|parameter| parameter.split_once('='))
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))
        .map(|(_, value)| value.trim().trim_matches(['"', '\'']))
        .find(|name| !name.is_empty())
}

/// Producers write compressions and media types there too, and Spring writes `gzip:UTF-8`.
fn in_content_encoding(properties: &Properties) -> Option<&'static Encoding> {
    properties.content_encoding.as_deref()?.split([':', ',']).find_map(by_name)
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
        // Practically no text of another character set is valid UTF-8, and a conversion would turn it into other words.
        (Cow::Owned(text), _) if !text.is_empty() && is_printable(bytes) && str::from_utf8(bytes).is_ok() => {
            Err(BodyError::Mislabelled(charset.name()))
        }
        (Cow::Owned(text), _) if text.len() > MAX_DECODED_BYTES => Err(BodyError::TooLarge(charset.name())),
        (text, _) => Ok(text),
    }
}
