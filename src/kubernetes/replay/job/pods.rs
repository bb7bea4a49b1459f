//! Why a Job has no running pod, and how its last one ended.

use std::time::Duration;

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{ContainerStateTerminated, Event, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::api::{ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt};
use redrive_resources::DlqReplay;
use serde_json::json;

use super::pod_template::CONTAINER;
use super::{JobError, Jobs, WorkerState, call, is};
use crate::kubernetes::replay::heartbeat::{MAX_SILENCE, silence};

/// The time within which a pod usually starts.
const START: Duration = Duration::from_secs(5);

/// The longest part of an error that a status repeats, in characters.
const MAX_LINE: usize = 300;

/// The waiting reasons of a container that starts normally.
const STARTING: [&str; 2] = ["ContainerCreating", "PodInitializing"];

impl Jobs {
    /// Why no pod of a Job runs, as far as Kubernetes reports it. Needs the permissions to read pods and events, which
    /// the roles of earlier versions lack.
    pub(super) async fn start_problem(&self, job: &Job) -> Option<String> {
        let ready = job.status.as_ref().and_then(|status| status.ready).unwrap_or(0);
        let age = job.creation_timestamp().map(|created| Timestamp::now().duration_since(created.0));
        let is_late = age.and_then(|age| Duration::try_from(age).ok()).is_some_and(|age| age > START);
        if ready > 0 || !is_late {
            return None;
        }
        let name = job.name_any();
        let find = async {
            match self.newest_pod(&name).await? {
                Some(pod) if is_kept_by_sidecar(&pod) => match self.end_pod(&pod).await {
                    Err(JobError::Refused { source, .. }) if is(&source, 403) => Ok(Some(format!(
                        "a sidecar keeps the pod {} of the last worker running, and the operator may not patch pods: \
                         delete the pod",
                        pod.name_any()
                    ))),
                    result => result.map(|()| None),
                },
                pod => self.find_problem(&name, pod.as_ref()).await,
            }
        };
        find.await.unwrap_or_else(|error| {
            tracing::debug!(%error, "can't read why the replay worker doesn't start");
            None
        })
    }

    /// How the last pod of a failed Job ended, as far as Kubernetes reports it.
    pub(super) async fn last_end(&self, job: &Job) -> Option<String> {
        let pod = self.newest_pod(&job.name_any()).await.unwrap_or_else(|error| {
            tracing::debug!(%error, "can't read how the replay worker ended");
            None
        });
        pod_end(&pod?)
    }

    /// The state of a Job that has not failed, although some of its pods may have.
    pub(super) async fn state_of_pods(&self, job: &Job, replay: &DlqReplay) -> WorkerState {
        let mut pods = self.pods(&job.name_any()).await.unwrap_or_else(|error| {
            tracing::debug!(%error, "can't read whether replay workers were killed");
            Vec::new()
        });
        // An earlier Job of the same name can have left a pod on a lost node.
        pods.retain(|pod| {
            pod.owner_references().iter().any(|owner| Some(&owner.uid) == job.metadata.uid.as_ref())
        });
        let kills: Vec<&str> = pods.iter().filter_map(kill_reason).collect();
        match kills.split_last() {
            Some((last, earlier)) if earlier.contains(last) => WorkerState::KilledTwice(last),
            _ if pods.last().is_some_and(|pod| is_silent(replay, pod, Timestamp::now())) => {
                WorkerState::Silent
            }
            Some((last, _)) => WorkerState::Restarted(last),
            None => WorkerState::Working,
        }
    }

    /// Lets the kubelet fail a pod, so that its Job creates the next one. A deleted pod would no longer show how its
    /// worker ended.
    async fn end_pod(&self, pod: &Pod) -> Result<(), JobError> {
        if pod.spec.as_ref().and_then(|spec| spec.active_deadline_seconds) == Some(1) {
            return Ok(());
        }
        let pods: Api<Pod> = Api::namespaced(self.client.clone(), &self.template.namespace);
        let deadline = Patch::Merge(json!({"spec": {"activeDeadlineSeconds": 1}}));
        call("pod", "ended", pods.patch(&pod.name_any(), &PatchParams::default(), &deadline)).await.map(drop)
    }

    pub(super) async fn newest_pod(&self, job: &str) -> Result<Option<Pod>, JobError> {
        Ok(self.pods(job).await?.pop())
    }

    /// The pods of a Job, oldest first.
    async fn pods(&self, job: &str) -> Result<Vec<Pod>, JobError> {
        let pods: Api<Pod> = Api::namespaced(self.client.clone(), &self.template.namespace);
        let of_job = ListParams::default().labels(&format!("batch.kubernetes.io/job-name={job}"));
        let mut pods = call("pods", "listed", pods.list(&of_job)).await?.items;
        pods.sort_by_key(ResourceExt::creation_timestamp);
        Ok(pods)
    }

    pub(super) async fn find_problem(
        &self,
        job: &str,
        newest: Option<&Pod>,
    ) -> Result<Option<String>, JobError> {
        if let Some(newest) = newest.filter(|pod| termination(pod).is_none()) {
            return Ok(pod_problem(newest));
        }
        let events: Api<Event> = Api::namespaced(self.client.clone(), &self.template.namespace);
        let refused = ListParams::default().fields(&format!("involvedObject.name={job},reason=FailedCreate"));
        let events = call("events", "listed", events.list(&refused)).await?;
        // A refusal from before the last pod is outdated.
        let since = newest.and_then(ResourceExt::creation_timestamp);
        Ok(events
            .items
            .into_iter()
            .rev()
            .filter(|event| since.is_none() || event.last_timestamp > since)
            .find_map(|event| event.message))
    }
}

fn pod_problem(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
    let unscheduled =
        status.conditions.iter().flatten().find(|one| one.type_ == "PodScheduled" && one.status == "False");
    if let Some(condition) = unscheduled {
        return condition.message.clone();
    }
    status.init_container_statuses.iter().chain(&status.container_statuses).flatten().find_map(|container| {
        let waiting = container.state.as_ref()?.waiting.as_ref()?;
        let reason = waiting.reason.as_deref().filter(|reason| !STARTING.contains(reason))?;
        // Kubernetes alternates between the two reasons. One message for both avoids a status write at each change.
        if matches!(reason, "ErrImagePull" | "ImagePullBackOff") {
            return Some(format!("its image {} can't be pulled", container.image));
        }
        if reason == "ErrImageNeverPull" {
            return Some(format!(
                "its image {} is not on the node: set the chart value image.registry",
                container.image
            ));
        }
        Some(format!("{reason}: {}", waiting.message.as_deref().unwrap_or("no message")))
    })
}

/// How the worker's container has ended.
pub(super) fn termination(pod: &Pod) -> Option<&ContainerStateTerminated> {
    let mut containers = pod.status.as_ref()?.container_statuses.iter().flatten();
    containers.find(|container| container.name == CONTAINER)?.state.as_ref()?.terminated.as_ref()
}

/// Whether the worker has run for long enough to report, and has not done so.
fn is_silent(replay: &DlqReplay, pod: &Pod, now: Timestamp) -> bool {
    let mut containers = pod.status.iter().flat_map(|status| &status.container_statuses).flatten();
    let worker = containers.find(|container| container.name == CONTAINER);
    let started = worker.and_then(|worker| worker.state.as_ref()?.running.as_ref()?.started_at.as_ref());
    let has_run = started.and_then(|started| Duration::try_from(now.duration_since(started.0)).ok());
    has_run.is_some_and(|has_run| has_run.min(silence(replay, now)) > MAX_SILENCE)
}

/// Whether the worker has failed, and another container keeps its pod from failing.
fn is_kept_by_sidecar(pod: &Pod) -> bool {
    let mut containers = pod.status.iter().flat_map(|status| &status.container_statuses).flatten();
    termination(pod).is_some_and(|ended| ended.exit_code != 0)
        && containers
            .any(|container| container.state.as_ref().is_some_and(|state| state.terminated.is_none()))
}

/// Why a worker ended without settling its messages.
fn kill_reason(pod: &Pod) -> Option<&'static str> {
    const BY_SIGKILL: i32 = 137;
    let ended = termination(pod)?;
    match ended.reason.as_deref() {
        Some("OOMKilled") => {
            Some("it needed more memory than its limit, which the chart value replays.memory sets")
        }
        _ => (ended.exit_code == BY_SIGKILL).then_some("it received SIGKILL"),
    }
}

