//! Runs the parts: first together, and then in turn those that need their own pace. After a kill, a new plan finds the
//! remaining messages.

use redrive_dead_letter::kept::KeptOperation;
use std::fs::File;
use std::pin::pin;
use std::sync::Arc;

use futures::stream::{Stream, StreamExt, select_all};
use jiff::Timestamp;
use kube::ResourceExt;
use redrive_brokers::interface::Broker;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ProgressOutcome, ReplayOperation, ReplaySummary};
use redrive_worker::audit::{AuditFile, AuditSubject, AuditTrail, AuditedResource};
use redrive_worker::store::ReplayStore;
use redrive_worker::{JointPlan, JointRun, MAX_JOINT_PARTS, WorkerPlan, clock, work};
use tokio_util::sync::CancellationToken;

use super::store::MemoryStore;
use super::{DirectReplay, DirectReplayPart, NAMESPACE};

/// Shows the parts of a running replay. `index` is that of [`DirectReplay::parts`].
pub(crate) trait PartObserver {
    /// The replay was cancelled before this part began. Its messages stay in the queue.
    fn on_skipped(&mut self, index: usize);

    /// These parts begin to move together. Their progress is reported until the next part is started or skipped.
    fn on_joint_start(&mut self, indexes: &[usize]);

    /// It is this part's turn to move its remaining messages, if it has any, and to end.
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
        let audit_file = Arc::new(AuditFile::new(audit_file.clone()));
        let broker_id = cancel.run_until_cancelled(self.broker.id()).await.and_then(Result::ok).flatten();
        let parts = Vec::from_iter(self.parts.iter().enumerate().map(|(index, part)| RunningPart {
            index,
            part,
            store: Arc::new(MemoryStore::new(part, cancel.clone())),
            broker: self.broker.clone(),
            broker_id: broker_id.clone(),
            audit_file: audit_file.clone(),
        }));
        let mut results = Vec::new();
        for group in parts.chunks(MAX_JOINT_PARTS) {
            let plans = group.iter().map(RunningPart::to_joint_plan).collect();
            let mut joint = JointRun::start(plans, audit_file.clone()).await;
            Box::pin(run_together(&mut joint, group, observer)).await;
            // No result waits for a part that may pause.
            let open = joint.open_parts();
            let mut turns = Vec::from_iter(group.iter().enumerate());
            turns.sort_by_key(|(position, running)| {
                (!running.has_ended(), joint.has_failures(*position), !open.contains(position))
            });
            for (position, running) in turns {
                if cancel.is_cancelled() && !running.has_ended() && !open.contains(&position) {
                    running.part.remove_unused_archive();
                    observer.on_skipped(running.index);
                    results.push(ReplayReason::Cancelled);
                    continue;
                }
                observer.on_start(running.index);
                let run = Box::pin(async {
                    joint.continue_alone(position).await;
                    let before = running.store.saved_progress().moved();
                    let summary = running.run_to_end().await;
                    joint
                        .on_moved_by_others((running.store.saved_progress().moved() - before).unsigned_abs());
                    summary
                });
                let mut summary = show_while(run, running.changes(), observer).await;
                if parts.len() == 1 {
                    let judged = self.judge(ProgressOutcome::new(summary.result, &summary.message));
                    summary = ReplaySummary { result: judged.result, message: judged.message, ..summary };
                }
                results.push(summary.result);
                observer.on_end(running.index, &running.store.replay(), summary);
            }
        }
        let worst = results.into_iter().max_by_key(|result| severity(*result));
        self.judge(ProgressOutcome::new(worst.unwrap_or(ReplayReason::Completed), "")).result
    }
}

