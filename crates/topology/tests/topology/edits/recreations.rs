//! Queues that clients know by name are recreated after approval. Every message has exactly one route meanwhile, even
//! if the operator is killed at any write.

use std::collections::BTreeSet;

use redrive_testkit::full::sample;
use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::routing::Router;
use redrive_testkit::world::{Write, mix};
use redrive_topology::change_list::{BlockedBy, Step};
use redrive_topology::model::{Args, ObjectKey, QueueType};
use redrive_topology::spec::{BindingSpec, Delays, ExchangeSpec, Mode, PipelineSpec, SettingsSpec};
use redrive_topology::validate::Pipeline;

use super::bench::{Bench, ROUNDS};
use crate::edits::{Change, application, arguments, lab_with, native, poison, policies, with};

pub(super) const EDITS: [(&str, Change, Change); 15] = [
    ("Broker to Application", |_| {}, application),
    ("Application to Broker", application, |spec| spec.mode = Mode::Broker),
    ("None to Application", |spec| spec.mode = Mode::None, application),
    ("Application to Native", application, native),
    ("settings to arguments", policies_with_numbers, |spec| spec.settings = SettingsSpec::Arguments),
    ("settings to policies", arguments, policies),
    ("delivery limit in arguments", arguments, |spec| spec.source.delivery_limit = Some(9)),
    ("a client's delay", application, |spec| spec.delays = Delays::List(vec![5_000, 60_000])),
    ("a client's retry less", application, |spec| spec.delays = Delays::List(vec![5_000])),
    ("a client's retry queues' type", application, |spec| spec.retry_type = QueueType::Classic),
    ("a client's DLQ type", application, |spec| spec.dead_letter.kind = QueueType::Classic),
    ("a client's parking lot", application_with_parking, |spec| spec.dead_letter.kind = QueueType::Classic),
    ("a client's DLQ name", application, |spec| spec.dead_letter.template = "{queue}_error".into()),
    ("a client's first category", application, |spec| spec.dead_letter.quarantine = poison()),
    (
        "a classic source's first limit",
        |spec| spec.source.kind = QueueType::Classic,
        |spec| {
            spec.source.max_length = Some(1_000);
        },
    ),
];

/// Recreations that need no approval, because they affect no client.
pub(super) const TEMPORARY_QUEUES: [(&str, Change, Change); 3] = [
    ("DLQ type", with_graves, |spec| spec.dead_letter.kind = QueueType::Classic),
    ("DLQ size", with_graves, |spec| spec.dead_letter.group_size = Some(3)),
    ("DLQ numbers in arguments", arguments, |spec| spec.dead_letter.retention = Some(604_800_000)),
];

fn with_graves(spec: &mut PipelineSpec) {
    spec.dead_letter.quarantine = poison();
    spec.dead_letter.parking_lot = true;
}

fn application_with_parking(spec: &mut PipelineSpec) {
    application(spec);
    spec.dead_letter.parking_lot = true;
}

fn policies_with_numbers(spec: &mut PipelineSpec) {
    arguments(spec);
    policies(spec);
}

/// The pending plan's hash.
pub(super) fn asked(lab: &Lab, pipeline: &Pipeline, name: &str) -> String {
    let diff = lab.diff(pipeline);
    assert!(!diff.change_list.blocked.is_empty(), "{name} waits: {}", diff.change_list);
    for blocked in &diff.change_list.blocked {
        assert_eq!(blocked.by, BlockedBy::AwaitsConsent, "{name}: {blocked}");
    }
    assert_eq!(diff.change_list.steps, [], "{name}");
    let pending = diff.change_list.pending.expect("a plan to consent to");
    assert!(
        diff.change_list.blocked[0].why.contains(&pending.hash),
        "{name}: {}",
        diff.change_list.blocked[0]
    );
    pending.hash
}

#[test]
fn approved_edit_is_applied_and_keeps_every_message() {
    for (name, before, edit) in EDITS {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        let mut bench = Bench::new(&before, 1);
        bench.lab.consent = Some("another hash".to_owned());
        let hash = asked(&bench.lab, &after, name);
        bench.lab.consent = Some(hash);
        bench.finish(&after);
        assert_as_new(&bench.lab, &after, name);
    }
}

/// Checks that the queues equal those of a new pipeline with this spec, and that no temporary object remains.
fn assert_as_new(lab: &Lab, pipeline: &Pipeline, name: &str) {
    let mut new = lab_with(&pipeline.spec);
    new.settle(pipeline);
    let named = |lab: &Lab| lab.world.observed.queues.keys().cloned().collect::<BTreeSet<_>>();
    assert_eq!(named(lab), named(&new), "{name}");
    for (queue, found) in &lab.world.observed.queues {
        assert_eq!(found.arguments, new.world.observed.queues[queue].arguments, "{name}: {queue}");
    }
    let left = lab.world.observed.exchanges.keys().find(|exchange| exchange.contains(".moving"));
    assert_eq!(left, None, "{name}");
    assert!(!lab.inventory.keys().any(|key| key.name().contains(".moving")), "{name}");
}

