//! Which value of a repeated header is the newest. A message's table has the last one.

use std::borrow::Cow;

use crate::message::origin::{KafkaMetadata, OrderedValue};
use crate::message::{HeaderValue, MessageOrigin, Properties};

/// The start of the names of Quarkus's headers, if it writes this one before the inherited ones.
fn prepended_family(name: &str) -> Option<&'static str> {
    match name.strip_prefix("delayed-retry-") {
        Some(
            "exception-class-name"
            | "reason"
            | "cause-class-name"
            | "cause"
            | "topic"
            | "partition"
            | "offset",
        ) => Some("delayed-retry-"),
        _ => name.starts_with("dead-letter-").then_some("dead-letter-"),
    }
}

/// Each delayed retry prepends its own topic, whose name must end with the delay. The work topic follows those.
fn find_before_retries<'a>(record: &'a KafkaMetadata, name: &str) -> Option<OrderedValue<'a>> {
    let values = |name| record.order().filter(move |header| header.name == name).map(|header| header.value);
    let is_retry = |topic: &OrderedValue<'_>| match topic {
        OrderedValue::Earlier(Some(topic)) => topic
            .rsplit(|byte| *byte == b'_')
            .next()
            .is_some_and(|delay| delay.iter().all(u8::is_ascii_digit)),
        _ => false,
    };
    values(name).nth(values("delayed-retry-topic").take_while(is_retry).count())
}

fn find_newest<'a>(origin: &'a MessageOrigin, name: &str) -> Option<OrderedValue<'a>> {
    let Some((family, record)) = prepended_family(name).zip(origin.kafka()) else {
        return Some(OrderedValue::Shown);
    };
    if matches!(name, "delayed-retry-topic" | "delayed-retry-partition" | "delayed-retry-offset") {
        return find_before_retries(record, name);
    }
    // Each failure has a reason, but only some have a cause.
    let mut reasons = 0;
    let mut of_last_failure = record.order().take_while(|header| {
        reasons += usize::from(header.name.strip_prefix(family) == Some("reason"));
        reasons < 2
    });
    of_last_failure.find(|header| header.name == name).map(|header| header.value)
}

pub(crate) fn newest_value<'a>(
    origin: &'a MessageOrigin,
    properties: &'a Properties,
    name: &str,
) -> Option<Cow<'a, HeaderValue>> {
    let last = properties.header(name)?;
    match find_newest(origin, name)? {
        OrderedValue::Shown => Some(Cow::Borrowed(last)),
        OrderedValue::Earlier(bytes) => Some(Cow::Owned(HeaderValue::Text(bytes?.to_vec()))),
    }
}

pub(super) fn newest_text<'a>(
    origin: &'a MessageOrigin,
    properties: &'a Properties,
    name: &str,
) -> Option<&'a str> {
    let last = properties.header(name)?;
    match find_newest(origin, name)? {
        OrderedValue::Shown => last.as_text(),
        OrderedValue::Earlier(bytes) => str::from_utf8(bytes?).ok(),
    }
}
