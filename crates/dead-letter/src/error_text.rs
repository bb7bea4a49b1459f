//! The error message and stack trace of a failed message. They can contain personal data, so only a user who reads the
//! queue sees them (`docs/security.md`).

use std::borrow::Cow;

use crate::broker_rules;
use crate::error_type::is_single_word;
use crate::framework::{self, FRAMEWORKS, FieldLocation, FrameworkColumn, FrameworkTable};
use crate::message::header_types::read_list;
use crate::message::{HeaderValue, Message, truncate};
use crate::stack_trace::{reported_exception, without_frames};

/// The longest error message that is read, in characters.
const MAX_CHARACTERS: usize = 1_000;

impl FrameworkTable {
    /// Whether a header is known to contain an error message or a stack trace.
    pub fn is_error_text(&self, header: &str) -> bool {
        self.is_amqp_error_text(header) || broker_rules::is_error_text(header)
    }

    /// As [`Self::is_error_text`], without the rows for records.
    pub(crate) fn is_amqp_error_text(&self, header: &str) -> bool {
        let columns = FRAMEWORKS.iter().flat_map(|row| [row.error_message, row.exception, row.frames]);
        columns.flatten().any(|location| location.is_in_header(header))
            || matches!(
                self.custom_column(header),
                Some(FrameworkColumn::ErrorMessage | FrameworkColumn::StackTrace)
            )
    }

    /// Includes the error type of a user's row, which can be a whole sentence.
    pub fn may_have_error_text(&self, header: &str) -> bool {
        self.is_error_text(header) || self.custom_column(header) == Some(FrameworkColumn::ErrorType)
    }

    /// The error message, without stack frames.
    pub fn error_message(&self, message: &Message) -> Option<String> {
        let text = |field: &FieldLocation| shorten(without_frames(&field.read(message)?.as_lossy_text()?));
        let in_trace =
            |field: &FieldLocation| shorten(reported_exception(&field.read(message)?.as_lossy_text()?)?.1);
        let built_in = || {
            framework::formats(message).find_map(|row| {
                row.exception.iter().find_map(in_trace).or_else(|| row.error_message.iter().find_map(text))
            })
        };
        // Statuses show types, so a type with several words counts as a message.
        let long_type =
            || self.custom_text(message, FrameworkColumn::ErrorType).filter(|text| !is_single_word(text));
        self.custom_error_message(message)
            .or_else(built_in)
            .or_else(|| shorten(without_frames(&long_type()?)))
    }

    fn custom_error_message(&self, message: &Message) -> Option<String> {
        match self.custom_text(message, FrameworkColumn::ErrorMessage) {
            Some(text) => shorten(without_frames(&text)),
            None => shorten(reported_exception(&self.custom_text(message, FrameworkColumn::StackTrace)?)?.1),
        }
    }

    /// The stack trace, with or without the messages of its exceptions.
    pub fn stack_trace(&self, message: &Message) -> Option<HeaderValue> {
        let mut built_in =
            framework::values(message, |row| if row.frames.is_empty() { row.exception } else { row.frames });
        let trace = self
            .custom_value(message, FrameworkColumn::StackTrace)
            .map(Cow::into_owned)
            .or_else(|| built_in.next())?;
        if matches!(trace, HeaderValue::Array(_)) && message.origin.broker().has_frame_lists() {
            let frames = read_list(&trace)?;
            let lines: Vec<&str> = frames.iter().map(|frame| frame.trim_end()).collect();
            return Some(lines.join("\n").as_str().into());
        }
        // A header of NATS has one line, so a consumer writes its trace as a JSON string.
        if message.origin.has_text_headers()
            && let Some(Ok(lines)) = trace.as_text().map(serde_json::from_str::<String>)
        {
            return Some(lines.as_str().into());
        }
        Some(trace)
    }
}

fn shorten(text: &str) -> Option<String> {
    let text = truncate(text.trim(), MAX_CHARACTERS);
    (!text.is_empty()).then(|| text.to_owned())
}
