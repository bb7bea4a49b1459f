//! Where and when a record has failed, according to the framework that has written it.

use super::RecordView;
use super::rewrite::{ORIGIN_PARTITION, arrival_millis};
use crate::framework::{RecordColumns, record_rows};
use crate::message::Properties;
use crate::message::event::MessageEvent;
use crate::message::header_types::read_integer;
use crate::message::kafka_view::OrderedValue;

/// Where a record has failed. Each part is `None` if its writer does not record it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordSource {
    pub topic: Option<String>,
    pub partition: Option<i32>,
    pub group: Option<String>,
}

impl RecordSource {
    /// `None` without a topic.
    pub(crate) fn into_event(self) -> Option<MessageEvent> {
        let mut text = format!("Failed in {}", self.topic?);
        text.extend(self.partition.map(|partition| format!(", partition {partition}")));
        text.extend(self.group.map(|group| format!(", consumer group {group}")));
        Some(MessageEvent { time: None, text })
    }

    /// The topic and the partition are from the same row, unless the user's row has given a replay the partition.
    pub fn of(properties: &Properties) -> Self {
        let read_partition = |name: &str| i32::try_from(read_integer(properties.header(name)?)?).ok();
        let place = record_rows(properties).find_map(|row| {
            let partition = row.record?.partition.and_then(read_partition);
            let topic = row.work_queue.iter().find_map(|location| location.read_topic(properties));
            (topic.is_some() || partition.is_some()).then(|| Self {
                topic: topic.map(str::to_owned),
                partition,
                group: None,
            })
        });
        let place = place.unwrap_or_default();
        Self {
            topic: place.topic,
            partition: read_partition(ORIGIN_PARTITION).or(place.partition),
            group: consumer_group(properties).map(str::to_owned),
        }
    }
}

fn columns(properties: &Properties) -> impl Iterator<Item = RecordColumns> {
    record_rows(properties).filter_map(|row| row.record)
}

/// The group of the failed consumer.
pub(crate) fn consumer_group(properties: &Properties) -> Option<&str> {
    columns(properties)
        .find_map(|row| properties.header(row.group?)?.as_text().filter(|name| !name.is_empty()))
}

/// Whether a record names groups, and has never failed in `own`. After a replay, it can fail in a retry topic's group.
pub fn is_of_other_group(properties: &Properties, own: &str) -> bool {
    let has_failed_earlier = |mut record: RecordView<'_>| {
        record.order.any(|header| {
            header.value == OrderedValue::Earlier(Some(own.as_bytes()))
                && columns(properties).any(|row| row.group == Some(header.name))
        })
    };
    consumer_group(properties).is_some_and(|last| last != own)
        && !RecordView::of(properties).is_some_and(has_failed_earlier)
}

/// When a record arrived in its dead-letter topic, in seconds since 1970. `None` if its writer has copied the timestamp
/// of the failed record.
pub fn failure_time(properties: &Properties) -> Option<u64> {
    let millis = arrival_millis(properties)?;
    columns(properties).all(|row| !row.copies_timestamp).then_some(millis / 1_000)
}

/// Whether a dead letter only refers to the failed record. Its replay would publish an empty record.
pub(crate) fn lacks_content(properties: &Properties) -> bool {
    RecordView::of(properties).is_some_and(|record| record.key.is_none() && record.has_null_value)
        && columns(properties).any(|row| row.may_omit_content)
}

/// Whether a dead letter has the headers of the failed record, or else its key and value. That applies to the frameworks
/// that record its partition. An application's own code may wrap the value, and drop the headers.
pub(crate) fn is_faithful_copy(properties: &Properties) -> bool {
    columns(properties).any(|row| row.partition.is_some_and(|name| properties.header(name).is_some()))
        && !lacks_content(properties)
}
