//! The exits of a target that is one object, without routes to follow.

use std::time::Duration;

use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding_code::FindingCode;

use super::{ExitEffect, ExitKind, ExitQuery, MIN_RETENTION, TargetExit, describe_time};

/// Each `cause` continues the `label`.
pub struct ExitBuilder<'a> {
    pub query: &'a ExitQuery,
    name: &'a str,
    label: String,
    words: BrokerWords,
}

impl<'a> ExitBuilder<'a> {
    /// `noun` is the broker's word for the object.
    pub fn new(noun: &str, name: &'a str, query: &'a ExitQuery, words: BrokerWords) -> Self {
        Self { query, name, words, label: format!("the {noun} {name:?}") }
    }

    /// An exit that no accepted loss permits.
    pub fn refuse(&self, code: FindingCode, cause: &str, repair: &str) -> TargetExit {
        TargetExit {
            kind: ExitKind::OtherRoute,
            queue: self.name.to_owned(),
            effect: ExitEffect::Drops,
            code,
            cause: format!("{} {cause}", self.label),
            repair: repair.to_owned(),
            names: self.query.names,
            words: self.words,
        }
    }

    pub fn warn(&self, code: FindingCode, cause: &str, repair: &str) -> TargetExit {
        TargetExit { effect: ExitEffect::Unverified, ..self.refuse(code, cause, repair) }
    }

    pub fn unless_accepted(&self, exit: TargetExit, kind: ExitKind) -> TargetExit {
        let effect = if self.query.accepted.contains(&kind) { ExitEffect::Accepted } else { exit.effect };
        TargetExit { kind, effect, ..exit }
    }

    /// `setting` is the broker's name for the retention.
    pub fn check_retention(
        &self,
        retention: Duration,
        failure_time: Option<Duration>,
        setting: &str,
    ) -> Option<TargetExit> {
        let (detail, needed) = match failure_time.filter(|time| *time >= retention) {
            Some(time) if time < MIN_RETENTION => {
                ("before a failing one is a dead letter", "to at least an hour".to_owned())
            }
            Some(time) => ("before a failing one is a dead letter", format!("above {}", describe_time(time))),
            None if retention < MIN_RETENTION => ("even unread ones", "to at least an hour".to_owned()),
            None => return None,
        };
        let cause = format!("deletes {} after {}, {detail}", self.words.messages, describe_time(retention));
        let exit = self.refuse(FindingCode::TargetExpires, &cause, &format!("raise its {setting} {needed}"));
        Some(self.unless_accepted(exit, ExitKind::Expiry))
    }
}
