//! Moves the parts of a shared DLQ together, so that the number of reads does not depend on the number of parts.
//!
//! Each part keeps its own worker, with its plan, checks, counts and outcome. A joint transfer waits only briefly
//! for one target. If a part needs a pace or a pause, the transfer ends and starts again without that part. The part's worker
//! continues alone afterwards.
//!
//! A joint transfer saves no checkpoint while it runs, so it suits only stores that end with their process.

mod check;
mod journal;
mod member;
mod transfer;

use std::collections::BTreeMap;
use std::sync::Arc;

use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::words::BrokerWords;
use redrive_topology::finding_code::FindingCode;
use tokio::time::Instant;

use self::member::JointMember;
pub(crate) use self::member::JointPlan;
use self::transfer::JointTransferEnd;
use super::WorkerGroup;
use crate::replay_worker::audit::AuditFile;

/// The maximum number of parts in one joint run. Each watches its target through the management API.
pub(crate) const MAX_JOINT_PARTS: usize = 32;

pub(crate) struct JointRun {
    /// The parts without an outcome, by their position in the list of plans.
    members: BTreeMap<usize, JointMember>,
    audit_file: Arc<AuditFile>,
    words: BrokerWords,
}

impl JointRun {
    /// Starts the parts that can move together. Their plans must be for one queue, and differ only in their messages and
    /// targets. A part that can't start is left to [`super::work`], which reports the reason.
    pub(crate) async fn start(plans: Vec<JointPlan>, audit_file: Arc<AuditFile>) -> Self {
        let candidates = Vec::from_iter(plans.into_iter().enumerate().filter(|(_, plan)| plan.can_join()));
        let mut members = BTreeMap::new();
        if candidates.len() > 1 {
            for (index, plan) in candidates {
                if let Some(member) = Box::pin(JointMember::start(plan, audit_file.clone())).await {
                    members.insert(index, member);
                }
            }
        }
        if members.len() == 1 {
            members.clear();
        }
        let words =
            members.values().next().map(|member| member.worker.capabilities().words).unwrap_or_default();
        Self { members, audit_file, words }
    }

    /// The positions of the parts that have no outcome yet. After [`Self::run`], only those that have begun to move.
    pub(crate) fn open_parts(&self) -> Vec<usize> {
        self.members.keys().copied().collect()
    }

    /// Moves messages while at least two parts can share a read, and ends the parts that have no more to move.
    pub(crate) async fn run(&mut self) {
        let began = Instant::now();
        // A part that runs alone needs one transfer. More transfers than parts would save no reads.
        for _ in 0..self.members.len() {
            if self.members.values().filter(|member| member.is_joined()).count() < 2 {
                break;
            }
            match Box::pin(self.transfer(began.elapsed())).await {
                JointTransferEnd::Repeat => self.count_returns().await,
                JointTransferEnd::Last => break,
            }
        }
        self.members.retain(|_, member| member.has_begun());
        self.members.values().for_each(JointMember::wait_for_turn);
        let Some(first) = self.members.values().next() else { return };
        let ended = match first.worker.task.plan.shown.finding(FindingCode::ScanLimit) {
            Some(_) => ReplayOutcome::ScanLimitReached,
            None => ReplayOutcome::Completed,
        };
        self.conclude(JointMember::is_at_end, ended).await;
    }

    /// Lets the worker of an open part continue. If its store has no outcome afterwards, it needs a new worker.
    pub(crate) async fn continue_alone(&mut self, index: usize) {
        self.conclude(JointMember::is_cancelled, ReplayOutcome::Cancelled).await;
        let Some(member) = self.members.remove(&index) else { return };
        let before = member.moved();
        member.worker.pause(&format!("the replay reads the {} again", self.words.queue));
        member.resume_clock();
        member.save_result(Box::pin(member.worker.drive(&member.started)).await).await;
        self.members.values().for_each(|other| other.on_moved_by_others(member.moved() - before));
    }

    async fn conclude(&mut self, is_ending: fn(&JointMember) -> bool, ended: ReplayOutcome) {
        let ending = Vec::from_iter(
            self.members.extract_if(.., |_, member| is_ending(member)).map(|(_, member)| member),
        );
        ending.iter().for_each(JointMember::resume_clock);
        let workers = Vec::from_iter(ending.iter().map(|member| &member.worker));
        let results = Box::pin(WorkerGroup(&workers).conclude(ended)).await;
        for (member, result) in ending.iter().zip(results) {
            member.save_result(Ok(result)).await;
        }
    }

    /// Reads the queue for the replay guards of the parts that have more to move.
    async fn count_returns(&mut self) {
        let members = Vec::from_iter(
            self.members.values_mut().filter(|member| member.has_begun() && !member.is_at_end()),
        );
        let workers = Vec::from_iter(members.iter().map(|member| &member.worker));
        let Some(first) = workers.first() else { return };
        workers
            .iter()
            .for_each(|worker| worker.pause(&format!("the replay checks each {}", self.words.work_queue)));
        let count =
            WorkerGroup(&workers).count_returns_in(&first.task.plan.run.from, &first.supervision.ended);
        let observed = Box::pin(count).await;
        let observed = observed
            .inspect_err(|error| tracing::warn!(%error, "the messages that failed again can't be counted"));
        let mut observed = observed.into_iter().flatten();
        for member in members {
            member.on_counted(observed.next());
        }
    }
}
