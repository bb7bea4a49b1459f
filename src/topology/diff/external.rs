//! The comparison of a pipeline whose work queue and DLQ are both External. Its only object is the exchange for
//! replays. That has no ownership marker, which would need a second exchange.

use super::super::desired::{self, Generations};
use super::super::mismatch::{describe_mismatches, exchange_mismatches};
use super::super::model::ObjectKey;
use super::super::ownership::{Inventory, ObjectRecord, RecordState};
use super::super::plan::{Blocked, BlockedBy, Plan, Stage, Step};
use super::{ComparisonInput, Diff};

const MISSING: &str = "does not exist: let its application declare it, or correct its name in the spec";

pub(super) fn compare(context: &ComparisonInput<'_>) -> Diff {
    let ComparisonInput { pipeline, facts, observed, inventory, contested, .. } = *context;
    let desired = desired::build(pipeline, facts, &Generations::default());
    let mut plan = Plan::default();
    let mut recorded = Inventory::new();
    for key in desired.queues.iter().map(|wanted| ObjectKey::Queue(wanted.queue.name.clone())) {
        if let Some(who) = contested.get(&key) {
            plan.blocked.push(blocked(
                BlockedBy::Conflict,
                &key,
                format!("{who} claims it as well and is older"),
            ));
        } else if !observed.queues.contains_key(key.name()) {
            plan.blocked.push(blocked(BlockedBy::Missing, &key, MISSING.to_owned()));
        }
    }
    for wanted in &desired.exchanges {
        let key = ObjectKey::Exchange(wanted.exchange.name.clone());
        let found = observed.exchanges.get(key.name());
        let mismatches = found.map(|found| exchange_mismatches(&wanted.exchange, found)).unwrap_or_default();
        if !mismatches.is_empty() {
            plan.blocked.push(blocked(BlockedBy::ArgumentMismatch, &key, describe_mismatches(&mismatches)));
        }
        if found.is_none() {
            plan.push(Stage::Tier, Step::CreateExchange { exchange: wanted.exchange.clone(), marker: None });
        }
        let is_created = inventory.get(&key).is_some_and(|record| record.state != RecordState::Adopted);
        let state = if is_created || found.is_none() { RecordState::Created } else { RecordState::Adopted };
        recorded.insert(key, ObjectRecord { state, generation: 1 });
    }
    for wanted in desired.bindings.iter().filter(|wanted| !observed.has_binding(&wanted.binding)) {
        plan.push(Stage::Return, Step::Bind(wanted.binding.clone()));
    }
    if !plan.blocked.is_empty() {
        plan.steps.clear();
        recorded.clone_from(inventory);
    }
    plan.sort();
    Diff {
        desired,
        plan,
        inventory: recorded,
        forgotten: Default::default(),
        missing: Default::default(),
        keeps_applied: false,
        recreates: false,
        undeleted: Default::default(),
        blocking_policies: Default::default(),
    }
}

/// Refuses the edit if the pipeline has declared queues or routes: they would remain without an owner.
pub(super) fn refuse_edit(context: &ComparisonInput<'_>) -> Option<Blocked> {
    let ComparisonInput { pipeline, observed, inventory, .. } = *context;
    let key = inventory.keys().find(|key| match key {
        ObjectKey::Queue(name) => observed.queues.contains_key(name),
        ObjectKey::Exchange(name) => {
            observed.exchanges.contains_key(name) && pipeline.names().replays().as_ref() != Some(name)
        }
        ObjectKey::Policy(name) => observed.policy(name).is_some(),
        ObjectKey::Binding(_) => false,
    })?;
    let why = format!(
        "from Managed to External is not supported, because Redrive manages {key}: delete the pipeline with deletionPolicy \
         Retain and create it again, or revert the edit. Redrive applies no part of the edit"
    );
    Some(blocked(BlockedBy::NotSupportedYet, &"spec.deadLetter.ownership", why))
}

fn blocked(by: BlockedBy, object: &impl ToString, why: String) -> Blocked {
    Blocked { by, object: object.to_string(), why }
}
