//! The comparison of a pipeline whose work queue and DLQ are both External. Its only objects are the exchange for
//! replays, an optional parking lot and an optional queue of originals. The exchange has no ownership marker, which would
//! need a second exchange.

use super::super::auxiliary;
use super::super::desired::{self, Desired, Generations, QueuePurpose};
use super::super::mismatch::{describe_mismatches, exchange_mismatches};
use super::super::model::{Destination, ObjectKey};
use super::super::names::{OWNER_EXCHANGE, originals_queue};
use super::super::ownership::{
    Inventory, MarkerOwnership, ObjectRecord, RecordState, after_deletions, marker, marker_ownership,
    with_marked,
};
use super::super::spec::Identity;
use super::{ComparisonInput, Diff, DiffBuilder};
use crate::change_list::{Blocked, BlockedBy, ChangeList, Stage, StagedStep, Step};

const MISSING: &str = "does not exist: let its application declare it, or correct its name in the spec";
const NO_LEADER: &str = "has no leader: start its nodes, or delete the queue if it has never worked";

pub(super) fn compare(context: &ComparisonInput<'_>) -> Diff {
    let ComparisonInput { pipeline, facts, observed, inventory, contested, .. } = *context;
    let mut desired = desired::build(pipeline, facts, &Generations::default());
    let mut change_list = ChangeList::default();
    let mut recorded = Inventory::new();
    let missing = compare_parking_lot(context, &desired, &mut change_list, &mut recorded);
    for wanted in &desired.queues {
        let key = ObjectKey::Queue(wanted.queue.name.clone());
        if let Some(who) = contested.get(&key) {
            change_list.blocked.push(blocked(
                BlockedBy::Conflict,
                &key,
                format!("{who} claims it as well and is older"),
            ));
        } else if !wanted.declared && !observed.queues.contains_key(key.name()) {
            change_list.blocked.push(blocked(BlockedBy::Missing, &key, MISSING.to_owned()));
        }
    }
    compare_replay_exchange(context, &desired, &mut change_list, &mut recorded);
    let originals = compare_originals_queue(context);
    desired.queues.extend(originals.desired.queues);
    if change_list.blocked.is_empty() {
        change_list.steps.extend(originals.change_list.steps);
        change_list.blocked = originals.change_list.blocked;
        change_list.draining = originals.change_list.draining;
        recorded.extend(originals.inventory);
        let marks = |planned: &StagedStep| matches!(planned.step, Step::CreateQueue { .. } | Step::Mark(_));
        if change_list.steps.iter().any(marks) {
            super::declare_owner_exchange(context, &mut change_list);
        }
    } else {
        change_list.steps.clear();
        recorded.clone_from(inventory);
    }
    change_list.sort();
    Diff {
        desired,
        change_list,
        inventory: recorded,
        forgotten: Default::default(),
        missing: missing.into_iter().chain(originals.missing).collect(),
        keeps_applied: false,
        recreates: false,
        undeleted: Default::default(),
        blocking_policies: Default::default(),
    }
}

fn compare_replay_exchange(
    context: &ComparisonInput<'_>,
    desired: &Desired,
    change_list: &mut ChangeList,
    recorded: &mut Inventory,
) {
    let ComparisonInput { observed, inventory, .. } = *context;
    for wanted in &desired.exchanges {
        let key = ObjectKey::Exchange(wanted.exchange.name.clone());
        let found = observed.exchanges.get(key.name());
        let mismatches = found.map(|found| exchange_mismatches(&wanted.exchange, found)).unwrap_or_default();
        if !mismatches.is_empty() {
            change_list.blocked.push(blocked(
                BlockedBy::ArgumentMismatch,
                &key,
                describe_mismatches(&mismatches),
            ));
        }
        if found.is_none() {
            change_list
                .push(Stage::Tier, Step::CreateExchange { exchange: wanted.exchange.clone(), marker: None });
        }
        let is_created = inventory.get(&key).is_some_and(|record| record.state != RecordState::Adopted);
        let state = if is_created || found.is_none() { RecordState::Created } else { RecordState::Adopted };
        recorded.insert(key, ObjectRecord { state, generation: 1 });
    }
    for wanted in desired.bindings.iter().filter(|wanted| !observed.has_binding(&wanted.binding)) {
        change_list.push(Stage::Return, Step::Bind(wanted.binding.clone()));
    }
}

