//! One copy of a message, and what Redrive's headers tell about its past.

use std::hash::{DefaultHasher, Hash, Hasher};

use redrive_dead_letter::broker_rules::{first_failure_millis, record_key};
use redrive_dead_letter::cause::{Cause, UNTYPED_ERROR};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::kept::KeptFor;
use redrive_dead_letter::message::broker::SOURCE_ID;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::header_types::read_integer;
use redrive_dead_letter::message::{Message, truncate};
use redrive_dead_letter::pipeline_queues::OWN_HEADERS;
use redrive_dead_letter::rewrite::{header, replays};
use redrive_dead_letter::secrets::mask_secrets;

/// The longest error, id or name that a story keeps, in characters.
const MAX_TEXT: usize = 400;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyPlace {
    /// It waits in this queue.
    Queue(String),
    /// A move has taken it out of its queue since that was read.
    Moved,
    /// Its log still has it, and the ledger hides it.
    Settled,
    /// The file at this path has it. That proves no move, because an archive is written before its replay.
    Archive(String),
    /// A replay or discard has kept it in this queue.
    Originals(String),
}

#[derive(Clone, Debug)]
pub struct MessageCopy {
    pub place: CopyPlace,
    pub fingerprint: Fingerprint,
    pub id: Option<String>,
    /// As `NAME=VALUE`; `None` if it is hidden or missing.
    pub key: Option<String>,
    pub error: String,
    /// The time of its last failure, in seconds since 1970.
    pub failed: Option<u64>,
    pub trail: CopyTrail,
}

/// A value that only evidence about the same message shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct StoryLink(u64);

/// It has no text from the body, so an index may keep it for any user. Times are in milliseconds since 1970.
#[derive(Clone, Debug, Default)]
pub struct CopyTrail {
    /// Whether a replay or a restore has written it.
    pub(super) was_moved: bool,
    /// Stays the same in all unedited copies.
    pub(super) content: Option<StoryLink>,
    pub(super) replay_id: Option<StoryLink>,
    /// The id of the message from which it was copied, if the copy has got a new one.
    pub(super) source_id: Option<StoryLink>,
    pub(super) replays: u64,
    pub(super) first_failure: Option<u64>,
    pub(super) replayed: Option<HeaderMove>,
    pub(super) set_aside: Option<HeaderMove>,
    pub(super) restored_by: Option<Box<str>>,
    pub(super) restored_for: Option<Box<str>>,
    pub(super) restored_at: Option<u64>,
    /// Set only for a copy among the originals.
    pub(super) kept_for: Option<Box<KeptFor>>,
}

#[derive(Clone, Debug)]
pub(super) struct HeaderMove {
    pub(super) time: u64,
    /// As `namespace/name`.
    pub(super) replay: Box<str>,
}

impl StoryLink {
    fn of(value: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        Self(hasher.finish())
    }

    pub(super) fn of_fingerprint(fingerprint: Fingerprint) -> Self {
        Self(fingerprint.0)
    }

    pub(super) fn of_replay_id(id: &str) -> Self {
        Self::of(("replay", id))
    }

    /// `None` for an empty id, which many messages share.
    pub(super) fn of_message_id(id: &str) -> Option<Self> {
        (!id.is_empty()).then(|| Self::of(("message", id)))
    }
}

impl CopyTrail {
    /// Whether a replay or a restore has written the message. Any other has no trail.
    pub fn exists(message: &Message) -> bool {
        message.properties.iter_headers().any(|(name, _)| name.starts_with(OWN_HEADERS))
    }

    pub fn read(message: &Message) -> Self {
        let properties = &message.properties;
        let text = |name| properties.header(name)?.as_text().map(|text| truncate(text, MAX_TEXT));
        let read_move = |time, replay| {
            Some(HeaderMove { time: read_integer(properties.header(time)?)?, replay: text(replay)?.into() })
        };
        let first_failure = first_failure_millis(message);
        let id = properties.message_id.as_ref().filter(|_| message.origin.id_survives_replay());
        Self {
            was_moved: Self::exists(message),
            content: Some(StoryLink::of((&message.body, record_key(message), id, first_failure))),
            replay_id: text(header::ID).map(StoryLink::of_replay_id),
            source_id: text(SOURCE_ID).and_then(StoryLink::of_message_id),
            replays: replays(message),
            first_failure,
            replayed: read_move(header::AT, header::REQUEST),
            set_aside: read_move(header::SET_ASIDE_AT, header::SET_ASIDE_BY),
            restored_by: text(header::RESTORED_BY).map(Into::into),
            restored_for: text(header::RESTORED_FOR).map(Into::into),
            restored_at: properties.header(header::RESTORED_AT).and_then(read_integer),
            kept_for: None,
        }
    }

    /// The replay that has set it aside or kept it, as `namespace/name`.
    pub fn set_aside_by(&self) -> Option<&str> {
        self.set_aside.as_ref().map(|set_aside| &*set_aside.replay)
    }

    pub fn bytes(&self) -> usize {
        let names = [&self.replayed, &self.set_aside].into_iter().flatten().map(|one| &one.replay);
        size_of::<Self>()
            + names.chain(&self.restored_by).chain(&self.restored_for).map(|text| text.len()).sum::<usize>()
    }
}

impl MessageCopy {
    /// A copy without its key, whose visibility the caller decides.
    pub fn read(
        message: &Message,
        fingerprint: Fingerprint,
        place: CopyPlace,
        context: FailureContext<'_>,
    ) -> Self {
        let cause = Cause::read(message, context);
        let text = context.frameworks.error_message(message).filter(|_| matches!(cause, Cause::Error { .. }));
        let first_line = text.as_deref().and_then(|text| text.lines().next()).map(mask_secrets);
        let error = match first_line {
            Some(line) if cause.summary() == UNTYPED_ERROR => line.into_owned(),
            Some(line) => format!("{}: {line}", cause.summary()),
            None => cause.summary().to_owned(),
        };
        let is_original = matches!(place, CopyPlace::Originals(_));
        let kept_for = is_original.then(|| KeptFor::read(&message.properties)).flatten().map(Box::new);
        Self {
            place,
            fingerprint,
            id: message.properties.message_id.as_deref().map(shorten),
            key: None,
            error: shorten(&error),
            failed: context.frameworks.failure_time(message),
            trail: CopyTrail { kept_for, ..CopyTrail::read(message) },
        }
    }

    /// The links that prove other evidence to be about this message.
    pub(super) fn proofs(&self) -> impl Iterator<Item = StoryLink> + use<> {
        let fingerprint = StoryLink::of_fingerprint(self.fingerprint);
        [Some(fingerprint), self.trail.replay_id, self.trail.source_id].into_iter().flatten()
    }

    /// Its links without the message id, which a publisher may use for several messages.
    pub(super) fn exact_links(&self) -> impl Iterator<Item = StoryLink> + use<> {
        self.proofs().chain(self.trail.content)
    }
}

fn shorten(text: &str) -> String {
    truncate(text, MAX_TEXT).to_owned()
}
