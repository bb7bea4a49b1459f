//! Permits a joint transfer only while no target limits its pace, and no replay guard needs a count. It
//! waits for the consumers of a part only as long as healthy ones take.
//!
//! The depth of the shared queue does not show whose messages return. Each part therefore takes all arrivals for its own
//! returns, until a read has counted them.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::{BoxFuture, try_join_all};
use parking_lot::{Mutex, MutexGuard};
use redrive_replay::engine::{MAX_SILENT_WAIT, TargetObservation};
use redrive_replay::exits::{RunDepth, TargetPermit};
use redrive_replay::results::replay_guard::{GuardCheck, ReplayGuard};
use redrive_replay::settings::RunGuard;
use redrive_replay::words::BrokerWords;

use super::member::JointMember;
use crate::brokers::interface::{BrokerError, TargetCheck, TargetReport, TransferSession};
use crate::replay_worker::clock;
use crate::replay_worker::transfer::{PartTracking, SharedChecklist};

const UNLIMITED: TargetPermit = TargetPermit::Allows(u64::MAX);

pub(super) struct JointCheck {
    pub(super) parts: Vec<CheckedPart>,
    /// The parts that have left. Their exits still matter for the messages that wait in their targets.
    watched: Vec<WatchedPart>,
    guard: RunGuard,
    depth_at_start: OnceLock<u64>,
    words: BrokerWords,
}

struct WatchedPart {
    check: Arc<dyn TargetCheck>,
    moved: u64,
}

impl JointCheck {
    pub(super) fn new<'a>(
        parts: Vec<CheckedPart>,
        left: impl Iterator<Item = &'a JointMember>,
        guard: RunGuard,
        words: BrokerWords,
    ) -> Self {
        let watched = left
            .map(|member| WatchedPart { check: member.started.check.clone(), moved: member.moved() })
            .collect();
        Self { parts, watched, guard, words, depth_at_start: OnceLock::new() }
    }
}

pub(super) struct CheckedPart {
    pub(super) tracking: Arc<PartTracking>,
    checklist: SharedChecklist,
    total: u64,
    check: Arc<dyn TargetCheck>,
    /// The arrivals of earlier transfers.
    arrived_before: u64,
    findings: Mutex<PartFindings>,
}

pub(super) struct PartFindings {
    pub(super) needs_own_pace: bool,
    pub(super) guard: ReplayGuard,
    /// Since when its consumers have kept it from moving.
    held_since: Option<Duration>,
}

impl CheckedPart {
    pub(super) fn new(member: &JointMember, tracking: Arc<PartTracking>) -> Self {
        Self {
            findings: Mutex::new(PartFindings {
                needs_own_pace: false,
                guard: member.guard.clone(),
                held_since: None,
            }),
            tracking,
            checklist: member.checklist.clone(),
            total: member.total(),
            check: member.started.check.clone(),
            arrived_before: member.guard.arrived(),
        }
    }

    pub(super) fn findings(&self) -> MutexGuard<'_, PartFindings> {
        self.findings.lock()
    }

    /// Returns how many messages the part permits, or `None` if the transfer must end.
    async fn check(
        &self,
        session: &dyn TransferSession,
        run: RunDepth,
        ready: u64,
        guard: &RunGuard,
    ) -> Result<Option<u64>, BrokerError> {
        let moved = self.checklist.lock().count_moved();
        let report = self.check.check_target(session, RunDepth { moved, confirmed: moved, ..run }).await?;
        if moved >= self.total {
            return Ok(Some(u64::MAX));
        }
        let findings = &mut *self.findings();
        let time = Duration::from_millis(clock::epoch_millis());
        let evidence = report.observation.as_ref().and_then(|seen| seen.consumers);
        let arrived = findings
            .guard
            .arrived()
            .max(self.arrived_before + (ready + run.held).saturating_sub(run.at_least));
        let finished = evidence.map(|evidence| evidence.finished);
        findings.guard.record_check(GuardCheck { moved, finished, arrived, time }, guard);
        let allowance = match findings.guard.permitted(guard) {
            permitted if permitted >= self.total => u64::MAX,
            permitted => permitted.saturating_sub(moved),
        };
        // A consumer that finishes single messages would otherwise set the pace of all parts.
        let is_held = allowance == 0 || (allowance < u64::MAX && findings.held_since.is_some());
        findings.held_since = is_held.then(|| findings.held_since.unwrap_or(time));
        let is_slow =
            allowance == 0 && findings.held_since.is_some_and(|since| time >= since + MAX_SILENT_WAIT);
        // The engine would repeat a refused message, and so delay all other parts.
        if is_slow || self.tracking.was_refused() || !permits_full_pace(&report, guard) {
            tracing::info!(?report.target, ?report.observation, "a part needs its own pace");
            findings.needs_own_pace = true;
        }
        Ok((!findings.needs_own_pace && !findings.guard.needs_count(guard)).then_some(allowance))
    }
}

fn permits_full_pace(report: &TargetReport, guard: &RunGuard) -> bool {
    report.target.is_some_and(|target| target.takes_messages(guard))
        && report.observation.as_ref().is_some_and(|seen| seen.permit == UNLIMITED)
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
            for WatchedPart { check, moved } in &self.watched {
                check.check_target(session, RunDepth { moved: *moved, confirmed: *moved, ..run }).await?;
            }
            let checks =
                Vec::from_iter(self.parts.iter().map(|part| part.check(session, run, ready, &self.guard)));
            let permit = match try_join_all(checks).await?.into_iter().min().flatten() {
                None => TargetPermit::End(format!("the replay checks each {}", self.words.work_queue)),
                Some(allowance) => TargetPermit::Allows(allowance),
            };
            Ok(TargetReport { target: None, observation: Some(TargetObservation::new(permit)) })
        })
    }
}
