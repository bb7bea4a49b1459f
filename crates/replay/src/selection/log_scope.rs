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

    /// About `count` records: the last ones of each partition that has any.
    pub fn newest(mut end: EndOffsets, count: u64) -> Self {
        let filled = end.offsets.iter().filter(|offset| **offset > 0).count() as u64;
        let share = count.div_ceil(filled.max(1)).cast_signed();
        end.offsets.iter_mut().for_each(|offset| *offset = (*offset - share).max(0));
        Self::after(end)
    }

    /// `None` if the selection can match any record.
    pub fn of_selection(criteria: &Criteria, end: EndOffsets) -> Option<Self> {
        let ids = Vec::from_iter(criteria.message_ids.iter().cloned());
        (!ids.is_empty()).then_some(Self { ids, after: end })
    }
}
