//! The parts of a history that outlast its entries: which replays have run, and what they have moved without approval.

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::ReplayHistorySpec;
use crate::{DlqReplay, HourlyMoves, Time};

const MAX_RUNS: usize = 10_000;
const HASH_BYTES: usize = 8;
/// The period of the budget for replays without approval.
const BUDGET_WINDOW: SignedDuration = SignedDuration::from_hours(24);
/// The maximum number of clock hours that the budget window overlaps.
const MAX_HOURS: usize = 25;

/// Identifies a replay that must not run again, in any cluster. Part of the stored format.
pub type RunHash = [u8; HASH_BYTES];

impl DlqReplay {
    pub fn run_hash(&self) -> RunHash {
        // JSON delimits its strings, so no two lists give the same bytes.
        let digest = Sha256::digest(json!([self.namespace(), self.name_any(), self.spec.job()]).to_string());
        std::array::from_fn(|index| digest[index])
    }

    /// When the last original of this finished replay expires, if Redrive decides that.
    pub fn originals_kept_until(&self) -> Option<Time> {
        let summary = self.summary()?;
        let retention = self.plan()?.facts().originals.as_ref()?.retention?;
        let unkept = self.progress()?.without_original.unwrap_or_default();
        let until = summary.finished.0.checked_add(retention.to_std()).ok()?;
        (summary.replayed + summary.uncounted.unwrap_or_default() > unkept).then_some(Time(until))
    }
}

impl HourlyMoves {
    /// The messages of these entries that count towards the budget at `now`.
    pub fn sum_recent(entries: impl IntoIterator<Item = Self>, now: Timestamp) -> i64 {
        let recent = entries.into_iter().filter(|entry| now.duration_since(entry.finished.0) < BUDGET_WINDOW);
        recent.map(|entry| entry.moved).fold(0, i64::saturating_add)
    }
}

impl ReplayHistorySpec {
    /// The oldest first.
    pub fn run_hashes(&self) -> &[RunHash] {
        self.runs.as_ref().map_or(&[], |runs| runs.0.as_chunks().0)
    }

    /// Records that a replay has run, and charges the budget. Returns false if that was recorded before.
    pub fn add_run(&mut self, hash: RunHash, unapproved: Option<HourlyMoves>) -> bool {
        if self.run_hashes().contains(&hash) {
            return false;
        }
        let runs = &mut self.runs.get_or_insert_default().0;
        runs.extend(hash);
        runs.drain(..runs.len().saturating_sub(MAX_RUNS * HASH_BYTES));
        unapproved.filter(|moves| moves.moved > 0).into_iter().for_each(|moves| self.charge(moves));
        true
    }

    fn charge(&mut self, moves: HourlyMoves) {
        let hour = |moves: &HourlyMoves| moves.finished.0.as_second().div_euclid(3_600);
        match self.unapproved.last_mut().filter(|last| hour(last) >= hour(&moves)) {
            Some(last) => {
                last.moved = last.moved.saturating_add(moves.moved);
                last.finished = moves.finished.max(last.finished.clone());
            }
            None => self.unapproved.push(moves),
        }
        self.unapproved.drain(..self.unapproved.len().saturating_sub(MAX_HOURS));
    }
}

pub(super) fn schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "byte", "maxLength": (MAX_RUNS * HASH_BYTES).div_ceil(3) * 4})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DlqReplaySpec, Duration};

    fn moves(hour: i64, moved: i64) -> Option<HourlyMoves> {
        Some(HourlyMoves { finished: Time(Timestamp::from_second(hour * 3_600).unwrap()), moved })
    }

    #[test]
    fn corrected_justification_is_the_same_replay_and_another_selection_is_not() {
        let hash = |spec| DlqReplay::new("fix", spec).run_hash();
        let first = hash(DlqReplaySpec::default());
        let corrected = DlqReplaySpec {
            justification: "see ORD-1123".to_owned(),
            requested_by: Some("requester".to_owned()),
            ttl_after_finished: Some(Duration::from_secs(5)),
            ..DlqReplaySpec::default()
        };
        assert_eq!(hash(corrected), first);
        assert_ne!(
            hash(DlqReplaySpec { select: Some(Default::default()), ..DlqReplaySpec::default() }),
            first
        );
    }

    #[test]
    fn budget_is_charged_once_for_each_replay_and_for_a_day() {
        let mut history = ReplayHistorySpec::default();
        assert!(history.add_run([1; 8], moves(1, 10)) && !history.add_run([1; 8], moves(1, 10)));
        assert!(history.add_run([2; 8], moves(5, 7)));
        let charged =
            |hour| HourlyMoves::sum_recent(history.unapproved.clone(), moves(hour, 0).unwrap().finished.0);
        assert_eq!([24, 25, 29].map(charged), [17, 7, 0]);
    }

    #[test]
    fn history_keeps_a_bounded_number_of_runs_and_hours() {
        let mut history = ReplayHistorySpec::default();
        for number in 0..=MAX_RUNS as i64 {
            history.add_run(number.to_be_bytes(), moves(number, 1));
        }
        assert_eq!((history.run_hashes().len(), history.unapproved.len()), (MAX_RUNS, MAX_HOURS));
        assert_eq!(history.run_hashes()[0], 1_i64.to_be_bytes());
    }
}
