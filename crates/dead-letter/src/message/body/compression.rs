//! The compression of a body.

use std::io::{self, Read};

use flate2::read::{DeflateDecoder, DeflateEncoder, GzEncoder, MultiGzDecoder, ZlibDecoder, ZlibEncoder};

use super::{BodyError, MAX_DECODED_BYTES};
use crate::message::{HeaderValue, Message};

const SUPPORTED: [&str; 5] = ["gzip", "deflate", "zlib", "zstd", "zstandard"];
const UNSUPPORTED: [&str; 9] = ["br", "brotli", "bz2", "bzip2", "lz4", "lzma", "snappy", "xz", "zip"];

/// The first word of a declaration that is the name of a compression.
fn find_name(declared: &str) -> Option<&'static str> {
    let known =
        |word: &str| SUPPORTED.into_iter().chain(UNSUPPORTED).find(|name| name.eq_ignore_ascii_case(word));
    declared.split(|letter: char| !letter.is_ascii_alphanumeric()).find_map(known)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    Gzip,
    Zlib,
    Deflate,
    Zstd,
}

impl Compression {
    pub fn of(message: &Message) -> Result<Option<Self>, BodyError> {
        Ok(Self::declared(message)?.or(Self::by_magic_number(&message.body)))
    }

    pub(super) fn declared(message: &Message) -> Result<Option<Self>, BodyError> {
        // Spring writes `gzip:UTF-8`, and kombu the header `compression: application/x-gzip`. Many write a charset.
        let kombu = message.properties.header("compression").and_then(HeaderValue::as_text);
        let mut declared = message.properties.content_encoding.as_deref().into_iter().chain(kombu);
        match declared.find_map(find_name) {
            None => Ok(None),
            Some(name) if UNSUPPORTED.contains(&name) => Err(BodyError::Unsupported(name)),
            Some("zstd" | "zstandard") => Ok(Some(Self::Zstd)),
            // The other names are used loosely.
            Some(_) => Ok(Some(Self::of_compressed(&message.body))),
        }
    }

    pub(super) fn by_magic_number(body: &[u8]) -> Option<Self> {
        match body {
            [0x1f, 0x8b, 8, ..] => Some(Self::Gzip),
            // A frame, or a skippable frame.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Some(Self::Zstd),
            _ => None,
        }
    }

    /// The format of a body that is known to be compressed.
    pub(crate) fn of_compressed(body: &[u8]) -> Self {
        let has_zlib_header = body
            .first_chunk::<2>()
            .is_some_and(|header| header[0] & 0x0f == 8 && u16::from_be_bytes(*header).is_multiple_of(31));
        Self::by_magic_number(body).unwrap_or(if has_zlib_header { Self::Zlib } else { Self::Deflate })
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Gzip => "gzip",
            Self::Zlib => "zlib",
            // A body that is declared as gzip, and has no header, is tried as deflate.
            Self::Deflate => "gzip or deflate",
            Self::Zstd => "zstd",
        }
    }

    pub fn compress(self, plain: &[u8]) -> io::Result<Vec<u8>> {
        let level = flate2::Compression::default();
        let mut encoder: Box<dyn Read> = match self {
            Self::Gzip => Box::new(GzEncoder::new(plain, level)),
            Self::Zlib => Box::new(ZlibEncoder::new(plain, level)),
            Self::Deflate => Box::new(DeflateEncoder::new(plain, level)),
            // Unlike a stream, this frame states its size, which Python's `zstandard` requires.
            Self::Zstd => return zstd::bulk::compress(plain, zstd::DEFAULT_COMPRESSION_LEVEL),
        };
        let mut compressed = Vec::new();
        encoder.read_to_end(&mut compressed)?;
        Ok(compressed)
    }

    pub(super) fn decompress(self, body: &[u8]) -> Result<Vec<u8>, BodyError> {
        let invalid = |_| BodyError::Invalid(self.name());
        let decoder: Box<dyn Read> = match self {
            Self::Gzip => Box::new(MultiGzDecoder::new(body)),
            Self::Zlib => Box::new(ZlibDecoder::new(body)),
            Self::Deflate => Box::new(DeflateDecoder::new(body)),
            Self::Zstd => Box::new(zstd::Decoder::with_buffer(body).map_err(invalid)?),
        };
        let mut plain = Vec::new();
        decoder.take(MAX_DECODED_BYTES as u64 + 1).read_to_end(&mut plain).map_err(invalid)?;
        if plain.len() > MAX_DECODED_BYTES {
            return Err(BodyError::TooLarge(self.name()));
        }
        Ok(plain)
    }
}
