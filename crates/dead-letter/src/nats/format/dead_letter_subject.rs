//! The subjects of the dead-letter stream. The part after `redrive.dlq.STREAM.CONSUMER.` tells the writer, and
//! identifies one message:
//!
//! | subject | writer |
//! |---|---|
//! | `collected.SEQUENCE.NANOSECONDS` | the collector |
//! | `restored.ID` | a restore |
//! | `failed.ID.on.SUBJECT` | the consumer |

use super::names::ConsumerName;
use super::stored::StoredMessage;
use super::subject::{is_literal_subject, may_be_altered};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeadLetterAuthor<'a> {
    /// No other message has its subject.
    Redrive,
    /// The server does not check that `id` is unique.
    Consumer { id: &'a str, subject: &'a str },
    /// The stream's subjects were changed.
    Unknown,
}

impl ConsumerName {
    /// The stream takes no other subjects, so a consumer's copy without an id gets no confirmation.
    pub fn dead_letter_subjects(&self) -> Vec<String> {
        ["collected.*.*", "restored.*", "failed.*.on.>"].map(|end| self.dead_letter_subject(end)).into()
    }

    pub(super) fn collected_subject(&self, original: &StoredMessage) -> String {
        self.dead_letter_subject(&format!("collected.{}.{}", original.sequence, original.time.0))
    }

    pub(super) fn restored_subject(&self, id: u128) -> String {
        self.dead_letter_subject(&format!("restored.{id:032x}"))
    }

    /// The subject in the stream of originals that stands for this subject of the dead-letter stream.
    pub fn to_originals_subject(&self, subject: &str) -> String {
        subject.replacen(&self.own_subject("dlq"), &self.own_subject("originals"), 1)
    }

    /// The inverse of [`Self::to_originals_subject`].
    pub fn to_dead_letter_subject(&self, subject: &str) -> String {
        subject.replacen(&self.own_subject("originals"), &self.own_subject("dlq"), 1)
    }

    pub fn originals_subjects(&self) -> Vec<String> {
        vec![self.to_originals_subject(&self.dead_letter_subject("restored.*"))]
    }

    /// Matches the consumer's copies with this id.
    pub fn own_copy_filter(&self, id: &str) -> Option<String> {
        is_exact(id).then(|| self.dead_letter_subject(&format!("failed.{id}.on.>")))
    }

    pub fn find_author<'a>(&self, subject: &'a str) -> DeadLetterAuthor<'a> {
        let end = subject.strip_prefix(&self.dead_letter_subject("")).unwrap_or_default();
        match Vec::from_iter(end.splitn(4, '.'))[..] {
            ["collected", _, _] | ["restored", _] if is_exact(end) => DeadLetterAuthor::Redrive,
            ["failed", id, "on", subject] => DeadLetterAuthor::Consumer { id, subject },
            _ => DeadLetterAuthor::Unknown,
        }
    }

    fn dead_letter_subject(&self, end: &str) -> String {
        format!("{}.{end}", self.own_subject("dlq"))
    }
}

/// Whether these tokens of a stored subject match only themselves in a filter.
fn is_exact(tokens: &str) -> bool {
    is_literal_subject(tokens) && !may_be_altered(tokens)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("collected.7.1", DeadLetterAuthor::Redrive)]
    #[case("restored.1", DeadLetterAuthor::Redrive)]
    #[case("failed.1.on.a.on.b", DeadLetterAuthor::Consumer { id: "1", subject: "a.on.b" })]
    #[case("collected.*.*", DeadLetterAuthor::Unknown)]
    #[case("restored.>", DeadLetterAuthor::Unknown)]
    #[case("failed.a.b.c", DeadLetterAuthor::Unknown)]
    fn subject_tells_the_author(#[case] end: &str, #[case] author: DeadLetterAuthor<'_>) {
        let name = ConsumerName::new("S", "c").unwrap();
        assert_eq!(name.find_author(&format!("redrive.dlq.S.c.{end}")), author);
    }

    #[test]
    fn id_that_could_match_other_copies_has_no_filter() {
        let name = ConsumerName::new("S", "c").unwrap();
        assert_eq!(["*", ">", "\u{fffd}"].map(|id| name.own_copy_filter(id)), [None, None, None]);
    }
}
