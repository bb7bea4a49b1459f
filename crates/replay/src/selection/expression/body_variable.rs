//! The value of the variable `body`: the payload, with the parts of its envelopes that the expression names.

use std::borrow::Cow;

use super::check::{BodyForm, UsedFields};
use crate::message::Message;
use crate::message::body::{self, BodyError};
use crate::message::body_fields::{BodyField, FieldType, JsonString};
use crate::payload::Payload;

/// The length from which a text does not occur in Base64 by chance.
const DISTINCT_TEXT_BYTES: usize = 6;

pub(super) fn read<'a>(
    message: &'a Message,
    payload: &'a Payload<'_>,
    uses: &UsedFields,
) -> Result<Cow<'a, [u8]>, String> {
    let reads_content = uses.body_form != BodyForm::Bytes
        || !uses.pointers.is_empty()
        || uses.body_as_string
        || body::schema::has_schema(message);
    let bytes = match payload.wrapped_body() {
        None if !reads_content => return body::decoded(message),
        Some(_) if uses.body_form == BodyForm::Json => with_envelope_fields(payload, uses),
        Some(whole) if uses.body_texts.iter().any(|text| is_only_in_envelope(text, whole, payload)) => {
            with_whole_body(whole, payload, uses)
        }
        _ => payload.readable_layer(payload.innermost_layer()).map(Cow::from),
    };
    bytes.map_err(|error| error.to_string())
}

/// The whole body has the payload only escaped or encoded, so any other text needs the payload too.
fn with_whole_body<'a>(
    whole: &'a [u8],
    payload: &Payload<'_>,
    uses: &UsedFields,
) -> Result<Cow<'a, [u8]>, BodyError> {
    if uses.body_texts.iter().all(|text| is_only_in_envelope(text, whole, payload)) {
        return Ok(whole.into());
    }
    Ok([payload.readable_layer(payload.innermost_layer())?, b"\n", whole].concat().into())
}

fn with_envelope_fields<'a>(payload: &'a Payload<'_>, uses: &UsedFields) -> Result<Cow<'a, [u8]>, BodyError> {
    let content = payload.readable_layer(payload.innermost_layer());
    let first_names = uses.body_paths.iter().filter(|path| path.len() == 1);
    let (inner, outer): (Vec<_>, Vec<_>) =
        first_names.partition(|path| payload.locate(path).layer == payload.innermost_layer());
    if outer.is_empty()
        || !inner.is_empty()
            && !content.is_ok_and(|bytes| BodyField::of_body(bytes).field_type() == FieldType::Object)
    {
        return content.map(Cow::from);
    }
    let mut fields = BodyField::of_body(content.unwrap_or_default()).into_fields();
    for path in outer {
        if let BodyField::Raw(value) = payload.field(path)? {
            fields.insert(JsonString(path[0].clone().into()), value);
        }
    }
    Ok(serde_json::to_vec(&fields).unwrap_or_default().into())
}

/// A short number or a part of a word can be in an id, a time or a signature by chance, and so names nothing there.
fn is_only_in_envelope(text: &str, whole: &[u8], payload: &Payload<'_>) -> bool {
    let is_in_content =
        payload.content().is_ok_and(|content| String::from_utf8_lossy(&content.bytes).contains(text));
    let whole = String::from_utf8_lossy(whole);
    let splits_word = |at: usize| {
        whole[..at].ends_with(char::is_alphanumeric) && whole[at..].starts_with(char::is_alphanumeric)
    };
    let is_long = text.len() >= DISTINCT_TEXT_BYTES;
    let has_letter = text.contains(char::is_alphabetic);
    let is_word = |at: usize| !splits_word(at) && !splits_word(at + text.len());
    !is_in_content
        && whole
            .match_indices(text)
            .any(|(at, _)| is_long && has_letter || (is_long || has_letter) && is_word(at))
}
