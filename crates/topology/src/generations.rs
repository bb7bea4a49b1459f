//! Chooses the generation of each retry queue and of the chain, and the temporary queues.
//!
//! An object that can't be changed in place is created again under a new name, and the old one is deleted when it
//! is drained. The choice is recomputed each time from the existing objects, so that an operator that was killed at
//! any point continues where it stopped, and a reverted edit returns to the objects that still exist.

use std::collections::{BTreeMap, BTreeSet};

use super::comparison::ComparisonInput;
use super::desired::{self, Desired};
use super::mismatch::{exchange_mismatches, queue_mismatches};
use super::model::{Arg, Binding, Destination, ObjectKey};
use super::observed::{BrokerFacts, Observed, ObservedQueue};
use super::ownership::{Inventory, marker_ownership};
use super::spec::Mode;
use super::temporary_queues::{self};
use super::validate::{Pipeline, Tier};
use super::{auxiliary, names, upgrades, uses};
use crate::change_list::Stage;

/// The desired topology, with the generations that the inventory records.
#[must_use]
pub(crate) fn recorded(context: &ComparisonInput<'_>) -> Desired {
    let ComparisonInput { pipeline, facts, inventory, .. } = *context;
    let mut desired = wanted(pipeline, facts, &Observed::default(), inventory, false);
    upgrades::imitate_default_limit(context, &mut desired);
    desired
}

/// The desired topology, with generations chosen from the existing objects.
#[must_use]
pub fn wanted(
    pipeline: &Pipeline,
    facts: &BrokerFacts,
    observed: &Observed,
    inventory: &Inventory,
    edited: bool,
) -> Desired {
    let mut generations = desired::Generations {
        retired: retired(pipeline, observed, inventory),
        temporary_queues: temporary_queues::choose(pipeline, facts, observed, inventory, edited),
        has_originals_queue: auxiliary::has_originals_queue(pipeline, observed, inventory),
        ..desired::Generations::default()
    };
    // In mode Application the client knows the names, so they must not change.
    if pipeline.spec.mode == Mode::Broker {
        for tier in &pipeline.tiers {
            generations
                .tiers
                .insert(tier.number, tier_generation(pipeline, facts, tier, observed, inventory));
        }
    }
    if pipeline.has_routing() {
        with_chain(pipeline, facts, observed, inventory, &generations)
    } else {
        desired::build(pipeline, facts, &generations)
    }
}

/// The generation whose queues match the spec, preferring the one with the most existing queues.
fn tier_generation(
    pipeline: &Pipeline,
    facts: &BrokerFacts,
    tier: &Tier,
    observed: &Observed,
    inventory: &Inventory,
) -> u32 {
    let known = known_tier_queues(pipeline, tier, observed, inventory);
    let wanted = |generation| tier.shards.iter().map(move |shard| (tier.queue(generation, shard), shard.ttl));
    let fits = |generation: u32, queues: &BTreeSet<&str>| {
        let names: BTreeSet<String> = wanted(generation).map(|(name, _)| name).collect();
        queues.iter().all(|queue| names.contains(*queue))
            && wanted(generation).all(|(name, ttl)| {
                let found = observed.queues.get(&name);
                let queue = desired::retry_queue(pipeline, facts, tier, name, ttl);
                found.is_none_or(|found| queue_mismatches(&queue, found).is_empty())
            })
    };
    let existing =
        |generation| wanted(generation).filter(|(name, _)| observed.queues.contains_key(name)).count();
    known
        .iter()
        .filter(|(generation, queues)| fits(**generation, queues))
        .map(|(generation, _)| (existing(*generation), *generation))
        .max()
        .map_or_else(|| fresh(&known, |generation| existing(generation) > 0), |(_, generation)| generation)
}

/// The first generation that is not known and conflicts with no existing object. Names of deleted generations are
/// reused, so that they remain short.
fn fresh<T>(known: &BTreeMap<u32, T>, exists: impl Fn(u32) -> bool) -> u32 {
    // For the first generation, a conflicting object must be reported, not skipped.
    if known.is_empty() {
        return 1;
    }
    (1..=u32::MAX)
        .find(|generation| !known.contains_key(generation) && !exists(*generation))
        .unwrap_or(u32::MAX)
}

