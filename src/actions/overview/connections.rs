//! Finds the broker of each pipeline. Pipelines share a broker's answers only if their credentials are equal.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use kube::{Client, ResourceExt};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::RetryPipeline;
use redrive_topology::rights::UsedName;
use tokio::sync::Semaphore;

use super::cache::{AnswerCache, OverviewAttempt};
use super::rows::NO_ANSWER;
use super::watched_broker::{REQUEST_PAUSE, SETTINGS_AGE, WatchedBroker, in_turn};
use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials;
use crate::actions::access::credentials::BrokerEndpoint;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::ActionError;
use crate::actions::read::retries::RetryCountError;
use crate::kubernetes::rabbitmq_cluster::{ClusterFacts, ClusterName, Clusters, check_names, resource_of};

/// The maximum number of different credentials that one overview uses.
const MAX_BROKERS: usize = 50;
const PARALLEL_SECRETS: usize = 8;

/// What a user may see on the broker of a pipeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LiveAccess {
    /// Only the operator's numbers, for this reason.
    Refused(String),
    /// The pipeline's DLQ.
    Pipeline,
    /// Also the DLQs without a pipeline in its vhost.
    Vhost,
    /// Also those in the other vhosts of its broker user.
    Broker,
}

pub(crate) trait BrokerConnector: Send + Sync {
    /// The connection that replays of the pipeline use.
    fn credentials<'a>(
        &'a self,
        pipeline: &'a RetryPipeline,
    ) -> BoxFuture<'a, Result<BrokerEndpoint, ActionError>>;

    fn reach<'a>(
        &'a self,
        namespace: &'a str,
        endpoint: BrokerEndpoint,
    ) -> BoxFuture<'a, Result<ReachedBroker, ActionError>>;

    /// Whether an administrator has listed the Secrets, and their addresses are checked as in the operator. Otherwise
    /// only the address that the operator has reached is contacted.
    fn trusts_addresses(&self) -> bool {
        false
    }

    /// The client that reads the grants of a RabbitmqCluster.
    fn client(&self) -> Client;
}

/// Reads Secrets and forwards ports with the user's own rights.
pub(crate) struct UserConnector(pub(crate) Client);

impl BrokerConnector for UserConnector {
    fn credentials<'a>(
        &'a self,
        pipeline: &'a RetryPipeline,
    ) -> BoxFuture<'a, Result<BrokerEndpoint, ActionError>> {
        let cluster =
            Connected { client: self.client(), namespace: pipeline.namespace().unwrap_or_default() };
        Box::pin(async move {
            let broker = pipeline.spec.broker_for_replays();
            credentials::of_broker(&cluster, pipeline, &broker).await
        })
    }

    fn reach<'a>(
        &'a self,
        namespace: &'a str,
        endpoint: BrokerEndpoint,
    ) -> BoxFuture<'a, Result<ReachedBroker, ActionError>> {
        let cluster = Connected { client: self.client(), namespace: namespace.to_owned() };
        Box::pin(async move { ReachedBroker::unasked(&cluster, &endpoint).await })
    }

    fn client(&self) -> Client {
        self.0.clone()
    }
}

/// Why a pipeline has only the operator's numbers.
#[derive(Debug, thiserror::Error)]
pub(super) enum LiveCountError {
    #[error("{NO_ANSWER}")]
    NoAnswer,
    #[error("the operator has not reached the broker with the current spec")]
    NotReached,
    #[error(
        "the operator has reached the broker at another address than the Secret has, so use redrive inspect"
    )]
    OtherAddress,
    #[error(
        "its broker names further addresses, which are contacted only on request, so use redrive inspect"
    )]
    AdvertisedAddresses,
    #[error("a current count would write to its broker, so use redrive inspect")]
    Collected,
    #[error("each request to its broker is billed")]
    Billed,
    #[error("one list uses at most {MAX_BROKERS} broker users, so choose a namespace")]
    TooManyBrokers,
    #[error("the dead-letter queue is new, missing or unavailable")]
    NotCounted,
    #[error(transparent)]
    Failed(#[from] ActionError),
}

/// The queues that a namespace may know of.
#[derive(Clone)]
pub(super) enum TenantScope {
    /// Only the permissions of the broker user apply.
    BrokerUser,
    Grants {
        cluster: Arc<ClusterFacts>,
        namespace: String,
    },
    /// The RabbitmqCluster can't be read, or only the operator knows the grants.
    Unknown,
}

