//! The address and the credentials of a broker, from the Secrets that the user may read.

use std::error::Error;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::Api;

use super::cluster::Connected;
use super::error::{ActionError, chain};
use crate::api::{Broker, RetryPipeline};
use crate::brokers::rabbitmq::Endpoint;
use crate::kubernetes::rabbitmq_cluster::{Clusters, resource_of};

/// The endpoint of one of a pipeline's brokers. For a RabbitmqCluster it has the credentials of the default user.
pub(crate) async fn of_broker(
    cluster: &Connected,
    pipeline: &RetryPipeline,
    broker: &Broker,
) -> Result<Endpoint, ActionError> {
    if let Broker::SecretRef(secret) = broker {
        return from_secret(cluster, &cluster.namespace, &secret.name).await;
    }
    let missing = || ActionError::Invalid("the pipeline refers to no RabbitmqCluster".to_owned());
    let key = resource_of(pipeline).ok_or_else(missing)?;
    match Clusters::new(cluster.client.clone(), Duration::ZERO).read(&key).await {
        Ok(endpoint) => Ok(Endpoint::clone(&endpoint)),
        Err(error) if is_forbidden(&error) => Err(ActionError::Forbidden(chain(&error))),
        Err(error) => Err(ActionError::Unavailable(chain(&error))),
    }
}

pub(crate) async fn from_secret(
    cluster: &Connected,
    namespace: &str,
    name: &str,
) -> Result<Endpoint, ActionError> {
    let secret = Api::<Secret>::namespaced(cluster.client.clone(), namespace).get(name).await?;
    let data = secret.data.unwrap_or_default().into_iter().map(|(key, value)| (key, value.0)).collect();
    Endpoint::from_secret(&data)
        .map_err(|error| ActionError::Invalid(format!("the Secret {name:?} can't be used: {error}")))
}

fn is_forbidden(error: &(dyn Error + 'static)) -> bool {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    causes.any(|cause| matches!(cause.downcast_ref(), Some(kube::Error::Api(status)) if status.code == 403))
}
