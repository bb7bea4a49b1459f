//! A pipeline is deleted and created again, or loses objects, while its queues are recreated: no message is stranded.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use redrive_testkit::full::{cases, sample};
use redrive_testkit::lab::{Lab, checked, identity, orders};
use redrive_testkit::routing::Fate;
use redrive_testkit::ways::{assert_returns, deaths, ways};
use redrive_testkit::world::{Write, writes};
use redrive_topology::model::{Binding, Destination, ObjectKey, QueueType};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::ownership::RecordState;
use redrive_topology::queue_troubles::{QueueFindings, troubles};
use redrive_topology::retired_queues;
use redrive_topology::spec::{Delays, Identity, PipelineSpec};
use redrive_topology::validate::{Pipeline, validate};

use super::bench::Bench;
use super::recreations::{EDITS, TEMPORARY_QUEUES};
use crate::edits::{Change, poison, with};

/// Deletes the resource with its status, and creates it again under the same name.
fn create_again(bench: &mut Bench, spec: &PipelineSpec) -> Pipeline {
    bench.lab.inventory.clear();
    bench.lab.applied = None;
    bench.lab.consent = None;
    let anew = Identity { uid: "uid-2".into(), ..identity("orders") };
    validate(anew, spec.clone()).expect("a pipeline")
}

/// The numbers of rounds after which an edit is disturbed. Each edit starts at another offset, so that a short series
/// still covers different moments.
fn moments(edit: usize, rounds: Range<usize>) -> Vec<usize> {
    let what = "moments at which an edit of the model is disturbed";
    let mut moments = sample(what, rounds.clone().cycle().skip(edit).take(rounds.len()).collect(), 3);
    moments.truncate(cases(what, moments.len()));
    moments
}

/// All messages are in queues that the pipeline wants.
fn assert_nothing_stranded(bench: &Bench, pipeline: &Pipeline, what: &str) {
    let wanted: BTreeSet<String> =
        bench.lab.diff(pipeline).desired.queues.iter().map(|queue| queue.queue.name.clone()).collect();
    for (name, queue) in &bench.lab.world.observed.queues {
        assert!(wanted.contains(name) || queue.totals.messages == Some(0), "{what}: {name} is stranded");
    }
}

#[test]
fn pipeline_created_again_during_a_recreation_strands_no_message() {
    for (number, (name, before, edit)) in EDITS.into_iter().chain(TEMPORARY_QUEUES).enumerate() {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for rounds in moments(number, 0..12) {
            let bench = Bench::on_the_way(&before, &after, 7, rounds);
            for (manifest, spec) in [("old", &before), ("new", &after.spec)] {
                let what = format!("{name}, {rounds} rounds, with the {manifest} manifest");
                let mut bench = bench.clone();
                let pipeline = create_again(&mut bench, spec);
                // A recreation of queues that clients use needs approval again.
                bench.lab.consent = bench.lab.diff(&pipeline).change_list.pending.map(|pending| pending.hash);
                bench.finish(&pipeline);
                assert_nothing_stranded(&bench, &pipeline, &what);
            }
        }
    }
}

/// The markers are lost after the operator has recorded the existing objects, and before its first write.
#[test]
fn a_pipeline_that_is_created_again_knows_its_objects_though_all_markers_are_lost() {
    let mut bench = Bench::new(&orders(), 1);
    let pipeline = create_again(&mut bench, &orders());
    bench.round(&pipeline, 0);
    bench.lab.world.write(&Write::DeleteExchange("redrive.owner".into())).expect("it is there");
    bench.is_damaged = true;
    bench.finish(&pipeline);
}

#[test]
fn lost_ownership_markers_strand_no_message() {
    for (number, (name, before, edit)) in EDITS.into_iter().chain(TEMPORARY_QUEUES).enumerate() {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for rounds in moments(number, 0..12) {
            let mut bench = Bench::on_the_way(&before, &after, 11, rounds);
            bench.lab.world.write(&Write::DeleteExchange("redrive.owner".into())).expect("deleted by hand");
            bench.finish(&after);
            assert_nothing_stranded(&bench, &after, &format!("{name}, {rounds} rounds"));
        }
    }
}

