//! Puts records in order by reading their topic several times, so that no record must be kept in memory.

use std::collections::HashMap;
use std::hash::Hash;

/// A pass admits a record only after its predecessors, and defers the others to the next pass.
#[derive(Debug)]
pub struct PassOrder<R> {
    /// The sequence of each record, and its index there.
    places: HashMap<R, (usize, usize)>,
    sequences: Vec<OpenSequence>,
}

#[derive(Debug)]
struct OpenSequence {
    /// The indexes of the records that may still come, in ascending order.
    remaining: Vec<usize>,
    /// How many of them this pass has admitted.
    admitted: usize,
    /// Those that this pass has read too early.
    deferred: Vec<usize>,
}

impl<R: Hash + Eq> PassOrder<R> {
    pub(crate) fn new(sequences: impl IntoIterator<Item = Vec<R>>) -> Self {
        let mut order = Self { places: HashMap::new(), sequences: Vec::new() };
        for (sequence, records) in sequences.into_iter().enumerate() {
            let remaining = (0..records.len()).collect();
            order.sequences.push(OpenSequence { remaining, admitted: 0, deferred: Vec::new() });
            order
                .places
                .extend(records.into_iter().enumerate().map(|(index, record)| (record, (sequence, index))));
        }
        order
    }

    /// Takes the records of a pass in the order of its read. A record of no sequence is always admitted.
    pub fn admit(&mut self, record: &R) -> bool {
        let Some((sequence, index)) = self.places.get(record) else { return true };
        let OpenSequence { remaining, admitted, deferred } = &mut self.sequences[*sequence];
        match remaining.binary_search(index) {
            Ok(position) if position == *admitted => {
                *admitted += 1;
                return true;
            }
            Ok(_) => deferred.push(*index),
            // An earlier pass could not move it, and its successors may have moved since.
            Err(_) => {}
        }
        false
    }

    /// A record that this pass has not read is gone, so its successors no longer wait. Returns whether any was deferred.
    pub fn complete_pass(&mut self) -> bool {
        for sequence in &mut self.sequences {
            sequence.remaining = std::mem::take(&mut sequence.deferred);
            sequence.remaining.sort_unstable();
            sequence.admitted = 0;
        }
        self.sequences.iter().any(|sequence| !sequence.remaining.is_empty())
    }

    /// The admitted records of this pass may have stayed, so the next pass waits for them again.
    pub(crate) fn interrupt_pass(&mut self) {
        for sequence in &mut self.sequences {
            sequence.deferred.clear();
            sequence.admitted = 0;
        }
    }
}
