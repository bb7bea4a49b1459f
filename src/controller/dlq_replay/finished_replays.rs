//! Finished replays, recorded in a ConfigMap in the operator's namespace. A pipeline's status records them too, but is
//! lost when the pipeline is deleted.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::PostParams;
use kube::{Api, ResourceExt};
use redrive_resources::{DlqReplay, RetryPipeline};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::status_records::spec_hash;
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};

/// The ConfigMap, and its key for the concatenated hashes, oldest first.
const NAME: &str = "redrive-finished-replays";
const KEY: &str = "hashes";

/// The length of a hash in bytes.
const LENGTH: usize = 8;

/// The maximum number of hashes, one for each replay and one for each pipeline: 160 KB.
const MAX_HASHES: usize = 20_000;

/// Immediate attempts to write a record, before the usual backoff.
const ATTEMPTS: usize = 10;

/// The time after a pipeline within which a GitOps tool is expected to apply its old replays.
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
fn digest(values: &Value) -> [u8; LENGTH] {
    let mut hash = [0; LENGTH];
    hash.copy_from_slice(&Sha256::digest(values.to_string())[..LENGTH]);
    hash
}

/// The hashes in the ConfigMap.
#[derive(Clone, Debug, Default)]
pub(super) struct FinishedReplays(Vec<u8>);

impl FinishedReplays {
    pub(super) async fn read(context: &Context) -> Result<Self, WriteError> {
        let found = allowed(written(api(context).get_opt(NAME)).await)?.flatten();
        Ok(found.as_ref().map(Self::of).unwrap_or_default())
    }

    fn of(config_map: &ConfigMap) -> Self {
        let data = config_map.binary_data.as_ref().and_then(|data| data.get(KEY));
        Self(data.map(|bytes| bytes.0.clone()).unwrap_or_default())
    }

    fn contains(&self, hash: [u8; LENGTH]) -> bool {
        self.0.chunks_exact(LENGTH).any(|known| known == hash)
    }

    /// Whether a replay of this name and spec has run for a pipeline of this name.
    pub(super) fn has_run(&self, replay: &DlqReplay) -> bool {
        self.contains(hash(replay))
    }

    /// Adds a replay and its pipeline, and drops the oldest hashes.
    pub(super) fn add(&mut self, replay: &DlqReplay, pipeline: Option<&RetryPipeline>) {
        let of_pipeline =
            pipeline.map(|pipeline| pipeline_hash(pipeline, &pipeline.uid().unwrap_or_default()));
        let of_pipeline = of_pipeline.filter(|hash| !self.contains(*hash));
        self.append(of_pipeline.into_iter().chain([hash(replay)]));
    }

    /// Adds a pipeline that has run no replay, unless it has inherited an unknown history.
    pub(super) fn add_unused(&mut self, pipeline: &RetryPipeline) {
        if self.unknown_takeover(pipeline).is_none() {
            self.append([pipeline_hash(pipeline, &pipeline.uid().unwrap_or_default())]);
        }
    }

    fn append(&mut self, hashes: impl IntoIterator<Item = [u8; LENGTH]>) {
        self.0.extend(hashes.into_iter().flatten());
        self.0.drain(..self.0.len().saturating_sub(MAX_HASHES * LENGTH));
    }

    /// A finding for a replay that was created together with a pipeline whose earlier replays this cluster has not
    /// recorded.
    pub(super) fn takeover_finding(&self, replay: &DlqReplay, pipeline: &RetryPipeline) -> Option<Finding> {
        let words = pipeline.spec.broker.capabilities().words;
        let until = self.unknown_takeover(pipeline)?.checked_add(APPLIED_TOGETHER).unwrap_or(Timestamp::MAX);
        let message = format!(
            "this replay may have run for the previous owner of the {}. If it has not, create it again after \
             {until}, five minutes after the pipeline took them over. This replay needs an approval",
            words.queues
        );
        (replay.creation_timestamp()?.0 <= until).then(|| Finding::warning(FindingCode::MayHaveRun, message))
    }

