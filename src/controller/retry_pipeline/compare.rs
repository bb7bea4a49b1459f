//! Compares a pipeline with its vhost: what to write, and what to report.

use std::collections::BTreeSet;

use kube::ResourceExt;
use redrive_resources::annotations::ALLOW_RECREATE;
use redrive_resources::{DriftAction, DriftPolicy, QueueProblem, QueueProblemKind};
use redrive_topology::change_list::{Blocked, BlockedBy, ChangeList, StagedStep, Step};
use redrive_topology::consumers::{BlindSpot, ConsumerVerdict};
use redrive_topology::desired::{Desired, QueuePurpose};
use redrive_topology::diff::{self, ComparisonInput, Diff, diff};
use redrive_topology::drift;
use redrive_topology::external::has_other_senders;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::observed::{Observed, Totals};
use redrive_topology::ownership::Inventory;
use redrive_topology::queue_troubles::{QueueTrouble, troubles};
use redrive_topology::read_safety::ReadVhost;
use redrive_topology::retired_queues::{self, RetiredQueue};
use redrive_topology::validate::{Unsupported, check_broker, check_manageable};
use redrive_topology::warnings::warnings;

use super::conditions::describe_error;
use super::drift::{blocked_drift, repairable_drift};
use super::prepared::PreparedPipeline;
use super::state::{DetectedDrift, PipelineState};
use crate::controller::claims::QueueClaims;
use crate::controller::vhost::{Observation, VhostError, VhostState};

/// The result of a comparison.
pub(super) struct Comparison {
    pub(super) diff: Diff,
    pub(super) state: PipelineState,
    /// Whether the change list is to be written.
    pub(super) writes: bool,
    /// Drift that can be repaired; other drift is in `state`.
    pub(super) drift: Vec<DetectedDrift>,
}

/// A change list, with the inventory before and after it is written.
pub(super) struct PendingWrite {
    pub(super) intended: Inventory,
    pub(super) change_list: ChangeList,
    pub(super) inventory: Inventory,
}

impl Comparison {
    /// Queues that could be deleted if they were proven empty.
    pub(super) fn unproven(&self) -> &[String] {
        if self.state.unsupported.is_empty() { &self.state.draining } else { &[] }
    }

    /// Whether nothing is left to write or to prove.
    pub(super) fn is_final(&self) -> bool {
        !self.writes && self.unproven().is_empty()
    }

    /// Keeps only the inventories and the change list, to save memory: a thousand pipelines may wait for their writes.
    pub(super) fn into_write(mut self, before: &Inventory) -> PendingWrite {
        let intended = self.diff.intended(before);
        self.diff.change_list.steps.shrink_to_fit();
        PendingWrite { intended, change_list: self.diff.change_list, inventory: self.diff.inventory }
    }

    /// Whether all queues that the change list relies on have a leader. If not, the observation lists the others.
    pub(super) async fn verify_leaders(&self, observation: &mut Observation) -> Result<bool, VhostError> {
        let VhostState { observed, activity, .. } = &*observation.state;
        let queues = self.diff.queues_to_verify(observed, &activity.seen.stuck);
        observation.verify_leaders(queues).await
    }

    fn deletes(&self, queue: &str) -> bool {
        let is_it = |planned: &StagedStep| matches!(&planned.step, Step::DeleteQueue(name) if name == queue);
        self.diff.change_list.steps.iter().any(is_it)
    }
}

