//! Queues that drop their oldest messages when they are full.
//!
//! A limit counts only ready messages, and the broker applies it after each publish and each requeue
//! (`rabbit_amqqueue_process:requeue_and_run`, `rabbit_fifo:evaluate_limit`). A requeue therefore drops only as many
//! messages as the arrivals during the read would have pushed out anyway. This module has the exceptions.

use super::{ReadFacts, ReadVhost, ReaderOptions, RefusalBasis, ReportedQueue};

/// A queue is near its limit if it lacks room for this many arrivals, or for a tenth of its limit.
const MIN_ROOM: i64 = 10;

const DROPS_HEAD: &str = "drops its oldest messages when it is full";

impl ReadFacts {
    /// Why the queue may be too full, after the words "the queue".
    pub fn lack_of_room(&self) -> Option<(RefusalBasis, String)> {
        let is_near = |(limit, used): (i64, i64)| limit.saturating_sub(used) < MIN_ROOM.max(limit / 10);
        let limits = [self.max_length.zip(Some(self.messages)), self.max_bytes.zip(self.bytes)];
        if limits.into_iter().flatten().any(is_near) {
            Some((RefusalBasis::Settings, format!("{DROPS_HEAD}, and is near its limit")))
        } else if self.max_bytes.is_some() && self.bytes.is_none() {
            Some((RefusalBasis::Statistics, format!("{DROPS_HEAD}, and the broker does not report its size")))
        } else {
            None
        }
    }

    /// `remedy`, which needs no right to write policies, and then the policy that would help.
    pub fn with_overflow_remedy(&self, remedy: &str) -> String {
        match &self.overflow_remedy {
            Some(by_policy) => format!("{remedy}. Alternatively, {by_policy}"),
            None => remedy.to_owned(),
        }
    }

    pub(super) fn overflow_danger(&self, reader: ReaderOptions) -> Option<(RefusalBasis, String)> {
        let advice = if self.has_other_consumers {
            "a read would keep its consumers from making room: stop them first"
        } else if reader.is_periodic {
            "scans, recovery and adaptive pace need room in it: replay at a fixed rate, or discard messages"
        } else {
            return None;
        };
        self.lack_of_room()
            .map(|(basis, lack)| (basis, format!("{lack}; {}", self.with_overflow_remedy(advice))))
    }
}

impl<'a> ReadVhost<'a> {
    /// A warning if the queue drops dead letters once it is full.
    pub fn overflow_warning(&self, queue: &'a str) -> Option<String> {
        let facts = self.facts(queue, &ReportedQueue::default())?;
        facts.max_length.or(facts.max_bytes)?;
        let remedy = facts.overflow_remedy.as_deref().unwrap_or(
            "no policy raises a limit in its arguments, so empty it in time, or route dead letters to a queue without a limit",
        );
        Some(format!(
            "the queue {queue:?} {DROPS_HEAD}, and scans and recovery stop near its limit: {remedy}"
        ))
    }
}
