//! The address and the credentials of any broker, and the one place that creates its client.

use std::collections::BTreeMap;
use std::sync::Arc;

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::sqs::format::address::{SqsAddress, SqsAddressError};

use super::address_guard::AddressGuard;
use super::interface::{Broker, Capabilities, RecordStream};
#[cfg(feature = "kafka")]
use super::kafka::{Kafka, config::ConfigError, config::KafkaEndpoint, config::SecretSource};
use super::kafka_options::{KafkaOptions, RoleAccess};
#[cfg(feature = "nats")]
use super::nats::{Nats, endpoint::NatsEndpoint};
use super::rabbitmq::audit_stream::AuditStreamAddress;
use super::rabbitmq::{Endpoint, EndpointError, RabbitMq};
#[cfg(feature = "sqs")]
use super::sqs::{Sqs, credentials::CredentialSourceError, endpoint::SqsEndpoint};

/// Why a build without the Cargo feature refuses Kafka.
#[cfg(not(feature = "kafka"))]
pub const NO_KAFKA: &str =
    "this build of Redrive has no Kafka client: use a release, or build it with --features kafka";

/// Why a Secret yields no endpoint. It names a setting, never its value.
#[derive(Debug, thiserror::Error)]
pub enum KafkaSecretError {
    #[cfg(feature = "kafka")]
    #[error(transparent)]
    Setting(#[from] ConfigError),
    #[cfg(not(feature = "kafka"))]
    #[error("{NO_KAFKA}")]
    NoClient,
}

#[derive(Debug, thiserror::Error)]
pub enum SqsEndpointError {
    #[error(transparent)]
    Address(#[from] SqsAddressError),
    #[cfg(feature = "sqs")]
    #[error(transparent)]
    Credentials(#[from] CredentialSourceError),
    #[cfg(not(feature = "sqs"))]
    #[error("this build of Redrive has no SQS client: use a release, or build it with --features sqs")]
    NoClient,
}

#[derive(Clone, Debug)]
pub enum BrokerEndpoint {
    RabbitMq(Arc<Endpoint>),
    #[cfg(feature = "kafka")]
    Kafka {
        endpoint: Arc<KafkaEndpoint>,
        options: KafkaOptions,
    },
    #[cfg(feature = "sqs")]
    Sqs(Arc<SqsEndpoint>),
    #[cfg(feature = "nats")]
    Nats(Arc<NatsEndpoint>),
}

impl BrokerEndpoint {
    /// From the keys of a Secret for Kafka. `ca` verifies the brokers.
    #[cfg_attr(not(feature = "kafka"), expect(unused_variables))]
    pub fn from_kafka_secret(
        data: &BTreeMap<String, Vec<u8>>,
        ca: Option<&[u8]>,
    ) -> Result<Self, KafkaSecretError> {
        #[cfg(not(feature = "kafka"))]
        return Err(KafkaSecretError::NoClient);
        #[cfg(feature = "kafka")]
        Ok(Self::Kafka {
            endpoint: Arc::new(KafkaEndpoint::from_secret(SecretSource { data, ca })?),
            options: KafkaOptions::default(),
        })
    }

    /// With the rights of this process, so never for a pipeline in the cluster.
    #[cfg_attr(not(feature = "sqs"), expect(unused_variables))]
    pub fn from_sqs_address(address: &SqsAddress) -> Result<Self, SqsEndpointError> {
        #[cfg(not(feature = "sqs"))]
        return Err(SqsEndpointError::NoClient);
        #[cfg(feature = "sqs")]
        Ok(Self::Sqs(Arc::new(SqsEndpoint::with_default_chain(address))))
    }

    /// From the access keys in a Secret.
    #[cfg_attr(not(feature = "sqs"), expect(unused_variables))]
    pub fn from_sqs_secret(region: &str, data: &BTreeMap<String, Vec<u8>>) -> Result<Self, SqsEndpointError> {
        #[cfg(not(feature = "sqs"))]
        return Err(SqsEndpointError::NoClient);
        #[cfg(feature = "sqs")]
        Ok(Self::Sqs(Arc::new(SqsEndpoint::with_secret(&SqsAddress::new(region, None, None)?, data)?)))
    }

    /// Its client refuses a role that does not require `external_id`.
    #[cfg_attr(not(feature = "sqs"), expect(unused_variables))]
    pub fn from_sqs_role(region: &str, arn: &str, external_id: &str) -> Result<Self, SqsEndpointError> {
        #[cfg(not(feature = "sqs"))]
        return Err(SqsEndpointError::NoClient);
        #[cfg(feature = "sqs")]
        Ok(Self::Sqs(Arc::new(SqsEndpoint::with_role(
            &SqsAddress::new(region, None, None)?,
            arn,
            external_id,
        )?)))
    }

    #[cfg_attr(not(feature = "nats"), expect(unused_variables))]
    pub fn from_nats_secret(data: &BTreeMap<String, Vec<u8>>) -> Result<Self, EndpointError> {
        #[cfg(not(feature = "nats"))]
        return Err(EndpointError::invalid(
            "url",
            "names NATS, for which this build of Redrive has no client",
            "use a release, or build it with --features nats",
        ));
        #[cfg(feature = "nats")]
        Ok(Self::Nats(Arc::new(NatsEndpoint::from_secret(data)?)))
    }

    /// `None` for another broker.
    #[cfg_attr(not(feature = "kafka"), expect(unused_variables))]
    pub fn with_kafka_options(&self, options: KafkaOptions) -> Option<Self> {
        match self {
            Self::RabbitMq(_) => None,
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, .. } => Some(Self::Kafka { endpoint: endpoint.clone(), options }),
            #[cfg(feature = "sqs")]
            Self::Sqs(_) => None,
            #[cfg(feature = "nats")]
            Self::Nats(_) => None,
        }
    }

    /// The IAM role that its Secret names, until [`Self::with_role_access`] is called.
    pub fn unbound_role(&self) -> Option<&str> {
        #[cfg(feature = "kafka")]
        if let Self::Kafka { endpoint, .. } = self {
            return endpoint.unbound_role();
        }
        None
    }

    #[cfg_attr(not(feature = "kafka"), expect(unused_variables, unused_mut))]
    fn with_role_access(mut self, access: RoleAccess<'_>) -> Self {
        #[cfg(feature = "kafka")]
        if let Self::Kafka { endpoint, .. } = &mut self {
            Arc::make_mut(endpoint).bind_role(access);
        }
        self
    }

    /// Assumes the role that its Secret may name.
    pub fn with_external_id(self, external_id: &str) -> Self {
        self.with_role_access(RoleAccess::ExternalId(external_id))
    }

    /// Only for a user's command: the rights of this process replace the role that its Secret may name.
    pub fn with_own_identity(self) -> Self {
        self.with_role_access(RoleAccess::OwnCredentials)
    }

    /// The value of a pipeline's `status.brokerAddressHash`.
    pub fn address_hash(&self) -> String {
        match self {
            Self::RabbitMq(endpoint) => endpoint.address_hash(),
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, .. } => endpoint.address_hash(),
            #[cfg(feature = "sqs")]
            Self::Sqs(endpoint) => endpoint.address_hash(),
            #[cfg(feature = "nats")]
            Self::Nats(endpoint) => endpoint.address_hash(),
        }
    }

