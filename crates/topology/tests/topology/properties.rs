//! Properties of every pipeline, every edit and every interruption.
//!
//! Edits are made while the work queue and all retry queues hold messages, until a test lets them drain.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use redrive_testkit::bench::{Bench, Watch, check, pick};
use redrive_testkit::lab;
use redrive_testkit::lab::{Lab, checked};
use redrive_testkit::specs::{Fixed, edits, fixed, spec, version};
use redrive_testkit::ways::{assert_right, deaths, live_numbers, ways as ways_of};
use redrive_testkit::world::{Write, mix, writes};
use redrive_topology::change_list::{BlockedBy, Step};
use redrive_topology::model::Destination;
use redrive_topology::ownership::marker;
use redrive_topology::spec::{DeadLetterSpec, PipelineSpec, SourceOwnership};
use redrive_topology::validate::{Pipeline, validate};

/// `spec` with the type and group size that `other` has for its DLQ, quarantine queues and parking lot.
fn with_the_graves_of(other: &PipelineSpec, spec: &PipelineSpec) -> PipelineSpec {
    let mut spec = spec.clone();
    let DeadLetterSpec { kind, group_size, .. } = other.dead_letter;
    (spec.dead_letter.kind, spec.dead_letter.group_size) = (kind, group_size);
    spec
}

#[test]
fn each_message_has_exactly_one_route_throughout_every_edit() {
    let strategy = (version(), edits(3), any::<u64>());
    check(48, &strategy, |(version, (fixed, specs), seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let pipelines: Vec<Pipeline> = specs.iter().map(checked).collect();
        for (index, pipeline) in pipelines.iter().enumerate() {
            let before: Vec<&Pipeline> = pipelines[..index].iter().collect();
            bench.settle(pipeline, &before, Watch::Edit);
        }
    });
}

#[test]
fn each_message_has_exactly_one_route_when_edits_overlap() {
    let strategy = (version(), edits(4), any::<u64>());
    check(32, &strategy, |(version, (fixed, specs), seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let pipelines: Vec<Pipeline> = specs.iter().map(checked).collect();
        for (index, pipeline) in pipelines.iter().enumerate() {
            bench.know(pipeline);
            let before: Vec<&Pipeline> = pipelines[..index].iter().collect();
            bench.round(pipeline, &before, Watch::Edit);
            bench.fill(1);
        }
        let (last, before) = pipelines.split_last().expect("some");
        bench.settle(last, &before.iter().collect::<Vec<_>>(), Watch::Edit);
    });
}

#[test]
fn operator_killed_at_any_write_reaches_the_same_topology() {
    let strategy = (version(), edits(2), any::<u64>());
    check(24, &strategy, |(version, (fixed, specs), seed)| {
        // Recreations are excluded: they change the chain twice, and a kill may skip one change, so that the results
        // differ by a generation.
        let [first, second] = [checked(&specs[0]), checked(&with_the_graves_of(&specs[0], &specs[1]))];
        let mut start = Bench::new(version, fixed, seed).lab;
        for (pipeline, others) in [(&first, false), (&second, true)] {
            if others {
                start.settle(&first);
            }
            let mut whole = start.clone();
            whole.settle(pipeline);
            let count: usize = start
                .diff(pipeline)
                .change_list
                .steps
                .iter()
                .map(|planned| writes(&planned.step).len())
                .sum();
            for turn in 0..4_u64 {
                let at = usize::try_from(mix(seed, turn) % (count as u64 + 1)).expect("small");
                let mut killed = start.clone();
                killed.crash(pipeline, at, turn % 2 == 0);
                // A second kill, during the recovery from the first.
                killed.crash(
                    pipeline,
                    usize::try_from(mix(seed, turn + 9) % 9).expect("small"),
                    turn % 2 == 1,
                );
                killed.settle(pipeline);
                assert_eq!(killed.world.shape(), whole.world.shape(), "killed after write {at} of {count}");
                assert_eq!(killed.inventory, whole.inventory, "killed after write {at} of {count}");
            }
        }
    });
}

