//! What the broker shows of a topic.

use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicLookup {
    Found(TopicFacts),
    Missing,
    /// The user has no ACL on it, so the broker does not report whether it exists.
    Hidden,
}

impl TopicLookup {
    pub fn found(&self) -> Option<&TopicFacts> {
        match self {
            Self::Found(facts) => Some(facts),
            Self::Missing | Self::Hidden => None,
        }
    }

    pub fn settings(&self) -> Option<TopicSettings> {
        self.found()?.settings
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicFacts {
    pub name: String,
    pub id: Option<String>,
    pub partitions: u32,
    /// `None` without the ACL DescribeConfigs.
    pub settings: Option<TopicSettings>,
    /// False only if the broker reports that the ACL is missing.
    pub may_read: bool,
    pub may_write: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicSettings {
    pub is_compacted: bool,
    /// `None` if records don't expire.
    pub retention: Option<Duration>,
    /// The limit of each partition.
    pub retention_bytes: Option<u64>,
    pub max_message_bytes: u64,
}

impl TopicSettings {
    /// `None` if the broker has left out a setting that the checks need.
    pub fn from_configs(configs: &BTreeMap<String, String>) -> Option<Self> {
        let policy = configs.get("cleanup.policy")?;
        let number = |name: &str| configs.get(name)?.parse::<i64>().ok();
        // A negative number means no limit.
        let to_limit = |number: i64| u64::try_from(number).ok().filter(|_| policy.contains("delete"));
        Some(Self {
            is_compacted: policy.contains("compact"),
            retention: to_limit(number("retention.ms")?).map(Duration::from_millis),
            retention_bytes: number("retention.bytes").and_then(to_limit),
            max_message_bytes: number("max.message.bytes")?.unsigned_abs(),
        })
    }
}
