//! One batch: reads the vhost for all waiting requests, and writes the change lists of their reconciliations.
//!
//! The cost of a policy write grows with the number of queues. So all policies are written before the first queue is
//! declared, requests that arrive until then join the batch, and policies are removed only when no other pipeline is
//! about to delete queues.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use redrive_topology::change_list::{ChangeList, Stage, Step};
use redrive_topology::effective::PolicyIndex;
use tokio::sync::{mpsc, oneshot};
use tracing::{Instrument as _, Span};

use super::BATCH;
use super::gathering::DELETIONS;
use super::observation::{
    EmptinessProof, ObserveRequest, ProofRequest, ReaderAnswer, WriteRequest, WriteResult,
};
use super::state::{KnownBroker, VhostState};
use super::worker::VhostWorker;
use super::writer::{CHANGE_LISTS, Writer};

/// How long a batch accepts late requests.
const JOINING: Duration = Duration::from_secs(20);

/// How long a batch waits for late requests before it removes policies.
const LINGERING: Duration = Duration::from_millis(100);

/// A read of the vhost, and the change lists that it has led to.
struct BatchPart {
    /// Kept if a reconciliation needs the expected state.
    state: Option<Arc<VhostState>>,
    change_lists: Vec<BegunChanges>,
}

impl BatchPart {
    /// Adds a part. A read of the whole vhost replaces the earlier reads to save memory: a large vhost takes megabytes.
    fn add_to(mut self, parts: &mut Vec<Self>) {
        if self.state.as_ref().is_some_and(|state| state.only.is_none()) {
            self.change_lists.extend(parts.drain(..).flat_map(|part| part.change_lists));
        }
        parts.push(self);
    }
}

/// A change list whose policies are written.
struct BegunChanges {
    written: ChangeList,
    rest: ChangeList,
    /// Whether the reconciliation needs the expected state.
    is_declared: bool,
    reply: oneshot::Sender<WriteResult>,
}

/// The remaining steps of a change list, and the expected state after them.
struct RemainingChanges {
    change_list: ChangeList,
    expected: Option<Arc<VhostState>>,
    reply: oneshot::Sender<WriteResult>,
}

/// The progress of a batch.
struct Batch {
    started: Instant,
    /// The pipelines that the batch has served, by UID.
    served: HashSet<String>,
    /// The broker that was read last.
    broker: Option<KnownBroker>,
}

impl VhostWorker {
    /// Serves these requests, and those that come meanwhile.
    pub(super) async fn serve(
        &mut self,
        first: Vec<ObserveRequest>,
        requests: &mut mpsc::Receiver<ObserveRequest>,
    ) {
        let span = tracing::debug_span!("vhost_batch", vhost = self.key.vhost, pipelines = first.len());
        self.serve_batch(first, requests).instrument(span).await;
    }

    async fn serve_batch(
        &mut self,
        mut waiting: Vec<ObserveRequest>,
        requests: &mut mpsc::Receiver<ObserveRequest>,
    ) {
        let mut batch = Batch { started: Instant::now(), served: HashSet::new(), broker: None };
        let mut policy_removals = Vec::new();
        while !waiting.is_empty() {
            let mut parts = Vec::new();
            while !waiting.is_empty() {
                if let Some(part) = self.read_and_collect(std::mem::take(&mut waiting), &mut batch).await {
                    part.add_to(&mut parts);
                }
                if !parts.is_empty() && self.takes_more(&batch) {
                    waiting = self.late_requests(&parts, requests).await;
                }
            }
            policy_removals.extend(self.write_rests(parts, &batch).await);
            if !policy_removals.is_empty() && self.takes_more(&batch) {
                waiting = self.requests_before_removal(&batch, requests).await;
            }
        }
        self.remove_policies(policy_removals).await;
        tracing::debug!(elapsed = ?batch.started.elapsed(), vhost = self.key.vhost, "batch done");
    }

    fn takes_more(&self, batch: &Batch) -> bool {
        let is_stopping = self.shared.worker_context.settings.shutdown.is_cancelled();
        !is_stopping && batch.started.elapsed() < JOINING && batch.served.len() < BATCH
    }

    /// Reads the vhost once for these requests, and waits until every reconciliation has compared and recorded.
    /// Policies are written meanwhile. Returns nothing if nothing is to be written.
    async fn read_and_collect(
        &mut self,
        mut requests: Vec<ObserveRequest>,
        batch: &mut Batch,
    ) -> Option<BatchPart> {
        requests.retain(|request| !request.reply.is_closed());
        for request in &requests {
            Span::current().follows_from(&request.span);
            batch.served.insert(request.reader.uid.clone());
        }
        let state = Arc::new(self.read(&mut requests).await?);
        batch.broker = Some(state.broker.clone());
        let (sender, decisions) = mpsc::unbounded_channel();
        let open = requests.len();
        for request in requests {
            request.answer(state.clone(), (&self.management, &self.key.vhost), sender.clone());
        }
        drop(sender);
        let change_lists = self.collect(open, decisions, &state).await;
        let state = change_lists.iter().any(|change_list| change_list.is_declared).then_some(state);
        (!change_lists.is_empty()).then_some(BatchPart { state, change_lists })
    }

