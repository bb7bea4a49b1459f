//! How an application's own stream of dead letters can lose messages when replayed ones fail again.

use std::time::Duration;

use redrive_dead_letter::message::repeats::MAX_KEYS;
use redrive_dead_letter::nats::format::desired::DUPLICATE_WINDOW;
use redrive_dead_letter::nats::format::{StreamDiscard, StreamInfo};
use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_dead_letter::words::nats::WORDS;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::findings::ConsumerRequest;
use super::room::STORAGE_OVERHEAD;
use super::{ConsumerTarget, to_limit};
use crate::exits::{ExitBuilder, ExitEffect, ExitKind, ExitQuery, TargetExit, TargetPermit};

/// The server forgets an id shortly after the end of its window.
const ID_EXPIRY_NANOS: u64 = 1_000_000_000;

#[derive(Clone, Debug)]
pub struct ApplicationDlq {
    pub stream: StreamInfo,
    /// An upper bound for the messages of one subject.
    pub largest_subject: u64,
}

impl ApplicationDlq {
    /// The messages that fit before it deletes its oldest ones, and the limit that decides it.
    fn room(&self, replayed_bytes: u64) -> Option<(u64, &'static str)> {
        let StreamInfo { config, state, .. } = &self.stream;
        // A failure adds its error to the replayed message.
        let bytes = replayed_bytes + STORAGE_OVERHEAD + state.bytes / state.messages.max(1);
        let drops_head = config.discard == StreamDiscard::Old;
        let limits = [
            (drops_head, config.max_msgs, state.messages, 1, "max_msgs"),
            (drops_head, config.max_bytes, state.bytes, bytes, "max_bytes"),
            (
                !config.discard_new_per_subject,
                config.max_msgs_per_subject,
                self.largest_subject,
                1,
                "max_msgs_per_subject",
            ),
        ];
        let dropping = limits.into_iter().filter(|(drops, ..)| *drops);
        dropping
            .filter_map(|(_, limit, used, unit, name)| {
                Some((to_limit(limit)?.saturating_sub(used) / unit, name))
            })
            .min()
    }
}

impl ConsumerTarget {
    /// A message can fail again before its original is deleted.
    pub(super) fn check_dlq_room(
        &self,
        query: &ExitQuery,
        request: ConsumerRequest,
        subjects: &OutgoingSubjects,
    ) -> Option<Finding> {
        let dlq = self
            .context
            .application_dlq
            .as_ref()
            .filter(|_| !query.accepted.contains(&ExitKind::DlqOverflow))?;
        let (room, setting) = dlq.room(subjects.largest)?;
        let selected = subjects.count.min(request.limit.unwrap_or(u64::MAX));
        // A failure can be larger than the dead letter that it replaces.
        let needed = if setting == "max_bytes" { selected } else { selected.min(request.window.into()) };
        let builder = ExitBuilder::new("stream", &dlq.stream.config.name, query, WORDS);
        let cause = format!(
            "deletes its oldest dead letters when it is full, and has room for {room} of the {needed} that can fail again"
        );
        let exit = builder.refuse(
            FindingCode::TargetDropsHead,
            &cause,
            &format!("raise its {setting}, or replay fewer at a time"),
        );
        let exit = builder.unless_accepted(exit, ExitKind::DlqOverflow);
        (room < needed).then(|| Finding::error(exit.code, format!("{}: {}", exit.cause, exit.remedies())))
    }

    /// An application may give each failure of a message the same id. Returns the exit, and the time for which it is open.
    fn find_duplicate_exit(
        &self,
        query: &ExitQuery,
        subjects: &OutgoingSubjects,
    ) -> Option<(TargetExit, Duration)> {
        let dlq = &self.context.application_dlq.as_ref()?.stream;
        let end = self.duplicate_window_end(subjects)?;
        let until =
            jiff::Timestamp::UNIX_EPOCH.checked_add(Duration::from_secs(end.div_ceil(1_000_000_000))).ok()?;
        let builder = ExitBuilder::new("stream", &dlq.config.name, query, WORDS);
        let cause = format!("drops a second failure with the same Nats-Msg-Id until {until}");
        let exit = builder.refuse(
            FindingCode::FailuresDropped,
            &cause,
            "select older messages, or lower its duplicate_window",
        );
        Some((
            builder.unless_accepted(exit, ExitKind::Rejection),
            Duration::from_nanos(end - self.stream.ts.0),
        ))
    }

    /// In nanoseconds since 1970. `None` if the DLQ has forgotten the ids of all these messages.
    pub fn duplicate_window_end(&self, subjects: &OutgoingSubjects) -> Option<u64> {
        let window = to_limit(self.context.application_dlq.as_ref()?.stream.config.duplicate_window)?;
        let end = subjects.last_with_id?.0.saturating_add(window + ID_EXPIRY_NANOS);
        (end > self.stream.ts.0).then_some(end)
    }

    /// A replay waits for the end of a window of the default length, so only a longer one refuses it.
    pub(super) fn check_dlq_duplicates(
        &self,
        query: &ExitQuery,
        subjects: &OutgoingSubjects,
    ) -> Option<TargetExit> {
        let (exit, remaining) = self.find_duplicate_exit(query, subjects)?;
        let is_too_long = remaining > DUPLICATE_WINDOW + Duration::from_nanos(ID_EXPIRY_NANOS);
        (is_too_long || exit.effect == ExitEffect::Accepted).then_some(exit)
    }

    pub(super) fn check_repeated_ids(
        &self,
        query: &ExitQuery,
        subjects: &OutgoingSubjects,
    ) -> Option<TargetExit> {
        let dlq = self.context.application_dlq.as_ref()?;
        let builder = ExitBuilder::new("stream", &dlq.stream.config.name, query, WORDS);
        if !subjects.ids.has_repeats {
            let cause = format!(
                "keeps only one failure for each Nats-Msg-Id, and only {MAX_KEYS} ids were checked for repeats"
            );
            let exit = builder.warn(FindingCode::FailuresDropped, &cause, "select fewer messages");
            return subjects.ids.is_partial.then_some(exit);
        }
        let cause = "has selected messages with the same Nats-Msg-Id, and keeps only one if they fail again";
        let exit = builder.refuse(
            FindingCode::FailuresDropped,
            cause,
            "replay them separately, each after the first has succeeded",
        );
        Some(builder.unless_accepted(exit, ExitKind::Rejection))
    }

    pub(super) fn duplicate_permit(&self, query: &ExitQuery, subjects: &OutgoingSubjects) -> TargetPermit {
        match self.find_duplicate_exit(query, subjects) {
            Some((exit, _)) if self.check_dlq_duplicates(query, subjects).is_none() => {
                TargetPermit::Blocked(exit.refusal())
            }
            _ => TargetPermit::Allows(u64::MAX),
        }
    }
}