/// Deletes each of the pipeline's objects, each in its own copy of the vhost.
fn each_damage(bench: &Bench, mut check: impl FnMut(Bench, &str)) {
    for key in bench.lab.inventory.keys() {
        let observed = &bench.lab.world.observed;
        let (write, lost) = match key {
            ObjectKey::Queue(name) => {
                let Some(queue) = observed.queues.get(name) else { continue };
                (Write::DeleteQueue(name.clone()), queue.totals.messages.expect("known"))
            }
            ObjectKey::Exchange(name) if observed.exchanges.contains_key(name) => {
                (Write::DeleteExchange(name.clone()), 0)
            }
            ObjectKey::Policy(name) => (Write::DeletePolicy(name.clone()), 0),
            _ => continue,
        };
        let mut damaged = Bench { lab: bench.lab.clone(), total: bench.total - lost, is_damaged: true };
        damaged.lab.world.write(&write).expect("deleted by hand");
        check(damaged, &format!("without {key:?}"));
    }
}

/// With a held dead letter, the work queue would never be empty.
fn assert_no_dead_letter_is_held(bench: &Bench, pipeline: &Pipeline, what: &str) {
    let world = &bench.lab.world;
    if world.observed.queues.contains_key(&pipeline.spec.source.queue) {
        for (death, fates) in ways(world, pipeline, &deaths(&[pipeline], &[0, 1].into())) {
            assert!(
                !fates.contains(&Fate::Held),
                "{what}: {death:?} in\n{}",
                bench.lab.change_list(pipeline)
            );
        }
    }
}

/// Checks that each kind of damage is repaired, and that no dead letter is held meanwhile.
fn assert_repaired(bench: &Bench, pipeline: &Pipeline, when: &str) {
    each_damage(bench, |mut bench, damage| {
        let what = format!("{when}, {damage}");
        println!("{what}");
        for _ in 0..3 {
            // Without its temporary queue a recreation starts over, and needs approval again.
            bench.consent(pipeline);
            if bench.round(pipeline, usize::MAX).change_list.steps.is_empty() {
                assert_no_dead_letter_is_held(&bench, pipeline, &what);
            }
        }
        bench.finish(pipeline);
        assert_nothing_stranded(&bench, pipeline, &what);
    });
}

#[test]
fn damage_during_a_recreation_is_repaired() {
    for (number, (name, before, edit)) in EDITS.into_iter().chain(TEMPORARY_QUEUES).enumerate() {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for rounds in moments(number, 1..8) {
            let bench = Bench::on_the_way(&before, &after, 13, rounds);
            assert_repaired(&bench, &after, &format!("{name}, {rounds} rounds"));
        }
    }
}

/// The new status lacks the last applied spec. Every second combination of edit, rounds and manifest is enough.
#[test]
fn damage_is_repaired_after_the_pipeline_was_created_again_during_a_recreation() {
    for (number, (name, before, edit)) in EDITS.into_iter().chain(TEMPORARY_QUEUES).enumerate() {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for rounds in moments(number, 1..8) {
            let mut bench = Bench::on_the_way(&before, &after, 13, rounds);
            let (manifest, spec) =
                if (number + rounds) % 2 == 0 { ("old", &before) } else { ("new", &after.spec) };
            let pipeline = create_again(&mut bench, spec);
            bench.consent(&pipeline);
            bench.round(&pipeline, usize::MAX);
            assert_repaired(
                &bench,
                &pipeline,
                &format!("{name}, {rounds} rounds, with the {manifest} manifest"),
            );
        }
    }
}

#[test]
fn return_exchange_lost_during_a_recreation_is_repaired_after_the_status_is_lost() {
    let (_, before, edit) = EDITS[4];
    let before = with(&orders(), before);
    let after = checked(&with(&before, edit));
    let mut bench = Bench::on_the_way(&before, &after, 13, 1);
    bench.lab.world.write(&Write::DeleteExchange("orders.return.0".into())).expect("deleted by hand");
    let pipeline = create_again(&mut bench, &after.spec);
    bench.round(&pipeline, usize::MAX);
    assert_returns(&bench.lab.world, &pipeline);
}

#[test]
fn recreation_completes_although_its_queues_lose_their_markers() {
    for (name, before, edit) in EDITS.into_iter().chain(TEMPORARY_QUEUES) {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        let mut bench = Bench::on_the_way(&before, &after, 13, 2);
        let is_of_queue = |marker: &Binding| {
            marker.source == OWNER_EXCHANGE && matches!(marker.destination, Destination::Queue(_))
        };
        bench.lab.world.retain(|binding| !is_of_queue(binding));
        println!("{name}");
        bench.finish(&after);
        assert_nothing_stranded(&bench, &after, name);
    }
}

#[test]
fn damage_is_repaired_while_an_edit_waits_for_consent() {
    for (name, before, edit) in EDITS {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        each_damage(&Bench::new(&before, 19), |mut bench, damage| {
            for _ in 0..4 {
                bench.round(&after, usize::MAX);
            }
            assert_no_dead_letter_is_held(&bench, &after, &format!("{name}, {damage}"));
        });
    }
}