impl TenantScope {
    /// Without a queue: whether it covers a part of the vhost.
    pub(super) fn covers(&self, vhost: &str, queue: Option<&str>) -> bool {
        match self {
            Self::BrokerUser => true,
            Self::Grants { cluster, namespace } => {
                let name = queue.map(|queue| UsedName::queue("", queue));
                check_names(cluster, namespace, vhost, name.as_slice(), false).is_ok()
            }
            Self::Unknown => false,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct CredentialSource {
    namespace: String,
    secret: Option<String>,
    cluster: Option<ClusterName>,
    /// The pipeline's UID and generation, if its ledger and consumer group are part of the endpoint.
    spec: Option<(String, i64)>,
}

struct TenantCredentials {
    endpoint: Arc<BrokerEndpoint>,
    fingerprint: String,
    scope: TenantScope,
}

/// A short host name can mean another broker in each namespace, so equal credentials are not enough.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct BrokerLogin {
    fingerprint: String,
    id_or_namespace: String,
}

pub(super) struct PipelineConnection {
    pub(super) source: CredentialSource,
    pub(super) broker: Arc<WatchedBroker>,
    pub(super) scope: TenantScope,
    pub(super) may_read_messages: bool,
}

pub(super) struct BrokerConnections {
    secret_turns: Arc<Semaphore>,
    credentials: AnswerCache<CredentialSource, Result<TenantCredentials, ActionError>>,
    brokers: AnswerCache<BrokerLogin, Result<Arc<WatchedBroker>, ActionError>>,
}

impl BrokerConnections {
    pub(super) fn new() -> Self {
        Self {
            secret_turns: Arc::new(Semaphore::new(PARALLEL_SECRETS)),
            credentials: AnswerCache::new(REQUEST_PAUSE),
            brokers: AnswerCache::new(REQUEST_PAUSE),
        }
    }

    /// `used` collects the logins of one overview.
    pub(super) fn of_pipeline(
        &self,
        pipeline: &Arc<RetryPipeline>,
        connector: &Arc<dyn BrokerConnector>,
        used: &mut HashSet<BrokerLogin>,
        attempt: &OverviewAttempt,
    ) -> Result<PipelineConnection, LiveCountError> {
        match pipeline.spec.broker.capabilities().kind {
            // The operator already pays for a count, and a tenant's spec must not put the user's own identity to use.
            BrokerKind::Sqs => return Err(LiveCountError::Billed),
            // The operator can't vouch for each bootstrap server, advertised broker, registry and token endpoint.
            BrokerKind::Kafka if !connector.trusts_addresses() => {
                return Err(LiveCountError::AdvertisedAddresses);
            }
            BrokerKind::Nats if !connector.trusts_addresses() => return Err(LiveCountError::Collected),
            BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Nats => {}
        }
        // Only the operator checks the address and the grants.
        let status = pipeline.status.as_ref().filter(|status| {
            status.effective.is_some() && status.observed_generation == pipeline.metadata.generation
        });
        let status = status.filter(|_| !pipeline.spec.suspend).ok_or(LiveCountError::NotReached)?;
        let address_hash = status.broker_address_hash.as_ref().ok_or(LiveCountError::NotReached)?;
        let namespace = pipeline.namespace().unwrap_or_default();
        let broker = pipeline.spec.broker_for_replays();
        let secret = broker.secret_ref().map(|secret| secret.name.clone());
        let spec =
            pipeline.uid().zip(pipeline.metadata.generation).filter(|_| broker.capabilities().has_ledger);
        let source =
            CredentialSource { namespace: namespace.clone(), secret, cluster: resource_of(pipeline), spec };
        let request =
            in_turn(self.secret_turns.clone(), read_credentials(connector.clone(), pipeline.clone()));
        let answer =
            self.credentials.get(source.clone(), attempt, |last| last.is_older_than(SETTINGS_AGE), request);
        let answer = answer.ok_or(LiveCountError::NoAnswer)?;
        let credentials = answer.value.as_ref().map_err(ActionError::clone)?;
        // A tenant chooses the address, and the user has not asked to connect to it.
        if !connector.trusts_addresses() && credentials.endpoint.address_hash() != *address_hash {
            return Err(LiveCountError::OtherAddress);
        }
        let may_read_messages = connector.trusts_addresses() || credentials.endpoint.has_one_host();

        let id_or_namespace = status.broker_id.clone().unwrap_or_else(|| namespace.clone());
        let login = BrokerLogin { fingerprint: credentials.fingerprint.clone(), id_or_namespace };
        if used.len() >= MAX_BROKERS && !used.contains(&login) {
            return Err(LiveCountError::TooManyBrokers);
        }
        used.insert(login.clone());
        // A forwarded port ends with its pod.
        let is_usable = |broker: &Arc<WatchedBroker>| !broker.reached.has_lost_forwarding();
        let request = connect(connector.clone(), namespace, credentials.endpoint.clone());
        let broker =
            self.brokers.get(login, attempt, |last| !last.value.as_ref().is_ok_and(is_usable), request);
        let broker = broker.ok_or(LiveCountError::NoAnswer)?.value.clone()?;
        Ok(PipelineConnection { source, broker, scope: credentials.scope.clone(), may_read_messages })
    }
}

async fn read_credentials(
    connector: Arc<dyn BrokerConnector>,
    pipeline: Arc<RetryPipeline>,
) -> Result<TenantCredentials, ActionError> {
    let endpoint = Arc::new(connector.credentials(&pipeline).await?);
    let namespace = pipeline.namespace().unwrap_or_default();
    let scope = match resource_of(&pipeline).filter(|name| name.namespace != namespace) {
        // Without vhosts, the other queues can be those of any tenant.
        None if !endpoint.capabilities().has_vhosts => TenantScope::Unknown,
        None => TenantScope::BrokerUser,
        Some(name) => match Clusters::new(connector.client(), Duration::ZERO).facts(&name).await {
            Ok(cluster) => TenantScope::Grants { cluster, namespace },
            Err(_) => TenantScope::Unknown,
        },
    };
    Ok(TenantCredentials { fingerprint: endpoint.fingerprint(), endpoint, scope })
}

async fn connect(
    connector: Arc<dyn BrokerConnector>,
    namespace: String,
    endpoint: Arc<BrokerEndpoint>,
) -> Result<Arc<WatchedBroker>, ActionError> {
    let reached = connector.reach(&namespace, BrokerEndpoint::clone(&endpoint)).await?;
    Ok(Arc::new(WatchedBroker::new(Arc::new(reached), endpoint.base_url())))
}

/// The reason until a connection has counted them.
pub(super) fn explain_uncounted_retries(pipeline: &RetryPipeline) -> RetryCountError {
    match pipeline.spec.broker.capabilities().kind {
        BrokerKind::RabbitMq => RetryCountError::NotCounted,
        BrokerKind::Kafka => RetryCountError::InRetryTopics,
        BrokerKind::Sqs => RetryCountError::InWorkQueue,
        BrokerKind::Nats => RetryCountError::InStream,
    }
}
