//! A finding of the preflight checks.

use redrive_topology::finding_code::FindingCode;

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PreflightSeverity {
    /// A note that needs no action.
    Info,
    /// Risky, but the requester's decision.
    Warning,
    /// The run can't start.
    Error,
}

/// What a check found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightFinding {
    /// The severity.
    pub severity: PreflightSeverity,
    /// Which check, such as `TargetDropsHead`.
    pub check: &'static str,
    /// What was found, and what to do.
    pub message: String,
}

impl PreflightFinding {
    pub fn new(severity: PreflightSeverity, code: FindingCode, message: String) -> Self {
        Self { severity, check: code.as_str(), message }
    }

    pub fn error(code: FindingCode, message: String) -> Self {
        Self::new(PreflightSeverity::Error, code, message)
    }

    pub fn warning(code: FindingCode, message: String) -> Self {
        Self::new(PreflightSeverity::Warning, code, message)
    }

    pub fn info(code: FindingCode, message: String) -> Self {
        Self::new(PreflightSeverity::Info, code, message)
    }

    /// Whether the check could not read what it needs.
    pub fn is_inconclusive(&self) -> bool {
        FindingCode::from_name(self.check).is_some_and(FindingCode::is_inconclusive)
    }
}