    /// Handles the reconciliations' decisions until all `open` reconciliations have released their write permit.
    async fn collect(
        &mut self,
        mut open: usize,
        mut decisions: mpsc::UnboundedReceiver<ReaderAnswer>,
        state: &VhostState,
    ) -> Vec<BegunChanges> {
        let writer = Arc::new(self.writer());
        let mut proofs: Vec<ProofRequest> = Vec::new();
        let mut writing = FuturesUnordered::new();
        let mut begun = Vec::new();
        let mut broker = None;
        while open > 0 || !writing.is_empty() {
            proofs.retain(|proof| !proof.reply.is_closed());
            if !proofs.is_empty() && proofs.len() == open && writing.is_empty() {
                // All proofs share one connection.
                self.prove(std::mem::take(&mut proofs), state).await;
            }
            let decision = tokio::select! {
                decision = decisions.recv(), if open > 0 => decision.unwrap_or(ReaderAnswer::Done),
                Some(change_list) = writing.next(), if !writing.is_empty() => {
                    begun.extend(change_list);
                    continue;
                }
            };
            match decision {
                ReaderAnswer::Prove(proof) => proofs.push(proof),
                ReaderAnswer::ForgetProofs(queues) => self.proofs.forget(&queues),
                ReaderAnswer::Done => open -= 1,
                ReaderAnswer::Write(request) => {
                    open -= 1;
                    if let Some(known) = &request.known {
                        // Registered before the objects are declared, so that every later change of them triggers the
                        // pipeline.
                        self.changes.set_pipeline_objects(&request.uid, known.clone());
                    }
                    if broker.is_none() {
                        broker = Some(self.confirm_broker(&state.broker).await);
                    }
                    match broker.as_ref() {
                        Some(Err(error)) => drop(request.reply.send(Err(error.clone()))),
                        _ => writing.push(write_policies(request, writer.clone())),
                    }
                }
            }
        }
        begun
    }

    async fn prove(&mut self, requests: Vec<ProofRequest>, state: &VhostState) {
        let worker_context = &self.shared.worker_context;
        self.proofs.forget_missing(&state.observed);
        let queues = requests.iter().flat_map(|request| &request.queues).cloned().collect();
        let endpoint = &self.endpoint;
        let guard = &worker_context.guard;
        let unused = requests.iter().flat_map(|request| &request.unused).cloned().collect();
        let found = self.proofs.check(&queues, &unused, state, endpoint, guard, &self.key.vhost).await;
        let moves = requests.iter().flat_map(|request| {
            let stop = self.shared.move_stop(&request.uid);
            request.moves.iter().map(move |moved| (moved.clone(), stop.clone()))
        });
        // A move from an empty queue would consume from it while it is deleted.
        let moves = moves.filter(|(moved, _)| found.holding.contains_key(&moved.from));
        self.moves.start(moves.collect(), &self.endpoint, &worker_context.guard, &self.key.vhost);
        let found = Arc::new(found);
        for request in requests {
            let moves = self.moves.report(&request.moves);
            let _ = request.reply.send(EmptinessProof { queues: found.clone(), moves });
        }
    }

    fn writer(&self) -> Writer {
        let endpoint = self.endpoint.clone();
        let guard = self.shared.worker_context.guard.clone();
        let facts = self.broker.as_ref().map(|broker| &broker.facts);
        Writer::new(
            self.management.clone(),
            endpoint,
            guard,
            self.key.vhost.clone(),
            self.changes.clone(),
            facts,
        )
    }

    /// Collects the requests that arrive before any queue is declared. Deletions are quick and arrive one by one, as
    /// their statuses are written, so waiting for them is cheaper than a read for every few.
    async fn late_requests(
        &mut self,
        parts: &[BatchPart],
        requests: &mut mpsc::Receiver<ObserveRequest>,
    ) -> Vec<ObserveRequest> {
        let deletes_only =
            parts.iter().flat_map(|part| &part.change_lists).all(|change_list| !change_list.is_declared);
        if !deletes_only {
            return drain(requests);
        }
        match tokio::time::timeout(DELETIONS, requests.recv()).await {
            Ok(Some(first)) => self.gather(first, requests).await,
            Ok(None) | Err(_) => Vec::new(),
        }
    }

    /// Collects the requests that arrive before policies are removed. Waits for pipelines that are about to delete
    /// queues.
    async fn requests_before_removal(
        &self,
        batch: &Batch,
        requests: &mut mpsc::Receiver<ObserveRequest>,
    ) -> Vec<ObserveRequest> {
        loop {
            match tokio::time::timeout(LINGERING, requests.recv()).await {
                Ok(first) => return first.into_iter().chain(drain(requests)).collect(),
                Err(_) if self.takes_more(batch) && self.is_deletion_near(batch) => {}
                Err(_) => return Vec::new(),
            }
        }
    }

