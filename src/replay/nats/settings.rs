//! Streams and consumers as the JSON API describes them.
//!
//! Durations are in nanoseconds, and a limit that is not positive is no limit. Each field `other` keeps the remaining
//! settings, so that an update resets none.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::subject::subject_matches;
use super::time::NatsTime;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StreamInfo {
    pub(crate) config: StreamConfig,
    pub(crate) state: StreamState,
    #[serde(default)]
    pub(crate) created: NatsTime,
    /// The server's time of this answer.
    #[serde(default)]
    pub(crate) ts: NatsTime,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StreamConfig {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) description: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) subjects: Vec<String>,
    pub(crate) retention: StreamRetention,
    pub(crate) discard: StreamDiscard,
    pub(crate) storage: StreamStorage,
    pub(crate) max_msgs: i64,
    pub(crate) max_bytes: i64,
    pub(crate) max_age: i64,
    pub(crate) max_msgs_per_subject: i64,
    pub(crate) max_msg_size: i64,
    pub(crate) duplicate_window: i64,
    pub(crate) num_replicas: u32,
    pub(crate) no_ack: bool,
    pub(crate) sealed: bool,
    pub(crate) deny_delete: bool,
    pub(crate) deny_purge: bool,
    pub(crate) allow_direct: bool,
    pub(crate) allow_rollup_hdrs: bool,
    pub(crate) allow_msg_ttl: bool,
    pub(crate) allow_msg_counter: bool,
    pub(crate) discard_new_per_subject: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) mirror: Option<StreamSource>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) sources: Vec<StreamSource>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) subject_transform: Option<SubjectMapping>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) republish: Option<SubjectMapping>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    pub(crate) other: Map<String, Value>,
}

impl StreamConfig {
    pub(crate) fn captures(&self, subject: &str) -> bool {
        self.subjects.iter().any(|filter| subject_matches(filter, subject))
    }

    /// The periodic cleanup of a replicated interest stream takes exhausted messages for acknowledged ones.
    pub(crate) fn deletes_exhausted(&self) -> bool {
        self.retention == StreamRetention::Interest && self.num_replicas > 1
    }

    pub(crate) fn captures_all(&self, subjects: &[String]) -> bool {
        subjects.iter().all(|subject| self.captures(subject))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StreamRetention {
    #[default]
    Limits,
    Interest,
    WorkQueue,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StreamDiscard {
    #[default]
    Old,
    New,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StreamStorage {
    #[default]
    File,
    Memory,
}

/// A stream that another stream mirrors or sources.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StreamSource {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) filter_subject: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) subject_transforms: Vec<SubjectMapping>,
    #[serde(flatten)]
    pub(crate) other: Map<String, Value>,
}

/// A subject transform or a rule to republish. Only the rule can have `headers_only`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SubjectMapping {
    pub(crate) src: String,
    pub(crate) dest: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) headers_only: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StreamState {
    pub(crate) messages: u64,
    pub(crate) bytes: u64,
    pub(crate) first_seq: u64,
    pub(crate) last_seq: u64,
    pub(crate) consumer_count: u64,
    pub(crate) first_ts: NatsTime,
    pub(crate) last_ts: NatsTime,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ConsumerInfo {
    pub(crate) stream_name: String,
    pub(crate) name: String,
    pub(crate) created: NatsTime,
    /// The server's time of this answer.
    pub(crate) ts: NatsTime,
    pub(crate) config: ConsumerConfig,
    pub(crate) delivered: ConsumerSequences,
    pub(crate) ack_floor: ConsumerSequences,
    pub(crate) num_ack_pending: u64,
    pub(crate) num_redelivered: u64,
    pub(crate) num_waiting: u64,
    pub(crate) num_pending: u64,
    pub(crate) push_bound: bool,
    pub(crate) paused: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ConsumerSequences {
    pub(crate) consumer_seq: u64,
    pub(crate) stream_seq: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ConsumerConfig {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) durable_name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) filter_subject: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) deliver_subject: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) filter_subjects: Vec<String>,
    pub(crate) ack_policy: ConsumerAckPolicy,
    pub(crate) ack_wait: i64,
    pub(crate) max_deliver: i64,
    pub(crate) max_ack_pending: i64,
    pub(crate) inactive_threshold: i64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) backoff: Vec<i64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    pub(crate) other: Map<String, Value>,
}

impl ConsumerConfig {
    /// Empty if it receives all messages of its stream.
    pub(crate) fn filters(&self) -> Vec<&str> {
        let all = self.filter_subjects.iter().chain([&self.filter_subject]);
        all.map(String::as_str).filter(|filter| !filter.is_empty()).collect()
    }

    pub(crate) fn receives(&self, subject: &str) -> bool {
        let filters = self.filters();
        filters.is_empty() || filters.iter().any(|filter| subject_matches(filter, subject))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ConsumerAckPolicy {
    #[default]
    None,
    All,
    Explicit,
    #[serde(other)]
    Other,
}
