//! Streams and consumers as the JSON API describes them.
//!
//! Durations are in nanoseconds, and a limit that is not positive is no limit. Each field `other` keeps the remaining
//! settings, so that an update resets none.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::subject::subject_matches;
use crate::message::origin::NatsTime;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamInfo {
    pub config: StreamConfig,
    pub state: StreamState,
    #[serde(default)]
    pub created: NatsTime,
    /// The server's time of this answer.
    #[serde(default)]
    pub ts: NatsTime,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StreamConfig {
    pub name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub description: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub subjects: Vec<String>,
    pub retention: StreamRetention,
    pub discard: StreamDiscard,
    pub storage: StreamStorage,
    pub max_msgs: i64,
    pub max_bytes: i64,
    pub max_age: i64,
    pub max_msgs_per_subject: i64,
    pub max_msg_size: i64,
    pub duplicate_window: i64,
    pub num_replicas: u32,
    pub no_ack: bool,
    pub sealed: bool,
    pub deny_delete: bool,
    pub deny_purge: bool,
    pub allow_direct: bool,
    pub allow_rollup_hdrs: bool,
    pub allow_msg_ttl: bool,
    pub allow_msg_counter: bool,
    pub discard_new_per_subject: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mirror: Option<StreamSource>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<StreamSource>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject_transform: Option<SubjectMapping>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub republish: Option<SubjectMapping>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

impl StreamConfig {
    pub fn captures(&self, subject: &str) -> bool {
        self.subjects.iter().any(|filter| subject_matches(filter, subject))
    }

    /// The periodic cleanup of a replicated interest stream takes exhausted messages for acknowledged ones.
    pub fn deletes_exhausted(&self) -> bool {
        self.retention == StreamRetention::Interest && self.num_replicas > 1
    }

    pub fn captures_all(&self, subjects: &[String]) -> bool {
        subjects.iter().all(|subject| self.captures(subject))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StreamRetention {
    #[default]
    Limits,
    Interest,
    WorkQueue,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StreamDiscard {
    #[default]
    Old,
    New,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StreamStorage {
    #[default]
    File,
    Memory,
}

/// A stream that another stream mirrors or sources.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StreamSource {
    pub name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub filter_subject: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub subject_transforms: Vec<SubjectMapping>,
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

/// A subject transform or a rule to republish. Only the rule can have `headers_only`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SubjectMapping {
    pub src: String,
    pub dest: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub headers_only: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StreamState {
    pub messages: u64,
    pub bytes: u64,
    pub first_seq: u64,
    pub last_seq: u64,
    pub consumer_count: u64,
    pub first_ts: NatsTime,
    pub last_ts: NatsTime,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConsumerInfo {
    pub stream_name: String,
    pub name: String,
    pub created: NatsTime,
    /// The server's time of this answer.
    pub ts: NatsTime,
    pub config: ConsumerConfig,
    pub delivered: ConsumerSequences,
    pub ack_floor: ConsumerSequences,
    pub num_ack_pending: u64,
    pub num_redelivered: u64,
    pub num_waiting: u64,
    pub num_pending: u64,
    pub push_bound: bool,
    pub paused: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConsumerSequences {
    pub consumer_seq: u64,
    pub stream_seq: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConsumerConfig {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub durable_name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub filter_subject: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub deliver_subject: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub filter_subjects: Vec<String>,
    pub ack_policy: ConsumerAckPolicy,
    pub ack_wait: i64,
    pub max_deliver: i64,
    pub max_ack_pending: i64,
    pub inactive_threshold: i64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub backoff: Vec<i64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

impl ConsumerConfig {
    /// Empty if it receives all messages of its stream.
    pub fn filters(&self) -> Vec<&str> {
        let all = self.filter_subjects.iter().chain([&self.filter_subject]);
        all.map(String::as_str).filter(|filter| !filter.is_empty()).collect()
    }

    pub fn receives(&self, subject: &str) -> bool {
        let filters = self.filters();
        filters.is_empty() || filters.iter().any(|filter| subject_matches(filter, subject))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsumerAckPolicy {
    #[default]
    None,
    All,
    Explicit,
    #[serde(other)]
    Other,
}
