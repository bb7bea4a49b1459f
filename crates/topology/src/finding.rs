//! The result of a check: of a plan, a selection, a queue or a pipeline.

use serde::{Deserialize, Serialize};

use crate::finding_code::FindingCode;

/// How much a finding matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Severity {
    /// A note that needs no action.
    Info,
    /// Risky, but the user's decision.
    Warning,
    /// The operation can't start.
    Error,
}

/// What a check has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub severity: Severity,
    pub code: FindingCode,
    /// What was found, and what to do. It is only output: a fact that a decision needs has a field of its own.
    pub message: String,
}

impl Finding {
    pub fn new(severity: Severity, code: FindingCode, message: impl Into<String>) -> Self {
        Self { severity, code, message: message.into() }
    }

    pub fn error(code: FindingCode, message: impl Into<String>) -> Self {
        Self::new(Severity::Error, code, message)
    }

    pub fn warning(code: FindingCode, message: impl Into<String>) -> Self {
        Self::new(Severity::Warning, code, message)
    }

    pub fn info(code: FindingCode, message: impl Into<String>) -> Self {
        Self::new(Severity::Info, code, message)
    }

    pub fn is_error(&self) -> bool {
        self.severity == Severity::Error
    }

    /// Whether the check has seen something that needs action. A check that could not read its facts has not.
    pub fn is_problem(&self) -> bool {
        self.severity > Severity::Info && !self.code.is_inconclusive()
    }
}
