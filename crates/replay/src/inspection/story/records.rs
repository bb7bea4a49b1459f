//! What audit records, replays and ledgers have recorded about a move.

use jiff::Timestamp;
use redrive_dead_letter::message::fingerprint::Fingerprint;

use super::copy::StoryLink;
use super::{StoryActor, StoryEventKind};

/// An audit record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedMove {
    pub kind: StoryEventKind,
    pub time: Timestamp,
    pub actor: StoryActor,
    pub message_id: Option<String>,
    /// Of the copy that has left its queue.
    pub fingerprint: Option<Fingerprint>,
    /// Of the copy that was published.
    pub replay_id: Option<String>,
    /// Of the copy that has left its queue, if a replay had published it.
    pub previous_replay_id: Option<String>,
    /// As `NAME=VALUE`. Few records have it, and the failure before the move.
    pub key: Option<String>,
    pub error_type: Option<String>,
    pub failed: Option<Timestamp>,
}

impl RecordedMove {
    /// The links that prove other evidence to be about this message.
    pub(super) fn proofs(&self) -> impl Iterator<Item = StoryLink> + use<> {
        let replay_ids =
            [&self.replay_id, &self.previous_replay_id].map(|id| id.as_deref().map(StoryLink::of_replay_id));
        self.fingerprint.map(StoryLink::of_fingerprint).into_iter().chain(replay_ids.into_iter().flatten())
    }
}

/// What a replay does to all its messages. It explains a header for which no audit record is found.
#[derive(Debug)]
pub(super) struct KnownReplay {
    /// In milliseconds since 1970. An earlier header is from another replay with this name.
    pub(super) created: u64,
    pub(super) kind: StoryEventKind,
    pub(super) actor: StoryActor,
}

#[derive(Debug)]
pub(super) struct RecordedRestore {
    pub(super) fingerprint: Fingerprint,
    pub(super) time: Timestamp,
    pub(super) actor: StoryActor,
}
