//! The times at which an application's stream has started to reuse sequences, for example after a backup or a crash.
//!
//! Its creation time need not change then, but its republished messages show it. The messages between two rewinds are
//! an *epoch*, in which sequences are unique.

use std::time::Duration;

use redrive_dead_letter::message::origin::NatsTime;
use redrive_dead_letter::nats::format::StreamInfo;
use serde::{Deserialize, Serialize};

/// A stream is assumed to take no messages for this time while it is restored or recovered.
const MIN_DOWNTIME: Duration = Duration::from_secs(1);
/// The check of a shorter time is cheap to repeat. A blocked collector must not fill its ledger with such progress.
const MIN_SAVED_PROGRESS: Duration = Duration::from_mins(10);

/// A message in the stream of `keepTerminated`, with the sequence and time of its original.
#[derive(Clone, Copy, Debug)]
pub struct RepublishedMessage {
    pub position: u64,
    pub sequence: u64,
    pub time: NatsTime,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SourceRewinds {
    /// The time and sequence of the first message after each rewind, sorted.
    starts: Vec<(NatsTime, u64)>,
    checked_until: NatsTime,
    /// The creation time of the last source that was seen to come from a snapshot.
    restored: Option<NatsTime>,
}

impl SourceRewinds {
    /// A stream from a snapshot differs from a recreated one only while it has messages that are older than itself.
    pub fn observe(&mut self, source: &StreamInfo) {
        if source.state.messages > 0 && source.state.first_ts < source.created {
            self.restored = Some(source.created);
        }
    }

    pub fn is_restored(&self, source: &StreamInfo) -> bool {
        self.restored == Some(source.created)
    }

    /// Whether an unknown rewind can lie between two messages. Rising sequences don't disprove it, because the server
    /// does not republish every message.
    pub fn may_lie_between(&self, first: RepublishedMessage, last: RepublishedMessage) -> bool {
        let lacks_sequences =
            last.sequence.saturating_sub(first.sequence) < last.position.saturating_sub(first.position);
        let elapsed = Duration::from_nanos(last.time.0.saturating_sub(first.time.0));
        last.time > self.checked_until && (lacks_sequences || elapsed >= MIN_DOWNTIME)
    }

    /// A message that the server republishes again has its old time, and starts no epoch.
    pub fn compare_neighbours(&mut self, previous: RepublishedMessage, next: RepublishedMessage) {
        let start = (next.time, next.sequence);
        if next.sequence <= previous.sequence
            && next.time > previous.time
            && let Err(index) = self.starts.binary_search(&start)
        {
            self.starts.insert(index, start);
        }
    }

    /// Merges the epochs up to the `oldest` message into one that has all sequences. Further rewinds before that
    /// message may have expired unseen.
    pub fn finish_check(&mut self, oldest: NatsTime, newest: NatsTime) {
        if let Some(last_expired) = self.epoch_at(oldest).checked_sub(1) {
            self.starts.drain(..last_expired);
            self.starts[0].1 = 0;
        }
        self.checked_until = newest;
    }

    /// Whether the progress since `saved` alone justifies a ledger entry.
    pub(crate) fn is_worth_saving(&self, saved: &Self) -> bool {
        let progress = Duration::from_nanos(self.checked_until.0.saturating_sub(saved.checked_until.0));
        self.restored != saved.restored || progress >= MIN_SAVED_PROGRESS
    }

    pub fn epoch_at(&self, published: NatsTime) -> usize {
        self.starts.partition_point(|(start, _)| *start <= published)
    }

    /// The epoch of the message that had this sequence when it failed. A message from a backup keeps its epoch.
    pub fn epoch_of_failure(&self, sequence: u64, failed: NatsTime) -> usize {
        let earlier = &self.starts[..self.epoch_at(failed)];
        earlier.iter().rposition(|(_, first)| *first <= sequence).map_or(0, |index| index + 1)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn at(millis: u64) -> NatsTime {
        NatsTime(millis * 1_000_000)
    }

    fn message(position: u64, sequence: u64, millis: u64) -> RepublishedMessage {
        RepublishedMessage { position, sequence, time: at(millis) }
    }

    /// To sequence 5 at 100 ms, and to 8 at 200 ms.
    fn rewound_twice() -> SourceRewinds {
        let mut rewinds = SourceRewinds::default();
        rewinds.compare_neighbours(message(14, 9, 190), message(15, 8, 200));
        rewinds.compare_neighbours(message(9, 9, 90), message(10, 5, 100));
        rewinds
    }

    #[rstest]
    #[case::no_time_for_a_restore(message(11, 11, 500), false)]
    #[case::too_few_sequences(message(11, 10, 500), true)]
    #[case::hidden_by_missing_messages(message(11, 90, 1_500), true)]
    fn range_is_searched_once_if_it_can_hide_a_rewind(#[case] last: RepublishedMessage, #[case] may: bool) {
        let first = message(1, 1, 1);
        let mut rewinds = SourceRewinds::default();
        assert_eq!(rewinds.may_lie_between(first, last), may);
        rewinds.finish_check(first.time, last.time);
        assert!(!rewinds.may_lie_between(first, last));
    }

    #[rstest]
    #[case::before_the_rewinds(9, 99, 0)]
    #[case::in_both_backups(4, 300, 0)]
    #[case::in_the_second_backup(7, 300, 1)]
    #[case::between_the_rewinds(8, 199, 1)]
    #[case::after_the_rewinds(8, 300, 2)]
    fn failure_names_the_latest_message_with_its_sequence(
        #[case] sequence: u64,
        #[case] millis: u64,
        #[case] epoch: usize,
    ) {
        assert_eq!(rewound_twice().epoch_of_failure(sequence, at(millis)), epoch);
    }

    #[test]
    fn repeated_message_starts_no_epoch() {
        let mut rewinds = SourceRewinds::default();
        rewinds.compare_neighbours(message(9, 9, 90), message(10, 8, 80));
        assert_eq!(rewinds.starts, []);
    }

    #[test]
    fn expired_rewinds_are_merged_and_hide_no_later_message() {
        let mut rewinds = rewound_twice();
        rewinds.finish_check(at(300), at(400));
        assert_eq!(rewinds.starts.len(), 1);
        assert_eq!(rewinds.epoch_of_failure(1, at(400)), rewinds.epoch_at(at(300)));
    }
}
