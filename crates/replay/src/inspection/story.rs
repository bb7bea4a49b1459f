//! What has happened to a message: its failures, and who has replayed, edited, set aside or discarded it.
//!
//! No single place has that. [`StoryEvidence`] collects the copies of a message and its audit records, and joins those
//! about the same message. A story has only what its evidence shows.

mod copy;
mod events;
mod evidence;
mod grouping;
mod records;
#[cfg(test)]
mod tests;

use jiff::Timestamp;
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use serde::Serialize;

pub use self::copy::{CopyPlace, CopyTrail, MessageCopy};
pub use self::evidence::{MAX_MATCHES, StoryEvidence};
pub use self::records::RecordedMove;

/// Its strings are unescaped text from messages and users.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MessageStory {
    /// As `NAME=VALUE`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The number of identical messages with this story, which no evidence tells apart.
    pub count: usize,
    /// The last state for which there is evidence.
    pub state: StoryState,
    /// Whether audit records are missing, so that a later move may have changed that state.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_incomplete: bool,
    /// The queues in which it waits.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub queues: Vec<String>,
    /// The oldest first.
    pub events: Vec<StoryEvent>,
    /// Set if it was discarded, and a copy was found.
    #[serde(skip)]
    pub undo: Option<UndoSource>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum StoryState {
    Waiting,
    /// It waits in a retry queue.
    Retrying,
    Replayed,
    SetAside,
    Discarded,
    /// Replayed or discarded.
    Removed,
    /// It was restored, and has left its queue since without a record that was found.
    Restored,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StoryEvent {
    pub kind: StoryEventKind,
    /// `None` if it is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    #[serde(flatten)]
    pub actor: StoryActor,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum StoryEventKind {
    Failed,
    FailedAgain,
    Replayed,
    /// Edited, and then replayed.
    Edited,
    /// Its headers count more replays than were found.
    ReplayedEarlier,
    SetAside,
    /// Set aside, because it was replayed too often.
    Quarantined,
    Discarded,
    /// Replayed or discarded.
    Removed,
    Restored,
    /// It is in a queue again after a move, and nothing records why.
    Reappeared,
    /// Its key has got a newer record that has not failed.
    Superseded,
}

/// Who has moved a message, as far as that is known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StoryActor {
    /// As `namespace/name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approved_by: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub justification: Option<String>,
}

/// The copy from which a discard can be undone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UndoSource {
    /// The discard, as `namespace/name`.
    pub replay: Option<String>,
    pub place: CopyPlace,
    pub fingerprint: Fingerprint,
    pub id: Option<String>,
}

impl UndoSource {
    /// The name of the discard, if an undo in this namespace finds the copy. Earlier versions have kept some originals
    /// in one of the pipeline's `listed` queues of dead letters.
    pub fn replay_in(&self, namespace: &str, listed: &[&str]) -> Option<&str> {
        let is_kept = match &self.place {
            CopyPlace::Originals(queue) => !listed.contains(&queue.as_str()),
            place => *place == CopyPlace::Settled,
        };
        self.replay.as_ref()?.strip_prefix(namespace)?.strip_prefix('/').filter(|_| is_kept)
    }
}

impl MessageStory {
    /// The key, the id, and the count of identical messages.
    pub fn name(&self) -> String {
        let name = match (&self.key, &self.id) {
            (Some(key), Some(id)) => format!("{key} ({id})"),
            (Some(name), None) | (None, Some(name)) => name.clone(),
            (None, None) => "A match without an id".to_owned(),
        };
        if self.count > 1 { format!("{name} (×{})", self.count) } else { name }
    }

    /// Whether a replay that has ended at this time, or still runs, may have moved the message after its last known move.
    pub fn may_continue_in(&self, replay: &str, ended: Option<Timestamp>) -> bool {
        let is_known = self.events.iter().any(|event| event.actor.replay.as_deref() == Some(replay));
        let last = self.events.iter().filter_map(|event| event.time).max();
        !is_known && ended.is_none_or(|ended| last <= Some(ended))
    }

    /// Follows its name.
    pub fn describe_state(&self) -> String {
        let as_last_known = |done| {
            format!("was {done}, but audit records are missing, so what happened afterwards is not known")
        };
        match self.state {
            StoryState::Waiting => format!("waits in {}", self.queues.join(" and ")),
            StoryState::Retrying => {
                format!("is retrying: it waits in {} for its next attempt", self.queues.join(" and "))
            }
            StoryState::Replayed if self.is_incomplete => as_last_known("replayed"),
            StoryState::SetAside if self.is_incomplete => as_last_known("set aside"),
            StoryState::Discarded if self.is_incomplete => as_last_known("discarded"),
            StoryState::Removed if self.is_incomplete => as_last_known("replayed or discarded"),
            StoryState::Replayed => "was replayed, and no later failure was found".to_owned(),
            StoryState::SetAside => "was set aside, but was not found there".to_owned(),
            StoryState::Discarded => "was discarded".to_owned(),
            StoryState::Removed => "was replayed or discarded".to_owned(),
            StoryState::Restored => {
                "was restored, and has left the queue again: no record of that was found".to_owned()
            }
        }
    }

    pub fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let events = self.events.iter_mut().flat_map(|StoryEvent { error, actor, .. }| {
            let StoryActor { replay, requested_by, approved_by, justification } = actor;
            [error, replay, requested_by, approved_by, justification]
        });
        [&mut self.key, &mut self.id].into_iter().chain(events).flatten().chain(&mut self.queues)
    }
}

impl From<KeptOperation> for StoryEventKind {
    fn from(operation: KeptOperation) -> Self {
        match operation {
            KeptOperation::Replay => Self::Replayed,
            KeptOperation::Edit => Self::Edited,
            KeptOperation::Discard => Self::Discarded,
            KeptOperation::SetAside => Self::SetAside,
            KeptOperation::Undo => Self::Restored,
        }
    }
}

impl StoryActor {
    fn of(replay: Option<String>, kept_for: &KeptFor) -> Self {
        Self {
            replay,
            requested_by: kept_for.requested_by.clone(),
            approved_by: kept_for.approved_by.clone(),
            justification: Some(kept_for.justification.clone()).filter(|text| !text.is_empty()),
        }
    }
}

impl StoryEvent {
    /// One line, without the time and the replay's name.
    pub fn describe(&self) -> String {
        let mut text = match self.kind {
            StoryEventKind::Failed => "Failed",
            StoryEventKind::FailedAgain => "Failed again",
            StoryEventKind::Replayed => "Replayed",
            StoryEventKind::Edited => "Edited and replayed",
            StoryEventKind::ReplayedEarlier => "Further replays, of which no record was found",
            StoryEventKind::SetAside => "Set aside",
            StoryEventKind::Quarantined => "Quarantined after too many replays",
            StoryEventKind::Discarded => "Discarded",
            StoryEventKind::Removed => "Replayed or discarded: no audit record was found",
            StoryEventKind::Restored => "Restored",
            StoryEventKind::Reappeared => "Restored, or an identical message has stayed",
            StoryEventKind::Superseded => "Superseded by a newer record with its key",
        }
        .to_owned();
        text.extend(self.actor.requested_by.iter().map(|user| format!(" by {user}")));
        text.extend(self.actor.approved_by.iter().map(|user| format!(", approved by {user}")));
        text.extend(self.error.iter().chain(&self.actor.justification).map(|why| format!(": {why}")));
        text
    }
}
