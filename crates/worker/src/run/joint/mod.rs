//! Moves the parts of a shared DLQ in one run. The parts that it hands over continue alone afterwards.
//!
//! A joint run saves no checkpoint, so it suits only stores that end with their process.
//!
//! A part continues alone in the cases below. Among those that have begun to move, the parts with failures go last.
//!
//! - Its target has no consumer, is too deep, or has an exit that limits the pace.
//! - Its target refuses a message, or was deleted.
//! - Its replay guard trips, or messages reach the application's delay queues.
//! - Some of its messages can't move, or are no longer in the DLQ.
//!
//! All parts continue alone if the broker closes the publishing channel, if returns can't be counted, or once the move
//! has been interrupted as often as there are parts. The time of the joint move counts towards each part's deadline in
//! proportion to its moved messages.

mod journal;

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use futures::StreamExt;
use redrive_brokers::interface::ScanError;
use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::run::{Part, PartActivity, ReplayStage};
use redrive_topology::finding_code::FindingCode;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::journal::JointJournal;
use super::host::RunWorkers;
use super::{Worker, WorkerEnd};
use crate::WorkerPlan;
use crate::audit::{AuditFile, AuditSubject, AuditTrail};
use crate::store::ReplayStore;

/// The maximum number of parts in one joint run. Each watches its target through the management API.
pub const MAX_JOINT_PARTS: usize = 32;

pub struct JointPlan {
    pub plan: WorkerPlan,
    pub store: Arc<dyn ReplayStore>,
    pub subject: AuditSubject,
}

impl JointPlan {
    /// Rounds and a slow start give each consumer its own pace. On a leased queue, each part needs its own test.
    fn can_join(&self) -> bool {
        let WorkerPlan { run, shown, messages, .. } = &self.plan;
        let waits_for_consumer =
            run.guard.require_consumers && shown.finding(FindingCode::TargetNoConsumers).is_some();
        self.plan.is_intact()
            && messages.is_some()
            && !run.is_adaptive
            && run.pace.ramp.is_none()
            && !waits_for_consumer
            && !self.plan.broker.capabilities().has_leased_reads
    }
}

struct JointMember {
    worker: Worker,
    subject: AuditSubject,
    _store_exchange: AbortOnDropHandle<()>,
}

pub struct JointRun {
    /// The parts without an outcome, by their position in the list of plans.
    members: BTreeMap<usize, (JointMember, Part)>,
    audit_file: Arc<AuditFile>,
}

impl JointRun {
    /// Starts the parts that can move together. Their plans must be for one queue, and differ only in their messages and
    /// targets. A part that can't start is left to [`super::work`], which reports the reason.
    pub async fn start(plans: Vec<JointPlan>, audit_file: Arc<AuditFile>) -> Self {
        let candidates = Vec::from_iter(plans.into_iter().enumerate().filter(|(_, plan)| plan.can_join()));
        let mut joint = Self { members: BTreeMap::new(), audit_file };
        if candidates.len() > 1 {
            for (index, plan) in candidates {
                let member = Box::pin(joint.start_member(plan)).await;
                joint.members.extend(member.map(|member| (index, member)));
            }
        }
        if joint.members.len() == 1 {
            joint.members.clear();
        }
        joint
    }

    /// `None` unless the part can start now, at the full pace.
    async fn start_member(
        &self,
        JointPlan { plan, store, subject }: JointPlan,
    ) -> Option<(JointMember, Part)> {
        let mut directives = store.directives();
        let mut worker = Worker::new(plan, store, directives.next().await, CancellationToken::new());
        let Ok(ControlFlow::Continue(part)) = worker.start(&self.to_trail(&subject)).await else {
            tracing::info!(part = subject.run.name, "the part can't start together with the others");
            return None;
        };
        if let Some(exit) = worker.task.exits()?.current().limiting() {
            tracing::info!(part = subject.run.name, why = exit.cause, "the part needs its own pace");
            return None;
        }
        let _store_exchange = AbortOnDropHandle::new(tokio::spawn(worker.exchange_with_store(directives)));
        Some((JointMember { worker, subject, _store_exchange }, part))
    }

    fn to_trail(&self, subject: &AuditSubject) -> AuditTrail {
        AuditTrail::in_file(subject.clone(), self.audit_file.clone())
    }

    /// The positions of the parts that have no outcome yet. After [`Self::run`], only those that have begun to move.
    pub fn open_parts(&self) -> Vec<usize> {
        self.members.keys().copied().collect()
    }

    /// Whether moved messages of an open part have failed again. It may pause for long, so it should continue last.
    pub fn has_failures(&self, index: usize) -> bool {
        self.members.get(&index).is_some_and(|(_, part)| {
            let findings = &part.state().findings;
            findings.returned > 0 || findings.next_test.is_some()
        })
    }

    /// Moves messages while at least two parts can share a pass, and ends the parts that have no more to move.
    pub async fn run(&mut self) {
        self.run_all(None).await;
    }

    /// `outcome` ends all parts without another pass.
    async fn run_all(&mut self, outcome: Option<ReplayOutcome>) {
        let (members, parts): (Vec<_>, Vec<_>) = std::mem::take(&mut self.members)
            .into_iter()
            .map(|(index, (member, part))| ((index, member), part))
            .unzip();
        if members.is_empty() {
            return;
        }
        let workers = Vec::from_iter(members.iter().map(|(_, member)| &member.worker));
        let journal = JointJournal::new(&self.audit_file, members.iter().map(|(_, member)| member));
        let driven = match outcome {
            Some(outcome) => RunWorkers(&workers).end(parts, outcome).await,
            None => RunWorkers(&workers).run(parts, &journal).await,
        };
        for ((index, member), part) in members.into_iter().zip(driven.parts) {
            match part.end() {
                Some(RunEnd::Finished(_)) => member.save(Ok(member.worker.conclude(&part))).await,
                _ if part.state().checkpoint.is_some() => drop(self.members.insert(index, (member, part))),
                _ => {}
            }
        }
    }

    /// Lets the worker of an open part continue. If its store has no outcome afterwards, it needs a new worker.
    pub async fn continue_alone(&mut self, index: usize) {
        if self.members.values().any(|(member, _)| member.worker.supervision.ended.is_cancelled()) {
            Box::pin(self.run_all(Some(ReplayOutcome::Cancelled))).await;
        }
        let Some((member, part)) = self.members.remove(&index) else { return };
        let before = part.moved();
        let running = PartActivity { stage: ReplayStage::Moving, ..PartActivity::default() };
        member.worker.progress.update(|state| state.part.activity = running);
        let (part, result) = Box::pin(member.worker.run_alone(part, self.to_trail(&member.subject))).await;
        member.save(result).await;
        self.on_moved_by_others(part.moved() - before);
    }

    /// Takes the number of messages that another part has moved out of the queue.
    pub fn on_moved_by_others(&mut self, count: u64) {
        self.members.values_mut().for_each(|(_, part)| part.on_moved_by_others(count));
    }
}

impl JointMember {
    async fn save(&self, result: Result<WorkerEnd, ScanError>) {
        if let Err(error) = self.worker.save_result(result).await {
            tracing::warn!(%error, part = self.subject.run.name, "a new worker continues the part");
        }
    }
}
