//! The audit file of a restore. A later restore on this machine skips the lines that such a file lists, even if their
//! messages have left the queue again.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::kept::KeptFor;
use redrive_worker::audit::{AuditRecord, AuditSubject, AuditedResource, AuditedResult};
use sha2::{Digest, Sha256};

use super::messages::LineIdentity;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::direct_replay::NAMESPACE;
use crate::actions::replay::direct_replay::earlier_files::{AUDIT_SUFFIX, EarlierFiles};
use crate::actions::replay::direct_replay::files::{open_durable, replay_name};

const READ_TIMEOUT: Duration = Duration::from_secs(120);

/// Its methods block.
pub(super) struct RestoreJournal {
    about: AuditSubject,
    path: PathBuf,
    /// It is created with the first record.
    file: Option<Arc<File>>,
    /// How often earlier restores have published each line.
    earlier: HashMap<String, u32>,
    /// Lets one restore of a queue run at a time.
    _lock: Arc<File>,
}

impl RestoreJournal {
    pub(super) fn open(
        directory: &Path,
        queue: &ReadableQueue,
        broker_id: Option<String>,
        request: KeptFor,
    ) -> io::Result<Self> {
        let queue_hash = Sha256::digest(format!("{}\n{}", queue.vhost, queue.name));
        let lock = open_durable(&directory.join(format!(".restore-{queue_hash:.16x}.lock")), false)?;
        lock.lock()?;

        let mut earlier = HashMap::new();
        let mut files = EarlierFiles::new(queue.clone(), broker_id.clone(), READ_TIMEOUT);
        for replay in files.find_replays(&[directory.to_owned()]) {
            if replay.first_record.outcome == AuditedResult::Restored {
                files.read_records(&replay.audit_file, |record| {
                    record.line.into_iter().for_each(|line| *earlier.entry(line).or_default() += 1);
                });
            }
        }
        let name = replay_name(&queue.name, Timestamp::now());
        let path = directory.join(format!("{name}{AUDIT_SUFFIX}"));
        let about = AuditSubject {
            run: AuditedResource { namespace: NAMESPACE.to_owned(), uid: name.clone(), name },
            broker_id,
            vhost: queue.vhost.clone(),
            queue: queue.name.clone(),
            requested_by: request.requested_by,
            justification: request.justification,
            ..AuditSubject::default()
        };
        Ok(Self { about, path, file: None, earlier, _lock: lock })
    }

    pub(super) fn has_earlier_restores(&self) -> bool {
        !self.earlier.is_empty()
    }

    /// Whether an earlier restore has published this line. Each record counts for one line.
    pub(super) fn take(&mut self, line: &LineIdentity) -> bool {
        let count = line.hash.as_ref().and_then(|hash| self.earlier.get_mut(hash));
        count.filter(|count| **count > 0).map(|count| *count -= 1).is_some()
    }

    pub(super) fn record<'a>(&mut self, lines: impl IntoIterator<Item = &'a LineIdentity>) -> io::Result<()> {
        let mut text = Vec::new();
        for line in lines {
            let record = AuditRecord::of_restore(
                &self.about,
                line.message_id.clone(),
                line.exported,
                line.hash.clone(),
                Timestamp::now(),
            );
            serde_json::to_writer(&mut text, &record)?;
            text.push(b'\n');
        }
        if text.is_empty() {
            return Ok(());
        }
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(open_durable(&self.path, true)?),
        };
        (&**file).write_all(&text).and_then(|()| file.sync_data())
    }

    /// For messages that were deleted with their queue, and have to be restored again.
    pub(super) fn forget(&mut self) {
        if self.file.take().is_some() {
            drop(std::fs::remove_file(&self.path));
        }
    }
}
