//! The ways in which a topic refuses or loses the records of a replay or a restore.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_topology::finding_code::FindingCode;

use super::facts::{TopicFacts, TopicLookup, TopicSettings};
use crate::exits::{ExitBuilder, ExitKind, ExitQuery, MIN_RETENTION, TargetExit, TargetUse};

pub fn list_topic_exits(name: &str, topic: &TopicLookup, query: &ExitQuery) -> Vec<TargetExit> {
    let builder = ExitBuilder::new("topic", name, query, Capabilities::KAFKA.words);
    let grant_write = "grant the ACL Write on that topic";
    let exit = match topic {
        TopicLookup::Missing => {
            builder.refuse(FindingCode::TargetMissing, "does not exist", "create it, or name another topic")
        }
        TopicLookup::Hidden => builder.refuse(
            FindingCode::TargetForbidden,
            "does not exist, or the user has no ACL on it",
            grant_write,
        ),
        TopicLookup::Found(TopicFacts { may_write: false, .. }) => {
            builder.refuse(FindingCode::TargetForbidden, "is not writable by this user", grant_write)
        }
        TopicLookup::Found(TopicFacts { settings: Some(settings), .. }) => {
            return check_settings(&builder, *settings);
        }
        TopicLookup::Found(_) => builder.warn(
            FindingCode::TargetSettingsUnknown,
            "has unknown settings, and if it is compacted, an old record replaces the newer value of its key",
            "grant the ACL DescribeConfigs on that topic, which Write does not include",
        ),
    };
    vec![exit]
}

/// Why a topic may lose the originals of a replay. Continues its name.
pub fn originals_problem(topic: &TopicLookup) -> Option<&'static str> {
    let facts = match topic {
        TopicLookup::Found(facts) if facts.may_write => facts,
        TopicLookup::Missing => return Some("does not exist: create it"),
        _ => return Some("is not writable by this user: grant the ACL Write on it"),
    };
    let Some(settings) = facts.settings else {
        return Some("has unknown settings: grant the ACL DescribeConfigs on it");
    };
    if settings.unreported.is_some() {
        return Some(
            "has a cleanup.policy or retention.ms that the broker does not report: ask your provider",
        );
    }
    if settings.is_compacted {
        return Some("is compacted: set its cleanup.policy to delete");
    }
    let expires_soon = settings.retention.is_some_and(|retention| retention < MIN_RETENTION);
    (expires_soon || settings.retention_bytes.is_some()).then_some(
        "may delete them soon: set its retention.bytes to -1, and its retention.ms to at least an hour",
    )
}

fn check_settings(builder: &ExitBuilder<'_>, settings: TopicSettings) -> Vec<TargetExit> {
    let mut exits = Vec::new();
    if let Some(setting) = settings.unreported {
        let cause = format!("does not report its {setting}");
        exits.push(builder.warn(
            FindingCode::TargetSettingsUnknown,
            &cause,
            "check it with your provider's tools",
        ));
    }
    if settings.is_compacted && !builder.query.allows_compaction {
        let exit = builder.refuse(
            FindingCode::TargetCompacted,
            "is compacted, so an old record would replace the newer value of its key",
            "use a topic that is not compacted, such as a retry topic",
        );
        // One override must not accept two risks.
        let has_other_overflow =
            builder.query.target_use == TargetUse::Storage && settings.retention_bytes.is_some();
        exits.push(if has_other_overflow { exit } else { builder.unless_accepted(exit, ExitKind::Overflow) });
    }
    if let Some(retention) = settings.retention {
        exits.extend(builder.check_retention(retention, None, "retention.ms"));
    }
    if let Some(bytes) = settings.retention_bytes {
        let cause =
            format!("deletes its oldest records when a partition exceeds {bytes} bytes, even unread ones");
        exits.push(match builder.query.target_use {
            TargetUse::Storage => {
                let exit =
                    builder.refuse(FindingCode::TargetDropsHead, &cause, "set its retention.bytes to -1");
                builder.unless_accepted(exit, ExitKind::Overflow)
            }
            // The oldest records of a work topic are usually consumed.
            TargetUse::Consumption => TargetExit {
                kind: ExitKind::Overflow,
                ..builder.warn(
                    FindingCode::TargetDropsHead,
                    &cause,
                    "keep the rate below that of its consumers",
                )
            },
        });
    }
    exits
}
