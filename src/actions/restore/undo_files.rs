//! Finds the originals of a replay without a cluster: in its archives on this machine, or in the log that it has read.

use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use parking_lot::Mutex;
use redrive_brokers::interface::{BrokerError, ScanError};
use redrive_dead_letter::kept::KeptOperation;
use redrive_replay::inspection::export::ExportedMessage;
use redrive_resources::Selection;
use redrive_worker::audit::AuditedResult;
use tempfile::NamedTempFile;
use tokio_util::sync::CancellationToken;

use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::error::ActionError;
use crate::actions::read::export::MessageExport;
use crate::actions::replay::direct_replay::NAMESPACE;
use crate::actions::replay::direct_replay::earlier_files::ReplayFiles;

#[derive(Debug, thiserror::Error)]
pub(crate) enum UndoFilesError {
    #[error("{0} is a restore, whose messages are in the queue: replay or discard them there")]
    Restore(String),
    #[error("{0} has run on another broker or queue: correct --broker and --queue")]
    OtherQueue(String),
    #[error(
        "this machine has no archive of {0}: another machine has it, it has expired, or --archive has named a file, which redrive restore takes"
    )]
    NoArchive(String),
    #[error(
        "neither this machine nor the ledger knows {0}: `redrive inspect --message-id` names the replay of a record"
    )]
    NotLogged(String),
    #[error("the records can't be written to a temporary file: {0}")]
    Write(#[from] io::Error),
    #[error(transparent)]
    Ledger(#[from] BrokerError),
    #[error(transparent)]
    Read(#[from] ScanError),
    #[error(transparent)]
    Selection(#[from] ActionError),
}

impl UndoFilesError {
    /// Whether the request is wrong, and no read has failed.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self, Self::Restore(_) | Self::OtherQueue(_) | Self::NoArchive(_) | Self::NotLogged(_))
    }
}

/// Exports with the originals of one replay or discard.
pub(crate) struct UndoFiles {
    /// Empty if no record is left to reopen.
    pub(crate) paths: Vec<String>,
    /// Whether consumers have received the messages.
    pub(crate) was_delivered: bool,
    /// The export of a log, which is deleted with this value.
    _export: Option<NamedTempFile>,
}

impl UndoFiles {
    /// `local` are the files that this machine has of the replay `name`.
    pub(crate) async fn find(
        name: &str,
        local: Option<ReplayFiles>,
        queue: &ReadableQueue,
        broker: &ReachedBroker,
        stop: &CancellationToken,
    ) -> Result<Self, UndoFilesError> {
        if let Some(ReplayFiles { first_record, archives, .. }) = local {
            if first_record.outcome == AuditedResult::Restored {
                return Err(UndoFilesError::Restore(name.to_owned()));
            }
            let about = &first_record.about;
            let own_id = broker.client().id().await.ok().flatten();
            let is_other_broker =
                about.broker_id.as_ref().zip(own_id.as_ref()).is_some_and(|(one, own)| one != own);
            if is_other_broker || about.vhost != queue.vhost || about.queue != queue.name {
                return Err(UndoFilesError::OtherQueue(name.to_owned()));
            }
            if !archives.is_empty() {
                let was_delivered = first_record.outcome != AuditedResult::Discarded;
                return Ok(Self { paths: archives, was_delivered, _export: None });
            }
        }
        Box::pin(Self::export_from_log(name, queue, broker, stop)).await
    }

    /// Exports the records that the ledger still hides because of the replay.
    async fn export_from_log(
        name: &str,
        queue: &ReadableQueue,
        broker: &ReachedBroker,
        stop: &CancellationToken,
    ) -> Result<Self, UndoFilesError> {
        let replay = format!("{NAMESPACE}/{name}");
        let client = broker.endpoint.client_for(Some(&replay), broker.guard.clone());
        let topics = client.storage().topics().ok_or_else(|| UndoFilesError::NoArchive(name.to_owned()))?;
        let logged = topics.logged_replay(&queue.name, &replay).await?;
        let logged = logged.ok_or_else(|| UndoFilesError::NotLogged(name.to_owned()))?;

        let file = NamedTempFile::new()?;
        let output = Arc::new(Mutex::new(BufWriter::new(file.reopen()?)));
        let lines = output.clone();
        let write = move |message: &ExportedMessage| {
            let lines = &mut *lines.lock();
            serde_json::to_writer(&mut *lines, message)?;
            lines.write_all(b"\n")
        };
        let summary =
            MessageExport::new(queue, &Selection::default(), write)?.run(u64::MAX, &*client, stop).await?;
        output.lock().flush()?;
        Ok(Self {
            paths: Vec::from_iter((summary.exported > 0).then(|| file.path().to_string_lossy().into_owned())),
            was_delivered: logged.operation != KeptOperation::Discard,
            _export: Some(file),
        })
    }
}
