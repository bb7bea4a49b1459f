//! Which value of a repeated header is the newest. A message's table has the last one.

use std::borrow::Cow;

use crate::message::kafka_view::{OrderedValue, RecordView};
use crate::message::{HeaderValue, Properties};

/// The start of the names of Quarkus's headers, if it writes this one before the inherited ones. The last topic and
/// partition of its delayed retries are those of the work topic.
fn prepended_family(name: &str) -> Option<&'static str> {
    match name.strip_prefix("delayed-retry-") {
        Some("exception-class-name" | "reason" | "cause-class-name" | "cause") => Some("delayed-retry-"),
        _ => name.starts_with("dead-letter-").then_some("dead-letter-"),
    }
}

fn find_newest<'a>(properties: &'a Properties, name: &str) -> Option<OrderedValue<'a>> {
    let Some((family, record)) =
        prepended_family(name).and_then(|family| Some((family, RecordView::of(properties)?)))
    else {
        return Some(OrderedValue::Shown);
    };
    // Each failure has a reason, but only some have a cause.
    let mut reasons = 0;
    let mut of_last_failure = record.order.take_while(|header| {
        reasons += usize::from(header.name.strip_prefix(family) == Some("reason"));
        reasons < 2
    });
    of_last_failure.find(|header| header.name == name).map(|header| header.value)
}

pub(crate) fn newest_value<'a>(properties: &'a Properties, name: &str) -> Option<Cow<'a, HeaderValue>> {
    let last = properties.header(name)?;
    match find_newest(properties, name)? {
        OrderedValue::Shown => Some(Cow::Borrowed(last)),
        OrderedValue::Earlier(bytes) => Some(Cow::Owned(HeaderValue::Text(bytes?.to_vec()))),
    }
}

pub(super) fn newest_text<'a>(properties: &'a Properties, name: &str) -> Option<&'a str> {
    let last = properties.header(name)?;
    match find_newest(properties, name)? {
        OrderedValue::Shown => last.as_text(),
        OrderedValue::Earlier(bytes) => str::from_utf8(bytes?).ok(),
    }
}
