//! A `DlqReplay` as the store of its worker: `status.progress`, and controls from its spec and its pipeline.

use super::progress_writer::{ProgressWriteError, ProgressWriter};
use crate::kubernetes::audit_records::RecordSetWriter;
use jiff::Timestamp;
use redrive_worker::audit::AuditRecord;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio_util::sync::CancellationToken;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use kube::{Api, Client, ResourceExt};
use redrive_resources::conditions::now;
use redrive_resources::{DlqReplay, ReplayProgress, RetryPipeline};
use redrive_worker::store::{Directive, ReplayStore, StoreError};
use tokio::sync::{Mutex, watch};
use tokio::time::Instant;

use super::controls::{directive, ends_rollout, has_open_test_request, requests_test};
use super::follow::follow;
use super::heartbeat;

/// The interval between checks whether a heartbeat is due.
const HEARTBEAT_CHECK: Duration = Duration::from_secs(2);

pub(super) struct KubernetesStore {
    client: Client,
    /// The resources as the worker has read them at its start.
    replay: Arc<DlqReplay>,
    pipeline: Option<Arc<RetryPipeline>>,
    /// Whether there is a durable audit trail.
    has_stream: bool,
    /// Locked during each write, so that a heartbeat never replaces newer progress.
    last_write: Mutex<LastWrite>,
    is_on_hold: Arc<AtomicBool>,
    records: Mutex<RecordSetWriter>,
    /// When a write has begun that has not succeeded since.
    failing_since: parking_lot::Mutex<Option<Instant>>,
    /// Cancelled once another worker has taken over, or the replay has ended without this one.
    pub(super) replaced: CancellationToken,
}

struct LastWrite {
    writer: ProgressWriter,
    progress: Option<ReplayProgress>,
    succeeded: Instant,
}

impl KubernetesStore {
    pub(super) fn new(
        client: Client,
        replay: Arc<DlqReplay>,
        pipeline: Option<Arc<RetryPipeline>>,
        has_stream: bool,
    ) -> Self {
        // The sets of an earlier worker sort first.
        let worker = format!("{:016x}", Timestamp::now().as_nanosecond() as u64);
        let records = Mutex::new(RecordSetWriter::new(client.clone(), &replay, &worker));
        let writer = ProgressWriter::new(
            Api::namespaced(client.clone(), &replay.namespace().unwrap_or_default()),
            &replay,
            worker,
        );
        let last_write =
            Mutex::new(LastWrite { writer, progress: replay.progress().cloned(), succeeded: Instant::now() });
        let is_on_hold = Arc::new(AtomicBool::new(heartbeat::is_on_hold(&replay)));
        Self {
            client,
            replay,
            pipeline,
            has_stream,
            last_write,
            is_on_hold,
            records,
            failing_since: Default::default(),
            replaced: CancellationToken::new(),
        }
    }

    /// Repeats the last progress whenever it has not changed for a while, until the future is dropped.
    pub(super) async fn send_heartbeats<T>(&self) -> T {
        loop {
            tokio::time::sleep(HEARTBEAT_CHECK).await;
            let mut last = self.last_write.lock().await;
            let is_due = last.succeeded.elapsed() + HEARTBEAT_CHECK >= heartbeat::INTERVAL;
            if is_due
                && !heartbeat::may_rest(self.is_on_hold.load(Ordering::Relaxed), last.progress.as_ref())
                && let Err(error) = self.write(&mut last).await
            {
                tracing::warn!(%error, "the worker can't report");
            }
        }
    }

    /// Returns when this worker has been unable to report for so long that the operator replaces it.
    pub(super) async fn wait_until_cut_off(&self) {
        while self
            .failing_since
            .lock()
            .is_none_or(|since| since.elapsed() < heartbeat::MAX_SILENCE - heartbeat::INTERVAL)
        {
            tokio::time::sleep(HEARTBEAT_CHECK).await;
        }
    }

    /// Repeats the last write until it succeeds, or shows that this worker was replaced.
    pub(super) async fn report_again(&self) {
        while self.write(&mut *self.last_write.lock().await).await.is_err() && !self.replaced.is_cancelled() {
            tokio::time::sleep(HEARTBEAT_CHECK).await;
        }
    }

