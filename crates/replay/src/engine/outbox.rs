//! The output of one step of the engine: commands, notices, and the time of the next step.

use jiff::Timestamp;

use super::event::{CommandNumber, EngineCommand};
use super::notice::PassNotice;

#[derive(Debug, Default)]
pub(super) struct Outbox {
    pub(super) commands: Vec<EngineCommand>,
    pub(super) notices: Vec<PassNotice>,
    pub(super) wake: Option<Timestamp>,
    last_number: u64,
}

impl Outbox {
    pub(super) fn push(&mut self, command: EngineCommand) {
        self.commands.push(command);
    }

    pub(super) fn notify(&mut self, notice: PassNotice) {
        self.notices.push(notice);
    }

    /// Adds a command that has an answer, and returns the number of that answer.
    pub(super) fn request(&mut self, command: impl FnOnce(CommandNumber) -> EngineCommand) -> CommandNumber {
        self.last_number += 1;
        let number = CommandNumber(self.last_number);
        self.push(command(number));
        number
    }

    /// Whether a time has come. If not, the engine is woken at that time.
    pub(super) fn is_due(&mut self, at: Timestamp, now: Timestamp) -> bool {
        if at > now {
            self.wake_at(at);
        }
        at <= now
    }

    pub(super) fn wake_at(&mut self, at: Timestamp) {
        self.wake = Some(self.wake.map_or(at, |wake| wake.min(at)));
    }
}