async fn run_together(joint: &mut JointRun, group: &[RunningPart<'_>], observer: &mut impl PartObserver) {
    let members = Vec::from_iter(joint.open_parts().into_iter().map(|position| &group[position]));
    if members.is_empty() {
        return;
    }
    observer.on_joint_start(&Vec::from_iter(members.iter().map(|member| member.index)));
    let changes = select_all(members.iter().map(|member| member.changes()));
    show_while(joint.run(), changes, observer).await;
}

async fn show_while<T>(
    run: impl Future<Output = T>,
    mut changes: impl Stream<Item = PartChange> + Unpin,
    observer: &mut impl PartObserver,
) -> T {
    let mut run = pin!(run);
    loop {
        tokio::select! {
            result = &mut run => return result,
            Some(change) = changes.next() => observer.on_progress(change.index, &change.replay),
        }
    }
}

struct PartChange {
    index: usize,
    replay: DlqReplay,
}

struct RunningPart<'a> {
    index: usize,
    part: &'a DirectReplayPart,
    store: Arc<MemoryStore>,
    broker: Arc<dyn Broker>,
    broker_id: Option<String>,
    audit_file: Arc<AuditFile>,
}

impl RunningPart<'_> {
    fn has_ended(&self) -> bool {
        self.store.saved_progress().outcome.is_some()
    }

    fn changes(&self) -> impl Stream<Item = PartChange> + Unpin + use<> {
        let index = self.index;
        self.store.changes().map(move |replay| PartChange { index, replay })
    }

    async fn run_to_end(&self) -> ReplaySummary {
        let words = self.broker.capabilities().words;
        let admitted = clock::now();
        // A worker that has lost its connection ends without an outcome.
        let mut summary = loop {
            if let Some(outcome) = self.store.saved_progress().outcome {
                break self.store.replay().to_summary(outcome.result, &outcome.message);
            }
            let plan = self.to_worker_plan(admitted);
            let trail = AuditTrail::in_file(self.audit_subject(), self.audit_file.clone())
                .with_archive(self.part.growing_archive());
            if let Err(error) =
                Box::pin(work(plan, self.store.clone(), trail, &CancellationToken::new())).await
            {
                break self.store.replay().to_summary(ReplayReason::Failed, &error.to_string());
            }
        };
        summary.message +=
            &self.part.finish_archive(self.audit_file.clone(), summary.replayed.unsigned_abs(), words).await;
        if let Some(archive) = self.part.kept_archive().filter(|_| self.is_verified(&summary)) {
            super::expiry::mark_verified(archive, super::files::state_directory().as_deref());
        }
        summary
    }

    /// Whether consumers have provably finished the unchanged messages, none of which has failed again.
    fn is_verified(&self, summary: &ReplaySummary) -> bool {
        let progress = self.store.saved_progress();
        let run = &self.part.run;
        summary.result == ReplayReason::Completed
            && run.kept_for.operation == KeptOperation::Replay
            && run.guard.waits_for_evidence()
            && progress.unverified_exits.is_empty()
            && progress.unfinished.is_none()
    }

    fn to_joint_plan(&self) -> JointPlan {
        JointPlan {
            plan: self.to_worker_plan(clock::now()),
            store: self.store.clone(),
            subject: self.audit_subject(),
        }
    }

    fn to_worker_plan(&self, admitted: Timestamp) -> WorkerPlan {
        WorkerPlan {
            broker: self.broker.clone(),
            run: self.part.run.clone(),
            shown: self.part.plan.shown.clone(),
            messages: self.part.plan.messages.clone(),
            broker_id: None,
            retry_queues: Vec::new(),
            has_retries: false,
            may_drop_headers: true,
            admitted,
        }
    }

    fn audit_subject(&self) -> AuditSubject {
        let DirectReplayPart { replay, run, .. } = self.part;
        AuditSubject {
            run: AuditedResource {
                namespace: NAMESPACE.to_owned(),
                name: replay.name_any(),
                uid: run.rewriting.run.clone(),
            },
            broker_id: self.broker_id.clone(),
            vhost: run.vhost.clone(),
            queue: run.from.clone(),
            requested_by: replay.spec.requested_by.clone(),
            justification: replay.spec.justification.clone(),
            operation: ReplayOperation::of(run),
            ..AuditSubject::default()
        }
    }
}
