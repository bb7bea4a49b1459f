//! The address and the credentials of a broker, from the Secrets that the user may read.

use std::error::Error;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use redrive_resources::{Broker, RetryPipeline};

use super::cluster::Connected;
use crate::actions::error::{ActionError, chain};
use crate::kubernetes::aws_role::{RoleReference, RoleReferenceError, external_id};
use crate::kubernetes::cluster_id::default_cluster_id;
use crate::kubernetes::connection_secret::{ConnectionSecret, ConnectionSecretError, read_any_endpoint};
use crate::kubernetes::rabbitmq_cluster::{Clusters, resource_of};

/// For code that only passes an endpoint on.
pub(crate) type BrokerEndpoint = redrive_brokers::endpoint::BrokerEndpoint;

/// The endpoint of one of a pipeline's brokers. For a RabbitmqCluster it has the credentials of the default user, and
/// for an AWS role those of the caller, whom the role does not trust.
pub(crate) async fn of_broker(
    cluster: &Connected,
    pipeline: &RetryPipeline,
    broker: &Broker,
) -> Result<BrokerEndpoint, ActionError> {
    if let Some(secret) = broker.secret_ref() {
        return Ok(from_checked_secret(cluster, pipeline, &secret.name, |_| Ok(()))
            .await?
            .with_own_identity());
    }
    if broker.role_arn().is_some() {
        return Ok(RoleReference::of(broker)?.with_own_credentials()?);
    }
    let missing = || ActionError::Invalid("the pipeline refers to no RabbitmqCluster".to_owned());
    let key = resource_of(pipeline).ok_or_else(missing)?;
    match Clusters::new(cluster.client.clone(), Duration::ZERO).read(&key).await {
        Ok(endpoint) => Ok(endpoint.into()),
        Err(error) if is_forbidden(&error) => Err(ActionError::Forbidden(chain(&error))),
        Err(error) => Err(ActionError::Unavailable(chain(&error))),
    }
}

/// The endpoint with the role of a pipeline in this namespace. `cluster_id` is the operator's setting.
pub(crate) async fn from_role(
    cluster: &Connected,
    broker: &Broker,
    cluster_id: Option<&str>,
) -> Result<BrokerEndpoint, ActionError> {
    Ok(RoleReference::of(broker)?
        .assume_for(&read_cluster_id(cluster, cluster_id).await?, &cluster.namespace)?)
}

/// As [`from_role`], for the role that the Secret of an endpoint names.
pub(crate) async fn with_role(
    cluster: &Connected,
    endpoint: BrokerEndpoint,
    cluster_id: Option<&str>,
) -> Result<BrokerEndpoint, ActionError> {
    Ok(endpoint
        .with_external_id(&external_id(&read_cluster_id(cluster, cluster_id).await?, &cluster.namespace)))
}

async fn read_cluster_id(cluster: &Connected, configured: Option<&str>) -> Result<String, ActionError> {
    match configured {
        Some(id) => Ok(id.to_owned()),
        None => Ok(default_cluster_id(&cluster.client).await?),
    }
}

impl From<RoleReferenceError> for ActionError {
    fn from(error: RoleReferenceError) -> Self {
        Self::Invalid(error.to_string())
    }
}

/// The endpoint in a Secret that belongs to no pipeline.
pub(crate) async fn from_secret(
    cluster: &Connected,
    namespace: &str,
    name: &str,
) -> Result<BrokerEndpoint, ActionError> {
    let secrets = Api::<Secret>::namespaced(cluster.client.clone(), namespace);
    read_any_endpoint(&secrets, name).await.map_err(|error| to_action_error(name, error))
}

/// The endpoint in a pipeline's Secret. `check` can refuse the name of each further Secret before any is read.
pub(crate) async fn from_checked_secret(
    cluster: &Connected,
    pipeline: &RetryPipeline,
    name: &str,
    check: impl Fn(&str) -> Result<(), ActionError>,
) -> Result<BrokerEndpoint, ActionError> {
    let secrets = Api::<Secret>::namespaced(cluster.client.clone(), &cluster.namespace);
    let secret =
        ConnectionSecret::read(&secrets, name).await.map_err(|error| to_action_error(name, error))?;
    secret.referenced_names().into_iter().try_for_each(check)?;
    secret
        .into_pipeline_endpoint(&secrets, &pipeline.spec)
        .await
        .map_err(|error| to_action_error(name, error))
}

fn to_action_error(name: &str, error: ConnectionSecretError) -> ActionError {
    match error {
        ConnectionSecretError::Request { source, .. } => ActionError::from(*source),
        ConnectionSecretError::Invalid(error) => {
            ActionError::Invalid(format!("the Secret {name:?} can't be used: {error}"))
        }
    }
}

fn is_forbidden(error: &(dyn Error + 'static)) -> bool {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    causes.any(|cause| matches!(cause.downcast_ref(), Some(kube::Error::Api(status)) if status.code == 403))
}
