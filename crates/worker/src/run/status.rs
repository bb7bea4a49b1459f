//! Passes what a run reports, and what its worker sees in addition, to the worker's state.

use crate::transfer::OriginalsKeeper;
use std::time::Duration;

use redrive_brokers::interface::ExitWatch;
use redrive_replay::exits::UnverifiedExits;
use redrive_replay::run::{PartActivity, PartState, ReplayStage};
use redrive_resources::conditions::shortened;

use super::Worker;

/// How long opening the queue may take before the status explains the wait.
const SILENT_OPENING: Duration = Duration::from_secs(3);

impl Worker {
    pub(super) fn show(&self, part: &PartState) {
        let mut part = part.clone();
        if let Some(why) = part.activity.why.as_mut().filter(|_| part.findings.next_test.is_some()) {
            why.extend(self.task.returns.causes().describe().map(|causes| format!("; {causes}")));
        }
        let originals = self.task.discovered.keeper.as_ref().map(OriginalsKeeper::report).unwrap_or_default();
        // The engine knows only that a publish was refused.
        if let Some(why) =
            part.activity.why.as_mut().filter(|_| self.supervision.controls.borrow().pause.is_none())
        {
            originals.obstacle.iter().for_each(|obstacle| why.clone_from(obstacle));
        }
        let replayed = |part: &PartState| part.checkpoint.as_ref().map_or(0, |last| last.counts.replayed);
        let has_moved_more = self.progress.update(|state| {
            // The reason for which an earlier attempt has failed stays until this attempt has connected.
            if part.activity.stage == ReplayStage::Connecting {
                part.activity = state.part.activity.clone();
            }
            state.unkept.set(originals.skipped, originals.skip_reason);
            log_change(&state.part.activity, &part.activity);
            let before = std::mem::replace(&mut state.part, part);
            replayed(&state.part) > replayed(&before)
        });
        if has_moved_more {
            self.record_exits();
        }
    }

    /// Reports a pause outside the run. The replay keeps its turn, unless it is suspended or awaits results.
    pub(super) fn pause(&self, why: &str) {
        let is_suspended = self.supervision.controls.borrow().pause.is_some();
        self.progress.update(|state| {
            let PartState { activity, rate, .. } = &mut state.part;
            if is_suspended || activity.stage != ReplayStage::AwaitingResults {
                activity.stage = ReplayStage::Paused { has_released_queue: is_suspended };
            }
            if activity.why.replace(why.to_owned()) != activity.why {
                tracing::warn!(why, "the replay waits");
            }
            activity.until = None;
            *rate = 0.0;
        });
    }

    /// With free reads, the plan has taken no lock, so it has reported no wait. Never returns.
    pub(super) async fn explain_slow_opening<T>(&self) -> T {
        tokio::time::sleep(SILENT_OPENING).await;
        let capabilities = self.capabilities();
        self.progress.update(|state| {
            if capabilities.has_free_reads && state.part.activity.stage == ReplayStage::Connecting {
                let queue = capabilities.words.queue;
                let why = format!(
                    "waiting for the {queue}, which another replay may hold, also shortly after a kill"
                );
                state.part.activity.why = Some(why);
            }
        });
        std::future::pending().await
    }

    /// Adds the exits that this worker has seen to its state, so that its successor reports them too. Returns all.
    pub(super) fn record_exits(&self) -> UnverifiedExits {
        let seen = self.task.exits().map(ExitWatch::unverified).unwrap_or_default();
        self.progress.update(|state| {
            seen.causes.into_iter().for_each(|cause| state.exits.add(shortened(cause)));
            state.exits.dropped = state.exits.dropped.take().or(seen.dropped.map(shortened));
            state.exits.clone()
        })
    }
}

fn log_change(before: &PartActivity, after: &PartActivity) {
    match &after.why {
        _ if (before.stage, &before.why) == (after.stage, &after.why) => {}
        Some(why) => tracing::info!(why, "the replay waits"),
        None => tracing::info!(stage = ?after.stage, "the replay continues"),
    }
}
