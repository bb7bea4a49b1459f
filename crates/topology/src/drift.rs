//! Drift: changes that other users have made on the broker, with one finding for each cause.
//!
//! A missing object is always drift. Any other difference is drift only after the spec was applied; before that it is
//! part of the edit. A consequence, such as the lost bindings of a redeclared queue, is not reported separately.

use std::collections::BTreeSet;

use super::comparison::ComparisonInput;
use super::desired::{self, Desired};
use super::diff::Diff;
use super::effective::{Subject, exact_name};
use super::mismatch::{describe_mismatches, exchange_mismatches, mismatches_in_role};
use super::model::{Binding, Destination, ObjectKey, Policy};
use super::names::{self, OWNER_EXCHANGE};
use super::observed::Observed;
use super::ownership::{RecordState, marker_ownership};
use super::spec::SourceOwnership;
use super::validate::Pipeline;
use super::{auxiliary, generations, uses};
use crate::change_list::{Stage, StagedStep, Step};

/// If more markers than this are missing, the owner exchange was probably deleted, and one finding covers them all.
const FEW_MARKERS: usize = 3;

/// One difference that another user or client has made.
#[derive(Debug)]
pub struct ObjectDrift {
    /// The object, such as `queue orders.dlq`.
    pub object: String,
    /// What is wrong with it.
    pub what: String,
    /// Whether the object is missing. A changed or overridden policy counts as missing.
    pub is_missing: bool,
}

impl ObjectDrift {
    fn changed(object: impl ToString, what: impl Into<String>) -> Self {
        Self { object: object.to_string(), what: what.into(), is_missing: false }
    }

    fn missing(object: impl ToString, what: &str) -> Self {
        Self { object: object.to_string(), what: what.to_owned(), is_missing: true }
    }
}

/// The drift that a comparison shows. Obstacles to its repair are in the change list, as blocked.
pub fn find_drift(context: &ComparisonInput<'_>, comparison: &Diff) -> Vec<ObjectDrift> {
    let mut found: Vec<ObjectDrift> = comparison.missing.iter().filter_map(missing).collect();
    if context.edited {
        return found;
    }
    let causes = Causes::new(context, comparison);
    found.extend(causes.replaced());
    found.extend(causes.markers());
    found.extend(causes.steps().filter(|planned| causes.is_cause(planned)).filter_map(|planned| {
        let known = |policy: &str| context.inventory.contains_key(&ObjectKey::Policy(policy.to_owned()));
        causes.lost_messages(&planned.step).or_else(|| undone(&planned.step, known))
    }));
    if found.is_empty() && causes.switches {
        // No object is missing, but rules were changed so that a new chain must replace this one.
        found.extend(causes.rules());
    }
    found
}

fn missing(key: &ObjectKey) -> Option<ObjectDrift> {
    match key {
        ObjectKey::Queue(_) => Some(ObjectDrift::missing(key, "is missing; its messages are lost")),
        ObjectKey::Exchange(_) => Some(ObjectDrift::missing(key, "is missing")),
        // These are derived from the steps.
        ObjectKey::Policy(_) | ObjectKey::Binding { .. } => None,
    }
}

/// The difference that a step repairs; declarations are reported with the missing objects, markers separately.
fn undone(step: &Step, is_known: impl Fn(&str) -> bool) -> Option<ObjectDrift> {
    match step {
        // The owner exchange belongs to no pipeline, and is in no inventory.
        Step::CreateExchange { exchange, marker: None } => {
            Some(ObjectDrift::missing(format!("exchange {}", exchange.name), "is missing"))
        }
        Step::Bind(binding) => Some(ObjectDrift::missing(format!("binding {binding}"), "is missing")),
        Step::Unbind(binding) => Some(ObjectDrift::changed(
            format!("binding {binding}"),
            "is not part of the pipeline and changes message routing",
        )),
        Step::SetPolicy(policy) => {
            let what = if is_known(&policy.name) { "is missing or was changed" } else { "is missing" };
            Some(ObjectDrift::missing(format!("policy {}", policy.name), what))
        }
        Step::CreateQueue { .. }
        | Step::CreateExchange { .. }
        | Step::Mark(_)
        | Step::Unmark(_)
        | Step::ClearPolicy(_)
        | Step::DeleteQueue(_)
        | Step::DeleteExchange(_) => None,
    }
}

