//! The settings of a Kafka client that don't concern its connection. Builds without Kafka have them too.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

pub const MAX_TOPIC_LENGTH: usize = 249;

/// Only the first is required.
/// The lag keeps compaction from removing an entry whose replacement is newer than the start of a read.
pub const LEDGER_CONFIGS: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("min.compaction.lag.ms", "3600000"), ("segment.ms", "86400000")];

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct KafkaOptions {
    /// Hides the dead letters of other groups, and makes this group's lag the depth of a topic that it reads.
    pub consumer_group: Option<String>,
    /// By default the name of the dead-letter topic, followed by `.redrive`.
    pub ledger_topic: Option<String>,
    /// It is never stored, so that a Secret can't name a local file.
    #[serde(skip)]
    pub ledger_file: Option<PathBuf>,
    /// The directory in which commands remember the names of ledger topics. It is never stored either.
    #[serde(skip)]
    pub ledger_names: Option<PathBuf>,
    /// Makes the client show the records that this replay has settled in place of the dead letters, and reopen those that
    /// a run settles. As `namespace/name`.
    #[serde(skip)]
    pub undone_replay: Option<String>,
    /// If it is empty, names and ledgers show which topics have dead letters.
    pub dead_letter_topics: BTreeSet<String>,
}

/// How a process uses the IAM role that a Secret names.
#[derive(Clone, Copy)]
pub enum RoleAccess<'a> {
    /// The operator, its workers and the team console assume the role.
    ExternalId(&'a str),
    /// A command uses the rights of its user instead, whom the role does not trust.
    OwnCredentials,
}
