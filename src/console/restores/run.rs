//! Checks an uploaded export, and publishes it in the background after its confirmation.

use super::ConsoleRestoreRequest;
use crate::actions::input_file::{SizeLimit, read_bytes};
use crate::actions::replay::direct_replay::earlier_files::{ARCHIVE_SUFFIX, ReplayFiles};
use crate::actions::replay::direct_replay::files::create_state_directory;
use crate::actions::restore::upload::UPLOAD_LIMIT;
use crate::actions::restore::{UndoFiles, UndoFilesError, check_justification};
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
    FindOriginals(#[from] Box<UndoFilesError>),
    #[error("nothing is left to undo of {0}")]
    NothingToUndo(String),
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
            Self::Upload(_)
            | Self::OpenQueue(_)
            | Self::FindOriginals(_)
            | Self::NothingToUndo(_)
            | Self::Task(_)
            | Self::QueueDeleted => false,
        }
    }
}

impl ConsoleRestoreRequest {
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
        request: &ConsoleRestoreRequest,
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
        messages.justification.clone_from(&request.justification);
        if let Some(name) = &request.undone_replay {
            messages.undone_replay = Some(name.clone());
            messages.file_name = Some(format!("{name}{ARCHIVE_SUFFIX}"));
            messages.retain(|message| request.includes(message))?;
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
        justification: String,
        requester: Option<TeamUser>,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        let export = spawn_blocking(move || UploadedExport::decode(&file)).await??;
        let request = ConsoleRestoreRequest { justification, ..ConsoleRestoreRequest::default() };
        Self::check_export(source, export, requester, request, stop).await
    }

    /// As [`Self::check`], for the originals of a replay without a cluster.
    pub(in crate::console) async fn check_undo(
        source: QueueSource,
        replay: String,
        only: Option<Fingerprint>,
        justification: String,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        let (queue, broker) = source.open().await.map_err(ConsoleRestoreError::OpenQueue)?;
        let name = replay.clone();
        let local = spawn_blocking(move || ReplayFiles::find(&name)).await?;
        let files = UndoFiles::find(&replay, local, &queue, &broker, stop).await.map_err(Box::new)?;
        if files.paths.is_empty() {
            return Err(ConsoleRestoreError::NothingToUndo(replay));
        }
        let read = move || {
            let limit = SizeLimit { explanation: ": use redrive undo", ..UPLOAD_LIMIT };
            let parts: Vec<_> =
                files.paths.iter().map(|path| read_bytes(path, limit)).collect::<Result<_, _>>()?;
            drop(files);
            UploadedExport::decode(&parts.concat())
        };
        let request = ConsoleRestoreRequest { justification, undone_replay: Some(replay), only };
        Self::check_export(source, spawn_blocking(read).await??, None, request, stop).await
    }

    async fn check_export(
        source: QueueSource,
        export: UploadedExport,
        requester: Option<TeamUser>,
        request: ConsoleRestoreRequest,
        stop: &CancellationToken,
    ) -> Result<Self, ConsoleRestoreError> {
        check_justification(&request.justification)?;
        let name = requester.as_ref().map(|user| user.name.clone());
        let open = Box::pin(CheckedRestore::open(&source, &export, name, &request, stop)).await?;
        open.restore.close().await;
        let messages = open.checked.totals.messages;
        let warnings = open
            .checked
            .warnings
            .iter()
            .map(|(text, count)| format!("{count} of {messages} messages: {text}"))
            .collect();
        let samples = export
            .messages()
            .filter(|message| request.includes(message))
            .take(MAX_SAMPLES)
            .map(|message| to_sample(&message, &open.queue))
            .collect();
        let origins = match request.undone_replay {
            Some(_) => ExportOrigins::default(),
            None => count_origins(export.clone(), open.queue.clone(), &open.broker).await?,
        };
        Ok(Self {
            id: secret().map_err(RestoreError::Unreadable)?,
            source,
            queue: open.queue.name,
            requester,
            request,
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
        let mut open = CheckedRestore::open(&self.source, export, restored_by, &self.request, stop).await?;
        let report = |event| match event {
            RestoreEvent::Warning(text) => self.state().warnings.push(text),
            RestoreEvent::Restored(count) => self.state().restored = count,
        };
        let directory = self.requester.is_none().then(create_state_directory).and_then(Result::ok);
        let context =
            RestoreContext { accepted: &[], allows_duplicates: false, directory, stop, report: &report };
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
