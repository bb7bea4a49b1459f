//! The text of the error that a message met. It can contain personal data: only a user who reads the queue sees it
//! (`docs/security.md`).

use super::envelope::envelope;
use super::error_type::STACK_TRACES;
use super::message::{HeaderValue, Message, truncate};
use super::stack_trace::{root_cause, without_frames};

/// Headers with the error message: Redrive's, and those of MassTransit, NServiceBus, Wolverine and rabbitkit.
const MESSAGES: [&str; 5] = [
    "x-error-message",
    "MT-Fault-Message",
    "NServiceBus.ExceptionInfo.Message",
    "exception-message",
    "x-rabbitkit-error-message",
];
/// Spring's header. It may have the message of an exception that only wraps the cause.
const SPRING_MESSAGE: &str = "x-exception-message";
/// Rebus writes free text instead of a stack trace for a message that its handler gives up.
const REBUS_DETAILS: &str = STACK_TRACES[1];
/// Headers with stack frames alone.
const FRAMES: [&str; 4] =
    ["x-error-stack", "MT-Fault-StackTrace", "NServiceBus.ExceptionInfo.StackTrace", "exception-stack"];
/// The longest error message that is read, in characters.
const MAX_CHARACTERS: usize = 1_000;

/// Whether a header is known to contain an error message or a stack trace.
#[must_use]
pub fn is_error_text(header: &str) -> bool {
    MESSAGES
        .iter()
        .chain(&FRAMES)
        .chain(&STACK_TRACES)
        .chain(&[SPRING_MESSAGE, "rascal"])
        .any(|name| *name == header)
}

/// The error message, without stack frames.
#[must_use]
pub fn error_message(message: &Message) -> Option<String> {
    let header = |name: &str| message.properties.header(name);
    let text = |value: &HeaderValue| shorten(without_frames(&value.as_lossy_text()?));
    let in_trace = |name| shorten(root_cause(&header(name)?.as_lossy_text()?)?.1);
    (MESSAGES.into_iter().find_map(|name| text(header(name)?)))
        .or_else(|| STACK_TRACES.into_iter().find_map(in_trace))
        .or_else(|| text(header(SPRING_MESSAGE)?))
        .or_else(|| text(header(REBUS_DETAILS)?))
        .or_else(|| text(header("rascal")?.field("error")?.field("message")?))
        .or_else(|| shorten(root_cause(envelope(message)?.exception()?)?.1))
}

fn shorten(text: &str) -> Option<String> {
    let text = truncate(text.trim(), MAX_CHARACTERS);
    (!text.is_empty()).then(|| text.to_owned())
}
