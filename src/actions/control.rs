//! Suspends, resumes and cancels a replay.

use kube::api::Patch;
use serde_json::json;

use super::cluster::Connected;
use super::error::ActionError;
use crate::api::DlqReplay;
use crate::api::annotations::CHANGED_BY;

/// A change to a replay that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplayAction {
    Cancel,
    Suspend,
    Resume,
}

/// Changes the replay, and records the user if the spec changes.
pub(crate) async fn control(
    cluster: &Connected,
    name: &str,
    action: ReplayAction,
) -> Result<DlqReplay, ActionError> {
    let api = cluster.api::<DlqReplay>();
    let replay = api.get(name).await?;
    if replay.status.as_ref().is_some_and(|status| status.summary.is_some()) {
        return Err(ActionError::Conflict(format!(
            "the replay has already ended, {}",
            replay.describe_phase()
        )));
    }
    let (spec, is_change) = match action {
        ReplayAction::Cancel => (json!({"cancel": true}), !replay.spec.cancel),
        ReplayAction::Suspend => (json!({"suspend": true}), !replay.spec.suspend),
        ReplayAction::Resume => (json!({"suspend": false}), replay.spec.suspend),
    };
    let mut metadata = json!({"uid": replay.metadata.uid});
    if is_change {
        let generation = replay.metadata.generation.unwrap_or_default() + 1;
        let uid = replay.metadata.uid.unwrap_or_default();
        metadata["annotations"] =
            json!({CHANGED_BY: format!("{uid}/{generation} {}", cluster.own_name().await?)});
    }
    Ok(api
        .patch(name, &super::patch_parameters(), &Patch::Merge(json!({"metadata": metadata, "spec": spec})))
        .await?)
}
