//! The streams that Redrive declares for one consumer.
//!
//! A desired configuration starts from the existing one, so an administrator's placement, compression and size limits
//! are kept. No repair lowers a limit of a stream with dead letters or advisories, because the server would delete
//! messages to meet it.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;

use super::names::ConsumerName;
use super::settings::{
    StreamConfig, StreamDiscard, StreamInfo, StreamRetention, StreamSource, StreamStorage,
};

/// The ownership marker, in the metadata of each stream.
pub const OWNER_KEY: &str = "redrive.dev/owner";
pub const QUEUE_KEY: &str = "redrive.dev/queue";
/// Only in the metadata of the DLQ.
pub const REPLAY_SUBJECT_KEY: &str = "redrive.dev/replay-subject";
/// Only in the metadata of the advisory stream.
const KEEP_TERMINATED_KEY: &str = "redrive.dev/keep-terminated";
/// Only in the metadata of the advisory stream, with `keepTerminated: false`.
const NEVER_TERMINATES_KEY: &str = "redrive.dev/never-terminates";
/// The marker of the stream of recent messages.
pub const SHARED_OWNER: &str = "shared";

/// How long the DLQ refuses a second copy of a dead letter that was deleted in the meantime. It is the server's
/// default, unless the server has a lower limit.
pub const DUPLICATE_WINDOW: Duration = Duration::from_secs(120);
/// A repeated advisory is recognised for this number of ledger entries.
pub const LEDGER_ENTRIES: u16 = 2048;
const RECENT_AGE: Duration = Duration::from_secs(3600);
/// The server's minimum. The application's stream has already decided which messages are duplicates.
const RECENT_DUPLICATE_WINDOW: Duration = Duration::from_millis(100);
const UNLIMITED: i64 = -1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamRole {
    Ledger,
    DeadLetters,
    Advisories,
    /// The last hour of the application's messages, for `keepTerminated`. The pipelines of a stream share it, because
    /// the server allows one stream for each subject.
    ///
    /// It is never a mirror, whose acknowledgements delete live messages: those of a work queue, and those of an
    /// interest stream while a starting server has yet to load the other consumers.
    Recent,
}

impl StreamRole {
    /// In the order of creation. A ledger that is newer than its DLQ has therefore lost its totals.
    pub const ALL: [Self; 4] = [Self::Ledger, Self::DeadLetters, Self::Advisories, Self::Recent];

    pub fn stream(self, name: &ConsumerName) -> String {
        match self {
            Self::Ledger => name.own_stream("LEDGER"),
            Self::DeadLetters => name.dead_letter_stream(),
            Self::Advisories => name.advisory_stream(),
            Self::Recent => name.recent_stream(),
        }
    }
}

pub fn stream_names(name: &ConsumerName, keep_terminated: bool) -> Vec<String> {
    let roles = StreamRole::ALL.into_iter().filter(|role| keep_terminated || *role != StreamRole::Recent);
    roles.map(|role| role.stream(name)).collect()
}

pub fn ledger_subject(name: &ConsumerName) -> String {
    name.own_subject("ledger")
}

/// The subject on which collectors add advisories to the advisory stream.
pub fn forwarding_subject(name: &ConsumerName) -> String {
    name.own_subject("advisories")
}

/// The subject to which the source republishes. It omits the consumer, because a stream has only one `republish`.
pub fn republished_subject(name: &ConsumerName, subject: &str) -> String {
    format!("redrive.recent.{}.{subject}", name.stream())
}

pub fn republishes_to_redrive(name: &ConsumerName, source: &StreamConfig) -> bool {
    source.republish.as_ref().is_some_and(|mapping| {
        matches!(mapping.src.as_str(), "" | ">")
            && mapping.dest == republished_subject(name, ">")
            && !mapping.headers_only
    })
}

pub struct DesiredStreams<'a> {
    pub name: &'a ConsumerName,
    pub owner: &'a str,
    pub replay_subject: Option<&'a str>,
    pub source: &'a StreamInfo,
    pub keeps_recent: bool,
    /// Whether the pipeline states that its consumer terminates no messages.
    pub never_terminates: bool,
    /// Other streams that capture advisories of the consumer. The server allows one stream for each subject.
    pub capturing: &'a [StreamInfo],
    /// The existing ledger. The server has chosen its duplicate window, which therefore shows a lower limit.
    pub ledger: Option<&'a StreamInfo>,
}

