//! The settings that a pipeline lacks for a job, as one merge patch that the rules of the CRD accept.

use std::fmt;

use kube::ResourceExt;
use serde_json::{Value, json};

use super::{ALL_HEADERS, ReplayPolicy, ReplayPreset, RetryPipeline, RetryPipelineSpec, TargetKind};
use crate::topology::names::shell_word;

/// Something that a job needs from its pipeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PolicyNeed {
    Bodies,
    AllHeaders,
    Headers(Vec<String>),
    Edit,
    /// A queue for originals other than the parking lot, because the edit reads the parking lot.
    OriginalsQueue,
    Target(TargetKind),
    Rate(i32),
}

/// The everyday jobs that a policy can forbid.
const ON_CALL_JOBS: [(&str, &[PolicyNeed]); 6] = [
    ("replay", &[PolicyNeed::Target(TargetKind::WorkQueue)]),
    ("search bodies", &[PolicyNeed::Bodies]),
    ("export whole messages", &[PolicyNeed::Bodies, PolicyNeed::AllHeaders]),
    ("edit", &[PolicyNeed::Edit, PolicyNeed::Bodies, PolicyNeed::Target(TargetKind::WorkQueue)]),
    ("set aside", &[PolicyNeed::Target(TargetKind::ParkingLot)]),
    ("discard", &[PolicyNeed::Target(TargetKind::Discard)]),
];

/// Its text ends with the command, so that a caller can append flags.
#[derive(Debug)]
pub(crate) struct MissingSettings {
    pipeline: String,
    namespace: String,
    /// The merge patch of the whole resource.
    pub(crate) patch: Value,
}

impl RetryPipeline {
    /// The smallest change that meets all needs, or `None` if the pipeline meets them.
    pub(crate) fn missing_settings(&self, needs: &[PolicyNeed]) -> Option<MissingSettings> {
        let spec = spec_patch(&self.spec, needs);
        (!spec.is_null()).then(|| MissingSettings {
            pipeline: self.name_any(),
            namespace: self.namespace().unwrap_or_default(),
            patch: json!({"spec": spec}),
        })
    }

    pub(crate) fn forbidden_on_call_jobs(&self) -> Vec<&'static str> {
        let forbidden = ON_CALL_JOBS.iter().filter(|(_, needs)| self.missing_settings(needs).is_some());
        forbidden.map(|(job, _)| *job).collect()
    }

    /// The change that allows all everyday jobs.
    pub(crate) fn missing_on_call_settings(&self) -> Option<MissingSettings> {
        let mut missing = self.missing_settings(&ON_CALL_JOBS.map(|(_, needs)| needs).concat())?;
        // A written policy can have fields that would override the preset, so its patch keeps the single fields.
        if self.spec.replay_policy.is_none() && self.spec.dead_letter.is_none() {
            missing.patch = Value::Null;
        } else if self.spec.replay_policy.is_none() {
            missing.patch["spec"]["replayPolicy"] = Value::Null;
        }
        missing.patch["spec"]["replayPolicy"]["preset"] = json!(ReplayPreset::OnCall);
        Some(missing)
    }
}

/// Null if nothing is missing.
fn spec_patch(spec: &RetryPipelineSpec, needs: &[PolicyNeed]) -> Value {
    let policy = spec.replay_policy.clone().unwrap_or_default();
    let mut limits = policy.resolved();
    let mut patch = Value::Null;
    let mut set = |field: &str, value: Value| patch["replayPolicy"][field] = value;
    for need in needs {
        match need {
            PolicyNeed::Bodies if !policy.allow_body => set("allowBody", json!(true)),
            PolicyNeed::Edit if !policy.allow_edit => set("allowEdit", json!(true)),
            PolicyNeed::Rate(rate) if *rate > limits.max_rate => set("maxRate", json!(rate)),
            PolicyNeed::Target(kind) if !limits.allowed_targets.contains(kind) => {
                limits.allowed_targets.push(*kind);
                set("allowedTargets", json!(limits.allowed_targets));
            }
            PolicyNeed::OriginalsQueue if policy.originals_queue.is_none() => {
                set("originalsQueue", json!(format!("{}.originals", spec.source.queue.name)));
            }
            _ => {}
        }
    }
    if let Some(headers) = extended_headers(&policy, needs) {
        set("visibleHeaders", json!(headers));
    }
    let needs_parking_lot = needs.contains(&PolicyNeed::Target(TargetKind::ParkingLot))
        || (needs.contains(&PolicyNeed::Edit) && policy.originals_queue.is_none());
    let would_lose_parking_lot =
        needs.contains(&PolicyNeed::OriginalsQueue) && spec.preset_needs_parking_lot();
    if (needs_parking_lot && !spec.has_parking_lot()) || would_lose_parking_lot {
        patch["deadLetter"]["parkingLot"] = json!(true);
    }
    patch
}

/// The new value of `visibleHeaders`, or `None` if the needed headers are shown.
fn extended_headers(policy: &ReplayPolicy, needs: &[PolicyNeed]) -> Option<Vec<String>> {
    let shown = policy.shown_headers()?;
    let needed = needs.iter().flat_map(|need| match need {
        PolicyNeed::AllHeaders => vec![ALL_HEADERS.to_owned()],
        PolicyNeed::Headers(names) => names.iter().filter(|name| !shown.contains(name)).cloned().collect(),
        _ => Vec::new(),
    });
    let mut headers = policy.visible_headers.clone();
    for name in needed {
        if !headers.contains(&name) {
            headers.push(name);
        }
    }
    let fits_schema =
        headers.len() <= 32 && headers.iter().all(|name| (1..=127).contains(&name.chars().count()));
    let headers = if fits_schema { headers } else { vec![ALL_HEADERS.to_owned()] };
    (headers != policy.visible_headers).then_some(headers)
}

impl MissingSettings {
    /// The command, without the flags that choose cluster and namespace.
    pub(crate) fn command(&self) -> String {
        let patch = shell_word(&self.patch.to_string());
        format!("kubectl patch retrypipeline {} --type merge -p {patch}", shell_word(&self.pipeline))
    }

    pub(crate) fn command_in_namespace(&self) -> String {
        format!("{} -n {}", self.command(), shell_word(&self.namespace))
    }

    /// A queue that the patch names, and that the user has to declare.
    pub(crate) fn queue_to_declare(&self) -> Option<&str> {
        self.patch["spec"]["replayPolicy"]["originalsQueue"].as_str()
    }
}

impl fmt::Display for MissingSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(queue) = self.queue_to_declare() {
            write!(f, "Declare the durable queue {queue:?} for the originals. ")?;
        }
        write!(
            f,
            "`redrive check` lists all jobs that the pipeline forbids. This patch adds everything that this job needs: {}",
            self.command_in_namespace()
        )
    }
}

#[cfg(test)]
mod tests;
