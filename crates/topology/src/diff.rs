//! Compares the desired topology with the vhost, and plans the writes that remove the differences.
//!
//! The comparison is stateless: it starts from the existing objects, including the unfinished work of a killed
//! operator, and plans the remaining steps. An object is changed or deleted only if an ownership marker shows that the
//! pipeline owns it.

mod bindings;
mod edits;
mod external;
mod leaderless;
mod objects;
mod policies;
mod refusals;
mod repairs;
mod summary;
mod takeover;

use std::collections::{BTreeMap, BTreeSet};

pub use objects::default_type_advice;
pub use summary::{at_most_once_queues, client_contract, has_paused_retries};

pub use super::comparison::ComparisonInput;
use super::desired::Desired;
use super::model::{Binding, Destination, ObjectKey};
use super::names::{OWNER_EXCHANGE, replaced_queue};
use super::ownership::{self, Inventory, ObjectRecord, PipelineMarkers, RecordState};
use super::recreation::{self, Recreation};
use super::validate::Pipeline;
use super::{auxiliary, generations, removal, temporary_queues, unmarked, upgrades};
use crate::change_list::{Blocked, BlockedBy, ChangeList, Stage, StagedStep, Step};

/// The result of a comparison.
#[derive(Clone, Debug)]
pub struct Diff {
    /// The desired topology, with the chosen generations.
    pub desired: Desired,
    /// The writes.
    pub change_list: ChangeList,
    /// The inventory once the change list is applied.
    pub inventory: Inventory,
    /// Objects to remove from the inventory without a write: they no longer exist, or have another owner now.
    pub forgotten: Vec<ObjectKey>,
    /// Recorded objects that are still needed and that another user has deleted. A chain that lost an exchange is
    /// rebuilt alongside the old one, so the steps alone don't distinguish such damage from an edit.
    pub missing: Vec<ObjectKey>,
    /// Whether the change list repairs the topology of the last applied spec while an edit waits.
    pub keeps_applied: bool,
    /// Whether queues are being recreated, so that the spec is not applied yet.
    pub recreates: bool,
    /// Queues that still exist although the inventory says that they are being deleted.
    undeleted: Vec<String>,
    /// The name of the foreign policy behind each obstacle that a single policy causes.
    blocking_policies: BTreeMap<Blocked, String>,
}

impl Diff {
    /// The name of the foreign policy that causes an obstacle.
    pub fn blocking_policy(&self, blocked: &Blocked) -> Option<&str> {
        self.blocking_policies.get(blocked).map(String::as_str)
    }

    /// Reduces the change list to the circuit breaker's steps that need no repair first. Returns false, and changes
    /// nothing, if there are none.
    pub fn keep_only_switch(&mut self, context: &ComparisonInput<'_>) -> bool {
        let ComparisonInput { pipeline, observed, inventory, .. } = *context;
        let exists = |object: &Destination| match object {
            Destination::Queue(name) => observed.queues.contains_key(name),
            Destination::Exchange(name) => observed.exchanges.contains_key(name),
        };
        let is_switch = |planned: &StagedStep| {
            matches!(&planned.step, Step::Bind(rule) | Step::Unbind(rule)
                if pipeline.is_switching(rule) && observed.exchanges.contains_key(&rule.source) && exists(&rule.destination))
        };
        let has_switch = self.change_list.steps.iter().any(is_switch);
        if has_switch {
            self.change_list.steps.retain(is_switch);
            self.inventory = inventory.clone();
        }
        has_switch
    }

    /// Reduces the change list to the declaration of the queue that a replay has requested. The next
    /// comparison finds all other differences.
    pub fn keep_only_requested_queue(&mut self, context: &ComparisonInput<'_>) {
        let key = context.pipeline.requested_queue.clone().map(ObjectKey::Queue);
        let declares_it = |planned: &StagedStep| {
            matches!(planned.step, Step::CreateQueue { .. }) && planned.step.object() == key
        };
        let steps = std::mem::take(&mut self.change_list.steps).into_iter().filter(declares_it).collect();
        self.change_list = ChangeList {
            steps,
            blocked: std::mem::take(&mut self.change_list.blocked),
            ..ChangeList::default()
        };
        self.inventory = context.inventory.clone();
        if let Some(key) = key.filter(|_| !self.change_list.steps.is_empty()) {
            self.inventory.insert(key, ObjectRecord { state: RecordState::Created, generation: 1 });
        }
        declare_owner_exchange(context, &mut self.change_list);
        self.change_list.sort();
    }