impl DesiredStreams<'_> {
    pub fn config(&self, role: StreamRole, existing: Option<&StreamConfig>) -> StreamConfig {
        let mut config = existing.cloned().unwrap_or_else(|| self.new_config(role));
        remove_lossy_settings(&mut config);
        config.num_replicas = config.num_replicas.max(self.source.config.num_replicas);
        config.metadata.insert(OWNER_KEY.to_owned(), self.owner.to_owned());
        config.metadata.insert(QUEUE_KEY.to_owned(), self.name.queue());
        let earlier_sources = std::mem::take(&mut config.sources);
        match role {
            StreamRole::Ledger => {
                config.subjects = vec![ledger_subject(self.name)];
                config.discard = StreamDiscard::Old;
                config.max_msgs = LEDGER_ENTRIES.into();
            }
            StreamRole::DeadLetters => {
                config.subjects = self.name.dead_letter_subjects();
                // The server chooses the window of a new stream too.
                if let (Some(_), Some(ledger)) = (existing, self.ledger) {
                    let window = ledger.config.duplicate_window.min(to_nanos(DUPLICATE_WINDOW));
                    config.duplicate_window = config.duplicate_window.max(window);
                }
                match self.replay_subject {
                    Some(subject) => {
                        config.metadata.insert(REPLAY_SUBJECT_KEY.to_owned(), subject.to_owned())
                    }
                    None => config.metadata.remove(REPLAY_SUBJECT_KEY),
                };
            }
            StreamRole::Advisories => self.capture_advisories(&mut config, &earlier_sources),
            StreamRole::Recent => self.capture_recent_messages(&mut config, existing),
        }
        config
    }

    fn new_config(&self, role: StreamRole) -> StreamConfig {
        let mut config = StreamConfig {
            name: role.stream(self.name),
            storage: StreamStorage::File,
            ..StreamConfig::default()
        };
        if let Some(placement) = self.source.config.other.get("placement") {
            config.other.insert("placement".to_owned(), placement.clone());
        }
        // A consumer's copy with a reused id is deleted by its sequence, which a recreated DLQ must not repeat.
        if role == StreamRole::DeadLetters {
            config.other.insert("first_seq".to_owned(), json!(self.source.ts.micros()));
        }
        config
    }

    fn capture_advisories(&self, config: &mut StreamConfig, earlier_sources: &[StreamSource]) {
        for (key, is_set) in
            [(KEEP_TERMINATED_KEY, self.keeps_recent), (NEVER_TERMINATES_KEY, self.never_terminates)]
        {
            if is_set {
                config.metadata.insert(key.to_owned(), "true".to_owned());
            } else {
                config.metadata.remove(key);
            }
        }
        config.subjects = vec![forwarding_subject(self.name)];
        for subject in self.name.advisory_subjects() {
            let Some(other) = self.capturing.iter().find(|other| other.config.captures(&subject)) else {
                config.subjects.push(subject);
                continue;
            };
            let name = other.config.name.clone();
            let earlier =
                earlier_sources.iter().find(|source| source.name == name && source.filter_subject == subject);
            config.sources.push(earlier.cloned().unwrap_or(StreamSource {
                name,
                filter_subject: subject,
                ..StreamSource::default()
            }));
        }
    }

    fn capture_recent_messages(&self, config: &mut StreamConfig, existing: Option<&StreamConfig>) {
        config.discard = StreamDiscard::Old;
        config.max_age = existing.map_or(0, |existing| existing.max_age).max(to_nanos(RECENT_AGE));
        config.metadata.insert(OWNER_KEY.to_owned(), SHARED_OWNER.to_owned());
        config.metadata.remove(QUEUE_KEY);
        config.subjects = vec![republished_subject(self.name, ">")];
        config.duplicate_window = to_nanos(RECENT_DUPLICATE_WINDOW);
        config.allow_msg_ttl |= self.source.config.allow_msg_ttl;
    }
}

fn to_nanos(duration: Duration) -> i64 {
    i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX)
}

fn remove_lossy_settings(config: &mut StreamConfig) {
    config.retention = StreamRetention::Limits;
    config.discard = StreamDiscard::New;
    config.max_age = 0;
    config.max_msgs_per_subject = UNLIMITED;
    config.max_msg_size = UNLIMITED;
    config.discard_new_per_subject = false;
    config.no_ack = false;
    config.allow_rollup_hdrs = false;
    config.subject_transform = None;
}

/// The settings with which a DLQ could drop a copy, or refuse it although it has room.
pub fn lossy_settings(config: &StreamConfig) -> Vec<String> {
    let mut safe = config.clone();
    remove_lossy_settings(&mut safe);
    differing_settings(config, &safe)
}

pub fn differing_settings(existing: &StreamConfig, desired: &StreamConfig) -> Vec<String> {
    let existing = json!(existing);
    let desired = json!(desired);
    let objects = existing.as_object().into_iter().chain(desired.as_object());
    let settings: BTreeSet<&String> = objects.flat_map(|object| object.keys()).collect();
    settings.into_iter().filter(|setting| existing.get(setting) != desired.get(setting)).cloned().collect()
}

/// A harmful setting that the server can't undo.
pub fn immutable_setting(config: &StreamConfig) -> Option<&'static str> {
    let settings = [
        (config.sealed, "sealed"),
        (config.deny_delete, "deny_delete"),
        (config.deny_purge, "deny_purge"),
        (config.retention == StreamRetention::WorkQueue, "workqueue retention"),
        (config.storage == StreamStorage::Memory, "memory storage"),
    ];
    settings.into_iter().find_map(|(is_set, setting)| is_set.then_some(setting))
}

pub fn captures_republished(name: &ConsumerName, recent: &StreamConfig) -> bool {
    recent.captures(&republished_subject(name, ">"))
}

/// Whether the pipeline of this advisory stream needs the stream of recent messages.
pub fn needs_recent(advisories: &StreamInfo) -> bool {
    keeps_terminated(advisories) || advisories.state.messages > 0
}

/// Makes the stream of recent messages take no further ones. Unless it can fill the account, it keeps those that it has.
pub fn disconnect_recent(name: &ConsumerName, recent: &StreamConfig) -> StreamConfig {
    StreamConfig {
        subjects: vec![format!("redrive.disconnected.{}", name.stream())],
        max_age: if recent.max_bytes > 0 { 0 } else { recent.max_age },
        ..recent.clone()
    }
}

/// Whether the pipeline of this advisory stream has `keepTerminated: false`.
pub fn never_terminates(advisories: &StreamInfo) -> bool {
    advisories.config.metadata.contains_key(NEVER_TERMINATES_KEY)
}

/// Whether the pipeline of this advisory stream has `keepTerminated`.
pub fn keeps_terminated(advisories: &StreamInfo) -> bool {
    advisories.config.metadata.contains_key(KEEP_TERMINATED_KEY)
}
