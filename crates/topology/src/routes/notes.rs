//! The sentences with which every command, plan and page reports the routes of a queue.

use super::roles::{QueueRoutes, RouteRole};
use crate::finding::Finding;
use crate::finding_code::FindingCode;

/// The maximum number of names in a sentence.
const MAX_NAMES: usize = 8;

impl QueueRoutes {
    /// Empty for an ordinary DLQ.
    pub fn notes(&self, queue: &str) -> Vec<Finding> {
        let mut notes = Vec::new();
        if self.role == RouteRole::Retry {
            let work_queues = match self.returns_to.as_slice() {
                [] => "their work queues".to_owned(),
                known => list_names(known),
            };
            let message = format!(
                "{queue:?} is a retry queue, not a DLQ: its messages wait for another attempt, and return to {work_queues} when their TTL ends"
            );
            notes.push(Finding::warning(FindingCode::RetryQueue, message));
        }
        if !self.copies_in.is_empty() {
            let message = format!(
                "{queue:?} gets messages that are also copied to {}: replaying each copy delivers the message again, so replay it from one queue only",
                list_names(&self.copies_in)
            );
            notes.push(Finding::warning(FindingCode::CopiesElsewhere, message));
        }
        if !self.unroutable_of.is_empty() {
            let message = format!(
                "{queue:?} collects the messages that {} can't route",
                list_names(&self.unroutable_of)
            );
            notes.push(Finding::info(FindingCode::CollectsUnroutable, message));
        }
        notes
    }
}

/// The first names, quoted and escaped, and the number of the others.
pub fn list_names<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let mut names = names.into_iter();
    let listed = Vec::from_iter(names.by_ref().take(MAX_NAMES).map(|name| format!("{name:?}"))).join(", ");
    match names.count() {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