/// Compares a pipeline with the state of its vhost.
pub(super) fn compare(
    pipeline: &PreparedPipeline,
    inventory: &Inventory,
    proven_empty: &BTreeSet<String>,
    state: &VhostState,
    claims: &QueueClaims,
) -> Comparison {
    let PreparedPipeline { object, settled, .. } = pipeline;
    let mut unsupported = check_broker(&pipeline.pipeline, &state.broker.facts);
    unsupported.extend(check_manageable(&pipeline.pipeline, state.broker.why_unmanageable.as_deref()));
    let contested = claims.contested(&pipeline.pipeline.identity.uid, inventory);
    let context = ComparisonInput {
        pipeline: &pipeline.pipeline,
        facts: &state.broker.facts,
        observed: &state.observed,
        policies: &state.policies,
        inventory,
        adopt: object.spec.adopt,
        proven_empty,
        contested: &contested,
        edited: !settled,
        consent: object.annotations().get(ALLOW_RECREATE).map(String::as_str),
        inventory_is_own: pipeline.inventory_is_own,
        existing_pipelines: state.existing_pipelines.as_ref(),
        applied: pipeline.applied.as_ref(),
    };
    let mut diff = diff(&context);
    if pipeline.pipeline.requested_queue.is_some() {
        diff.keep_only_requested_queue(&context);
        let writes = !diff.change_list.steps.is_empty();
        let state = PipelineState {
            complete: false,
            ..pipeline_state(pipeline, &diff, inventory, state, unsupported)
        };
        return Comparison { state, diff, writes, drift: Vec::new() };
    }
    let differences = match context.applied.filter(|_| diff.keeps_applied) {
        Some(applied) => {
            // Steps that undo an unfinished recreation are not repairs.
            drift::find_drift(
                &ComparisonInput { pipeline: applied, edited: diff.recreates, ..context },
                &diff,
            )
        }
        None => drift::find_drift(&context, &diff),
    };
    // A change of the spec is applied regardless of the drift policy.
    let report_only = (*settled || diff.keeps_applied)
        && object.spec.drift_policy() == DriftPolicy::Report
        && !differences.is_empty();
    let writes = unsupported.is_empty() && !report_only && !diff.change_list.steps.is_empty();
    let action = if writes { DriftAction::Repaired } else { DriftAction::Reported };
    let drift = repairable_drift(differences, action, &state.changes);
    let state = pipeline_state(pipeline, &diff, inventory, state, unsupported);
    // Drift that is only reported must not keep a circuit breaker open or closed.
    let writes = writes || (report_only && diff.keep_only_switch(&context));
    Comparison { state, diff, writes, drift }
}

/// Compares, verifies the leaders of the queues that the change list relies on, and proves queues empty if the change
/// list requires that.
pub(super) async fn compare_and_prove(
    pipeline: &PreparedPipeline,
    inventory: &Inventory,
    observation: &mut Observation,
    claims: &QueueClaims,
) -> Result<Comparison, VhostError> {
    let mut first = compare(pipeline, inventory, &BTreeSet::new(), &observation.state, claims);
    if !first.verify_leaders(observation).await? {
        first = compare(pipeline, inventory, &BTreeSet::new(), &observation.state, claims);
    }
    if first.unproven().is_empty() {
        return Ok(first);
    }
    let state = &observation.state;
    let queues = first.unproven().iter().cloned().collect();
    let proof = observation.prove_empty(queues, first.diff.change_list.moves).await;
    let mut empty = proof.queues.empty.clone();
    let mut comparison = compare(pipeline, inventory, &empty, state, claims);
    let work_queue = &pipeline.pipeline.spec.source.queue;
    let mut waits_for_nodes = None;
    if comparison.deletes(work_queue) {
        waits_for_nodes = why_not_yet(work_queue, observation).await;
    }
    if waits_for_nodes.is_some() {
        empty.remove(work_queue);
        comparison = compare(pipeline, inventory, &empty, state, claims);
    }
    let moves = &comparison.diff.change_list.moves;
    comparison.state.blocked.extend(proof.moves.obstacles(moves));
    let unasked = proof.queues.unasked.as_ref().map(|error| describe_error(&pipeline.object, error));
    comparison.state.interruption = waits_for_nodes.or(unasked).or_else(|| proof.moves.interruption(moves));
    Ok(comparison)
}

/// Why the work queue can't be deleted yet. Deleting a quorum queue that has a member down takes seconds. Its consumers
/// subscribe again immediately, and the broker registers them but then neither serves nor cancels them (4.3.6).
async fn why_not_yet(work_queue: &str, observation: &Observation) -> Option<String> {
    match observation.members_down(work_queue).await {
        Ok(down) if down.is_empty() => None,
        Ok(down) => Some(format!("{work_queue} is recreated when {} is up again", down.join(" and "))),
        Err(error) => Some(error.to_string()),
    }
}

/// A new pipeline inherits the queues that a deleted one of its name has retained, so its first spec can be an edit.
fn explain_first_refusal(pipeline: &PreparedPipeline, mut blocked: Vec<Blocked>) -> Vec<Blocked> {
    let is_new = pipeline.object.metadata.generation == Some(1) && !pipeline.settled;
    if let Some(refusal) = blocked.iter_mut().find(|blocked| is_new && blocked.by.refuses_edit()) {
        refusal.why.push_str(
            ". This new pipeline counts as an edit, because the queues of an earlier pipeline with its name still \
             exist. To replace them, revert the edit and set spec.deletionPolicy to DeleteIfEmpty. When the \
             pipeline is Ready, delete it, and apply your spec again",
        );
    }
    blocked
}

