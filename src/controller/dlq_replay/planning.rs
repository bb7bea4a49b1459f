//! Plans in the background: at most two at a time, since each may read a whole queue.

use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::FutureExt;
use k8s_openapi::jiff::SignedDuration;
use parking_lot::{Mutex, MutexGuard};
use redrive_resources::Time;
use redrive_resources::conditions::{ReplayReason, now};
use redrive_worker::plan::NewPlan;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

/// The maximum number of concurrent plans.
const CONCURRENCY: u32 = 2;

/// The longest interval between two failures that count as one series.
const FAILURE_MEMORY: SignedDuration = SignedDuration::from_mins(1);

/// Why there is no plan, as the conditions show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PlanFailure {
    pub(super) reason: ReplayReason,
    pub(super) message: String,
    /// Whether another attempt may succeed.
    pub(super) can_pass: bool,
}

impl PlanFailure {
    pub(super) fn permanent(reason: ReplayReason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), can_pass: false }
    }
}

/// The state of a replay's planning that exists only in memory.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Planning {
    pub(super) is_running: bool,
    /// Whether this process has saved the plan, and the replay has not waited since.
    pub(super) is_fresh: bool,
    /// The result that is not saved yet.
    pub(super) plan: Option<NewPlan>,
    /// The last attempt that has ended, if it has failed.
    pub(super) failed: Option<FailedPlan>,
}

/// Attempts that have failed in a row.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct FailedPlan {
    pub(super) failure: PlanFailure,
    pub(super) first: Time,
    pub(super) last: Time,
}

impl Planning {
    fn after(&self, result: Result<NewPlan, PlanFailure>) -> Self {
        let first = self.failed.as_ref().map_or_else(now, |failed| failed.first.clone());
        match result {
            Ok(plan) => Self { plan: Some(plan), ..Self::default() },
            Err(failure) => {
                Self { failed: Some(FailedPlan { failure, first, last: now() }), ..Self::default() }
            }
        }
    }
}

/// The plans of this process, by the replay's UID.
#[derive(Clone)]
pub(super) struct Plans {
    permits: Arc<Semaphore>,
    shutdown: CancellationToken,
    by_uid: Arc<Mutex<HashMap<String, (Planning, CancellationToken)>>>,
}

impl Default for Plans {
    fn default() -> Self {
        let permits = Arc::new(Semaphore::new(CONCURRENCY as usize));
        Self { permits, shutdown: CancellationToken::new(), by_uid: Arc::default() }
    }
}

impl Plans {
    pub(super) fn state(&self, uid: &str) -> Planning {
        self.lock().get(uid).map(|(planning, _)| planning.clone()).unwrap_or_default()
    }

    /// Starts an attempt. `ended` is called once the state shows its result.
    ///
    /// `prepare` does not count towards the concurrency, so it can wait without delaying other plans.
    ///
    /// An attempt is never dropped: `make` gets a token, so that it can end without reordering the queue.
    pub(super) fn start<
        T: Send + 'static,
        F: Future<Output = Result<NewPlan, PlanFailure>> + Send + 'static,
    >(
        &self,
        uid: String,
        prepare: impl Future<Output = T> + Send + 'static,
        make: impl FnOnce(T, CancellationToken) -> F + Send + 'static,
        ended: impl FnOnce() + Send + 'static,
    ) {
        let mut by_uid = self.lock();
        let (planning, stop) =
            by_uid.entry(uid.clone()).or_insert_with(|| (Planning::default(), self.shutdown.child_token()));
        planning.is_running = true;
        // The replay has waited for something else since its last attempt.
        planning.failed.take_if(|failed| now().0.duration_since(failed.last.0) > FAILURE_MEMORY);
        let plans = self.clone();
        let stop = stop.clone();
        tokio::spawn(async move {
            let attempt = async {
                let prepared = stop.run_until_cancelled(prepare).await?;
                let _permit = stop.run_until_cancelled(plans.permits.acquire()).await?;
                Some(make(prepared, stop.clone()).await)
            };
            let Some(result) = AssertUnwindSafe(attempt).catch_unwind().await.transpose() else { return };
            let result = result.unwrap_or_else(|_| {
                let text = "the plan has failed with an internal error, which the operator's log shows";
                Err(PlanFailure::permanent(ReplayReason::Failed, text))
            });
            if let Some((planning, _)) = plans.lock().get_mut(&uid).filter(|_| !stop.is_cancelled()) {
                *planning = planning.after(result);
            }
            ended();
        });
    }

    pub(super) fn on_saved(&self, uid: &str) {
        if let Some((planning, _)) = self.lock().get_mut(uid) {
            *planning = Planning { is_fresh: true, ..Planning::default() };
        }
    }

    /// The queue can change while a replay waits, so a plan that is not saved yet is made again.
    pub(super) fn on_wait(&self, uid: &str) {
        if let Some((planning, _)) = self.lock().get_mut(uid) {
            planning.is_fresh = false;
            planning.plan = None;
        }
    }

    /// Drops the state of a plan, and cancels it if it is running.
    pub(super) fn forget(&self, uid: &str) {
        if let Some((_, stop)) = self.lock().remove(uid) {
            stop.cancel();
        }
    }

    /// Cancels all plans, and waits until they have requeued their messages.
    pub(super) async fn finish(&self) {
        self.shutdown.cancel();
        let _ = self.permits.acquire_many(CONCURRENCY).await;
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, (Planning, CancellationToken)>> {
        self.by_uid.lock()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn panic_fails_the_plan_and_releases_its_permit() {
        let plans = Plans::default();
        for uid in ["a", "b", "c"] {
            let (ended, has_ended) = oneshot::channel();
            plans.start(uid.to_owned(), async {}, async |(), _| panic!("a bug"), || ended.send(()).unwrap());
            has_ended.await.unwrap();
            let state = plans.state(uid);
            assert!(!state.is_running && !state.failed.unwrap().failure.can_pass);
        }
    }

    #[tokio::test]
    async fn plans_that_wait_for_their_queues_delay_no_other_plan() {
        let plans = Plans::default();
        let make = async |(), _| Err(PlanFailure::permanent(ReplayReason::Failed, "refused"));
        for uid in 0..CONCURRENCY {
            plans.start(uid.to_string(), std::future::pending(), make, || ());
        }
        let (ended, has_ended) = oneshot::channel();
        plans.start("other".to_owned(), async {}, make, || ended.send(()).unwrap());
        has_ended.await.unwrap();
        plans.finish().await;
    }

    #[tokio::test]
    async fn a_cancelled_plan_runs_to_its_end_and_leaves_no_result() {
        let plans = Plans::default();
        let (started, has_started) = oneshot::channel();
        let (settled, mut has_settled) = oneshot::channel();
        let make = async |(), stop: CancellationToken| {
            started.send(()).unwrap();
            stop.cancelled().await;
            tokio::task::yield_now().await;
            settled.send(()).unwrap();
            Err(PlanFailure::permanent(ReplayReason::Failed, "cancelled"))
        };
        plans.start("a".to_owned(), async {}, make, || ());
        has_started.await.unwrap();
        plans.forget("a");
        plans.finish().await;
        assert_eq!((has_settled.try_recv(), plans.state("a")), (Ok(()), Planning::default()));
    }
}
