//! The calls to SQS, STS and Lambda. No type of the SDK leaves this module, and its futures are boxed.
//!
//! The SDK's own retries are off. They would hide that an answer was lost, after which a receive has hidden messages
//! and a second send makes duplicates. MD5 digests are not compared: the signature covers each request's body, and TLS
//! both directions.

mod batch;
mod call;
mod connection;
mod credential_cache;
mod errors;
mod identity;
mod lambda;
mod lambda_endpoint;
#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_sqs;
mod queues;
mod receive;
mod retry;
mod role;
mod run_marks;
mod send;

use std::collections::HashMap;
use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

pub(crate) use self::batch::{EntryError, MAX_BATCH_ENTRIES};
use self::call::AwsCall;
use self::connection::Connection;
use self::errors::CallFailure;
use self::identity::Caller;
pub(crate) use self::receive::{LeasedMessage, Receipt, ReceiveOptions};
pub(super) use self::retry::unique_id;
use super::endpoint::SqsEndpoint;
use crate::interface::BrokerError;

/// Clones share their connections and credentials. It connects when a method needs that.
#[derive(Clone)]
pub(crate) struct SqsClient(Arc<ClientState>);

struct ClientState {
    endpoint: Arc<SqsEndpoint>,
    connection: OnceCell<Connection>,
    caller: OnceCell<Caller>,
    queue_urls: Mutex<HashMap<String, String>>,
}

impl SqsClient {
    pub(crate) fn new(endpoint: Arc<SqsEndpoint>) -> Self {
        Self(Arc::new(ClientState {
            endpoint,
            connection: OnceCell::new(),
            caller: OnceCell::new(),
            queue_urls: Mutex::default(),
        }))
    }

    /// The ARN of the user once [`Self::identify`] has found it, and a description before.
    pub(crate) fn user(&self) -> String {
        self.0.caller.get().map_or_else(|| self.0.endpoint.user(), |caller| caller.arn.clone())
    }

    /// Fails without credentials. Call it before treating [`BrokerError::Forbidden`] as a matter of one queue.
    pub(crate) fn check_credentials(&self) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move { self.connect().await.map(drop) })
    }

    /// For the login to MSK, which Kafka's client signs itself.
    #[cfg(feature = "kafka")]
    pub(crate) async fn current_keys(&self) -> Result<super::credentials::AccessKeys, BrokerError> {
        let current = self.connect().await?.credentials.current().await?;
        Ok(super::credentials::AccessKeys {
            id: current.access_key_id().to_owned(),
            secret: current.secret_access_key().to_owned(),
            session_token: current.session_token().map(str::to_owned),
        })
    }

    fn connect(&self) -> BoxFuture<'_, Result<&Connection, BrokerError>> {
        Box::pin(async move {
            let connection = self.0.connection.get_or_init(|| Connection::new(&self.0.endpoint)).await;
            connection.credentials.current().await?;
            Ok(connection)
        })
    }

    fn explain(&self, call: AwsCall<'_>, failure: CallFailure) -> BrokerError {
        failure.into_broker_error(call, &self.0.endpoint.address.region, self.user())
    }
}
