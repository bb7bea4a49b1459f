//! The chains from replayed copies to the first positions of their records.

use std::collections::HashMap;

use super::letter::LogPlace;

/// The earlier position of each copy that was read. It has no cycle.
#[derive(Debug, Default)]
pub(super) struct CopyOrigins(HashMap<LogPlace, LogPlace>);

impl CopyOrigins {
    /// Returns the first position of the copy, as far as it is known.
    pub(super) fn add(&mut self, copy: LogPlace, named: LogPlace) -> LogPlace {
        let first = self.trace(named);
        if first != copy {
            self.0.insert(copy, first);
        }
        first
    }

    pub(super) fn trace(&self, mut place: LogPlace) -> LogPlace {
        while let Some(earlier) = self.0.get(&place) {
            place = *earlier;
        }
        place
    }

    /// Returns whether a position that was taken for a first one has turned out to be that of another copy.
    pub(super) fn shorten(&mut self) -> bool {
        let traced = HashMap::from_iter(self.0.iter().map(|(copy, named)| (*copy, self.trace(*named))));
        std::mem::replace(&mut self.0, traced) != self.0
    }
}
