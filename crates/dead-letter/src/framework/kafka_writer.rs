//! Finds the last writer of a record by the order of its headers. Most writers append theirs to the inherited ones.
//!
//! Quarkus, Watermill and Wolverine don't append theirs. With them, the last writer is the one after whose topic the
//! dead-letter topic is named.

use super::header_filter::HeaderFilter;
use super::kafka_table::{HeaderPlacement, RECORD_FRAMEWORKS};
use super::writer::REPLAYED_AT;
use super::{FieldLocation, FrameworkFormat};
use crate::message::origin::{HeaderOrder, MatchedRows};
use crate::message::{HeaderValue, Message, MessageOrigin};
use crate::topic_names::is_named_after;

/// A row that has recorded a failure in the record.
struct WriterCandidate<'a> {
    row: &'static FrameworkFormat,
    bit: u32,
    topic: Option<&'a str>,
    has_error: bool,
}

/// The rows of a record's last writer and of its format. A message of another broker has none.
pub(crate) fn record_rows(origin: &MessageOrigin) -> impl Iterator<Item = &'static FrameworkFormat> + use<> {
    list_rows(origin.kafka().map_or(0, |record| record.rows.current)).map(|(_, row)| row)
}

/// Includes the writers of earlier failures.
pub fn all_record_rows(origin: &MessageOrigin) -> impl Iterator<Item = &'static FrameworkFormat> + use<> {
    list_rows(origin.kafka().map_or(0, |record| record.rows.all)).map(|(_, row)| row)
}

/// Each row with its bit.
fn list_rows(mut remaining: u32) -> impl Iterator<Item = (u32, &'static FrameworkFormat)> {
    std::iter::from_fn(move || {
        let index = remaining.trailing_zeros();
        let row = RECORD_FRAMEWORKS.get(index as usize)?;
        remaining ^= 1 << index;
        Some((1 << index, row))
    })
}

pub(crate) fn match_record_rows(message: &Message) -> MatchedRows {
    let Some(record) = message.origin.kafka() else { return MatchedRows::default() };
    let order = record.order();
    let all = match_markers(message);
    let writers: u32 = list_rows(all).filter(|(_, row)| row.records_failures()).map(|(bit, _)| bit).sum();
    if writers.count_ones() < 2 && message.properties.header(REPLAYED_AT).is_none() {
        return MatchedRows { all, current: all, is_ambiguous: false };
    }
    let mut candidates =
        Vec::from_iter(list_rows(writers).filter_map(|(bit, row)| WriterCandidate::find(message, bit, row)));
    candidates.retain(|candidate| !candidate.is_left_by_replay(message, order));
    candidates.sort_by_cached_key(|candidate| candidate.position(order));
    let chosen = choose(&candidates, &message.routing_key).filter(|rows| {
        !candidates.iter().any(|one| rows & one.bit != 0 && one.has_inherited_topic(message, order))
    });
    MatchedRows { all, current: all & !writers | chosen.unwrap_or_default(), is_ambiguous: chosen.is_none() }
}

/// Whether a framework has recorded a failure in another topic after this header has named one.
pub(super) fn is_inherited_topic(Message { origin, properties, .. }: &Message, header: &str) -> bool {
    let Some((record, topic)) = origin.kafka().zip(properties.header(header).and_then(HeaderValue::as_text))
    else {
        return false;
    };
    record_rows(origin).flat_map(|row| row.work_queue).any(|location| {
        // The name of a retry topic continues that of its work topic.
        location.read_topic(origin, properties).is_some_and(|later| !later.starts_with(topic))
            && last_position(record.order(), |name| location.is_in_header(name))
                > last_position(record.order(), |name| name == header)
    })
}

/// Whether a header is older than the topic that the record's last writer has added.
pub(crate) fn precedes_last_writer(origin: &MessageOrigin, header: &FieldLocation) -> bool {
    let Some(record) = origin.kafka() else { return false };
    let mut writers =
        record_rows(origin).filter(|row| row.record.is_some() && !row.failure_time.contains(header));
    writers.any(|row| {
        last_position(record.order(), |name| row.work_queue.iter().any(|topic| topic.is_in_header(name)))
            > last_position(record.order(), |name| header.is_in_header(name))
    })
}

fn match_markers(message: &Message) -> u32 {
    let filter = HeaderFilter::of(message);
    RECORD_FRAMEWORKS
        .iter()
        .enumerate()
        .map(|(index, row)| u32::from(filter.applies(row, message)) << index)
        .sum()
}

