//! Tracks which lines of a restore are in the queue, and derives the flags that continue it without duplicates.

use std::collections::BTreeSet;

use redrive_brokers::interface::WriteOutcome;
use redrive_dead_letter::words::BrokerWords;

pub(crate) struct RestoreProgress {
    pub(super) total: u64,
    /// The messages that the broker has confirmed.
    pub(crate) restored: u64,
    /// The records that the ledger no longer hides.
    pub(super) reopened: u64,
    /// The messages that were left out, because the queue has them.
    pub(super) already_queued: u64,
    /// The messages that were left out, because an earlier restore or undo has brought them back.
    pub(super) restored_before: u64,
    /// The first line that is not confirmed.
    pub(super) next_line: u64,
    /// The lines of `--skip-lines`, and those that the queue has accepted after it had refused an earlier one.
    skipped_lines: BTreeSet<u64>,
    lines_in_doubt: Vec<u64>,
}

impl RestoreProgress {
    pub(super) fn new(total: u64, from_line: u64, skipped_lines: BTreeSet<u64>) -> Self {
        Self {
            total,
            restored: 0,
            reopened: 0,
            already_queued: 0,
            restored_before: 0,
            next_line: from_line,
            skipped_lines,
            lines_in_doubt: Vec::new(),
        }
    }

    /// Records a batch. No batch may follow one with an unconfirmed message.
    pub(super) fn record(&mut self, lines: &[u64], outcomes: &[WriteOutcome]) {
        let mut has_gap = false;
        for (&line, &outcome) in lines.iter().zip(outcomes) {
            let is_confirmed = outcome == WriteOutcome::Confirmed;
            self.restored += u64::from(is_confirmed);
            if !has_gap {
                self.next_line = line + u64::from(is_confirmed);
                has_gap = !is_confirmed;
            } else if is_confirmed {
                self.skipped_lines.insert(line);
            }
            if outcome == WriteOutcome::InDoubt {
                self.lines_in_doubt.push(line);
            }
        }
    }

    pub(crate) fn may_have_published(&self) -> bool {
        self.restored > 0 || !self.lines_in_doubt.is_empty()
    }

    /// The result of a complete restore.
    pub(crate) fn describe_end(&self, words: BrokerWords) -> String {
        let Self { total, restored, reopened, .. } = self;
        let count = format!("{} of {total} {} restored", restored + reopened, words.messages);
        self.describe_unpublished(words).map_or(count.clone(), |note| format!("{count} ({note})"))
    }

    pub(crate) fn skipped(&self) -> u64 {
        self.already_queued + self.restored_before
    }

    /// `None` if every message was published.
    pub(crate) fn describe_unpublished(&self, words: BrokerWords) -> Option<String> {
        let Self { reopened, already_queued, restored_before, .. } = *self;
        let parts = [
            (reopened > 0).then(|| format!("{reopened} reopened in the ledger")),
            (already_queued > 0)
                .then(|| format!("{already_queued} already among the dead letters of the {}", words.queue)),
            (restored_before > 0).then(|| format!("{restored_before} brought back before")),
        ];
        Some(Vec::from_iter(parts.into_iter().flatten()).join(", ")).filter(|text| !text.is_empty())
    }

    /// Whether it has got so far that a further restore must begin at a later line.
    pub(crate) fn can_continue(&self) -> bool {
        self.restored + self.reopened > 0 || !self.lines_in_doubt.is_empty()
    }

    /// The end of the error message of a restore that has stopped.
    pub(crate) fn describe_stop(&self, words: BrokerWords) -> String {
        let Self { total, next_line, .. } = self;
        let restored = self.restored + self.reopened;
        let doubt = match self.lines_in_doubt.as_slice() {
            [] if !self.can_continue() => return format!("No {} was restored.", words.message),
            [] => String::new(),
            [line] => format!("Line {line} may have arrived too, and would then be duplicated.\n"),
            [first, .., last] => {
                format!("Lines {first} to {last} may have arrived too, and would then be duplicated.\n")
            }
        };
        let mut text = format!(
            "{doubt}{restored} of {total} {} restored. To continue, use --from-line {next_line}",
            words.messages
        );
        let skipped = Vec::from_iter(self.skipped_lines.range(next_line..).map(u64::to_string));
        if !skipped.is_empty() {
            text += &format!(" --skip-lines {}", skipped.join(","));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use redrive_brokers::interface::Capabilities;
    use rstest::rstest;

    use super::WriteOutcome::{Absent, Confirmed, InDoubt};
    use super::*;

    /// The user has skipped the lines 2 and 9.
    #[rstest]
    #[case::nothing([Absent; 3], "No message was restored.")]
    #[case::interrupted([Confirmed; 3], "3 of 8 messages restored. To continue, use --from-line 5 --skip-lines 9")]
    #[case::refused([Confirmed, Absent, Absent], "1 of 8 messages restored. To continue, use --from-line 3 --skip-lines 9")]
    #[case::accepted_after_a_refusal([Confirmed, Absent, Confirmed], "2 of 8 messages restored. To continue, use --from-line 3 --skip-lines 4,9")]
    #[case::connection_lost([InDoubt, InDoubt, Absent], "Lines 1 to 3 may have arrived too, and would then be duplicated.\n0 of 8 messages restored. To continue, use --from-line 1 --skip-lines 2,9")]
    fn advice_repeats_no_confirmed_line(#[case] outcomes: [WriteOutcome; 3], #[case] expected: &str) {
        let mut progress = RestoreProgress::new(8, 1, BTreeSet::from([2, 9]));
        progress.record(&[1, 3, 4], &outcomes);
        assert_eq!(progress.describe_stop(Capabilities::RABBITMQ.words), expected);
    }
}
