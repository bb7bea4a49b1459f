//! The text of a header or of a record's key. Unlike a body, neither can declare a character set.

use std::borrow::Cow;

/// Each byte that is not UTF-8 becomes the character with its number, so that binary keys stay distinct.
pub(super) fn to_text(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::with_capacity(2 * bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    text.into()
}
