//! A finding of the preflight checks.

pub(super) const UNKNOWN_AGE_CHECK: &str = "UnknownAge";
pub(super) const UNMOVABLE_CHECK: &str = "Unmovable";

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
    #[doc(hidden)]
    pub fn error(check: &'static str, message: String) -> Self {
        Self { severity: PreflightSeverity::Error, check, message }
    }

    #[doc(hidden)]
    pub fn warning(check: &'static str, message: String) -> Self {
        Self { severity: PreflightSeverity::Warning, check, message }
    }

    #[doc(hidden)]
    pub fn info(check: &'static str, message: String) -> Self {
        Self { severity: PreflightSeverity::Info, check, message }
    }
}
