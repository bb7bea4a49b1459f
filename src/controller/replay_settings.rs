//! The operator's settings for replays.

use std::time::Duration;

use redrive_replay::settings::ReadResources;

use crate::kubernetes::replay::job::{JobTemplate, WorkerPodTemplate};

/// Where workers run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WorkerMode {
    /// Each in the pod of a Job.
    #[default]
    Job,
    /// As tasks of the operator, for development and small installations.
    InProcess,
}

/// The location of the audit stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditStream {
    /// The vhost of the stream `redrive.audit`; it must exist. With a Secret for Kafka, the name of the topic.
    pub vhost: String,
    /// The connection Secret, in the operator's namespace.
    pub secret: String,
}

/// The operator's settings for replays.
#[derive(Clone, Debug)]
pub struct ReplaySettings {
    /// Where workers run.
    pub worker_mode: WorkerMode,
    /// The namespace of Jobs and the audit trail's Secret; by default the operator's own.
    pub namespace: Option<String>,
    /// The image of workers.
    pub image: String,
    /// The service account of workers, in the same namespace.
    pub service_account: String,
    /// The memory limit of a worker, in MiB.
    pub memory: u32,
    /// Whether workers use the node's network.
    pub host_network: bool,
    /// The template that is merged into the pods of workers.
    pub pod_template: WorkerPodTemplate,
    /// The durable audit trail.
    pub audit: Option<AuditStream>,
    /// Whether workers inside the operator print audit records on standard output; those in Jobs
    /// always do.
    pub print_records: bool,
    /// Whether an approval counts although no admission policy verifies the approver.
    pub allow_unverified_approval: bool,
    /// The time after which an approval expires.
    pub approval_lasts: Duration,
    /// How long a new replay waits for a pipeline that is missing, suspended or not Ready.
    pub patience: Duration,
    /// Environment variables of workers in Jobs.
    pub worker_environment: Vec<(String, String)>,
}

impl ReplaySettings {
    pub(crate) fn job_template(&self, namespace: String, allow_local_brokers: bool) -> JobTemplate {
        JobTemplate {
            namespace,
            image: self.image.clone(),
            service_account: self.service_account.clone(),
            memory: self.memory,
            host_network: self.host_network,
            environment: self.worker_environment.clone(),
            allow_local_brokers,
            pod: self.pod_template.clone(),
        }
    }
}

/// The image of this version, as `hack/lib/project.sh` names it.
fn released_image() -> String {
    let name = env!("CARGO_PKG_REPOSITORY").trim_start_matches("https://github.com/").to_lowercase();
    format!("ghcr.io/{name}:{}", env!("CARGO_PKG_VERSION"))
}

impl Default for ReplaySettings {
    fn default() -> Self {
        Self {
            worker_mode: WorkerMode::default(),
            namespace: None,
            image: released_image(),
            service_account: "redrive-replay-worker".to_owned(),
            memory: ReadResources::DEFAULT_MEMORY,
            host_network: false,
            pod_template: WorkerPodTemplate::default(),
            audit: None,
            print_records: true,
            allow_unverified_approval: false,
            approval_lasts: Duration::from_secs(24 * 3_600),
            patience: Duration::from_secs(60),
            worker_environment: Vec::new(),
        }
    }
}