    /// The client with which a run reads and moves its messages. For the undo of a replay, which is named as
    /// `namespace/name`, a log shows the records of that replay in place of its dead letters.
    pub fn client_for(&self, undone_replay: Option<&str>, guard: AddressGuard) -> Arc<dyn Broker> {
        match (self, undone_replay) {
            #[cfg(feature = "kafka")]
            (Self::Kafka { endpoint, options }, Some(replay)) => {
                let options = KafkaOptions { undone_replay: Some(replay.to_owned()), ..options.clone() };
                Kafka::client(endpoint.clone(), options, guard)
            }
            _ => self.client(guard),
        }
    }

    /// Nothing is resolved or connected yet.
    pub fn client(&self, guard: AddressGuard) -> Arc<dyn Broker> {
        match self {
            Self::RabbitMq(endpoint) => RabbitMq::client(endpoint.clone(), guard),
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, options } => Kafka::client(endpoint.clone(), options.clone(), guard),
            #[cfg(feature = "sqs")]
            Self::Sqs(endpoint) => Sqs::client(endpoint.clone()),
            #[cfg(feature = "nats")]
            Self::Nats(endpoint) => Nats::client(endpoint.clone(), guard),
        }
    }

    /// The client connects with its first call.
    pub fn audit_stream(&self, location: &str, guard: &AddressGuard) -> Arc<dyn RecordStream> {
        match self {
            Self::RabbitMq(endpoint) => {
                AuditStreamAddress { endpoint: endpoint.clone(), vhost: location.to_owned() }.to_client(guard)
            }
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, options } => {
                let kafka = Kafka::new((**endpoint).clone(), options.clone(), guard.clone());
                Arc::new(kafka.audit_topic(location))
            }
            #[cfg(feature = "sqs")]
            Self::Sqs(_) => Arc::new(super::sqs::audit::NoAuditStream),
            #[cfg(feature = "nats")]
            Self::Nats(endpoint) => {
                let client = super::nats::client::NatsClient::new(endpoint.clone(), guard.clone());
                Arc::new(super::nats::audit_stream::NatsAuditStream::new(client, location))
            }
        }
    }

    pub fn capabilities(&self) -> Capabilities {
        match self {
            Self::RabbitMq(_) => Capabilities::RABBITMQ,
            #[cfg(feature = "kafka")]
            Self::Kafka { .. } => Capabilities::KAFKA,
            #[cfg(feature = "sqs")]
            Self::Sqs(_) => Capabilities::SQS,
            #[cfg(feature = "nats")]
            Self::Nats(_) => Capabilities::NATS,
        }
    }

    /// For code that concerns RabbitMQ's topology or its two listeners.
    pub fn rabbitmq(&self) -> Option<&Arc<Endpoint>> {
        match self {
            Self::RabbitMq(endpoint) => Some(endpoint),
            #[cfg(feature = "kafka")]
            Self::Kafka { .. } => None,
            #[cfg(feature = "sqs")]
            Self::Sqs(_) => None,
            #[cfg(feature = "nats")]
            Self::Nats(_) => None,
        }
    }

    /// The value for `--broker`, without credentials.
    pub fn base_url(&self) -> String {
        match self {
            Self::RabbitMq(endpoint) => endpoint.base_url(),
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, .. } => endpoint.url(),
            #[cfg(feature = "sqs")]
            Self::Sqs(endpoint) => endpoint.url(),
            #[cfg(feature = "nats")]
            Self::Nats(endpoint) => endpoint.url(),
        }
    }

    /// [`Self::base_url`] without its scheme.
    pub fn address(&self) -> String {
        let url = self.base_url();
        url.split_once("://").map_or(&*url, |(_, address)| address).to_owned()
    }

    /// Equal for endpoints whose clients give the same answers. It reveals no credential.
    pub fn fingerprint(&self) -> String {
        match self {
            Self::RabbitMq(endpoint) => endpoint.fingerprint(),
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, options } => format!("{} {options:?}", endpoint.fingerprint()),
            #[cfg(feature = "sqs")]
            Self::Sqs(endpoint) => endpoint.fingerprint(),
            #[cfg(feature = "nats")]
            Self::Nats(endpoint) => endpoint.fingerprint(),
        }
    }

    /// Whether a client contacts no host but that of the address.
    pub fn has_one_host(&self) -> bool {
        self.rabbitmq().is_some_and(|endpoint| endpoint.has_one_host())
    }

    /// False if only the broker knows whose credentials these are.
    pub fn names_user(&self) -> bool {
        match self.capabilities().kind {
            BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Nats => true,
            BrokerKind::Sqs => false,
        }
    }

    pub fn user(&self) -> String {
        match self {
            Self::RabbitMq(endpoint) => endpoint.credentials.username.clone(),
            #[cfg(feature = "kafka")]
            Self::Kafka { endpoint, .. } => endpoint.user(),
            #[cfg(feature = "sqs")]
            Self::Sqs(endpoint) => endpoint.user(),
            #[cfg(feature = "nats")]
            Self::Nats(endpoint) => endpoint.user(),
        }
    }
}

impl From<Endpoint> for BrokerEndpoint {
    fn from(endpoint: Endpoint) -> Self {
        Self::RabbitMq(Arc::new(endpoint))
    }
}

impl From<Arc<Endpoint>> for BrokerEndpoint {
    fn from(endpoint: Arc<Endpoint>) -> Self {
        Self::RabbitMq(endpoint)
    }
}
