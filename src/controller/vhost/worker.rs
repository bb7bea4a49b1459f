//! The task of one worker: it serves requests, and triggers reconciliations.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::OptionFuture;
use redrive_brokers::rabbitmq::{EarlierTotals, Endpoint, Management};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::moves::Moves;
use super::observation::ObserveRequest;
use super::polled::{PolledRead, PolledVhost};
use super::proof::Proofs;
use super::queue_activity::ActivityWatch;
use super::state::KnownBroker;
use super::{SharedByWorkers, VhostWorkerContext, WorkerKey};
use crate::controller::backoff::jittered;
use crate::controller::broker_budget::BrokerBudget;
use crate::controller::broker_events::{ChangeFeed, ChangedPipelines};
use crate::controller::pipeline_name::PipelineName;

/// The number of checks per poll interval while dead letters are pending. A working queue has fewer of them at one of
/// several checks; a stuck queue never has.
const CHECKS: u32 = 4;

/// The minimum interval between two reads of the vhost that broker events trigger.
const BETWEEN_TRIGGERS: Duration = Duration::from_secs(1);

/// The worker of one vhost.
pub(super) struct VhostWorker {
    pub(super) shared: Arc<SharedByWorkers>,
    pub(super) key: WorkerKey,
    pub(super) endpoint: Arc<Endpoint>,
    pub(super) management: Management,
    pub(super) budget: Arc<BrokerBudget>,
    pub(super) broker: Option<KnownBroker>,
    pub(super) proofs: Proofs,
    pub(super) activity: ActivityWatch,
    /// The totals in the last read of the whole vhost.
    pub(super) totals: EarlierTotals,
    pub(super) moves: Moves,
    pub(super) changes: Arc<ChangeFeed>,
    /// The triggered pipelines that have not sent a request yet, by UID.
    pub(super) triggered: HashSet<String>,
    /// Whether the current batch includes a triggered pipeline.
    pub(super) serves_trigger: bool,
    /// The hashes of the last poll's result.
    pub(super) seen: Option<PolledVhost>,
    /// The last poll's result, reused by triggered pipelines.
    pub(super) polled: Option<PolledRead>,
}

impl VhostWorker {
    pub(super) fn new(
        shared: Arc<SharedByWorkers>,
        key: WorkerKey,
        endpoint: Arc<Endpoint>,
        management: Management,
    ) -> Self {
        let moves = Moves::new(&shared.worker_context.settings.shutdown);
        let proofs = Proofs::new(shared.worker_context.settings.proof_interval);
        let changes = shared.worker_context.broker_events.change_feed(&endpoint.base_url(), &key.vhost);
        Self {
            budget: shared.budget(&endpoint),
            shared,
            key,
            endpoint,
            management,
            broker: None,
            proofs,
            activity: ActivityWatch::default(),
            totals: EarlierTotals::default(),
            moves,
            changes,
            triggered: HashSet::new(),
            serves_trigger: false,
            seen: None,
            polled: None,
        }
    }

    /// The address of the management API.
    pub(super) fn address(&self) -> String {
        self.endpoint.management.to_string()
    }

    pub(super) async fn run(mut self, mut requests: mpsc::Receiver<ObserveRequest>) {
        let settings = self.shared.worker_context.settings.clone();
        let interval = settings.poll_interval;
        let mut next_poll = Instant::now() + jittered(interval);
        let mut next_check = next_poll;
        let mut next_trigger = Instant::now();
        let changes = self.changes.clone();
        let mut requested_turn = None;
        loop {
            tokio::select! {
                request = requests.recv() => {
                    let Some(request) = request else { break };
                    let batch = self.gather(request, &mut requests).await;
                    self.serve(batch, &mut requests).await;
                    if std::mem::take(&mut self.serves_trigger) {
                        next_trigger = Instant::now() + BETWEEN_TRIGGERS;
                    }
                }
                () = sleep_until(next_poll), if requested_turn.is_none() => {
                    requested_turn = Some(self.budget.request_turn());
                }
                Some(turn) = OptionFuture::from(requested_turn.as_mut()) => {
                    requested_turn = None;
                    next_poll = Instant::now() + jittered(interval);
                    next_check = Instant::now() + interval / CHECKS;
                    let members = self.shared.members_of(&self.key);
                    if members.is_empty() && requests.is_empty() {
                        requests.close();
                        continue;
                    }
                    self.changes.keep_pipelines(&members.iter().map(|(uid, _)| uid.clone()).collect());
                    let due = self.poll(members).await;
                    drop(turn);
                    self.trigger(due).await;
                }
                () = changes.wait_for_changes(next_trigger) => {
                    next_trigger = Instant::now() + BETWEEN_TRIGGERS;
                    self.trigger_changed().await;
                }
                () = sleep_until(next_check), if self.activity.is_waiting() => {
                    next_check = Instant::now() + interval / CHECKS;
                    if self.budget.has_time() {
                        let began = Instant::now();
                        self.recheck_activity().await;
                        self.budget.charge_poll(began.elapsed().min(interval / CHECKS));
                    }
                    if self.activity.has_new_verdicts() {
                        next_poll = Instant::now();
                    }
                }
                () = settings.shutdown.cancelled() => requests.close(),
            }
            if settings.shutdown.is_cancelled() {
                break;
            }
        }
        self.shared.close(&self.key, &self.address());
        // Reconciliations that still wait learn that the worker has ended.
        drop(requests);
        self.moves.finish().await;
    }

    /// Triggers the pipelines whose objects have changed.
    async fn trigger_changed(&mut self) {
        // The last poll may have read before the change.
        self.polled = None;
        let mut members = self.shared.members_of(&self.key);
        if let ChangedPipelines::Some(changed) = self.changes.take_changed() {
            members.retain(|(uid, _)| changed.contains(uid));
        }
        self.trigger(members).await;
    }

    async fn trigger(&mut self, members: Vec<(String, PipelineName)>) {
        self.triggered = members.iter().map(|(uid, _)| uid.clone()).collect();
        let VhostWorkerContext { triggers, settings, .. } = &self.shared.worker_context;
        for (_, name) in members {
            tokio::select! {
                // Only fails when the operator stops.
                _ = triggers.send(name) => {}
                () = settings.shutdown.cancelled() => return,
            }
        }
    }
}
