//! Decodes bodies for searches, selectors, samples and the console. A replay publishes the original bytes.

pub(crate) mod base64_text;
mod charset;
mod compression;
mod message_pack;
pub mod schema;
#[cfg(test)]
mod tests;
pub(crate) mod text;

use std::borrow::Cow;

use encoding_rs::Encoding;

pub use self::charset::is_printable;
pub use self::compression::Compression;
use crate::message::Message;

/// The maximum size of a decoded body, and of a body that is parsed as JSON.
pub const MAX_DECODED_BYTES: usize = 1 << 20;

/// Why a body is not decoded. It has no content of the message, not even in a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BodyError {
    #[error("the body is compressed with {0}, and only gzip, deflate and zstd can be decoded")]
    Unsupported(&'static str),
    #[error("the body is {0}, and has more than 1 MiB when it is decoded")]
    TooLarge(&'static str),
    #[error("the body is marked as {0}, and can't be decoded as {0}")]
    Invalid(&'static str),
    #[error("the body is not decoded: {0}")]
    Schema(schema::SchemaFailure),
    #[error("the payload of this {0} is missing, damaged or in an unknown format")]
    Envelope(&'static str),
    #[error("the body is {0}, so it is unknown whether it has this text or field")]
    Opaque(&'static str),
}

/// What a body is without its compression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BodyFormat {
    /// Text that is read as it is. It can have invalid UTF-8.
    Text,
    /// Text that is converted to UTF-8.
    Charset(&'static Encoding),
    /// It is converted to JSON.
    MessagePack,
    /// The format of a schema from a registry. It is converted to JSON.
    Schema(&'static str),
    /// An unknown format, which is read as it is.
    Binary,
}

#[derive(Debug)]
pub struct DecodedBody<'a> {
    pub bytes: Cow<'a, [u8]>,
    pub compression: Option<Compression>,
    pub format: BodyFormat,
}

impl<'a> DecodedBody<'a> {
    /// Publishers often declare no format or a wrong one, so the content counts for more than the properties.
    pub fn of(message: &'a Message) -> Result<Self, BodyError> {
        if let Some(decoded) = schema::decode(message).map_err(BodyError::Schema)? {
            return Ok(Self {
                bytes: decoded.json.into(),
                compression: None,
                format: BodyFormat::Schema(decoded.format),
            });
        }
        let compression = Compression::of(message)?;
        let bytes = decompress(&message.body, compression)?;
        let decoded = |bytes, format| Ok(Self { bytes, compression, format });
        let is_text = is_printable(&bytes);
        if is_text && str::from_utf8(&bytes).is_ok() {
            return decoded(bytes, BodyFormat::Text);
        }
        if let Some(json) = message_pack::to_json(&bytes, &message.properties)? {
            return decoded(json.into(), BodyFormat::MessagePack);
        }
        if let Some(text) = charset::to_utf8(&bytes, &message.properties)? {
            return decoded(text.utf8.into_bytes().into(), BodyFormat::Charset(text.charset));
        }
        decoded(bytes, if is_text { BodyFormat::Text } else { BodyFormat::Binary })
    }
}

impl DecodedBody<'_> {
    pub(crate) fn into_owned(self) -> DecodedBody<'static> {
        DecodedBody {
            bytes: self.bytes.into_owned().into(),
            compression: self.compression,
            format: self.format,
        }
    }
}

impl BodyFormat {
    /// The name of a format that decoding converts.
    pub fn converted_from(self) -> Option<&'static str> {
        match self {
            Self::Charset(charset) => Some(charset.name()),
            Self::MessagePack => Some(message_pack::NAME),
            Self::Schema(name) => Some(name),
            Self::Text | Self::Binary => None,
        }
    }
}

/// The body without its declared compression, and not converted.
///
/// # Errors
/// Why it can't be decompressed, without any content of the message.
pub fn decoded(message: &Message) -> Result<Cow<'_, [u8]>, String> {
    Compression::declared(message)
        .and_then(|compression| decompress(&message.body, compression))
        .map_err(|error| error.to_string())
}

fn decompress(body: &[u8], compression: Option<Compression>) -> Result<Cow<'_, [u8]>, BodyError> {
    match compression {
        Some(compression) => compression.decompress(body).map(Cow::Owned),
        None => Ok(Cow::Borrowed(body)),
    }
}
