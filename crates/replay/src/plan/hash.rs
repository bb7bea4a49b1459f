//! The hash that an approval refers to.
//!
//! It covers what the approver approves: the immutable specification, pace and guard with every default filled in, the
//! queues that the target reaches, and which checks found something. [`with_messages`] adds the planned messages.

use std::fmt::Write as _;

use redrive_topology::finding::{Finding, Severity};
use sha2::{Digest, Sha256};

use crate::settings::{RunCanary, RunGuard, RunPace, RunRamp};

/// The hash: 64 hexadecimal digits. `spec` is the immutable specification in one fixed form,
/// and `routes` are in any order.
#[must_use]
pub fn hash(spec: &str, pace: &RunPace, guard: &RunGuard, routes: &[String], findings: &[Finding]) -> String {
    let mut routes: Vec<&str> = routes.iter().map(String::as_str).collect();
    routes.sort_unstable();
    let mut checks: Vec<(&str, &str)> =
        findings.iter().map(|finding| (finding.code.as_str(), severity(finding.severity))).collect();
    checks.sort_unstable();
    checks.dedup();
    // JSON delimits its lists and strings, so no two plans give the same bytes.
    let covered = serde_json::json!(["redrive plan 1", spec, pace_of(pace), guard_of(guard), routes, checks]);
    let mut text = String::with_capacity(64);
    for byte in Sha256::digest(covered.to_string()) {
        // Writing to a string never fails.
        let _ = write!(text, "{byte:02x}");
    }
    text
}

/// Extends a hash by the digest of an exact plan, or by the cut-off of another plan.
pub fn with_messages(hash: &str, messages: &str) -> String {
    format!("{:x}", Sha256::digest(format!("{hash} {messages}")))
}

fn severity(severity: Severity) -> &'static str {
    match severity {
        Severity::Info => "info",
        Severity::Warning => "warning",
        Severity::Error => "error",
    }
}

/// Destructures without `..`, so that a new field can't be forgotten here.
fn pace_of(pace: &RunPace) -> serde_json::Value {
    let RunPace { per_second, batch, pause, ramp, window } = pace;
    let ramp = ramp.as_ref().map(|RunRamp { from, every, factor }| (from, millis(*every), factor));
    serde_json::json!([per_second, batch, millis(*pause), ramp, window])
}

fn guard_of(guard: &RunGuard) -> serde_json::Value {
    let RunGuard {
        stop_on_return_percent,
        sample,
        min_returns,
        canary: RunCanary { messages, after, tries },
        pause_above_target_depth,
        require_consumers,
        max_unroutable,
        // A user can always end a wait for results. The rate and the limits on failures still apply.
        wait_for_returns: _,
    } = guard;
    serde_json::json!([
        stop_on_return_percent,
        sample,
        min_returns,
        messages,
        millis(*after),
        tries,
        pause_above_target_depth,
        require_consumers,
        max_unroutable,
    ])
}

fn millis(span: std::time::Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
