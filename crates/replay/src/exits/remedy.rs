//! Remedies for an exit that blocks a run.
//!
//! The target, the selection and the accepted losses of a `DlqReplay` are immutable, so no remedy advises an edit of them.

use super::{ExitKind, TargetExit};
use crate::settings::setting_names::{NamedSetting, SettingNames};

/// For a route that has changed since the plan.
pub const RESTORE_ROUTE: &str = "restore the route, or replace this replay with a new one";

pub(super) fn choose_target(queue: &str, names: SettingNames) -> String {
    match names {
        SettingNames::Fields => format!("replace this replay with one to {queue}"),
        SettingNames::Flags | SettingNames::Form(_) => format!("choose {queue}"),
    }
}

pub fn test_first(names: SettingNames) -> String {
    format!("test it first in a replay with {} 1", names.name(NamedSetting::LIMIT))
}

impl ExitKind {
    /// The values of `spec.acceptLoss` and of `--accept-loss`. `None` for an exit that never blocks a run.
    const fn names(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Rejection => Some(("Rejection", "rejection")),
            Self::Expiry => Some(("Expiry", "expiry")),
            Self::Overflow => Some(("Overflow", "overflow")),
            Self::QueueDeletion => Some(("QueueDeletion", "queue-deletion")),
            Self::DlqOverflow => Some(("DlqOverflow", "dlq-overflow")),
            Self::OtherRoute | Self::AutoAcknowledgement => None,
        }
    }

    /// How to accept this loss, as an imperative.
    pub(crate) fn acceptance(self, names: SettingNames) -> Option<String> {
        let (field, flag) = self.names()?;
        let setting = names.accepted_loss(flag, field);
        Some(match names {
            SettingNames::Fields => format!("replace this replay with one that has {setting}"),
            SettingNames::Flags | SettingNames::Form(_) => format!("use {setting}"),
        })
    }
}

impl TargetExit {
    /// The repair, and how to accept the loss instead.
    pub fn remedies(&self) -> String {
        self.with_acceptance(&self.repair)
    }

    pub(super) fn with_acceptance(&self, advice: &str) -> String {
        match self.kind.acceptance(self.names) {
            // An expired message may be kept as a dead letter.
            Some(how) if self.kind == ExitKind::Expiry => {
                format!("{advice}. To let {} expire, {how}", self.words.messages)
            }
            Some(how) => format!("{advice}. To accept the loss, {how}"),
            None => advice.to_owned(),
        }
    }

    /// Why no message may move through an exit that drops.
    pub fn refusal(&self) -> String {
        format!("{}: {}", self.cause, self.remedies())
    }
}
