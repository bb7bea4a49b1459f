//! Checks a guess by the comparison that the operator would make.

use std::collections::{BTreeMap, BTreeSet};

use super::super::comparison::ComparisonInput;
use super::super::desired::{Desired, QueuePurpose};
use super::super::diff::{self, Diff};
use super::super::generations;
use super::super::mismatch::IMMUTABLE_NOTE;
use super::super::names::OWNER_EXCHANGE;
use super::super::ownership::Inventory;
use super::super::spec::{Identity, PipelineSpec};
use super::super::validate::{self, Pipeline, Unsupported};
use super::ImportInput;
use crate::change_list::{Blocked, BlockedBy, ChangeList, Step};

/// The remedy if a queue's arguments differ from those that a pipeline needs.
const REFUSED: &str = "the arguments of a queue can't be changed: stop the clients that publish or dead-letter to it, \
     delete it once it is empty, declare it with the wanted arguments and its bindings, and start them again. Or leave \
     it as it is";

/// What to do if a work queue can't be used unchanged.
pub(super) const NEW_WORK_QUEUE: &str = "let the application declare a new quorum queue without x-dead-letter arguments, create a \
     RetryPipeline for it with source.ownership External, and once that is Ready, bind the new queue before you \
     unbind the old one. Let publishers that name the old queue name the new one. Consume from both until the old one \
     and its retry queues are empty; while both queues are bound, each receives every new message";

/// What to do where no manifest describes the existing topology.
pub const BY_HAND: &str = "write a RetryPipeline by hand, or leave it as it is";

/// What to do if a policy conflicts.
const POLICY: &str =
    "change the pattern of that policy so that it does not match these queues, and import again";

/// A placeholder UID that no resource has.
const NEWCOMER: &str = "imported";

/// The effect on the broker of applying an imported pipeline with `adopt`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdoptionEffect {
    /// Only the additions of every pipeline: ownership markers, and the exchanges for replays and for reported
    /// failures.
    Nothing,
    /// These steps, as a change list shows them.
    Steps(Vec<String>),
}

impl AdoptionEffect {
    /// The number of changes that adoption needs.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Nothing => 0,
            Self::Steps(steps) => steps.len(),
        }
    }
}

/// A queue or exchange that only one pipeline can have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Object {
    Queue(String),
    Exchange(String),
}

/// The identity of a resource that is not created yet.
pub(super) fn newcomer(input: &ImportInput<'_>, name: String) -> Identity {
    Identity {
        cluster: input.cluster.to_owned(),
        namespace: input.namespace.to_owned(),
        name,
        uid: NEWCOMER.to_owned(),
        previous_owners: Vec::new(),
    }
}

/// Why a guess is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Refused {
    pub(super) why: String,
    /// The remedy.
    pub(super) instead: &'static str,
}

impl Refused {
    pub(super) fn new(why: impl Into<String>, instead: &'static str) -> Self {
        Self { why: why.into(), instead }
    }
}

/// The effect of applying a spec, or why it would be refused.
pub(super) fn verify(
    input: &ImportInput<'_>,
    owner: &Identity,
    spec: PipelineSpec,
    taken: &BTreeMap<Object, String>,
) -> Result<(Pipeline, AdoptionEffect), Refused> {
    // Applying it creates a resource of that name, with a UID of its own.
    let identity = Identity { uid: NEWCOMER.to_owned(), ..owner.clone() };
    let pipeline = validate::validate(identity, spec)
        .map_err(|problems| Refused::new(sentence(problems.iter()), BY_HAND))?;
    let unsupported = validate::check_broker(&pipeline, input.facts);
    if let Some(Unsupported::Version(text) | Unsupported::Plugin(text)) = unsupported.into_iter().next() {
        return Err(Refused::new(text, "change the broker as described, and import again"));
    }
    let Diff { desired, change_list, .. } = difference(input, &pipeline);
    let others = owned(&desired).find_map(|object| Some((taken.get(&object)?.clone(), object)));
    if let Some((who, Object::Queue(name) | Object::Exchange(name))) = others {
        return Err(Refused::new(
            format!("{name} also belongs to {who}, and only one RetryPipeline can have it"),
            NEW_WORK_QUEUE,
        ));
    }
    if !change_list.blocked.is_empty() {
        return Err(Refused::new(
            sentence(change_list.blocked.iter().map(short)),
            instead(&change_list.blocked),
        ));
    }
    let effect = effect(&change_list, &pipeline);
    Ok((pipeline, effect))
}

