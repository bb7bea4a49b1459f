//! Checks an uploaded export, and publishes it in the background after its confirmation.

use super::UndoneArchive;
use crate::actions::input_file::{SizeLimit, read_bytes};
use crate::actions::replay::direct_replay::earlier_files::ARCHIVE_SUFFIX;
use crate::actions::replay::direct_replay::files::create_state_directory;
use crate::actions::restore::JournalSettings;
use crate::actions::restore::upload::UPLOAD_LIMIT;
use std::collections::BTreeSet;
use std::sync::Arc;

use axum::body::Bytes;
use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_brokers::interface::QueueWriteError;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, truncate};
use redrive_dead_letter::pipeline_queues::DeadLetterQueueUse;
use redrive_replay::inspection::search::SearchableText;
use tokio::task::{JoinError, spawn_blocking};
use tokio_util::sync::CancellationToken;

use super::origins::ExportOrigins;
use super::{ConsoleRestore, RestorePhase, RestoreSample, RestoreState};
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::restore::upload::{UploadError, UploadedExport};
use crate::actions::restore::{CheckedExport, QueueRestore, RestoreContext, RestoreError, RestoreEvent};
use crate::console::access::secret;
use crate::console::scans::{QueueScanError, QueueSource, Scans};
use crate::console::team::TeamUser;

const MAX_SAMPLES: usize = 10;
const SAMPLE_BYTES: usize = 300;
/// An error can quote a whole line of the file.
const MAX_ERROR: usize = 2_000;

