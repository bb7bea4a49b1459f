//! The text of a decoded body, as searches and expressions read it.

use std::borrow::Cow;

/// How often JSON can be nested in a string of other JSON.
const MAX_NESTING: usize = 8;

/// The text as it is written, and then after each round of resolving the escapes of JSON. A string occurs in a body if
/// it occurs in one of these. Bytes that are not UTF-8 have none.
pub fn readings(bytes: &[u8]) -> Vec<Cow<'_, str>> {
    let Ok(written) = str::from_utf8(bytes) else { return Vec::new() };
    let mut readings = vec![Cow::Borrowed(written)];
    let mut has_escapes = bytes.contains(&b'\\');
    while has_escapes
        && readings.len() <= MAX_NESTING
        && let Some(text) = readings.last()
    {
        // Only JSON inside a string has further escapes, and its quotes are escaped too.
        has_escapes = text.contains("\\\"");
        readings.push(unescape_json(text).into());
    }
    readings
}

/// Resolves each valid escape sequence, even if the text as a whole is not JSON.
pub fn unescape_json(mut rest: &str) -> String {
    let mut text = String::with_capacity(rest.len());
    while let Some((plain, escaped)) = rest.split_once('\\') {
        let (letter, length) = escaped_character(escaped).unwrap_or(('\\', 0));
        text.push_str(plain);
        text.push(letter);
        rest = &escaped[length..];
    }
    text + rest
}

/// The character that the text after a backslash stands for, and the length of its notation.
fn escaped_character(text: &str) -> Option<(char, usize)> {
    let first = text.chars().next()?;
    if first != 'u' {
        return Some((b"\"\\/\x08\x0c\n\r\t"["\"\\/bfnrt".find(first)?].into(), 1));
    }
    let unit = |digits: &str| u16::from_str_radix(digits.get(..4)?, 16).ok();
    let low_surrogate = text.get(5..)?.strip_prefix("\\u").and_then(unit);
    let letter = char::decode_utf16([unit(&text[1..])?].into_iter().chain(low_surrogate)).next()?.ok()?;
    Some((letter, 6 * letter.len_utf16() - 1))
}
