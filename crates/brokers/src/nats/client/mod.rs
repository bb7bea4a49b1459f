//! The only user of async-nats. It sends plain requests to JetStream's API, whose answers have messages in Base64:
//! a delivered message with a header that is not UTF-8 would break the library's connection.

mod api;
mod connection;
mod errors;
mod handshake;
mod messages;
#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_nats;
mod signals;
mod streams;
mod subscription;

use std::fmt;
use std::sync::Arc;

use redrive_dead_letter::nats::format::NatsVersion;
use tokio::sync::Mutex;
use tokio::time::Instant;

use self::connection::NatsConnection;
pub(crate) use self::errors::{NatsError, NatsErrorKind};
pub(crate) use self::messages::{PendingAck, PublishAck};
use super::endpoint::NatsEndpoint;
use crate::address_guard::AddressGuard;

/// Clones share one connection. The first call opens it, and so does the first call after its loss.
#[derive(Clone)]
pub(crate) struct NatsClient {
    endpoint: Arc<NatsEndpoint>,
    guard: AddressGuard,
    last_attempt: Arc<Mutex<Option<NatsConnectAttempt>>>,
}

struct NatsConnectAttempt {
    ended_at: Instant,
    result: Result<Arc<NatsConnection>, NatsError>,
}

impl NatsClient {
    pub(crate) fn new(endpoint: Arc<NatsEndpoint>, guard: AddressGuard) -> Self {
        Self { endpoint, guard, last_attempt: Arc::default() }
    }

    #[cfg(test)]
    #[cfg(feature = "service-tests")]
    pub(crate) fn for_test(url: &str) -> Self {
        Self::new(NatsEndpoint::from_url(url).unwrap().into(), AddressGuard::new(true, []))
    }

    pub(crate) fn endpoint(&self) -> &NatsEndpoint {
        &self.endpoint
    }

    /// The server's limit for the header block and the body together.
    pub(crate) async fn max_payload(&self) -> Result<usize, NatsError> {
        Ok(self.connection().await?.client.max_payload())
    }

    pub(crate) async fn version(&self) -> Result<NatsVersion, NatsError> {
        Ok(NatsVersion::parse(&self.connection().await?.client.server_info().version).unwrap_or_default())
    }

    /// Calls that wait for the same attempt share its result.
    async fn connection(&self) -> Result<Arc<NatsConnection>, NatsError> {
        let asked_at = Instant::now();
        let mut last_attempt = self.last_attempt.lock().await;
        if let Some(NatsConnectAttempt { ended_at, result }) = &*last_attempt
            && (*ended_at > asked_at || result.as_ref().is_ok_and(|connection| connection.is_open()))
        {
            return result.clone();
        }
        let result = Box::pin(NatsConnection::open(&self.endpoint, &self.guard)).await.map(Arc::new);
        *last_attempt = Some(NatsConnectAttempt { ended_at: Instant::now(), result: result.clone() });
        result
    }
}

impl fmt::Debug for NatsClient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("NatsClient").field("endpoint", &self.endpoint).finish_non_exhaustive()
    }
}
