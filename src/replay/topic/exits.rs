//! The ways in which a topic refuses or loses the records of a replay or a restore.

use super::facts::{TopicFacts, TopicLookup, TopicSettings};
use crate::replay::exits::{
    ExitEffect, ExitKind, ExitQuery, MIN_RETENTION, TargetExit, TargetExits, TargetPermit, TargetUse,
    describe_time,
};
use crate::replay::plan::preflight::SETTINGS_UNKNOWN_CHECK;

pub(crate) fn list_topic_exits(name: &str, topic: &TopicLookup, query: &ExitQuery) -> Vec<TargetExit> {
    let builder = TopicExitBuilder { name, query };
    let grant_write = "grant the ACL Write on that topic";
    let exit = match topic {
        TopicLookup::Missing => {
            builder.refuse("TargetMissing", "does not exist", "create it, or name another topic")
        }
        TopicLookup::Hidden => {
            builder.refuse("TargetForbidden", "does not exist, or the user has no ACL on it", grant_write)
        }
        TopicLookup::Found(TopicFacts { may_write: false, .. }) => {
            builder.refuse("TargetForbidden", "takes no records from this user", grant_write)
        }
        TopicLookup::Found(TopicFacts { settings: Some(settings), .. }) => return builder.list(*settings),
        TopicLookup::Found(_) => TargetExit {
            effect: ExitEffect::Unverified,
            ..builder.refuse(
                SETTINGS_UNKNOWN_CHECK,
                "has unknown settings, and if it is compacted, an old record replaces the newer value of its key",
                "grant the ACL DescribeConfigs on that topic, which Write does not include",
            )
        },
    };
    vec![exit]
}

/// A topic is never full, so only an exit that drops records limits a run.
pub(crate) fn to_permit(exits: &TargetExits) -> TargetPermit {
    exits.dropping().map_or(TargetPermit::Allows(u64::MAX), |exit| TargetPermit::Unsafe(exit.refusal()))
}

/// Why a topic may lose the originals of a replay. Continues its name.
pub(crate) fn originals_problem(topic: &TopicLookup) -> Option<&'static str> {
    let facts = match topic {
        TopicLookup::Found(facts) if facts.may_write => facts,
        TopicLookup::Missing => return Some("does not exist: create it"),
        _ => return Some("takes no records from this user: grant the ACL Write on it"),
    };
    let Some(settings) = facts.settings else {
        return Some("has unknown settings: grant the ACL DescribeConfigs on it");
    };
    if settings.is_compacted {
        return Some("is compacted: set its cleanup.policy to delete");
    }
    let expires_soon = settings.retention.is_some_and(|retention| retention < MIN_RETENTION);
    (expires_soon || settings.retention_bytes.is_some()).then_some(
        "may delete them soon: set its retention.bytes to -1, and its retention.ms to at least an hour",
    )
}

struct TopicExitBuilder<'a> {
    name: &'a str,
    query: &'a ExitQuery,
}

impl TopicExitBuilder<'_> {
    fn list(&self, settings: TopicSettings) -> Vec<TargetExit> {
        let mut exits = Vec::new();
        if settings.is_compacted {
            exits.push(self.refuse(
                "TargetCompacted",
                "is compacted, so an old record would replace the newer value of its key",
                "use a topic that is not compacted, such as a retry topic",
            ));
        }
        if let Some(retention) = settings.retention.filter(|retention| *retention < MIN_RETENTION) {
            let cause = format!("deletes records after {}, even unread ones", describe_time(retention));
            let exit = self.refuse("TargetExpires", &cause, "raise its retention.ms to at least an hour");
            exits.push(self.unless_accepted(exit, ExitKind::Expiry));
        }
        if let Some(bytes) = settings.retention_bytes {
            let cause = format!(
                "deletes its oldest records when a partition exceeds {bytes} bytes, even unread ones"
            );
            let exit = self.refuse("TargetDropsHead", &cause, "set its retention.bytes to -1");
            exits.push(match self.query.target_use {
                TargetUse::Storage => self.unless_accepted(exit, ExitKind::Overflow),
                // The oldest records of a work topic are usually consumed.
                TargetUse::Consumption => TargetExit {
                    kind: ExitKind::Overflow,
                    effect: ExitEffect::Unverified,
                    repair: "keep the rate below that of its consumers".to_owned(),
                    ..exit
                },
            });
        }
        exits
    }

    /// An exit that no setting of the run can accept. `cause` continues the topic's name.
    fn refuse(&self, check: &'static str, cause: &str, repair: &str) -> TargetExit {
        TargetExit {
            kind: ExitKind::OtherRoute,
            queue: self.name.to_owned(),
            effect: ExitEffect::Drops,
            check,
            cause: format!("the topic {:?} {cause}", self.name),
            repair: repair.to_owned(),
            names: self.query.names,
        }
    }

    fn unless_accepted(&self, exit: TargetExit, kind: ExitKind) -> TargetExit {
        let effect = if self.query.accepted.contains(&kind) { ExitEffect::Accepted } else { exit.effect };
        TargetExit { kind, effect, ..exit }
    }
}
