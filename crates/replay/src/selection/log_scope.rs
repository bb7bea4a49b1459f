//! The part of a log that a read needs, so that it can seek past the rest.

use super::Criteria;
use super::end_offsets::EndOffsets;

/// The records with these ids, and all records that have arrived after an end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogScope {
    pub ids: Vec<String>,
    pub after: EndOffsets,
}

impl LogScope {
    pub fn after(end: EndOffsets) -> Self {
        Self { ids: Vec::new(), after: end }
    }

    /// `None` if the selection can match any record.
    pub fn of_selection(criteria: &Criteria, end: EndOffsets) -> Option<Self> {
        let ids = Vec::from_iter(criteria.message_ids.iter().cloned());
        (!ids.is_empty()).then_some(Self { ids, after: end })
    }
}
