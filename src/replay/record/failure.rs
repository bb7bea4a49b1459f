//! Where and when a record has failed, according to the framework that has written it.

use super::RecordView;
use super::rewrite::arrival_millis;
use crate::replay::framework::{RecordColumns, record_rows};
use crate::replay::header_types::read_integer;
use crate::replay::message::Properties;

/// Where a record has failed. Each part is `None` if its writer does not record it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecordSource {
    pub(crate) topic: Option<String>,
    pub(crate) partition: Option<i32>,
    pub(crate) group: Option<String>,
}

impl RecordSource {
    /// The topic and the partition are from the same row.
    pub(crate) fn of(properties: &Properties) -> Self {
        let place = record_rows(properties).find_map(|row| {
            let partition = row.record?.partition.and_then(|name| properties.header(name));
            let partition = partition.and_then(read_integer).and_then(|number| i32::try_from(number).ok());
            let topic = row.work_queue.iter().find_map(|location| location.read_topic(properties));
            (topic.is_some() || partition.is_some()).then(|| Self {
                topic: topic.map(str::to_owned),
                partition,
                group: None,
            })
        });
        Self { group: consumer_group(properties).map(str::to_owned), ..place.unwrap_or_default() }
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

/// When a record arrived in its dead-letter topic, in seconds since 1970. `None` if its writer has copied the timestamp
/// of the failed record.
pub(in crate::replay) fn failure_time(properties: &Properties) -> Option<u64> {
    let millis = arrival_millis(properties)?;
    columns(properties).all(|row| !row.copies_timestamp).then_some(millis / 1_000)
}

/// Whether a dead letter only refers to the failed record. Its replay would publish an empty record.
pub(in crate::replay) fn lacks_content(properties: &Properties) -> bool {
    RecordView::of(properties).is_some_and(|record| record.key.is_none() && record.has_null_value)
        && columns(properties).any(|row| row.may_omit_content)
}
