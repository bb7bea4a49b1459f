//! The result of checking one part of an installation.

use std::fmt::Display;

use k8s_openapi::api::apps::v1::Deployment;
use kube::ResourceExt as _;
use redrive_topology::finding::{Finding, Severity};
use serde::Serialize;

use super::write_finding;
use crate::cli::CommandOutcome;
use crate::cli::commands::replay::text::clean;

/// One part of the installation.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct CheckedPart {
    part: String,
    state: PartState,
    message: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) enum PartState {
    Works,
    Problem,
    /// The part is optional, or the caller may not read it.
    NotChecked,
    /// The part works, with a limit that may be deliberate.
    Note,
}

impl CheckedPart {
    pub(super) fn new(part: &str, state: PartState, message: impl Display) -> Self {
        Self { part: part.to_owned(), state, message: message.to_string() }
    }

    pub(super) fn of_finding(part: &str, finding: &Finding) -> Self {
        let state = match finding.severity {
            _ if finding.code.is_inconclusive() => PartState::NotChecked,
            Severity::Info => PartState::Note,
            Severity::Warning | Severity::Error => PartState::Problem,
        };
        Self::new(part, state, &finding.message)
    }

    pub(super) fn of(part: &str, result: Result<String, impl Display>) -> Self {
        match result {
            Ok(message) => Self::new(part, PartState::Works, message),
            Err(message) => Self::new(part, PartState::Problem, message),
        }
    }
}

/// No pod of a Deployment is ready.
#[derive(Debug, thiserror::Error)]
#[error("{counts}: kubectl -n {namespace} describe pods -l {selector}")]
pub(super) struct NoReadyPod {
    counts: String,
    namespace: String,
    selector: &'static str,
}

/// Describes how many pods of the Deployment are ready.
pub(super) fn ready_pods(deployment: &Deployment, selector: &'static str) -> Result<String, NoReadyPod> {
    let namespace = deployment.namespace().unwrap_or_default();
    let name = deployment.name_any();
    let ready = deployment.status.as_ref().and_then(|status| status.ready_replicas).unwrap_or(0);
    let wanted = deployment.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(1);
    let counts = format!("{namespace}/{name}: {ready} of {wanted} pods are ready");
    match ready {
        0 => Err(NoReadyPod { counts, namespace, selector }),
        _ => Ok(counts),
    }
}

pub(super) fn text(parts: &[CheckedPart]) -> String {
    let mut out = String::new();
    for CheckedPart { part, state, message } in parts {
        let state = match state {
            PartState::Works => "ok",
            PartState::Problem => "problem",
            PartState::NotChecked => "-",
            PartState::Note => "note",
        };
        write_finding(&mut out, &format!("{state:<8} "), &clean(&format!("{part}: {message}")));
    }
    out
}

pub(super) fn outcome(parts: &[CheckedPart]) -> CommandOutcome {
    match parts.iter().any(|part| part.state == PartState::Problem) {
        true => CommandOutcome::Changes,
        false => CommandOutcome::Success,
    }
}
