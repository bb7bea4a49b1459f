//! Reads a connection Secret, and the second Secret from which it may take generated credentials.
//!
//! The server at the address receives the credentials. A pipeline's spec therefore can't pair the two: its author
//! could read any password of the namespace. The connection Secret names the second Secret, which must be marked as
//! credentials of a broker, so that the right to create Secrets doesn't reveal other passwords either.

mod kafka;
mod nats;

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt as _};
use redrive_brokers::endpoint::{BrokerEndpoint, KafkaSecretError, SqsEndpointError};
use redrive_brokers::interface::Capabilities;
use redrive_brokers::rabbitmq::{Endpoint, EndpointError};
use redrive_resources::annotations::{BROKER_CREDENTIALS, GRANTS};
use redrive_resources::{Broker, RetryPipelineSpec};

pub(crate) use self::kafka::kafka_options;

/// The key of a connection Secret that names the second Secret.
const REFERENCE_KEY: &str = "credentialsSecret";

/// The only keys that are taken from the second Secret.
const CREDENTIAL_KEYS: [&str; 3] = ["username", "password", "token"];

/// The maximum length of a Secret's name.
const MAX_NAME: usize = 253;

type SecretValues = BTreeMap<String, Vec<u8>>;

/// Why a connection Secret gives no endpoint.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectionSecretError {
    /// The request for the Secret `name` failed, which may be the second Secret.
    #[error("the Secret {name:?} can't be read")]
    Request { name: String, source: Box<kube::Error> },
    #[error(transparent)]
    Invalid(#[from] InvalidConnection),
}

/// A mistake in a connection Secret or its second Secret. No message repeats a credential.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidConnection {
    #[error(transparent)]
    Key(#[from] EndpointError),
    #[error("the key {0} is not a name: write the name of a Secret in the same namespace")]
    MalformedReference(&'static str),
    #[error("its {REFERENCE_KEY} {0:?} does not exist in this namespace: create it, or correct the name")]
    MissingCredentials(String),
    #[error(
        "its {REFERENCE_KEY} {0:?} is not marked as credentials of a broker: annotate that Secret with \
         {BROKER_CREDENTIALS}=true"
    )]
    UnmarkedCredentials(String),
    #[error("its key {key} conflicts with its {REFERENCE_KEY} {name:?}: remove the key {key}")]
    ConflictingKey { key: &'static str, name: String },
    #[error("in its {REFERENCE_KEY} {name:?}, {source}")]
    CredentialsKey { name: String, source: EndpointError },
    #[error(
        "it has the address of a Kafka cluster: name it in spec.broker.kafka.secretRef, or name a Secret for RabbitMQ"
    )]
    NotRabbitMq,
    #[error("it is not for Kafka: write HOST:PORT into its key bootstrapServers, and leave out the key uri")]
    NotKafka,
    #[error(
        "its caSecret {0:?} does not exist in this namespace, or has no key ca.crt: copy the Secret CLUSTER-cluster-ca-cert here"
    )]
    MissingCa(String),
    #[error(
        "its caSecret {0:?} belongs to a KafkaUser, whose ca.crt may not verify the brokers: name the Secret CLUSTER-cluster-ca-cert"
    )]
    CaOfUser(String),
    #[error("its key ca.crt conflicts with its caSecret: remove one of them")]
    ConflictingCa,
    #[error(
        "its {REFERENCE_KEY} {0:?} has none of the keys password, sasl.jaas.config, token and user.key: give the KafkaUser an authentication"
    )]
    EmptyCredentials(String),
    #[error(transparent)]
    KafkaSetting(KafkaSecretError),
    #[error("it has keys for AWS, which only a pipeline with spec.broker.sqs can use: name another Secret")]
    OnlyForSqs,
    #[error(
        "it is not for SQS: give it only the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and any AWS_SESSION_TOKEN"
    )]
    NotSqs,
    #[error(transparent)]
    SqsSetting(#[from] SqsEndpointError),
    #[error(
        "it has the address of NATS: name it in spec.broker.nats.secretRef, or name a Secret for RabbitMQ"
    )]
    OnlyForNats,
    #[error("it is not for NATS: write nats://HOST:PORT into its key url, and leave out the key uri")]
    NotNats,
    #[error("its {REFERENCE_KEY} {0:?} has no login: give it the key creds, nkey, token or password")]
    EmptyNatsCredentials(String),
    #[error(transparent)]
    NatsSetting(EndpointError),
}