#[test]
fn interrupted_edit_may_be_followed_by_another_edit() {
    let strategy = (version(), edits(3), any::<u64>());
    check(32, &strategy, |(version, (fixed, specs), seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let [first, second, third] = [checked(&specs[0]), checked(&specs[1]), checked(&specs[2])];
        bench.settle(&first, &[], Watch::Edit);
        bench.know(&second);
        bench.fill(1);
        bench.lab.crash(&second, usize::try_from(seed % 60).expect("small"), seed % 2 == 0);
        bench.settle(&third, &[&first, &second], Watch::Edit);
    });
}

#[test]
fn lost_inventory_is_recovered_from_the_markers() {
    let strategy = (version(), edits(2), any::<u64>());
    check(32, &strategy, |(version, (fixed, specs), seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        // Without an inventory, different arguments can't be recognized as an edit.
        let [first, second] = [checked(&specs[0]), checked(&with_the_graves_of(&specs[0], &specs[1]))];
        bench.settle(&first, &[], Watch::Edit);
        bench.fill(1);
        bench.know(&second);
        bench.lab.inventory.clear();
        let diff = bench.rounds(&second, &[&first], Watch::Edit);
        if diff.change_list.blocked.is_empty() {
            let numbers = live_numbers(&bench.lab.world, &second, &bench.ever);
            assert_right(&bench.lab.world, &second, &deaths(&[&second], &numbers));
            bench.assert_foreign_untouched();
        }
    });
}

#[test]
fn removal_deletes_exactly_the_owned_objects_in_any_step_order() {
    let strategy = (version(), edits(1), any::<u64>());
    check(48, &strategy, |(version, (fixed, specs), seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let pipeline = checked(&specs[0]);
        bench.settle(&pipeline, &[], Watch::Edit);
        let lab = &mut bench.lab;
        let change_list = lab.removal(false, |removal| removal.delete());
        let deaths = deaths(&[&pipeline], &BTreeSet::new());
        let before = ways_of(&lab.world, &pipeline, &deaths);
        let goes = Step::DeleteQueue("orders".to_owned());
        let stays = change_list.steps.iter().all(|planned| planned.step != goes);
        assert!(stays || fixed.ownership != SourceOwnership::External);
        let mut let_go = false;
        for planned in lab.steps(&change_list) {
            lab.world.run(&planned.step);
            let_go |= stays && matches!(&planned.step, Step::ClearPolicy(name) if name.ends_with(":source"));
            for (death, fates) in ways_of(&lab.world, &pipeline, &deaths) {
                let gone = !lab.world.observed.queues.contains_key("orders") || let_go;
                assert!(
                    gone || fates == before[&death],
                    "{death:?} goes to {fates:?} after {}",
                    planned.step
                );
            }
        }
        assert!(lab.removal(false, |removal| removal.delete()).steps.is_empty());
        assert_eq!(lab.world.shape(), bench.foreign.shape());
    });
}

#[test]
fn interrupted_removal_continues_where_it_stopped() {
    let strategy = (version(), edits(1), any::<u64>());
    check(32, &strategy, |(version, (fixed, specs), seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let pipeline = checked(&specs[0]);
        bench.settle(&pipeline, &[], Watch::Edit);
        for turn in 0..3 {
            let change_list = bench.lab.removal(false, |removal| removal.delete());
            let count = change_list.steps.len() as u64 + 1;
            let at = usize::try_from(mix(seed, turn) % count).expect("small");
            for planned in bench.lab.steps(&change_list).into_iter().take(at) {
                bench.lab.world.run(&planned.step);
            }
        }
        let change_list = bench.lab.removal(false, |removal| removal.delete());
        bench.lab.world.apply(&change_list);
        assert_eq!(bench.lab.world.shape(), bench.foreign.shape());
    });
}

