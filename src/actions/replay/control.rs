//! Suspends, resumes and cancels a replay, and rejects a request.

use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{ListParams, Patch};
use redrive_resources::annotations::{CHANGED_BY, TEST_NOW};
use redrive_resources::{DlqReplay, RetryPipeline};
use serde_json::{Value, json};

use crate::actions::access::cluster::Connected;
use crate::actions::access::missing::explain_pipeline;
use crate::actions::error::ActionError;

/// The maximum length of `spec.cancelReason`.
pub(crate) const MAX_REASON: usize = 512;

/// A change to a replay that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplayAction {
    Cancel,
    Suspend,
    /// Ends a suspension, and sends the test messages if the replay guard has paused the replay.
    Resume,
}

impl ReplayAction {
    /// Whether the action makes this replay send its test messages.
    pub(crate) fn starts_test(self, replay: &DlqReplay) -> bool {
        self == Self::Resume
            && !replay.spec.cancel
            && replay.progress().is_some_and(|progress| progress.next_test.is_some())
    }
}

/// The replay with this name, or else the only open replay of the pipeline with this name.
pub(crate) async fn find_replay(cluster: &Connected, name: &str) -> Result<DlqReplay, ActionError> {
    let api = cluster.api::<DlqReplay>();
    let missing = match api.get(name).await {
        Err(kube::Error::Api(status)) if status.code == 404 => kube::Error::Api(status),
        found => return Ok(found?),
    };
    let mut replays = api.list(&ListParams::default()).await?.items;
    replays.retain(|replay| replay.spec.pipeline_ref.name == name);
    let Some(last) = replays.iter().max_by_key(|replay| replay.creation_timestamp()).map(DlqReplay::name_any)
    else {
        return Err(match cluster.api::<RetryPipeline>().get(name).await {
            Ok(_) => ActionError::NotFound(format!("the pipeline {name} has no replay")),
            Err(_) => explain_pipeline(cluster, name, missing).await,
        });
    };
    replays.retain(|replay| replay.summary().is_none() && replay.metadata.deletion_timestamp.is_none());
    match &replays[..] {
        [only] => Ok(only.clone()),
        [] => Err(ActionError::NotFound(format!(
            "all replays of the pipeline {name} have ended; the last one is {last}"
        ))),
        several => {
            let lines = several.iter().map(|one| format!("\n  {}  {}", one.name_any(), one.describe_phase()));
            let lines: String = lines.collect();
            Err(ActionError::Conflict(format!(
                "the pipeline {name} has several open replays: name one of them{lines}"
            )))
        }
    }
}

/// Changes the replay, and records the user if the spec changes.
pub(crate) async fn control(
    cluster: &Connected,
    name: &str,
    action: ReplayAction,
) -> Result<DlqReplay, ActionError> {
    change(cluster, &cluster.api().get(name).await?, action).await
}

/// Like [`control`], for a replay that the caller has read.
pub(crate) async fn change(
    cluster: &Connected,
    replay: &DlqReplay,
    action: ReplayAction,
) -> Result<DlqReplay, ActionError> {
    let (spec, is_change) = match action {
        ReplayAction::Cancel => (json!({"cancel": true}), !replay.spec.cancel),
        ReplayAction::Suspend => (json!({"suspend": true}), !replay.spec.suspend),
        ReplayAction::Resume => (json!({"suspend": false}), replay.spec.suspend),
    };
    let mut metadata = to_metadata(cluster, replay, is_change).await?;
    if action.starts_test(replay) {
        metadata["annotations"][TEST_NOW] = Timestamp::now().to_string().into();
    }
    patch(cluster, replay, &metadata, &spec).await
}

/// Cancels a request that has neither an approval nor a start, with the reason that its requester sees.
pub(crate) async fn reject(
    cluster: &Connected,
    replay: &DlqReplay,
    reason: &str,
) -> Result<DlqReplay, ActionError> {
    let reason = reason.trim();
    if !(1..=MAX_REASON).contains(&reason.chars().count()) {
        return Err(ActionError::Invalid(format!(
            "write the reason for the rejection, in 1 to {MAX_REASON} characters"
        )));
    }
    let metadata = to_metadata(cluster, replay, true).await?;
    let noun = replay.spec.operation().noun();
    if replay.spec.cancel {
        return Err(ActionError::Conflict(format!("the {noun} is already cancelled")));
    }
    if replay.spec.approval.is_some() || replay.admission().is_some() {
        return Err(ActionError::Conflict(format!(
            "the {noun} is approved or has started: cancel it instead"
        )));
    }
    patch(cluster, replay, &metadata, &json!({"cancel": true, "cancelReason": reason})).await
}

/// The metadata of a patch, which names the user if the spec changes. Fails for a replay that has ended.
async fn to_metadata(cluster: &Connected, replay: &DlqReplay, is_change: bool) -> Result<Value, ActionError> {
    if replay.summary().is_some() {
        let noun = replay.spec.operation().noun();
        let phase = replay.describe_phase();
        return Err(ActionError::Conflict(format!("the {noun} has already ended, {phase}")));
    }
    let mut metadata = json!({"uid": replay.metadata.uid});
    if is_change {
        let generation = replay.metadata.generation.unwrap_or_default() + 1;
        let uid = replay.uid().unwrap_or_default();
        metadata["annotations"] =
            json!({CHANGED_BY: format!("{uid}/{generation} {}", cluster.own_name().await?)});
    }
    Ok(metadata)
}

async fn patch(
    cluster: &Connected,
    replay: &DlqReplay,
    metadata: &Value,
    spec: &Value,
) -> Result<DlqReplay, ActionError> {
    let patch = Patch::Merge(json!({"metadata": metadata, "spec": spec}));
    Ok(cluster.api().patch(&replay.name_any(), &crate::actions::patch_parameters(), &patch).await?)
}
