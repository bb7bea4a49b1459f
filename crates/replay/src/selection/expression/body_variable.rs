//! The value of the variable `body`: the payload, with the parts of its envelopes that the expression names.

use std::borrow::Cow;

use redrive_dead_letter::message::body::BodyError;
use redrive_dead_letter::message::body::text::readings;
use redrive_dead_letter::message::body_fields::{BodyField, FieldType, JsonString};
use redrive_dead_letter::message::{Message, body};
use redrive_dead_letter::payload::Payload;

use super::check::{BodyForm, UsedFields};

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
        _ if uses.body_form == BodyForm::Json => with_envelope_fields(payload, uses),
        Some(whole) if uses.body_texts.iter().any(|text| is_only_in_envelope(text, whole, payload)) => {
            with_whole_body(whole, payload, uses).and_then(|bytes| to_searched_text(bytes, payload, uses))
        }
        _ => (payload.readable_layer(payload.innermost_layer()))
            .and_then(|bytes| to_searched_text(bytes.into(), payload, uses)),
    };
    bytes.map_err(|error| error.to_string())
}

/// A text in which the expression finds what a search finds. Fails if a text that is not found may be hidden.
fn to_searched_text<'a>(
    bytes: Cow<'a, [u8]>,
    payload: &Payload<'_>,
    uses: &UsedFields,
) -> Result<Cow<'a, [u8]>, BodyError> {
    if uses.body_texts.is_empty() && !uses.has_computed_text {
        return Ok(bytes);
    }
    let readings = readings(&bytes);
    let is_found = |text: &&String| readings.iter().any(|reading| reading.contains(*text));
    let found = Vec::from_iter(uses.body_texts.iter().filter(is_found));
    if (uses.has_computed_text || found.len() < uses.body_texts.len())
        && let Some(error) = payload.why_text_is_opaque()
    {
        return Err(error);
    }
    let has_all = |reading: &&Cow<'_, str>| found.iter().all(|text| reading.contains(*text));
    Ok(match readings.iter().find(has_all).filter(|_| !uses.has_computed_text) {
        Some(Cow::Borrowed(_)) => bytes,
        Some(Cow::Owned(reading)) => reading.clone().into_bytes().into(),
        None if uses.measures_body && readings.len() > 1 => return Err(BodyError::Opaque("partly escaped")),
        None => readings.join("\0").into_bytes().into(),
    })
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
    let content = payload
        .why_fields_are_opaque()
        .map_or_else(|| payload.readable_layer(payload.innermost_layer()), Err);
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

fn is_only_in_envelope(text: &str, whole: &[u8], payload: &Payload<'_>) -> bool {
    let is_in_content =
        payload.content().is_ok_and(|content| readings(&content.bytes).iter().any(|one| one.contains(text)));
    !is_in_content && readings(whole).iter().any(|whole| is_named_in(text, whole))
}

/// A short number or a part of a word can be in an id, a time or a signature by chance, and so names nothing there.
fn is_named_in(text: &str, whole: &str) -> bool {
    let splits_word = |at: usize| {
        whole[..at].ends_with(char::is_alphanumeric) && whole[at..].starts_with(char::is_alphanumeric)
    };
    let is_long = text.len() >= DISTINCT_TEXT_BYTES;
    let has_letter = text.contains(char::is_alphabetic);
    let is_word = |at: usize| !splits_word(at) && !splits_word(at + text.len());
    whole.match_indices(text).any(|(at, _)| is_long && has_letter || (is_long || has_letter) && is_word(at))
}
