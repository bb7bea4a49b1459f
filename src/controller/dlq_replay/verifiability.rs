//! Whether the API server verifies who requests and who approves a replay.
//!
//! The user names in a `DlqReplay` are plain strings. They can be trusted only if the policies of `admission/` are
//! installed, complete and enforced. [`verify`] compares the installed policies with the manifests that this operator
//! was built with.
//!
//! Guarantees: a policy counts only if it matches the same requests under the same conditions, has every rule of the
//! manifest, denies requests that it can't evaluate, and is bound everywhere with `Deny`. Additional rules and reworded
//! messages are accepted. A policy that takes no names from the team console, or has no rule about accounts, counts
//! too, so that the operator can be upgraded before the policies and rolled back after them. The CRD also compares the
//! accounts, and makes them immutable.
//!
//! Limits: a user who may change these policies can weaken and restore them unnoticed, and cluster administrators can
//! bypass them. The policy that fills in the requester is for convenience, and is not checked.

use std::fmt;

use futures::future::try_join_all;
use k8s_openapi::api::admissionregistration::v1::{
    MatchResources, NamedRuleWithOperations, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    Validation, Variable,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::SignedDuration;
use kube::{Api, Client};
use serde::Deserialize;

use crate::kubernetes::refusal::describe;

/// The manifests that users apply.
const MANIFESTS: [&str; 4] = [
    include_str!("../../../admission/replay-identity.yaml"),
    include_str!("../../../admission/replay-after-approval.yaml"),
    include_str!("../../../admission/replay-worker-status.yaml"),
    include_str!("../../../admission/pipeline-floor.yaml"),
];

const RECOVERY_MANIFEST: &str = include_str!("../../../admission/pipeline-recovery.yaml");

/// The only variable that a cluster may set to its own string.
const CLUSTER_FLOOR: &str = "clusterFloor";

/// The variable with the user's name, and its expression in a cluster without the team console.
const CALLER: &str = "caller";
const AUTHENTICATED_USER: &str = "request.userInfo.username";

/// The number of rules about the team console's names. In `replay-identity.yaml`, only rules about accounts follow.
const TEAM_CONSOLE_RULES: usize = 4;

/// The fields by which a rule about accounts is recognised.
const ACCOUNT_FIELDS: [&str; 2] = ["requesterAccount", "approverAccount"];

/// The time that API servers get to put a new policy into effect. They need about one second.
const SETTLING: SignedDuration = SignedDuration::from_secs(5);

/// The installed policy and binding of one name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Installed {
    /// The policy, if there is one.
    pub policy: Option<ValidatingAdmissionPolicy>,
    /// The binding of the same name, if there is one.
    pub binding: Option<ValidatingAdmissionPolicyBinding>,
}

/// Whether approvals are verified.
#[derive(Clone, Debug, PartialEq)]
pub enum Verifiability {
    /// All policies are enforced. Replays that are older than the policies may not have been checked: see
    /// [`Verifiability::was_enforced_at`].
    Verified {
        /// The creation time of the newest policy or binding; `None` if the API server reported no times.
        since: Option<Time>,
    },
    /// At least one policy is not enforced. Never empty.
    Unverified(Vec<PolicyProblem>),
}

/// A policy that is not enforced, with the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyProblem {
    /// The policy's name.
    pub policy: String,
    /// Why the policy is not enforced.
    pub fault: PolicyFault,
}

/// Why a policy is not effective.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PolicyFault {
    /// The policy does not exist.
    PolicyMissing,
    /// The policy has no binding.
    BindingMissing,
    /// The policy allows requests that it can't evaluate.
    FailsOpen,
    /// The policy takes parameters, so it may depend on an object that other users can edit.
    Parameterised,
    /// The policy matches other requests than the manifest.
    MatchesOthers,
    /// The policy's conditions or variables differ from the manifest.
    Rewritten,
    /// A rule is missing; the string is the rule's message.
    RuleMissing(String),
    /// The binding is for another policy.
    BindsAnother,
    /// The binding only warns or audits, and does not deny.
    NotDenying,
    /// The binding leaves out some namespaces, objects or requests.
    Narrowed,
    /// The operator may not read the policy or its binding.
    Unreadable,
}