    /// Whether a pipeline that is not in this batch will soon delete its queues.
    fn is_deletion_near(&self, batch: &Batch) -> bool {
        let others = self.shared.members_of(&self.key).into_iter();
        let mut others = others.filter(|(uid, _)| !batch.served.contains(uid));
        others.any(|(_, name)| self.shared.worker_context.pipelines.deletes_soon(&name))
    }

    /// Writes the remaining steps of all change lists, except the policy removals, which it returns.
    async fn write_rests(&mut self, parts: Vec<BatchPart>, batch: &Batch) -> Vec<RemainingChanges> {
        let rests: Vec<_> = parts.into_iter().flat_map(BatchPart::into_rests).collect();
        // A later read has failed: another broker may answer by now.
        if let Some(broker) = batch.broker.as_ref().filter(|_| self.broker.is_none() && !rests.is_empty())
            && let Err(error) = self.confirm_broker(broker).await
        {
            rests.into_iter().for_each(|rest| drop(rest.reply.send(Err(error.clone()))));
            return Vec::new();
        }
        let writer = self.writer();
        let rests: Vec<_> = rests.into_iter().map(|rest| write_all_but_policies(rest, &writer)).collect();
        let mut written = futures::stream::iter(rests).buffer_unordered(CHANGE_LISTS);
        let mut removals = Vec::new();
        while let Some(rest) = written.next().await {
            removals.extend(rest);
        }
        writer.close().await;
        removals
    }

    async fn remove_policies(&self, removals: Vec<RemainingChanges>) {
        let writer = self.writer();
        let removals: Vec<_> = removals.into_iter().map(|rest| write_rest(rest, &writer)).collect();
        futures::stream::iter(removals).buffer_unordered(CHANGE_LISTS).collect::<()>().await;
    }
}

impl BatchPart {
    fn into_rests(self) -> Vec<RemainingChanges> {
        let Self { state, change_lists } = self;
        let expected = state.map(|state| Arc::new(expected_state(state, &change_lists)));
        let rest = |change_list: BegunChanges| RemainingChanges {
            change_list: change_list.rest,
            expected: expected.clone().filter(|_| change_list.is_declared),
            reply: change_list.reply,
        };
        change_lists.into_iter().map(rest).collect()
    }
}

/// The expected state of the vhost after these change lists. Every write is acknowledged, so a new read would cost more
/// and show the same. The next poll reads the vhost anyway.
fn expected_state(state: Arc<VhostState>, change_lists: &[BegunChanges]) -> VhostState {
    let mut state = Arc::try_unwrap(state).unwrap_or_else(|shared| VhostState::clone(&shared));
    let change_lists = change_lists.iter().flat_map(|change_list| [&change_list.written, &change_list.rest]);
    let steps: Vec<&Step> =
        change_lists.flat_map(|change_list| &change_list.steps).map(|planned| &planned.step).collect();
    state.observed.advance(steps);
    let observed = &state.observed;
    state.policies = PolicyIndex::of(observed);
    // Objects that were adopted from deleted pipelines have their new markers in that state.
    state.existing_pipelines = None;
    state
}

/// Writes the steps of a change list up to its policies. A change list that fails is answered at once.
async fn write_policies(request: WriteRequest, writer: Arc<Writer>) -> Option<BegunChanges> {
    let WriteRequest { change_list, known, reply, .. } = request;
    let (policies, rest) = change_list.split_after(Stage::Policy);
    let written = policies.clone();
    match writer.run(policies).await {
        Ok(()) => Some(BegunChanges { written, rest, is_declared: known.is_some(), reply }),
        Err(error) => {
            // A reconciliation that was cancelled does not wait any more.
            let _ = reply.send(Err(error));
            None
        }
    }
}

async fn write_all_but_policies(rest: RemainingChanges, writer: &Writer) -> Option<RemainingChanges> {
    let RemainingChanges { change_list, expected, reply } = rest;
    let (change_list, policies) = change_list.split_after(Stage::RemoveExchange);
    let written = writer.run(change_list).await;
    if written.is_ok() && !policies.steps.is_empty() {
        return Some(RemainingChanges { change_list: policies, expected, reply });
    }
    let _ = reply.send(written.map(|()| expected));
    None
}

async fn write_rest(rest: RemainingChanges, writer: &Writer) {
    let written = writer.run(rest.change_list).await;
    let _ = rest.reply.send(written.map(|()| rest.expected));
}

/// The requests that are already queued.
fn drain(requests: &mut mpsc::Receiver<ObserveRequest>) -> Vec<ObserveRequest> {
    std::iter::from_fn(|| requests.try_recv().ok()).take(BATCH).collect()
}
