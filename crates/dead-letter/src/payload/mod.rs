//! The payload of a message: what the application's handler sees, inside any envelopes and encodings. Keys, searches,
//! traits, expressions, edits and samples read a body only through [`Payload`].
//!
//! Guarantees: a path means the same in all of them. It refers to the outermost envelope that has its first name, and
//! otherwise to the payload. A change keeps every byte of the envelopes around it.

mod envelope;
mod envelope_fields;
pub mod table;

use self::envelope::ContentPlace;
pub use self::envelope_fields::EnvelopeFields;
use self::table::ContentEncoding;
use crate::framework::FrameworkTable;
use crate::message::Message;
use crate::message::body::{BodyError, BodyFormat, DecodedBody, base64_text};
use crate::message::body_fields::{BodyField, to_pointer};

const MAX_ENVELOPES: usize = 8;

#[derive(Debug)]
pub struct Payload<'a> {
    /// The outermost first.
    envelopes: Vec<OpenedEnvelope<'a>>,
    content: Result<DecodedBody<'a>, BodyError>,
}

#[derive(Debug)]
struct OpenedEnvelope<'a> {
    body: DecodedBody<'a>,
    place: ContentPlace,
}

/// A path within one layer. The outermost envelope is layer 0, and the payload is the last.
#[derive(Clone, Copy, Debug)]
pub struct LayerPath<'p> {
    pub layer: usize,
    pub names: &'p [String],
}

impl<'a> Payload<'a> {
    pub fn open(message: &'a Message, frameworks: &FrameworkTable) -> Self {
        let may_be_base64 = message.origin.broker().carries_only_text();
        let mut envelopes = Vec::new();
        let mut content = DecodedBody::of(message);
        loop {
            let Ok(body) = content else { return Self { envelopes, content } };
            let place = ContentPlace::in_custom_wrapper(&body.bytes, frameworks, envelopes.len())
                .or_else(|| envelopes.is_empty().then(|| ContentPlace::in_undeserialized(message))?)
                .or_else(|| ContentPlace::in_known_envelope(&body.bytes))
                .or_else(|| ContentPlace::in_marked_pointer(&body.bytes, &message.properties))
                .or_else(|| {
                    (may_be_base64 || !envelopes.is_empty()).then(|| ContentPlace::in_base64(&body.bytes))?
                });
            let Some(place) = place else { return Self { envelopes, content: Ok(body) } };
            content = match place.read(&body.bytes).filter(|_| envelopes.len() < MAX_ENVELOPES) {
                Some(inner) => DecodedBody::of(&inner).map(DecodedBody::into_owned),
                None => Err(BodyError::Envelope(place.row.name)),
            };
            envelopes.push(OpenedEnvelope { body, place });
        }
    }

