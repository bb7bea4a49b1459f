//! The stream `redrive.audit`, which keeps the audit records of all replays.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, try_join_all};
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use redrive_dead_letter::message::Message;
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{Endpoint, ReadingConnection, amqp, stream};
use crate::address_guard::AddressGuard;
use crate::interface::{ALL_KEYS, RecordStream, RecordStreamError};

const STREAM: &str = "redrive.audit";

/// The header by which the broker filters the stream.
const FILTER: &str = "x-stream-filter-value";

/// How long a batch of records may take to be confirmed.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);

/// Where the audit stream is.
#[derive(Clone)]
pub(crate) struct AuditStreamAddress {
    /// Its broker, and the user who may write there.
    pub endpoint: Arc<Endpoint>,
    /// Its vhost, which must exist.
    pub vhost: String,
}

impl AuditStreamAddress {
    /// The client connects with its first call.
    pub(crate) fn to_client(&self, guard: &AddressGuard) -> Arc<dyn RecordStream> {
        Arc::new(AuditStreamClient { address: self.clone(), guard: guard.clone(), open: Mutex::default() })
    }
}

struct AuditStreamClient {
    address: AuditStreamAddress,
    guard: AddressGuard,
    open: Mutex<Option<StreamConnection>>,
}

struct StreamConnection {
    channel: Channel,
    _connection: Connection,
}

impl RecordStream for AuditStreamClient {
    fn append<'a>(
        &'a self,
        key: &'a str,
        records: Vec<Vec<u8>>,
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            let published = timeout(CONFIRM_TIMEOUT, self.publish(key, &records)).await;
            let result = published.unwrap_or(Err(RecordStreamError::Unconfirmed));
            if result.is_err() {
                *self.open.lock().await = None;
            }
            result
        })
    }

    fn read<'a>(
        &'a self,
        key: &'a str,
        visit: &'a mut (dyn FnMut(Vec<u8>) + Send),
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            let AuditStreamAddress { endpoint, vhost } = &self.address;
            let connection =
                ReadingConnection::open(endpoint, &self.guard, vhost, "redrive audit reader").await?;
            if amqp::declared(&connection, endpoint, vhost, STREAM).await?.is_none() {
                return Err(RecordStreamError::Missing { stream: STREAM, vhost: vhost.clone() });
            }
            let mut take = |message: Message| visit(message.body);
            let filter = (key != ALL_KEYS).then(|| key.to_owned());
            let never = CancellationToken::new();
            stream::read(&connection, STREAM, filter, u64::MAX, &never, &mut take).await.map_err(client_error)
        })
    }
}

impl AuditStreamClient {
    async fn publish(&self, key: &str, records: &[Vec<u8>]) -> Result<(), RecordStreamError> {
        let channel = self.channel().await?;
        let publishes = Vec::from_iter(records.iter().map(|record| publish_record(&channel, key, record)));
        let confirms = try_join_all(publishes).await.map_err(client_error)?;
        if confirms.iter().all(|confirm| *confirm == Confirmation::Ack(None)) {
            return Ok(());
        }
        Err(RecordStreamError::Refused)
    }

    async fn channel(&self) -> Result<Channel, RecordStreamError> {
        let mut open = self.open.lock().await;
        if let Some(open) = open.as_ref().filter(|open| open.channel.status().connected()) {
            return Ok(open.channel.clone());
        }
        let AuditStreamAddress { endpoint, vhost } = &self.address;
        let connection = amqp::connect(endpoint, &self.guard, vhost, "redrive audit").await?;
        let channel = declare_stream(&connection).await.map_err(client_error)?;
        *open = Some(StreamConnection { channel: channel.clone(), _connection: connection });
        Ok(channel)
    }
}

/// Returns a channel with confirms.
async fn declare_stream(connection: &Connection) -> lapin::Result<Channel> {
    let channel = amqp::open_channel(connection).await?;
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("stream".into()));
    let options = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    channel.queue_declare(STREAM.into(), options, arguments).await?;
    channel.confirm_select(ConfirmSelectOptions::default()).await?;
    Ok(channel)
}

async fn publish_record(channel: &Channel, key: &str, record: &[u8]) -> lapin::Result<Confirmation> {
    let mut headers = FieldTable::default();
    headers.insert(FILTER.into(), AMQPValue::LongString(key.into()));
    let properties = BasicProperties::default()
        .with_content_type("application/json".into())
        .with_delivery_mode(2)
        .with_headers(headers);
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    channel.basic_publish("".into(), STREAM.into(), options, record, properties).await?.await
}

fn client_error(error: impl std::error::Error + Send + Sync + 'static) -> RecordStreamError {
    RecordStreamError::Client(Arc::new(error))
}
