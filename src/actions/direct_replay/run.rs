//! Runs the parts in turn, each with a worker whose progress is in memory. After a kill, a new plan finds the remaining
//! messages.

use std::collections::HashMap;
use std::fs::{self, File};
use std::future::ready;
use std::path::Path;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt};
use kube::ResourceExt;
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::archive::WrittenArchive;
use super::reduce_archive::reduce_archive;
use super::{DirectReplay, DirectReplayPart, NAMESPACE};
use crate::api::conditions::{ReplayCondition, ReplayReason, put};
use crate::api::{DlqReplay, ProgressState, ReplayOperation, ReplayProgress, ReplaySummary};
use crate::replay::run::ReplayControls;
use crate::replay_worker::audit::{AuditSubject, AuditTrail, AuditedResource};
use crate::replay_worker::store::{Directive, ReplayStore, RequestedEnd, StoreError};
use crate::replay_worker::{WorkerPlan, clock, work};

struct MemoryStore {
    state: watch::Sender<DlqReplay>,
    controls: ReplayControls,
    cancel: CancellationToken,
}

impl ReplayStore for MemoryStore {
    fn saved_progress(&self) -> ReplayProgress {
        self.state.borrow().progress().cloned().unwrap_or_default()
    }

    fn save_progress<'a>(&'a self, progress: &'a ReplayProgress) -> BoxFuture<'a, Result<(), StoreError>> {
        let phase = match progress.state {
            None | Some(ProgressState::Running) => ReplayReason::Running,
            Some(ProgressState::Paused) => ReplayReason::Paused,
            Some(ProgressState::Canary) => ReplayReason::Canary,
        };
        let mut message = progress.message.clone().unwrap_or_default();
        message.extend(progress.next_test.as_ref().map(|time| format!("; the next test is at {}", time.0)));
        self.state.send_modify(|replay| {
            let status = replay.status.get_or_insert_default();
            put(
                &mut status.conditions,
                ReplayCondition::Succeeded.as_str(),
                "Unknown",
                phase.as_str(),
                message,
                None,
            );
            status.progress = Some(progress.clone());
        });
        Box::pin(ready(Ok(())))
    }

    fn directives(&self) -> BoxStream<'static, Directive> {
        let first = (!self.cancel.is_cancelled()).then(|| Directive::Go(self.controls.clone()));
        let end = |()| Directive::End(RequestedEnd::interruption());
        stream::iter(first).chain(stream::once(self.cancel.clone().cancelled_owned()).map(end)).boxed()
    }
}

/// Shows the parts of a running replay. `index` is that of [`DirectReplay::parts`].
pub(crate) trait PartObserver {
    /// The replay was cancelled before this part began. Its messages stay in the queue.
    fn on_skipped(&mut self, index: usize);

    fn on_start(&mut self, index: usize);

    fn on_progress(&mut self, index: usize, replay: &DlqReplay);

    /// `replay` has the last progress.
    fn on_end(&mut self, index: usize, replay: &DlqReplay, summary: ReplaySummary);
}

/// Orders the results of parts, so that the worst stands for the whole replay.
fn severity(result: ReplayReason) -> u8 {
    match result {
        ReplayReason::Completed => 0,
        ReplayReason::CompletedWithFailures => 1,
        ReplayReason::MessagesReturned => 2,
        ReplayReason::Failed => 4,
        _ => 3,
    }
}

impl DirectReplay {
    /// Runs all parts, and returns the worst result. A part that ends early does not affect the other work queues.
    /// `cancel` ends the replay once the messages in flight are settled.
    pub(crate) async fn run(
        &self,
        audit_file: &Arc<File>,
        observer: &mut impl PartObserver,
        cancel: &CancellationToken,
    ) -> ReplayReason {
        let mut results = Vec::new();
        for (index, part) in self.parts.iter().enumerate() {
            if cancel.is_cancelled() {
                part.remove_unused_archive();
                observer.on_skipped(index);
                results.push(ReplayReason::Cancelled);
                continue;
            }
            observer.on_start(index);
            let (state, mut states) = watch::channel(part.replay.clone());
            let show = async {
                while states.changed().await.is_ok() {
                    let replay = states.borrow_and_update().clone();
                    observer.on_progress(index, &replay);
                }
            };
            let summary = tokio::join!(Box::pin(self.run_part(part, audit_file, state, cancel)), show).0;
            results.push(summary.result);
            observer.on_end(index, &states.borrow(), summary);
        }
        results.into_iter().max_by_key(|result| severity(*result)).unwrap_or(ReplayReason::Completed)
    }

