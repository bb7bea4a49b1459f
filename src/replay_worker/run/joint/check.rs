//! Permits a joint transfer only while no target limits its pace, and no replay guard needs a count.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::future::try_join_all;

use super::member::JointMember;
use crate::brokers::interface::{BrokerError, TargetCheck, TargetReport, Transfer, TransferSession};
use crate::replay::engine::TargetObservation;
use crate::replay::exits::{RunDepth, TargetPermit};
use crate::replay::joint_guard::{JointGuard, SeenFailures};
use crate::replay::replay_guard::{DepthCheck, ReplayGuard};
use crate::replay::run::RunGuard;
use crate::replay_worker::transfer::{PartTracking, SharedChecklist};

const UNLIMITED: TargetPermit = TargetPermit::Allows(u64::MAX);

pub(super) struct JointCheck {
    pub(super) parts: Vec<CheckedPart>,
    /// The parts that have left. Their exits still matter for the messages that wait in their targets.
    watched: Vec<WatchedPart>,
    guard: RunGuard,
    depth_at_start: OnceLock<u64>,
}

struct WatchedPart {
    transfer: Arc<dyn Transfer>,
    moved: u64,
}

impl JointCheck {
    pub(super) fn new<'a>(
        parts: Vec<CheckedPart>,
        left: impl Iterator<Item = &'a JointMember>,
        guard: RunGuard,
    ) -> Self {
        let watched = left
            .map(|member| WatchedPart { transfer: member.started.transfer.clone(), moved: member.moved() })
            .collect();
        Self { parts, watched, guard, depth_at_start: OnceLock::new() }
    }
}

pub(super) struct CheckedPart {
    pub(super) tracking: Arc<PartTracking>,
    checklist: SharedChecklist,
    total: u64,
    guard: JointGuard,
    findings: Mutex<PartFindings>,
}

pub(super) struct PartFindings {
    pub(super) needs_own_pace: bool,
    pub(super) seen: SeenFailures,
    arrivals: ReplayGuard,
}

impl CheckedPart {
    pub(super) fn new(member: &JointMember, tracking: Arc<PartTracking>) -> Self {
        // No arrivals count as usual, because a small part's returns could hide among them.
        let mut arrivals = ReplayGuard::new(0.0);
        arrivals.begin_pass(0, Duration::ZERO);
        Self {
            findings: Mutex::new(PartFindings {
                needs_own_pace: false,
                seen: SeenFailures::default(),
                arrivals,
            }),
            tracking,
            checklist: member.checklist.clone(),
            total: member.total(),
            guard: member.guard,
        }
    }

    pub(super) fn findings(&self) -> MutexGuard<'_, PartFindings> {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the part permits the transfer to continue.
    async fn check(
        &self,
        session: &dyn TransferSession,
        run: RunDepth,
        ready: u64,
        guard: &RunGuard,
    ) -> Result<bool, BrokerError> {
        let moved = self.checklist.lock().count_moved();
        let report = self.tracking.transfer.check_target(session, RunDepth { moved, ..run }).await?;
        if moved >= self.total {
            return Ok(true);
        }
        let PartFindings { needs_own_pace, seen, arrivals } = &mut *self.findings();
        // The engine would repeat a refused message, and so delay all other parts.
        if self.tracking.was_refused() || !permits_full_pace(&report, guard) {
            tracing::info!(?report.target, ?report.observation, "a part needs its own pace");
            *needs_own_pace = true;
        }
        let published = self.tracking.publishes();
        arrivals.record_check(DepthCheck {
            ready,
            held: run.held,
            expected: run.at_least,
            moved: published,
            time: Duration::ZERO,
        });
        let in_sample = arrivals.returns(guard.sample);
        seen.before_sample = arrivals.total() - in_sample;
        seen.delayed = report.observation.and_then(|one| one.delayed).unwrap_or(seen.delayed).min(published);
        Ok(!*needs_own_pace && !self.guard.trips(published, in_sample, guard))
    }
}

/// Messages in the application's delay queues may be returns, which only the part's own engine can weigh.
fn permits_full_pace(report: &TargetReport, guard: &RunGuard) -> bool {
    let is_free = |seen: &TargetObservation| seen.permit == UNLIMITED && seen.delayed == Some(0);
    report.target.is_some_and(|target| target.takes_messages(guard))
        && report.observation.as_ref().is_some_and(is_free)
}

impl TargetCheck for JointCheck {
    fn check_target<'a>(
        &'a self,
        session: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let ready = session.count_ready(0, Duration::ZERO).await?;
            // `at_least` starts anew with each pass of the engine, and then includes the earlier arrivals.
            let at_start = *self.depth_at_start.get_or_init(|| run.at_least + run.moved);
            let run = RunDepth { at_least: run.at_least.min(at_start.saturating_sub(run.moved)), ..run };
            for WatchedPart { transfer, moved } in &self.watched {
                transfer.check_target(session, RunDepth { moved: *moved, ..run }).await?;
            }
            let checks =
                Vec::from_iter(self.parts.iter().map(|part| part.check(session, run, ready, &self.guard)));
            let permit = match try_join_all(checks).await?.contains(&false) {
                true => TargetPermit::End("the replay checks each work queue".to_owned()),
                false => UNLIMITED,
            };
            Ok(TargetReport { target: None, observation: Some(TargetObservation::new(permit, None)) })
        })
    }
}