fn difference(input: &ImportInput<'_>, pipeline: &Pipeline) -> Diff {
    diff::diff(&ComparisonInput {
        pipeline,
        facts: input.facts,
        observed: input.observed,
        policies: input.policies,
        inventory: &Inventory::new(),
        adopt: true,
        proven_empty: &BTreeSet::new(),
        contested: &BTreeMap::new(),
        edited: true,
        consent: None,
        inventory_is_own: false,
        existing_pipelines: None,
        applied: None,
    })
}

fn effect(change_list: &ChangeList, pipeline: &Pipeline) -> AdoptionEffect {
    let replays = pipeline.names().replays();
    let failed = pipeline.names().failed();
    let is_for_clients = |exchange: &String| replays.as_ref() == Some(exchange) || *exchange == failed;
    let is_addition = |step: &Step| match step {
        Step::Mark(_) | Step::Unmark(_) => true,
        Step::CreateExchange { exchange, .. } => {
            exchange.name == OWNER_EXCHANGE || is_for_clients(&exchange.name)
        }
        Step::Bind(binding) => is_for_clients(&binding.source),
        _ => false,
    };
    let steps = change_list.steps.iter().map(|planned| &planned.step).filter(|step| !is_addition(step));
    let draining =
        change_list.draining.iter().map(|queue| format!("… queue    {queue} is deleted once it is empty"));
    let steps: Vec<String> = steps.map(ToString::to_string).chain(draining).collect();
    if steps.is_empty() { AdoptionEffect::Nothing } else { AdoptionEffect::Steps(steps) }
}

/// The objects that belong to this pipeline exclusively.
pub(super) fn objects(input: &ImportInput<'_>, pipeline: &Pipeline) -> Vec<Object> {
    owned(&generations::wanted(pipeline, input.facts, input.observed, &Inventory::new(), false)).collect()
}

fn owned(desired: &Desired) -> impl Iterator<Item = Object> {
    // Pipelines may share an External DLQ.
    let queues = desired.queues.iter().filter(|queue| queue.declared || queue.role == QueuePurpose::Source);
    let queues = queues.map(|queue| Object::Queue(queue.queue.name.clone()));
    let exchanges = desired.exchanges.iter().filter(|exchange| !exchange.shared);
    queues.chain(exchanges.map(|exchange| Object::Exchange(exchange.exchange.name.clone())))
}

/// The remedy for the most serious obstacle.
fn instead(blocked: &[Blocked]) -> &'static str {
    let is = |kinds: &[BlockedBy]| blocked.iter().any(|blocked| kinds.contains(&blocked.by));
    if is(&[BlockedBy::ArgumentMismatch]) {
        REFUSED
    } else if is(&[BlockedBy::PolicyShadowed, BlockedBy::PolicyConflict]) {
        POLICY
    } else {
        BY_HAND
    }
}

/// An obstacle without the general text that a change list adds to obstacles.
fn short(blocked: &Blocked) -> String {
    blocked.to_string().replace(IMMUTABLE_NOTE, "")
}

fn sentence(parts: impl Iterator<Item = impl ToString>) -> String {
    const SHOWN: usize = 3;
    let parts: Vec<String> = parts.map(|part| part.to_string()).collect();
    let more = parts.len().saturating_sub(SHOWN);
    let shown = parts.into_iter().take(SHOWN).collect::<Vec<_>>().join("; ");
    if more > 0 { format!("{shown}; and {more} more") } else { shown }
}