/// Why the policies can't be checked.
#[derive(Debug, thiserror::Error)]
pub enum VerifiabilityError {
    /// A request to the API server failed. A retry may succeed.
    #[error("can't read the admission policies: {}", describe(.0))]
    Kubernetes(#[source] Box<kube::Error>),
    /// The manifests in this binary can't be read.
    #[error("the admission policies of this version are broken: {0}")]
    Manifest(#[from] serde_yaml::Error),
}

impl Verifiability {
    /// Whether approvals can be trusted.
    pub fn is_verified(&self) -> bool {
        matches!(self, Self::Verified { .. })
    }

    /// Whether the result is unknown, because the caller may not read the policies.
    pub fn is_unreadable(&self) -> bool {
        let Self::Unverified(problems) = self else { return false };
        problems.iter().all(|problem| problem.fault == PolicyFault::Unreadable)
    }

    /// Whether the policies verified a replay that was created at this moment. An older replay may name any
    /// requester.
    pub fn was_enforced_at(&self, created: &Time) -> bool {
        let Self::Verified { since: Some(since) } = self else { return false };
        created.0.duration_since(since.0) >= SETTLING
    }
}

impl fmt::Display for Verifiability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::Unverified(findings) = self else {
            return f.write_str("approvals are checked by the API server");
        };
        let findings: Vec<_> = findings.iter().map(ToString::to_string).collect();
        let advice = if self.is_unreadable() {
            "let the operator read them, with the chart value rbac.readPolicies"
        } else {
            "apply the manifests in admission/ of this version, or set the chart value admission.mode to Deny"
        };
        write!(f, "the approver can't be verified: {}; {advice}", findings.join(", "))
    }
}

impl fmt::Display for PolicyProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.policy;
        match &self.fault {
            PolicyFault::PolicyMissing => write!(f, "the policy {name} is missing"),
            PolicyFault::BindingMissing => write!(f, "the policy {name} has no binding of that name"),
            PolicyFault::FailsOpen => write!(f, "the policy {name} allows requests that it can't evaluate"),
            PolicyFault::Parameterised => write!(f, "the policy {name} takes parameters"),
            PolicyFault::MatchesOthers => write!(f, "the policy {name} matches other requests"),
            PolicyFault::Rewritten => write!(f, "the policy {name} has other conditions or variables"),
            PolicyFault::RuleMissing(message) => write!(f, "the policy {name} lacks the rule \"{message}\""),
            PolicyFault::BindsAnother => write!(f, "the binding {name} is for another policy"),
            PolicyFault::NotDenying => write!(f, "the binding {name} does not deny"),
            PolicyFault::Narrowed => write!(f, "the binding {name} excludes some requests"),
            PolicyFault::Unreadable => {
                write!(f, "the operator may not read the policy {name} or its binding")
            }
        }
    }
}

/// Reads Redrive's admission policies and their bindings, and evaluates them: eight parallel reads by name.
///
/// A policy that the operator may not read counts as not enforced.
///
/// # Errors
///
/// If the API server doesn't answer. The result is then unknown, and the caller can retry.
pub async fn verify(client: &Client) -> Result<Verifiability, VerifiabilityError> {
    verify_against(client, &policies(&MANIFESTS)?).await
}

/// Like [`verify`], for the policy that protects recovery rules. Approvals don't depend on that policy.
pub(super) async fn verify_recovery(client: &Client) -> Result<Verifiability, VerifiabilityError> {
    verify_against(client, &policies(&[RECOVERY_MANIFEST])?).await
}

/// As [`verify`], against other policies than those of this version.
///
/// # Errors
///
/// As [`verify`].
pub async fn verify_against(
    client: &Client,
    wanted: &[ValidatingAdmissionPolicy],
) -> Result<Verifiability, VerifiabilityError> {
    let reads = wanted.iter().map(|wanted| read_installed(client, name_of(wanted)));
    match try_join_all(reads).await {
        Ok(found) => Ok(check_policies(wanted, &found)),
        Err(kube::Error::Api(status)) if status.code == 403 => Ok(unreadable(wanted, &status.message)),
        Err(error) => Err(VerifiabilityError::Kubernetes(Box::new(error))),
    }
}

