//! Takes the content out of one envelope, and puts other content back.

use std::ops::Range;

use serde_json::json;

use super::table::{self, ContentEncoding, EnvelopeRow};
use crate::framework::{FrameworkTable, PayloadField};
use crate::kafka::record::read_undeserialized;
use crate::message::body::base64_text;
use crate::message::body_fields::{BodyField, FieldType, pointer_names};
use crate::message::{Message, Properties};

/// Where one body has its content.
#[derive(Debug)]
pub(super) struct ContentPlace {
    pub(super) row: &'static EnvelopeRow,
    pub(super) path: Vec<String>,
    /// Empty if the content is missing.
    pub(super) range: Range<usize>,
    pub(super) encoding: ContentEncoding,
}

impl ContentPlace {
    pub(super) fn in_known_envelope(body: &[u8]) -> Option<Self> {
        table::find_row(body).map(|row| Self::at(body, row, row.content, row.encoding))
    }

    pub(super) fn in_marked_pointer(body: &[u8], properties: &Properties) -> Option<Self> {
        let row = &table::S3_POINTER;
        let is_marked = table::S3_POINTER_HEADERS.iter().any(|name| properties.header(name).is_some());
        is_marked.then(|| Self::at(body, row, row.content, row.encoding))
    }

    pub(super) fn in_base64(body: &[u8]) -> Option<Self> {
        base64_text::decode_undeclared(body)?;
        Some(Self {
            row: &table::BASE64,
            path: Vec::new(),
            range: 0..body.len(),
            encoding: ContentEncoding::Base64,
        })
    }

    /// For bytes that Spring's JSON serializer has written as a string.
    pub(super) fn in_undeserialized(message: &Message) -> Option<Self> {
        read_undeserialized(message)?;
        Some(Self {
            row: &table::BASE64,
            path: Vec::new(),
            range: 0..message.body.len(),
            encoding: ContentEncoding::Base64String,
        })
    }

    pub(super) fn in_custom_wrapper(body: &[u8], frameworks: &FrameworkTable, depth: usize) -> Option<Self> {
        let PayloadField { pointer, is_base64 } =
            frameworks.payload_field().filter(|field| field.is_valid())?;
        let content = BodyField::at(body, pointer);
        let marks = Vec::from_iter(
            frameworks.wrapper_marks().into_iter().map(|mark| BodyField::at(body, mark).has_value()),
        );
        let is_wrapper = match depth {
            0 if marks.is_empty() => content.exists(),
            0 => marks.contains(&true) || content.exists() && frameworks.has_all_wrapper_fields(body),
            // The event can have some of the wrapper's names too.
            _ => content.exists() && !marks.is_empty() && !marks.contains(&false),
        };
        let encoding = match content.as_string() {
            Some(text)
                if is_base64.unwrap_or_else(|| base64_text::decode_undeclared(text.as_bytes()).is_some()) =>
            {
                ContentEncoding::Base64String
            }
            None if content.field_type() != FieldType::Null => ContentEncoding::Json,
            _ => ContentEncoding::String,
        };
        is_wrapper.then(|| Self::at(body, &table::CUSTOM, pointer, encoding))
    }

    fn at(body: &[u8], row: &'static EnvelopeRow, pointer: &str, encoding: ContentEncoding) -> Self {
        let range = BodyField::range(body, pointer).unwrap_or_default();
        Self { row, path: pointer_names(pointer).collect(), range, encoding }
    }

    /// The content, with the type and the compression that the envelope declares.
    pub(super) fn read(&self, envelope: &[u8]) -> Option<Message> {
        let written = envelope.get(self.range.clone()).filter(|written| !written.is_empty())?;
        let string = || serde_json::from_slice::<String>(written).ok();
        let body = match self.encoding {
            ContentEncoding::Json => written.to_vec(),
            ContentEncoding::String => string()?.into_bytes(),
            ContentEncoding::Base64String => base64_text::decode(string()?.as_bytes())?,
            ContentEncoding::Base64 => base64_text::decode(written)?,
            ContentEncoding::Reference => return None,
        };
        let declared = |pointer| BodyField::at(envelope, pointer).as_string().map(String::from);
        let [content_type, content_encoding] =
            self.row.declarations.map(|all| all.map(declared)).unwrap_or_default();
        let properties = Properties { content_type, content_encoding, ..Properties::default() };
        Some(Message { properties, body, ..Message::default() })
    }

    /// Keeps all other bytes of the envelope.
    pub(super) fn replace(&self, envelope: &[u8], content: Vec<u8>) -> Option<Vec<u8>> {
        let written = match self.encoding {
            ContentEncoding::Json => content,
            ContentEncoding::String => json!(String::from_utf8(content).ok()?).to_string().into_bytes(),
            ContentEncoding::Base64String => json!(base64_text::encode(&content)).to_string().into_bytes(),
            ContentEncoding::Base64 => base64_text::encode(&content).into_bytes(),
            ContentEncoding::Reference => return None,
        };
        Some([&envelope[..self.range.start], &written, &envelope[self.range.end..]].concat())
    }
}
