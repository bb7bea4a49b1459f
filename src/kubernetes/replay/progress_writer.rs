//! Writes `status.progress` for one worker, as long as no other worker has taken its place and the replay has not ended.

use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use redrive_resources::{DlqReplay, ReplayProgress};
use serde_json::{Value, json};

use crate::kubernetes::refusal::describe;

/// The field manager of a worker.
const MANAGER: &str = "redrive-worker";
/// The operator writes the same resource, so a write that depends on a read can meet a conflict.
const ATTEMPTS: usize = 10;

#[derive(Debug, thiserror::Error)]
pub(super) enum ProgressWriteError {
    #[error("another worker has replaced this one, or the replay has ended")]
    Replaced,
    #[error("the replay was deleted")]
    Deleted,
    #[error("{}", describe(.0))]
    Api(Box<kube::Error>),
}

pub(super) struct ProgressWriter {
    api: Api<DlqReplay>,
    name: String,
    uid: Option<String>,
    worker: String,
    /// The worker whose progress this one continues. It is this worker itself after its first write.
    last_writer: Option<String>,
}

impl ProgressWriter {
    pub(super) fn new(api: Api<DlqReplay>, replay: &DlqReplay, worker: String) -> Self {
        Self {
            api,
            name: replay.name_any(),
            uid: replay.uid(),
            worker,
            last_writer: writer_of(replay).cloned(),
        }
    }

    pub(super) async fn write(&mut self, progress: &mut ReplayProgress) -> Result<(), ProgressWriteError> {
        progress.checkpoint_mut().worker = Some(self.worker.clone());
        if self.last_writer.as_ref() == Some(&self.worker) {
            let tests = [
                ("/status/progress/checkpoint/worker", json!(self.worker)),
                ("/status/summary", Value::Null),
            ];
            if self.write_if(&tests, progress).await? {
                return Ok(());
            }
        }
        for _ in 0..ATTEMPTS {
            let found =
                self.api.get_opt(&self.name).await.map_err(|error| ProgressWriteError::Api(error.into()))?;
            let replay =
                found.filter(|found| found.metadata.uid == self.uid).ok_or(ProgressWriteError::Deleted)?;
            let writer = writer_of(&replay);
            if replay.summary().is_some()
                || ![self.last_writer.as_ref(), Some(&self.worker)].contains(&writer)
            {
                return Err(ProgressWriteError::Replaced);
            }
            if self
                .write_if(&[("/metadata/resourceVersion", json!(replay.resource_version()))], progress)
                .await?
            {
                self.last_writer = Some(self.worker.clone());
                return Ok(());
            }
        }
        Err(ProgressWriteError::Api(Box::new(kube::Error::Service(
            "the API server refuses the progress".into(),
        ))))
    }

    /// Returns false if the resource lacks one of these values.
    async fn write_if(
        &self,
        tests: &[(&str, Value)],
        progress: &ReplayProgress,
    ) -> Result<bool, ProgressWriteError> {
        let mut steps = Vec::from_iter(
            tests.iter().map(|(path, value)| json!({"op": "test", "path": path, "value": value})),
        );
        steps.push(json!({"op": "add", "path": "/status/progress", "value": progress}));
        let to_error = |error| ProgressWriteError::Api(Box::new(error));
        let patch = serde_json::from_value(Value::Array(steps))
            .map_err(|error| to_error(kube::Error::SerdeError(error)))?;
        let params = PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
        match self.api.patch_status(&self.name, &params, &Patch::<()>::Json(patch)).await {
            Ok(_) => Ok(true),
            // A failed test has no details, unlike an invalid field or a refusal by an admission policy.
            Err(kube::Error::Api(status))
                if status.code == 422
                    && status.details.as_ref().is_none_or(|details| details.causes.is_empty()) =>
            {
                Ok(false)
            }
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(false),
            Err(error) => Err(to_error(error)),
        }
    }
}

fn writer_of(replay: &DlqReplay) -> Option<&String> {
    replay.progress()?.checkpoint().worker.as_ref()
}
