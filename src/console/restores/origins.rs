//! The work queues in which the messages of an export have failed. An export does not name its own queue.

use std::collections::BTreeMap;

use redrive_dead_letter::failure::Failure;
use redrive_dead_letter::message::{Message, truncate};

use crate::actions::access::readable_queue::ReadableQueue;

const MAX_QUEUES: usize = 5;
const MAX_NAME_BYTES: usize = 255;

/// Numbers of messages.
#[derive(Default)]
pub(in crate::console) struct ExportOrigins {
    pub(in crate::console) by_queue: BTreeMap<String, u64>,
    pub(in crate::console) in_further_queues: u64,
    pub(in crate::console) unknown: u64,
    /// Those that don't belong to the target's work queues.
    pub(in crate::console) foreign: u64,
}

impl ExportOrigins {
    /// `work_queues` are those of a target without a pipeline, if they are known.
    pub(super) fn count(
        messages: impl Iterator<Item = Message>,
        target: &ReadableQueue,
        work_queues: &[String],
    ) -> Self {
        let mut origins = Self::default();
        for message in messages {
            let failure = Failure::read(&message, target.failure_context());
            let Some(queue) = &failure.queue else {
                origins.unknown += 1;
                continue;
            };
            let is_unlisted = !work_queues.is_empty() && !work_queues.contains(queue);
            origins.foreign += u64::from(is_unlisted || failure.is_foreign(&target.queues));
            let name = truncate(queue, MAX_NAME_BYTES);
            if origins.by_queue.len() < MAX_QUEUES || origins.by_queue.contains_key(name) {
                *origins.by_queue.entry(name.to_owned()).or_default() += 1;
            } else {
                origins.in_further_queues += 1;
            }
        }
        origins
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::{HeaderTable, HeaderValue};

    use super::*;

    fn rejected_in(queue: &str) -> Message {
        let death = HeaderTable::from_iter([
            ("queue".to_owned(), queue.into()),
            ("reason".to_owned(), "rejected".into()),
        ]);
        let mut message = Message::default();
        let headers = message.properties.headers.get_or_insert_default();
        headers.insert("x-death".to_owned(), HeaderValue::Array(vec![HeaderValue::Table(death)]));
        message
    }

    #[test]
    fn messages_of_other_work_queues_are_counted_with_and_without_a_pipeline() {
        let messages =
            || ["a", "b", "c", "d", "e", "f", "a"].map(rejected_in).into_iter().chain([Message::default()]);
        let mut target = ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned());
        let origins = ExportOrigins::count(messages(), &target, &[]);
        assert_eq!(
            [origins.by_queue["a"], origins.in_further_queues, origins.unknown, origins.foreign],
            [2, 1, 1, 0]
        );
        assert_eq!(ExportOrigins::count(messages(), &target, &["a".to_owned()]).foreign, 5);
        target.queues.work_queue = Some("b".to_owned());
        assert_eq!(ExportOrigins::count(messages(), &target, &[]).foreign, 6);
    }
}