#[derive(Debug, thiserror::Error)]
pub(in crate::console) enum ConsoleRestoreError {
    #[error(transparent)]
    Upload(#[from] UploadError),
    #[error("{0}")]
    OpenQueue(QueueScanError),
    #[error(transparent)]
    Check(#[from] RestoreError),
    #[error(transparent)]
    Task(#[from] JoinError),
    #[error("the queue was deleted with the restored messages: declare it, and restore the whole file")]
    QueueDeleted,
    #[error("{source}. {progress}")]
    Stopped { source: Box<RestoreError>, progress: String, can_continue: bool },
}

impl ConsoleRestoreError {
    pub(in crate::console) fn describe(&self) -> String {
        let text = self.to_string();
        let text = truncate(&text, MAX_ERROR).trim_end_matches('.');
        let flags = if self.needs_flag() { " For that, run redrive restore with this file." } else { "" };
        let is_untouched = !matches!(self, Self::Stopped { .. } | Self::QueueDeleted);
        format!("{text}.{flags}{}", if is_untouched { " No message was restored." } else { "" })
    }

    /// Whether the remedy is a flag of `redrive restore`.
    fn needs_flag(&self) -> bool {
        match self {
            Self::Check(error) => error.needs_flag(),
            Self::Stopped { source, can_continue, .. } => *can_continue || source.needs_flag(),
            Self::Upload(_) | Self::OpenQueue(_) | Self::Task(_) | Self::QueueDeleted => false,
        }
    }
}

impl UndoneArchive {
    fn includes(&self, message: &Message) -> bool {
        self.only.is_none_or(|only| only == Fingerprint::of(message))
    }
}

struct CheckedRestore {
    restore: QueueRestore,
    checked: CheckedExport,
    queue: ReadableQueue,
    /// Keeps forwarded ports open.
    broker: Arc<ReachedBroker>,
}

impl CheckedRestore {
    async fn open(
        source: &QueueSource,
        export: &UploadedExport,
        restored_by: Option<String>,
        undone: Option<&UndoneArchive>,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        let (mut queue, broker) = source.open().await.map_err(ConsoleRestoreError::OpenQueue)?;
        queue.is_requested = true;
        let client = broker.client();
        // In an application's queue, the routes can decide which pipeline a message belongs to.
        if queue.is_isolated && queue.queues.dead_letter_queue != DeadLetterQueueUse::Managed {
            let open = queue
                .open_with_routes(&*client, "redrive console", stop)
                .await
                .map_err(RestoreError::from)?;
            open.close().await;
        }
        let mut messages = export.for_queue(queue.clone(), restored_by);
        if let Some(undone) = undone {
            messages.has_left_queue = true;
            messages.file_name = Some(format!("{}{ARCHIVE_SUFFIX}", undone.files.name()));
            messages.retain(|message| undone.includes(message))?;
        }
        let mut restore = QueueRestore::open(client, messages, BTreeSet::new()).await?;
        match spawn_blocking(move || (restore.check(), restore)).await? {
            (Ok(checked), restore) => Ok(Self { restore, checked, queue, broker }),
            (Err(error), restore) => {
                restore.close().await;
                Err(error.into())
            }
        }
    }
}

async fn count_origins(
    export: UploadedExport,
    queue: ReadableQueue,
    broker: &ReachedBroker,
) -> Result<ExportOrigins, JoinError> {
    let mut work_queues = Vec::new();
    if queue.queues.work_queue.is_none() {
        // A restore needs no right to read the routes.
        let all = broker.client().discover(&queue.vhost).await.unwrap_or_default();
        let target = all.into_iter().filter(|found| found.name == queue.name);
        work_queues.extend(target.flat_map(|found| found.routes.work_queues));
    }
    spawn_blocking(move || ExportOrigins::count(export.messages(), &queue, &work_queues)).await
}

impl ConsoleRestore {
    /// Publishes nothing.
    pub(in crate::console) async fn check(
        source: QueueSource,
        file: Bytes,
        requester: Option<TeamUser>,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        let export = spawn_blocking(move || UploadedExport::decode(&file)).await??;
        Self::check_export(source, export, requester, None, stop).await
    }

    /// As [`Self::check`], for the archives of a replay on this machine.
    pub(in crate::console) async fn check_archive(
        source: QueueSource,
        undone: UndoneArchive,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        let paths = undone.files.archives.clone();
        let read = move || {
            let limit = SizeLimit { explanation: ": use redrive undo", ..UPLOAD_LIMIT };
            let parts: Vec<_> = paths.iter().map(|path| read_bytes(path, limit)).collect::<Result<_, _>>()?;
            UploadedExport::decode(&parts.concat())
        };
        Self::check_export(source, spawn_blocking(read).await??, None, Some(Arc::new(undone)), stop).await
    }

    async fn check_export(
        source: QueueSource,
        export: UploadedExport,
        requester: Option<TeamUser>,
        undone: Option<Arc<UndoneArchive>>,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        let name = requester.as_ref().map(|user| user.name.clone());
        let open = Box::pin(CheckedRestore::open(&source, &export, name, undone.as_deref(), stop)).await?;
        open.restore.close().await;
        let messages = open.checked.totals.messages;
        let warnings = open
            .checked
            .warnings
            .iter()
            .map(|(text, count)| format!("{count} of {messages} messages: {text}"))
            .collect();
        let is_wanted = |message: &Message| undone.as_ref().is_none_or(|undone| undone.includes(message));
        let samples = export
            .messages()
            .filter(is_wanted)
            .take(MAX_SAMPLES)
            .map(|message| to_sample(&message, &open.queue))
            .collect();
        let origins = match undone {
            Some(_) => ExportOrigins::default(),
            None => count_origins(export.clone(), open.queue.clone(), &open.broker).await?,
        };
        Ok(Self {
            id: secret().map_err(RestoreError::Unreadable)?,
            source,
            queue: open.queue.name,
            requester,
            undone,
            sha256: export.sha256(),
            mebibytes: export.0.len().div_ceil(1 << 20),
            messages,
            samples,
            origins,
            state: Mutex::new(RestoreState {
                phase: RestorePhase::Checked(export),
                restored: 0,
                may_have_published: false,
                warnings,
                approver: None,
                unpublished: None,
            }),
        })
    }

    /// Does nothing unless the restore waits for its confirmation. Closing the page does not stop it.
    pub(in crate::console) fn start(self: Arc<Self>, scans: &Arc<Scans>, approver: Option<String>) {
        let Some(export) = self.state().phase.start() else { return };
        let restored_by = self
            .requester_name()
            .zip(approver.as_ref())
            .map(|(requester, approver)| format!("{requester}, approved by {approver}"));
        self.state().approver = approver;
        self.log("started");
        let task_scans = scans.clone();
        scans.reads.spawn(async move {
            let result = Box::pin(self.publish(&export, restored_by, &task_scans.stop)).await;
            self.log(if result.is_ok() { "completed" } else { "stopped" });
            task_scans.mark_outdated(&self.source);
            self.state().phase = RestorePhase::Ended(result.map_err(Arc::new));
        });
    }

    async fn publish(
        &self,
        export: &UploadedExport,
        restored_by: Option<String>,
        stop: &CancellationToken,
    ) -> Result<(), ConsoleRestoreError> {
        let words = self.source.capabilities().words;
        let mut open =
            CheckedRestore::open(&self.source, export, restored_by, self.undone.as_deref(), stop).await?;
        let report = |event| match event {
            RestoreEvent::Warning(text) => self.state().warnings.push(text),
            RestoreEvent::Restored(count) => self.state().restored = count,
        };
        let justification =
            self.undone.as_ref().map(|undone| undone.justification.clone()).unwrap_or_default();
        let directory = self.requester.is_none().then(create_state_directory).and_then(Result::ok);
        let journal = directory.map(|directory| JournalSettings { directory, justification });
        let context =
            RestoreContext { accepted: &[], allows_duplicates: false, journal, stop, report: &report };
        let result = open.restore.publish(&context).await;
        let progress = open.restore.close().await;
        self.state().may_have_published = progress.may_have_published();
        self.state().unpublished = progress.describe_unpublished(words);
        let can_continue = progress.can_continue();
        let progress = progress.describe_stop(words);
        let Err(error) = result else { return Ok(()) };
        if matches!(error, RestoreError::Write(QueueWriteError::Deleted)) {
            return Err(ConsoleRestoreError::QueueDeleted);
        }
        // If the console is stopping, no page can show how to continue.
        tracing::warn!(queue = self.queue, sha256 = self.sha256, progress, "a restore has stopped");
        Err(ConsoleRestoreError::Stopped { source: Box::new(error), progress, can_continue })
    }

    fn log(&self, phase: &str) {
        let Some(pipeline) = self.source.pipeline() else { return };
        let state = self.state();
        tracing::info!(
            user = self.requester_name(),
            approver = state.approver,
            namespace = pipeline.namespace(),
            pipeline = pipeline.name_any(),
            queue = self.queue,
            sha256 = self.sha256,
            messages = self.messages,
            restored = state.restored,
            phase,
            "messages are restored"
        );
    }
}

fn to_sample(message: &Message, queue: &ReadableQueue) -> RestoreSample {
    let text = SearchableText::of(message, queue.failure_context(), &queue.export_rules(), SAMPLE_BYTES);
    let name = queue.key_label(message).or_else(|| message.properties.message_id.clone());
    RestoreSample {
        name: name.unwrap_or_else(|| Fingerprint::of(message).to_string()),
        body_start: String::from_utf8_lossy(&text.body).into_owned(),
    }
}
