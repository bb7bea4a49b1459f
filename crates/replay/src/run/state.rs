//! The state of one part, from which its status is derived. Another worker resumes from it.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;

use super::stage::ReplayStage;
use crate::count::Count;
use crate::engine::outcome::Checkpoint;
use crate::policy::PolicyFindings;
use crate::results::progress::EvidenceGrade;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartState {
    /// It stays true until the next one is saved. `None` before the part has begun.
    pub checkpoint: Option<Checkpoint>,
    pub activity: PartActivity,
    pub findings: PolicyFindings,
    /// The replayed messages, by the index of their cause in the plan.
    pub replayed_by_cause: BTreeMap<u8, u64>,
    /// The same at the last time at which all were certainly finished.
    pub finished_by_cause: BTreeMap<u8, u64>,
    /// The messages that have moved because the evidence about earlier ones was missing.
    pub moved_without_evidence: u64,
    /// The current rate, in messages per second.
    pub rate: f64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartActivity {
    pub stage: ReplayStage,
    /// What the part waits for, as a clause.
    pub why: Option<String>,
    /// When that wait ends at the latest. `None` if a user ends it.
    pub until: Option<Timestamp>,
}

/// What has become of the moved messages.
#[derive(Clone, Debug)]
pub struct FinalCheck {
    pub moved: u64,
    /// The messages that the target may have got. Duplicates and uncounted moves can fail too.
    pub sent: u64,
    pub returned: Count,
    /// Further dead letters that may be moved messages.
    pub suspected: u64,
    /// The moved messages that are not known to have left the target. Returns can be among them.
    pub unfinished: u64,
    /// What it means that the others have left it.
    pub grade: EvidenceGrade,
    /// Whether messages have left the target without a delivery.
    pub has_undelivered: bool,
    /// The messages that consumers have rejected while the target drops those. Live messages can be among them.
    pub rejected: u64,
    /// `None` if the run has not waited for its consumers.
    pub waited: Option<Duration>,
    /// Whether the replay was ended on request while it waited.
    pub is_cut_short: bool,
}

impl FinalCheck {
    /// The moved messages that can still fail.
    pub fn unknown(&self) -> u64 {
        self.unfinished.min(self.sent.saturating_sub(self.returned.at_least())).min(self.moved)
    }
}