#[test]
fn messages_of_an_adopted_dlq_are_moved_when_the_dlq_is_renamed() {
    let mut bench = Bench::new(&orders(), 17);
    bench.lab.inventory.get_mut(&ObjectKey::Queue("orders.dlq".into())).expect("recorded").state =
        RecordState::Adopted;
    let renamed = checked(&with(&orders(), |spec| spec.dead_letter.template = "{queue}.failed".into()));
    bench.finish(&renamed);
    assert_nothing_stranded(&bench, &renamed, "renamed");
    assert!(bench.lab.world.observed.queues.contains_key("orders.dlq"), "it is not ours to delete");
}

#[test]
fn deletions_of_an_operator_that_was_killed_are_no_drift() {
    let other_delays: (&str, Change, Change) =
        ("other delays", |_| {}, |spec| spec.delays = Delays::List(vec![7_000]));
    let mut deletions = 0;
    for (name, before, edit) in EDITS.into_iter().chain(TEMPORARY_QUEUES).chain([other_delays]) {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for rounds in 0..12 {
            let mut bench = Bench::on_the_way(&before, &after, 5, rounds);
            let diff = bench.lab.diff(&after);
            bench.lab.inventory = diff.intended(&bench.lab.inventory);
            for planned in bench.lab.steps(&diff.change_list) {
                for write in writes(&planned.step) {
                    bench.lab.world.write(&write).unwrap();
                }
                if planned.step.deleted().is_some() {
                    deletions += 1;
                    assert_eq!(bench.lab.drift(&after), [""; 0], "{name}: after {}", planned.step);
                }
            }
        }
    }
    assert!(deletions > 0);
}

#[test]
fn a_status_from_an_older_snapshot_leaves_no_queue_of_later_edits() {
    let mut bench = Bench::new(&orders(), 3);
    let snapshot = bench.lab.clone();
    bench.finish(&checked(&with(&orders(), |spec| spec.delays = Delays::List(vec![5_000, 30_000, 60_000]))));
    (bench.lab.inventory, bench.lab.applied) = (snapshot.inventory, snapshot.applied);
    bench.finish(&checked(&orders()));
    assert!(bench.lab.world.observed.queues.keys().eq(snapshot.world.observed.queues.keys()));
}

#[test]
fn a_queue_that_was_about_to_be_deleted_is_not_forgotten_with_its_marker() {
    let after = checked(&with(&orders(), |spec| spec.dead_letter.template = "{queue}.dead".into()));
    let deletes_it = |bench: &Bench| {
        let deleted = Some(ObjectKey::Queue("orders.dlq".into()));
        bench.lab.diff(&after).change_list.steps.iter().any(|planned| planned.step.deleted() == deleted)
    };
    let mut bench =
        (0..12).map(|rounds| Bench::on_the_way(&orders(), &after, 5, rounds)).find(deletes_it).unwrap();
    bench.round(&after, 0);
    bench.lab.proven_empty.clear();
    bench.lab.world.fill("orders.dlq", 5);
    bench.total += 5;
    bench.lab.world.write(&Write::DeleteExchange("redrive.owner".into())).expect("deleted by hand");
    bench.finish(&after);
    assert_nothing_stranded(&bench, &after, "killed before the deletion");
}

#[test]
fn a_category_that_is_removed_while_its_queue_is_recreated_is_reported_with_its_messages() {
    let (_, before, edit) = TEMPORARY_QUEUES[0];
    let before = with(&orders(), before);
    let after = checked(&with(&before, edit));
    let without = checked(&with(&after.spec, |spec| spec.dead_letter.quarantine.clear()));
    let stranded = |bench: &Bench, pipeline: &Pipeline| -> i64 {
        let retired = retired_queues::list(&bench.lab.diff(pipeline), &bench.lab.world.observed);
        retired.iter().filter(|queue| queue.strands_messages).filter_map(|queue| queue.ready).sum()
    };
    for rounds in 1..12 {
        let mut bench = Bench::on_the_way(&before, &after, 5, rounds);
        assert_eq!(stranded(&bench, &after), 0, "{rounds} rounds");
        for _ in 0..12 {
            bench.round(&without, usize::MAX);
        }
        // Ten messages of the category, and ten of `replay-limit`, which is removed with the last category.
        assert_eq!(stranded(&bench, &without), 20, "{rounds} rounds");
        bench.finish(&after);
        assert_nothing_stranded(&bench, &after, "the category is added again");
    }
}

const QUEUE: &str = "orders.dlq.quarantine.poison";

