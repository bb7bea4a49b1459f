//! The worker as a `batch/v1` Job in the operator's namespace.
//!
//! The Job is named from the replay's UID, so that no run ever has two. An owner reference can't
//! cross namespaces: labels lead back to the replay, and its finalizer ends the Job. A pod that
//! is evicted, drained or dies is followed by another one, which continues from the checkpoint.

mod check;
mod manifest;
mod pod_template;
mod pods;

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::ByteString;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt};

pub(crate) use self::manifest::{JobTemplate, LABEL_NAME, LABEL_NAMESPACE, name};
use self::manifest::{key_of, manifest};
pub use self::pod_template::WorkerPodTemplate;
use super::audit::Stream;
use super::{WorkerState, files};
use crate::api::{DlqReplay, ProgressState};
use crate::broker::Endpoint;

/// The label selector of all workers' Jobs.
pub(crate) const SELECTOR: &str = "app.kubernetes.io/name=redrive,app.kubernetes.io/component=replay-worker";

/// The field manager of the operator.
const MANAGER: &str = "redrive-operator";

/// Runs workers as Jobs.
pub(crate) struct Jobs {
    client: Client,
    template: JobTemplate,
}

/// Why a Job can't be created, read or deleted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobError {
    /// The API server refused or failed.
    #[error("the worker's {what} can't be {verb}: {source}")]
    Refused {
        /// What it was about.
        what: &'static str,
        /// What was tried.
        verb: &'static str,
        /// What the API server said.
        #[source]
        source: Box<kube::Error>,
    },
}

impl Jobs {
    pub(crate) fn new(client: Client, template: JobTemplate) -> Self {
        Self { client, template }
    }

    /// The state of a replay's Job and its pods. Ends a pod that only its sidecars keep running.
    pub(crate) async fn state(&self, replay: &DlqReplay) -> Result<WorkerState, JobError> {
        let name = name(replay);
        let Some(job) = call("Job", "read", self.jobs().get_opt(&name)).await? else {
            return Ok(WorkerState::Absent);
        };
        Ok(match state(&job) {
            WorkerState::Working => match self.start_problem(&job).await {
                Some(why) => WorkerState::NotStarted(why),
                None => self.state_after_kills(&name).await,
            },
            WorkerState::Failed(why) => match self.last_end(&job).await {
                Some(end) => WorkerState::Failed(format!("{why}: {end}")),
                None => WorkerState::Failed(why),
            },
            state => state,
        })
    }

    /// Creates the Job if it does not exist, and keeps its Secret current.
    pub(crate) async fn ensure(
        &self,
        replay: &DlqReplay,
        endpoint: &Endpoint,
        stream: Option<&Stream>,
    ) -> Result<(), JobError> {
        let name = name(replay);
        let (job, is_new) = match call("Job", "read", self.jobs().get_opt(&name)).await? {
            Some(job) => (job, false),
            None => (self.create(replay, stream).await?, true),
        };
        let failed = job.status.as_ref().and_then(|status| status.failed).unwrap_or(0);
        let is_paused = replay.status.as_ref().and_then(|status| status.progress.as_ref()?.state)
            == Some(ProgressState::Paused);
        // After a failure or a pause the password may have been replaced.
        let may_be_outdated = is_new || failed > 0 || is_paused;
        if state(&job) == WorkerState::Working && (may_be_outdated || !self.has_secret(&name).await?) {
            self.write_secret(&job, endpoint, stream).await?;
        }
        Ok(())
    }

    /// Ends a Job and says whether it and its pods are gone.
    pub(crate) async fn stop(&self, replay: &DlqReplay) -> Result<bool, JobError> {
        let name = name(replay);
        match call("Job", "read", self.jobs().get_opt(&name)).await? {
            None => return Ok(true),
            Some(job) if job.metadata.deletion_timestamp.is_some() => return Ok(false),
            Some(_) => {}
        }
        // The Job stays until its pods have settled.
        match call("Job", "deleted", self.jobs().delete(&name, &DeleteParams::foreground())).await {
            Err(JobError::Refused { source, .. }) if is(&source, 404) => Ok(true),
            Err(error) => Err(error),
            Ok(_) => Ok(false),
        }
    }