/// Separates the causes in a comparison from their consequences.
struct Causes<'a> {
    context: &'a ComparisonInput<'a>,
    comparison: &'a Diff,
    /// The objects that the change list declares.
    declared: BTreeSet<Destination>,
    /// Objects that another user has deleted and declared again, without their bindings.
    bare: BTreeSet<Destination>,
    /// Old generations are being drained or deleted.
    migrates: bool,
    /// A new chain is being built to replace a damaged one.
    switches: bool,
}

impl<'a> Causes<'a> {
    fn new(context: &'a ComparisonInput<'a>, comparison: &'a Diff) -> Self {
        let steps = || comparison.change_list.steps.iter();
        let removes =
            |planned: &StagedStep| matches!(planned.step, Step::DeleteQueue(_) | Step::DeleteExchange(_));
        let marked = without_markers(context, comparison).cloned();
        // An External work queue has no marker.
        let candidates = marked.chain(external_source(context, comparison));
        Self {
            context,
            comparison,
            declared: steps().filter_map(|planned| declared(&planned.step)).collect(),
            bare: candidates
                .filter(|object| is_bare(object, &comparison.desired, context.observed))
                .collect(),
            // An old generation's bindings are removed once it is drained.
            migrates: !comparison.change_list.draining.is_empty() || steps().any(removes),
            switches: steps().any(rebuilds_routing),
        }
    }

    fn steps(&self) -> impl Iterator<Item = &'a StagedStep> {
        self.comparison.change_list.steps.iter()
    }

    /// Whether a step repairs a cause, rather than a consequence of another difference.
    fn is_cause(&self, planned: &StagedStep) -> bool {
        match &planned.step {
            step if replaces_released_rule(step, self.context.pipeline, self.context.observed) => false,
            Step::Bind(rule) | Step::Unbind(rule) if self.context.pipeline.is_switching(rule) => false,
            Step::Bind(binding) => {
                let source = Destination::Exchange(binding.source.clone());
                let follows = [&binding.destination, &source]
                    .into_iter()
                    .any(|end| self.declared.contains(end) || self.bare.contains(end));
                !(follows || (self.switches && planned.stage == Stage::Activate))
            }
            Step::Unbind(binding) => {
                let goes = self.migrates || (self.switches && planned.stage < Stage::Source);
                !(goes && self.may_be_ours(binding))
            }
            Step::SetPolicy(policy) => !self.only_adapts(policy),
            Step::CreateExchange { exchange, .. } if exchange.name == OWNER_EXCHANGE => {
                has_marked_queues(self.context)
            }
            _ => true,
        }
    }

    /// The finding for a missing or overridden policy without which rejected messages are lost.
    fn lost_messages(&self, step: &Step) -> Option<ObjectDrift> {
        let Step::SetPolicy(policy) = step else { return None };
        let way = policy.definition.get("dead-letter-exchange")?;
        let applies = self.context.policies.named(&policy.name).is_some_and(|found| {
            found.definition.get("dead-letter-exchange") == Some(way) && found.priority >= policy.priority
        });
        let what = "is missing, changed or overridden; until it applies, rejected messages are lost";
        (!applies).then(|| ObjectDrift::missing(format!("policy {}", policy.name), what))
    }

    /// Whether Redrive's policy still applies as written, so that the step only copies keys from another policy.
    fn only_adapts(&self, policy: &Policy) -> bool {
        let ComparisonInput { policies, .. } = self.context;
        let (Some(found), Some(queue)) = (policies.named(&policy.name), exact_name(&policy.pattern)) else {
            return false;
        };
        let before = generations::recorded(self.context);
        let is_shared = |wanted: &&desired::DesiredQueue| wanted.queue.name == queue && wanted.is_shared();
        let Some(wanted) = before.queues.iter().find(is_shared) else { return false };
        let first = policies.user(&queue, Subject::Queue(wanted.queue.kind)).into_iter().next();
        let written = before.policy_of(&queue).map(|written| &written.definition);
        let is_whole = written.is_some_and(|written| {
            written.iter().all(|(key, value)| found.definition.get(key) == Some(value))
        });
        first == Some(found) && is_whole
    }

    /// Whether Redrive may have created a binding that is not wanted any more.
    fn may_be_ours(&self, binding: &Binding) -> bool {
        let pipeline = self.context.pipeline;
        let key = binding.destination.key();
        let to_source = binding.destination == Destination::Queue(pipeline.spec.source.queue.clone());
        let closes_loop = to_source && !pipeline.names().is_return(&binding.source);
        let leads_out = !to_source && !self.context.inventory.contains_key(&key);
        uses::is_internal(pipeline, &binding.source) && !closes_loop && !leads_out
    }

    /// The findings for missing ownership markers.
    fn markers(&self) -> Vec<ObjectDrift> {
        let lost = without_markers(self.context, self.comparison);
        let (bare, unmarked): (Vec<_>, Vec<_>) = lost.partition(|object| self.bare.contains(object));
        let source =
            external_source(self.context, self.comparison).filter(|source| self.bare.contains(source));
        let mut found: Vec<ObjectDrift> = bare.into_iter().chain(&source).map(declared_again).collect();
        if self.declared.contains(&Destination::Exchange(OWNER_EXCHANGE.to_owned())) {
            // The owner exchange is already reported as missing.
            return found;
        }
        if unmarked.len() > FEW_MARKERS {
            let what = format!("has lost the ownership markers of {} objects", unmarked.len());
            found.push(ObjectDrift::changed(format!("exchange {OWNER_EXCHANGE}"), what));
        } else {
            found.extend(unmarked.into_iter().map(without_marker));
        }
        found
    }

    /// Objects of this pipeline that others have replaced. A new generation is used instead.
    fn replaced(&self) -> Vec<ObjectDrift> {
        let observed = self.context.observed;
        let is_there = |key: &&ObjectKey| match key {
            ObjectKey::Queue(name) => observed.queues.contains_key(name),
            ObjectKey::Exchange(name) => observed.exchanges.contains_key(name),
            ObjectKey::Policy(_) | ObjectKey::Binding { .. } => false,
        };
        let taken: Vec<&ObjectKey> = self.comparison.forgotten.iter().filter(is_there).collect();
        if taken.is_empty() {
            return Vec::new();
        }
        let before = generations::recorded(self.context);
        let us = &self.context.pipeline.identity;
        let is_foreign = |object: &Destination| !marker_ownership(observed, object, us).is_owned();
        taken.into_iter().filter_map(|key| replacement(key, &before, observed, is_foreign)).collect()
    }

    /// The findings for changed rules of the recorded chain.
    fn rules(&self) -> Vec<ObjectDrift> {
        let observed = self.context.observed;
        let before = generations::recorded(self.context);
        let wanted: BTreeSet<&Binding> = before.bindings.iter().map(|rule| &rule.binding).collect();
        let of_chain = |exchange: &&desired::DesiredExchange| generations::is_routing_stage(exchange.stage);
        let chain: Vec<&str> = before
            .exchanges
            .iter()
            .filter(of_chain)
            .map(|exchange| exchange.exchange.name.as_str())
            .collect();
        let extra = chain.iter().flat_map(|name| observed.bindings_from(name));
        let extra = extra.filter(|rule| !wanted.contains(rule)).map(|rule| Step::Unbind(rule.clone()));
        let lost = wanted.iter().filter(|rule| chain.contains(&rule.source.as_str()));
        let lost = lost.filter(|rule| !observed.has_binding(rule)).map(|rule| Step::Bind((*rule).clone()));
        extra.chain(lost).filter_map(|step| undone(&step, |_| true)).collect()
    }
}

