//! The error message and stack trace of a failed message. They can contain personal data, so only a user who reads the
//! queue sees them (`docs/security.md`).

use super::framework::{self, FRAMEWORKS, FieldLocation};
use super::message::{HeaderValue, Message, truncate};
use super::stack_trace::{reported_exception, without_frames};

/// The longest error message that is read, in characters.
const MAX_CHARACTERS: usize = 1_000;

/// Whether a header is known to contain an error message or a stack trace.
#[must_use]
pub fn is_error_text(header: &str) -> bool {
    let columns = FRAMEWORKS.iter().flat_map(|row| [row.error_message, row.exception, row.frames]);
    columns.flatten().any(|location| location.is_in_header(header))
}

/// The error message, without stack frames.
#[must_use]
pub fn error_message(message: &Message) -> Option<String> {
    let text = |field: &FieldLocation| shorten(without_frames(&field.read(message)?.as_lossy_text()?));
    let in_trace =
        |field: &FieldLocation| shorten(reported_exception(&field.read(message)?.as_lossy_text()?)?.1);
    framework::formats(message).find_map(|row| {
        row.exception.iter().find_map(in_trace).or_else(|| row.error_message.iter().find_map(text))
    })
}

/// The stack trace, with or without the messages of its exceptions.
pub(super) fn stack_trace(message: &Message) -> Option<HeaderValue> {
    framework::values(message, |row| if row.frames.is_empty() { row.exception } else { row.frames }).next()
}

fn shorten(text: &str) -> Option<String> {
    let text = truncate(text.trim(), MAX_CHARACTERS);
    (!text.is_empty()).then(|| text.to_owned())
}
