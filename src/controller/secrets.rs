//! Connection Secrets, read by name and never listed or watched.
//!
//! A Secret is read once per poll, however many pipelines share it. It is read again after a connection failure, and
//! before the first write of a pipeline, because it may just have changed.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use parking_lot::Mutex;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_resources::RetryPipelineSpec;

use crate::kubernetes::connection_secret::{
    ConnectionSecret, ConnectionSecretError, InvalidConnection, SecretConnection,
};

/// Why a Secret gives no endpoint.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SecretError {
    /// It does not exist.
    #[error("the Secret {name:?} does not exist in this namespace: create it with {keys}")]
    NotFound { name: String, keys: &'static str },
    /// A key is missing or malformed.
    #[error("the Secret {name:?} can't be used: {source}")]
    Invalid {
        /// The Secret's name.
        name: String,
        /// The invalid key and the expected value.
        source: InvalidConnection,
    },
    /// The operator lacks the permission to read the Secret.
    #[error("the operator may not read the Secret {0:?}: bind the redrive-operator role to its account")]
    Forbidden(String),
    /// The request to the API server failed.
    #[error("the Secret {name:?} can't be read")]
    Unreadable {
        /// The Secret's name.
        name: String,
        /// The API server's error.
        #[source]
        source: kube::Error,
    },
}

impl SecretError {
    pub(crate) fn invalid(key: &SecretKey, source: InvalidConnection) -> Self {
        Self::Invalid { name: key.1.clone(), source }
    }

    /// The error with advice for the pipeline's product.
    pub(crate) fn for_pipeline(self, spec: &RetryPipelineSpec) -> Self {
        match self {
            Self::NotFound { name, keys } => Self::NotFound {
                name,
                keys: spec.broker.capabilities().kind.sentences().secret_keys.unwrap_or(keys),
            },
            Self::Invalid { name, source } => Self::Invalid { name, source: source.for_pipeline(spec) },
            other => other,
        }
    }
}

/// Namespace and name of a Secret.
pub(crate) type SecretKey = (String, String);

struct Cached {
    connection: Arc<SecretConnection>,
    /// When reading began.
    read: Instant,
}

/// A cache of the endpoints in connection Secrets.
pub(crate) struct Secrets {
    client: Client,
    fresh_for: Duration,
    cache: Mutex<HashMap<SecretKey, Cached>>,
    /// The last endpoint of each name, for pipelines that are deleted after their Secret.
    last: Mutex<HashMap<SecretKey, Arc<SecretConnection>>>,
    /// A lock for each Secret, so that a thousand pipelines at startup cause one request.
    reading: Mutex<HashMap<SecretKey, Arc<tokio::sync::Mutex<()>>>>,
}

impl Secrets {
    pub(crate) fn new(client: Client, fresh_for: Duration) -> Self {
        Self { client, fresh_for, cache: Mutex::default(), last: Mutex::default(), reading: Mutex::default() }
    }

    /// The content of a Secret, at most half a poll interval old. Failures are not cached.
    pub(crate) async fn connection(&self, key: &SecretKey) -> Result<Arc<SecretConnection>, SecretError> {
        let is_fresh = |read: Instant| read.elapsed() < self.fresh_for;
        match self.cached(key, is_fresh) {
            Some(connection) => Ok(connection),
            None => self.read_in_turn(key, is_fresh).await,
        }
    }

    /// The content from a read that started after this call. Concurrent callers share one read.
    pub(crate) async fn current_connection(
        &self,
        key: &SecretKey,
    ) -> Result<Arc<SecretConnection>, SecretError> {
        let asked = Instant::now();
        self.read_in_turn(key, |read| read >= asked).await
    }

    /// The endpoint of [`Self::connection`], for any product.
    pub(crate) async fn any_endpoint(&self, key: &SecretKey) -> Result<BrokerEndpoint, SecretError> {
        self.connection(key).await?.endpoint().cloned().map_err(|error| SecretError::invalid(key, error))
    }

    /// As [`Self::connection`], for RabbitMQ.
    pub(crate) async fn endpoint(&self, key: &SecretKey) -> Result<Arc<Endpoint>, SecretError> {
        self.connection(key).await?.rabbitmq().map_err(|error| SecretError::invalid(key, error))
    }

    /// As [`Self::current_connection`], for RabbitMQ.
    pub(crate) async fn current_endpoint(&self, key: &SecretKey) -> Result<Arc<Endpoint>, SecretError> {
        self.current_connection(key).await?.rabbitmq().map_err(|error| SecretError::invalid(key, error))
    }

    /// Reads a Secret for RabbitMQ now.
    pub(crate) async fn read(&self, key: &SecretKey) -> Result<Arc<Endpoint>, SecretError> {
        self.refresh(key).await?.rabbitmq().map_err(|error| SecretError::invalid(key, error))
    }

    /// The endpoint from the last successful read of a Secret for RabbitMQ.
    pub(crate) fn last_known(&self, key: &SecretKey) -> Option<Arc<Endpoint>> {
        self.last.lock().get(key)?.rabbitmq().ok()
    }

    async fn read_in_turn(
        &self,
        key: &SecretKey,
        is_fresh: impl Fn(Instant) -> bool,
    ) -> Result<Arc<SecretConnection>, SecretError> {
        let gate = {
            let mut reading = self.reading.lock();
            reading.entry(key.clone()).or_default().clone()
        };
        let _turn = gate.lock().await;
        match self.cached(key, is_fresh) {
            Some(connection) => Ok(connection),
            None => self.refresh(key).await,
        }
    }

    async fn refresh(&self, key: &SecretKey) -> Result<Arc<SecretConnection>, SecretError> {
        let read = Instant::now();
        let result = self.fetch(key).await;
        let mut cache = self.cache.lock();
        match &result {
            Ok(connection) => {
                cache.insert(key.clone(), Cached { connection: connection.clone(), read });
                self.last.lock().insert(key.clone(), connection.clone());
            }
            Err(_) => {
                cache.remove(key);
                self.reading.lock().remove(key);
            }
        }
        result
    }

    fn cached(&self, key: &SecretKey, is_fresh: impl Fn(Instant) -> bool) -> Option<Arc<SecretConnection>> {
        let cache = self.cache.lock();
        cache.get(key).filter(|cached| is_fresh(cached.read)).map(|cached| cached.connection.clone())
    }

    async fn fetch(&self, (namespace, name): &SecretKey) -> Result<Arc<SecretConnection>, SecretError> {
        let secrets: Api<Secret> = Api::namespaced(self.client.clone(), namespace);
        let read = async { ConnectionSecret::read(&secrets, name).await?.resolve(&secrets).await };
        match read.await {
            Ok(connection) => Ok(Arc::new(connection)),
            Err(ConnectionSecretError::Invalid(source)) => {
                Err(SecretError::Invalid { name: name.clone(), source })
            }
            Err(ConnectionSecretError::Request { name, source }) => Err(match *source {
                kube::Error::Api(status) if status.code == 403 => SecretError::Forbidden(name),
                kube::Error::Api(status) if status.is_not_found() => {
                    SecretError::NotFound { name, keys: "the keys uri, username and password" }
                }
                source => SecretError::Unreadable { name, source },
            }),
        }
    }
}