impl InvalidConnection {
    /// A Secret without known keys is read as one for RabbitMQ, but another pipeline must not ask for RabbitMQ's keys.
    pub(crate) fn for_pipeline(self, spec: &RetryPipelineSpec) -> Self {
        match self {
            Self::Key(_) | Self::CredentialsKey { .. } if spec.broker.kafka().is_some() => Self::NotKafka,
            Self::Key(_) | Self::CredentialsKey { .. } if spec.broker.sqs().is_some() => Self::NotSqs,
            Self::Key(_) | Self::CredentialsKey { .. } if spec.broker.nats().is_some() => Self::NotNats,
            other => other,
        }
    }
}

/// The content of a connection Secret, with that of the Secrets that it names.
pub(crate) struct SecretConnection {
    content: SecretContent,
    /// Its annotation [`GRANTS`].
    pub(crate) grants: Option<String>,
}

enum SecretContent {
    Endpoint(BrokerEndpoint),
    /// They need the region of a pipeline.
    AwsKeys(SecretValues),
}

impl SecretConnection {
    pub(crate) fn endpoint(&self) -> Result<&BrokerEndpoint, InvalidConnection> {
        match &self.content {
            SecretContent::Endpoint(endpoint) => Ok(endpoint),
            SecretContent::AwsKeys(_) => Err(InvalidConnection::OnlyForSqs),
        }
    }

    pub(crate) fn rabbitmq(&self) -> Result<Arc<Endpoint>, InvalidConnection> {
        if self.nats().is_some() {
            return Err(InvalidConnection::OnlyForNats);
        }
        self.endpoint()?.rabbitmq().cloned().ok_or(InvalidConnection::NotRabbitMq)
    }

    fn nats(&self) -> Option<&BrokerEndpoint> {
        self.endpoint().ok().filter(|endpoint| endpoint.capabilities() == Capabilities::NATS)
    }

    /// The endpoint with the options of a pipeline, which must be for the same product.
    pub(crate) fn for_pipeline(&self, spec: &RetryPipelineSpec) -> Result<BrokerEndpoint, InvalidConnection> {
        match (&spec.broker, &self.content) {
            (Broker::Sqs(sqs), SecretContent::AwsKeys(keys)) => {
                Ok(BrokerEndpoint::from_sqs_secret(&sqs.region, keys)?)
            }
            (Broker::Sqs(_), SecretContent::Endpoint(_)) => Err(InvalidConnection::NotSqs),
            (Broker::Kafka(_), _) => {
                self.endpoint()?.with_kafka_options(kafka_options(spec)).ok_or(InvalidConnection::NotKafka)
            }
            (Broker::Nats(_), _) => self.nats().cloned().ok_or(InvalidConnection::NotNats),
            (Broker::ClusterRef(_) | Broker::SecretRef(_), _) => Ok(self.rabbitmq()?.into()),
        }
    }
}

/// A connection Secret whose further Secrets have not been read yet.
pub(crate) struct ConnectionSecret {
    values: SecretValues,
    credentials_name: Option<String>,
    ca_name: Option<String>,
    grants: Option<String>,
}

impl ConnectionSecret {
    pub(crate) async fn read(api: &Api<Secret>, name: &str) -> Result<Self, ConnectionSecretError> {
        let secret = api.get(name).await.map_err(|source| request_error(name, source))?;
        Ok(Self::parse(secret)?)
    }

    /// The names of the further Secrets.
    pub(crate) fn referenced_names(&self) -> Vec<&str> {
        self.credentials_name.iter().chain(&self.ca_name).map(String::as_str).collect()
    }

    /// Reads the further Secrets, if there are any. The keys show which product the Secret is for.
    pub(crate) async fn resolve(self, api: &Api<Secret>) -> Result<SecretConnection, ConnectionSecretError> {
        if is_for_aws(&self.values) {
            return Ok(SecretConnection {
                content: SecretContent::AwsKeys(self.values),
                grants: self.grants,
            });
        }
        let credentials =
            read_referenced(api, self.credentials_name, InvalidConnection::MissingCredentials).await?;
        let ca = read_referenced(api, self.ca_name, InvalidConnection::MissingCa).await?;
        let endpoint = match credentials {
            _ if kafka::is_for_kafka(&self.values) => kafka::to_endpoint(self.values, credentials, ca)?,
            _ if nats::is_for_nats(&self.values) => nats::to_endpoint(self.values, credentials)?,
            Some(credentials) => with_credentials(self.values, credentials)?.into(),
            None => Endpoint::from_secret(&self.values).map_err(InvalidConnection::Key)?.into(),
        };
        Ok(SecretConnection { content: SecretContent::Endpoint(endpoint), grants: self.grants })
    }

