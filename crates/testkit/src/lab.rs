//! An in-memory pipeline, vhost and inventory, reconciled in rounds like the controller's: compare, record, write,
//! compare again.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::change_list::{ChangeList, StagedStep, Step};
use redrive_topology::diff::{ComparisonInput, Diff, diff};
use redrive_topology::drift::find_drift;
use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::{ObjectKey, QueueType};
use redrive_topology::observed::BrokerFacts;
use redrive_topology::ownership::{ExistingPipelines, Inventory, ObjectRecord, RecordState};
use redrive_topology::removal::Removal;
use redrive_topology::spec::{
    BindingSpec, DeadLetterSpec, Delays, ExchangeSpec, Identity, Mode, PipelineSpec, SettingsSpec,
    SourceOwnership, SourceSpec,
};
use redrive_topology::validate::{Pipeline, validate};

use super::world::{World, Write, in_some_order, writes};

/// More rounds than any edit may take.
pub const MAX_ROUNDS: usize = 10;

pub fn identity(name: &str) -> Identity {
    Identity {
        cluster: "c1".into(),
        namespace: "shop".into(),
        name: name.into(),
        uid: format!("uid-{name}"),
        previous_owners: Vec::new(),
    }
}

pub fn facts(version: (u32, u32, u32)) -> BrokerFacts {
    let types = ["direct", "fanout", "headers", "topic", "x-random"];
    BrokerFacts { version, exchange_types: types.into_iter().map(str::to_owned).collect() }
}

/// The pipeline `orders` with all defaults.
pub fn orders() -> PipelineSpec {
    PipelineSpec {
        source: SourceSpec {
            ownership: SourceOwnership::Managed,
            queue: "orders".into(),
            kind: QueueType::Quorum,
            max_length: None,
            max_length_bytes: None,
            max_priority: None,
            message_ttl: None,
            consumer_timeout: None,
            single_active_consumer: false,
            group_size: None,
            exchange: Some(ExchangeSpec { name: "orders.exchange".into(), kind: "topic".into() }),
            bindings: vec![BindingSpec::new("orders.exchange", "orders.created")],
            exclusive_bindings: false,
            delivery_limit: None,
        },
        mode: Mode::Broker,
        delays: Delays::List(vec![5_000, 30_000]),
        jitter: None,
        retry_template: "{queue}.retry.{attempt}".into(),
        number_from: 0,
        retry_type: QueueType::Quorum,
        retry_group_size: None,
        dead_letter: DeadLetterSpec {
            additional_queues: Vec::new(),
            is_external: false,
            template: "{queue}.dlq".into(),
            retention: None,
            kind: QueueType::Quorum,
            group_size: None,
            max_length: None,
            quarantine: Vec::new(),
            parking_lot: false,
        },
        settings: SettingsSpec::Policy { priority: 10 },
        merge_policy: false,
        keeps_originals: false,
        has_recent_errors: false,
    }
}

pub fn checked(spec: &PipelineSpec) -> Pipeline {
    match validate(identity("orders"), spec.clone()) {
        Ok(pipeline) => pipeline,
        Err(problems) => panic!("{problems:?} in {spec:?}"),
    }
}

#[derive(Clone)]
pub struct Lab {
    pub world: World,
    pub inventory: Inventory,
    pub facts: BrokerFacts,
    pub adopt: bool,
    pub proven_empty: BTreeSet<String>,
    pub contested: BTreeMap<ObjectKey, String>,
    /// The last applied spec.
    pub applied: Option<PipelineSpec>,
    /// The hash of the approved plan.
    pub consent: Option<String>,
    /// Whether the inventory was recorded for the resource with this UID.
    pub inventory_is_own: bool,
    pub existing_pipelines: Option<ExistingPipelines>,
    /// The seed for the order of steps that may run in any order.
    pub seed: u64,
}

impl Lab {
    pub fn new(version: (u32, u32, u32)) -> Self {
        Self {
            world: World::default(),
            inventory: Inventory::new(),
            facts: facts(version),
            adopt: false,
            proven_empty: BTreeSet::new(),
            contested: BTreeMap::new(),
            applied: None,
            consent: None,
            inventory_is_own: false,
            existing_pipelines: None,
            seed: 0,
        }
    }

    /// A vhost in which the pipeline is fully applied.
    pub fn with(version: (u32, u32, u32), pipeline: &Pipeline) -> Self {
        let mut lab = Self::new(version);
        lab.settle(pipeline);
        lab
    }

    pub fn diff(&self, pipeline: &Pipeline) -> Diff {
        self.compare(pipeline, diff)
    }