/// The tier's queues by generation: those in the inventory, and those that are
/// marked as the pipeline's if the inventory was lost.
fn known_tier_queues<'a>(
    pipeline: &Pipeline,
    tier: &Tier,
    observed: &'a Observed,
    inventory: &'a Inventory,
) -> BTreeMap<u32, BTreeSet<&'a str>> {
    let recorded = inventory.range(ObjectKey::Queue(tier.name.clone())..).map_while(|(key, _)| match key {
        ObjectKey::Queue(name) if name.starts_with(&tier.name) => Some(name.as_str()),
        _ => None,
    });
    let marked = observed
        .queues
        .range(tier.name.clone()..)
        .map(|(name, _)| name.as_str())
        .take_while(|name| name.starts_with(&tier.name))
        .filter(|name| uses::tier_generation_of(tier, name).is_some())
        .filter(|name| is_marked(pipeline, observed, inventory, &Destination::Queue((*name).to_owned())));
    let mut known: BTreeMap<u32, BTreeSet<&str>> = BTreeMap::new();
    for name in recorded.chain(marked) {
        if let Some(generation) = uses::tier_generation_of(tier, name) {
            known.entry(generation).or_default().insert(name);
        }
    }
    known
}

fn is_marked(pipeline: &Pipeline, observed: &Observed, inventory: &Inventory, object: &Destination) -> bool {
    let key = object.key();
    !inventory.contains_key(&key) && marker_ownership(observed, object, &pipeline.identity).is_owned()
}

/// The pipeline's exchanges with this prefix, known from the inventory or from markers.
fn known_exchanges<'a>(
    pipeline: &Pipeline,
    observed: &'a Observed,
    inventory: &'a Inventory,
    prefix: &str,
) -> BTreeSet<&'a str> {
    let recorded =
        inventory.range(ObjectKey::Exchange(prefix.to_owned())..).map_while(|(key, _)| match key {
            ObjectKey::Exchange(name) if name.starts_with(prefix) => Some(name.as_str()),
            _ => None,
        });
    let marked = observed
        .exchanges
        .range(prefix.to_owned()..)
        .map(|(name, _)| name.as_str())
        .take_while(|name| name.starts_with(prefix))
        .filter(|name| is_marked(pipeline, observed, inventory, &Destination::Exchange((*name).to_owned())));
    recorded.chain(marked).collect()
}

/// The desired topology, with a chain generation that can be updated in place. Prefers the generation in use, then the
/// one with the most existing exchanges.
fn with_chain(
    pipeline: &Pipeline,
    facts: &BrokerFacts,
    observed: &Observed,
    inventory: &Inventory,
    tiers: &desired::Generations,
) -> Desired {
    let names = pipeline.names();
    let mut known: BTreeMap<u32, usize> = BTreeMap::new();
    for exchange in known_exchanges(pipeline, observed, inventory, &format!("{}.", names.head())) {
        if let Some(generation) = names.chain_generation(exchange) {
            *known.entry(generation).or_default() += usize::from(observed.exchanges.contains_key(exchange));
        }
    }
    let in_use = |generation| is_bound_to_a_slot(pipeline, observed, generation);
    let build = |chain| desired::build(pipeline, facts, &desired::Generations { chain, ..tiers.clone() });
    let mut candidates: Vec<(bool, usize, u32)> =
        known.iter().map(|(generation, existing)| (in_use(*generation), *existing, *generation)).collect();
    candidates.sort_unstable();
    let fitting = candidates.iter().rev().find_map(|(in_use, _, generation)| {
        Some(build(*generation)).filter(|wanted| chain_fits(wanted, observed, *in_use))
    });
    let exists = |generation| observed.exchanges.contains_key(&names::generation(&names.dead(), generation));
    fitting.unwrap_or_else(|| build(fresh(&known, exists)))
}

