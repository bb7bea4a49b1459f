//! Whether a replay from the console tests each cause first. That needs the adaptive pace, which reorders messages.

use std::collections::HashSet;

use redrive_dead_letter::words::BrokerWords;

use crate::console::index::MessageRow;
use crate::console::scans::{QueueSource, ScanProgress};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SuggestedPace {
    Adaptive,
    /// Consumers may depend on the order of the messages.
    Ordered,
    /// There is only one cause, or the queue can't be read once for each round.
    Steady,
}

impl SuggestedPace {
    pub(super) fn of(source: &QueueSource, progress: &ScanProgress, rows: &[&MessageRow]) -> Self {
        let is_whole = progress.index.as_ref().is_some_and(|index| index.is_complete);
        let allows_rounds =
            is_whole && !progress.has_limited_reads && !source.capabilities().has_leased_reads;
        let queue = source.pipeline().map(|pipeline| &pipeline.spec.source.queue);
        Self::of_rows(rows, allows_rounds, queue.is_some_and(|queue| queue.single_active_consumer))
    }

    fn of_rows(rows: &[&MessageRow], allows_rounds: bool, is_ordered_queue: bool) -> Self {
        if !allows_rounds || rows.iter().all(|row| row.cause == rows[0].cause) {
            return Self::Steady;
        }
        let mut keys = HashSet::new();
        let has_shared_key = rows.iter().filter_map(|row| row.ordering_key).any(|key| !keys.insert(key));
        if is_ordered_queue || has_shared_key { Self::Ordered } else { Self::Adaptive }
    }

    /// What the main button does, if there is a choice.
    pub(super) fn describe(self, words: BrokerWords) -> Option<String> {
        let BrokerWords { messages, .. } = words;
        match self {
            Self::Adaptive => Some("The replay tests every cause, and moves those that succeed.".to_owned()),
            Self::Ordered => Some(format!(
                "The order of these {messages} may matter, so the replay keeps it, and pauses if they fail again."
            )),
            Self::Steady => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use redrive_dead_letter::message::{HeaderValue, Message};
    use rstest::rstest;

    use super::SuggestedPace::{Adaptive, Ordered, Steady};
    use super::*;
    use crate::actions::access::readable_queue::ReadableQueue;
    use crate::console::index::MessageIndex;

    #[rstest]
    #[case::several_causes([("A", 1), ("B", 2)], true, false, Adaptive)]
    #[case::one_cause([("A", 1), ("A", 2)], true, false, Steady)]
    #[case::same_order_twice([("A", 1), ("B", 1)], true, false, Ordered)]
    #[case::single_active_consumer([("A", 1), ("B", 2)], true, true, Ordered)]
    #[case::limited_reads([("A", 1), ("B", 2)], false, false, Steady)]
    fn causes_are_tested_only_where_rounds_and_another_order_do_no_harm(
        #[case] failures: [(&str, u32); 2],
        #[case] allows_rounds: bool,
        #[case] is_ordered_queue: bool,
        #[case] expected: SuggestedPace,
    ) {
        let queue = ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned());
        let mut index =
            MessageIndex::new(ReadableQueue { key: "/id".parse().ok(), ..queue }, Timestamp::UNIX_EPOCH);
        for (error_type, id) in failures {
            let mut message = Message { body: format!(r#"{{"id": {id}}}"#).into(), ..Message::default() };
            let headers = [("x-error-type".to_owned(), HeaderValue::from(error_type))];
            message.properties.headers = Some(headers.into_iter().collect());
            index.add(message);
        }
        let rows = Vec::from_iter(&index.rows);
        assert_eq!(SuggestedPace::of_rows(&rows, allows_rounds, is_ordered_queue), expected);
    }
}
