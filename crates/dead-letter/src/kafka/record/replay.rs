//! Turns a dead letter into the record that has failed.

use super::RecordSource;
use super::failure::key_in_header;
use super::origin::{REPLAYED_TO, RecordOrigin};
use super::rewrite::{ARRIVAL_TIMESTAMP, ORIGIN_PARTITION, ORIGIN_TIMESTAMP, keep_timestamp, read_partition};
use crate::framework::{
    FrameworkColumn, FrameworkFormat, FrameworkTable, all_record_rows, is_deserialization_header, record_rows,
};
use crate::message::Message;

/// Records where a dead letter has failed, before the headers of its failure are removed.
pub(crate) fn keep_origin(message: &mut Message, frameworks: &FrameworkTable) {
    RecordOrigin::of(message, frameworks).write(&mut message.properties);
    keep_custom_source(message, frameworks);
}

/// The user's row takes precedence. The partition and the group of another topic's failure don't complete it.
fn keep_custom_source(message: &mut Message, frameworks: &FrameworkTable) {
    let topic = frameworks.custom_text(message, FrameworkColumn::WorkQueue);
    let partition =
        frameworks.custom_value(message, FrameworkColumn::Partition).and_then(|value| read_partition(&value));
    let Message { origin, properties, .. } = message;
    properties.headers.get_or_insert_default().remove(ORIGIN_PARTITION);
    if topic.is_none() && partition.is_none() {
        return;
    }
    let mut source = RecordSource::of(origin, properties);
    if topic.is_some() && source.topic.is_some() && source.topic != topic {
        source = RecordSource::default();
    }
    let source = RecordSource {
        topic: topic.or(source.topic),
        partition: partition.or(source.partition),
        group: source.group,
    };
    if let Some(record) = origin.kafka_mut() {
        record.kept_source = Some(source);
    }
    let headers = properties.headers.get_or_insert_default();
    headers.extend(partition.map(|number| (ORIGIN_PARTITION.to_owned(), number.to_string().as_str().into())));
}

/// Removes the headers of all failures, because processors pass them on, and writers only add to them. In a retry topic
/// a record keeps the origin of its last failure, without which that topic would become its work topic.
pub fn prepare_replay(message: &mut Message, target: &str, with_retries: bool) {
    let replaced_key = key_in_header(message).map(|key| key.map(<[u8]>::to_vec));
    let Message { origin, properties, .. } = message;
    let source = RecordSource::of(origin, properties);
    let keeps_origin = source.topic.as_ref().is_some_and(|topic| topic != target);
    let current = Vec::from_iter(record_rows(origin));
    let writers = Vec::from_iter(all_record_rows(origin));
    let is_removed = |name: &str| {
        if writers.iter().any(|row| has_retry_progress_in(row, name)) {
            return with_retries || !current.iter().any(|row| has_retry_progress_in(row, name));
        }
        let is_kept =
            keeps_origin && current.iter().any(|row| is_written_by(row, name) && !row.has_error_in(name));
        name == ARRIVAL_TIMESTAMP
            || is_deserialization_header(name)
            || !is_kept && writers.iter().any(|row| is_written_by(row, name))
    };
    let Some(record) = origin.kafka_mut() else { return };
    keep_timestamp(record, properties, ORIGIN_TIMESTAMP);
    record.kept_source = Some(source);
    if let Some(key) = replaced_key {
        record.key = key;
    }
    let headers = properties.headers.get_or_insert_default();
    headers.retain(|name, _| !is_removed(name));
    headers.insert(REPLAYED_TO.to_owned(), target.into());
}

fn is_written_by(row: &FrameworkFormat, header: &str) -> bool {
    row.has_failure_in(header)
        || row.record.is_some_and(|columns| columns.key == Some(header) || columns.groups.contains(&header))
}

fn has_retry_progress_in(row: &FrameworkFormat, header: &str) -> bool {
    row.record
        .is_some_and(|columns| columns.retry_topics.iter().any(|location| location.is_in_header(header)))
}
