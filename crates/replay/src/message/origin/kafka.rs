//! The parts of a Kafka record for which [`crate::message::Message`] has no field.

use std::fmt;

use crate::message::broker::{BrokerKind, RESERVED_HEADER};
use crate::message::{HeaderValue, Properties};

/// The position of [`RecordView::schema`] in the reserved header.
const SCHEMA_ITEM: usize = 8;

/// The positions of the three parts of [`RecordView::rows`].
const ROW_ITEMS: [usize; 3] = [7, 9, 10];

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

/// One bit for each row of the framework table.
#[derive(Clone, Copy, Debug, Default)]
pub struct MatchedRows {
    pub(crate) all: u32,
    /// Without the writers of earlier failures.
    pub(crate) current: u32,
    /// No writer is current, because the last one is unknown.
    pub(crate) is_ambiguous: bool,
}

/// The content of the reserved header.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecordView<'a> {
    pub topic_id: &'a str,
    pub position: RecordPosition,
    /// Milliseconds since 1970; negative if the record has no timestamp.
    pub timestamp: i64,
    /// It is hidden wherever the body is.
    pub key: Option<&'a [u8]>,
    pub has_null_value: bool,
    pub order: HeaderOrder<'a>,
    pub rows: MatchedRows,
    /// Where a replayed record has failed, after the headers for that are removed.
    pub kept_source: &'a [HeaderValue],
    /// The reference to the body's schema; empty without one.
    pub schema: &'a [u8],
}

impl<'a> RecordView<'a> {
    /// `None` for a message that is not a record.
    #[inline]
    pub fn of(properties: &'a Properties) -> Option<Self> {
        use HeaderValue::{Array, Bool, Bytes, I32, I64, Short, U32};
        let [
            Short(topic_id),
            I32(partition),
            I64(offset),
            I64(timestamp),
            key,
            Bool(has_null_value),
            Bytes(order),
            U32(all),
            Bytes(schema),
            U32(current),
            Bool(is_ambiguous),
            Array(kept_source),
        ] = BrokerKind::Kafka.reserved_items(properties)?
        else {
            return None;
        };
        Some(Self {
            topic_id,
            position: RecordPosition { partition: *partition, offset: *offset },
            timestamp: *timestamp,
            key: if let Bytes(key) = key { Some(key) } else { None },
            has_null_value: *has_null_value,
            order: HeaderOrder(order),
            rows: MatchedRows { all: *all, current: *current, is_ambiguous: *is_ambiguous },
            kept_source,
            schema,
        })
    }

    pub(crate) fn to_header(self) -> HeaderValue {
        BrokerKind::Kafka.to_reserved_header([
            HeaderValue::Short(self.topic_id.to_owned()),
            HeaderValue::I32(self.position.partition),
            HeaderValue::I64(self.position.offset),
            HeaderValue::I64(self.timestamp),
            self.key.map_or(HeaderValue::Void, |key| HeaderValue::Bytes(key.to_vec())),
            HeaderValue::Bool(self.has_null_value),
            HeaderValue::Bytes(self.order.0.to_vec()),
            HeaderValue::U32(self.rows.all),
            HeaderValue::Bytes(self.schema.to_vec()),
            HeaderValue::U32(self.rows.current),
            HeaderValue::Bool(self.rows.is_ambiguous),
            HeaderValue::Array(self.kept_source.to_vec()),
        ])
    }
}

#[inline]
pub fn is_record(properties: &Properties) -> bool {
    BrokerKind::of(properties) == BrokerKind::Kafka
}

pub(crate) fn set_schema(properties: &mut Properties, reference: Vec<u8>) {
    if is_record(properties)
        && let Some(HeaderValue::Array(items)) = reserved_header_mut(properties)
    {
        items[SCHEMA_ITEM] = HeaderValue::Bytes(reference);
    }
}

pub(crate) fn set_rows(properties: &mut Properties, rows: MatchedRows) {
    if let Some(HeaderValue::Array(items)) = reserved_header_mut(properties) {
        let values = [
            HeaderValue::U32(rows.all),
            HeaderValue::U32(rows.current),
            HeaderValue::Bool(rows.is_ambiguous),
        ];
        ROW_ITEMS.into_iter().zip(values).for_each(|(position, value)| items[position] = value);
    }
}

/// Removes the earlier values of the repeated headers with these names.
pub(crate) fn remove_earlier_values(properties: &mut Properties, is_removed: impl Fn(&str) -> bool) {
    let Some(record) = RecordView::of(properties) else { return };
    let mut order = Vec::new();
    for header in record.order {
        if header.value == OrderedValue::Shown || !is_removed(header.name) {
            header.append_to(&mut order);
        }
    }
    let changed = RecordView { order: HeaderOrder(&order), ..record }.to_header();
    if let Some(reserved) = reserved_header_mut(properties) {
        *reserved = changed;
    }
}

fn reserved_header_mut(properties: &mut Properties) -> Option<&mut HeaderValue> {
    properties.headers.as_mut()?.get_mut(RESERVED_HEADER)
}

/// The headers of a record in their order, packed into one allocation. Each name and each value follows its length.
#[derive(Clone, Copy, Debug, Default)]
pub struct HeaderOrder<'a>(pub(crate) &'a [u8]);

#[derive(Clone, Copy, Debug)]
pub struct OrderedHeader<'a> {
    pub name: &'a str,
    pub value: OrderedValue<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderedValue<'a> {
    /// The last value of its name, which is in the message's table of headers.
    Shown,
    /// A value that a later header of the same name hides.
    Earlier(Option<&'a [u8]>),
}

impl OrderedHeader<'_> {
    pub(crate) fn append_to(self, order: &mut Vec<u8>) {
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
