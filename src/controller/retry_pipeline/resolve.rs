//! Resolves the broker reference in a spec to an endpoint.

use std::sync::Arc;

use kube::ResourceExt;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_resources::conditions::PipelineReason;
use redrive_resources::{Broker, RetryPipeline};
use redrive_topology::rights::{UsedName, uses};
use redrive_topology::validate::Pipeline;

use super::super::Context;
use super::super::secrets::{self, SecretKey};
use super::secret_grants::{self, SecretGrantError};
use crate::kubernetes::aws_role::{RoleReference, RoleReferenceError, external_id};
use crate::kubernetes::rabbitmq_cluster;
use crate::kubernetes::rabbitmq_cluster::{
    ClusterFacts, ClusterName, check_names, check_namespace, resource_of,
};

/// Why the broker of a pipeline can't be found, or may not be used by it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ResolveError {
    /// The RabbitmqCluster can't be used.
    #[error(transparent)]
    Cluster(#[from] rabbitmq_cluster::ClusterError),
    /// The connection Secret can't be used.
    #[error(transparent)]
    Secret(#[from] secrets::SecretError),
    /// The connection Secret does not grant a topic or queue.
    #[error(transparent)]
    Grant(#[from] SecretGrantError),
    #[error(transparent)]
    Role(#[from] RoleReferenceError),
}

impl ResolveError {
    pub(crate) fn reason(&self) -> PipelineReason {
        match self {
            Self::Cluster(error) => error.reason(),
            Self::Grant(_) => PipelineReason::NamespaceNotAllowed,
            Self::Role(_) => PipelineReason::InvalidSpec,
            Self::Secret(secrets::SecretError::NotFound { .. } | secrets::SecretError::Invalid { .. }) => {
                PipelineReason::SecretNotFound
            }
            Self::Secret(secrets::SecretError::Forbidden(_) | secrets::SecretError::Unreadable { .. }) => {
                PipelineReason::Progressing
            }
        }
    }

    /// Whether only a user's change can help. A missing Secret is not permanent: it is often created a
    /// moment later.
    pub(crate) fn is_permanent(&self) -> bool {
        matches!(self, Self::Grant(_) | Self::Role(_))
            || matches!(self, Self::Cluster(error) if error.is_permanent())
    }

    /// Whether the credentials are missing or invalid, and not just temporarily unreadable.
    pub(crate) fn is_gone(&self) -> bool {
        match self {
            Self::Cluster(error) => error.is_missing(),
            Self::Secret(error) => is_gone(error),
            Self::Grant(_) | Self::Role(_) => false,
        }
    }

    /// Whether the RabbitmqCluster is deleted or being deleted, so that nothing is left to clean up.
    pub(crate) fn is_broker_gone(&self) -> bool {
        matches!(self, Self::Cluster(error) if error.is_cluster_gone())
    }

    /// Whether Redrive must not contact the broker for this pipeline until the error is fixed.
    pub(crate) fn parks(&self) -> bool {
        matches!(self, Self::Grant(_) | Self::Role(_))
            || matches!(self, Self::Cluster(error) if error.parks())
    }
}

fn is_gone(error: &secrets::SecretError) -> bool {
    matches!(error, secrets::SecretError::NotFound { .. } | secrets::SecretError::Invalid { .. })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum BrokerReference {
    /// A connection Secret in the pipeline's namespace.
    Secret(SecretKey),
    /// A RabbitmqCluster.
    Cluster(ClusterName),
}

/// The broker reference of a pipeline.
pub(super) fn source(object: &RetryPipeline) -> BrokerReference {
    match object.spec.broker.secret_ref() {
        Some(secret) => {
            BrokerReference::Secret((object.namespace().unwrap_or_default(), secret.name.clone()))
        }
        None => BrokerReference::Cluster(resource_of(object).unwrap_or_default()),
    }
}

/// The broker of a pipeline.
pub(crate) struct ResolvedBroker {
    pub(crate) endpoint: Arc<Endpoint>,
    /// The RabbitmqCluster, if the pipeline refers to one.
    pub(crate) cluster: Option<Arc<ClusterFacts>>,
}

impl ResolvedBroker {
    /// The UID of the cluster.
    pub(super) fn cluster_uid(&self) -> Option<String> {
        self.cluster.as_ref().map(|cluster| cluster.uid.clone())
    }

    /// Registers the cluster, so that its events are read with the cluster's own credentials.
    pub(super) fn record_events_source(
        &self,
        object: &RetryPipeline,
        endpoint: &Arc<Endpoint>,
        context: &Context,
    ) {
        if let Some(cluster) = &self.cluster {
            let key = cluster.key.clone();
            let vhost = cluster.events_vhost.clone();
            context.event_sources.add(&super::uid(object), key, endpoint, vhost);
        }
    }

    /// Checks that the cluster's owner grants this pipeline all names that it uses.
    pub(super) fn check_rights(
        &self,
        object: &RetryPipeline,
        pipeline: &Pipeline,
        context: &Context,
    ) -> Result<(), ResolveError> {
        let everything = context.settings.cluster_wide_rights;
        let Some(cluster) = &self.cluster else { return Ok(()) };
        let originals = object.spec.originals_queue();
        let mut names = uses(pipeline);
        names.extend(originals.map(|queue| UsedName::queue("replayPolicy.originalsQueue", &queue)));
        check_uses(cluster, object, &names, everything)
    }
}

fn check_uses(
    cluster: &ClusterFacts,
    object: &RetryPipeline,
    uses: &[UsedName],
    everything: bool,
) -> Result<(), ResolveError> {
    let namespace = object.namespace().unwrap_or_default();
    Ok(check_names(cluster, &namespace, object.spec.vhost(), uses, everything)?)
}

/// Checks that the owner of a pipeline's cluster grants its namespace these names as well. With a
/// connection Secret for RabbitMQ every name is allowed.
pub(crate) async fn check_also(
    object: &RetryPipeline,
    uses: &[UsedName],
    context: &Context,
) -> Result<(), ResolveError> {
    let broker = object.spec.broker_for_replays();
    if !broker.has_topology() {
        return polled_endpoint(object, &broker, uses, context, false).await.map(drop);
    }
    let everything = context.settings.cluster_wide_rights;
    match resource_of(object) {
        Some(key) => check_uses(&*context.clusters.facts(&key).await?, object, uses, everything),
        None => Ok(()),
    }
}

/// The endpoint for replays and surveys, with the credentials of `replayPolicy.secretRef` if that is set. `is_fresh`
/// bypasses the cache, because the Secret may have been corrected.
pub(crate) async fn replay_endpoint(
    object: &RetryPipeline,
    context: &Context,
    is_fresh: bool,
) -> Result<BrokerEndpoint, ResolveError> {
    let broker = object.spec.broker_for_replays();
    if !broker.has_topology() {
        return polled_endpoint(object, &broker, &object.spec.used_queues(), context, is_fresh).await;
    }
    let own = object.spec.replay_policy.as_ref().and_then(|policy| policy.secret_ref.as_ref());
    let endpoint = match own.map(|secret| (object.namespace().unwrap_or_default(), secret.name.clone())) {
        Some(key) if is_fresh => context.secrets.current_endpoint(&key).await?,
        Some(key) => context.secrets.endpoint(&key).await?,
        None => {
            let found = find(object, context).await?;
            if is_fresh { fresh_endpoint(object, context).await? } else { found.endpoint }
        }
    };
    Ok(endpoint.into())
}

/// The endpoint of one of the connections of a pipeline without a topology. A Secret must grant `uses`.
pub(super) async fn polled_endpoint(
    object: &RetryPipeline,
    broker: &Broker,
    uses: &[UsedName],
    context: &Context,
    is_fresh: bool,
) -> Result<BrokerEndpoint, ResolveError> {
    let namespace = object.namespace().unwrap_or_default();
    let Some(secret) = broker.secret_ref() else {
        return Ok(RoleReference::of(broker)?.assume_for(&context.cluster, &namespace)?);
    };
    let key = (namespace.clone(), secret.name.clone());
    let connection = match is_fresh {
        true => context.secrets.current_connection(&key).await,
        false => context.secrets.connection(&key).await,
    };
    let connection = connection.map_err(|error| error.for_pipeline(&object.spec))?;
    let noun = broker.capabilities().words.queue;
    secret_grants::check(connection.grants.as_deref(), &secret.name, &namespace, noun, uses)?;
    let endpoint =
        connection.for_pipeline(&object.spec).map_err(|error| secrets::SecretError::invalid(&key, error))?;
    Ok(endpoint.with_external_id(&external_id(&context.cluster, &namespace)))
}

/// Resolves a pipeline's RabbitMQ broker. A cluster's allowed namespaces are checked before its Secrets and Service are
/// read, so that any other namespace learns nothing about them.
pub(crate) async fn find(object: &RetryPipeline, context: &Context) -> Result<ResolvedBroker, ResolveError> {
    match source(object) {
        BrokerReference::Secret(key) => {
            // A new pipeline bypasses the cache: its Secret may just have been changed to another broker.
            let is_new = object.status.as_ref().is_none_or(|status| status.broker_id.is_none());
            let endpoint = match is_new {
                true => context.secrets.current_endpoint(&key).await?,
                false => context.secrets.endpoint(&key).await?,
            };
            Ok(ResolvedBroker { endpoint, cluster: None })
        }
        BrokerReference::Cluster(key) => {
            let cluster = allowed(object, &key, context).await?;
            let endpoint = context.clusters.endpoint(&cluster).await?;
            Ok(ResolvedBroker { endpoint, cluster: Some(cluster) })
        }
    }
}

async fn allowed(
    object: &RetryPipeline,
    key: &ClusterName,
    context: &Context,
) -> Result<Arc<ClusterFacts>, ResolveError> {
    let cluster = context.clusters.facts(key).await?;
    check_namespace(&cluster, &object.namespace().unwrap_or_default())?;
    Ok(cluster)
}

/// The endpoint, read now and not from the cache.
pub(crate) async fn fresh_endpoint(
    object: &RetryPipeline,
    context: &Context,
) -> Result<Arc<Endpoint>, ResolveError> {
    match source(object) {
        BrokerReference::Secret(key) => Ok(context.secrets.read(&key).await?),
        BrokerReference::Cluster(key) => Ok(context.clusters.read(&key).await?),
    }
}

/// The endpoint, or the last known one if the Secret was deleted. Grants are not checked: objects that
/// were declared with a grant are cleaned up without it as well.
pub(super) async fn last_endpoint(
    object: &RetryPipeline,
    context: &Context,
) -> Result<Arc<Endpoint>, ResolveError> {
    match source(object) {
        BrokerReference::Secret(key) => match context.secrets.endpoint(&key).await {
            Err(error) if is_gone(&error) => {
                context.secrets.last_known(&key).ok_or(ResolveError::Secret(error))
            }
            result => Ok(result?),
        },
        BrokerReference::Cluster(key) => {
            let facts = context.clusters.facts(&key).await?;
            match context.clusters.endpoint(&facts).await {
                Err(error) if error.is_missing() && !error.is_cluster_gone() => {
                    context.clusters.last_known(&key).ok_or(ResolveError::Cluster(error))
                }
                result => Ok(result?),
            }
        }
    }
}

/// The UID of the cluster that has replaced the one on which a pipeline was declared; `None` if that one
/// still exists, or if the cluster can't be read.
pub(super) async fn another_cluster(object: &RetryPipeline, context: &Context) -> Option<String> {
    let built_on = object.status.as_ref()?.cluster_uid.as_ref()?;
    let facts = context.clusters.facts(&resource_of(object)?).await.ok()?;
    (facts.uid != *built_on).then(|| facts.uid.clone())
}
