//! Remedies for an exit that blocks a run.

use super::{ExitKind, ORIGINALS_CHECK, TargetExit};
use crate::replay::setting_names::SettingNames;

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

    /// The flag or field that accepts this loss.
    pub(crate) fn acceptance(self, names: SettingNames) -> Option<String> {
        self.names().map(|(field, flag)| names.accepted_loss(flag, field))
    }
}

impl TargetExit {
    /// The repair, and how to accept the loss instead.
    pub(crate) fn remedies(&self) -> String {
        self.with_acceptance(&self.repair)
    }

    pub(super) fn with_acceptance(&self, advice: &str) -> String {
        match self.kind.acceptance(self.names).filter(|_| self.check != ORIGINALS_CHECK) {
            Some(setting) => format!("{advice}. To accept the loss, use {setting}"),
            None => advice.to_owned(),
        }
    }

    /// Why no message may move through an exit that drops.
    pub(crate) fn refusal(&self) -> String {
        format!("{}: {}", self.cause, self.remedies())
    }
}
