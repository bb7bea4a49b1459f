//! Keeps the `AuditRecordSet`s of all pipelines within one size, so that they can't fill the API server's storage.

use std::collections::HashMap;
use std::sync::Arc;

use kube::api::{DeleteParams, ListParams};
use kube::{Api, ResourceExt};
use redrive_resources::annotations::{RECORDS_BYTES, RECORDS_OF_PIPELINE};
use redrive_resources::audit_record_set::AuditRecordSet;

use crate::controller::api_server::{WriteError, written};
use crate::controller::{Context, watching};
use crate::kubernetes::audit_records::MAX_TOTAL_BYTES;

/// A smaller set counts as this size, which also limits the number of sets.
const MIN_SET_BYTES: usize = 8 << 10;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct StoredSet {
    created: i64,
    namespace: String,
    name: String,
    pipeline: String,
    bytes: usize,
}

pub(super) async fn enforce(context: Arc<Context>) {
    if let Err(error) = delete_surplus(&context).await {
        tracing::warn!(%error, "the oldest AuditRecordSets can't be deleted");
    }
}

async fn delete_surplus(context: &Context) -> Result<(), WriteError> {
    let mut sets = Vec::new();
    for api in watching::apis::<AuditRecordSet>(&context.client, &context.settings.namespaces) {
        sets.extend(written(api.list_metadata(&ListParams::default())).await?.iter().map(|set| {
            StoredSet {
                created: set.creation_timestamp().map_or(0, |time| time.0.as_second()),
                namespace: set.namespace().unwrap_or_default(),
                name: set.name_any(),
                pipeline: set.labels().get(RECORDS_OF_PIPELINE).cloned().unwrap_or_default(),
                bytes: set
                    .annotations()
                    .get(RECORDS_BYTES)
                    .and_then(|text| text.parse().ok())
                    .unwrap_or(0)
                    .clamp(MIN_SET_BYTES, 1 << 20),
            }
        }));
    }
    for StoredSet { namespace, name, .. } in find_surplus(sets, MAX_TOTAL_BYTES) {
        let api: Api<AuditRecordSet> = Api::namespaced(context.client.clone(), &namespace);
        match written(api.delete(&name, &DeleteParams::default())).await {
            Ok(_) | Err(WriteError::Gone) => {
                tracing::info!(namespace, name, "the oldest audit records are deleted to make room")
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// The oldest sets of the pipelines that have the most, so that one pipeline's outage leaves the records of the others.
fn find_surplus(mut sets: Vec<StoredSet>, limit: usize) -> Vec<StoredSet> {
    let mut total: usize = sets.iter().map(|set| set.bytes).sum();
    let mut by_pipeline = HashMap::<(String, String), (usize, Vec<StoredSet>)>::new();
    sets.sort_unstable();
    for set in sets.into_iter().rev() {
        let (bytes, newest_first) =
            by_pipeline.entry((set.namespace.clone(), set.pipeline.clone())).or_default();
        *bytes += set.bytes;
        newest_first.push(set);
    }
    let mut surplus = Vec::new();
    while total > limit
        && let Some((bytes, newest_first)) = by_pipeline.values_mut().max_by_key(|(bytes, _)| *bytes)
        && let Some(oldest) = newest_first.pop()
    {
        *bytes -= oldest.bytes;
        total -= oldest.bytes;
        surplus.push(oldest);
    }
    surplus
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn largest_pipeline_loses_its_oldest_sets_first() {
        let set = |pipeline: &str, created| StoredSet {
            created,
            namespace: "shop".to_owned(),
            name: String::new(),
            pipeline: pipeline.to_owned(),
            bytes: 10,
        };
        let sets = vec![set("busy", 4), set("quiet", 1), set("busy", 2), set("busy", 3), set("busy", 5)];
        assert_eq!(find_surplus(sets.clone(), 50), []);
        assert_eq!(find_surplus(sets, 30), [set("busy", 2), set("busy", 3)]);
    }
}
