//! Rules out most markers without a search of the headers.

use super::{FieldLocation, FrameworkFormat, FrameworkMarker};
use crate::message::Message;

/// A Bloom filter of how the names of a message's headers begin.
#[derive(Clone, Copy)]
pub(super) struct HeaderFilter(u128);

impl HeaderFilter {
    pub(super) fn of(message: &Message) -> Self {
        Self(message.properties.iter_headers().fold(0, |bits, (name, _)| bits | to_bit(name)))
    }

    /// As [`FrameworkFormat::applies_to`], for the message of this filter.
    pub(super) fn applies(self, row: &FrameworkFormat, message: &Message) -> bool {
        row.markers.is_empty()
            || row.markers.iter().any(|marker| self.may_have(marker) && marker.is_in(message))
    }

    fn may_have(self, marker: &FrameworkMarker) -> bool {
        match marker {
            FrameworkMarker::HeaderPrefix(name)
            | FrameworkMarker::Field(FieldLocation::Header(name) | FieldLocation::InHeader(name, _)) => {
                to_bit(name) & !self.0 == 0
            }
            _ => true,
        }
    }
}

/// No bit for a name that is too short to be told from others.
fn to_bit(name: &str) -> u128 {
    match name.strip_prefix("x-").unwrap_or(name).as_bytes() {
        [first, second, ..] => 1 << ((u32::from(*first) * 31 + u32::from(*second)) % u128::BITS),
        _ => 0,
    }
}
