//! Remembers which scan first listed each message, while the console follows a queue. Pure.
//!
//! The link of an action names the scan of its page. It stays valid across the console's automatic reads, and never
//! selects a message that arrived later.

use std::collections::BTreeMap;

use redrive_dead_letter::message::fingerprint::Fingerprint;

/// The id of a scan is its start time, so a later scan has a higher id.
#[derive(Default)]
pub(in crate::console) struct RowArrivals {
    /// The scan with which the series of automatic reads began. `None` in that scan, which records nothing.
    first_scan: Option<i64>,
    scan: i64,
    /// The first scan of each row.
    rows: Vec<i64>,
    /// The rows of the previous scan that this scan has not found yet: their first scans by fingerprint and position.
    expected: BTreeMap<(Fingerprint, usize), i64>,
}

impl RowArrivals {
    pub(super) fn new(scan: i64) -> Self {
        Self { scan, ..Self::default() }
    }

    /// The arrivals for the next `scan`. `rows` are those of this scan.
    pub(in crate::console) fn continued(&self, rows: impl Iterator<Item = Fingerprint>, scan: i64) -> Self {
        let expected = rows.enumerate().map(|(position, row)| ((row, position), self.scan_of(position)));
        Self {
            first_scan: self.first_scan.or(Some(self.scan)),
            scan,
            rows: Vec::new(),
            expected: expected.collect(),
        }
    }

    pub(super) fn add(&mut self, row: Fingerprint) {
        if self.first_scan.is_some() {
            let key = self.expected.range((row, 0)..=(row, usize::MAX)).next().map(|(key, _)| *key);
            self.rows.push(key.and_then(|key| self.expected.remove(&key)).unwrap_or(self.scan));
        }
    }

    pub(super) fn finish(&mut self) {
        self.expected.clear();
        self.rows.shrink_to_fit();
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.rows)
    }

    pub(in crate::console) fn covers(&self, scan: i64) -> bool {
        (self.first_scan.unwrap_or(self.scan)..=self.scan).contains(&scan)
    }

    pub(in crate::console) fn scan_of(&self, position: usize) -> i64 {
        self.rows.get(position).copied().unwrap_or(self.scan)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn row_keeps_its_first_scan_and_an_identical_arrival_gets_the_new_scan() {
        let rows = |letters: &'static str| {
            letters.split(' ').map(|letter| letter.repeat(16).parse().expect("a fingerprint"))
        };
        let mut second = RowArrivals::new(1).continued(rows("b c"), 2);
        rows("d b c b").for_each(|row| second.add(row));
        let mut third = second.continued(rows("d b c b"), 3);
        rows("b b b d").for_each(|row| third.add(row));
        assert_eq!(third.rows, [1, 2, 3, 2]);
        assert_eq!([0, 1, 3, 4].map(|scan| third.covers(scan)), [false, true, true, false]);
    }
}
