//! Remembers on the user's machine which ledger a dead-letter topic has, if that is not the default one.
//!
//! Kafka has no place for that name which every user can read: a ledger gets another name where the default topic can't
//! be created. Each file is named after a topic's id, which is unique across clusters.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::entry::TopicIdentity;

#[derive(Clone, Default)]
pub(super) struct LedgerNames {
    /// `None` in the operator and its workers, which have the name in the pipeline.
    pub(super) directory: Option<PathBuf>,
}

impl LedgerNames {
    pub(super) fn recall(&self, topic: &TopicIdentity) -> Option<String> {
        fs::read_to_string(self.file(topic)?).ok()
    }

    pub(super) fn remember(&self, topic: &TopicIdentity, ledger: &str) {
        if self.recall(topic).as_deref() != Some(ledger)
            && let Err(error) = self.write(topic, ledger)
        {
            tracing::warn!(%error, "the ledger's name can't be saved: pass --ledger-topic to every later command");
        }
    }

    fn write(&self, topic: &TopicIdentity, ledger: &str) -> io::Result<()> {
        let (Some(directory), Some(path)) = (&self.directory, self.file(topic)) else { return Ok(()) };
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        let mut file = tempfile::NamedTempFile::new_in(directory)?;
        file.write_all(ledger.as_bytes())?;
        file.as_file().sync_all()?;
        Ok(file.persist(path).map(drop)?)
    }

    fn file(&self, topic: &TopicIdentity) -> Option<PathBuf> {
        let directory = self.directory.as_ref().filter(|_| !topic.topic_id.is_empty())?;
        Some(directory.join(utf8_percent_encode(&topic.topic_id, NON_ALPHANUMERIC).to_string()))
    }
}
