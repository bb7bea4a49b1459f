//! Where a record first was in its work topic.
//!
//! A record that fails again names the offset of its replayed copy, which is behind all later records of its key. A replay
//! therefore carries the first position in a header of its own.

use std::fmt;

use super::rewrite::{ARRIVAL_TIMESTAMP, origin_millis, read_offset, read_partition};
use super::{Record, RecordPosition, RecordSource};
use crate::framework::{
    self, FrameworkColumn, FrameworkFormat, FrameworkTable, HeaderPlacement, newest_value, record_rows,
};
use crate::message::header_types::read_integer;
use crate::message::origin::OrderedValue;
use crate::message::{HeaderValue, Message, Properties, replay_header as header};
use crate::topic_names::leads_to;

/// On a replayed record: its first position in the work topic, as `TOPIC:PARTITION:OFFSET`.
const ORIGIN_POSITION: &str = "x-redrive-origin-position";
/// On a replayed record without that position: the id of its first dead letter, as `PARTITION:OFFSET`.
const ORIGIN_ARRIVAL: &str = "x-redrive-origin-arrival";
/// On a replayed record: the topic to which it was replayed. Processors copy headers, so the other two apply only there.
pub(super) const REPLAYED_TO: &str = "x-redrive-replayed-to";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicPosition {
    /// Empty if the writer does not record it.
    pub topic: String,
    pub position: RecordPosition,
}

impl TopicPosition {
    fn parse(text: &str) -> Option<Self> {
        let (topic, id) = text.split_once(':')?;
        Some(Self { topic: topic.to_owned(), position: RecordPosition::from_id(id)? })
    }
}

impl fmt::Display for TopicPosition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.topic, self.position)
    }
}

/// What a dead letter shows of its past. Each position is `None` if it was not recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordOrigin {
    /// Where the producer has written it.
    pub first: Option<TopicPosition>,
    /// Where it has failed last.
    pub last: Option<TopicPosition>,
    /// The id of its first dead letter.
    pub arrival: Option<RecordPosition>,
    /// The timestamp of that dead letter.
    pub arrival_millis: Option<u64>,
    /// The number of the replay after which it has failed, or 0.
    pub replay: u64,
}

impl RecordOrigin {
    pub fn of(message: &Message, frameworks: &FrameworkTable) -> Self {
        let Message { origin, properties, .. } = message;
        let text = |name| properties.header(name).and_then(HeaderValue::as_text);
        let topic =
            framework::work_queue(message, frameworks).or_else(|| RecordSource::of(origin, properties).topic);
        let in_topic = |position| TopicPosition { topic: topic.clone().unwrap_or_default(), position };
        let last = read_last_position(message, frameworks).map(in_topic);
        let arrival_millis = origin.kafka().and_then(|record| origin_millis(record, properties));
        let carried = text(ORIGIN_POSITION).and_then(TopicPosition::parse);
        // Released versions have recorded only the work topic.
        let replay = message.properties.header(header::COUNT).and_then(read_integer).unwrap_or_default();
        let was_replayed = text(REPLAYED_TO).or(text(header::WORK_QUEUE)).is_some_and(|target| {
            let mut earlier = carried.iter().map(|first| first.topic.as_str()).chain([target]);
            replay > 0 && topic.as_ref().is_none_or(|topic| earlier.any(|earlier| leads_to(earlier, topic)))
        });
        if was_replayed {
            let arrival = text(ORIGIN_ARRIVAL).and_then(RecordPosition::from_id);
            return Self { first: carried, last, arrival, arrival_millis, replay };
        }
        let earlier = topic.as_ref().and_then(|topic| read_first_position(message, frameworks, topic));
        let is_restored = properties.header(ARRIVAL_TIMESTAMP).is_some();
        Self {
            first: earlier.or_else(|| last.clone()),
            last,
            arrival: origin.kafka().filter(|_| !is_restored).map(|record| record.position),
            arrival_millis,
            replay: 0,
        }
    }

    /// Replaces the headers of an earlier replay, which can be those of another topic's record.
    pub(super) fn write(&self, properties: &mut Properties) {
        let headers = properties.headers.get_or_insert_default();
        headers.retain(|name, _| name != ORIGIN_POSITION && name != ORIGIN_ARRIVAL);
        let position = self.first.as_ref().map(|first| (ORIGIN_POSITION, first.to_string()));
        let arrival = || self.arrival.map(|id| (ORIGIN_ARRIVAL, id.to_string()));
        headers.extend(position.or_else(arrival).map(|(name, text)| (name.to_owned(), text.as_str().into())));
    }
}

