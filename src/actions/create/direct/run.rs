//! Runs the worker of one part, with its progress in memory. After a kill, a new plan finds the remaining messages.

use std::fs::File;
use std::future::ready;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt};
use jiff::Timestamp;
use kube::ResourceExt;
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::archive::reduce_archive;
use super::{DirectReplay, DirectReplayPart, NAMESPACE};
use crate::api::conditions::{ReplayCondition, ReplayReason, put};
use crate::api::{DlqReplay, ProgressState, ReplayProgress, ReplaySummary};
use crate::replay::run::ReplayControls;
use crate::replay_worker::audit::{AuditSubject, AuditTrail, AuditedResource};
use crate::replay_worker::store::{Directive, ReplayStore, RequestedEnd, StoreError};
use crate::replay_worker::{WorkerPlan, work};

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

impl DirectReplay {
    /// Runs a part to its end, and reports to `state`, which begins as the part's replay. `cancel` ends it once the messages in flight are settled.
    pub(crate) async fn run(
        &self,
        part: &DirectReplayPart,
        audit_file: &Arc<File>,
        state: watch::Sender<DlqReplay>,
        cancel: &CancellationToken,
    ) -> ReplaySummary {
        let DirectReplayPart { run, plan, .. } = part;
        let controls =
            ReplayControls { pace: run.pace.clone(), guard: run.guard.clone(), pause: None, cancel: false };
        let store = Arc::new(MemoryStore { state, controls, cancel: cancel.clone() });
        let (admitted, recorded) = (Timestamp::now(), Arc::new(Mutex::default()));
        // A worker that has lost its connection ends without an outcome.
        let (result, message) = loop {
            let plan = WorkerPlan {
                from: self.from.clone(),
                reader: self.reader,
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
        let deleted = summary.replayed.unsigned_abs();
        if let Some(path) = part.archive.get() {
            let (path, recorded) = (path.clone(), recorded.lock().await.clone());
            let reduced = spawn_blocking(move || reduce_archive(&path, recorded, deleted)).await;
            let gone = run.operation().participle();
            summary.message += &match reduced.unwrap_or_else(|error| Err(error.into())) {
                Ok(_) if deleted == run.criteria.fingerprints.len() as u64 => String::new(),
                Ok(kept) if kept == deleted => format!("; the archive now has only the {gone} messages"),
                Ok(kept) => {
                    format!("; the archive now has only the messages that may have been {gone} ({kept})")
                }
                Err(error) => format!(
                    "; the archive can't be reduced to the {gone} messages ({error}), so keep the audit file for a restore"
                ),
            };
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
            vhost: self.from.vhost.clone(),
            queue: run.from.clone(),
            requested_by: replay.spec.requested_by.clone(),
            justification: replay.spec.justification.clone(),
            operation: run.operation(),
            ..AuditSubject::default()
        };
        AuditTrail::new(about, None, self.from.guard.clone(), false, false)
    }
}
