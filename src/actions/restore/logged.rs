//! The lines of an export whose records may still be in the queue's log. A restore reopens those, and appends no copy.

use super::messages::RestoreTotals;
use crate::brokers::interface::LoggedMessage;

#[derive(Default)]
pub(super) struct LoggedLines {
    pub(super) messages: Vec<LoggedMessage>,
    /// The line number and the size of each message.
    pub(super) lines: Vec<(u64, RestoreTotals)>,
}

impl LoggedLines {
    pub(super) fn add(&mut self, line: u64, message: LoggedMessage, size: RestoreTotals) {
        self.messages.push(message);
        self.lines.push((line, size));
    }
}