    /// The inventory to record before the first write: all objects that exist or will be declared. An existing object
    /// gets its final state immediately, because the marker that shows whether it was created or adopted may be lost at
    /// any time.
    #[must_use]
    pub fn intended(&self, before: &Inventory) -> Inventory {
        let declared: BTreeSet<ObjectKey> =
            self.change_list.steps.iter().filter_map(|planned| planned.step.object()).collect();
        let gets_first_marker = |object: &Destination| auxiliary::is_first_marker(object, before);
        let mut intended = before.clone();
        intended
            .retain(|key, record| record.state != RecordState::Deleting || !self.inventory.contains_key(key));
        for (key, record) in &self.inventory {
            let is_new = match key.destination() {
                Some(object) => declared.contains(key) || gets_first_marker(&object),
                None => declared.contains(key) || matches!(key, ObjectKey::Binding { .. }),
            };
            let state = match record.state {
                RecordState::Created if is_new => RecordState::Intended,
                state => state,
            };
            intended.entry(key.clone()).or_insert(ObjectRecord { state, ..*record });
        }
        for key in self.change_list.steps.iter().filter_map(|planned| planned.step.deleted()) {
            intended.entry(key).and_modify(|record| record.state = RecordState::Deleting);
        }
        if declared.contains(&unmarked::repair_key()) && !before.is_empty() {
            intended
                .insert(unmarked::repair_key(), ObjectRecord { state: RecordState::Intended, generation: 1 });
        }
        intended
    }
}

/// Compares a pipeline with its vhost. The change list restores lost ownership markers, and treats them as present.
#[must_use]
pub fn diff(context: &ComparisonInput<'_>) -> Diff {
    if context.pipeline.spec.dead_letter.is_external {
        return compare_external(context);
    }
    let undeleted = context.inventory.iter().filter_map(|(key, record)| match key {
        ObjectKey::Queue(name) if record.state == RecordState::Deleting => Some(name.clone()),
        _ => None,
    });
    let undeleted = undeleted.filter(|name| context.observed.queues.contains_key(name)).collect();
    let mut inventory = ownership::after_deletions(context.inventory, context.observed);
    let mut lost = unmarked::lost_markers(&inventory, context.observed, &context.pipeline.identity);
    lost.extend(unmarked::unwritten_markers(context.pipeline, context.facts, &inventory, context.observed));
    if inventory.contains_key(&unmarked::repair_key()) {
        inventory.to_mut().remove(&unmarked::repair_key());
    }
    let context = &ComparisonInput { inventory: &inventory, ..*context };
    let mut diff = if lost.is_empty() {
        compare(context)
    } else {
        let mut observed = context.observed.clone();
        observed.add_bindings(lost.iter().cloned());
        compare(&ComparisonInput { observed: &observed, ..*context })
    };
    diff.undeleted = undeleted;
    diff.finish_deletions(context);
    for marker in lost {
        diff.change_list.push(Stage::Owner, Step::Mark(marker));
    }
    if !(diff.keeps_applied && context.applied.is_some_and(|applied| applied.spec.dead_letter.is_external)) {
        declare_owner_exchange(context, &mut diff.change_list);
    }
    diff.change_list.sort();
    diff
}

/// While an edit to an External DLQ is refused, repairs the topology of the last applied spec.
fn compare_external(context: &ComparisonInput<'_>) -> Diff {
    let Some(refusal) = external::refuse_edit(context) else { return external::compare(context) };
    let mut kept = match context.applied {
        Some(pipeline) => {
            let context =
                ComparisonInput { pipeline, edited: false, consent: None, applied: None, ..*context };
            Diff { keeps_applied: true, ..diff(&context) }
        }
        None => Diff {
            change_list: ChangeList::default(),
            inventory: context.inventory.clone(),
            ..external::compare(context)
        },
    };
    kept.change_list.blocked.insert(0, refusal);
    kept
}