    pub fn content(&self) -> Result<&DecodedBody<'a>, BodyError> {
        self.layer(self.envelopes.len())
    }

    /// The decoded body with all its envelopes. `None` if it has none.
    pub fn wrapped_body(&self) -> Option<&[u8]> {
        Some(&self.envelopes.first()?.body.bytes)
    }

    /// The innermost first.
    pub fn envelope_names(&self) -> impl Iterator<Item = &'static str> {
        self.envelopes.iter().rev().map(|envelope| envelope.place.row.name)
    }

    /// The text of the envelopes, without their content.
    pub fn envelope_text(&self) -> Vec<u8> {
        let parts = self.envelopes.iter().flat_map(|OpenedEnvelope { body, place }| {
            [&body.bytes[..place.range.start], &body.bytes[place.range.end..]]
        });
        Vec::from_iter(parts).concat()
    }

    pub fn is_task(&self) -> bool {
        self.envelope_names().next() == Some(table::CELERY)
    }

    pub(crate) fn masstransit_layer(&self) -> Option<usize> {
        self.envelopes.iter().position(|envelope| envelope.place.row.name == table::MASSTRANSIT)
    }

    pub(crate) fn has_signed_envelope(&self) -> bool {
        self.envelopes.iter().any(|OpenedEnvelope { body, place }| {
            place.row.signature.is_some_and(|pointer| BodyField::at(&body.bytes, pointer).exists())
        })
    }

    pub fn layer(&self, layer: usize) -> Result<&DecodedBody<'a>, BodyError> {
        match self.envelopes.get(layer) {
            Some(envelope) => Ok(&envelope.body),
            None => self.content.as_ref().map_err(|error| *error),
        }
    }

    /// As [`Self::layer`]. Nothing can be concluded from wrapped bytes in an unknown format, such as a pickled task.
    pub fn readable_layer(&self, layer: usize) -> Result<&[u8], BodyError> {
        let body = self.layer(layer)?;
        match self.envelope_names().next() {
            Some(name) if body.is_binary => Err(BodyError::Envelope(name)),
            _ => Ok(&body.bytes),
        }
    }

    /// Why a text that the payload does not show may still be in it.
    pub fn why_text_is_opaque(&self) -> Option<BodyError> {
        let DecodedBody { bytes, is_binary, .. } = self.content().ok()?;
        let unquoted = bytes.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\"")).unwrap_or(bytes);
        if *is_binary {
            return Some(BodyError::Opaque("in an unknown binary format"));
        }
        base64_text::decode_undeclared(unquoted).map(|_| BodyError::Opaque("Base64 text"))
    }

    /// Why a field that the payload does not show may still be in it.
    pub fn why_fields_are_opaque(&self) -> Option<BodyError> {
        let bytes = self.content().ok()?.bytes.trim_ascii_start();
        let is_json = |text: String| text.trim_start().starts_with(['{', '[']);
        let is_encoded_twice = bytes.starts_with(b"\"") && serde_json::from_slice(bytes).is_ok_and(is_json);
        is_encoded_twice
            .then_some(BodyError::Opaque("JSON inside a string"))
            .or_else(|| self.why_text_is_opaque())
    }

    pub fn innermost_layer(&self) -> usize {
        self.envelopes.len()
    }

    /// A path that continues below an envelope's content leads into that content.
    pub fn locate<'p>(&self, mut names: &'p [String]) -> LayerPath<'p> {
        for (layer, envelope) in self.envelopes.iter().enumerate() {
            let to_content = envelope.place.path.as_slice();
            match names.strip_prefix(to_content) {
                Some(rest @ [_, ..]) if !to_content.is_empty() => names = rest,
                _ if self.names_field_of(envelope, names) => return LayerPath { layer, names },
                _ => {}
            }
        }
        LayerPath { layer: self.innermost_layer(), names }
    }

    fn names_field_of(&self, envelope: &OpenedEnvelope<'_>, names: &[String]) -> bool {
        let Some(first) = names.get(..1) else { return false };
        BodyField::at(&envelope.body.bytes, &to_pointer(first)).exists()
            || envelope.place.row.optional.contains(&first[0].as_str()) && !self.has_in_content(first)
    }

    pub(crate) fn has_in_content(&self, names: &[String]) -> bool {
        self.content().is_ok_and(|content| BodyField::at(&content.bytes, &to_pointer(names)).exists())
    }

    pub fn field(&self, names: &[String]) -> Result<BodyField<'_>, BodyError> {
        let LayerPath { layer, names } = self.locate(names);
        Ok(BodyField::at(self.readable_layer(layer)?, &to_pointer(names)))
    }

    /// The path through the envelopes, if the payload has a field that the plain path does not reach.
    pub fn path_to_shadowed(&self, names: &[String]) -> Option<Vec<String>> {
        let found = self.locate(names);
        let is_diverted = found.layer < self.innermost_layer() || found.names.len() < names.len();
        let to_content = self.envelopes.iter().flat_map(|envelope| &envelope.place.path);
        (is_diverted && self.has_in_content(names)).then(|| to_content.chain(names).cloned().collect())
    }

    /// As [`Self::locate`], for a new value. An envelope takes its optional fields, and a whole envelope of its kind.
    pub(crate) fn locate_write<'p>(&self, names: &'p [String], value: &str, is_new: bool) -> LayerPath<'p> {
        let takes_it = |envelope: &OpenedEnvelope<'_>| match names {
            [] => table::find_row(value.as_bytes()).is_some_and(|row| row.name == envelope.place.row.name),
            [name] => is_new && envelope.place.row.optional.contains(&name.as_str()),
            _ => false,
        };
        self.envelopes
            .iter()
            .position(takes_it)
            .map_or_else(|| self.locate(names), |layer| LayerPath { layer, names })
    }

    /// Whether a path names the whole content of its envelope.
    pub(crate) fn is_whole_content(&self, path: LayerPath<'_>) -> bool {
        self.envelopes.get(path.layer).is_some_and(|envelope| envelope.place.path == path.names)
    }

    pub fn envelope_fields(&self) -> EnvelopeFields {
        let mut fields = EnvelopeFields::default();
        for OpenedEnvelope { body, place } in &self.envelopes {
            fields.to_payload += &to_pointer(&place.path);
            fields.names.extend(
                BodyField::of_body(&body.bytes).into_fields().into_keys().map(|name| name.0.into_owned()),
            );
            fields.names.extend(place.row.optional.iter().map(|name| (*name).to_owned()));
        }
        fields
    }

    /// A key prefers the payload's field, because most envelopes get new ids at each delivery.
    pub fn locate_key<'p>(&self, names: &'p [String]) -> LayerPath<'p> {
        let found = self.locate(names);
        match self.envelopes.get(found.layer) {
            Some(envelope) if !envelope.place.row.shadows_keys && self.has_in_content(names) => {
                LayerPath { layer: self.innermost_layer(), names }
            }
            _ => found,
        }
    }

    /// The body of the message with other bytes in one layer. `None` if a layer was converted from another format.
    pub fn rebuild(&self, layer: usize, bytes: Vec<u8>) -> Option<Vec<u8>> {
        let encode = |like: &DecodedBody<'_>, bytes: Vec<u8>| match like.compression {
            _ if like.format.converted_from().is_some() => None,
            Some(compression) => compression.compress(&bytes).ok(),
            None => Some(bytes),
        };
        let content = encode(self.layer(layer).ok()?, bytes)?;
        self.envelopes[..layer].iter().try_rfold(content, |content, OpenedEnvelope { body, place }| {
            encode(body, place.replace(&body.bytes, content)?)
        })
    }
}

