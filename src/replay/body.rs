//! Decodes compressed bodies, for expressions and samples. A replay publishes them compressed.

use std::borrow::Cow;
use std::io::Read;

use flate2::read::{DeflateDecoder, DeflateEncoder, GzEncoder, MultiGzDecoder, ZlibDecoder, ZlibEncoder};

use super::message::{HeaderValue, Message};

/// The maximum size of a decoded body, and of a body that is parsed as JSON.
pub const MAX_DECODED_BYTES: usize = 1 << 20;

const SUPPORTED: [&str; 3] = ["gzip", "deflate", "zlib"];
const UNSUPPORTED: [&str; 10] =
    ["br", "brotli", "bz2", "bzip2", "lz4", "lzma", "snappy", "xz", "zip", "zstd"];

fn is_zlib(body: &[u8]) -> bool {
    matches!(body, [first, second, ..] if first & 0x0f == 8 && u16::from_be_bytes([*first, *second]).is_multiple_of(31))
}

/// Compresses `plain` in the format of `original`.
pub(super) fn compress_like(original: &[u8], plain: &[u8]) -> Option<Vec<u8>> {
    let level = flate2::Compression::default();
    let mut compressed = Vec::new();
    let mut encoder: Box<dyn Read> = match original {
        [0x1f, 0x8b, ..] => Box::new(GzEncoder::new(plain, level)),
        _ if is_zlib(original) => Box::new(ZlibEncoder::new(plain, level)),
        _ => Box::new(DeflateEncoder::new(plain, level)),
    };
    encoder.read_to_end(&mut compressed).ok().map(|_| compressed)
}

/// The body without its compression.
///
/// # Errors
/// Why it can't be decoded, without any content of the message.
pub fn decoded(message: &Message) -> Result<Cow<'_, [u8]>, String> {
    let body = message.body.as_slice();
    // Spring writes `gzip:UTF-8`, and kombu the header `compression: application/x-gzip`. Many write a charset.
    let kombu = message.properties.header("compression").and_then(HeaderValue::as_text);
    let declared = message.properties.content_encoding.as_deref().into_iter().chain(kombu);
    let words = declared.flat_map(|text| text.split(|letter: char| !letter.is_ascii_alphanumeric()));
    let known =
        |word: &str| SUPPORTED.iter().chain(&UNSUPPORTED).find(|name| name.eq_ignore_ascii_case(word));
    let Some(name) = words.filter_map(known).next() else { return Ok(Cow::Borrowed(body)) };
    if !SUPPORTED.contains(name) {
        return Err(format!("the body is compressed with {name}, and only gzip and deflate can be decoded"));
    }
    // The names are used loosely, so the first bytes decide.
    let decoder: Box<dyn Read> = match body {
        [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(body)),
        _ if is_zlib(body) => Box::new(ZlibDecoder::new(body)),
        _ => Box::new(DeflateDecoder::new(body)),
    };
    let mut decoded = Vec::new();
    match decoder.take(MAX_DECODED_BYTES as u64 + 1).read_to_end(&mut decoded) {
        Ok(length) if length <= MAX_DECODED_BYTES => Ok(Cow::Owned(decoded)),
        Ok(_) => {
            Err(format!("the body is compressed with {name}, and has more than 1 MiB when it is decoded"))
        }
        Err(_) => Err(format!("the body is declared as {name}, and is not valid {name}")),
    }
}