/// Why a worker's pod ended. Its termination message is the end of the worker's log (`terminationMessagePolicy`).
pub(super) fn pod_end(pod: &Pod) -> Option<String> {
    if let Some(why) = kill_reason(pod) {
        return Some(format!("the replay worker was killed: {why}"));
    }
    let ended = termination(pod)?;
    let code = ended.exit_code;
    let mut lines = ended.message.as_deref().unwrap_or_default().lines().rev();
    // Audit records may follow.
    let error = lines.find_map(|line| line.strip_prefix("error: "));
    Some(match error {
        Some(error) => error.chars().take(MAX_LINE).collect(),
        None => format!(
            "the replay worker ended with exit code {code}: its log has the cause, if your cluster collects logs"
        ),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn problem(status: Value) -> Option<String> {
        pod_problem(&serde_json::from_value(json!({"status": status})).unwrap())
    }

    fn end(terminated: Value) -> Option<String> {
        let status = json!({"containerStatuses": [{
            "name": "worker", "image": "i", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"terminated": terminated},
        }]});
        pod_end(&serde_json::from_value(json!({"status": status})).unwrap())
    }

    #[test]
    fn a_failed_worker_is_explained_by_its_error_or_its_memory() {
        let found =
            end(json!({"exitCode": 1, "reason": "Error", "message": "error: no route\n{\"seq\": 1}\n"}));
        assert_eq!(found.as_deref(), Some("no route"));
        assert!(end(json!({"exitCode": 101})).unwrap().contains("exit code 101"));
        let killed = end(json!({"exitCode": 137, "reason": "OOMKilled"})).unwrap();
        assert!(killed.contains("more memory than its limit"), "{killed}");
    }

    fn waiting(reason: &str) -> Value {
        json!({"containerStatuses": [{
            "name": "worker", "image": "i", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": reason, "message": "not found"}},
        }]})
    }

    #[test]
    fn pod_that_does_not_start_reports_its_reason() {
        let unscheduled = json!({"conditions": [
            {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/1 nodes are available"},
        ]});
        assert_eq!(problem(unscheduled).as_deref(), Some("0/1 nodes are available"));
        for reason in ["ErrImagePull", "ImagePullBackOff"] {
            assert_eq!(problem(waiting(reason)).as_deref(), Some("its image i can't be pulled"));
        }
        let config = problem(waiting("CreateContainerConfigError"));
        assert_eq!(config.as_deref(), Some("CreateContainerConfigError: not found"));
        assert_eq!(problem(waiting("ContainerCreating")), None);
        assert_eq!(problem(json!({"phase": "Running"})), None);
    }
}
