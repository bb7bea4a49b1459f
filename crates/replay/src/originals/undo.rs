//! Finds the originals that an undo must leave, because their message would then exist twice.
//!
//! A replayed message can fail again, and a later replay or discard can take it. A worker that is killed can keep an
//! original twice, or keep one of a message that never moves. A user can restore a message from an export.

use redrive_dead_letter::message::death::first_queue;
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::header_types::read_integer;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::rewrite::header;

/// A hash that only copies of the same message share.
type MessageLink = u64;

struct UndoCandidate {
    fingerprint: Fingerprint,
    /// When it was kept, in milliseconds since 1970.
    kept: u64,
    /// Matches only a message that the undone replay has published.
    of_return: [Option<MessageLink>; 2],
    /// Matches any message.
    identity: Option<MessageLink>,
    content: MessageLink,
}

pub struct UndoExclusions {
    /// The replay to undo, as `namespace/name`.
    replay: String,
    candidates: Vec<UndoCandidate>,
    returns: HashSet<MessageLink>,
    /// The last time at which each message was a dead letter. It is the maximum for those that still are.
    last_seen: HashMap<MessageLink, u64>,
    /// By content, when each message without a lasting id was restored from a file.
    restores: HashMap<MessageLink, Vec<u64>>,
}

impl UndoExclusions {
    pub fn new(replay: &str) -> Self {
        Self {
            replay: replay.to_owned(),
            candidates: Vec::new(),
            returns: HashSet::new(),
            last_seen: HashMap::new(),
            restores: HashMap::new(),
        }
    }

    /// Adds a message from the queue of originals, whichever replay has kept it.
    pub fn add_original(&mut self, message: &Message) {
        match text(message, header::SET_ASIDE_BY) == Some(&self.replay) {
            true => self.add_candidate(message),
            false => self.add_other(message, kept_time(message)),
        }
    }

    /// Adds an original of the undone replay.
    pub fn add_candidate(&mut self, message: &Message) {
        self.candidates.push(UndoCandidate {
            fingerprint: Fingerprint::of(message),
            kept: kept_time(message),
            of_return: return_links(message),
            identity: identity(message),
            content: content_link(message),
        });
    }

    pub fn add_dead_letter(&mut self, message: &Message) {
        self.add_other(message, u64::MAX);
    }

    /// Adds a record that a ledger hides. Its id is its position, so only its headers can link it to an original.
    pub fn add_settled(&mut self, message: &Message) {
        self.add_other(message, 0);
    }

    fn add_other(&mut self, message: &Message, seen: u64) {
        let was_published = message.properties.header(header::AT).is_some();
        if was_published && text(message, header::REQUEST) == Some(&self.replay) {
            self.returns.extend(return_links(message).into_iter().flatten());
        }
        if let Some(identity) = identity(message) {
            let last = self.last_seen.entry(identity).or_default();
            *last = seen.max(*last);
        } else if message.properties.header(header::RESTORED_FROM).is_some()
            && let Some(time) = message.properties.header(header::RESTORED_AT).and_then(read_integer)
        {
            self.restores.entry(content_link(message)).or_default().push(time);
        }
    }

    pub fn has_candidates(&self) -> bool {
        !self.candidates.is_empty()
    }

    /// The fingerprints of the originals to leave.
    pub fn into_excluded(mut self) -> HashSet<Fingerprint> {
        let mut first_copies = HashMap::new();
        // Each restored message stands for one original, because messages can be identical.
        let mut take_restore = |original: &UndoCandidate| {
            let times = self.restores.get_mut(&original.content)?;
            Some(times.swap_remove(times.iter().position(|time| *time >= original.kept)?))
        };
        let is_excluded = |original: &&UndoCandidate| {
            let has_returned = original.of_return.iter().flatten().any(|link| self.returns.contains(link));
            has_returned
                || take_restore(original).is_some()
                || original.identity.is_some_and(|identity| {
                    let first = *first_copies.entry(identity).or_insert(original.fingerprint);
                    first != original.fingerprint || self.last_seen.get(&identity) > Some(&original.kept)
                })
        };
        self.candidates.iter().filter(is_excluded).map(|original| original.fingerprint).collect()
    }
}

