//! A replayed message is republished too, and can push the only copy of a waiting failure out of the recent messages.

use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::ConsumerTarget;
use crate::exits::TargetPermit;

/// More than the server adds to a republished message, apart from its subjects.
const REPUBLISH_OVERHEAD: u64 = 1024;

impl ConsumerTarget {
    /// `None` if no failure waits there.
    fn count_recent_room(&self, subjects: &OutgoingSubjects) -> Option<u64> {
        let free = self.context.recent_room.filter(|_| self.context.blocked_advisories > 0)?;
        Some(free / (subjects.largest + 2 * subjects.longest_subject as u64 + REPUBLISH_OVERHEAD))
    }

    fn describe_full_recent(&self) -> String {
        format!(
            "failures wait for room in the DLQ, and replayed messages would push them out of the stream {:?}: raise the \
             max_bytes of {:?}, or discard dead letters with an archive",
            self.name.recent_stream(),
            self.name.dead_letter_stream()
        )
    }

    pub(super) fn recent_permit(&self, subjects: &OutgoingSubjects) -> TargetPermit {
        match self.count_recent_room(subjects) {
            Some(0) => TargetPermit::Blocked(self.describe_full_recent()),
            room => TargetPermit::Allows(room.unwrap_or(u64::MAX)),
        }
    }

    /// Each moved message lets the collector save one failure.
    pub(super) fn check_recent_room(
        &self,
        subjects: &OutgoingSubjects,
        limit: Option<u64>,
    ) -> Option<Finding> {
        let needed = subjects.count.min(limit.unwrap_or(u64::MAX)).min(self.context.blocked_advisories);
        (self.count_recent_room(subjects)? < needed)
            .then(|| Finding::error(FindingCode::FailuresDropped, self.describe_full_recent()))
    }
}