fn is_bound_to_a_slot(pipeline: &Pipeline, observed: &Observed, generation: u32) -> bool {
    let names = pipeline.names();
    let entry = Destination::Exchange(names::generation(&names.dead(), generation));
    let slots = [names.head(), names.alternate()];
    observed.bindings_to(&entry).any(|binding| slots.contains(&binding.source))
}

/// Whether an exchange belongs to a chain that messages pass.
pub(crate) fn is_in_use(pipeline: &Pipeline, observed: &Observed, exchange: &str) -> bool {
    let generation = pipeline.names().chain_generation(exchange);
    generation.is_some_and(|generation| is_bound_to_a_slot(pipeline, observed, generation))
}

/// The stages in which a chain's exchanges and rules are written.
pub(crate) fn is_routing_stage(stage: Stage) -> bool {
    use Stage::{Category, Dead, First, Guard, Ladder, Rest};
    matches!(stage, Rest | Ladder | Guard | First | Category | Dead)
}

/// Whether rules can be added to and removed from the observed chain until it is the desired one, without any moment in
/// which a message has two routes or the wrong one.
///
/// A missing exchange can't be restored in an active chain: until its rules are back, it would pass matching messages
/// to its alternate exchange.
fn chain_fits(wanted: &Desired, observed: &Observed, in_use: bool) -> bool {
    let mut exchanges = wanted.exchanges.iter().filter(|exchange| is_routing_stage(exchange.stage));
    let exchanges_fit = exchanges.all(|exchange| match observed.exchanges.get(&exchange.exchange.name) {
        Some(found) => exchange_mismatches(&exchange.exchange, found).is_empty(),
        None => !in_use,
    });
    let mut rules = wanted.bindings.iter().filter(|rule| is_routing_stage(rule.stage));
    exchanges_fit && rules.all(|rule| rule_fits(&rule.binding, rule.stage, observed))
}

/// Whether a rule can be added in place. A rule with the same match and another destination can't be swapped
/// atomically. In a category's exchange, where all rules share a destination, even different matches may overlap.
fn rule_fits(rule: &Binding, stage: Stage, observed: &Observed) -> bool {
    let conflicts = |found: &Binding| {
        let may_match_both = found.arguments == rule.arguments || stage == Stage::Category;
        found.destination != rule.destination && may_match_both
    };
    observed.has_binding(rule) || !observed.bindings_from(&rule.source).any(conflicts)
}

/// Removed tiers that still need their return and `Q.dlx.guard` bindings: one of their queues exists, or the work queue
/// may hold a message that came from one.
fn retired(pipeline: &Pipeline, observed: &Observed, inventory: &Inventory) -> BTreeSet<u32> {
    let names = pipeline.names();
    let in_use = |number: u32| {
        pipeline.spec.mode == Mode::Broker && pipeline.tiers.iter().any(|tier| tier.number == number)
    };
    let source = observed.queues.get(&pipeline.spec.source.queue);
    let source_empty = source.is_none_or(|queue| queue.totals.proven_empty());
    let returns = names.returns(0);
    let prefix = returns.strip_suffix('0').unwrap_or(&returns);
    // A return exchange that was deleted before the pipeline was created again appears only in its queues' arguments.
    let recorded = inventory.keys().filter(|key| matches!(key, ObjectKey::Queue(_)));
    let targets = recorded.filter_map(|key| dead_letter_exchange(observed.queues.get(key.name())?));
    known_exchanges(pipeline, observed, inventory, prefix)
        .into_iter()
        .chain(targets)
        .filter_map(|exchange| Some((names.return_number(exchange)?, exchange)))
        .filter(|(number, _)| !in_use(*number))
        .filter(|(_, exchange)| !source_empty || is_dead_letter_target(observed, exchange))
        .map(|(number, _)| number)
        .collect()
}

/// Whether a queue dead-letters to this exchange by its arguments.
fn is_dead_letter_target(observed: &Observed, exchange: &str) -> bool {
    observed.queues.values().any(|queue| dead_letter_exchange(queue) == Some(exchange))
}

fn dead_letter_exchange(queue: &ObservedQueue) -> Option<&str> {
    match queue.arguments.get("x-dead-letter-exchange") {
        Some(Arg::Str(exchange)) => Some(exchange),
        _ => None,
    }
}
