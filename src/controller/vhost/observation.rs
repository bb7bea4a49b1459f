//! What a reconciliation gets from a vhost worker: the state of the vhost, and its turn to write.

use std::collections::BTreeSet;
use std::sync::Arc;

use redrive_brokers::rabbitmq::{Management, ObjectNames};
use redrive_topology::change_list::{ChangeList, Move};
use redrive_topology::changes::PipelineObjects;
use redrive_topology::observed::BrokerFacts;
use redrive_topology::ownership::QueueClaim;
use tokio::sync::{mpsc, oneshot};
use tracing::Span;

use super::VhostError;
use super::moves::MoveReport;
use super::proof::Emptiness;
use super::state::VhostState;
use crate::controller::pipeline_name::PipelineName;

/// Returns the names of the objects that are enough to declare a pipeline on a broker with these capabilities.
pub(crate) type OwnObjects = Box<dyn FnOnce(&BrokerFacts) -> ObjectNames + Send>;

/// The pipeline for which a vhost is read.
pub(crate) struct VhostReader {
    pub(crate) uid: String,
    pub(crate) name: PipelineName,
    /// The pipeline's claim, and the names of the claimed queues.
    pub(crate) claim: Option<(QueueClaim, Vec<String>)>,
    /// The objects whose changes trigger the pipeline.
    pub(crate) known: PipelineObjects,
    /// Set if reading only the pipeline's own objects may be enough.
    pub(crate) own_objects: Option<OwnObjects>,
    /// Whether the spec was applied before, so that the read checks for drift.
    pub(crate) is_settled: bool,
    /// Whether the pipeline was created, edited or deleted since its status was written, or needs a further queue.
    pub(crate) is_changed: bool,
    /// Whether the pipeline is being deleted.
    pub(crate) deletes: bool,
}

/// A reconciliation that waits for an observation.
pub(crate) struct ObserveRequest {
    pub(super) reader: VhostReader,
    /// The tracing span of the reconciliation.
    pub(super) span: Span,
    pub(super) reply: oneshot::Sender<Result<Observation, VhostError>>,
}

/// A state of the vhost, and the permit to write to it.
///
/// A worker declares the first queue of a batch only after every reconciliation has used or dropped its observation. So
/// a caller must keep an observation only to compare and to record, and must not request another one meanwhile.
pub(crate) struct Observation {
    // Dropped before the permit, so that the worker can reuse the state without cloning it.
    pub(crate) state: Arc<VhostState>,
    turn: WritePermit,
}

impl Observation {
    /// Checks whether queues are empty, and moves messages out of those that can't become empty otherwise.
    pub(crate) async fn prove_empty(&self, queues: BTreeSet<String>, moves: Vec<Move>) -> EmptinessProof {
        let (reply, answer) = oneshot::channel();
        let unused = queues.iter().filter(|queue| self.state.observed.has_never_held_messages(queue));
        let uid = self.turn.uid.clone();
        let unused = unused.cloned().collect();
        self.turn.send(ReaderAnswer::Prove(ProofRequest { uid, queues, unused, moves, reply }));
        answer.await.unwrap_or_default()
    }

    /// Invalidates the proofs for these queues, because messages may reach them by another route.
    pub(crate) fn forget_proofs(&self, queues: &[&str]) {
        self.turn.send(ReaderAnswer::ForgetProofs(queues.iter().map(|&queue| queue.to_owned()).collect()));
    }

    /// Verifies quorum queues, and adds those without a leader to the state. Returns whether all have one.
    pub(crate) async fn verify_leaders(&mut self, queues: BTreeSet<String>) -> Result<bool, VhostError> {
        let leaderless = self.turn.management.leaderless(&self.turn.vhost, queues).await?;
        if leaderless.is_empty() {
            return Ok(true);
        }
        Arc::make_mut(&mut self.state).observed.leaderless = leaderless;
        Ok(false)
    }

    /// The nodes that have a replica of a queue and are currently down.
    pub(crate) async fn members_down(&self, queue: &str) -> Result<Vec<String>, VhostError> {
        Ok(self.turn.management.members_down(&self.turn.vhost, queue).await?)
    }

