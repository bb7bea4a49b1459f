//! The replay worker as a `batch/v1` Job in the operator's namespace.
//!
//! The Job is named after the replay's UID, so that no run ever has two. An owner reference can't cross namespaces, so
//! labels identify the replay, and its finalizer deletes the Job. A pod that is evicted, drained or killed is replaced
//! by one that continues from the checkpoint.

mod check;
mod manifest;
mod pod_template;
mod pods;

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt};
use redrive_brokers::audit_address::AuditAddress;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_replay::run::ReplayStage;
use redrive_resources::DlqReplay;
use serde_json::json;

pub(crate) use self::manifest::{JobTemplate, LABEL_NAME, LABEL_NAMESPACE, name};
use self::manifest::{PLAN_FILE, key_of, manifest};
pub use self::pod_template::WorkerPodTemplate;
use super::{WorkerInput, WorkerState, files};
use crate::kubernetes::refusal::describe;

/// The label selector of all workers' Jobs.
pub(crate) const SELECTOR: &str = "app.kubernetes.io/name=redrive,app.kubernetes.io/component=replay-worker";

const CREATED: &str = "created";

/// The time in which a node that works has ended a deleted pod.
const MAX_TERMINATION: SignedDuration = SignedDuration::from_secs(3 * manifest::GRACE);

/// Runs workers as Jobs.
pub(crate) struct Jobs {
    client: Client,
    template: JobTemplate,
}

/// Why a Job can't be created, read or deleted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobError {
    /// The API server refused or failed.
    #[error("the worker's {what} can't be {verb}: {}", describe(.source))]
    Refused {
        /// The kind of object, such as `Job`.
        what: &'static str,
        /// The attempted operation, such as `created`.
        verb: &'static str,
        /// The API server's error.
        #[source]
        source: Box<kube::Error>,
    },
}

