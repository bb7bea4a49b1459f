//! Applies a patch to the payload of a message, and rebuilds its envelopes and its compression.

use super::patch::{JsonPatch, JsonText, PatchOperation};
use crate::edit::edit_failure::EditFailure;
use crate::framework::FrameworkTable;
use crate::message::Message;
use crate::message::body::{BodyError, MAX_DECODED_BYTES};
use crate::payload::{LayerPath, Payload};

impl JsonPatch {
    /// The message must be prepared for its replay. After an error, it may be partly patched.
    pub(super) fn apply_to_message(&self, message: &mut Message) -> Result<(), EditFailure> {
        let payload = Payload::open(message, FrameworkTable::BUILT_IN);
        if payload.wrapped_body().is_none() {
            let patched = self.apply(read_layer(&payload, 0)?)?;
            if let Some(body) = rebuild(&payload, 0, patched)? {
                message.body = body;
            }
            return Ok(());
        }
        for ((path, operation), number) in self.0.iter().zip(1..) {
            let payload = Payload::open(message, FrameworkTable::BUILT_IN);
            let Some(from) =
                operation.source().filter(|from| !payload.is_whole_content(payload.locate(from)))
            else {
                apply_operation(message, path, operation, number)?;
                continue;
            };
            // The two paths can be in different layers.
            let value = read_value(message, from, number)?;
            if matches!(operation, PatchOperation::Move(_)) {
                if from == path {
                    continue;
                }
                apply_operation(message, from, &PatchOperation::Remove, number)?;
            }
            apply_operation(message, path, &PatchOperation::Add(value), number)?;
        }
        Ok(())
    }

    /// The layer that contains all its changes.
    pub(super) fn outermost_layer(&self, payload: &Payload<'_>) -> usize {
        let changes = self.0.iter().filter(|(_, operation)| !matches!(operation, PatchOperation::Test(_)));
        changes
            .map(|(path, operation)| operation.locate(path, payload).layer)
            .min()
            .unwrap_or(payload.innermost_layer())
    }
}

impl PatchOperation {
    fn source(&self) -> Option<&[String]> {
        if let Self::Move(from) | Self::Copy(from) = self { Some(from) } else { None }
    }

    /// An operation on the whole content of an envelope belongs to that envelope.
    pub(super) fn locate<'p>(&self, names: &'p [String], payload: &Payload<'_>) -> LayerPath<'p> {
        match self {
            Self::Add(value) => payload.locate_write(names, value, true),
            Self::Replace(value) | Self::Test(value) => payload.locate_write(names, value, false),
            Self::Move(from) | Self::Copy(from) if payload.is_whole_content(payload.locate(from)) => {
                LayerPath { layer: payload.locate(from).layer, names }
            }
            Self::Move(_) | Self::Copy(_) => payload.locate_write(names, "", true),
            Self::Remove => payload.locate(names),
        }
    }
}

fn read_value(message: &Message, path: &[String], number: u8) -> Result<String, EditFailure> {
    let payload = Payload::open(message, FrameworkTable::BUILT_IN);
    let path = payload.locate(path);
    let document = JsonText::new(read_layer(&payload, path.layer)?).ok_or(EditFailure::NotJson)?;
    Ok(document.0[document.find(path.names).map_err(|failure| failure(number))?].to_owned())
}

fn apply_operation(
    message: &mut Message,
    path: &[String],
    operation: &PatchOperation,
    number: u8,
) -> Result<(), EditFailure> {
    let payload = Payload::open(message, FrameworkTable::BUILT_IN);
    let path = operation.locate(path, &payload);
    let mut document = JsonText::new(read_layer(&payload, path.layer)?).ok_or(EditFailure::NotJson)?;
    document.apply(path.names, operation).map_err(|failure| failure(number))?;
    if let Some(body) = rebuild(&payload, path.layer, document.0.into_bytes())? {
        message.body = body;
    }
    Ok(())
}

fn read_layer<'a>(payload: &'a Payload<'_>, layer: usize) -> Result<&'a [u8], EditFailure> {
    match payload.layer(layer) {
        Ok(body) if body.bytes.len() > MAX_DECODED_BYTES => Err(EditFailure::TooLarge),
        Ok(body) if body.format.converted_from().is_none() => Ok(&body.bytes),
        Ok(_) | Err(BodyError::Schema(_) | BodyError::Envelope(_) | BodyError::Malformed(_)) => {
            Err(EditFailure::NotJson)
        }
        Err(_) => Err(EditFailure::Undecodable),
    }
}

/// `None` if nothing has changed, so that the body keeps its bytes.
fn rebuild(payload: &Payload<'_>, layer: usize, patched: Vec<u8>) -> Result<Option<Vec<u8>>, EditFailure> {
    if patched.len() > MAX_DECODED_BYTES {
        return Err(EditFailure::TooLarge);
    }
    if patched == read_layer(payload, layer)? {
        return Ok(None);
    }
    payload.rebuild(layer, patched).map(Some).ok_or(EditFailure::NotJson)
}