/// The bits of the last writer among `candidates`, which are in the order of their headers. `None` if that is ambiguous.
fn choose(candidates: &[WriterCandidate<'_>], dead_letter_topic: &str) -> Option<u32> {
    let (details, writers): (Vec<_>, Vec<_>) =
        candidates.iter().partition(|one| one.is_application() && one.topic.is_none());
    let details: u32 = details.iter().map(|one| one.bit).sum();
    let Some(last) = writers.last() else { return Some(details) };
    let is_ordered = writers.iter().all(|one| one.placement() != HeaderPlacement::Unordered);
    let writer = if is_ordered || writers.iter().all(|one| one.topic == last.topic) {
        last
    } else {
        let mut named = writers.iter().filter(|one| one.has_named(dead_letter_topic));
        named.next().filter(|_| named.next().is_none())?
    };
    // An application can add its own error to a framework's headers, or write a later dead letter without a topic.
    let ends_with_details = candidates.last().is_some_and(|one| one.bit == details);
    let companions: u32 = writers
        .iter()
        .filter(|one| one.is_application() != writer.is_application() && one.topic == writer.topic)
        .map(|one| one.bit)
        .sum();
    match ends_with_details {
        _ if !writer.has_error => Some(writer.bit | details | companions),
        true if writer.topic.is_some() && !writer.has_named(dead_letter_topic) => Some(details),
        true => Some(writer.bit | details),
        false => Some(writer.bit | companions),
    }
}

impl<'a> WriterCandidate<'a> {
    fn find(message: &'a Message, bit: u32, row: &'static FrameworkFormat) -> Option<Self> {
        let Message { origin, properties, .. } = message;
        let topic = row.work_queue.iter().find_map(|location| location.read_topic(origin, properties));
        let has_error = properties.iter_headers().any(|(name, _)| row.has_error_in(name));
        // Karafka has used the name of Arroyo's header.
        let partition =
            row.record.and_then(|columns| columns.partition).filter(|name| properties.header(name).is_some());
        let is_shared = |name| {
            RECORD_FRAMEWORKS.iter().any(|other| {
                other.name != row.name
                    && other.record.is_some_and(|columns| columns.partition == Some(name))
                    && other.applies_to(message)
            })
        };
        (topic.is_some() || has_error || partition.is_some_and(|name| !is_shared(name))).then_some(Self {
            row,
            bit,
            topic,
            has_error,
        })
    }

    /// Whether the application's own code has written the headers.
    fn is_application(&self) -> bool {
        self.row.record.is_none()
    }

    fn placement(&self) -> HeaderPlacement {
        self.row.record.map_or(HeaderPlacement::Appended, |columns| columns.placement)
    }

    /// That of its last header with an error, a topic or a partition.
    fn position(&self, order: HeaderOrder<'_>) -> Option<usize> {
        let partition = self.row.record.and_then(|columns| columns.partition);
        last_position(order, |name| {
            self.row.has_error_in(name) || self.has_topic_in(name) || partition == Some(name)
        })
    }

    fn has_topic_in(&self, header: &str) -> bool {
        self.row.queue_locations().any(|location| location.is_in_header(header))
    }

    /// Whether the dead-letter topic is named after its work topic.
    fn has_named(&self, dead_letter_topic: &str) -> bool {
        self.topic.is_some_and(|topic| is_named_after(dead_letter_topic, topic))
    }

    /// A replay to another topic than the work topic removes the error, and keeps the origin.
    fn is_left_by_replay(&self, message: &Message, order: HeaderOrder<'_>) -> bool {
        !self.has_error
            && self.row.error_locations().next().is_some()
            && self.position(order) < last_position(order, |name| name == REPLAYED_AT)
            && !self.has_named(&message.routing_key)
    }

    /// Whether it has added a new error to the topic of a failure that was replayed further upstream.
    fn has_inherited_topic(&self, message: &Message, order: HeaderOrder<'_>) -> bool {
        self.placement() == HeaderPlacement::OriginOnce
            && last_position(order, |name| self.has_topic_in(name))
                < last_position(order, |name| name == REPLAYED_AT)
            && self.topic.is_some_and(|topic| !message.routing_key.starts_with(topic))
    }
}

fn last_position(order: HeaderOrder<'_>, is_wanted: impl Fn(&str) -> bool) -> Option<usize> {
    order.enumerate().filter(|(_, header)| is_wanted(header.name)).map(|(position, _)| position).last()
}
