//! The settings that a pipeline lacks for a job, as one merge patch that the rules of the CRD accept.

use std::fmt;

use kube::ResourceExt;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::inspection::search::TextSearch;
use redrive_topology::formatting::shell_word;
use serde_json::{Value, json};

use super::{ALL_HEADERS, ReplayPolicy, ReplayPreset, RetryPipeline, RetryPipelineSpec, TargetKind};
use crate::conditions::PipelineCondition;

/// Something that a job needs from its pipeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PolicyNeed {
    Bodies,
    AllHeaders,
    Headers(Vec<String>),
    Edit,
    Target(TargetKind),
    /// A name that `broker.sqs.replayTargets` lacks.
    ListedTarget(String),
    Rate(i32),
    /// A message key, with its probable JSON Pointer.
    Key(String),
}

impl PolicyNeed {
    /// The key for a search of the form `NAME=VALUE`.
    pub fn key_for(search: &TextSearch) -> Option<Self> {
        let name =
            search.text().split_once('=').filter(|(_, value)| !value.trim_matches('=').is_empty())?.0.trim();
        let pointer = format!("/{}", name.trim_start_matches('/'));
        let is_name = name.chars().all(|letter| letter.is_alphanumeric() || "/_-".contains(letter));
        (is_name && KeyLocation::Body(pointer.clone()).validate().is_ok()).then_some(Self::Key(pointer))
    }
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
pub struct MissingSettings {
    pipeline: String,
    namespace: String,
    /// The merge patch of the whole resource.
    pub patch: Value,
    /// Whether the patch allows edits without the approvals of the preset.
    allows_unapproved_edits: bool,
    /// A problem in the pipeline's status that the patch does not solve.
    pub obstacle: Option<String>,
}

impl RetryPipeline {
    /// The smallest change that meets all needs, or `None` if the pipeline meets them.
    pub fn missing_settings(&self, needs: &[PolicyNeed]) -> Option<MissingSettings> {
        let spec = spec_patch(&self.spec, needs);
        (!spec.is_null()).then(|| MissingSettings {
            pipeline: self.name_any(),
            namespace: self.namespace().unwrap_or_default(),
            allows_unapproved_edits: spec["replayPolicy"]["allowEdit"] == true
                && !self.spec.replay_policy.as_ref().is_some_and(ReplayPolicy::edits_need_approval),
            patch: json!({"spec": spec}),
            obstacle: self.reported_obstacle(),
        })
    }

    fn reported_obstacle(&self) -> Option<String> {
        let status = self.status.as_ref()?;
        let ready = status.conditions.iter().find(|one| one.type_ == PipelineCondition::Ready.as_str())?;
        let unusable = self.why_unusable().filter(|_| self.spec.suspend || ready.status == "False");
        unusable
            .into_iter()
            .chain(status.unreadable.clone())
            .reduce(|first, second| format!("{first}; {second}"))
    }

    pub fn forbidden_on_call_jobs(&self) -> Vec<&'static str> {
        let forbidden = ON_CALL_JOBS.into_iter().filter(|(_, needs)| self.missing_settings(needs).is_some());
        forbidden.map(|(job, _)| job).collect()
    }

    /// Leaves out the jobs whose target the broker lacks.
    pub fn allowed_on_call_jobs(&self) -> Vec<&'static str> {
        let is_absent = |need: &PolicyNeed| matches!(need, PolicyNeed::Target(kind) if !self.spec.broker_has_target(*kind));
        let jobs = ON_CALL_JOBS.into_iter().filter(|(_, needs)| !needs.iter().any(is_absent));
        jobs.filter(|(_, needs)| self.missing_settings(needs).is_none()).map(|(job, _)| job).collect()
    }

    /// The change that allows all everyday jobs.
    pub fn missing_on_call_settings(&self) -> Option<MissingSettings> {
        let needs = Vec::from_iter(ON_CALL_JOBS.into_iter().flat_map(|(_, needs)| needs).cloned());
        let mut missing = self.missing_settings(&needs)?;
        // A written policy can have fields that would override the preset, so its patch keeps the single fields.
        if self.spec.replay_policy.is_none() {
            missing.patch["spec"]["replayPolicy"] = Value::Null;
        }
        missing.patch["spec"]["replayPolicy"]["preset"] = json!(ReplayPreset::OnCall);
        missing.allows_unapproved_edits = false;
        Some(missing)
    }
}

/// Leaves out the targets that no setting can add.
fn needs_on_broker(spec: &RetryPipelineSpec, needs: &[PolicyNeed]) -> Vec<PolicyNeed> {
    let mut needs = needs.to_vec();
    needs.retain(|need| !matches!(need, PolicyNeed::Target(kind) if !spec.broker_has_target(*kind)));
    needs
}

/// Null if nothing is missing.
fn spec_patch(spec: &RetryPipelineSpec, needs: &[PolicyNeed]) -> Value {
    let policy = spec.replay_policy.clone().unwrap_or_default();
    let mut limits = policy.resolved();
    limits.allowed_targets.retain(|kind| spec.broker_has_target(*kind));
    let needs = &needs_on_broker(spec, needs);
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
            _ => {}
        }
    }
    if let Some(headers) = extended_headers(&policy, needs) {
        set("visibleHeaders", json!(headers));
    }
    for need in needs {
        if let PolicyNeed::Key(pointer) = need
            && spec.message_key.is_none()
            && !names_default_key(spec, pointer)
        {
            patch["messageKey"]["body"] = json!(pointer);
        }
        if let PolicyNeed::ListedTarget(name) = need
            && let Some(targets) = spec.broker.targets_with(name)
        {
            patch["broker"]["sqs"]["replayTargets"] = json!(targets);
        }
    }
    if needs.contains(&PolicyNeed::Target(TargetKind::ParkingLot)) && !spec.allows_parking_lot() {
        patch["deadLetter"]["parkingLot"] = json!(true);
    }
    patch
}

fn names_default_key(spec: &RetryPipelineSpec, pointer: &str) -> bool {
    let default = KeyLocation::or_default(None, spec.broker.capabilities());
    default.is_some_and(|key| pointer.eq_ignore_ascii_case(&format!("/{}", key.name())))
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
    pub fn command(&self) -> String {
        let patch = shell_word(&self.patch.to_string());
        format!("kubectl patch retrypipeline {} --type merge -p {patch}", shell_word(&self.pipeline))
    }

    pub fn command_in_namespace(&self) -> String {
        format!("{} -n {}", self.command(), shell_word(&self.namespace))
    }

    pub fn approval_note(&self) -> Option<&'static str> {
        self.allows_unapproved_edits.then_some("With this patch, edits need no more approval than other replays; preset OnCall requires one for each edit.")
    }

    /// The text without the obstacle.
    pub fn describe_patch(&self) -> String {
        let key = self.patch["spec"]["messageKey"]["body"].as_str().map(|pointer| {
            format!("The patch assumes that the key is at {pointer} in the body: correct messageKey if it is nested or a header. ")
        });
        format!(
            "{}{}`redrive check` lists all jobs that the pipeline forbids. This patch adds the settings that this job needs: {}",
            key.unwrap_or_default(),
            self.approval_note().map(|note| format!("{note} ")).unwrap_or_default(),
            self.command_in_namespace()
        )
    }
}

impl fmt::Display for MissingSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(obstacle) = &self.obstacle {
            // It can end with a command of its own.
            writeln!(f, "In addition, {obstacle}")?;
        }
        f.write_str(&self.describe_patch())
    }
}

#[cfg(test)]
mod tests;