/// Every ownership marker needs this exchange, even in a change list that only repairs.
fn declare_owner_exchange(context: &ComparisonInput<'_>, change_list: &mut ChangeList) {
    let step = Step::CreateExchange { exchange: ownership::owner_exchange(), marker: None };
    let is_missing = !context.observed.exchanges.contains_key(OWNER_EXCHANGE);
    if is_missing
        && !change_list.steps.is_empty()
        && !change_list.steps.iter().any(|planned| planned.step == step)
    {
        change_list.push(Stage::Owner, step);
    }
}

fn compare(context: &ComparisonInput<'_>) -> Diff {
    if context.pipeline.spec.dead_letter.is_external {
        return external::compare(context);
    }
    let pipeline = &takeover::with_previous_owners(context);
    let context = &ComparisonInput { pipeline, ..*context };
    // A recreation that has begun is completed first.
    let edited = context.edited || recreation::is_under_way(context);
    let inventory = ownership::with_marked(context.inventory, context.observed, &context.pipeline.identity);
    let context = &ComparisonInput { edited, inventory: &inventory, ..*context };
    let (differ, desired) = differ(context);
    differ.finish(desired)
}

/// The desired topology, and all differences from it.
fn differ<'a>(context: &'a ComparisonInput<'a>) -> (DiffBuilder<'a>, Desired) {
    let ComparisonInput { pipeline, facts, observed, inventory, edited, .. } = *context;
    let mut desired = generations::wanted(pipeline, facts, observed, inventory, edited);
    upgrades::imitate_default_limit(context, &mut desired);
    upgrades::keep_mirroring(context, &mut desired);
    policies::raise_priority(context, &mut desired);
    let mut differ = DiffBuilder::new(context);
    differ.check_owner();
    differ.contested(&desired);
    differ.refuse_ownership();
    differ.refuse_lost_tiers(&desired);
    differ.check_policies(&desired);
    differ.check_leaders(&desired);
    differ.owner_exchange();
    for exchange in &desired.exchanges {
        differ.exchange(exchange);
    }
    for queue in &desired.queues {
        differ.queue(&desired, queue);
    }
    differ.bindings(&desired);
    if let Some(slots) = &desired.slots {
        differ.slots(slots);
    }
    differ.policies(&desired);
    differ.remove_obsolete(&desired);
    differ.bind_inflow();
    (differ, desired)
}

struct DiffBuilder<'a> {
    context: &'a ComparisonInput<'a>,
    markers: PipelineMarkers,
    change_list: ChangeList,
    inventory: Inventory,
    /// Objects that may be bound: they exist, or the change list declares them.
    usable: BTreeSet<Destination>,
    /// The pipeline's queues that differ from the specification.
    unequal: BTreeSet<String>,
    /// Objects that block the specification and were not in use before: no route may lead to them.
    blocking: BTreeSet<Destination>,
    blocking_policies: BTreeMap<Blocked, String>,
    is_external_source_missing: bool,
    /// Queues that block the spec because they have no leader.
    leaderless: BTreeSet<String>,
    /// The user's bindings that are missing, with their key.
    inflow: Vec<(ObjectKey, Binding)>,
    forgotten: Vec<ObjectKey>,
    /// Edited fields that can't be changed in place.
    refusals: refusals::RefusedEdits,
    /// The queues that the refused edits would recreate.
    going: BTreeSet<String>,
}

impl<'a> DiffBuilder<'a> {
    fn new(context: &'a ComparisonInput<'a>) -> Self {
        Self {
            context,
            markers: PipelineMarkers::new(&context.pipeline.identity),
            change_list: ChangeList::default(),
            inventory: context.inventory.clone(),
            usable: BTreeSet::new(),
            unequal: BTreeSet::new(),
            blocking: BTreeSet::new(),
            blocking_policies: BTreeMap::new(),
            is_external_source_missing: false,
            leaderless: BTreeSet::new(),
            inflow: Vec::new(),
            forgotten: Vec::new(),
            refusals: refusals::RefusedEdits::new(),
            going: BTreeSet::new(),
        }
    }