/// Replaces a body that the user's row describes as a wrapper by its event. False if that may not be the original.
pub fn remove_custom_wrappers(message: &mut Message, frameworks: &FrameworkTable) -> bool {
    let Some(field) = frameworks.payload_field() else { return true };
    let payload = Payload::open(message, frameworks);
    let wrappers =
        payload.envelopes.iter().take_while(|envelope| envelope.place.row.name == table::CUSTOM.name);
    let Some(OpenedEnvelope { body, place }) = wrappers.last() else {
        return !is_unread_wrapper(message, &payload, frameworks);
    };
    let Some(event) = place.read(&body.bytes) else { return false };
    let may_be_binary = field.is_base64.is_none()
        && place.encoding == ContentEncoding::String
        && base64_text::decode(&event.body).is_some();
    // The properties describe the encoding of the wrapper.
    if payload.wrapped_body() != Some(&message.body) {
        message.properties.content_encoding = None;
        message
            .properties
            .headers
            .get_or_insert_default()
            .retain(|name, _| name != "compression" && !name.eq_ignore_ascii_case("Content-Encoding"));
    }
    message.body = event.body;
    !may_be_binary
}

/// Whether the error was read from a wrapper whose payload can't be read. A replay would publish the whole wrapper.
fn is_unread_wrapper(message: &Message, payload: &Payload<'_>, frameworks: &FrameworkTable) -> bool {
    let is_plain_text = payload.layer(0).is_ok_and(|body| body.format == BodyFormat::Text && !body.is_binary);
    !is_plain_text
        && DecodedBody::for_cause(message)
            .is_ok_and(|body| ContentPlace::in_custom_wrapper(&body.bytes, frameworks, 0).is_some())
}
