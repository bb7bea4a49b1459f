//! How many messages fit into their subjects, in a stream with `max_msgs_per_subject`.

use redrive_dead_letter::nats::format::{StreamRetention, is_literal_subject, subject_matches};
use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::{ConsumerTarget, to_limit};
use crate::exits::{
    ExitEffect, ExitKind, ExitQuery, LengthLimits, PaceRule, TargetExit, TargetPermit, without_reserve,
};

impl ConsumerTarget {
    pub(super) fn subject_exit(&self, query: &ExitQuery) -> Option<TargetExit> {
        let config = &self.stream.config;
        let limits = LengthLimits {
            messages: Some(to_limit(config.max_msgs_per_subject)?),
            bytes: None,
            counts_header_bytes: true,
            drops_head: !config.discard_new_per_subject,
        };
        let builder = self.stream_exits(query);
        let repair = "raise its max_msgs_per_subject";
        let mut exit = match limits.drops_head {
            true => builder.refuse(
                FindingCode::TargetDropsHead,
                "deletes the oldest message of a full subject",
                repair,
            ),
            false => {
                builder.refuse(FindingCode::TargetLimit, "refuses the producers of a full subject", repair)
            }
        };
        exit.effect =
            ExitEffect::NeedsPace(PaceRule::Room { queue: exit.queue.clone(), limits, leaves_reserve: true });
        Some(builder.unless_accepted(exit, ExitKind::Overflow))
    }

    /// The room in the fullest of these subjects, apart from a reserve.
    fn count_subject_room(&self, subjects: &OutgoingSubjects) -> u64 {
        let count = |filter: &String| match &self.subject_counts {
            None => Some(self.stream.state.messages),
            Some(counts) if is_literal_subject(filter) => counts.get(filter).copied(),
            Some(counts) => counts
                .iter()
                .filter(|(subject, _)| subject_matches(filter, subject))
                .map(|(_, count)| *count)
                .max(),
        };
        let fullest = self.published_subjects(subjects).iter().filter_map(count).max();
        without_reserve(self.stream.config.max_msgs_per_subject.unsigned_abs())
            .saturating_sub(fullest.unwrap_or_default())
    }

    fn enforced_subject_limit(&self, query: &ExitQuery) -> Option<TargetExit> {
        self.subject_exit(query).filter(|exit| exit.effect != ExitEffect::Accepted)
    }

    pub(super) fn subject_permit(&self, query: &ExitQuery, subjects: &OutgoingSubjects) -> TargetPermit {
        let Some(exit) = self.enforced_subject_limit(query) else { return TargetPermit::Allows(u64::MAX) };
        match self.count_subject_room(subjects) {
            0 => TargetPermit::Wait(format!(
                "a subject of the stream {:?} is nearly full: {}",
                exit.queue,
                exit.remedies()
            )),
            room => TargetPermit::Allows(room),
        }
    }

    /// With limits retention, consumers make no room. A run that has filled one subject would wait in vain.
    pub(super) fn check_subject_room(
        &self,
        query: &ExitQuery,
        subjects: &OutgoingSubjects,
        limit: Option<u64>,
    ) -> Option<Finding> {
        let exit = self
            .enforced_subject_limit(query)
            .filter(|_| self.stream.config.retention == StreamRetention::Limits)?;
        let total = subjects.count.min(limit.unwrap_or(u64::MAX));
        let needed = match self.context.replay_subject {
            Some(_) => total,
            None => total.min(subjects.max_per_subject() + 1),
        };
        let message = format!("{}, and the selected messages can fill one: {}", exit.cause, exit.remedies());
        (self.count_subject_room(subjects) < needed).then(|| Finding::error(FindingCode::TargetFull, message))
    }
}