fn with_adopted_quarantine() -> Bench {
    let mut bench = Bench::new(&with(&orders(), |spec| spec.dead_letter.quarantine = poison()), 1);
    bench.lab.inventory.get_mut(&ObjectKey::Queue(QUEUE.into())).expect("recorded").state =
        RecordState::Adopted;
    let before = checked(bench.lab.applied.as_ref().expect("applied"));
    bench.finish(&before);
    bench
}

fn is_stranded(bench: &mut Bench, pipeline: &Pipeline) -> bool {
    for _ in 0..8 {
        bench.round(pipeline, usize::MAX);
    }
    let retired = retired_queues::list(&bench.lab.diff(pipeline), &bench.lab.world.observed);
    retired.iter().any(|queue| queue.name == QUEUE && queue.strands_messages)
}

#[test]
fn a_removed_adopted_quarantine_is_reported_after_the_pipeline_was_created_again() {
    let mut bench = with_adopted_quarantine();
    assert!(is_stranded(&mut bench, &checked(&orders())));
    let pipeline = create_again(&mut bench, &orders());
    assert!(is_stranded(&mut bench, &pipeline));
}

#[test]
fn a_removed_adopted_quarantine_is_released_only_once_it_is_proven_empty() {
    let (mut bench, after) = (with_adopted_quarantine(), checked(&orders()));
    bench.lab.world.fill(QUEUE, 0);
    bench.round(&after, usize::MAX);
    bench.lab.proven_empty.clear();
    bench.lab.world.fill(QUEUE, 1);
    assert!(is_stranded(&mut bench, &after), "the totals were old");
    bench.lab.world.fill(QUEUE, 0);
    assert!(!is_stranded(&mut bench, &after));
    assert_eq!(bench.lab.state(&ObjectKey::Queue(QUEUE.into())), None);
    assert!(bench.lab.world.observed.queues.contains_key(QUEUE));
}

#[test]
fn takeover_during_a_recreation_stops_all_writes_of_the_previous_owner() {
    for (number, (name, before, edit)) in EDITS.into_iter().chain(TEMPORARY_QUEUES).enumerate() {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        let moments = (1..8).cycle().skip(number).take(cases("moments of a takeover", 7));
        for (rounds, cluster) in moments.flat_map(|rounds| [(rounds, "c1"), (rounds, "c2")]) {
            let what = format!("{name}, {rounds} rounds, in {cluster}");
            println!("{what}");
            let mut bench = Bench::on_the_way(&before, &after, 7, rounds);
            let mut old = Lab { inventory_is_own: true, ..bench.lab.clone() };
            let mut pipeline = create_again(&mut bench, &after.spec);
            pipeline.identity.cluster = cluster.into();
            pipeline.identity.previous_owners = vec![["c1", "shop", "orders"].map(str::to_owned)];
            bench.consent(&pipeline);
            bench.round(&pipeline, usize::MAX);
            old.world = bench.lab.world.clone();
            assert_eq!(old.diff(&after).change_list.steps, [], "{what}");
            assert_eq!(old.removal(true, |removal| removal.delete()).steps, [], "{what}");
            bench.finish(&pipeline);
            assert_nothing_stranded(&bench, &pipeline, &what);
        }
    }
}

#[test]
fn removed_quarantine_with_messages_is_reported_even_if_unmarked_or_unavailable() {
    for (kind, state) in
        [(QueueType::Classic, RecordState::Created), (QueueType::Quorum, RecordState::Adopted)]
    {
        let mut spec = orders();
        spec.dead_letter.kind = kind;
        let after = checked(&spec);
        let mut bench = Bench::new(&with(&spec, |spec| spec.dead_letter.quarantine = poison()), 1);
        bench.lab.inventory.get_mut(&ObjectKey::Queue(QUEUE.into())).expect("recorded").state = state;
        for _ in 0..2 {
            for _ in 0..8 {
                bench.round(&after, usize::MAX);
            }
            let (diff, observed) = (bench.lab.diff(&after), &bench.lab.world.observed);
            let retired = retired_queues::list(&diff, observed);
            assert!(retired.iter().any(|queue| queue.name == QUEUE && queue.strands_messages), "{kind}");
            let down = QueueFindings { unavailable: [QUEUE.to_owned()].into(), ..QueueFindings::default() };
            assert_eq!(troubles(&diff.desired, &diff.change_list.draining, &down, &BTreeMap::new()).len(), 1);
            let marker =
                observed.bindings_to(&Destination::Queue(QUEUE.into())).next().expect("marked").clone();
            bench.lab.world.write(&Write::Unbind(marker)).expect("deleted by hand");
        }
    }
}