fn text<'a>(message: &'a Message, name: &str) -> Option<&'a str> {
    message.properties.header(name).and_then(HeaderValue::as_text)
}

fn kept_time(message: &Message) -> u64 {
    message.properties.header(header::SET_ASIDE_AT).and_then(read_integer).unwrap_or_default()
}

fn to_link(value: impl Hash) -> MessageLink {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn stable_id(message: &Message) -> Option<&String> {
    let is_stable = message.origin.id_survives_replay() && !message.origin.is_identified_by_send();
    message.properties.message_id.as_ref().filter(|id| is_stable && !id.is_empty())
}

/// `None` without an id: other messages can have the same body.
fn identity(message: &Message) -> Option<MessageLink> {
    stable_id(message).map(|id| to_link((id, first_queue(message), &message.body)))
}

/// An edit changes the content, and a later move the replay id.
fn return_links(message: &Message) -> [Option<MessageLink>; 2] {
    [Some(content_link(message)), text(message, header::ID).map(to_link)]
}

/// A hash of what a message keeps through a replay and a further failure. It includes the work queue, because the
/// subscribers of one message can share a dead-letter queue.
pub fn content_link(message: &Message) -> u64 {
    to_link((
        stable_id(message),
        first_queue(message),
        message.origin.kafka().map(|record| &record.key),
        &message.body,
    ))
}

/// Whether only copies of this message have its [`content_link`].
pub fn has_stable_id(message: &Message) -> bool {
    stable_id(message).is_some()
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::Properties;

    use super::*;

    fn message(id: Option<&str>, headers: &[(&str, &str)]) -> Message {
        let headers = headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).into())).collect();
        let properties =
            Properties { message_id: id.map(str::to_owned), headers: Some(headers), ..Properties::default() };
        Message { properties, body: b"order".to_vec(), ..Message::default() }
    }

    fn original(id: Option<&str>, replay: &str, time: &str) -> Message {
        message(
            id,
            &[(header::SET_ASIDE_BY, replay), (header::SET_ASIDE_AT, time), (header::REQUEST, replay)],
        )
    }

    fn count_excluded(originals: &[Message], dead_letters: &[Message]) -> usize {
        let mut exclusions = UndoExclusions::new("shop/fix");
        originals.iter().for_each(|message| exclusions.add_original(message));
        dead_letters.iter().for_each(|message| exclusions.add_dead_letter(message));
        exclusions.into_excluded().len()
    }

    #[test]
    fn original_stays_if_its_message_has_failed_again() {
        let returned = message(None, &[(header::REQUEST, "shop/fix"), (header::AT, "100")]);
        assert_eq!(count_excluded(&[original(None, "shop/fix", "100")], &[returned]), 1);
        let without_headers = message(Some("m-1"), &[]);
        assert_eq!(count_excluded(&[original(Some("m-1"), "shop/fix", "100")], &[without_headers]), 1);
    }

    #[test]
    fn original_stays_only_for_a_later_original_of_its_message() {
        let with_other =
            |time| [original(Some("m-1"), "shop/fix", "100"), original(Some("m-1"), "shop/other", time)];
        assert_eq!(count_excluded(&with_other("200"), &[]), 1);
        assert_eq!(count_excluded(&with_other("50"), &[]), 0);
    }

    #[test]
    fn original_that_was_kept_twice_returns_once() {
        let twice = ["100", "200"].map(|time| original(Some("m-1"), "shop/fix", time));
        assert_eq!(count_excluded(&twice, &[]), 1);
    }

    #[test]
    fn equal_messages_without_an_id_all_return() {
        let twins = ["100", "200"].map(|time| original(None, "shop/fix", time));
        assert_eq!(count_excluded(&twins, &[message(None, &[])]), 0);
    }

    #[test]
    fn each_later_restore_from_a_file_keeps_one_original_without_an_id() {
        let twins = ["100", "101"].map(|time| original(None, "shop/fix", time));
        let restored = |time| [message(None, &[(header::RESTORED_FROM, "b"), (header::RESTORED_AT, time)])];
        assert_eq!(count_excluded(&twins, &restored("200")), 1);
        assert_eq!(count_excluded(&twins, &restored("50")), 0);
    }
}