fn seeds() -> Vec<u64> {
    sample("series of kills during each recreation of the model", (0..12).collect(), 4)
}

#[test]
fn recreation_keeps_one_route_per_message_if_the_operator_is_killed_at_any_write() {
    for (name, before, edit) in EDITS {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for seed in seeds() {
            let mut bench = Bench::new(&before, seed);
            bench.lab.consent = Some(asked(&bench.lab, &after, name));
            for turn in 0..40 {
                bench.round(&after, usize::try_from(mix(seed, turn) % 4).expect("small"));
            }
            bench.finish(&after);
            assert_as_new(&bench.lab, &after, name);
        }
    }
}

#[test]
fn dead_letter_queues_are_recreated_if_the_operator_is_killed_at_any_write() {
    for (name, before, edit) in TEMPORARY_QUEUES {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for seed in seeds() {
            let mut bench = Bench::new(&before, seed);
            assert_eq!(bench.lab.diff(&after).change_list.blocked, [], "{name}");
            for turn in 0..40 {
                bench.round(&after, usize::try_from(mix(seed, turn) % 4).expect("small"));
            }
            bench.finish(&after);
            assert_as_new(&bench.lab, &after, name);
        }
    }
}

/// A kill can leave a queue with the settings of one edit and without its marker, which the next edit finds.
#[test]
fn dead_letter_queues_follow_an_edit_that_arrives_after_a_kill() {
    let before = with(&orders(), with_graves);
    let first = checked(&with(&before, |spec| spec.dead_letter.kind = QueueType::Classic));
    let next_edits: [Change; 2] =
        [|spec| spec.source.delivery_limit = Some(9), |spec| spec.dead_letter.group_size = Some(3)];
    for rounds in 0..8 {
        let on_the_way = Bench::on_the_way(&before, &first, 0, rounds);
        for writes in 1..=6 {
            for edit in next_edits {
                let next = checked(&with(&before, edit));
                let mut bench = on_the_way.clone();
                bench.round(&first, writes);
                bench.finish(&next);
                assert_as_new(&bench.lab, &next, &format!("{rounds} rounds and {writes} writes"));
            }
        }
    }
}

/// The pipeline is Ready meanwhile, and publishers rely on that.
#[test]
fn renamed_exchange_routes_messages_throughout_the_recreation() {
    let rename = |spec: &mut PipelineSpec| {
        arguments(spec);
        let name = "shop".to_owned();
        spec.source.bindings = vec![BindingSpec::new(name.clone(), "orders.created")];
        spec.source.exchange = Some(ExchangeSpec { name, kind: "topic".to_owned() });
    };
    let after = checked(&with(&orders(), rename));
    let mut bench = Bench::new(&orders(), 1);
    bench.lab.consent = Some(asked(&bench.lab, &after, "renamed exchange"));
    // The old exchange is being removed, so its route is not checked.
    bench.is_damaged = true;
    for _ in 0..ROUNDS {
        let is_done = bench.round(&after, usize::MAX).change_list.is_empty();
        let outcomes = Router::new(&bench.lab.world.observed).route("shop", &Args::new(), "orders.created");
        assert!(outcomes.len() == 1 && outcomes.iter().all(|queues| queues.len() == 1), "{outcomes:?}");
        assert_eq!(bench.held(), bench.total, "no message is lost");
        if is_done {
            return assert_as_new(&bench.lab, &after, "renamed exchange");
        }
    }
    panic!("it does not settle:\n{}", bench.lab.change_list(&after));
}

#[test]
fn edit_reverted_during_a_recreation_restores_the_original_queues() {
    for (name, before, edit) in EDITS {
        let before = with(&orders(), before);
        let (then, after) = (checked(&before), checked(&with(&before, edit)));
        for rounds in 0..12 {
            let mut bench = Bench::new(&before, 3);
            bench.lab.consent = Some(asked(&bench.lab, &after, name));
            for _ in 0..rounds {
                bench.round(&after, usize::MAX);
            }
            // The revert counts as an edit, although its spec was applied before.
            bench.lab.applied = None;
            // Queues that were already recreated are recreated again.
            bench.lab.consent = bench.lab.diff(&then).change_list.pending.map(|pending| pending.hash);
            bench.finish(&then);
            assert_as_new(&bench.lab, &then, name);
        }
    }
}

