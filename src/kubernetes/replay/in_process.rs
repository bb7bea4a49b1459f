//! The replay worker as a task of the operator, for development and small installations.
//!
//! It runs the same code as in a Job. A failed run is retried like a Job, with the same limit on failures.

use std::collections::HashMap;
use std::time::Duration;

use futures::FutureExt;
use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_resources::DlqReplay;
use redrive_worker::WorkerEnd;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::WorkerState;
use super::worker::{KubernetesWorkerError, WorkerInput, work};

/// Failures until a run is given up.
const MAX_FAILURES: u32 = 6;

/// The base of the backoff. It is doubled for each failure, including the first.
const FIRST_WAIT: Duration = Duration::from_secs(1);

/// The cause of a worker's kill.
const WITH_OPERATOR: &str = "together with the operator";

/// All runs, by the replay's UID.
#[derive(Default)]
pub(crate) struct InProcessWorkers(Mutex<Runs>);

#[derive(Default)]
struct Runs {
    by_uid: HashMap<String, Run>,
    /// Whether the operator is stopping, so that no further worker starts.
    closed: bool,
}

#[derive(Default)]
struct Run {
    stop: CancellationToken,
    /// `None` between two attempts.
    task: Option<JoinHandle<Result<WorkerEnd, KubernetesWorkerError>>>,
    failures: u32,
    last_failure: String,
    not_before: Option<Instant>,
}

impl Run {
    /// Takes the result of a task that has ended.
    fn collect(&mut self) {
        let Some(result) = self.task.as_mut().and_then(FutureExt::now_or_never) else { return };
        self.task = None;
        if let Some(why) =
            result.map_or_else(|panic| Some(panic.to_string()), |end| Some(end.err()?.to_string()))
        {
            tracing::warn!(why, "a replay's worker failed");
            self.failures += 1;
            self.last_failure = why;
            self.not_before = Some(Instant::now() + FIRST_WAIT * (1 << self.failures.min(MAX_FAILURES)));
        }
    }
}

impl InProcessWorkers {
    /// The state of a replay's worker.
    pub(crate) fn state(&self, replay: &DlqReplay) -> WorkerState {
        let status = replay.status.as_ref();
        let kills = status.and_then(|status| status.operator_kills).unwrap_or(0);
        let in_flight =
            status.and_then(|status| status.progress.as_ref()).map_or(0, |last| last.checkpoint().in_flight);
        let mut runs = self.lock();
        let is_closed = runs.closed;
        let Some(run) = runs.by_uid.get_mut(&replay.uid().unwrap_or_default()) else {
            return if in_flight > 0 && !is_closed { WorkerState::Orphaned } else { WorkerState::Absent };
        };
        run.collect();
        match run.task {
            Some(_) if run.stop.is_cancelled() => WorkerState::Stopping,
            Some(_) if kills > 0 => WorkerState::Restarted(WITH_OPERATOR),
            Some(_) => WorkerState::Working,
            None if kills > 1 => WorkerState::KilledTwice(WITH_OPERATOR),
            None if run.failures < MAX_FAILURES => WorkerState::Absent,
            None => WorkerState::Failed(format!("it failed {MAX_FAILURES} times: {}", run.last_failure)),
        }
    }

    /// Starts a worker, unless one runs or the backoff after a failure has not passed. `ended` is called when its task
    /// has ended.
    pub(crate) fn ensure(&self, input: WorkerInput, ended: impl FnOnce() + Send + 'static) {
        let mut runs = self.lock();
        if runs.closed {
            return;
        }
        let run = runs.by_uid.entry(input.uid.clone()).or_default();
        if run.task.is_some() || run.not_before.is_some_and(|time| time > Instant::now()) {
            return;
        }
        run.stop = CancellationToken::new();
        let running = work(input, run.stop.clone());
        run.task = Some(tokio::spawn(async move {
            let result = running.await;
            // Runs after the task has ended, so that the next reconciliation sees its result.
            tokio::spawn(async move {
                tokio::task::yield_now().await;
                ended();
            });
            result
        }));
    }

    /// Takes over an orphaned run, so that its kill is counted once.
    pub(crate) fn adopt(&self, uid: String) {
        self.lock().by_uid.entry(uid).or_default();
    }

    /// Stops a run, so that nothing remains unacknowledged, and returns whether it has ended.
    pub(crate) fn stop(&self, uid: &str) -> bool {
        let runs = &mut self.lock().by_uid;
        let Some(run) = runs.get_mut(uid) else { return true };
        run.stop.cancel();
        run.collect();
        let has_ended = run.task.is_none();
        if has_ended {
            runs.remove(uid);
        }
        has_ended
    }

    /// Stops all runs and waits until they have settled.
    pub(crate) async fn finish(&self) {
        let runs = std::mem::replace(&mut *self.lock(), Runs { closed: true, ..Runs::default() }).by_uid;
        for run in runs.values() {
            run.stop.cancel();
        }
        for task in runs.into_values().filter_map(|run| run.task) {
            let _ = task.await;
        }
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, Runs> {
        self.0.lock()
    }
}
