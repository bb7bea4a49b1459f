//! Imports from an in-memory vhost: the spec is derived again from the objects that Redrive declared for it.

use std::collections::BTreeSet;

use proptest::prelude::*;
use redrive_testkit::bench::{Bench, Watch, check};
use redrive_testkit::lab::{Lab, checked};
use redrive_testkit::specs::{Fixed, edits, fixed, spec, version};
use redrive_testkit::{lab, specs, world};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::import::{
    AdoptionEffect, ImportInput, ImportResult, ImportedPipeline, QueueClients, import,
};
use redrive_topology::model::{ApplyTo, Policy, QueueType};
use redrive_topology::spec::{
    Delays, Identity, JitterSpec, Mode, PipelineSpec, SettingsSpec, SourceOwnership,
};
use redrive_topology::validate::{Pipeline, check_broker, validate};

/// A spec that also varies the numbers and types that the generated edits don't change.
fn rich(fixed: Fixed) -> impl Strategy<Value = PipelineSpec> {
    let number = |number: i64| proptest::option::of(Just(number));
    let numbers = (number(1_000), number(3_600_000), number(7_200_000), number(50_000));
    let sizes = (number(3), number(5), number(1));
    let kinds = (any::<bool>(), any::<bool>(), any::<bool>(), 0..20_i64);
    (spec(fixed), numbers, sizes, kinds).prop_map(move |(mut spec, numbers, sizes, kinds)| {
        let external = fixed.ownership == SourceOwnership::External;
        let kind = |classic: bool| if classic { QueueType::Classic } else { QueueType::Quorum };
        (spec.source.max_length, spec.source.message_ttl, spec.source.consumer_timeout) =
            (numbers.0, numbers.1, numbers.2);
        spec.source.single_active_consumer = kinds.0 && !external;
        spec.source.group_size = sizes.0.filter(|_| !external && fixed.kind == QueueType::Quorum);
        if spec.mode.has_tiers() {
            spec.retry_type = kind(kinds.1);
            spec.retry_group_size = sizes.1.filter(|_| !kinds.1);
        }
        spec.dead_letter.kind = kind(kinds.2);
        spec.dead_letter.group_size = sizes.2.filter(|_| !kinds.2);
        let all_quorum = fixed.kind == QueueType::Quorum && !kinds.1 && !kinds.2;
        spec.dead_letter.max_length = numbers.3.filter(|_| all_quorum);
        if spec.mode == Mode::Application && kinds.3 < 5 {
            spec.delays = Delays::List(Vec::new());
            (spec.retry_type, spec.retry_group_size, spec.jitter) = (QueueType::Quorum, None, None);
        }
        if let SettingsSpec::Policy { priority } = &mut spec.settings {
            *priority += kinds.3;
        }
        spec
    })
}

fn recognised(lab: &Lab) -> ImportResult {
    let observed = &lab.world.observed;
    let policies = PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref());
    let look = ImportInput {
        observed,
        facts: &lab.facts,
        policies: &policies,
        namespace: "shop",
        cluster: "import",
        clients: &QueueClients::default(),
        work_queues: &BTreeSet::new(),
        prefers_external: false,
    };
    import(&look, &|queue| queue == "orders")
}

/// The one pipeline of a vhost.
fn only(lab: &Lab) -> ImportedPipeline {
    let ImportResult { mut pipelines, unfit, .. } = recognised(lab);
    assert_eq!(unfit, []);
    assert_eq!(pipelines.len(), 1);
    pipelines.remove(0)
}

/// Whether a broker of this version supports a pipeline.
fn is_possible(version: (u32, u32, u32), pipeline: &Pipeline) -> bool {
    check_broker(pipeline, &lab::facts(version)).is_empty()
}

/// Normalizes the parts of a spec that leave no trace on the broker.
fn visible(mut spec: PipelineSpec) -> PipelineSpec {
    spec.source.exclusive_bindings = false;
    spec.source.bindings.sort();
    // Mode Application without delays has the same chain as mode None.
    let never_retries = spec.mode == Mode::Application && spec.delays == Delays::List(Vec::new());
    if never_retries && !spec.dead_letter.quarantine.is_empty() {
        spec.mode = Mode::None;
    }
    // Jitter with one shard has no effect.
    spec.jitter = spec.jitter.filter(|jitter: &JitterSpec| jitter.shards > 1);
    for category in &mut spec.dead_letter.quarantine {
        category.reasons.sort();
    }
    spec
}

