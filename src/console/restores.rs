//! The uploaded exports that wait for a confirmation, and the results of their restores. All are kept in memory.

mod origins;
mod rights;
mod run;
#[cfg(test)]
mod tests;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Semaphore;

pub(super) use self::rights::{require_body_reader, require_confirmer, require_restorer};
use self::run::ConsoleRestoreError;
use super::scans::QueueSource;
use super::team::TeamUser;
use crate::actions::error::ActionError;
use crate::actions::restore::upload::UploadedExport;

/// The size of all files in memory. One namespace can use half of it.
const MAX_OPEN_MEBIBYTES: usize = 48;
/// The maximum number of restores that have a page, including the open ones.
const MAX_LISTED: usize = 50;
const UPLOAD_LIFETIME: Duration = Duration::from_secs(3_600);

#[derive(Clone)]
pub(super) enum RestorePhase {
    Checked(UploadedExport),
    /// It was cancelled, has expired, or was replaced by its user's next upload.
    Withdrawn,
    Running,
    Ended(Result<(), Arc<ConsoleRestoreError>>),
}

impl RestorePhase {
    /// Hands out the file once, so that a repeated confirmation publishes nothing.
    fn start(&mut self) -> Option<UploadedExport> {
        let Self::Checked(export) = self.clone() else { return None };
        *self = Self::Running;
        Some(export)
    }

    pub(super) fn withdraw(&mut self) {
        if matches!(self, Self::Checked(_)) {
            *self = Self::Withdrawn;
        }
    }

    pub(super) fn is_open(&self) -> bool {
        matches!(self, Self::Checked(_) | Self::Running)
    }
}

#[derive(Clone)]
pub(super) struct RestoreState {
    pub(super) phase: RestorePhase,
    pub(super) restored: u64,
    /// Whether the ended restore has messages that are confirmed or in doubt.
    pub(super) may_have_published: bool,
    pub(super) warnings: Vec<String>,
    pub(super) approver: Option<String>,
    /// The messages that have needed no copy.
    pub(super) unpublished: Option<String>,
}

/// What a user asks for in addition to the file.
#[derive(Default)]
pub(super) struct ConsoleRestoreRequest {
    /// It can be empty.
    pub(super) justification: String,
    /// `None` for an upload.
    pub(super) undone_replay: Option<String>,
    /// The only message to restore.
    pub(super) only: Option<Fingerprint>,
}

/// One of the first messages of a file.
pub(super) struct RestoreSample {
    pub(super) name: String,
    pub(super) body_start: String,
}

pub(super) struct ConsoleRestore {
    /// Random, so that a form from before a restart confirms no other file.
    pub(super) id: String,
    /// The queue as it was at the check, with the requester's rights.
    pub(super) source: QueueSource,
    pub(super) queue: String,
    /// `None` in the local console.
    pub(super) requester: Option<TeamUser>,
    pub(super) request: ConsoleRestoreRequest,
    pub(super) sha256: String,
    /// Rounded up, which also limits the number of open restores.
    mebibytes: usize,
    pub(super) messages: u64,
    pub(super) samples: Vec<RestoreSample>,
    pub(super) origins: origins::ExportOrigins,
    state: Mutex<RestoreState>,
}

impl ConsoleRestore {
    pub(super) fn state(&self) -> MutexGuard<'_, RestoreState> {
        self.state.lock()
    }

    fn requester_name(&self) -> Option<&str> {
        self.requester.as_ref().map(|user| user.name.as_str())
    }

    fn namespace(&self) -> Option<&str> {
        self.source.pipeline()?.metadata.namespace.as_deref()
    }

    /// An edit of the pipeline does not hide a result.
    fn belongs_to(&self, source: &QueueSource) -> bool {
        match (&self.source, source) {
            (
                QueueSource::Pipeline { pipeline, from, .. },
                QueueSource::Pipeline { pipeline: other, from: other_from, .. },
            ) => pipeline.metadata.uid == other.metadata.uid && from == other_from,
            _ => self.source.is_same(source),
        }
    }
}

pub(super) struct ConsoleRestores {
    /// Newest first.
    recent: Mutex<Vec<Arc<ConsoleRestore>>>,
    /// One file at a time is received and checked, which takes several times its size.
    pub(super) upload_turn: Arc<Semaphore>,
}

impl Default for ConsoleRestores {
    fn default() -> Self {
        Self { recent: Mutex::default(), upload_turn: Arc::new(Semaphore::new(1)) }
    }
}

impl ConsoleRestores {
    pub(super) fn of_queue(&self, source: &QueueSource) -> Vec<Arc<ConsoleRestore>> {
        let recent = self.recent.lock();
        recent.iter().filter(|restore| restore.belongs_to(source)).cloned().collect()
    }

    /// Withdraws the same user's earlier upload for the queue, so that a file that is sent twice starts only once.
    pub(super) fn add(&self, restore: Arc<ConsoleRestore>) -> Result<(), ActionError> {
        let mut recent = self.recent.lock();
        for earlier in recent.iter().filter(|earlier| {
            earlier.requester_name() == restore.requester_name() && earlier.belongs_to(&restore.source)
        }) {
            earlier.state().phase.withdraw();
        }
        let open = recent.iter().filter(|other| other.state().phase.is_open()).chain([&restore]);
        let total: usize = open.clone().map(|other| other.mebibytes).sum();
        let in_namespace: usize =
            open.filter(|other| other.namespace() == restore.namespace()).map(|other| other.mebibytes).sum();
        if total > MAX_OPEN_MEBIBYTES || in_namespace > MAX_OPEN_MEBIBYTES / 2 {
            let why =
                "other uploads fill the console's memory: confirm or cancel them, or use redrive restore";
            return Err(ActionError::Conflict(why.to_owned()));
        }
        if recent.len() >= MAX_LISTED
            && let Some(oldest) = recent.iter().rposition(|other| !other.state().phase.is_open())
        {
            recent.remove(oldest);
        }
        let expiring = Arc::downgrade(&restore);
        recent.insert(0, restore);
        tokio::spawn(async move {
            tokio::time::sleep(UPLOAD_LIFETIME).await;
            if let Some(restore) = expiring.upgrade() {
                restore.state().phase.withdraw();
            }
        });
        Ok(())
    }
}
