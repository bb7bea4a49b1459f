//! The error type of a failed message, as its consumer or a client framework has recorded it.

use crate::framework::{self, FieldLocation, FrameworkColumn, FrameworkTable};
use crate::message::Message;
use crate::stack_trace::reported_exception;

/// The header in which consumers report it.
pub const HEADER: &str = "x-error-type";
/// The maximum length of a type in bytes. A longer string is treated as error text.
const MAX_BYTES: usize = 255;

impl FrameworkTable {
    /// The type, from the first row that has one.
    pub fn error_type(&self, message: &Message) -> Option<String> {
        // Statuses show types even if the pipeline permits no bodies, so a body contributes only a single word.
        let named = |field: &FieldLocation| {
            field.read(message)?.printed().filter(|text| !field.is_content() || is_single_word(text))
        };
        let in_trace =
            |field: &FieldLocation| first_word(reported_exception(&field.read(message)?.as_lossy_text()?)?.0);
        self.custom_error_type(message).or_else(|| {
            framework::formats(message).find_map(|row| {
                row.exception.iter().find_map(in_trace).or_else(|| row.error_type.iter().find_map(named))
            })
        })
    }

    fn custom_error_type(&self, message: &Message) -> Option<String> {
        let in_trace =
            || first_word(reported_exception(&self.custom_text(message, FrameworkColumn::StackTrace)?)?.0);
        self.custom_text(message, FrameworkColumn::ErrorType)
            .filter(|text| is_single_word(text))
            .or_else(in_trace)
    }
}

pub(crate) fn is_single_word(text: &str) -> bool {
    text.len() <= MAX_BYTES && !text.contains(char::is_whitespace)
}

/// Extracts the type from a line such as `java.lang.IllegalStateException: no stock`.
pub(crate) fn first_word(text: &str) -> Option<String> {
    let word = text.split([':', '\r', '\n']).next()?.trim();
    let is_type = !word.is_empty() && is_single_word(word);
    is_type.then(|| word.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{HeaderTable, HeaderValue, Properties};

    fn found(headers: &[(&str, &str)]) -> Option<String> {
        let headers: HeaderTable =
            headers.iter().map(|(name, text)| ((*name).to_owned(), HeaderValue::from(*text))).collect();
        let properties = Properties { headers: Some(headers), ..Properties::default() };
        FrameworkTable::BUILT_IN.error_type(&Message { properties, ..Message::default() })
    }

    #[test]
    fn x_error_type_takes_precedence_over_framework_headers() {
        let trace = "org.springframework.amqp.rabbit.support.ListenerExecutionFailedException: Listener threw\n\
                     \tat a.B.c(B.java:1)\nCaused by: java.lang.IllegalStateException: no stock: 0\n\tat a.B.d(B.java:2)";
        let all = [
            (HEADER, "Timeout"),
            ("MT-Fault-ExceptionType", "System.TimeoutException"),
            ("NServiceBus.ExceptionInfo.ExceptionType", "System.Exception"),
            ("x-exception-stacktrace", trace),
        ];
        let expected =
            ["Timeout", "System.TimeoutException", "System.Exception", "java.lang.IllegalStateException"];
        for (skipped, expected) in expected.into_iter().enumerate() {
            assert_eq!(found(&all[skipped..]).as_deref(), Some(expected));
        }
        assert_eq!(
            found(&[("x-exception-stacktrace", "java.lang.Error\r\n\tat a")]).as_deref(),
            Some("java.lang.Error")
        );
        for text in ["", ": x", "no class at all: x"] {
            assert_eq!(found(&[("x-exception-stacktrace", text)]), None, "{text}");
        }
    }

    #[test]
    fn error_type_is_read_from_an_easynetq_envelope() {
        let mut message = Message::default();
        message.properties.kind = Some("EasyNetQ.SystemMessages.Error, EasyNetQ".to_owned());
        message.body = br#"{"Exception": "System.FormatException: bad\n   at A.B()"}"#.to_vec();
        assert_eq!(FrameworkTable::BUILT_IN.error_type(&message).as_deref(), Some("System.FormatException"));
        message.body = b"{}".to_vec();
        assert_eq!(FrameworkTable::BUILT_IN.error_type(&message), None);
    }
}
