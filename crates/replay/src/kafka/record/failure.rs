//! Where and when a record has failed, according to the framework that has written it.

use super::RecordView;
use super::rewrite::{arrival_millis, read_partition};
use crate::framework::{RecordColumns, newest_value, record_rows};
use crate::message::event::MessageEvent;
use crate::message::origin::kafka::OrderedValue;
use crate::message::{HeaderValue, Properties};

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

    /// All parts are from its last writer.
    pub fn of(properties: &Properties) -> Self {
        if let Some([topic, partition, group]) = RecordView::of(properties).map(|record| record.kept_source) {
            let text = |item: &HeaderValue| item.as_text().map(str::to_owned);
            return Self { topic: text(topic), partition: read_partition(partition), group: text(group) };
        }
        let mut topics = record_rows(properties).flat_map(|row| row.work_queue);
        Self {
            topic: topics.find_map(|location| location.read_topic(properties)).map(str::to_owned),
            partition: columns(properties)
                .find_map(|row| read_partition(&*newest_value(properties, row.partition?)?)),
            group: consumer_group(properties).map(str::to_owned),
        }
    }

    /// For [`RecordView::kept_source`].
    pub(super) fn to_items(&self) -> [HeaderValue; 3] {
        let text = |text: &Option<String>| text.as_deref().map_or(HeaderValue::Void, HeaderValue::from);
        [text(&self.topic), self.partition.map_or(HeaderValue::Void, HeaderValue::I32), text(&self.group)]
    }
}

fn columns(properties: &Properties) -> impl Iterator<Item = RecordColumns> {
    record_rows(properties).filter_map(|row| row.record)
}

/// The group of the failed consumer.
pub(crate) fn consumer_group(properties: &Properties) -> Option<&str> {
    columns(properties)
        .flat_map(|row| row.groups)
        .find_map(|name| properties.header(name)?.as_text().filter(|name| !name.is_empty()))
}

/// Whether a record names groups, and has never failed in `own`. After a replay, it can fail in a retry topic's group.
pub fn is_of_other_group(properties: &Properties, own: &str) -> bool {
    let has_failed_earlier = |mut record: RecordView<'_>| {
        record.order.any(|header| {
            header.value == OrderedValue::Earlier(Some(own.as_bytes()))
                && columns(properties).any(|row| row.groups.contains(&header.name))
        })
    };
    consumer_group(properties).is_some_and(|last| last != own)
        && !RecordView::of(properties).is_some_and(has_failed_earlier)
}

/// When a record arrived in its dead-letter topic, in seconds since 1970. `None` if its writer has copied the timestamp
/// of the failed record.
pub fn failure_time(properties: &Properties) -> Option<u64> {
    let millis = arrival_millis(properties)
        .filter(|_| RecordView::of(properties).is_some_and(|record| !record.rows.is_ambiguous))?;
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

/// The key of the failed record. Karafka has replaced it by the partition, and writes a null key as an empty string.
pub(crate) fn original_key(properties: &Properties) -> Option<&[u8]> {
    match columns(properties).find_map(|row| properties.header(row.key?)) {
        Some(HeaderValue::Text(key)) => Some(key.as_slice()).filter(|key| !key.is_empty()),
        _ => RecordView::of(properties)?.key,
    }
}

pub(crate) fn replay_warning(properties: &Properties) -> Option<&'static str> {
    let row =
        columns(properties).find(|row| row.key.is_some_and(|name| properties.header(name).is_none()))?;
    let partition = properties.header(row.partition?)?.as_text()?;
    (RecordView::of(properties)?.key? == partition.as_bytes()).then_some(
"Karafka has replaced some keys by their partition, and has not recorded them: check that the consumer reads no keys")
}
