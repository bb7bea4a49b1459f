//! Reads the finished replays that earlier versions have recorded: in the pipeline's status, and in a ConfigMap in the
//! operator's namespace. Nothing is added to either.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt};
use redrive_resources::{DlqReplay, HourlyMoves, RetryPipelineStatus};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};

/// The ConfigMap, and its key for the concatenated hashes.
const NAME: &str = "redrive-finished-replays";
const KEY: &str = "hashes";
const HASH_BYTES: usize = 8;

/// The hashes in the ConfigMap.
#[derive(Clone, Debug, Default)]
pub(super) struct ReleasedHashes(pub(super) Vec<u8>);

impl ReleasedHashes {
    pub(super) async fn read(context: &Context) -> Result<Self, WriteError> {
        let api: Api<ConfigMap> = Api::namespaced(context.client.clone(), &context.replays.namespace);
        let found = match written(api.get_opt(NAME)).await {
            Err(error) if error.is_forbidden() => None,
            found => found?,
        };
        Ok(Self(
            found.and_then(|found| found.binary_data?.remove(KEY)).map(|bytes| bytes.0).unwrap_or_default(),
        ))
    }

    pub(super) fn has_run(&self, replay: &DlqReplay) -> bool {
        let names =
            json!([replay.namespace(), replay.spec.pipeline_ref.name, replay.name_any(), spec_hash(replay)]);
        contains(&self.0, &Sha256::digest(names.to_string())[..HASH_BYTES])
    }
}

fn contains(hashes: &[u8], hash: &[u8]) -> bool {
    hashes.chunks_exact(HASH_BYTES).any(|known| known == hash)
}

/// The SHA-256 of the spec's immutable fields, in hex.
fn spec_hash(replay: &DlqReplay) -> String {
    format!("{:x}", Sha256::digest(replay.spec.immutable()))
}

/// The hash in `status.earlierReplays`, and in the annotation of a replay that has run.
pub(super) fn short_hash(replay: &DlqReplay) -> Vec<u8> {
    Sha256::digest(format!("{}\n{}", replay.name_any(), spec_hash(replay)))[..HASH_BYTES].to_vec()
}

pub(super) fn is_in_status(status: &RetryPipelineStatus, replay: &DlqReplay) -> bool {
    let name = replay.name_any();
    status.replays.iter().any(|record| record.name == name && record.spec_hash == spec_hash(replay))
        || status.earlier_replays.as_ref().is_some_and(|hashes| contains(&hashes.0, &short_hash(replay)))
}

/// The messages that the replays in the status have moved without approval in the last 24 hours.
pub(super) fn moved_without_approval(status: &RetryPipelineStatus, now: Timestamp) -> i64 {
    // The first versions kept no sums for the records that they dropped.
    let lacks_sums = status.earlier_replays.is_some() && status.earlier_unapproved.is_none();
    let dropped = status.replays.first().filter(|_| lacks_sums).map(|oldest| (oldest, i64::MAX));
    let listed = status.replays.iter().filter(|record| !record.approved).map(|record| (record, record.moved));
    let records =
        listed.chain(dropped).map(|(record, moved)| HourlyMoves { finished: record.finished.clone(), moved });
    HourlyMoves::sum_recent(records.chain(status.earlier_unapproved.iter().flatten().cloned()), now)
}
