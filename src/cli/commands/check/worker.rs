//! Checks that an operator's replay workers can start.

use k8s_openapi::api::apps::v1::Deployment;
use kube::ResourceExt as _;

use super::part::{CheckedPart, PartState};
use crate::actions::access::cluster::Connected;
use crate::cli::commands::version::variable;
use crate::cli::render::units::worker_memory;
use crate::controller::ReplaySettings;
use crate::kubernetes::replay::MEMORY;
use crate::kubernetes::replay::job::{JobError, Jobs};

const PART: &str = "replay worker";
const POD_TEMPLATE: &str = "REDRIVE_REPLAY_POD_TEMPLATE";

/// Which variable of the operator's Deployment is invalid. Each variant has the message of the flag's parser.
#[derive(Debug, thiserror::Error)]
enum WorkerVariableError {
    #[error("{0}")]
    Memory(String),
    #[error("{0}")]
    PodTemplate(String),
}

/// Starts a replay worker pod as the operator would. Only a real pod reveals every refusal by admission, the scheduler
/// and the node.
pub(super) async fn check(cluster: &Connected, deployment: &Deployment) -> CheckedPart {
    let containers =
        deployment.spec.iter().flat_map(|spec| &spec.template.spec).flat_map(|pod| &pod.containers);
    let has_flags = containers.flat_map(|one| &one.args).flatten().any(|word| word.starts_with("--replay-"));
    match variable(deployment, "REDRIVE_REPLAY_RUNNER").filter(|_| !has_flags).as_deref() {
        Some("job") if variable(deployment, POD_TEMPLATE).is_some() => {}
        Some("job") => {
            return CheckedPart::new(PART, PartState::NotChecked, "the chart is older than this command");
        }
        Some(_) => return CheckedPart::new(PART, PartState::Works, "it runs inside the operator"),
        None => {
            return CheckedPart::new(
                PART,
                PartState::NotChecked,
                "its settings are not those of the chart values",
            );
        }
    }
    let settings = match settings(deployment) {
        Ok(settings) => settings,
        Err(why) => return CheckedPart::new(PART, PartState::Problem, why),
    };
    let namespace = settings.namespace.clone().or_else(|| deployment.namespace()).unwrap_or_default();
    let jobs = Jobs::new(cluster.client.clone(), settings.job_template(namespace.clone(), false));
    match jobs.check_start().await {
        Ok(None) => CheckedPart::new(
            PART,
            PartState::Works,
            format!("a test pod has run in the namespace {namespace}"),
        ),
        Ok(Some(why)) => CheckedPart::new(
            PART,
            PartState::Problem,
            format!("it can't start (see the chart value replays.podTemplate): {why}"),
        ),
        Err(error) if lacks_right(&error) => CheckedPart::new(
            PART,
            PartState::NotChecked,
            format!("you may not create Jobs, or list pods and events, in the namespace {namespace}"),
        ),
        Err(error) => CheckedPart::new(PART, PartState::Problem, error.to_string()),
    }
}

/// Whether RBAC has refused the request. Quotas and admission policies also return 403, but with another message.
fn lacks_right(JobError::Refused { source, .. }: &JobError) -> bool {
    matches!(&**source, kube::Error::Api(status) if status.code == 403 && status.message.contains(" in API group "))
}

fn settings(deployment: &Deployment) -> Result<ReplaySettings, WorkerVariableError> {
    let defaults = ReplaySettings::default();
    let value = |name| variable(deployment, name);
    Ok(ReplaySettings {
        namespace: value("REDRIVE_REPLAY_NAMESPACE"),
        image: value("REDRIVE_REPLAY_IMAGE").unwrap_or(defaults.image),
        service_account: value("REDRIVE_REPLAY_SERVICE_ACCOUNT").unwrap_or(defaults.service_account),
        memory: value(MEMORY)
            .map_or(Ok(defaults.memory), |text| worker_memory(&text))
            .map_err(WorkerVariableError::Memory)?,
        host_network: value("REDRIVE_REPLAY_HOST_NETWORK").is_some_and(|text| text == "true"),
        pod_template: value(POD_TEMPLATE)
            .unwrap_or_default()
            .parse()
            .map_err(WorkerVariableError::PodTemplate)?,
        ..defaults
    })
}
