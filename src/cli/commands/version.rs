//! `redrive version`: the versions of this binary and of the operators in the cluster.

use k8s_openapi::api::apps::v1::Deployment;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use serde::Serialize;

use crate::actions::access::cluster::Connected;
use crate::cli::cluster::{Cluster, ClusterError, answered};
use crate::cli::render::output::OutputFormat;
use crate::cli::{CommandError, CommandOutcome};

/// The label selector for the chart's Deployment.
pub(in crate::cli) const SELECTOR: &str = "app.kubernetes.io/name=redrive";
const VERSION: &str = "app.kubernetes.io/version";

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct VersionArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Serialize)]
struct Versions {
    client: &'static str,
    operators: Vec<Operator>,
    /// The error that prevented listing the operators.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

#[derive(Serialize)]
struct Operator {
    namespace: String,
    name: String,
    version: String,
    image: String,
}

pub(in crate::cli) fn run(arguments: &VersionArguments) -> CommandOutcome {
    let (operators, error) = match crate::cli::block_on(operators(&arguments.cluster)) {
        Ok(operators) => (operators, None),
        Err(error) => (Vec::new(), Some(error.to_string())),
    };
    let versions = Versions { client: env!("CARGO_PKG_VERSION"), operators, error };
    arguments.output.print(&versions, &versions.text())
}

async fn operators(cluster: &Cluster) -> Result<Vec<Operator>, CommandError> {
    Ok(deployments(&cluster.connect().await?).await?.iter().map(Operator::new).collect())
}

/// The operators that the chart has installed; for a user who may not list all, those of the user's namespace.
pub(in crate::cli) async fn deployments(cluster: &Connected) -> Result<Vec<Deployment>, ClusterError> {
    labelled_deployments(cluster, SELECTOR).await
}

/// Lists all namespaces, or the user's namespace if that is forbidden.
pub(in crate::cli) async fn labelled_deployments(
    cluster: &Connected,
    selector: &str,
) -> Result<Vec<Deployment>, ClusterError> {
    let labelled = ListParams::default().labels(selector);
    let mut found = Api::<Deployment>::all(cluster.client.clone()).list(&labelled).await;
    if matches!(&found, Err(kube::Error::Api(status)) if status.code == 403)
        && let Ok(own) = cluster.api::<Deployment>().list(&labelled).await
        && !own.items.is_empty()
    {
        found = Ok(own);
    }
    Ok(answered(async { found }).await?.items)
}

/// The vhost of an operator's audit stream, and the name of its Secret.
pub(in crate::cli) fn audit_settings(deployment: &Deployment) -> Option<(String, String)> {
    variable(deployment, "REDRIVE_AUDIT_VHOST").zip(variable(deployment, "REDRIVE_AUDIT_SECRET"))
}

/// An environment variable of an operator, unless it is empty.
pub(in crate::cli) fn variable(deployment: &Deployment, name: &str) -> Option<String> {
    let pod = deployment.spec.as_ref()?.template.spec.as_ref()?;
    let mut variables = pod.containers.iter().flat_map(|one| one.env.iter().flatten());
    variables.find(|variable| variable.name == name)?.value.clone().filter(|value| !value.is_empty())
}

impl Operator {
    fn new(deployment: &Deployment) -> Self {
        let pod = deployment.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let image = pod.and_then(|pod| pod.containers.first()?.image.clone());
        Self {
            namespace: deployment.namespace().unwrap_or_default(),
            name: deployment.name_any(),
            version: deployment.labels().get(VERSION).cloned().unwrap_or_default(),
            image: image.unwrap_or_default(),
        }
    }
}

impl Versions {
    fn text(&self) -> String {
        let mut lines = vec![format!("client    {}", self.client)];
        let operator = |one: &Operator| {
            format!("operator  {} ({}/{}, image {})", one.version, one.namespace, one.name, one.image)
        };
        lines.extend(self.operators.iter().map(operator));
        match &self.error {
            Some(error) => lines.push(format!("operator  unknown: {error}")),
            None if self.operators.is_empty() => {
                lines.push("operator  none that the Helm chart installed".to_owned())
            }
            None => {}
        }
        lines.join("\n") + "\n"
    }
}
