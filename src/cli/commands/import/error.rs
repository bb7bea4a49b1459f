//! Why `redrive import` can't read its vhost or save its manifests.

use std::path::PathBuf;

use redrive_brokers::interface::BrokerError;

use super::definitions::DefinitionsFileError;
use crate::cli::render::escape::clean;

/// A queue that fits no pipeline is not an error: the report lists it.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ImportError {
    #[error("--queue {0:?} is not a valid pattern: use * and ?")]
    InvalidPattern(String),
    #[error("--vhost is missing: name a vhost of --broker, or read a definitions export with -f")]
    MissingVhost,
    #[error("{}", clean(&format!("{input} {source}")))]
    Definitions { input: String, source: DefinitionsFileError },
    #[error("{source}{suggestion}")]
    ReadVhost { source: Box<BrokerError>, suggestion: String },
    #[error("--dlq {work_queue}={dlq}: the vhost has no queue {missing}")]
    MissingQueueOfPair { work_queue: String, dlq: String, missing: String },
    #[error("--work-queue {0}: the vhost has no such queue")]
    MissingWorkQueue(String),
    #[error("{} exists already: choose another directory with --dir, or move the file", .0.display())]
    ExistingFile(PathBuf),
}
