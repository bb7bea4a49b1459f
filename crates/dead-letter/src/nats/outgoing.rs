//! What the checks of a stream must know about the messages of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};

use super::format::AdvisoryKind;
use crate::message::publishing::{MoveRefusal, Purpose, Unmovable, Wire};
use crate::message::repeats::RepeatedKeys;
use crate::message::{HeaderValue, MessageOrigin, Outgoing, Properties, size};
use crate::nats::format::{self, NatsTime, PublishRefusal, replayed_size};

const MAX_SUBJECTS: usize = 1_000;

/// The original subject of a message from NATS, and the bytes of its headers and body.
pub fn subject_and_size(message: &Outgoing) -> Option<(&str, u64)> {
    let subject = message.origin.subject()?;
    Some((subject, replayed_size(&message.origin, &message.properties, message.body.len())? as u64))
}

/// A summary in bounded memory. It stays empty for messages without a subject.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutgoingSubjects {
    /// The first [`MAX_SUBJECTS`] subjects.
    listed: BTreeSet<String>,
    /// A filter that matches all other subjects.
    rest: Option<String>,
    /// The number of messages by a short hash of their subject.
    by_hash: BTreeMap<u16, u64>,
    pub count: u64,
    pub total_bytes: u64,
    pub largest: u64,
    pub longest_subject: usize,
    /// When the newest dead letter with a `Nats-Msg-Id` of its application was stored.
    pub last_with_id: Option<NatsTime>,
    /// Those ids, each with the sequence of its dead letter.
    pub ids: RepeatedKeys,
    /// Whether the consumer has terminated one of them.
    pub has_terminated: bool,
}

impl OutgoingSubjects {
    pub fn add_failure(&mut self, origin: &MessageOrigin, properties: &Properties) {
        let Some(nats) = origin.nats() else { return };
        self.has_terminated |= nats.kind == Some(AdvisoryKind::Terminated);
        let id = properties.header("Nats-Msg-Id").and_then(HeaderValue::as_text);
        if nats.is_of_application_stream() && id.is_some() && id == properties.message_id.as_deref() {
            self.last_with_id = self.last_with_id.max(Some(nats.stored_at));
            self.ids.add(id, nats.sequence);
        }
    }

    /// Returns whether a check of the earlier messages fails to cover this one.
    pub fn add(&mut self, subject: &str, bytes: u64) -> bool {
        let is_larger = bytes > self.largest || subject.len() > self.longest_subject;
        let mut hasher = DefaultHasher::new();
        hasher.write(subject.as_bytes());
        *self.by_hash.entry(hasher.finish() as u16).or_default() += 1;
        self.count += 1;
        self.total_bytes += bytes;
        self.largest = self.largest.max(bytes);
        self.longest_subject = self.longest_subject.max(subject.len());
        self.add_subject(subject) || is_larger
    }

    fn add_subject(&mut self, subject: &str) -> bool {
        if self.listed.contains(subject) {
            return false;
        }
        if self.listed.len() < MAX_SUBJECTS {
            return self.listed.insert(subject.to_owned());
        }
        let widened = widen_filter(self.rest.as_deref().unwrap_or(subject), subject);
        self.rest.replace(widened) != self.rest
    }

    /// An upper bound for the number of messages with one subject.
    pub fn max_per_subject(&self) -> u64 {
        self.by_hash.values().copied().max().unwrap_or_default()
    }

    /// Together, they match every subject.
    pub fn filters(&self) -> impl Iterator<Item = &String> {
        self.listed.iter().chain(&self.rest)
    }
}

/// The narrowest filter that also matches `subject`.
fn widen_filter(filter: &str, subject: &str) -> String {
    let pairs = filter.split('.').zip(subject.split('.'));
    let mut tokens = Vec::from_iter(pairs.map(|(old, new)| if old == new || old == ">" { old } else { "*" }));
    if filter.split('.').count() != subject.split('.').count() {
        tokens.pop();
        tokens.push(">");
    }
    tokens.join(".")
}

pub fn check(message: &Outgoing, purpose: Purpose, wire: Wire) -> Result<(), MoveRefusal> {
    if purpose == Purpose::Quarantine {
        return Ok(());
    }
    let max_bytes = wire.max_body.and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(usize::MAX);
    format::check_replay(&message.origin, &message.properties, message.body.len(), max_bytes).map_err(
        |refusal| match refusal {
            PublishRefusal::TooLarge { bytes, .. } => Unmovable::Body { bytes }.into(),
            PublishRefusal::Subject | PublishRefusal::OtherStream => {
                Unmovable::Headers { bytes: size::without_body(&message.origin, &message.properties) }
                    .because(
                        "their original subject is unknown or invalid: on your own stream, \
                 name its header with --framework-headers",
                    )
            }
            PublishRefusal::Headers => {
                Unmovable::Headers { bytes: size::without_body(&message.origin, &message.properties) }.into()
            }
        },
    )
}

/// The sequences of a DLQ begin at the time of its creation, in microseconds.
pub fn replay_warning(origin: &MessageOrigin) -> Option<&'static str> {
    let nats = origin.nats()?;
    (nats.failed_at.micros() < nats.sequence).then_some(
        "some messages have failed before this queue existed, so an earlier pipeline or another \
         tool may have replayed them: to leave them out, select by time",
    )
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("a.1.c", "a.2.c", "a.*.c")]
    #[case("a.b", "a.b.c", "a.>")]
    #[case("a.b.>", "a.b", "a.>")]
    #[case("a.>", "b.c", "*.>")]
    #[case("a.b", "c", ">")]
    fn widened_filter_matches_old_and_new_subjects(
        #[case] filter: &str,
        #[case] subject: &str,
        #[case] wanted: &str,
    ) {
        assert_eq!(widen_filter(filter, subject), wanted);
    }

    #[test]
    fn only_a_new_subject_or_a_larger_message_needs_another_check() {
        let mut subjects = OutgoingSubjects::default();
        let messages = [("a", 5), ("a", 4), ("b", 4), ("a", 6)];
        assert_eq!(messages.map(|(subject, bytes)| subjects.add(subject, bytes)), [true, false, true, true]);
    }
}
