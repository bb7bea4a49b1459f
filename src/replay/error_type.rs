//! The type of the error that a message met, as its consumer or a client framework wrote it down.

use super::envelope::envelope;
use super::message::{HeaderValue, Message};
use super::stack_trace::root_cause;

/// The header in which consumers report it.
pub const HEADER: &str = "x-error-type";
/// Headers of MassTransit, NServiceBus, Wolverine and rabbitkit that hold nothing else.
const OF_FRAMEWORKS: [&str; 4] = [
    "MT-Fault-ExceptionType",
    "NServiceBus.ExceptionInfo.ExceptionType",
    "exception-type",
    "x-rabbitkit-error-type",
];
/// Headers of Spring and Rebus with the whole stack trace.
pub(super) const STACK_TRACES: [&str; 2] = ["x-exception-stacktrace", "rbs2-error-details"];
/// The longest type that is believed to be one, in bytes.
const MAX_BYTES: usize = 255;

/// The type, from the first of these that exists: Redrive's header, that of a framework, the cause in a
/// stack trace.
#[must_use]
pub fn error_type(message: &Message) -> Option<String> {
    let header = |name: &str| message.properties.header(name).and_then(HeaderValue::printed);
    let in_trace = |name| first_word(root_cause(&message.properties.header(name)?.as_lossy_text()?)?.0);
    header(HEADER)
        .or_else(|| OF_FRAMEWORKS.into_iter().find_map(header))
        .or_else(|| STACK_TRACES.into_iter().find_map(in_trace))
        .or_else(|| message.properties.header("rascal")?.field("error")?.field("code")?.printed())
        .or_else(|| first_word(envelope(message)?.exception()?))
}

/// `java.lang.IllegalStateException` of `java.lang.IllegalStateException: no stock`.
fn first_word(text: &str) -> Option<String> {
    let word = text.split([':', '\r', '\n']).next()?.trim();
    let is_type = !word.is_empty() && word.len() <= MAX_BYTES && !word.contains(char::is_whitespace);
    is_type.then(|| word.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::message::{HeaderTable, Properties};

    fn found(headers: &[(&str, &str)]) -> Option<String> {
        let headers: HeaderTable =
            headers.iter().map(|(name, text)| ((*name).to_owned(), HeaderValue::from(*text))).collect();
        let properties = Properties { headers: Some(headers), ..Properties::default() };
        error_type(&Message { properties, ..Message::default() })
    }

    #[test]
    fn what_frameworks_write_is_read_and_our_header_comes_first() {
        let trace = "org.springframework.amqp.rabbit.support.ListenerExecutionFailedException: Listener threw\n\
                     \tat a.B.c(B.java:1)\nCaused by: java.lang.IllegalStateException: no stock: 0\n\tat a.B.d(B.java:2)";
        let all = [
            (HEADER, "Timeout"),
            ("MT-Fault-ExceptionType", "System.TimeoutException"),
            ("NServiceBus.ExceptionInfo.ExceptionType", "System.Exception"),
            (STACK_TRACES[0], trace),
        ];
        let expected =
            ["Timeout", "System.TimeoutException", "System.Exception", "java.lang.IllegalStateException"];
        for (skipped, expected) in expected.into_iter().enumerate() {
            assert_eq!(found(&all[skipped..]).as_deref(), Some(expected));
        }
        assert_eq!(
            found(&[(STACK_TRACES[0], "java.lang.Error\r\n\tat a")]).as_deref(),
            Some("java.lang.Error")
        );
        for text in ["", ": x", "no class at all: x"] {
            assert_eq!(found(&[(STACK_TRACES[0], text)]), None, "{text}");
        }
    }

    #[test]
    fn an_envelope_of_easynetq_names_the_exception() {
        let mut message = Message::default();
        message.properties.kind = Some("EasyNetQ.SystemMessages.Error, EasyNetQ".to_owned());
        message.body = br#"{"Exception": "System.FormatException: bad\n   at A.B()"}"#.to_vec();
        assert_eq!(error_type(&message).as_deref(), Some("System.FormatException"));
        message.body = b"{}".to_vec();
        assert_eq!(error_type(&message), None);
    }
}
