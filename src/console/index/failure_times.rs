//! When the messages of each cause and variant have failed, including those that a page's filter hides.

use std::collections::HashMap;
use std::sync::Arc;

use jiff::Timestamp;
use redrive_dead_letter::cause::activity::CauseEvidence;

#[derive(Default)]
pub(in crate::console) struct FailureTimes(HashMap<Arc<str>, FailurePeriod>);

#[derive(Clone, Copy)]
struct FailurePeriod {
    first: Option<u64>,
    last: Option<u64>,
    count: u64,
    has_recorded_times: bool,
}

impl FailurePeriod {
    fn merge(self, other: Self) -> Self {
        Self {
            first: self.first.into_iter().chain(other.first).min(),
            last: self.last.max(other.last),
            count: self.count + other.count,
            has_recorded_times: self.has_recorded_times && other.has_recorded_times,
        }
    }
}

impl FailureTimes {
    /// A `time` that is not recorded is the time of publication.
    pub(super) fn add(&mut self, id: &Arc<str>, time: Option<u64>, is_recorded: bool) {
        let one = FailurePeriod { first: time, last: time, count: 1, has_recorded_times: is_recorded };
        self.0.entry(id.clone()).and_modify(|period| *period = period.merge(one)).or_insert(one);
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.capacity() * size_of::<(Arc<str>, FailurePeriod)>()
    }

    /// The evidence for these causes or variants together.
    pub(in crate::console) fn evidence(
        &self,
        ids: &[&str],
        is_complete: bool,
        read: Timestamp,
    ) -> Option<CauseEvidence> {
        let period = ids.iter().filter_map(|id| self.0.get(*id)).copied().reduce(FailurePeriod::merge)?;
        Some(CauseEvidence {
            times: period.first.zip(period.last),
            count: period.count,
            is_complete: is_complete && period.has_recorded_times,
            read,
        })
    }
}