/// Compares only the queue of originals, by the same rules as in any other pipeline.
fn compare_originals_queue(context: &ComparisonInput<'_>) -> Diff {
    let ComparisonInput { facts, observed, .. } = *context;
    let pipeline = &super::takeover::with_previous_owners(context);
    let key = ObjectKey::Queue(originals_queue(&pipeline.spec.source.queue));
    let recorded = after_deletions(context.inventory, observed);
    let mut inventory = with_marked(&recorded, observed, &pipeline.identity);
    inventory.retain(|recorded, _| *recorded == key);

    let has_originals_queue = auxiliary::has_originals_queue(pipeline, observed, &inventory);
    let generations = Generations { has_originals_queue, ..Generations::default() };
    let mut queues = desired::build(pipeline, facts, &generations).queues;
    queues.retain(|wanted| wanted.role == QueuePurpose::Originals);
    let desired = Desired { queues, ..Desired::default() };

    // A predecessor's marker shows a takeover only on a queue that this pipeline has had.
    let inventory_is_own = context.inventory_is_own && recorded.contains_key(&key);
    let context =
        ComparisonInput { pipeline, inventory: &inventory, inventory_is_own, applied: None, ..*context };
    let mut differ = DiffBuilder::new(&context);
    differ.check_owner();
    if let Some(wanted) = desired.queues.first() {
        differ.check_leaders(&desired);
        differ.queue(&desired, wanted);
    }
    differ.remove_obsolete(&desired);
    differ.finish(desired)
}

/// Declares the parking lot, and returns it if it was lost. An unmarked queue of that name is used as it
/// is, and never deleted. A parking lot that was removed from the spec stays recorded, because it may have messages.
fn compare_parking_lot(
    context: &ComparisonInput<'_>,
    desired: &Desired,
    change_list: &mut ChangeList,
    recorded: &mut Inventory,
) -> Option<ObjectKey> {
    let ComparisonInput { observed, inventory, .. } = *context;
    let pipeline = super::takeover::with_previous_owners(context);
    let object = Destination::Queue(pipeline.names().parking_lot());
    let key = object.key();
    let state = inventory.get(&key).map(|record| record.state);
    let marker = marker(&pipeline.identity, object.clone());
    let exists = observed.queues.contains_key(key.name());
    if exists {
        match marker_ownership(observed, &object, &pipeline.identity) {
            MarkerOwnership::Unmarked if observed.leaderless.contains_key(key.name()) => {
                change_list.blocked.push(blocked(BlockedBy::Unavailable, &key, NO_LEADER.to_owned()));
            }
            MarkerOwnership::Unmarked if state == Some(RecordState::Intended) => {
                change_list.push(Stage::DeadLetter, Step::Mark(marker))
            }
            MarkerOwnership::Foreign { owners, .. } if pipeline.spec.dead_letter.parking_lot => {
                change_list.blocked.push(blocked(
                    BlockedBy::Conflict,
                    &key,
                    describe_conflict(owners.first()?),
                ));
            }
            MarkerOwnership::Inherited { stale, adopted: false, .. }
                if !pipeline.identity.previous_owners.is_empty() =>
            {
                change_list.push(Stage::DeadLetter, Step::Mark(marker));
                stale.into_iter().for_each(|marker| change_list.push(Stage::Unbind, Step::Unmark(marker)));
            }
            ownership if ownership.is_owned() => {}
            _ => return None,
        }
    } else {
        let wanted = desired.queues.iter().find(|wanted| wanted.declared)?;
        change_list.push(wanted.stage, Step::CreateQueue { queue: wanted.queue.clone(), marker });
    }
    super::declare_owner_exchange(context, change_list);
    recorded.insert(key.clone(), ObjectRecord { state: RecordState::Created, generation: 1 });
    (!exists && state == Some(RecordState::Created)).then_some(key)
}

fn describe_conflict(Identity { cluster, namespace, name, .. }: &Identity) -> String {
    format!(
        "belongs to the RetryPipeline {namespace}/{name}: delete that pipeline with deletionPolicy Retain, and take \
         over the queue with the annotation redrive.dev/take-over: \"{cluster}/{namespace}/{name}\""
    )
}

/// Refuses the edit if the pipeline has declared queues or routes: they would remain without an owner.
pub(super) fn refuse_edit(context: &ComparisonInput<'_>) -> Option<Blocked> {
    let ComparisonInput { pipeline, observed, inventory, .. } = *context;
    let key = inventory.keys().find(|key| match key {
        ObjectKey::Queue(name) => {
            observed.queues.contains_key(name)
                && *name != pipeline.names().parking_lot()
                && *name != originals_queue(&pipeline.spec.source.queue)
        }
        ObjectKey::Exchange(name) => {
            observed.exchanges.contains_key(name)
                && pipeline.names().replays().as_ref() != Some(name)
                && name != OWNER_EXCHANGE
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
