//! The names of the application's headers in the first messages of a read. Pure.

use std::collections::BTreeSet;

use redrive_dead_letter::edit::is_managed_header;
use redrive_dead_letter::framework::{FrameworkTable, RowSuggestion};
use redrive_dead_letter::message::Message;

const MAX_NAMES: usize = 100;
const MAX_MESSAGES: u64 = 1_000;

#[derive(Default)]
pub(crate) struct HeaderNameSample {
    pub(crate) names: BTreeSet<String>,
    /// The headers that seem to record a failure.
    pub(crate) suggestion: RowSuggestion,
    messages: u64,
}

impl HeaderNameSample {
    pub(crate) fn add(&mut self, message: &Message, frameworks: &FrameworkTable) {
        if self.messages >= MAX_MESSAGES {
            return;
        }
        self.messages += 1;
        let has_writer = !message.origin.is_rabbitmq();
        for (name, _) in message.properties.iter_headers() {
            if has_writer && frameworks.is_failure_header_in(&message.origin, name) {
                continue;
            }
            if self.names.len() < MAX_NAMES && self.names.insert(name.clone()) && !is_managed_header(name) {
                self.suggestion.add(name, message, frameworks);
            }
        }
    }
}