fn pipeline_state(
    pipeline: &PreparedPipeline,
    diff: &Diff,
    inventory: &Inventory,
    vhost: &VhostState,
    unsupported: Vec<Unsupported>,
) -> PipelineState {
    let seen = &vhost.activity.seen;
    let settled = diff.change_list.steps.is_empty() && unsupported.is_empty();
    let troubles = troubles(&diff.desired, &diff.change_list.draining, seen, &vhost.observed.outages);
    let drift = blocked_drift(diff, pipeline.settled, &troubles, &vhost.changes);
    let queue_problems = troubles.iter().filter_map(to_queue_problem).collect();
    let troubles = troubles.into_iter().map(|QueueTrouble { blocked, .. }| blocked);
    let blocked = explain_first_refusal(pipeline, diff.change_list.blocked.clone()).into_iter();
    let is_external = pipeline.pipeline.spec.dead_letter.is_external;
    let retired_queues = retired_queues::list(diff, &vhost.observed);
    PipelineState {
        is_external,
        shares_dlq: is_external && has_other_senders(&pipeline.pipeline, &vhost.observed, &vhost.policies),
        has_paused_retries: diff::has_paused_retries(&pipeline.pipeline, &diff.desired, &vhost.observed),
        broker_id: vhost.broker.id.clone(),
        broker_address_hash: None,
        cluster_uid: None,
        // With nothing to write, the comparison's inventory matches the vhost.
        inventory: if settled { diff.inventory.clone() } else { inventory.clone() },
        complete: settled && !diff.recreates,
        has_markers: settled
            && diff.change_list.blocked.iter().all(|blocked| blocked.by != BlockedBy::Conflict),
        blocked: blocked.chain(troubles).collect(),
        queue_problems,
        unsupported,
        draining: diff.change_list.draining.clone(),
        moves: diff.change_list.moves.clone(),
        interruption: None,
        recreates: diff.recreates,
        keeps_applied: diff.keeps_applied,
        pending: diff.change_list.pending.clone(),
        drift,
        depths: depths(&diff.desired, &retired_queues, &vhost.observed),
        retired_queues,
        contract: diff::client_contract(&pipeline.pipeline, &diff.desired, &vhost.observed),
        detection: None,
        stretched_interval: None,
        unlisted: Vec::new(),
        consumers: match vhost.broker.has_statistics {
            true => seen.verdicts.get(&pipeline.pipeline.spec.source.queue).copied(),
            false => Some(ConsumerVerdict::Unknown(BlindSpot::NoStatistics)),
        },
        warnings: [
            warnings(
                &pipeline.pipeline,
                &diff.desired,
                &vhost.broker.facts,
                &vhost.observed,
                &vhost.policies,
            ),
            unreadable_queues(pipeline, &diff.desired, vhost),
        ]
        .concat(),
        at_most_once: diff::at_most_once_queues(&diff.desired, &vhost.observed)
            .into_iter()
            .map(str::to_owned)
            .collect(),
    }
}

fn to_queue_problem(trouble: &QueueTrouble) -> Option<QueueProblem> {
    let problem = match trouble.blocked.by {
        BlockedBy::Stuck => QueueProblemKind::Stuck,
        BlockedBy::Unavailable => QueueProblemKind::Unavailable,
        _ => return None,
    };
    Some(QueueProblem { queue: trouble.queue.clone(), problem })
}

fn unreadable_queues(pipeline: &PreparedPipeline, desired: &Desired, vhost: &VhostState) -> Vec<Finding> {
    let spec = &pipeline.object.spec;
    let vhost = ReadVhost {
        name: spec.vhost(),
        broker: &vhost.broker.facts,
        observed: &vhost.observed,
        policies: &vhost.policies,
    };
    let queues = desired.queues.iter().filter(|wanted| {
        matches!(
            wanted.role,
            QueuePurpose::DeadLetter | QueuePurpose::Quarantine(_) | QueuePurpose::ParkingLot
        )
    });
    let texts =
        queues.filter_map(|wanted| vhost.warning(&wanted.queue.name, spec.reader_options().allows_unknown));
    texts.map(|text| Finding::warning(FindingCode::DeadLettersUnreadable, text)).collect()
}

fn depths(
    desired: &Desired,
    retired: &[RetiredQueue],
    observed: &Observed,
) -> Vec<(QueuePurpose, String, Totals)> {
    let wanted = desired.queues.iter().map(|wanted| (&wanted.role, &wanted.queue.name));
    let queues = wanted.chain(retired.iter().map(|queue| (&queue.role, &queue.name)));
    queues
        .filter_map(|(role, name)| Some((role.clone(), name.clone(), observed.queues.get(name)?.totals)))
        .collect()
}