    pub fn compare<T>(&self, pipeline: &Pipeline, run: impl FnOnce(&ComparisonInput<'_>) -> T) -> T {
        let observed = &self.world.observed;
        let policies = PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref());
        let edited = self.applied.as_ref() != Some(&pipeline.spec);
        let before = self.applied.as_ref().filter(|_| edited);
        let before = before.and_then(|spec| validate(pipeline.identity.clone(), spec.clone()).ok());
        run(&ComparisonInput {
            pipeline,
            facts: &self.facts,
            observed,
            policies: &policies,
            inventory: &self.inventory,
            adopt: self.adopt,
            proven_empty: &self.proven_empty,
            contested: &self.contested,
            edited,
            consent: self.consent.as_deref(),
            inventory_is_own: self.inventory_is_own,
            existing_pipelines: self.existing_pipelines.as_ref(),
            applied: before.as_ref(),
        })
    }

    /// The plan, as text.
    pub fn change_list(&self, pipeline: &Pipeline) -> String {
        self.diff(pipeline).change_list.to_string()
    }

    /// The steps of a plan, in one of their permitted orders.
    pub fn steps(&self, change_list: &ChangeList) -> Vec<StagedStep> {
        in_some_order(change_list, self.seed)
    }

    /// Records the inventory and the proofs of emptiness after all steps of a comparison are written.
    pub fn finish(&mut self, diff: &Diff) {
        self.inventory.clone_from(&diff.inventory);
        self.prove(&diff.change_list.draining);
    }

    /// Marks the draining queues that hold no messages as proven empty.
    pub fn prove(&mut self, draining: &[String]) {
        let queues = &self.world.observed.queues;
        let empty = draining.iter().filter(|name| queues.get(*name).is_some_and(|q| q.totals.proven_empty()));
        self.proven_empty = empty.cloned().collect();
    }

    /// Runs one round, and calls `look` after every write.
    pub fn round(&mut self, pipeline: &Pipeline, mut look: impl FnMut(&World, &Write)) -> Diff {
        let diff = self.diff(pipeline);
        self.inventory = diff.intended(&self.inventory);
        for planned in self.steps(&diff.change_list) {
            for write in writes(&planned.step) {
                self.world.write(&write).unwrap_or_else(|error| panic!("{}: {error}", planned.step));
                look(&self.world, &write);
            }
        }
        self.finish(&diff);
        if diff.change_list.steps.is_empty() && diff.change_list.blocked.is_empty() {
            self.applied = Some(pipeline.spec.clone());
        }
        diff
    }

    /// Runs rounds until no step remains.
    pub fn settle(&mut self, pipeline: &Pipeline) -> Diff {
        for _ in 0..=MAX_ROUNDS {
            let diff = self.round(pipeline, |_, _| {});
            if diff.change_list.steps.is_empty() && self.proven_empty.is_empty() {
                return diff;
            }
        }
        panic!("does not settle:\n{}", self.change_list(pipeline));
    }

    /// Stops a round after some writes, as a crash would. With `recorded`, the completed steps are in the inventory.
    pub fn crash(&mut self, pipeline: &Pipeline, after: usize, recorded: bool) {
        let diff = self.diff(pipeline);
        self.inventory = diff.intended(&self.inventory);
        let mut left = after;
        for planned in self.steps(&diff.change_list) {
            for write in writes(&planned.step) {
                if left == 0 {
                    return;
                }
                left -= 1;
                self.world.write(&write).unwrap_or_else(|error| panic!("{}: {error}", planned.step));
            }
            if recorded {
                self.record(&planned.step, &diff);
            }
        }
        self.finish(&diff);
    }

    fn record(&mut self, step: &Step, diff: &Diff) {
        let Some(key) = step.object() else { return };
        match diff.inventory.get(&key) {
            Some(record) => {
                self.inventory.insert(key, *record);
            }
            None => {
                self.inventory.remove(&key);
            }
        }
    }

    /// Each finding as the object, followed by what is wrong with it.
    pub fn drift(&self, pipeline: &Pipeline) -> Vec<String> {
        let found = self.compare(pipeline, |input| find_drift(input, &diff(input)));
        found.iter().map(|drift| format!("{} {}", drift.object, drift.what)).collect()
    }

    pub fn removal(&self, delete_adopted: bool, run: impl FnOnce(&Removal<'_>) -> ChangeList) -> ChangeList {
        let identity = identity("orders");
        run(&Removal {
            identity: &identity,
            source: "orders",
            inventory: &self.inventory,
            observed: &self.world.observed,
            delete_adopted,
        })
    }

    /// The state of a queue or exchange in the inventory.
    pub fn state(&self, key: &ObjectKey) -> Option<RecordState> {
        self.inventory.get(key).map(|record: &ObjectRecord| record.state)
    }
}