#[test]
fn a_conflict_writes_nothing_at_all() {
    let strategy = (version(), fixed().prop_flat_map(|fixed| (Just(fixed), spec(fixed))), any::<u64>());
    check(48, &strategy, |(version, (fixed, spec), seed)| {
        let pipeline = checked(&spec);
        let bench = Bench::new(version, fixed, seed);
        let wanted = bench.lab.diff(&pipeline).desired;
        let queues = wanted.queues.iter().filter(|queue| queue.declared && !queue.is_shared());
        let exchanges = wanted.exchanges.iter().filter(|exchange| !exchange.shared);
        let writes: Vec<(Write, Destination)> = queues
            .map(|q| (Write::PutQueue(q.queue.clone()), Destination::Queue(q.queue.name.clone())))
            .chain(exchanges.map(|x| {
                (Write::PutExchange(x.exchange.clone()), Destination::Exchange(x.exchange.name.clone()))
            }))
            .collect();
        let (write, object) = pick(&writes, usize::try_from(seed % 1_000).expect("small")).expect("objects");
        for marked in [true, false] {
            let mut lab = bench.lab.clone();
            lab.world.write(&write).expect("a foreign object");
            if marked {
                let mark = marker(&lab::identity("other"), object.clone());
                lab.world.write(&Write::Bind(mark)).expect("a foreign marker");
            }
            let diff = lab.diff(&pipeline);
            assert!(
                diff.change_list.blocked.iter().any(|b| b.by == BlockedBy::Conflict),
                "{}",
                diff.change_list
            );
            assert_eq!((diff.change_list.steps.len(), diff.inventory), (0, lab.inventory.clone()));
            lab.adopt = true;
            let adopted = lab.diff(&pipeline).change_list;
            assert_eq!(adopted.steps.is_empty(), marked, "only what nobody owns is adopted:\n{adopted}");
        }
    });
}

fn names_of(spec: &PipelineSpec) -> BTreeMap<String, usize> {
    let pipeline = checked(spec);
    let mut lab = Lab::new((4, 3, 6));
    let mut seen = BTreeMap::new();
    for round in 0..2 {
        let diff = lab.diff(&pipeline);
        if round == 0 {
            for queue in &diff.desired.queues {
                *seen.entry(format!("queue {}", queue.queue.name)).or_default() += 1;
            }
            for exchange in &diff.desired.exchanges {
                *seen.entry(format!("exchange {}", exchange.exchange.name)).or_default() += 1;
            }
        }
        for policy in &diff.desired.policies {
            assert!(policy.policy.pattern.len() <= 1_024 && policy.policy.name.len() <= 255);
        }
        lab.world.apply(&diff.change_list);
        lab.inventory = diff.inventory;
    }
    assert!(lab.diff(&pipeline).change_list.is_empty(), "{}", lab.change_list(&pipeline));
    seen
}

#[test]
fn every_valid_spec_can_be_declared() {
    let managed = fixed().prop_map(|fixed| Fixed { ownership: SourceOwnership::Managed, ..fixed });
    let name = prop_oneof!["[a-z.+*()|^$?{}é/%# \\\\-]{1,40}", "[.+é]{100,250}", ".{0,20}"];
    let template = proptest::sample::select(vec![
        "{queue}.{attempt}",
        "{queue}{delay}",
        "{attempt}",
        "{queue}.dlq.{attempt}",
        "{queue}.g{attempt}",
        "{queue}.s{attempt}",
    ]);
    let dlq =
        proptest::sample::select(vec!["{queue}.dlq", "{queue}.2", "{queue}.g2", "dead", "{queue}.1.s1"]);
    let strategy = (managed.prop_flat_map(spec), name, template, dlq, 0..1_002_u32);
    check(256, &strategy, |(mut spec, name, template, dlq, from)| {
        spec.source.queue = name;
        spec.retry_template = template.into();
        spec.dead_letter.template = dlq.into();
        spec.number_from = from;
        if validate(lab::identity("orders"), spec.clone()).is_ok() {
            for (name, uses) in names_of(&spec) {
                assert_eq!(uses, 1, "{name}");
            }
        }
    });
}

#[test]
fn no_name_is_used_twice() {
    let managed = fixed().prop_map(|fixed| Fixed { ownership: SourceOwnership::Managed, ..fixed });
    let strategy = managed.prop_flat_map(spec);
    check(64, &strategy, |spec| {
        for (name, uses) in names_of(&spec) {
            assert_eq!(uses, 1, "{name}");
        }
    });
}
