//! How many messages fit into a stream before it deletes its oldest ones, or refuses those of its producers.

use redrive_dead_letter::nats::format::{StreamDiscard, StreamInfo, StreamRetention};
use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::{ConsumerTarget, to_limit};
use crate::exits::{
    ExitEffect, ExitKind, ExitQuery, LengthLimits, PaceRule, TargetExit, TargetPermit, without_reserve,
};
use crate::settings::setting_names::NamedSetting;

/// The bytes that file storage counts in addition to subject, headers and body. Memory storage counts fewer.
pub(super) const STORAGE_OVERHEAD: u64 = 34;

impl ConsumerTarget {
    fn limits(&self) -> LengthLimits {
        let config = &self.stream.config;
        LengthLimits {
            messages: to_limit(config.max_msgs),
            bytes: to_limit(config.max_bytes),
            counts_header_bytes: true,
            drops_head: config.discard == StreamDiscard::Old,
        }
    }

    fn overhead(&self, subject_bytes: usize) -> u64 {
        STORAGE_OVERHEAD + self.context.replay_subject.as_ref().map_or(subject_bytes, String::len) as u64
    }

    /// The maximum size of headers and body, and the setting that decides it.
    pub(super) fn size_limit(&self, subject_bytes: usize) -> (u64, &'static str) {
        let usable = self.limits().bytes.map_or(u64::MAX, without_reserve);
        (self.context.max_payload, "the server's max_payload")
            .min((to_limit(self.stream.config.max_msg_size).unwrap_or(u64::MAX), "its max_msg_size"))
            .min((usable.saturating_sub(self.overhead(subject_bytes)), "its max_bytes"))
    }

    pub(super) fn limit_exit(&self, query: &ExitQuery) -> Option<TargetExit> {
        let limits = self.limits();
        let repair = match (limits.messages, limits.bytes) {
            (None, None) => return None,
            (Some(_), None) => "raise its max_msgs",
            (None, Some(_)) => "raise its max_bytes",
            (Some(_), Some(_)) => "raise its max_msgs and max_bytes",
        };
        let builder = self.stream_exits(query);
        let exit = match limits.drops_head {
            true => builder.refuse(
                FindingCode::TargetDropsHead,
                "deletes its oldest messages when it is full",
                repair,
            ),
            false => {
                builder.refuse(FindingCode::TargetLimit, "refuses its producers when it is full", repair)
            }
        };
        let rule = PaceRule::Room { queue: exit.queue.clone(), limits, leaves_reserve: true };
        Some(
            builder.unless_accepted(
                TargetExit { effect: ExitEffect::NeedsPace(rule), ..exit },
                ExitKind::Overflow,
            ),
        )
    }

    fn enforced_limit(&self, query: &ExitQuery) -> Option<TargetExit> {
        self.limit_exit(query).filter(|exit| exit.effect != ExitEffect::Accepted)
    }

    /// The oldest messages that no consumer needs any more. `None` unless new messages replace them.
    fn count_replaceable(&self) -> Option<u64> {
        let StreamInfo { config, state, .. } = &self.stream;
        let is_rolling = config.retention == StreamRetention::Limits && config.discard == StreamDiscard::Old;
        let settled =
            self.context.settled_sequence.filter(|_| is_rolling && self.context.blocked_advisories == 0)?;
        Some(state.messages.saturating_sub(state.last_seq.saturating_sub(settled)))
    }

    /// The number of messages with `bytes` each that fit into the `usable` part of each limit.
    fn count_room(&self, bytes: u64, subjects: &OutgoingSubjects, usable: fn(u64) -> u64) -> u64 {
        let unused =
            |limit: Option<u64>, used| limit.map_or(u64::MAX, |limit| usable(limit).saturating_sub(used));
        let limits = self.limits();
        let state = &self.stream.state;
        let bytes =
            bytes.min(self.size_limit(subjects.longest_subject).0) + self.overhead(subjects.longest_subject);
        let settled = self.count_replaceable().unwrap_or_default();
        // The server reports no sizes, so each other message counts with the largest possible one.
        let largest = self.size_limit(0).0 + self.overhead(subjects.longest_subject);
        let settled_bytes = match settled {
            0 => 0,
            _ => state.bytes.saturating_sub((state.messages - settled).saturating_mul(largest)),
        };
        unused(limits.messages, state.messages - settled)
            .min(unused(limits.bytes, state.bytes - settled_bytes) / bytes)
    }

    pub fn room_permit(&self, query: &ExitQuery, subjects: &OutgoingSubjects) -> TargetPermit {
        self.stream_permit(query, subjects)
            .and(self.subject_permit(query, subjects))
            .and(self.duplicate_permit(query, subjects))
            .and(self.recent_permit(subjects))
    }

    fn stream_permit(&self, query: &ExitQuery, subjects: &OutgoingSubjects) -> TargetPermit {
        let Some(exit) = self.enforced_limit(query) else { return TargetPermit::Allows(u64::MAX) };
        match self.count_room(subjects.largest, subjects, without_reserve) {
            0 => {
                TargetPermit::Wait(format!("the stream {:?} is nearly full: {}", exit.queue, exit.remedies()))
            }
            room => TargetPermit::Allows(room),
        }
    }

    /// Set if producers have used up their reserve, so that the stream may have deleted messages.
    pub fn describe_overflow(&self, subjects: &OutgoingSubjects) -> Option<String> {
        let is_full = self.count_room(subjects.largest, subjects, |limit| limit) == 0;
        (is_full && self.limits().drops_head).then(|| {
            format!("the stream {:?} was full, and may have deleted its oldest messages", self.name.stream())
        })
    }

    /// With limits retention, consumers make no room, so a run would wait in vain.
    pub(super) fn check_total_room(
        &self,
        query: &ExitQuery,
        subjects: &OutgoingSubjects,
        limit: Option<u64>,
    ) -> Option<Finding> {
        let exit =
            self.enforced_limit(query).filter(|_| self.stream.config.retention == StreamRetention::Limits)?;
        let room =
            self.count_room(subjects.total_bytes.checked_div(subjects.count)?, subjects, without_reserve);
        let needed = subjects.count.min(limit.unwrap_or(u64::MAX));
        let or_fewer = match room {
            0 => String::new(),
            _ => format!("replay fewer with {}, or ", query.names.name(NamedSetting::LIMIT)),
        };
        let message = format!(
            "{}, and has room for {room} of {needed} messages, apart from a reserve: {or_fewer}{}",
            exit.cause,
            exit.remedies()
        );
        let gains_room = room > 0
            && self.count_replaceable().is_some()
            && (self.has_client(self) || !self.busy_time().is_zero());
        (room < needed && !gains_room).then(|| Finding::error(FindingCode::TargetFull, message))
    }
}
