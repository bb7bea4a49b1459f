//! Which settings and readers of a topic make a replay unsafe.
//!
//! A topic keeps its records after they are read, and each consumer group gets all of them. A fact that the user may
//! not read is reported as unknown, with the ACL that shows it.

mod copies;
mod dead_letters;
mod durability;
mod exits;
mod facts;
mod first_copy;
mod groups;
mod target;
#[cfg(test)]
mod tests;

pub use redrive_dead_letter::topic_names::{
    find_binder_topic, find_retry_topics, is_dead_letter_name, topic_routes,
};

pub use self::copies::{CopyId, MovedCopies};
pub use self::dead_letters::{
    FAILURE_HEADERS_ROOM, check_dead_letter_topic, check_own_group, missing_topic_finding,
    unknown_expiry_finding, unreadable_topic_finding,
};
pub use self::durability::{MIN_IN_SYNC_CONFIG, TopicDurability, list_durability_requests};
pub use self::exits::{list_topic_exits, originals_problem};
pub use self::facts::{TopicFacts, TopicLookup, TopicSettings};
pub use self::first_copy::{FirstCopy, FirstCopyStep, GroupTerm};
pub use self::groups::{GroupPosition, PartitionPosition, ReadingGroup, ReadingGroups, SharePosition};
pub use self::target::{TargetRequest, TopicTarget};

/// Follows the name of a dead-letter topic in the default name of its ledger.
pub const LEDGER_SUFFIX: &str = ".redrive";