    /// Runs a part to its end, and reports to `state`, which begins as the part's replay.
    async fn run_part(
        &self,
        part: &DirectReplayPart,
        audit_file: &Arc<File>,
        state: watch::Sender<DlqReplay>,
        cancel: &CancellationToken,
    ) -> ReplaySummary {
        let DirectReplayPart { plan, .. } = part;
        let mut run = part.run.clone();
        if let Some(archive) = part.archive.get() {
            run.criteria.fingerprints = archive.restrict(&run.criteria.fingerprints);
        }
        let controls = run.initial_controls();
        let store = Arc::new(MemoryStore { state, controls, cancel: cancel.clone() });
        let admitted = clock::now();
        let recorded = Arc::new(Mutex::default());
        // A worker that has lost its connection ends without an outcome.
        let (result, message) = loop {
            let plan = WorkerPlan {
                broker: self.broker.clone(),
                run: run.clone(),
                shown: plan.shown.clone(),
                messages: plan.messages.clone(),
                broker_id: None,
                retry_queues: Vec::new(),
                has_retries: false,
                may_drop_headers: true,
                admitted,
            };
            let trail = self.audit_trail(part).with_file(audit_file.clone(), recorded.clone());
            if let Err(error) = Box::pin(work(plan, store.clone(), trail, &CancellationToken::new())).await {
                break (ReplayReason::Failed, error.to_string());
            }
            if let Some(outcome) = store.saved_progress().outcome {
                break (outcome.result, outcome.message);
            }
        };
        let mut summary = store.state.borrow().to_summary(result, &message);
        if let Some(archive) = part.archive.get() {
            let recorded = recorded.lock().await.clone();
            summary.message +=
                &finish_archive(archive, recorded, summary.replayed.unsigned_abs(), run.operation()).await;
        }
        summary
    }

    fn audit_trail(&self, DirectReplayPart { replay, run, .. }: &DirectReplayPart) -> AuditTrail {
        let about = AuditSubject {
            run: AuditedResource {
                namespace: NAMESPACE.to_owned(),
                name: replay.name_any(),
                uid: run.rewriting.run.clone(),
            },
            vhost: run.vhost.clone(),
            queue: run.from.clone(),
            requested_by: replay.spec.requested_by.clone(),
            justification: replay.spec.justification.clone(),
            operation: run.operation(),
            ..AuditSubject::default()
        };
        AuditTrail::new(about, None, false, false)
    }
}

impl DirectReplayPart {
    /// The archive after the run. `None` if it was not wanted, or no message has left the queue.
    pub(crate) fn kept_archive(&self) -> Option<&Path> {
        self.archive.get().map(|archive| archive.path.as_path()).filter(|path| path.exists())
    }

    /// Deletes the archive of a part that was never started.
    pub(super) fn remove_unused_archive(&self) {
        if let Some(Err(error)) = self.kept_archive().map(fs::remove_file) {
            tracing::warn!(%error, "the unused archive can't be deleted");
        }
    }
}

/// Reduces an archive to the messages that have left the queue. Returns a clause to append to the result message.
async fn finish_archive(
    archive: &WrittenArchive,
    recorded: HashMap<String, u64>,
    removed: u64,
    operation: ReplayOperation,
) -> String {
    let path = archive.path.clone();
    let reduce = move || match recorded.is_empty() && removed == 0 {
        true => fs::remove_file(&path).map(|()| 0),
        false => reduce_archive(&path, recorded, removed),
    };
    let gone = operation.participle();
    match spawn_blocking(reduce).await.unwrap_or_else(|error| Err(error.into())) {
        Ok(kept) if kept == 0 || removed == archive.messages => String::new(),
        Ok(kept) if kept == removed => format!("; the archive now has only the {gone} messages"),
        Ok(kept) => format!("; the archive now has only the messages that may have been {gone} ({kept})"),
        Err(error) => format!(
            "; the archive can't be reduced to the {gone} messages ({error}), so keep the audit file for a restore"
        ),
    }
}
