//! Which causes an adaptive replay has tested, and when earlier replays have.
//!
//! A replay stores nothing for the next one. The messages that have failed again are its only history.

use std::collections::HashMap;

use jiff::Timestamp;
use redrive_dead_letter::words::BrokerWords;

/// The maximum number of causes, of waiting messages and of moved messages in memory.
pub(super) const MAX_REMEMBERED: usize = 100_000;

/// A cause's messages in the last read, and the number that this replay has moved.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CauseRecord {
    /// When one of its messages was last replayed.
    pub(super) last_replay: Option<Timestamp>,
    is_waiting: bool,
    pub(super) sent: u64,
}

/// The causes of the messages that stay in the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemainingCauses {
    /// Some of their messages have moved, and did not succeed or stopped succeeding.
    pub tested: u64,
    /// None of their messages has moved.
    pub untested: u64,
    /// Whether consumers have finished the last round. Otherwise its messages may still succeed.
    pub has_results: bool,
}

#[derive(Debug, Default)]
pub(super) struct CauseRecords(HashMap<u64, CauseRecord>);

impl CauseRecords {
    pub(super) fn begin_read(&mut self) {
        self.0.retain(|_, record| record.sent > 0);
        for record in self.0.values_mut() {
            *record = CauseRecord { sent: record.sent, ..CauseRecord::default() };
        }
    }

    pub(super) fn add_waiting(&mut self, cause: u64) {
        if let Some(record) = self.record(cause) {
            record.is_waiting = true;
        }
    }

    pub(super) fn add_replay(&mut self, cause: u64, time: Timestamp) {
        if let Some(record) = self.record(cause) {
            record.last_replay = record.last_replay.max(Some(time));
        }
    }

    /// `None` for a new cause beyond the limit.
    fn record(&mut self, cause: u64) -> Option<&mut CauseRecord> {
        let has_room = self.0.len() < MAX_REMEMBERED || self.0.contains_key(&cause);
        has_room.then(|| self.0.entry(cause).or_default())
    }

    pub(super) fn on_moved(&mut self, cause: u64) {
        if let Some(record) = self.0.get_mut(&cause) {
            record.sent += 1;
        }
    }

    pub(super) fn get(&self, cause: u64) -> CauseRecord {
        self.0.get(&cause).copied().unwrap_or_default()
    }

    pub(super) fn remaining(&self, has_results: bool) -> RemainingCauses {
        let mut remaining = RemainingCauses { has_results, ..RemainingCauses::default() };
        for record in self.0.values().filter(|record| record.is_waiting) {
            match record.sent {
                0 => remaining.untested += 1,
                _ => remaining.tested += 1,
            }
        }
        remaining
    }
}

impl RemainingCauses {
    /// Why the messages stay, and the next step. `has_returns` is whether a moved message is known to have failed
    /// again.
    pub fn describe(self, has_returns: bool, is_recovery: bool, words: BrokerWords) -> String {
        let Self { tested, untested, has_results } = self;
        let is_failing = has_returns && has_results;
        let not_tested = match untested {
            1 => "1 cause was not tested".to_owned(),
            _ => format!("{untested} causes were not tested"),
        };
        let why = match (tested, untested, is_failing) {
            (_, 0, true) => "some causes still fail".to_owned(),
            (_, 0, false) => {
                format!(
                    "the remaining {messages} have causes whose test {messages} have shown no success",
                    messages = words.messages
                )
            }
            (0, _, _) => format!("{not_tested}, because the tests of other causes have shown no success"),
            (1, _, true) => format!("1 cause still fails, and {not_tested}"),
            (_, _, true) => format!("{tested} causes still fail, and {not_tested}"),
            (1, _, false) => format!("1 cause has shown no success, and {not_tested}"),
            (_, _, false) => format!("{tested} causes have shown no success, and {not_tested}"),
        };
        let next = match (is_recovery, untested) {
            (true, _) => "recovery tests again later",
            (false, 0) => "repair their consumer, then create a new replay",
            (false, _) => {
                "create a new replay, which starts with the causes that have waited longest for a test"
            }
        };
        format!("{why}: {next}")
    }
}