/// The objects that have lost their ownership marker.
fn without_markers<'a>(
    context: &'a ComparisonInput<'a>,
    comparison: &'a Diff,
) -> impl Iterator<Item = &'a Destination> {
    let marked = comparison.change_list.steps.iter().filter_map(|planned| match &planned.step {
        Step::Mark(marker) => Some(&marker.destination),
        _ => None,
    });
    marked.filter(|object| !auxiliary::is_first_marker(object, context.inventory))
}

/// Whether the inventory lists a queue that has had an ownership marker. With an External DLQ, it may list none.
fn has_marked_queues(context: &ComparisonInput<'_>) -> bool {
    let mut recorded = context.inventory.iter();
    recorded.any(|(key, record)| matches!(key, ObjectKey::Queue(_)) && record.state != RecordState::Intended)
}

/// Whether a step replaces the rule by which released versions route replayed messages. That is an upgrade.
fn replaces_released_rule(step: &Step, pipeline: &Pipeline, observed: &Observed) -> bool {
    let (Step::Bind(rule) | Step::Unbind(rule)) = step else { return false };
    let released = Binding { arguments: desired::replayed_match(None), ..rule.clone() };
    let is_current = rule.arguments == desired::replayed_match(Some(&pipeline.spec.source.queue));
    (is_current || *rule == released)
        && rule.destination == Destination::Queue(pipeline.dlq.clone())
        && names::generation_of(&pipeline.names().dead(), &rule.source).is_some()
        && observed.has_binding(&released)
}

