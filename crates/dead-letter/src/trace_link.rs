//! Links from messages to their distributed traces.

use std::str::FromStr;

use crate::message::{HeaderValue, Message};

const PLACEHOLDER: &str = "{traceId}";
/// SQS has its value in the system attribute `AWSTraceHeader`.
const X_RAY_HEADER: &str = "X-Amzn-Trace-Id";

/// Headers in the order of preference, each with the text before the trace id and the character after it.
const TRACE_HEADERS: [(&str, &str, char); 10] = [
    ("traceparent", "-", '-'),
    ("Diagnostic-Id", "-", '-'),
    ("MT-Activity-Id", "-", '-'),
    ("elastic-apm-traceparent", "-", '-'),
    ("b3", "", '-'),
    ("X-B3-TraceId", "", ' '),
    ("uber-trace-id", "", ':'),
    ("sentry-trace", "", '-'),
    (X_RAY_HEADER, "Root=", ';'),
    ("x-datadog-trace-id", "", ' '),
];

pub(crate) fn is_trace_header(name: &str) -> bool {
    TRACE_HEADERS.iter().any(|(known, ..)| known.eq_ignore_ascii_case(name))
}

/// The trace id of a message. It has only hexadecimal digits and dashes, so a publisher can't redirect a link.
pub fn trace_id(message: &Message) -> Option<String> {
    let headers = message.properties.headers.as_ref()?;
    let by_broker = message.origin.trace_header().map(HeaderValue::from);
    TRACE_HEADERS.iter().find_map(|&(known, before, after)| {
        let header = headers.iter().find(|(name, _)| known.eq_ignore_ascii_case(name));
        let value =
            header.map(|(_, value)| value).or(by_broker.as_ref().filter(|_| known == X_RAY_HEADER))?;
        let text = value.as_lossy_text().or_else(|| value.printed().map(Into::into))?;
        let id = text.split_once(before)?.1.split(after).next()?;
        let is_valid = (8..=35).contains(&id.len())
            && id.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
            && id.bytes().any(|byte| byte > b'0');
        is_valid.then(|| id.to_owned())
    })
}

/// The address of a trace, with `{traceId}` after its host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceUrl(String);

impl TraceUrl {
    pub fn link(&self, trace_id: &str) -> String {
        self.0.replace(PLACEHOLDER, trace_id)
    }
}

impl FromStr for TraceUrl {
    type Err = &'static str;

    fn from_str(template: &str) -> Result<Self, Self::Err> {
        let address = template.strip_prefix("https://").or_else(|| template.strip_prefix("http://"));
        address
            .filter(|address| !address.contains(char::is_whitespace))
            .and_then(|address| address.split_once(['/', '?', '#']))
            .filter(|(host, rest)| !host.is_empty() && !host.contains(PLACEHOLDER) && rest.contains(PLACEHOLDER))
            .map(|_| Self(template.to_owned()))
            .ok_or("write an http or https URL with {traceId} after the host, such as https://jaeger.example.com/trace/{traceId}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{HeaderTable, HeaderValue};

    #[test]
    fn trace_id_is_read_from_common_headers_and_contains_nothing_else() {
        let id = "7c1e55d0a9b34f6e8d20c4b1f3a69e07";
        for (name, value, wanted) in [
            ("TraceParent", "00-ID-1d2c3b4a59687706-01", Some(id)),
            ("b3", "ID-1d2c3b4a59687706-1", Some(id)),
            ("x-b3-traceid", "ID", Some(id)),
            ("uber-trace-id", "ID:1d2c:0:1", Some(id)),
            ("X-Amzn-Trace-Id", "Self=1;Root=1-7c1e55d0-a9b3;Sampled=1", Some("1-7c1e55d0-a9b3")),
            ("b3", "1", None),
            ("traceparent", "00-00000000000000000000000000000000-1d2c3b4a59687706-01", None),
            ("traceparent", "00-../../logout?a=1-1d2c3b4a59687706-01", None),
        ] {
            let mut message = Message::default();
            let bytes = value.replace("ID", id).into_bytes();
            message.properties.headers =
                Some(HeaderTable::from([(name.to_owned(), HeaderValue::Bytes(bytes))]));
            assert_eq!(trace_id(&message).as_deref(), wanted, "{name}: {value}");
        }
    }

    #[test]
    fn template_needs_a_fixed_web_host_and_the_placeholder() {
        assert_eq!("https://t/?q={traceId}".parse::<TraceUrl>().unwrap().link("ab"), "https://t/?q=ab");
        for template in [
            "javascript:f('{traceId}')",
            "https://t/trace",
            "https://{traceId}/{traceId}",
            "http:///{traceId}",
        ] {
            assert!(template.parse::<TraceUrl>().is_err(), "{template}");
        }
    }
}