impl JobError {
    /// Whether an object is missing without which no pod starts.
    pub(crate) fn prevents_start(&self) -> bool {
        let Self::Refused { verb, .. } = self;
        *verb == CREATED
    }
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
                Some(_) if !self.template.has_created(&job) => WorkerState::Outdated,
                Some(why) => WorkerState::NotStarted(why),
                None => self.state_of_pods(&job, replay).await,
            },
            WorkerState::Failed(why) => match self.last_end(&job).await {
                Some(end) => WorkerState::Failed(format!("{why}: {end}")),
                None => WorkerState::Failed(why),
            },
            state => state,
        })
    }

    /// Creates the Job if it does not exist, and keeps its Secret current.
    pub(crate) async fn ensure(&self, replay: &DlqReplay, input: &WorkerInput) -> Result<(), JobError> {
        let name = name(replay);
        let job = match call("Job", "read", self.jobs().get_opt(&name)).await? {
            Some(job) => job,
            None => self.create(replay, input.stream.as_ref()).await?,
        };
        if state(&job) != WorkerState::Working {
            return Ok(());
        }
        let secrets = self.secrets();
        let Some(secret) = call("Secret", "read", secrets.get_metadata_opt(&name)).await? else {
            return self.create_secret(&job, input).await;
        };
        let failed = job.status.as_ref().and_then(|status| status.failed).unwrap_or(0);
        let is_paused = replay.stage().is_some_and(ReplayStage::is_paused);
        // After a failure or a pause the password may have been replaced. The Secret can be left from an earlier Job.
        let owners = Vec::from_iter(job.controller_owner_ref(&()));
        if failed > 0 || is_paused || secret.owner_references() != owners {
            let patch = json!({"metadata": {"ownerReferences": owners}, "data": connection_files(input)});
            call(
                "Secret",
                "written",
                secrets.patch_metadata(&name, &PatchParams::default(), &Patch::Merge(patch)),
            )
            .await?;
        }
        Ok(())
    }

    /// Deletes the Job, and returns whether it is gone.
    pub(crate) async fn stop(&self, replay: &DlqReplay) -> Result<bool, JobError> {
        let name = name(replay);
        let Some(job) = call("Job", "read", self.jobs().get_opt(&name)).await? else { return Ok(true) };
        let Some(deletion) = deletion(&job, Timestamp::now()) else { return Ok(false) };
        match call("Job", "deleted", self.jobs().delete(&name, &deletion)).await {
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

    async fn create(&self, replay: &DlqReplay, stream: Option<&AuditAddress>) -> Result<Job, JobError> {
        let mut job = manifest(&self.template, replay, stream).map_err(undescribed)?;
        job.metadata.owner_references = self.service_account().await.map(|owner| vec![owner]);
        match call("Job", CREATED, self.jobs().create(&PostParams::default(), &job)).await {
            Err(JobError::Refused { source, .. }) if is(&source, 409) => {
                call("Job", "read", self.jobs().get(&name(replay))).await
            }
            result => result,
        }
    }

    /// The owner of all Jobs. No worker can work without its account, so an uninstallation deletes the Jobs and their
    /// Secrets with it. `None` if it can't be read, as with the roles of earlier versions.
    async fn service_account(&self) -> Option<OwnerReference> {
        let accounts: Api<ServiceAccount> = Api::namespaced(self.client.clone(), &self.template.namespace);
        let found = accounts.get(&self.template.service_account).await;
        let found =
            found.inspect_err(|error| tracing::debug!(%error, "can't read the workers' service account"));
        found.ok()?.owner_ref(&())
    }

    /// Creates the run's Secret, which is deleted with the Job. Pods wait until it exists.
    async fn create_secret(&self, job: &Job, input: &WorkerInput) -> Result<(), JobError> {
        let mut secret = Secret::default();
        secret.metadata.name = Some(job.name_any());
        secret.metadata.labels = job.metadata.labels.clone();
        secret.metadata.owner_references = job.controller_owner_ref(&()).map(|owner| vec![owner]);
        let files = connection_files(input).into_iter().filter_map(|(key, bytes)| Some((key, bytes?)));
        // If the fingerprints are lost, the worker starts with an empty file, and reports that.
        let plan = ByteString(input.messages.as_ref().map(|all| all.to_bytes()).unwrap_or_default());
        secret.data = Some(files.chain([(key_of(PLAN_FILE.0, PLAN_FILE.1), plan)]).collect());
        call("Secret", CREATED, self.secrets().create(&PostParams::default(), &secret)).await.map(drop)
    }
}

/// Foreground deletion keeps the Job until its pods have settled their messages. A pod on a lost node never ends, so it is
/// later left behind. `None` while the Job waits for its pods.
fn deletion(job: &Job, now: Timestamp) -> Option<DeleteParams> {
    let Some(deleted) = &job.metadata.deletion_timestamp else { return Some(DeleteParams::foreground()) };
    (now.duration_since(deleted.0) > MAX_TERMINATION).then(DeleteParams::background)
}

/// Every possible file of the connections, with `None` for unused ones, so that a merge patch removes them.
fn connection_files(input: &WorkerInput) -> BTreeMap<String, Option<ByteString>> {
    let audit = input.stream.as_ref().map(|stream| ("audit", &stream.endpoint));
    let of_endpoint = |(directory, endpoint): (&str, &BrokerEndpoint)| {
        let mut data = files::data(endpoint);
        files::KEYS.map(|key| (key_of(directory, key), data.remove(key).map(ByteString)))
    };
    [("connection", &input.endpoint)].into_iter().chain(audit).flat_map(of_endpoint).collect()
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn job_waits_for_its_pods_but_not_for_a_lost_node() {
        let policy = |deleted: Option<&str>| {
            let job = serde_json::from_value(json!({"metadata": {"deletionTimestamp": deleted}})).unwrap();
            json!(deletion(&job, "2027-01-01T00:02:00Z".parse().unwrap()))["propagationPolicy"].clone()
        };
        assert_eq!(policy(None), "Foreground");
        assert_eq!(policy(Some("2027-01-01T00:00:30Z")), json!(null));
        assert_eq!(policy(Some("2027-01-01T00:00:29Z")), "Background");
    }

    #[test]
    fn failed_job_reports_its_reason() {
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
