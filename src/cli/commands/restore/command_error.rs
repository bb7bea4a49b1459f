//! The errors of `redrive restore`, with what has happened to the queue.

use super::unfinished::UnfinishedArchiveError;
use crate::actions::input_file::InputFileError;
use crate::actions::restore::{RestoreError, UndoFilesError};
use crate::cli::flags::queue_access::ExplainedScanError;
use crate::cli::render::escape::clean;

const UNTOUCHED: &str = "No message was restored.";

/// Text from the file is escaped.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum RestoreCommandError {
    #[error("{0}")]
    InvalidSelection(String),
    #[error("the restore was not confirmed, and no message was restored")]
    NotConfirmed,
    #[error(
        "--accept-loss: rejection and dlq-overflow apply only to replays: write expiry, overflow or queue-deletion"
    )]
    AcceptsRejection,
    #[error("{}", clean(&format!("{input} {source}")))]
    OpenFile { input: String, source: InputFileError },
    #[error("{}\n{UNTOUCHED}", clean(&.0.to_string()))]
    UnfinishedArchive(#[source] UnfinishedArchiveError),
    #[error("{}\n{UNTOUCHED}", clean(&.0.to_string()))]
    CheckFile(#[source] Box<RestoreError>),
    #[error("{}\n{UNTOUCHED}", clean(&.0.to_string()))]
    FindOriginals(#[source] Box<UndoFilesError>),
    #[error(transparent)]
    Broker(ExplainedScanError),
    #[error("{}", clean(&.0.to_string()))]
    Publish(#[source] Box<RestoreError>),
    #[error("the queue was deleted with the restored messages: declare it, and restore the whole file")]
    QueueDeleted,
    /// `progress` says how many messages were restored, and how to continue.
    #[error("{source}\n{progress}")]
    Stopped { source: Box<RestoreCommandError>, progress: String },
}