    fn jobs(&self) -> Api<Job> {
        Api::namespaced(self.client.clone(), &self.template.namespace)
    }

    fn secrets(&self) -> Api<Secret> {
        Api::namespaced(self.client.clone(), &self.template.namespace)
    }

    async fn create(&self, replay: &DlqReplay, stream: Option<&Stream>) -> Result<Job, JobError> {
        let job = manifest(&self.template, replay, stream).map_err(undescribed)?;
        match call("Job", "created", self.jobs().create(&PostParams::default(), &job)).await {
            Err(JobError::Refused { source, .. }) if is(&source, 409) => {
                call("Job", "read", self.jobs().get(&name(replay))).await
            }
            result => result,
        }
    }

    async fn has_secret(&self, name: &str) -> Result<bool, JobError> {
        Ok(call("Secret", "read", self.secrets().get_metadata_opt(name)).await?.is_some())
    }

    /// The run's own Secret, which goes with the Job. Pods wait until it is there.
    async fn write_secret(
        &self,
        job: &Job,
        endpoint: &Endpoint,
        stream: Option<&Stream>,
    ) -> Result<(), JobError> {
        let mut secret = Secret::default();
        secret.metadata.name = Some(job.name_any());
        secret.metadata.labels = job.metadata.labels.clone();
        secret.metadata.owner_references = job.controller_owner_ref(&()).map(|owner| vec![owner]);
        let mut data: BTreeMap<String, ByteString> = BTreeMap::new();
        let mut add = |directory: &str, endpoint: &Endpoint| {
            data.extend(
                files::data(endpoint)
                    .into_iter()
                    .map(|(key, bytes)| (key_of(directory, key), ByteString(bytes))),
            );
        };
        add("connection", endpoint);
        if let Some(stream) = stream {
            add("audit", &stream.endpoint);
        }
        secret.data = Some(data);
        let params = PatchParams::apply(MANAGER).force();
        let secrets = self.secrets();
        call("Secret", "written", secrets.patch(&job.name_any(), &params, &Patch::Apply(&secret))).await?;
        Ok(())
    }
}

/// The state that a Job itself shows, without its pods.
fn state(job: &Job) -> WorkerState {
    if job.metadata.deletion_timestamp.is_some() {
        return WorkerState::Stopping;
    }
    let conditions = job.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let failed = conditions.into_iter().find(|one| one.type_ == "Failed" && one.status == "True");
    match failed {
        Some(failed) if failed.reason.as_deref() == Some("DeadlineExceeded") => WorkerState::Overdue,
        Some(failed) => {
            let reason = failed.reason.as_deref().unwrap_or("no reason given");
            WorkerState::Failed(format!("its Job failed ({reason})"))
        }
        None => WorkerState::Working,
    }
}

async fn call<T>(
    what: &'static str,
    verb: &'static str,
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, JobError> {
    call.await.map_err(|source| JobError::Refused { what, verb, source: Box::new(source) })
}

fn undescribed(error: serde_json::Error) -> JobError {
    JobError::Refused { what: "Job", verb: "described", source: Box::new(kube::Error::SerdeError(error)) }
}

fn is(error: &kube::Error, code: u16) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == code)
}

/// The stream with its endpoint, as a Job's Secret and arguments describe it.
pub(crate) fn stream(endpoint: Endpoint, vhost: String) -> Stream {
    Stream { endpoint: Arc::new(endpoint), vhost }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_job_that_failed_says_why() {
        let job = |reason: &str| -> Job {
            serde_json::from_value(json!({
                "status": {"conditions": [{"type": "Failed", "status": "True", "reason": reason}]},
            }))
            .unwrap()
        };
        assert_eq!(state(&job("DeadlineExceeded")), WorkerState::Overdue);
        assert!(
            matches!(state(&job("BackoffLimitExceeded")), WorkerState::Failed(why) if why.contains("BackoffLimit"))
        );
        assert_eq!(state(&Job::default()), WorkerState::Working);
    }
}
