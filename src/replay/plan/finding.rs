//! A reason against a run, or a note on it.

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PreflightSeverity {
    /// Good to know.
    Info,
    /// Risky, but the requester's decision.
    Warning,
    /// It can't start.
    Error,
}

/// What a check found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightFinding {
    /// How grave it is.
    pub severity: PreflightSeverity,
    /// Which check, such as `TargetDropsHead`.
    pub check: &'static str,
    /// What was found, and what to do.
    pub message: String,
}
