//! One part of a joint run: its worker, and its share of the counts and of the time.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use redrive_replay::results::replay_guard::{GuardCheck, ReplayGuard};
use redrive_replay::results::returns::ReturnObservation;
use redrive_topology::finding_code::FindingCode;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::brokers::interface::ScanError;
use crate::replay_worker::audit::{AuditFile, AuditSubject, AuditTrail};
use crate::replay_worker::report::progress::second;
use crate::replay_worker::run::{StartedRun, WorkResult, Worker};
use crate::replay_worker::store::ReplayStore;
use crate::replay_worker::transfer::SharedChecklist;
use crate::replay_worker::{WorkerPlan, clock};

pub(crate) struct JointPlan {
    pub(crate) plan: WorkerPlan,
    pub(crate) store: Arc<dyn ReplayStore>,
    pub(crate) subject: AuditSubject,
}

impl JointPlan {
    /// Rounds and a slow start give each consumer its own pace. On a leased queue, each part needs its own test.
    pub(super) fn can_join(&self) -> bool {
        let WorkerPlan { run, shown, .. } = &self.plan;
        let waits_for_consumer =
            run.guard.require_consumers && shown.finding(FindingCode::TargetNoConsumers).is_some();
        self.plan.is_intact()
            && !run.is_adaptive
            && run.pace.ramp.is_none()
            && !waits_for_consumer
            && !self.plan.broker.capabilities().has_leased_reads
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Membership {
    Joined,
    /// Its worker continues after the joint run.
    Alone,
    /// A transfer has read the whole queue, and has moved all its messages that were still there.
    Exhausted,
}

pub(super) struct JointMember {
    pub(super) worker: Worker,
    pub(super) started: StartedRun,
    pub(super) checklist: SharedChecklist,
    pub(super) subject: AuditSubject,
    pub(super) guard: ReplayGuard,
    pub(super) membership: Membership,
    /// The time of the transfers, in proportion to its messages. Only this time counts towards its deadline.
    pub(super) used_time: Duration,
    _store_exchange: AbortOnDropHandle<()>,
}

impl JointMember {
    /// `None` unless the part can start now, at the full pace.
    pub(super) async fn start(plan: JointPlan, audit_file: Arc<AuditFile>) -> Option<Self> {
        let JointPlan { plan, store, subject } = plan;
        let mut directives = store.directives();
        let mut worker = Worker::new(plan, store, directives.next().await, CancellationToken::new());
        let started = worker.start(AuditTrail::in_file(subject.clone(), audit_file)).await;
        let Ok(ControlFlow::Continue(started)) = started else {
            tracing::info!(part = subject.run.name, "the part can't start together with the others");
            return None;
        };
        if let Some(exit) = started.transfer.exits()?.current().limiting() {
            tracing::info!(part = subject.run.name, why = exit.cause, "the part needs its own pace");
            return None;
        }
        Some(Self {
            checklist: worker.task.checklist.clone()?,
            _store_exchange: AbortOnDropHandle::new(tokio::spawn(worker.exchange_with_store(directives))),
            worker,
            started,
            subject,
            // No arrivals count as usual, because a small part's returns could hide among them.
            guard: ReplayGuard::new(GuardCheck::default(), 0.0),
            membership: Membership::Joined,
            used_time: Duration::ZERO,
        })
    }

    pub(super) fn moved(&self) -> u64 {
        self.checklist.lock().count_moved()
    }

    /// Includes the planned messages above its limit.
    pub(super) fn unmoved(&self) -> Option<u64> {
        Some(self.worker.task.plan.messages.as_ref()?.count() - self.moved())
    }

    pub(super) fn total(&self) -> u64 {
        self.worker.task.plan.total().unsigned_abs()
    }

    /// Whether it has published a message.
    pub(super) fn has_begun(&self) -> bool {
        self.worker.progress.checkpoint_so_far().is_some()
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.membership == Membership::Exhausted || self.moved() >= self.total()
    }

    pub(super) fn is_joined(&self) -> bool {
        self.membership == Membership::Joined && !self.is_at_end()
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.worker.supervision.ended.is_cancelled()
    }

    /// Its worker would otherwise wait for these messages, and then report them as missing.
    pub(super) fn on_moved_by_others(&self, count: u64) {
        self.worker.progress.update(|progress| {
            if let Some(fence) = &mut progress.fence {
                fence.count = (fence.count - count.cast_signed()).max(0);
            }
        });
    }

    /// Only a complete count lets a part stay joined.
    pub(super) fn on_counted(&mut self, observed: Option<ReturnObservation>) {
        let guard = &self.worker.task.plan.run.guard;
        let returned = observed.and_then(|observed| {
            let returned = observed.returned.complete()?;
            self.worker.progress.raise_returned(returned);
            Some(returned + observed.suspected)
        });
        let failed = returned.and_then(|_| self.guard.on_counted(returned, guard, Duration::ZERO));
        if failed.is_some() {
            let test = clock::now().checked_add(guard.canary.after).ok();
            self.worker.progress.update(|progress| progress.next_test = test.map(second));
        }
        if failed.is_some() || returned.is_none() {
            tracing::info!(part = self.subject.run.name, ?failed, "the replay guard separates the part");
            self.membership = Membership::Alone;
        }
        if self.membership == Membership::Alone {
            self.wait_for_turn();
        }
    }

    pub(super) fn wait_for_turn(&self) {
        let words = self.worker.capabilities().words;
        if !self.is_at_end() {
            self.worker.pause(&format!("the other {} are replayed first", words.work_queues));
        }
    }

    /// Dates its start so that the time of the other parts does not use up its deadline.
    pub(super) fn resume_clock(&self) {
        let started = clock::now().checked_sub(self.used_time).ok();
        self.worker.progress.update(|progress| progress.started = started.map(second));
    }

    pub(super) async fn save_result(&self, result: Result<WorkResult, ScanError>) {
        if let Ok(WorkResult::Ended(_)) = result {
            // The result shows the time that the user has waited.
            self.worker.progress.update(|progress| {
                progress.started = progress.fence.as_ref().map(|fence| fence.time.clone())
            });
        }
        if let Err(error) = self.worker.save_result(result).await {
            tracing::warn!(%error, part = self.subject.run.name, "a new worker continues the part");
        }
    }
}