/// The validating admission policies in these manifests; other kinds are skipped.
///
/// # Errors
///
/// If a manifest isn't YAML, or a policy can't be deserialized.
pub fn policies(manifests: &[&str]) -> Result<Vec<ValidatingAdmissionPolicy>, serde_yaml::Error> {
    let mut policies = Vec::new();
    for document in manifests.iter().flat_map(|text| serde_yaml::Deserializer::from_str(text)) {
        let document = serde_yaml::Value::deserialize(document)?;
        if document["kind"] == "ValidatingAdmissionPolicy" {
            policies.push(serde_yaml::from_value(document)?);
        }
    }
    Ok(policies)
}

/// Compares the wanted policies with the installed ones, pairwise in the same order.
pub fn check_policies(wanted: &[ValidatingAdmissionPolicy], found: &[Installed]) -> Verifiability {
    let nothing = Installed::default();
    let found: Vec<_> = found.iter().chain(std::iter::repeat(&nothing)).take(wanted.len()).collect();
    let findings: Vec<PolicyProblem> = wanted
        .iter()
        .zip(&found)
        .flat_map(|(wanted, found)| {
            let faults = policy_faults(wanted, found).into_iter().chain(binding_faults(wanted, found));
            faults.map(|fault| PolicyProblem { policy: name_of(wanted).to_owned(), fault })
        })
        .collect();
    if findings.is_empty() {
        Verifiability::Verified { since: found.iter().filter_map(|found| created(found)).max() }
    } else {
        Verifiability::Unverified(findings)
    }
}

fn name_of(wanted: &ValidatingAdmissionPolicy) -> &str {
    wanted.metadata.name.as_deref().unwrap_or_default()
}

async fn read_installed(client: &Client, name: &str) -> Result<Installed, kube::Error> {
    let policies: Api<ValidatingAdmissionPolicy> = Api::all(client.clone());
    let bindings: Api<ValidatingAdmissionPolicyBinding> = Api::all(client.clone());
    let (policy, binding) = futures::try_join!(policies.get_opt(name), bindings.get_opt(name))?;
    Ok(Installed { policy, binding })
}

fn unreadable(wanted: &[ValidatingAdmissionPolicy], refusal: &str) -> Verifiability {
    tracing::warn!(refusal, "the admission policies can't be read");
    let finding =
        |wanted| PolicyProblem { policy: name_of(wanted).to_owned(), fault: PolicyFault::Unreadable };
    Verifiability::Unverified(wanted.iter().map(finding).collect())
}

fn created(found: &Installed) -> Option<Time> {
    let policy = found.policy.as_ref().and_then(|policy| policy.metadata.creation_timestamp.clone());
    let binding = found.binding.as_ref().and_then(|binding| binding.metadata.creation_timestamp.clone());
    policy.max(binding)
}

