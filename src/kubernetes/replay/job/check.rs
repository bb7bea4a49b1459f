//! Starts the pod of a worker without a replay, to find out whether the cluster runs it.

use std::time::Duration;

use kube::ResourceExt;
use kube::api::{DeleteParams, PostParams};

use super::manifest::check_manifest;
use super::pods::{pod_end, termination};
use super::{JobError, Jobs, call, undescribed};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of polls of the pod.
const MAX_POLLS: u32 = 60;
/// The number of polls that must find a problem before it is reported.
const CONFIRMATIONS: u32 = 5;

impl Jobs {
    /// Returns why a worker would not start, or `None` if one has started.
    pub(crate) async fn check_start(&self) -> Result<Option<String>, JobError> {
        let job = check_manifest(&self.template).map_err(undescribed)?;
        let name = call("Job", "created", self.jobs().create(&PostParams::default(), &job)).await?.name_any();
        let problem = self.await_start(&name).await;
        if let Err(error) = self.jobs().delete(&name, &DeleteParams::background()).await {
            tracing::debug!(%error, "the Job of the check stays until its time to live ends");
        }
        problem
    }

    async fn await_start(&self, job: &str) -> Result<Option<String>, JobError> {
        let mut findings = 0;
        for _ in 0..MAX_POLLS {
            tokio::time::sleep(POLL_INTERVAL).await;
            let pod = self.newest_pod(job).await?;
            if let Some(ended) = pod.as_ref().and_then(termination) {
                return Ok(pod.as_ref().filter(|_| ended.exit_code != 0).and_then(pod_end));
            }
            let problem = self.find_problem(job, pod.as_ref()).await?;
            findings += u32::from(problem.is_some());
            if findings == CONFIRMATIONS {
                return Ok(problem);
            }
        }
        Ok(Some(format!("its pod has not started within {:?}", POLL_INTERVAL * MAX_POLLS)))
    }
}
