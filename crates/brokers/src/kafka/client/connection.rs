//! The shared connections of a client, and the deadline and retries of its calls.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use krafka::__private::{kafka_metadata, kafka_pool};
use krafka::admin::AdminClient;
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::{Kafka, KrafkaError};
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep, timeout};

use super::errors::{KafkaCall, Operation};
use super::iam::IamProvider;
use super::quota::FetchQuota;
use super::token;
use super::tunnel::{ConnectFailures, GuardedTunnel};
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;
use crate::kafka::config::{KafkaEndpoint, PasswordMechanism, Sasl, TlsSettings};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than a cluster with default settings needs to replace a dead leader.
pub(super) const RETRY_PERIOD: Duration = Duration::from_secs(20);
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Event Hubs and some load balancers silently drop a connection after four idle minutes.
const DEFAULT_MAX_IDLE_MILLIS: u32 = 180_000;

/// A quota mutes a whole connection, so each kind of write has its own.
#[derive(Clone, Copy)]
pub(super) enum ConnectionUse {
    Requests,
    Records,
    LedgerEntries,
}

/// One cluster, as one user reaches it. It connects at the first call, and clones share the connections.
#[derive(Clone)]
pub struct KafkaClient(Arc<KafkaClientState>);

struct KafkaClientState {
    endpoint: KafkaEndpoint,
    guard: AddressGuard,
    failures: ConnectFailures,
    /// One for each [`ConnectionUse`].
    connections: [OnceCell<ClusterConnection>; 3],
    iam: OnceLock<IamProvider>,
    fetch_quota: FetchQuota,
}

struct ClusterConnection {
    kafka: Kafka,
    _tunnel: GuardedTunnel,
}

impl Drop for ClusterConnection {
    fn drop(&mut self) {
        // Nothing else ends the task that renews tokens.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let pool = Arc::clone(kafka_pool(&self.kafka));
            runtime.spawn(async move { pool.close_all().await });
        }
    }
}

impl fmt::Debug for KafkaClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("KafkaClient").field(&self.0.endpoint.address()).finish()
    }
}

impl KafkaClient {
    pub fn new(endpoint: KafkaEndpoint, guard: AddressGuard) -> Self {
        let failures = ConnectFailures::default();
        Self(Arc::new(KafkaClientState {
            endpoint,
            guard,
            failures,
            connections: Default::default(),
            iam: OnceLock::new(),
            fetch_quota: FetchQuota::default(),
        }))
    }

    pub fn endpoint(&self) -> &KafkaEndpoint {
        &self.0.endpoint
    }

    pub fn guard(&self) -> &AddressGuard {
        &self.0.guard
    }

    pub(crate) fn missing_acl(&self, operation: Operation, topic: &str) -> BrokerError {
        KafkaCall::Topic(operation, topic).forbidden(self.endpoint())
    }

    pub(super) fn fetch_quota(&self) -> &FetchQuota {
        &self.0.fetch_quota
    }

    pub(super) async fn connection(&self, usage: ConnectionUse) -> krafka::Result<Kafka> {
        Ok(self.0.connections[usage as usize].get_or_try_init(|| self.connect()).await?.kafka.clone())
    }

    /// Connects if necessary and runs `request` with a deadline. A refused address ends it immediately.
    pub(super) async fn call<T, F>(
        &self,
        call: KafkaCall<'_>,
        request: impl FnOnce(Kafka) -> F,
    ) -> Result<T, BrokerError>
    where
        F: Future<Output = krafka::Result<T>>,
    {
        let started = Instant::now();
        let response = Box::pin(async { request(self.connection(ConnectionUse::Requests).await?).await });
        let result = tokio::select! {
            biased;
            refusal = self.0.failures.next_refusal() => return Err(refusal),
            result = timeout(CALL_TIMEOUT, response) => result,
        };
        result
            .unwrap_or_else(|_| Err(KrafkaError::timeout("call")))
            .map_err(|error| self.explain(call, error, started))
    }

    pub(super) fn explain(&self, call: KafkaCall<'_>, error: KrafkaError, started: Instant) -> BrokerError {
        let error = call.to_broker_error(self.endpoint(), error);
        match error {
            // The tunnel knows which broker failed, and why.
            BrokerError::Unreachable { .. } | BrokerError::Timeout { .. } => {
                self.0.failures.latest_since(started).unwrap_or(error)
            }
            _ => error,
        }
    }

    fn connect(&self) -> futures::future::BoxFuture<'_, krafka::Result<ClusterConnection>> {
        Box::pin(async move {
            let tunnel = GuardedTunnel::open(self.guard().clone(), self.0.failures.clone())
                .await
                .map_err(KrafkaError::network)?;
            let max_idle = self.endpoint().max_idle_millis.unwrap_or(DEFAULT_MAX_IDLE_MILLIS);
            let kafka = Kafka::builder(self.endpoint().address())
                .client_id(&self.endpoint().client_id)
                .security(self.security(&tunnel))
                .proxy(tunnel.proxy())
                .request_timeout(REQUEST_TIMEOUT)
                .connections_max_idle(Some(Duration::from_millis(max_idle.into())))
                .allow_auto_create_topics(false)
                .connect()
                .await?;
            Ok(ClusterConnection { kafka, _tunnel: tunnel })
        })
    }

    fn security(&self, tunnel: &GuardedTunnel) -> AuthConfig {
        let login = match &self.endpoint().sasl {
            None => AuthConfig::plaintext(),
            Some(Sasl::Password { mechanism, username, password }) => match mechanism {
                PasswordMechanism::Plain => AuthConfig::sasl_plain(username, password),
                PasswordMechanism::ScramSha256 => AuthConfig::sasl_scram_sha256(username, password),
                PasswordMechanism::ScramSha512 => AuthConfig::sasl_scram_sha512(username, password),
            },
            Some(Sasl::Iam(login)) => {
                AuthConfig::aws_msk_iam_provider(self.0.iam.get_or_init(|| IamProvider::new(login)).clone())
            }
            Some(Sasl::OAuth(settings)) => token::login(settings, self.guard(), tunnel.closed()),
        };
        match &self.endpoint().tls {
            Some(tls) => login.with_tls(tls_config(tls)),
            None => login,
        }
    }
}

fn tls_config(settings: &TlsSettings) -> TlsConfig {
    let config = match &settings.ca {
        Some(ca) => TlsConfig::new().with_ca_cert_pem(ca.clone()),
        None => TlsConfig::new().with_native_roots(),
    };
    match &settings.identity {
        Some(identity) => config.with_client_cert_pem(identity.chain.clone(), identity.key.clone()),
        None => config,
    }
}

/// It retries by itself.
pub(super) fn admin(kafka: &Kafka) -> AdminClient {
    kafka.admin().default_api_timeout(RETRY_PERIOD)
}

/// Repeats a request that changes nothing, with fresh leaders of `topics`. `request` gets the number of the attempt.
pub(super) async fn with_retries<T, F>(
    kafka: &Kafka,
    topics: &[&str],
    request: impl Fn(usize) -> F,
) -> krafka::Result<T>
where
    F: Future<Output = krafka::Result<T>>,
{
    let deadline = Instant::now() + RETRY_PERIOD;
    let mut attempt = 0;
    loop {
        match request(attempt).await {
            Err(error) if error.is_retriable() && Instant::now() < deadline => {
                attempt += 1;
                tracing::debug!(%error, ?topics, attempt, "repeating a request");
            }
            result => return result,
        }
        sleep(RETRY_DELAY).await;
        // If this fails, so does the next attempt.
        kafka_metadata(kafka).force_refresh(Some(topics)).await.ok();
    }
}