fn policy_faults(wanted: &ValidatingAdmissionPolicy, found: &Installed) -> Vec<PolicyFault> {
    let Some(found) = &found.policy else { return vec![PolicyFault::PolicyMissing] };
    let (Some(wanted), Some(found)) = (&wanted.spec, &found.spec) else {
        return vec![PolicyFault::PolicyMissing];
    };
    let mut faults = Vec::new();
    // Fail is the server's default.
    if found.failure_policy.as_deref().is_some_and(|policy| policy != "Fail") {
        faults.push(PolicyFault::FailsOpen);
    }
    if found.param_kind.is_some() {
        faults.push(PolicyFault::Parameterised);
    }
    if explicit(wanted.match_constraints.as_ref()) != explicit(found.match_constraints.as_ref()) {
        faults.push(PolicyFault::MatchesOthers);
    }
    let wanted_conditions = wanted.match_conditions.as_deref().unwrap_or_default();
    let found_conditions = found.match_conditions.as_deref().unwrap_or_default();
    let wanted_variables = wanted.variables.as_deref().unwrap_or_default();
    let found_variables = found.variables.as_deref().unwrap_or_default();
    if wanted_conditions != found_conditions || !same_variables(wanted_variables, found_variables) {
        faults.push(PolicyFault::Rewritten);
    }
    let rules = found.validations.as_deref().unwrap_or_default();
    // Messages may differ, and further rules are allowed.
    let is_installed = |wanted: &Validation| rules.iter().any(|rule| rule.expression == wanted.expression);
    let (account_rules, mut required): (Vec<_>, Vec<_>) =
        wanted.validations.iter().flatten().partition(|rule| is_about_accounts(rule));
    if wanted_variables.iter().zip(found_variables).any(omits_team_console) {
        required.truncate(required.len().saturating_sub(TEAM_CONSOLE_RULES));
    }
    if account_rules.iter().any(|rule| is_installed(rule)) {
        required.extend(account_rules);
    }
    let lacking = required.into_iter().filter(|rule| !is_installed(rule));
    faults.extend(lacking.map(|rule| PolicyFault::RuleMissing(rule.message.clone().unwrap_or_default())));
    faults
}

fn is_about_accounts(rule: &Validation) -> bool {
    ACCOUNT_FIELDS.iter().any(|field| rule.expression.contains(field))
}

fn binding_faults(wanted: &ValidatingAdmissionPolicy, found: &Installed) -> Vec<PolicyFault> {
    if found.policy.is_none() {
        // `PolicyMissing` is already reported.
        return Vec::new();
    }
    let Some(found) = found.binding.as_ref().and_then(|binding| binding.spec.as_ref()) else {
        return vec![PolicyFault::BindingMissing];
    };
    let mut faults = Vec::new();
    if found.policy_name.as_deref() != Some(name_of(wanted)) {
        faults.push(PolicyFault::BindsAnother);
    }
    if !found.validation_actions.iter().flatten().any(|action| action == "Deny") {
        faults.push(PolicyFault::NotDenying);
    }
    if explicit(found.match_resources.as_ref()) != explicit(None) {
        faults.push(PolicyFault::Narrowed);
    }
    if found.param_ref.is_some() {
        faults.push(PolicyFault::Parameterised);
    }
    faults
}

/// Fills in the API server's defaults, so that an explicit default equals an omitted one.
fn explicit(constraints: Option<&MatchResources>) -> MatchResources {
    let mut constraints = constraints.cloned().unwrap_or_default();
    constraints.match_policy.get_or_insert_with(|| "Equivalent".to_owned());
    constraints.namespace_selector.get_or_insert_default();
    constraints.object_selector.get_or_insert_default();
    explicit_rules(constraints.resource_rules.get_or_insert_default());
    explicit_rules(constraints.exclude_resource_rules.get_or_insert_default());
    constraints
}

fn explicit_rules(rules: &mut [NamedRuleWithOperations]) {
    for rule in rules {
        rule.scope.get_or_insert_with(|| "*".to_owned());
    }
}

/// Whether the variables match the manifest, apart from the cluster's floor and the team console.
fn same_variables(wanted: &[Variable], found: &[Variable]) -> bool {
    wanted.len() == found.len()
        && wanted.iter().zip(found).all(|(wanted, found)| {
            wanted == found
                || omits_team_console((wanted, found))
                || wanted.name == CLUSTER_FLOOR && found.name == CLUSTER_FLOOR && is_text(found)
        })
}

fn omits_team_console((wanted, found): (&Variable, &Variable)) -> bool {
    wanted != found && wanted.name == CALLER && found.name == CALLER && found.expression == AUTHENTICATED_USER
}

/// Whether the expression is a single string literal, and so can't compute another value.
fn is_text(variable: &Variable) -> bool {
    let text = variable.expression.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
    text.is_some_and(|text| !text.contains(['\'', '\\']))
}

#[cfg(test)]
mod tests;
