//! Writes audit records to standard output, and to a stream or a file if one is configured.

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;

use parking_lot::Mutex;
use redrive_brokers::interface::{RecordStream, RecordStreamError};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use serde::Serialize;

use super::growing_archive::GrowingArchive;
use super::record::{AuditRecord, AuditSubject};
use crate::transfer::MovedMessage;

/// Why records can't be written. Their messages must then stay in the queue.
#[derive(Debug, thiserror::Error)]
pub enum AuditError {
    #[error("the pipeline requires an audit stream, and the operator has none")]
    NoStream,
    #[error("the audit stream accepts no records: {0}")]
    Stream(#[from] RecordStreamError),
    #[error("a record can't be encoded: {0}")]
    Encoding(#[from] serde_json::Error),
    #[error("the audit file can't be written: {0}")]
    File(#[from] io::Error),
    #[error("the archive can't be written: {0}")]
    Archive(#[source] io::Error),
}

/// The audit file of a replay without a cluster. All its parts share it.
pub struct AuditFile {
    file: Arc<File>,
    recorded: Mutex<Vec<Fingerprint>>,
}

impl AuditFile {
    /// `file` is open for appending.
    pub fn new(file: Arc<File>) -> Self {
        Self { file, recorded: Mutex::default() }
    }

    /// The fingerprint of each record that this replay has written.
    pub fn recorded(&self) -> Vec<Fingerprint> {
        self.recorded.lock().clone()
    }

    /// Appends and syncs a record for each message.
    pub async fn record<'a>(
        &self,
        entries: &[MovedMessage],
        subject_of: impl Fn(&MovedMessage) -> &'a AuditSubject,
    ) -> Result<(), AuditError> {
        let lines = to_lines(entries.iter().map(|entry| AuditRecord::new(subject_of(entry), entry)))?;
        let file = self.file.clone();
        tokio::task::spawn_blocking(move || append(&file, &lines)).await.map_err(io::Error::other)??;
        self.recorded.lock().extend(entries.iter().filter_map(|entry| entry.fingerprint));
        Ok(())
    }
}

/// The trail of one run.
pub struct AuditTrail {
    about: AuditSubject,
    stream: Option<Arc<dyn RecordStream>>,
    /// Whether a message may move only after the stream has confirmed its record.
    required: bool,
    print: bool,
    file: Option<Arc<AuditFile>>,
    archive: Option<Arc<GrowingArchive>>,
}

/// Whether a batch of records has reached the audit stream.
pub enum Recorded {
    /// The audit stream has confirmed them.
    InStream,
    /// There is no audit stream.
    WithoutStream,
    /// The audit stream accepted none, for this reason.
    Refused(RecordStreamError),
}

impl AuditTrail {
    pub fn new(
        about: AuditSubject,
        stream: Option<Arc<dyn RecordStream>>,
        required: bool,
        print: bool,
    ) -> Self {
        Self { about, stream, required, print, file: None, archive: None }
    }

    /// A trail that requires each record to be synced to this file, and writes no other copy.
    pub fn in_file(about: AuditSubject, file: Arc<AuditFile>) -> Self {
        Self { file: Some(file), ..Self::new(about, None, false, false) }
    }

    pub fn with_archive(self, archive: Option<Arc<GrowingArchive>>) -> Self {
        Self { archive, ..self }
    }

    /// Whether [`Self::record`] needs the whole messages.
    pub fn has_archive(&self) -> bool {
        self.archive.is_some()
    }

    /// Checks that a required audit stream is available.
    pub async fn check(&self) -> Result<(), AuditError> {
        self.write_to_stream(&[]).await.map(drop)
    }

    /// Records messages; an error means that they must not leave their queue. Returns the records that no file has.
    pub async fn record(&self, entries: &[MovedMessage]) -> Result<(Vec<AuditRecord>, Recorded), AuditError> {
        if let Some(archive) = self.archive.clone() {
            let messages = Vec::from_iter(entries.iter().map(|entry| entry.message.clone()));
            let saved = tokio::task::spawn_blocking(move || archive.add(&messages)).await;
            saved.unwrap_or_else(|error| Err(error.into())).map_err(AuditError::Archive)?;
        }
        if let Some(file) = &self.file {
            file.record(entries, |_| &self.about).await?;
            return Ok((Vec::new(), Recorded::WithoutStream));
        }
        let records: Vec<AuditRecord> =
            entries.iter().map(|entry| AuditRecord::new(self.about.clone(), entry)).collect();
        // The durable copy first: if that fails, a printed line would report a move that never happened.
        let recorded = self.write_to_stream(&records).await?;
        if self.print {
            print(&records)?;
        }
        Ok((records, recorded))
    }

    async fn write_to_stream(&self, records: &[AuditRecord]) -> Result<Recorded, AuditError> {
        let Some(stream) = &self.stream else {
            return if self.required { Err(AuditError::NoStream) } else { Ok(Recorded::WithoutStream) };
        };
        let key = stream_key(&self.about.run.namespace, &self.about.run.name);
        let encoded = records.iter().map(serde_json::to_vec).collect::<Result<_, _>>()?;
        match stream.append(&key, encoded).await {
            Ok(()) => Ok(Recorded::InStream),
            Err(error) if self.required => Err(error.into()),
            Err(error) => {
                tracing::warn!(%error, "the audit stream accepts no records; they are kept in AuditRecordSets");
                Ok(Recorded::Refused(error))
            }
        }
    }
}

/// Passes each record of a replay in the stream to `visit`, the oldest first.
pub async fn read_stream(
    stream: &dyn RecordStream,
    namespace: &str,
    name: &str,
    mut visit: impl FnMut(&AuditRecord) + Send,
) -> Result<(), RecordStreamError> {
    let mut take = |encoded: Vec<u8>| {
        if let Ok(record) = serde_json::from_slice::<AuditRecord>(&encoded)
            && record.is_about(namespace, name)
        {
            visit(&record);
        }
    };
    stream.read(&stream_key(namespace, name), &mut take).await
}

fn stream_key(namespace: &str, name: &str) -> String {
    format!("{namespace}/{name}")
}

/// One JSON object per line.
fn to_lines(records: impl IntoIterator<Item = impl Serialize>) -> Result<Vec<u8>, AuditError> {
    let mut lines = Vec::new();
    for record in records {
        serde_json::to_writer(&mut lines, &record)?;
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