    async fn write(&self, last: &mut LastWrite) -> Result<(), StoreError> {
        let Some(progress) = &mut last.progress else { return Ok(()) };
        let has_ended = progress.outcome.is_some();
        progress.checkpoint_mut().heartbeat = (!has_ended).then(now);
        self.failing_since.lock().get_or_insert_with(Instant::now);
        match last.writer.write(progress).await {
            Ok(()) => {}
            // After a deletion by force, nothing is left that could take the outcome.
            Err(ProgressWriteError::Deleted) if has_ended => {}
            Err(error) => {
                if matches!(error, ProgressWriteError::Replaced) {
                    self.replaced.cancel();
                }
                return Err(StoreError(error.into()));
            }
        }
        *self.failing_since.lock() = None;
        last.succeeded = Instant::now();
        Ok(())
    }

    fn api<K: kube::Resource<Scope = kube::core::NamespaceResourceScope, DynamicType = ()>>(&self) -> Api<K> {
        Api::namespaced(self.client.clone(), &self.replay.namespace().unwrap_or_default())
    }

    pub(super) fn first_directive(&self) -> Directive {
        directive(Some(&self.replay), self.pipeline.as_deref(), self.has_stream)
    }
}

impl ReplayStore for KubernetesStore {
    fn saved_progress(&self) -> ReplayProgress {
        let mut progress = self.replay.progress().cloned().unwrap_or_default();
        progress.checkpoint_mut().heartbeat = None;
        progress.checkpoint_mut().worker = None;
        progress
    }

    fn save_records<'a>(
        &'a self,
        records: &'a [AuditRecord],
    ) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        async move { self.records.lock().await.append(records).await }.boxed()
    }

    fn save_progress<'a>(&'a self, progress: &'a ReplayProgress) -> BoxFuture<'a, Result<(), StoreError>> {
        let save = async move {
            let mut last = self.last_write.lock().await;
            last.progress = Some(progress.clone());
            self.write(&mut last).await
        };
        save.boxed()
    }

    fn directives(&self) -> BoxStream<'static, Directive> {
        let Self { replay, pipeline, .. } = self;
        let has_stream = self.has_stream;
        let (seen_replay, replays) = watch::channel(Some(replay.clone()));
        let (seen_pipeline, pipelines) = watch::channel(pipeline.clone());
        // Both tasks end when the stream is dropped.
        tokio::spawn(follow(self.api(), replay.name_any(), replay.uid(), seen_replay));
        let uid = pipeline.as_ref().and_then(|pipeline| pipeline.uid());
        tokio::spawn(follow(self.api(), replay.spec.pipeline_ref.name.clone(), uid, seen_pipeline));
        let changes = stream::unfold(
            (replays, pipelines, (Some(replay.clone()), pipeline.clone()), self.is_on_hold.clone()),
            move |(mut replays, mut pipelines, (before, pipeline_before), is_on_hold)| async move {
                tokio::select! {
                    changed = replays.changed() => changed.ok()?,
                    changed = pipelines.changed() => changed.ok()?,
                }
                let replay = replays.borrow_and_update().clone();
                let pipeline = pipelines.borrow_and_update().clone();
                is_on_hold.store(replay.as_deref().is_some_and(heartbeat::is_on_hold), Ordering::Relaxed);
                let is_requested =
                    before.zip(replay.as_ref()).is_some_and(|(before, after)| requests_test(&before, after));
                let has_release = ends_rollout(pipeline_before.as_deref(), pipeline.as_deref());
                let next = [
                    Some(directive(replay.as_deref(), pipeline.as_deref(), has_stream)),
                    (is_requested || has_release).then_some(Directive::TestNow),
                ];
                Some((
                    stream::iter(next.into_iter().flatten()),
                    (replays, pipelines, (replay, pipeline), is_on_hold),
                ))
            },
        );
        let test = has_open_test_request(replay).then_some(Directive::TestNow);
        stream::iter([self.first_directive()].into_iter().chain(test)).chain(changes.flatten()).boxed()
    }
}