    fn remove_obsolete(&mut self, desired: &Desired) {
        let obsolete = removal::Obsolete { context: self.context, desired, unequal: &self.unequal };
        obsolete.change_list(&mut self.change_list, &mut self.inventory, &mut self.forgotten);
    }

    fn block(&mut self, by: BlockedBy, object: impl ToString, why: impl Into<String>) {
        self.change_list.blocked.push(Blocked { by, object: object.to_string(), why: why.into() });
    }

    /// Keeps routes away from a blocking object, unless the pipeline has been using it.
    fn avoid_if_new(&mut self, object: Destination) {
        // A queue is not recorded for a moment while it is recreated.
        let is_recreated =
            self.context.inventory.keys().any(|key| replaced_queue(key.name()) == Some(object.name()));
        if !is_recreated && self.known(&object.key()).is_none_or(|state| state == RecordState::Intended) {
            self.blocking.insert(object);
        }
    }

    fn record(&mut self, key: ObjectKey, state: RecordState, generation: u32) {
        self.inventory.insert(key, ObjectRecord { state, generation });
    }

    fn known(&self, key: &ObjectKey) -> Option<RecordState> {
        self.context.inventory.get(key).map(|record| record.state)
    }

    fn is_usable(&self, object: &Destination) -> bool {
        self.usable.contains(object)
    }

    fn missing(&self, desired: &Desired) -> Vec<ObjectKey> {
        let ComparisonInput { pipeline, observed, policies, .. } = self.context;
        let source = &pipeline.spec.source.queue;
        let is_there = |key: &ObjectKey| match key {
            ObjectKey::Queue(name) => observed.queues.contains_key(name),
            ObjectKey::Exchange(name) => observed.exchanges.contains_key(name),
            ObjectKey::Policy(name) => policies.named(name).is_some(),
            ObjectKey::Binding(binding) => observed.has_binding(&binding.to_queue(source)),
        };
        let recorded =
            self.context.inventory.iter().filter(|(_, record)| record.state != RecordState::Intended);
        let gone = recorded.filter(|(key, _)| !is_there(key)).map(|(key, _)| key.clone());
        let gone: Vec<ObjectKey> = gone.collect();
        if gone.is_empty() {
            return gone;
        }
        let wanted = removal::wanted_keys(desired);
        let in_use = |key: &ObjectKey| match key {
            ObjectKey::Exchange(name) => generations::is_in_use(pipeline, observed, name),
            _ => false,
        };
        gone.into_iter().filter(|key| wanted.contains(key) || in_use(key)).collect()
    }

