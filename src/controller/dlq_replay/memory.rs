//! Finished replays, remembered in a ConfigMap of the operator's namespace: they outlive their pipelines, which
//! remember them as well.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::jiff::SignedDuration;
use kube::api::PostParams;
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::history::spec_hash;
use super::resolve;
use crate::api::{DlqReplay, Finding, ReplayPlan, RetryPipeline, Severity};
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};

/// The ConfigMap, and its key with one hash after the other, oldest first.
const NAME: &str = "redrive-finished-replays";
const KEY: &str = "hashes";

/// The length of a hash in bytes.
const LENGTH: usize = 8;

/// Hashes that are kept, one for each replay and one for each pipeline: 160 KB.
const MOST: usize = 20_000;

/// Immediate attempts to write a record, before the usual backoff.
const ATTEMPTS: usize = 10;

/// The finding of a replay that may have run where this cluster has no record.
const MAY_HAVE_RUN: &str = "MayHaveRun";

/// A GitOps tool applies old replays within this time after their pipeline.
const APPLIED_TOGETHER: SignedDuration = SignedDuration::from_mins(5);

fn hash(replay: &DlqReplay) -> [u8; LENGTH] {
    let pipeline = &replay.spec.pipeline_ref.name;
    digest(&json!([replay.namespace(), pipeline, replay.name_any(), spec_hash(&replay.spec)]))
}

/// The entry which shows that the replays of the resource with this UID are recorded under this pipeline's name.
fn pipeline_hash(pipeline: &RetryPipeline, uid: &str) -> [u8; LENGTH] {
    digest(&json!([pipeline.namespace(), pipeline.name_any(), uid]))
}

/// JSON delimits its strings, so no two lists give the same bytes.
fn digest(whole: &Value) -> [u8; LENGTH] {
    let mut hash = [0; LENGTH];
    hash.copy_from_slice(&Sha256::digest(whole.to_string())[..LENGTH]);
    hash
}

fn contains(hashes: &[u8], hash: &[u8]) -> bool {
    hashes.chunks_exact(LENGTH).any(|known| known == hash)
}

/// Whether a replay of this name and spec has run for a pipeline of this name.
pub(super) async fn has_run(replay: &DlqReplay, context: &Context) -> Result<bool, WriteError> {
    is_recorded(hash(replay), context).await
}

async fn is_recorded(hash: [u8; LENGTH], context: &Context) -> Result<bool, WriteError> {
    let found = allowed(written(api(context).get_opt(NAME)).await)?.flatten();
    Ok(found.is_some_and(|found| contains(&hashes(&found), &hash)))
}

/// A finding for a replay that came together with a pipeline whose earlier replays this cluster can't know.
pub(super) async fn doubt(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<Option<Finding>, WriteError> {
    let Some(status) = &pipeline.status else { return Ok(None) };
    let times = status.taken_over.as_ref().zip(replay.creation_timestamp());
    if times.is_none_or(|(taken_over, created)| created.0.duration_since(taken_over.0) > APPLIED_TOGETHER) {
        return Ok(None);
    }
    let previous = status.taken_over_from.as_deref().unwrap_or_default();
    let is_known = is_recorded(pipeline_hash(pipeline, previous), context).await?;
    let message = "this replay may have run for the previous owner of the queues, which the pipeline has just taken \
                   over. Replays that are created within five minutes of that need an approval";
    Ok((!is_known).then(|| Finding {
        severity: Severity::Warning,
        check: MAY_HAVE_RUN.to_owned(),
        message: message.to_owned(),
    }))
}

/// The message of that finding, if the plan has it.
pub(super) fn doubt_in(plan: &ReplayPlan) -> Option<&str> {
    plan.findings.iter().find(|finding| finding.check == MAY_HAVE_RUN).map(|finding| finding.message.as_str())
}

/// Remembers a replay that has run, once.
pub(super) async fn remember(replay: &DlqReplay, context: &Context) -> Result<(), WriteError> {
    let pipeline = resolve::pipeline(replay, context).await?;
    let of_pipeline = pipeline.map(|pipeline| pipeline_hash(&pipeline, &pipeline.uid().unwrap_or_default()));
    let (api, hash) = (api(context), hash(replay));
    for _ in 0..ATTEMPTS {
        let Some(found) = allowed(written(api.get_opt(NAME)).await)? else { return Ok(()) };
        let exists = found.is_some();
        let mut next = found.unwrap_or_default();
        let mut hashes = hashes(&next);
        if contains(&hashes, &hash) {
            return Ok(());
        }
        let of_pipeline = of_pipeline.filter(|known| !contains(&hashes, known));
        hashes.extend(of_pipeline.into_iter().chain([hash]).flatten());
        hashes.drain(..hashes.len().saturating_sub(MOST * LENGTH));
        next.metadata.name = Some(NAME.to_owned());
        next.binary_data.get_or_insert_default().insert(KEY.to_owned(), ByteString(hashes));
        // A concurrent write causes a conflict, and another attempt.
        let result = match exists {
            true => written(api.replace(NAME, &PostParams::default(), &next)).await,
            false => written(api.create(&PostParams::default(), &next)).await,
        };
        match allowed(result) {
            Err(WriteError::Conflict | WriteError::Gone) => {}
            other => return other.map(|_| ()),
        }
    }
    Err(WriteError::Conflict)
}

fn api(context: &Context) -> Api<ConfigMap> {
    Api::namespaced(context.client.clone(), &context.replays.namespace)
}

fn hashes(found: &ConfigMap) -> Vec<u8> {
    let data = found.binary_data.as_ref().and_then(|data| data.get(KEY));
    data.map(|bytes| bytes.0.clone()).unwrap_or_default()
}

/// `None` if the operator has no permission, as with the roles of earlier versions. Pipelines keep records as well.
fn allowed<T>(result: Result<T, WriteError>) -> Result<Option<T>, WriteError> {
    match result {
        Err(WriteError::Refused(error)) if matches!(&*error, kube::Error::Api(status) if status.code == 403) =>
        {
            tracing::warn!(%error, "the operator can't record finished replays in the ConfigMap redrive-finished-replays: apply the roles of this version");
            Ok(None)
        }
        result => result.map(Some),
    }
}