#[test]
fn pipeline_deleted_during_a_recreation_leaves_no_queue_or_exchange() {
    for (name, before, edit) in EDITS {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for rounds in 0..12 {
            let mut bench = Bench::new(&before, 5);
            bench.lab.consent = Some(asked(&bench.lab, &after, name));
            for _ in 0..rounds {
                bench.round(&after, usize::MAX);
            }
            // An object that was still a destination is deleted in the next pass.
            for _ in 0..3 {
                let change_list = bench.lab.removal(false, |removal| removal.delete());
                bench.lab.world.apply(&change_list);
            }
            let observed = &bench.lab.world.observed;
            assert_eq!(observed.queues.len(), 0, "{name} {rounds}: {:?}", observed.queues.keys());
            let left: Vec<&String> =
                observed.exchanges.keys().filter(|left| *left != "redrive.owner").collect();
            assert_eq!(left, Vec::<&String>::new(), "{name} {rounds}");
        }
    }
}

#[test]
fn foreign_binding_blocks_a_recreation_until_the_spec_lists_it() {
    let mut lab = lab_with(&orders());
    let mut strange = lab.world.observed.bindings_from("orders.exchange").next().expect("ours").clone();
    strange.routing_key = "theirs".into();
    lab.world.write(&Write::Bind(strange)).expect("bound");
    let diff = lab.diff(&checked(&with(&orders(), application)));
    let text = diff.change_list.blocked[0].to_string();
    assert_eq!(diff.change_list.blocked[0].by, BlockedBy::NotSupportedYet, "{text}");
    assert!(text.contains("\"theirs\"") && text.contains("list it in source.bindings"), "{text}");
    // Listing the binding in the same edit is enough.
    let listed = |spec: &mut PipelineSpec| {
        application(spec);
        let binding = BindingSpec::new("orders.exchange", "theirs");
        spec.source.bindings.push(binding);
    };
    let diff = lab.diff(&checked(&with(&orders(), listed)));
    assert!(diff.change_list.pending.is_some(), "{}", diff.change_list);
}

#[test]
fn adopted_queue_is_not_recreated() {
    let mut lab = lab_with(&orders());
    let key = ObjectKey::Queue("orders".into());
    lab.inventory.get_mut(&key).expect("recorded").state = redrive_topology::ownership::RecordState::Adopted;
    let diff = lab.diff(&checked(&with(&orders(), application)));
    let text = diff.change_list.blocked[0].to_string();
    assert!(text.contains("queue orders was adopted or is shared"), "{text}");
    assert_eq!(diff.change_list.pending, None);
}

#[test]
fn different_edits_have_different_approval_hashes() {
    let lab = lab_with(&orders());
    let hashes: BTreeSet<String> =
        [application as Change, |spec: &mut PipelineSpec| spec.settings = SettingsSpec::Arguments]
            .into_iter()
            .filter_map(|edit| lab.diff(&checked(&with(&orders(), edit))).change_list.pending)
            .map(|pending| pending.hash)
            .collect();
    assert_eq!(hashes.len(), 2, "{hashes:?}");
    assert!(hashes.iter().all(|hash| hash.len() == 16), "{hashes:?}");
}

#[test]
fn deletion_postponed_during_a_recreation_keeps_one_route_per_message() {
    for (name, before, edit) in EDITS {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        for (rounds, was_unbound) in (0..12).flat_map(|rounds| [(rounds, false), (rounds, true)]) {
            let mut lab = Bench::on_the_way(&before, &after, 5, rounds).lab;
            if was_unbound {
                lab.world.apply(&lab.removal(false, |removal| removal.unbind()));
            }
            lab.world.apply(&lab.removal(false, |removal| removal.rebind()));
            let observed = &lab.world.observed;
            let outcomes = Router::new(observed).route("orders.exchange", &Args::new(), "orders.created");
            let expected = if observed.queues.contains_key("orders") { "orders" } else { "orders.moving" };
            assert_eq!(outcomes.iter().flatten().collect::<Vec<_>>(), [expected], "{name} {rounds}");
        }
    }
}

#[test]
fn no_route_leads_to_a_new_queue_that_does_not_respond() {
    for (name, before, edit) in EDITS.into_iter().chain(TEMPORARY_QUEUES) {
        let before = with(&orders(), before);
        let after = checked(&with(&before, edit));
        let mut lab = Bench::on_the_way(&before, &after, 5, 0).lab;
        let diff = lab.diff(&after);
        lab.inventory = diff.intended(&lab.inventory);
        for planned in diff.change_list.steps {
            if let Step::CreateQueue { queue, .. } = planned.step {
                lab.world.observed.unavailable.insert(queue.name.clone());
                lab.world.write(&Write::PutQueue(queue)).expect("declared");
            }
        }
        let change_list = lab.diff(&after).change_list;
        assert!(
            change_list.blocked.iter().any(|blocked| blocked.by == BlockedBy::Unavailable),
            "{name}: {change_list}"
        );
        assert_eq!(change_list.steps, [], "{name}");
    }
}
