//! Decodes bodies for searches, selectors, samples and the console. A replay publishes the original bytes.

pub mod base64_text;
mod cause_charset;
mod charset;
mod compression;
mod message_pack;
pub mod schema;
pub mod text;

use std::borrow::Cow;

use encoding_rs::Encoding;

use self::charset::CharsetRule;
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
    #[error("the body is not valid {0}: it is binary or damaged, or must declare its character set")]
    Malformed(&'static str),
    #[error("the body declares {0}, but is valid UTF-8: its producer must declare the right character set")]
    Mislabelled(&'static str),
    #[error("the content type of the body names an unknown character set")]
    UnknownCharset,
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
    /// UTF-8, which is read as it is.
    Text,
    /// Text that is converted to UTF-8.
    Charset(&'static Encoding),
    /// It is converted to JSON.
    MessagePack,
    /// The format of a schema from a registry. It is converted to JSON.
    Schema(&'static str),
}

#[derive(Debug)]
pub struct DecodedBody<'a> {
    /// Valid UTF-8.
    pub bytes: Cow<'a, [u8]>,
    pub compression: Option<Compression>,
    pub format: BodyFormat,
    /// The text has control characters, so its real format is unknown, and can hide what the text does not show.
    pub is_binary: bool,
}

impl<'a> DecodedBody<'a> {
    pub fn of(message: &'a Message) -> Result<Self, BodyError> {
        Self::with_charset(message, charset::marked_or_declared)
    }

    /// The body as cause ids cover it, for the fields of a user's wrapper.
    pub(crate) fn for_cause(message: &'a Message) -> Result<Self, BodyError> {
        Self::with_charset(message, cause_charset::of_wrapper)
    }

    fn with_charset(message: &'a Message, choose_charset: CharsetRule) -> Result<Self, BodyError> {
        if let Some(decoded) = schema::decode(message).map_err(BodyError::Schema)? {
            let format = BodyFormat::Schema(decoded.format);
            return Ok(Self { bytes: decoded.json.into(), compression: None, format, is_binary: false });
        }
        let compression = Compression::of(message)?;
        let bytes = decompress(&message.body, compression)?;
        let text = choose_charset(&bytes, &message.properties)
            .and_then(|charset| Ok((charset, charset::decode(&bytes, charset)?)));
        let is_plain_text = matches!(text, Ok((_, Cow::Borrowed(_)))) && is_printable(&bytes);
        if !is_plain_text && let Some(json) = message_pack::to_json(&bytes, &message.properties)? {
            return Ok(Self {
                bytes: json.into(),
                compression,
                format: BodyFormat::MessagePack,
                is_binary: false,
            });
        }
        Ok(match text? {
            // The bytes keep a byte order mark, so that a patch does too.
            (_, Cow::Borrowed(_)) => {
                Self { bytes, compression, format: BodyFormat::Text, is_binary: !is_plain_text }
            }
            (charset, Cow::Owned(text)) => {
                let is_binary = !is_printable(text.as_bytes());
                Self {
                    bytes: text.into_bytes().into(),
                    compression,
                    format: BodyFormat::Charset(charset),
                    is_binary,
                }
            }
        })
    }
}

impl DecodedBody<'_> {
    pub fn into_owned(self) -> DecodedBody<'static> {
        DecodedBody {
            bytes: self.bytes.into_owned().into(),
            compression: self.compression,
            format: self.format,
            is_binary: self.is_binary,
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
            Self::Text => None,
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

pub fn decompress(body: &[u8], compression: Option<Compression>) -> Result<Cow<'_, [u8]>, BodyError> {
    match compression {
        Some(compression) => compression.decompress(body).map(Cow::Owned),
        None => Ok(Cow::Borrowed(body)),
    }
}
