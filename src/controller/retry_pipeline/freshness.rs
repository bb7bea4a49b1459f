//! Prevents a reconciliation from using a status older than the operator's last write.
//!
//! The store receives the operator's own writes through the watch, a moment later. A reconciliation whose inventory
//! lacks the last write would treat an object that was just removed as lost, or choose a deleted generation.

use std::collections::HashMap;
use std::sync::Arc;

use kube::{Api, ResourceExt};
use parking_lot::Mutex;
use redrive_resources::RetryPipeline;

use super::super::Context;
use super::super::api_server::{WriteError, written};
use super::uid;

/// The resource version of the operator's last status write, by UID.
#[derive(Debug, Default)]
pub(crate) struct LastWritten(Mutex<HashMap<String, u64>>);

impl LastWritten {
    pub(crate) fn record(&self, object: &RetryPipeline) {
        if let Some(version) = version(object) {
            let mut written = self.0.lock();
            let last = written.entry(uid(object)).or_default();
            *last = version.max(*last);
        }
    }

    pub(super) fn forget(&self, uid: &str) {
        self.0.lock().remove(uid);
    }

    fn is_newer_than(&self, object: &RetryPipeline) -> bool {
        let written = self.0.lock();
        match (written.get(&uid(object)), version(object)) {
            (Some(written), Some(seen)) => seen < *written,
            _ => false,
        }
    }
}

/// The resource version as an increasing number. A non-numeric version is not compared.
fn version(object: &RetryPipeline) -> Option<u64> {
    object.metadata.resource_version.as_deref()?.parse().ok()
}

/// The resource, read again from the API server if the store lacks the operator's last write.
pub(crate) async fn current(
    object: Arc<RetryPipeline>,
    context: &Context,
) -> Result<Arc<RetryPipeline>, WriteError> {
    if context.last_written.is_newer_than(&object) { latest(&object, context).await } else { Ok(object) }
}

/// The resource as the API server has it now.
pub(super) async fn latest(
    object: &RetryPipeline,
    context: &Context,
) -> Result<Arc<RetryPipeline>, WriteError> {
    let api: Api<RetryPipeline> =
        Api::namespaced(context.client.clone(), &object.namespace().unwrap_or_default());
    let found = written(api.get(&object.name_any())).await?;
    if found.metadata.uid == object.metadata.uid { Ok(Arc::new(found)) } else { Err(WriteError::Gone) }
}