    /// As [`Self::resolve`], with the options of a pipeline.
    pub(crate) async fn into_pipeline_endpoint(
        self,
        api: &Api<Secret>,
        spec: &RetryPipelineSpec,
    ) -> Result<BrokerEndpoint, ConnectionSecretError> {
        match self.resolve(api).await {
            Err(ConnectionSecretError::Invalid(error)) => Err(error.for_pipeline(spec).into()),
            result => Ok(result?.for_pipeline(spec)?),
        }
    }

    fn parse(secret: Secret) -> Result<Self, InvalidConnection> {
        let grants = secret.annotations().get(GRANTS).cloned();
        let values = values_of(secret);
        let name_in = |key: &'static str| values.get(key).map(|value| parse_name(key, value)).transpose();
        let credentials_name = name_in(REFERENCE_KEY)?;
        let ca_name = if kafka::is_for_kafka(&values) { name_in(kafka::CA_REFERENCE_KEY)? } else { None };
        Ok(Self { values, credentials_name, ca_name, grants })
    }
}

/// The endpoint of the connection Secret with this name, for any product.
pub(crate) async fn read_any_endpoint(
    api: &Api<Secret>,
    name: &str,
) -> Result<BrokerEndpoint, ConnectionSecretError> {
    Ok(ConnectionSecret::read(api, name).await?.resolve(api).await?.endpoint()?.clone())
}

/// A Secret for another broker may have the application's keys for AWS too.
fn is_for_aws(values: &SecretValues) -> bool {
    values.contains_key("AWS_ACCESS_KEY_ID")
        && !values.contains_key("uri")
        && !kafka::is_for_kafka(values)
        && !nats::is_for_nats(values)
}

async fn read_referenced(
    api: &Api<Secret>,
    name: Option<String>,
    missing: fn(String) -> InvalidConnection,
) -> Result<Option<Secret>, ConnectionSecretError> {
    let Some(name) = name else { return Ok(None) };
    let secret = api.get_opt(&name).await.map_err(|source| request_error(&name, source))?;
    Ok(Some(secret.ok_or_else(|| missing(name))?))
}

fn request_error(name: &str, source: kube::Error) -> ConnectionSecretError {
    ConnectionSecretError::Request { name: name.to_owned(), source: Box::new(source) }
}

/// The keys of a Secret, without the empty ones.
fn values_of(secret: Secret) -> SecretValues {
    let entries = secret.data.unwrap_or_default().into_iter();
    entries.map(|(key, value)| (key, value.0)).filter(|(_, value)| !value.is_empty()).collect()
}

/// The name becomes part of a request's path, which the client library doesn't escape.
fn parse_name(key: &'static str, value: &[u8]) -> Result<String, InvalidConnection> {
    let name = value.trim_ascii();
    let is_allowed = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.');
    let has_valid_start = name.first().is_some_and(u8::is_ascii_alphanumeric);
    if !has_valid_start || name.len() > MAX_NAME || !name.iter().all(is_allowed) {
        return Err(InvalidConnection::MalformedReference(key));
    }
    Ok(String::from_utf8_lossy(name).into_owned())
}

/// A `User` of RabbitMQ's topology operator can't annotate the Secret that it generates, but owns it.
fn is_of_rabbitmq_user(secret: &Secret) -> bool {
    let mut owners = secret.owner_references().iter();
    owners.any(|owner| owner.kind == "User" && owner.api_version.starts_with("rabbitmq.com/"))
}

fn is_broker_credentials(secret: &Secret, is_generated: fn(&Secret) -> bool) -> bool {
    secret.annotations().get(BROKER_CREDENTIALS).map_or_else(|| is_generated(secret), |value| value == "true")
}

fn with_credentials(mut values: SecretValues, credentials: Secret) -> Result<Endpoint, InvalidConnection> {
    let name = credentials.name_any();
    if !is_broker_credentials(&credentials, is_of_rabbitmq_user) {
        return Err(InvalidConnection::UnmarkedCredentials(name));
    }
    let mut generated = values_of(credentials);
    for key in CREDENTIAL_KEYS {
        // Some generators write only a password.
        let may_stay = key == "username" && !generated.contains_key(key);
        if values.contains_key(key) && !may_stay {
            return Err(InvalidConnection::ConflictingKey { key, name });
        }
        values.extend(generated.remove_entry(key));
    }
    Endpoint::from_secret(&values).map_err(|source| match source {
        EndpointError::Missing { key, .. } | EndpointError::Invalid { key, .. }
            if CREDENTIAL_KEYS.contains(&key) =>
        {
            InvalidConnection::CredentialsKey { name, source }
        }
        _ => InvalidConnection::Key(source),
    })
}

#[cfg(test)]
mod tests;
