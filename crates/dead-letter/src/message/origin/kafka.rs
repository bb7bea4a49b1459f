//! The parts of a Kafka record for which [`crate::message::Message`] has no field.

use std::fmt;

use crate::message::body::schema::{SchemaFailure, SchemaHash};

/// The lengths that stand for [`OrderedValue::Shown`] and for a null value in a [`HeaderOrder`].
const SHOWN: u32 = u32::MAX;
const NULL: u32 = u32::MAX - 1;

/// Where a record is in its topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordPosition {
    pub partition: i32,
    pub offset: i64,
}

impl RecordPosition {
    /// The position that the id of a record names.
    pub fn from_id(id: &str) -> Option<Self> {
        let (partition, offset) = id.split_once(':')?;
        Some(Self { partition: partition.parse().ok()?, offset: offset.parse().ok()? })
    }
}

impl fmt::Display for RecordPosition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.partition, self.offset)
    }
}

/// Where a record has failed. Each part is `None` if its writer does not record it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordSource {
    pub topic: Option<String>,
    pub partition: Option<i32>,
    pub group: Option<String>,
}

/// One bit for each row of the framework table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MatchedRows {
    pub all: u32,
    /// Without the writers of earlier failures.
    pub current: u32,
    /// No writer is current, because the last one is unknown.
    pub is_ambiguous: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KafkaMetadata {
    pub topic_id: String,
    pub position: RecordPosition,
    /// Milliseconds since 1970; negative if the record has no timestamp.
    pub timestamp: i64,
    /// It is hidden wherever the body is.
    pub key: Option<Vec<u8>>,
    pub has_null_value: bool,
    /// The bytes of a [`HeaderOrder`].
    pub packed_order: Vec<u8>,
    pub rows: MatchedRows,
    /// Where a replayed record has failed, after the headers for that are removed.
    pub kept_source: Option<RecordSource>,
    /// The result of fetching the body's schema; `None` without a schema or a registry.
    pub schema: Option<Result<SchemaHash, SchemaFailure>>,
}

impl KafkaMetadata {
    pub fn order(&self) -> HeaderOrder<'_> {
        HeaderOrder(&self.packed_order)
    }

    /// Removes the earlier values of the repeated headers with these names.
    pub fn remove_earlier_values(&mut self, is_removed: impl Fn(&str) -> bool) {
        let mut order = Vec::new();
        for header in self.order() {
            if header.value == OrderedValue::Shown || !is_removed(header.name) {
                header.append_to(&mut order);
            }
        }
        self.packed_order = order;
    }
}

/// The headers of a record in their order, packed into one allocation. Each name and each value follows its length.
/// Fingerprints cover these bytes.
#[derive(Clone, Copy, Debug)]
pub struct HeaderOrder<'a>(pub &'a [u8]);

#[derive(Clone, Copy, Debug)]
pub struct OrderedHeader<'a> {
    pub name: &'a str,
    pub value: OrderedValue<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderedValue<'a> {
    /// The last value of its name, which is in the message's table of headers.
    Shown,
    /// A value that a later header of the same name hides, or any value of a header without a name.
    Earlier(Option<&'a [u8]>),
}

impl OrderedHeader<'_> {
    pub fn append_to(self, order: &mut Vec<u8>) {
        // Kafka's lengths have 31 bits.
        order.extend((self.name.len() as u32).to_be_bytes());
        order.extend_from_slice(self.name.as_bytes());
        match self.value {
            OrderedValue::Shown => order.extend(SHOWN.to_be_bytes()),
            OrderedValue::Earlier(None) => order.extend(NULL.to_be_bytes()),
            OrderedValue::Earlier(Some(value)) => {
                order.extend((value.len() as u32).to_be_bytes());
                order.extend_from_slice(value);
            }
        }
    }
}

impl HeaderOrder<'_> {
    fn read_length(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.0.split_off(..4)?.try_into().ok()?))
    }
}

impl<'a> Iterator for HeaderOrder<'a> {
    type Item = OrderedHeader<'a>;

    fn next(&mut self) -> Option<Self::Item> {
        let name_length = self.read_length()? as usize;
        let name = str::from_utf8(self.0.split_off(..name_length)?).ok()?;
        let value = match self.read_length()? {
            SHOWN => OrderedValue::Shown,
            NULL => OrderedValue::Earlier(None),
            length => OrderedValue::Earlier(Some(self.0.split_off(..length as usize)?)),
        };
        Some(OrderedHeader { name, value })
    }
}