#[test]
fn import_of_a_declared_pipeline_recovers_its_spec_and_changes_nothing() {
    let strategy = (version(), fixed().prop_flat_map(|fixed| (Just(fixed), rich(fixed))), any::<u64>());
    check(240, &strategy, |(version, (fixed, spec), seed)| {
        let pipeline = checked(&spec);
        if !is_possible(version, &pipeline) {
            return;
        }
        let mut bench = Bench::new(version, fixed, seed);
        bench.lab.settle(&pipeline);
        let found = only(&bench.lab);
        assert_eq!(found.effect, AdoptionEffect::Nothing, "{:#?}\nas\n{:#?}", spec, found.pipeline.spec);
        assert!(found.marked);
        assert_eq!(
            (found.pipeline.identity.namespace.as_str(), found.pipeline.identity.name.as_str()),
            ("shop", "orders")
        );
        let (read, meant) = (visible(found.pipeline.spec), visible(spec));
        assert_eq!(read.source.queue, meant.source.queue);
        assert_eq!(read.source.ownership, meant.source.ownership);
        assert_eq!(read.mode, meant.mode);
        assert_eq!(read.source.delivery_limit.unwrap_or(20), meant.source.delivery_limit.unwrap_or(20));
        assert_eq!(read.dead_letter, meant.dead_letter);
        assert_eq!((read.retry_type, read.retry_group_size), (meant.retry_type, meant.retry_group_size));
        let numbers = |spec: &PipelineSpec| {
            (spec.source.max_length, spec.source.message_ttl, spec.source.consumer_timeout)
        };
        assert_eq!(numbers(&read), numbers(&meant));
        if meant.mode.has_tiers() && meant.jitter.is_none() {
            let delays = |pipeline: &PipelineSpec| {
                let mut delays: Vec<i64> = checked(pipeline).tiers.iter().map(|tier| tier.delay).collect();
                // The broker does not record the order of a client's retry queues.
                if !meant.retry_template.contains("{attempt}") {
                    delays.sort_unstable();
                }
                delays
            };
            assert_eq!(delays(&read), delays(&meant));
        }
    });
}

#[test]
fn import_after_an_edit_changes_nothing() {
    let strategy = (version(), edits(2), any::<u64>());
    check(64, &strategy, |(version, (fixed, specs), seed)| {
        let [first, second] = [checked(&specs[0]), checked(&specs[1])];
        if ![&first, &second].iter().all(|pipeline| is_possible(version, pipeline)) {
            return;
        }
        let mut bench = Bench::new(version, fixed, seed);
        bench.settle(&first, &[], Watch::Edit);
        bench.settle(&second, &[&first], Watch::Edit);
        let found = only(&bench.lab);
        assert_eq!(found.effect, AdoptionEffect::Nothing, "{:#?}\nas\n{:#?}", specs[1], found.pipeline.spec);
    });
}

#[test]
fn imported_pipeline_adopts_the_topology_unchanged() {
    let strategy = (version(), fixed().prop_flat_map(|fixed| (Just(fixed), rich(fixed))), any::<u64>());
    check(64, &strategy, |(version, (fixed, spec), seed)| {
        let pipeline = checked(&spec);
        if !is_possible(version, &pipeline) {
            return;
        }
        let mut bench = Bench::new(version, fixed, seed);
        bench.lab.settle(&pipeline);
        let found = only(&bench.lab);
        let mut lab = bench.lab.clone();
        lab.inventory.clear();
        lab.applied = None;
        lab.adopt = true;
        let before = lab.world.shape();
        let after_look = lab.settle(&found.pipeline);
        assert!(after_look.change_list.is_empty());
        // Mode Application without delays can be imported as mode None, which adds the exchange for failure reports.
        let added = (found.pipeline.spec.mode != spec.mode).then(|| pipeline.names().failed());
        let is_compared = |exchange: &String| exchange != "redrive.owner" && Some(exchange) != added.as_ref();
        let compared = |mut shape: world::Shape| {
            shape.exchanges.retain(|(name, _)| is_compared(name));
            shape.bindings.retain(|binding| is_compared(&binding.source));
            shape
        };
        assert_eq!(compared(lab.world.shape()), compared(before));
    });
}

#[test]
fn import_recognizes_a_merged_policy() {
    let mut spec = lab::orders();
    spec.source.ownership = SourceOwnership::External;
    spec.merge_policy = true;
    spec.source.exchange = None;
    spec.source.bindings.clear();
    let fixed = specs::Fixed {
        ownership: SourceOwnership::External,
        kind: spec.source.kind,
        settings: spec.settings,
        application: false,
    };
    let mut bench = Bench::new((4, 3, 6), fixed, 1);
    bench.lab.world.observed.policies.push(Policy {
        name: "limits".into(),
        pattern: "^orders$".into(),
        apply_to: ApplyTo::Queues,
        priority: 1,
        definition: [("max-length".to_owned(), 5_000.into())].into(),
    });
    bench.settle(&checked(&spec), &[], Watch::Edit);
    let found = only(&bench.lab);
    assert_eq!(found.effect, AdoptionEffect::Nothing);
    assert!(found.pipeline.spec.merge_policy);
    assert_eq!(found.pipeline.spec.source.max_length, None, "the other policy says so");
}

#[test]
fn import_distinguishes_same_named_pipelines_of_two_clusters() {
    let mut lab = Lab::new((4, 3, 6));
    lab.settle(&checked(&lab::orders()));
    lab.inventory.clear();
    let elsewhere = Identity { cluster: "c2".into(), ..lab::identity("orders") };
    let mut spec = lab::orders();
    spec.source.queue = "carts".into();
    lab.settle(&validate(elsewhere, spec).expect("a pipeline"));
    let policies = PolicyIndex::new(&[], None);
    let observed = &lab.world.observed;
    let look = ImportInput {
        observed,
        facts: &lab.facts,
        policies: &policies,
        namespace: "shop",
        cluster: "c1",
        clients: &QueueClients::default(),
        work_queues: &BTreeSet::new(),
        prefers_external: false,
    };
    let ImportResult { pipelines, .. } = import(&look, &|_| true);
    let found: Vec<(&str, bool)> = pipelines
        .iter()
        .map(|one| {
            let told = one.remarks.iter().any(|remark| remark.starts_with("Pipelines of several clusters"));
            (one.pipeline.identity.cluster.as_str(), told)
        })
        .collect();
    assert_eq!(found, [("c1", false), ("c2", true)]);
}
