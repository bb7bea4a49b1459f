//! Turns the bytes of a user's file into text. Every reader of such files calls it.

use std::borrow::Cow;
use std::path::Path;
use std::{fs, io};

use encoding_rs::{Encoding, UTF_8};

/// The message continues a sentence that starts with the name of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("is not UTF-8 text: save it as UTF-8, or as UTF-16 with a byte order mark")]
pub struct NotText;

impl From<NotText> for io::Error {
    fn from(error: NotText) -> Self {
        Self::new(io::ErrorKind::InvalidData, format!("it {error}"))
    }
}

pub fn read(path: &Path) -> io::Result<String> {
    Ok(decode(&fs::read(path)?)?.into_owned())
}

/// Decodes by the byte order mark, which is not part of the text. A file without one is UTF-8.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    decode_as(UTF_8, bytes)
}

/// Like [`decode`], for a format that declares the character set of a file without a byte order mark.
pub(crate) fn decode_as<'a>(declared: &'static Encoding, bytes: &'a [u8]) -> Result<Cow<'a, str>, NotText> {
    let (text, _, is_malformed) = declared.decode(bytes);
    // No format has zero bytes, but they are valid UTF-8, so UTF-16 without its mark would pass.
    if is_malformed || text.contains('\0') { Err(NotText) } else { Ok(text) }
}

#[cfg(test)]
mod tests {
    use encoding_rs::WINDOWS_1252;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::utf_8(b"\xef\xbb\xbfa\xc3\xa4")]
    #[case::little_endian(b"\xff\xfea\0\xe4\0")]
    #[case::big_endian(b"\xfe\xff\0a\0\xe4")]
    fn byte_order_mark_decides_the_encoding_and_is_removed(#[case] bytes: &[u8]) {
        assert_eq!(decode(bytes).unwrap(), "aä");
        assert_eq!(decode_as(WINDOWS_1252, bytes).unwrap(), "aä");
    }

    #[test]
    fn file_without_a_mark_is_utf_8_unless_its_format_declares_another_set() {
        assert_eq!(decode(b"\xc3\xa4").unwrap(), "ä");
        assert_eq!(decode_as(WINDOWS_1252, b"\xc3\xa4").unwrap(), "Ã¤");
    }

    #[rstest]
    #[case::latin_1(b"a\xe4")]
    #[case::utf_16_without_a_mark(b"a\0b\0")]
    #[case::half_a_unit(b"\xff\xfea\0b")]
    #[case::lone_surrogate(b"\xfe\xff\xd8\x00")]
    fn file_that_does_not_decode_is_refused(#[case] bytes: &[u8]) {
        assert_eq!(decode(bytes), Err(NotText));
    }
}
