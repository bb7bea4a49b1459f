//! Decides whether the queue for the originals may take further copies, and which originals an undo leaves.

mod undo;

use std::time::Duration;

use redrive_dead_letter::kept::{KeptOperation, OriginalsPlace};

pub use self::undo::{UndoExclusions, content_link, has_stable_id};

/// The assumed size of a copy's headers where the broker counts only bodies, unless they are known to be larger.
const MIN_HEADER_BYTES: u64 = 1_024;
/// What Redrive's headers add to a message, approximately.
pub const ADDED_HEADER_BYTES: u64 = 512;

/// The queue for the originals, as one user finds it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OriginalsState {
    /// Why it can't take copies or may lose them, with the remedy. Continues its name.
    pub problem: Option<String>,
    pub bytes: u64,
    /// The messages whose headers are not part of `bytes`.
    pub unmeasured_headers: u64,
    /// The broker's own limits.
    pub max_bytes: Option<u64>,
    pub retention: Option<Duration>,
}

impl OriginalsState {
    pub fn with_problem(problem: Option<impl Into<String>>) -> Self {
        Self { problem: problem.map(Into::into), ..Self::default() }
    }

    /// Why the queue can't take `needed` further bytes, with the remedy. `header_bytes` is the size of a copy's headers.
    pub fn obstacle(
        &self,
        place: &OriginalsPlace,
        operation: KeptOperation,
        needed: u64,
        header_bytes: u64,
    ) -> Option<String> {
        if let Some(problem) = &self.problem {
            return Some(describe_problem(place, problem));
        }
        let configured = place.max_bytes?;
        let limit = configured.min(self.max_bytes.unwrap_or(u64::MAX));
        let headers = self.unmeasured_headers.saturating_mul(header_bytes.max(MIN_HEADER_BYTES));
        let total = self.bytes.saturating_add(headers).saturating_add(needed);
        // The last quarter is for discards and edits, whose copies are the only ones.
        let sufficient =
            if operation == KeptOperation::Replay { total.div_ceil(3).saturating_mul(4) } else { total };
        let remedy = match limit < configured {
            true => "give the account more storage".to_owned(),
            false => format!("raise replayPolicy.originalsMaxBytes to {}", round_up(sufficient)),
        };
        let problem = format!("has no room for them: {remedy}, select fewer messages, or purge it");
        (sufficient > limit).then(|| describe_problem(place, &problem))
    }
}

/// `problem` continues the name of the queue.
pub fn describe_problem(place: &OriginalsPlace, problem: &str) -> String {
    format!("the queue for the originals, {:?}, {problem}", place.queue)
}

/// A value that stays the same while the queue's size varies a little, so that a status which names it stays the same too.
fn round_up(bytes: u64) -> u64 {
    bytes.checked_next_power_of_two().unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(max_bytes: Option<u64>) -> OriginalsPlace {
        OriginalsPlace { queue: "kept".to_owned(), retention: None, max_bytes }
    }

    #[test]
    fn replays_leave_a_quarter_to_discards_and_edits() {
        let state = OriginalsState { bytes: 2_000, ..OriginalsState::default() };
        let fits = |operation, needed| state.obstacle(&place(Some(4_000)), operation, needed, 0).is_none();
        assert!(fits(KeptOperation::Replay, 1_000) && !fits(KeptOperation::Replay, 1_001));
        for operation in [KeptOperation::Discard, KeptOperation::Edit] {
            assert!(fits(operation, 2_000) && !fits(operation, 2_001));
        }
    }

    #[test]
    fn headers_count_even_if_the_broker_measures_only_bodies() {
        let state = OriginalsState { unmeasured_headers: 10, ..OriginalsState::default() };
        let fits =
            |headers| state.obstacle(&place(Some(20_000)), KeptOperation::Discard, 1, headers).is_none();
        assert!(fits(0) && !fits(2_000));
    }

    #[test]
    fn queue_without_a_limit_can_have_a_problem() {
        let obstacle =
            |state: OriginalsState| state.obstacle(&place(None), KeptOperation::Replay, u64::MAX, 0);
        assert_eq!(obstacle(OriginalsState::default()), None);
        assert!(obstacle(OriginalsState::with_problem(Some("does not exist"))).is_some());
    }
}
