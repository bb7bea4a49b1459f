//! Creates a replay in the name of the user.

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::PostParams;
use kube::core::Status;
use redrive_resources::{DlqReplay, DlqReplaySpec, InvalidRun, RetryPipeline, Selection};
use serde_json::json;

use crate::actions::access::cluster::Connected;
use crate::actions::access::missing::explain_pipeline;
use crate::actions::error::ActionError;

/// The longest name of a DlqReplay.
const MAX_NAME: usize = 63;

/// The maximum number of replays of one pipeline that can get a generated name within the same second.
const MAX_NAME_ATTEMPTS: u32 = 9;

/// Creates the replay. If a generated name is already taken, a number is appended.
pub(crate) async fn create(
    cluster: &Connected,
    mut replay: DlqReplay,
    is_generated: bool,
) -> Result<DlqReplay, ActionError> {
    // A replay of a missing pipeline would wait a minute before it fails. The user may have no right to read pipelines.
    match cluster.api::<RetryPipeline>().get(&replay.spec.pipeline_ref.name).await {
        Ok(pipeline) => replay
            .spec
            .derive_discard_rate(Some(pipeline.spec.replay_policy.unwrap_or_default().resolved().max_rate)),
        Err(missing) if matches!(&missing, kube::Error::Api(status) if status.code == 404) => {
            return Err(explain_pipeline(cluster, &replay.spec.pipeline_ref.name, missing).await);
        }
        Err(error) => tracing::debug!(%error, "the pipeline can't be read"),
    }
    // Required if no admission policy sets it. A policy sets the same name.
    replay.spec.requested_by = Some(cluster.own_name().await?);
    let api = cluster.api::<DlqReplay>();
    let name = replay.name_any();
    // The API server drops fields that its CRD lacks, and the replay would then select more messages, or lose its
    // requester's account.
    let mut dry_run = replay.spec.select.is_some() || replay.spec.requester_account.is_some();
    let mut attempt = 1;
    loop {
        match api.create(&PostParams { dry_run, ..PostParams::default() }, &replay).await {
            Err(kube::Error::Api(status))
                if is_generated && status.is_already_exists() && attempt < MAX_NAME_ATTEMPTS =>
            {
                attempt += 1;
                replay.metadata.name = Some(format!("{name}-{attempt}"));
            }
            // An older CRD drops `to.edited`, and its validation then finds no target.
            Err(kube::Error::Api(status)) if replay.spec.edit().is_some() && rejects_target(&status) => {
                return Err(ActionError::Invalid(
                    "the cluster's CRDs have no spec.to.edited: upgrade Redrive first".to_owned(),
                ));
            }
            Ok(stored) if dry_run => {
                require_account(&replay.spec, &stored.spec)?;
                require_selectors(replay.spec.select.as_ref(), &stored.spec.select.unwrap_or_default())?;
                dry_run = false;
            }
            result => return Ok(result?),
        }
    }
}

/// Whether the API server rejects `spec.to` itself, whose only rule requires exactly one member.
fn rejects_target(status: &Status) -> bool {
    let mut causes = status.details.iter().flat_map(|details| &details.causes);
    causes.any(|cause| cause.field == "spec.to")
}

/// Why the replay can't run as requested. Returns `None` if the replay is valid, if the user may not read the pipeline,
/// or if the pipeline has no status yet.
pub(crate) async fn why_invalid(cluster: &Connected, replay: &DlqReplay) -> Option<InvalidRun> {
    let pipeline = cluster.api::<RetryPipeline>().get(&replay.spec.pipeline_ref.name).await.ok()?;
    let is_current = pipeline.status.as_ref()?.observed_generation == pipeline.metadata.generation;
    replay
        .to_uncapped_settings(&pipeline)
        .err()
        .filter(|error| is_current && matches!(error, InvalidRun::Replay(_) | InvalidRun::Forbidden { .. }))
}

/// Fails if the API server has dropped the requester's account.
fn require_account(sent: &DlqReplaySpec, stored: &DlqReplaySpec) -> Result<(), ActionError> {
    if sent.requester_account == stored.requester_account {
        return Ok(());
    }
    let why = "the cluster's CRDs have no spec.requesterAccount: upgrade Redrive first";
    Err(ActionError::Invalid(why.to_owned()))
}

/// Fails if the API server has dropped a field of the selection.
fn require_selectors(sent: Option<&Selection>, stored: &Selection) -> Result<(), ActionError> {
    let sent = json!(sent);
    let kept = json!(stored);
    let mut fields = sent.as_object().into_iter().flat_map(|fields| fields.keys());
    match fields.find(|field| kept.get(field).is_none()) {
        Some(field) => Err(ActionError::Invalid(format!(
            "the cluster's CRDs have no select.{field}: upgrade Redrive first"
        ))),
        None => Ok(()),
    }
}

/// The pipeline's name and the time in seconds: `orders-20261129-220000`.
pub(crate) fn generated_name(pipeline: &str, now: Timestamp) -> String {
    let when = now.strftime("%Y%m%d-%H%M%S").to_string();
    let room = MAX_NAME - when.len() - 1 - "-9".len();
    let short: String = pipeline.chars().take(room).collect();
    format!("{}-{when}", short.trim_end_matches(['-', '.']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selector_that_older_crds_drop_is_refused() {
        let stored = Selection { limit: Some(1), ..Selection::default() };
        let sent = Selection { fingerprints: vec!["bcdfghjklmnpqrst".to_owned()], ..stored.clone() };
        assert_eq!(require_selectors(Some(&sent), &sent), Ok(()));
        let error = require_selectors(Some(&sent), &stored).unwrap_err().to_string();
        assert_eq!(error, "the cluster's CRDs have no select.fingerprints: upgrade Redrive first");
    }

    #[test]
    fn account_that_older_crds_drop_is_refused() {
        let stored = DlqReplaySpec::default();
        let sent = DlqReplaySpec { requester_account: Some(Default::default()), ..stored.clone() };
        assert_eq!(require_account(&sent, &sent), Ok(()));
        assert!(require_account(&sent, &stored).unwrap_err().to_string().contains("upgrade Redrive"));
    }

    #[test]
    fn generated_name_contains_the_pipeline_and_the_time() {
        let now: Timestamp = "2026-11-29T22:00:05Z".parse().unwrap();
        assert_eq!(generated_name("orders", now), "orders-20261129-220005");
        let long = generated_name(&format!("{}.b", "a".repeat(44)), now);
        assert_eq!(long, format!("{}-20261129-220005", "a".repeat(44)));
        assert!(generated_name(&"a".repeat(63), now).len() <= MAX_NAME);
    }

    #[test]
    fn rejected_target_is_recognized_by_its_field() {
        let invalid = |field: &str| -> Status {
            let cause = json!({"reason": "FieldValueInvalid", "message": "any", "field": field});
            serde_json::from_value(json!({"code": 422, "details": {"causes": [cause]}})).unwrap()
        };
        assert!(rejects_target(&invalid("spec.to")));
        assert!(!rejects_target(&invalid("spec.to.edited")));
        assert!(!rejects_target(&invalid("spec.from")));
    }
}
