//! The custom resource definitions as files.

use super::audit_record_set::AuditRecordSet;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::CustomResourceExt;

use super::cause_notes::CauseNoteSet;
use super::replay_history::ReplayHistory;
use super::{DlqReplay, RetryPipeline};

/// The first line of each generated file.
const HEADER: &str =
    "# Generated from the types in crates/resources/src: UPDATE_CRDS=1 cargo test --test fast crds::\n";

/// The definitions of all kinds.
pub fn all() -> Vec<CustomResourceDefinition> {
    required().into_iter().chain([AuditRecordSet::crd(), CauseNoteSet::crd()]).collect()
}

/// The definitions that the operator needs.
pub fn required() -> Vec<CustomResourceDefinition> {
    vec![DlqReplay::crd(), ReplayHistory::crd(), RetryPipeline::crd()]
}

/// Renders one file per kind: its name, such as `redrive.dev_retrypipelines.yaml`, and its YAML.
///
/// The same input gives the same bytes.
pub fn render() -> Result<Vec<(String, String)>, serde_yaml::Error> {
    let mut files = all().iter().map(render_one).collect::<Result<Vec<_>, _>>()?;
    files.sort();
    Ok(files)
}

fn render_one(crd: &CustomResourceDefinition) -> Result<(String, String), serde_yaml::Error> {
    let file = format!("{}_{}.yaml", crd.spec.group, crd.spec.names.plural);
    Ok((file, format!("{HEADER}{}", serde_yaml::to_string(crd)?)))
}
