//! Writes audit records to standard output, and to a stream or a file if one is configured.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use tokio::sync::Mutex;

use super::record::{AuditRecord, AuditSubject};
use crate::brokers::address_guard::AddressGuard;
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::replay::MovedMessage;
use crate::brokers::rabbitmq::{Endpoint, amqp};

/// The stream's name in its vhost.
pub(super) const STREAM: &str = "redrive.audit";

/// The header by which the broker can filter the stream.
pub(super) const FILTER: &str = "x-stream-filter-value";

/// How long a batch of records may take to be confirmed.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);

/// Why the audit stream accepts no records.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AuditStreamError {
    #[error(transparent)]
    Connection(#[from] BrokerError),
    #[error(transparent)]
    Channel(#[from] lapin::Error),
    #[error("the broker refused a record")]
    Refused,
    #[error("the broker did not confirm them in time")]
    Unconfirmed,
}

/// Why records can't be written. Their messages must then stay in the queue.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AuditError {
    #[error("the pipeline requires an audit stream, and the operator has none")]
    NoStream,
    #[error("the audit stream accepts no records: {0}")]
    Stream(#[from] AuditStreamError),
    #[error("a record can't be encoded: {0}")]
    Encoding(#[from] serde_json::Error),
    #[error("the audit file can't be written: {0}")]
    File(#[from] io::Error),
}

/// The location of the audit stream.
#[derive(Clone)]
pub(crate) struct Stream {
    /// Its broker, and the user who may write there.
    pub(crate) endpoint: Arc<Endpoint>,
    /// Its vhost, which must exist.
    pub(crate) vhost: String,
}

/// The number of records in the audit file for each fingerprint of one run.
type RecordedFingerprints = Arc<Mutex<HashMap<String, u64>>>;

/// The trail of one run.
pub(crate) struct AuditTrail {
    about: AuditSubject,
    stream: Option<Stream>,
    guard: AddressGuard,
    /// Whether a message may move only after the stream has confirmed its record.
    required: bool,
    print: bool,
    file: Option<(Arc<File>, RecordedFingerprints)>,
    open: Mutex<Option<StreamConnection>>,
}

/// A connection to the stream.
struct StreamConnection {
    channel: Channel,
    _connection: Connection,
}

impl Stream {
    /// Connects, and declares the stream.
    async fn open(&self, guard: &AddressGuard) -> Result<StreamConnection, AuditStreamError> {
        let connection = amqp::connect(&self.endpoint, guard, &self.vhost, "redrive audit").await?;
        let channel = writable(&connection).await?;
        Ok(StreamConnection { channel, _connection: connection })
    }

    /// Checks that the stream can be opened and declared.
    pub(crate) async fn check(&self, guard: &AddressGuard) -> Result<(), AuditStreamError> {
        self.open(guard).await.map(drop)
    }
}

/// Whether a batch of records has reached the audit stream.
pub(crate) enum Recorded {
    /// The audit stream has confirmed them.
    InStream,
    /// There is no audit stream.
    WithoutStream,
    /// The audit stream accepted none, for this reason.
    Refused(AuditStreamError),
}

impl AuditTrail {
    pub(crate) fn new(
        about: AuditSubject,
        stream: Option<Stream>,
        guard: AddressGuard,
        required: bool,
        print: bool,
    ) -> Self {
        Self { about, stream, guard, required, print, file: None, open: Mutex::default() }
    }

    /// Requires that each record is synced to this file, which is open for appending.
    pub(crate) fn with_file(self, file: Arc<File>, counts: RecordedFingerprints) -> Self {
        Self { file: Some((file, counts)), ..self }
    }

    /// Checks that a required audit stream is available.
    pub(crate) async fn check(&self) -> Result<(), AuditError> {
        self.write_to_stream(&[]).await.map(drop)
    }

    /// Records messages; an error means that they must not leave their queue.
    pub(crate) async fn record(
        &self,
        entries: &[MovedMessage],
    ) -> Result<(Vec<AuditRecord>, Recorded), AuditError> {
        let records: Vec<AuditRecord> =
            entries.iter().map(|entry| AuditRecord::new(&self.about, entry)).collect();
        // The durable copy first: if that fails, a printed line would report a move that never happened.
        let recorded = self.write_to_stream(&records).await?;
        if let Some((file, counts)) = self.file.clone() {
            let lines = to_lines(&records)?;
            tokio::task::spawn_blocking(move || append(&file, &lines)).await.map_err(io::Error::other)??;
            let mut counts = counts.lock().await;
            for fingerprint in records.iter().filter_map(|record| record.fingerprint.clone()) {
                *counts.entry(fingerprint).or_default() += 1;
            }
        }
        if self.print {
            print(&records)?;
        }
        Ok((records, recorded))
    }

    async fn write_to_stream(&self, records: &[AuditRecord]) -> Result<Recorded, AuditError> {
        let Some(stream) = &self.stream else {
            return if self.required { Err(AuditError::NoStream) } else { Ok(Recorded::WithoutStream) };
        };
        match tokio::time::timeout(CONFIRM_TIMEOUT, self.publish(stream, records)).await {
            Ok(Ok(())) => Ok(Recorded::InStream),
            Ok(Err(error)) => self.failed(error).await,
            Err(_) => self.failed(AuditStreamError::Unconfirmed).await,
        }
    }

    async fn failed(&self, error: AuditStreamError) -> Result<Recorded, AuditError> {
        *self.open.lock().await = None;
        if self.required {
            return Err(error.into());
        }
        tracing::warn!(%error, "the audit stream accepts no records; they are kept in the status of the replay");
        Ok(Recorded::Refused(error))
    }

    async fn publish(&self, stream: &Stream, records: &[AuditRecord]) -> Result<(), AuditStreamError> {
        let channel = self.channel(stream).await?;
        let sent = records.iter().map(|record| send(&channel, record));
        let confirmed = try_join_all(sent).await?;
        if confirmed.iter().all(|confirmed| *confirmed) {
            return Ok(());
        }
        Err(AuditStreamError::Refused)
    }

    async fn channel(&self, stream: &Stream) -> Result<Channel, AuditStreamError> {
        let mut open = self.open.lock().await;
        if let Some(open) = open.as_ref().filter(|open| open.channel.status().connected()) {
            return Ok(open.channel.clone());
        }
        let opened = stream.open(&self.guard).await?;
        let channel = opened.channel.clone();
        *open = Some(opened);
        Ok(channel)
    }
}

/// A channel with confirms, with the stream declared.
async fn writable(connection: &Connection) -> lapin::Result<Channel> {
    let channel = amqp::open_channel(connection).await?;
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("stream".into()));
    let options = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    channel.queue_declare(STREAM.into(), options, arguments).await?;
    channel.confirm_select(ConfirmSelectOptions::default()).await?;
    Ok(channel)
}

async fn send(channel: &Channel, record: &AuditRecord) -> lapin::Result<bool> {
    let mut headers = FieldTable::default();
    let run = &record.about.run;
    headers.insert(FILTER.into(), AMQPValue::LongString(format!("{}/{}", run.namespace, run.name).into()));
    let properties = BasicProperties::default()
        .with_content_type("application/json".into())
        .with_delivery_mode(2)
        .with_headers(headers);
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let body = serde_json::to_vec(record).unwrap_or_default();
    let confirm = channel.basic_publish("".into(), STREAM.into(), options, &body, properties).await?;
    Ok(matches!(confirm.await?, Confirmation::Ack(None)))
}

/// One JSON object per line.
fn to_lines(records: &[AuditRecord]) -> Result<Vec<u8>, AuditError> {
    let mut lines = Vec::new();
    for record in records {
        serde_json::to_writer(&mut lines, record)?;
        lines.push(b'\n');
    }
    Ok(lines)
}

/// Appends and syncs. A failed write is truncated, so that a full disk leaves no partial line.
fn append(mut file: &File, lines: &[u8]) -> io::Result<()> {
    let length = file.metadata()?.len();
    file.write_all(lines).inspect_err(|_| drop(file.set_len(length)))?;
    file.sync_data()
}

fn print(records: &[AuditRecord]) -> Result<(), AuditError> {
    let lines = to_lines(records)?;
    let mut out = io::stdout().lock();
    if let Err(error) = out.write_all(&lines).and_then(|()| out.flush()) {
        // Records on standard output are best effort: a closed output must not stop the replay.
        tracing::warn!(%error, "audit records can't be printed");
    }
    Ok(())
}