    /// Writes a change list, after which the pipeline has the objects in `known`. Returns the expected state after the
    /// acknowledged writes.
    pub(crate) async fn declare(
        self,
        change_list: ChangeList,
        known: PipelineObjects,
    ) -> Result<Arc<VhostState>, VhostError> {
        self.write(change_list, Some(known)).await?.ok_or(VhostError::Stopped)
    }

    /// Writes a change list that only removes.
    pub(crate) async fn delete(self, change_list: ChangeList) -> Result<(), VhostError> {
        self.write(change_list, None).await.map(|_| ())
    }

    async fn write(self, mut change_list: ChangeList, known: Option<PipelineObjects>) -> WriteResult {
        let Self { state, turn } = self;
        change_list.unused_policies = change_list.find_unused_policies(&state.observed);
        drop(state);
        let (reply, answer) = oneshot::channel();
        turn.write(change_list, known, reply);
        answer.await.unwrap_or(Err(VhostError::Stopped))
    }
}

/// The result of a change list: the expected state, if it was asked for.
pub(super) type WriteResult = Result<Option<Arc<VhostState>>, VhostError>;

/// A change list that a reconciliation submits.
pub(super) struct WriteRequest {
    pub(super) uid: String,
    pub(super) change_list: ChangeList,
    /// The pipeline's objects after the write; `None` if the expected state is not needed.
    pub(super) known: Option<PipelineObjects>,
    pub(super) reply: oneshot::Sender<WriteResult>,
}

/// Queues that a reconciliation needs to be empty.
pub(super) struct ProofRequest {
    pub(super) uid: String,
    pub(super) queues: BTreeSet<String>,
    /// The `queues` that have never held a message.
    pub(super) unused: Vec<String>,
    pub(super) moves: Vec<Move>,
    pub(super) reply: oneshot::Sender<EmptinessProof>,
}

/// The result of a `ProofRequest`.
#[derive(Clone, Debug, Default)]
pub(crate) struct EmptinessProof {
    pub(crate) queues: Arc<Emptiness>,
    pub(crate) moves: MoveReport,
}

/// What a reconciliation does with its observation.
pub(super) enum ReaderAnswer {
    Prove(ProofRequest),
    ForgetProofs(Vec<String>),
    Write(WriteRequest),
    /// The reconciliation has dropped its observation without a write.
    Done,
}

/// A reconciliation's permit to write. It ends with a change list, or when it is dropped.
struct WritePermit {
    uid: String,
    management: Management,
    vhost: String,
    decisions: Option<mpsc::UnboundedSender<ReaderAnswer>>,
}

impl WritePermit {
    fn send(&self, decision: ReaderAnswer) {
        if let Some(decisions) = &self.decisions {
            // Fails if the worker has ended; the caller notices that when it awaits the reply.
            let _ = decisions.send(decision);
        }
    }

    fn write(
        mut self,
        change_list: ChangeList,
        known: Option<PipelineObjects>,
        reply: oneshot::Sender<WriteResult>,
    ) {
        let uid = std::mem::take(&mut self.uid);
        self.send(ReaderAnswer::Write(WriteRequest { uid, change_list, known, reply }));
        self.decisions = None;
    }
}

impl Drop for WritePermit {
    fn drop(&mut self) {
        self.send(ReaderAnswer::Done);
    }
}

impl ObserveRequest {
    /// Replies with the state and a write permit, whose decisions are sent to the worker.
    pub(super) fn answer(
        self,
        state: Arc<VhostState>,
        (management, vhost): (&Management, &str),
        decisions: mpsc::UnboundedSender<ReaderAnswer>,
    ) {
        let uid = self.reader.uid;
        let management = management.clone();
        let vhost = vhost.to_owned();
        let turn = WritePermit { uid, management, vhost, decisions: Some(decisions) };
        // If the reconciliation was cancelled, the send fails and drops the permit.
        let _ = self.reply.send(Ok(Observation { state, turn }));
    }

    pub(super) fn fail(self, error: VhostError) {
        let _ = self.reply.send(Err(error));
    }
}