fn read_last_position(message: &Message, frameworks: &FrameworkTable) -> Option<RecordPosition> {
    let Message { origin, properties, .. } = message;
    let custom = || {
        let partition = frameworks.custom_value(message, FrameworkColumn::Partition);
        Some(RecordPosition {
            offset: read_offset(&*frameworks.custom_value(message, FrameworkColumn::Offset)?)?,
            partition: partition
                .and_then(|value| read_partition(&value))
                .or_else(|| RecordSource::of(origin, properties).partition)?,
        })
    };
    let of_row = |row: &FrameworkFormat| {
        let columns = row.record?;
        Some(RecordPosition {
            partition: read_partition(&*newest_value(origin, properties, columns.partition?)?)?,
            offset: read_offset(&*newest_value(origin, properties, columns.offset?)?)?,
        })
    };
    // A framework's offset belongs to its own topic, which the user's row can contradict.
    let names_other_topic =
        frameworks.custom_text(message, FrameworkColumn::WorkQueue).is_some_and(|topic| {
            RecordSource::of(origin, properties).topic.is_some_and(|of_framework| of_framework != topic)
        });
    custom().or_else(|| record_rows(origin).filter(|_| !names_other_topic).find_map(of_row))
}

/// An application that repeats a dead letter itself, or sends it through a retry topic, can leave the origin of each
/// failure in the headers. `topic` is that of the last failure.
fn read_first_position(message: &Message, frameworks: &FrameworkTable, topic: &str) -> Option<TopicPosition> {
    let custom = || {
        let [work_queue, partition, offset] =
            [FrameworkColumn::WorkQueue, FrameworkColumn::Partition, FrameworkColumn::Offset]
                .map(|column| frameworks.custom_header(column));
        read_first_failure(message, |name| Some(name) == work_queue, [partition?, offset?], topic)
    };
    let of_row = |row: &FrameworkFormat| {
        let columns = row.record.filter(|columns| columns.placement == HeaderPlacement::Appended)?;
        let names_topic = |name: &str| row.work_queue.iter().any(|location| location.is_in_header(name));
        read_first_failure(message, names_topic, [columns.partition?, columns.offset?], topic)
    };
    custom().or_else(|| record_rows(&message.origin).find_map(of_row))
}

fn read_first_failure(
    message: &Message,
    names_topic: impl Fn(&str) -> bool,
    [partition, offset]: [&str; 2],
    last_topic: &str,
) -> Option<TopicPosition> {
    let earlier = message.origin.kafka()?.order().filter_map(|header| match header.value {
        OrderedValue::Earlier(value) => Some((header.name, value?)),
        OrderedValue::Shown => None,
    });
    let topics = earlier.clone().filter(|(name, _)| names_topic(name));
    let (failure, topic) = topics.enumerate().find_map(|(failure, (_, value))| {
        Some((failure, str::from_utf8(value).ok().filter(|topic| leads_to(topic, last_topic))?))
    })?;
    let value_of = |wanted: &str| {
        let (_, value) = earlier.clone().filter(|(name, _)| *name == wanted).nth(failure)?;
        Some(HeaderValue::Text(value.to_vec()))
    };
    let position = RecordPosition {
        partition: read_partition(&value_of(partition)?)?,
        offset: read_offset(&value_of(offset)?)?,
    };
    Some(TopicPosition { topic: topic.to_owned(), position })
}

/// A record that a replay has written to the topic in which it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayedCopy {
    pub first: Option<TopicPosition>,
    /// The number of its replay.
    pub replay: u64,
}

impl ReplayedCopy {
    pub fn of(record: &Record, topic: &str) -> Option<Self> {
        let text = |name: &str| {
            let header = record.headers.iter().rfind(|header| header.name == name)?;
            str::from_utf8(header.value.as_ref()?).ok()
        };
        text(REPLAYED_TO).or(text(header::WORK_QUEUE)).filter(|target| *target == topic)?;
        Some(Self {
            first: text(ORIGIN_POSITION).and_then(TopicPosition::parse),
            replay: text(header::COUNT)?.parse().ok()?,
        })
    }
}