    /// When the pipeline took over from a resource whose replays are not recorded.
    fn unknown_takeover(&self, pipeline: &RetryPipeline) -> Option<Timestamp> {
        let status = pipeline.status.as_ref()?;
        let previous = pipeline_hash(pipeline, status.taken_over_from.as_deref().unwrap_or_default());
        status.taken_over.as_ref().filter(|_| !self.contains(previous)).map(|time| time.0)
    }
}

/// Records a replay that has run. Idempotent.
pub(super) async fn remember(
    replay: &DlqReplay,
    pipeline: Option<&RetryPipeline>,
    context: &Context,
) -> Result<(), WriteError> {
    let add = |finished: &mut FinishedReplays| {
        if !finished.has_run(replay) {
            finished.add(replay, pipeline);
        }
    };
    update(context, add).await
}

/// Records that a deleted pipeline has run no replay, so that the replays of its successor need not wait.
pub(in crate::controller) async fn remember_unused(pipeline: &RetryPipeline, context: &Context) {
    if let Err(error) = update(context, |finished| finished.add_unused(pipeline)).await {
        tracing::warn!(%error, "the operator can't record that a deleted pipeline has run no replay");
    }
}

async fn update(context: &Context, change: impl Fn(&mut FinishedReplays)) -> Result<(), WriteError> {
    let api = api(context);
    for _ in 0..ATTEMPTS {
        let Some(found) = allowed(written(api.get_opt(NAME)).await)? else { return Ok(()) };
        let exists = found.is_some();
        let mut next = found.unwrap_or_default();
        let mut finished = FinishedReplays::of(&next);
        change(&mut finished);
        if finished.0 == FinishedReplays::of(&next).0 {
            return Ok(());
        }
        next.metadata.name = Some(NAME.to_owned());
        next.binary_data.get_or_insert_default().insert(KEY.to_owned(), ByteString(finished.0));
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

/// `None` if the operator has no permission, as with the roles of earlier versions. Pipelines keep records as well.
fn allowed<T>(result: Result<T, WriteError>) -> Result<Option<T>, WriteError> {
    match result {
        Err(error) if error.is_forbidden() => {
            tracing::warn!(%error, "the operator can't record finished replays in the ConfigMap redrive-finished-replays: apply the roles of this version");
            Ok(None)
        }
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[test]
    fn replays_that_a_released_version_has_recorded_are_known() {
        assert_known(
            include_str!("../../../tests/released/edcfc26/finished-replays.yaml"),
            include_str!("../../../tests/released/edcfc26/replays.yaml"),
        );
        assert_known(
            include_str!("../../../tests/released/f263f3a/finished-replays.yaml"),
            include_str!("../../../tests/released/f263f3a/replays.yaml"),
        );
        assert_known(
            include_str!("../../../tests/released/8379fc7/finished-replays.yaml"),
            include_str!("../../../tests/released/8379fc7/replays.yaml"),
        );
        assert_known(
            include_str!("../../../tests/released/3b39ebf/finished-replays.yaml"),
            include_str!("../../../tests/released/3b39ebf/replays.yaml"),
        );
        assert_known(
            include_str!("../../../tests/released/d0c58ec/finished-replays.yaml"),
            include_str!("../../../tests/released/d0c58ec/replays.yaml"),
        );
        assert_known(
            include_str!("../../../tests/released/7f8b5ca/finished-replays.yaml"),
            include_str!("../../../tests/released/7f8b5ca/replays.yaml"),
        );
    }

    fn assert_known(config_map: &str, replays: &str) {
        let finished = FinishedReplays::of(&serde_yaml::from_str(config_map).unwrap());
        let documents =
            serde_yaml::Deserializer::from_str(replays).map(|one| Value::deserialize(one).unwrap());
        let items = documents.flat_map(|one| one["items"].as_array().cloned().unwrap_or_else(|| vec![one]));
        let replays: Vec<DlqReplay> = items.map(|one| serde_json::from_value(one).unwrap()).collect();
        let was_admitted = |replay: &DlqReplay| replay.status.as_ref().unwrap().admission.is_some();
        assert!(replays.iter().any(was_admitted));
        for replay in replays.iter().filter(|replay| was_admitted(replay) || replay.spec.dry_run) {
            assert_eq!(finished.has_run(replay), was_admitted(replay), "{}", replay.name_any());
        }
    }
}