    /// Handles an edit that can't be applied in place: recreates the queues if a user has approved that, and otherwise
    /// withholds the whole edit.
    fn refused_edit(&mut self) -> Option<Recreation<'a>> {
        // The other steps of a refused edit are dropped: the next edit plans its own.
        let needs = |blocked: &Blocked| matches!(blocked.by, BlockedBy::Missing | BlockedBy::PolicyConflict);
        self.change_list.blocked.retain(|blocked| !needs(blocked));
        let refused = std::mem::take(&mut self.refusals);
        let recreation = self.recreation();
        let obstacle = refusals::obstacle(&refused).or_else(|| recreation.obstacle());
        if let Some(obstacle) = obstacle {
            self.change_list.blocked.extend(refusals::describe(refused, &obstacle));
            return None;
        }
        let pending = refusals::pending(&refused, &self.context.pipeline.identity, &recreation.going);
        if self.context.consent == Some(pending.hash.as_str()) || recreation::is_under_way(self.context) {
            return Some(recreation);
        }
        self.change_list.blocked.extend(refusals::awaits(refused, &pending));
        self.change_list.pending = Some(pending);
        None
    }

    fn recreation(&self) -> Recreation<'a> {
        let tiers = self.own_queues().map(|(key, _)| key.name().to_owned());
        Recreation { context: self.context, going: self.going.clone(), tiers: tiers.collect() }
    }

    /// Whether a new spec must be withheld entirely because of a blocking object: a step would route messages to that
    /// object, or would replace a working route. Routes that were applied before are still repaired, since the work
    /// queue would drop its dead letters without them.
    fn waits_for_blocking_object(&self) -> bool {
        let leads_there =
            |planned: &StagedStep| planned.step.target().is_some_and(|to| self.blocking.contains(&to));
        self.context.edited
            && !self.blocking.is_empty()
            && (self.context.applied.is_some() || self.change_list.steps.iter().any(leads_there))
    }

    /// Withholds all writes if the edit is refused, or if another owner or a dangerous policy forbids the first write.
    fn finish(mut self, desired: Desired) -> Diff {
        let edit_refused = !self.refusals.is_empty();
        let recreation = if edit_refused { self.refused_edit() } else { None };
        let recreation = recreation.filter(|_| self.leaderless.is_empty() && self.check_temporary_queues());
        let conflict = self.change_list.blocked.iter().any(|blocked| blocked.by == BlockedBy::Conflict);
        let first_time = !self.context.inventory.values().any(|record| record.state != RecordState::Intended);
        let is_by_policy =
            |blocked: &Blocked| matches!(blocked.by, BlockedBy::PolicyShadowed | BlockedBy::PolicyConflict);
        let forbids_first_write =
            self.is_external_source_missing || self.change_list.blocked.iter().any(is_by_policy);
        // No messages are routed to a queue that does not respond after its declaration.
        let half_declared = !self.leaderless.is_empty()
            || self.change_list.blocked.iter().any(|blocked| blocked.by == BlockedBy::Unavailable);
        let recreation = recreation.filter(|_| !conflict);
        let recreates = recreation.is_some() || temporary_queues::is_any(self.context.inventory);
        if let Some(recreation) = recreation {
            let mut steps = repairs::of_dead_lettering(self.context, &self.change_list.steps);
            steps.extend(repairs::for_publishers(&self.change_list.steps, &steps));
            steps.extend(repairs::of_markers(self.context, &self.change_list.steps));
            self.withhold(steps);
            let blocked = std::mem::take(&mut self.change_list.blocked);
            let steps = std::mem::take(&mut self.change_list.steps);
            self.change_list = ChangeList { blocked, ..recreation.change_list(&mut self.inventory, steps) };
        } else if edit_refused
            || conflict
            || half_declared
            || self.waits_for_blocking_object()
            || (first_time && forbids_first_write)
        {
            if let Some(applied) = self.context.applied {
                return self.keep_applied(applied);
            }
            let mut repairs = repairs::among(&self.change_list.steps, self.context);
            repairs.extend(repairs::of_markers(self.context, &self.change_list.steps));
            self.withhold(if conflict { Vec::new() } else { repairs });
            self.delete_leaderless();
        } else {
            recreation::rejoin(self.context, &mut self.change_list);
        }
        self.change_list.sort();
        let missing = self.missing(&desired);
        let Self { change_list, inventory, forgotten, blocking_policies, .. } = self;
        Diff {
            desired,
            change_list,
            inventory,
            forgotten,
            missing,
            keeps_applied: false,
            recreates,
            undeleted: Vec::new(),
            blocking_policies,
        }
    }

    /// Replaces the change list by these repairs.
    fn withhold(&mut self, repairs: Vec<StagedStep>) {
        self.change_list.draining.clear();
        self.change_list.moves.clear();
        self.forgotten.clear();
        self.inventory = self.context.inventory.clone();
        for key in repairs.iter().filter_map(|planned| planned.step.object()) {
            self.inventory.entry(key).or_insert(ObjectRecord { state: RecordState::Created, generation: 1 });
        }
        self.change_list.steps = repairs;
    }

    /// Repairs the topology of the last applied spec, and reports why the edit waits.
    fn keep_applied(self, applied: &Pipeline) -> Diff {
        let context = ComparisonInput {
            pipeline: applied,
            edited: false,
            consent: None,
            applied: None,
            ..*self.context
        };
        let mut kept = compare(&context);
        kept.change_list.blocked.extend(self.change_list.blocked);
        kept.blocking_policies.extend(self.blocking_policies);
        kept.change_list.pending = self.change_list.pending;
        kept.change_list.sort();
        Diff { keeps_applied: true, ..kept }
    }
}
