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
    /// `None` without the ACL DescribeConfigs, or if the broker lacks that request.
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
    /// `None` if it is unknown.
    pub max_message_bytes: Option<u64>,
    /// A setting that can lose records, and that the broker has left out.
    pub unreported: Option<&'static str>,
}

impl TopicSettings {
    /// `None` if the broker reports no setting.
    pub fn from_configs(configs: &BTreeMap<String, String>) -> Option<Self> {
        let policy = configs.get("cleanup.policy").map_or("delete", String::as_str);
        let number = |name: &str| configs.get(name)?.parse::<i64>().ok();
        // A negative number means no limit.
        let to_limit = |number: i64| u64::try_from(number).ok().filter(|_| policy.contains("delete"));
        (!configs.is_empty()).then(|| Self {
            is_compacted: policy.contains("compact"),
            retention: number("retention.ms").and_then(to_limit).map(Duration::from_millis),
            retention_bytes: number("retention.bytes").and_then(to_limit),
            max_message_bytes: number("max.message.bytes").map(i64::unsigned_abs),
            unreported: match configs.contains_key("cleanup.policy") {
                true => number("retention.ms").is_none().then_some("retention.ms"),
                false => Some("cleanup.policy"),
            },
        })
    }
}
