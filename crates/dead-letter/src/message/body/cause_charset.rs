//! The character set in which the fields of a user's wrapper are read. Cause ids cover these fields, and manifests and
//! statuses store the ids, so this rule is part of their format. Nothing else may read a body by it.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use super::{BodyError, is_printable};
use crate::message::Properties;

/// A wrapper is a JSON object, so its first two characters show UTF-16. Any word of the properties can name another set.
pub(super) fn of_wrapper(bytes: &[u8], properties: &Properties) -> Result<&'static Encoding, BodyError> {
    let named = || {
        let texts = properties.content_type.iter().chain(&properties.content_encoding);
        let mut words = texts.flat_map(|text| text.as_bytes().split(|byte| b" ,:;=\"'".contains(byte)));
        words.find_map(Encoding::for_label_no_replacement)
    };
    Ok(match bytes {
        [1..0x80, 0, 1..0x80, 0, ..] => UTF_16LE,
        [0, 1..0x80, 0, 1..0x80, ..] => UTF_16BE,
        _ if is_printable(bytes) && str::from_utf8(bytes).is_ok() => UTF_8,
        _ => Encoding::for_bom(bytes).map(|(marked, _)| marked).or_else(named).unwrap_or(UTF_8),
    })
}