/// The External work queue, if the change list restores one of its bindings.
fn external_source(context: &ComparisonInput<'_>, comparison: &Diff) -> Option<Destination> {
    let source = &context.pipeline.spec.source;
    let object = Destination::Queue(source.queue.clone());
    let replays = context.pipeline.names().replays();
    let is_bound = comparison.change_list.steps.iter().any(|planned| match &planned.step {
        // A pipeline from an earlier version of Redrive has no exchange for replays yet.
        Step::Bind(binding) => binding.destination == object && replays.as_ref() != Some(&binding.source),
        _ => false,
    });
    (source.ownership == SourceOwnership::External && is_bound).then_some(object)
}

/// Whether a step is part of building a chain to replace the damaged one.
fn rebuilds_routing(planned: &StagedStep) -> bool {
    let in_chain = planned.stage < Stage::Slot && planned.stage > Stage::Tier;
    in_chain && matches!(planned.step, Step::CreateExchange { .. })
}

fn declared(step: &Step) -> Option<Destination> {
    match step {
        Step::CreateQueue { queue, .. } => Some(Destination::Queue(queue.name.clone())),
        Step::CreateExchange { exchange, .. } => Some(Destination::Exchange(exchange.name.clone())),
        _ => None,
    }
}

/// Whether an object should have bindings and has none. Deleting an object also deletes its bindings.
fn is_bare(object: &Destination, desired: &Desired, observed: &Observed) -> bool {
    let touches = |binding: &Binding| {
        binding.destination == *object || *object == Destination::Exchange(binding.source.clone())
    };
    let is_slot = |slots: &desired::Slots| {
        let both = [&slots.head, &slots.alternate];
        let name = object.name();
        // Normally only one of the two slots is bound.
        let is_lost = both.iter().all(|slot| observed.bindings_from(slot).next().is_none());
        matches!(object, Destination::Exchange(_)) && is_lost && both.iter().any(|slot| *slot == name)
    };
    let wanted = desired.bindings.iter().any(|wanted| touches(&wanted.binding))
        || desired.slots.as_ref().is_some_and(is_slot);
    let leads_on = match object {
        Destination::Exchange(name) => observed.bindings_from(name).next().is_some(),
        Destination::Queue(_) => false,
    };
    wanted && !leads_on && observed.bindings_to(object).next().is_none()
}

fn declared_again(object: &Destination) -> ObjectDrift {
    let what = match object {
        Destination::Queue(_) => "was deleted and declared again by another user; its messages are lost",
        Destination::Exchange(_) => "was deleted and declared again by another user, without its bindings",
    };
    ObjectDrift::changed(object, what)
}

fn without_marker(object: &Destination) -> ObjectDrift {
    let what = match object {
        Destination::Queue(_) => {
            "has lost its ownership marker; if it was deleted and declared again, its messages are lost"
        }
        Destination::Exchange(_) => "has lost its ownership marker",
    };
    ObjectDrift::changed(object, what)
}

/// The finding for an object of this pipeline that others have replaced.
fn replacement(
    key: &ObjectKey,
    before: &Desired,
    observed: &Observed,
    is_foreign: impl Fn(&Destination) -> bool,
) -> Option<ObjectDrift> {
    let (object, mismatches, lost) = match key {
        ObjectKey::Queue(name) => {
            let wanted = before.queues.iter().find(|queue| queue.queue.name == *name)?;
            let mismatches = mismatches_in_role(wanted, observed.queues.get(name)?);
            (Destination::Queue(name.clone()), mismatches, "; its messages are lost")
        }
        ObjectKey::Exchange(name) => {
            let wanted = before.exchanges.iter().find(|exchange| exchange.exchange.name == *name)?;
            let mismatches = exchange_mismatches(&wanted.exchange, observed.exchanges.get(name)?);
            (Destination::Exchange(name.clone()), mismatches, "")
        }
        ObjectKey::Policy(_) | ObjectKey::Binding { .. } => return None,
    };
    if mismatches.is_empty() || !is_foreign(&object) {
        return None;
    }
    let how = describe_mismatches(&mismatches);
    Some(ObjectDrift::changed(
        object,
        format!("was replaced by another user{lost}: {how}; Redrive uses a new generation instead"),
    ))
}
