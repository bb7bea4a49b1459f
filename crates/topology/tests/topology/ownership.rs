//! Ownership of objects, shared exchanges, and objects that must not be deleted.

use std::collections::BTreeSet;

use redrive_testkit::lab::{Lab, checked, identity, orders};
use redrive_testkit::world::{World, Write};
use redrive_topology::change_list::{BlockedBy, ChangeList, Step};
use redrive_topology::model::{
    ApplyTo, Args, Binding, Destination, Exchange, ObjectKey, Policy, Queue, QueueType,
};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::ownership::{
    MarkerOwnership, QueueClaim, RecordState, adopted_marker, marker, marker_ownership, owner_exchange,
    owner_of, winner,
};
use redrive_topology::spec::{Delays, ExchangeSpec, Identity, PipelineSpec, SourceOwnership};
use redrive_topology::validate::validate;

const NEW: (u32, u32, u32) = (4, 3, 6);

fn with(change: impl FnOnce(&mut PipelineSpec)) -> PipelineSpec {
    let mut spec = orders();
    change(&mut spec);
    spec
}

fn queue(name: &str) -> Destination {
    Destination::Queue(name.into())
}

fn exchange(name: &str) -> Destination {
    Destination::Exchange(name.into())
}

fn bound(source: &str, destination: Destination, key: &str) -> Binding {
    Binding { source: source.into(), destination, routing_key: key.into(), arguments: Args::new() }
}

fn public(name: &str, kind: &str, arguments: Args) -> Write {
    Write::PutExchange(Exchange { name: name.into(), kind: kind.into(), internal: false, arguments })
}

fn classic(name: &str, arguments: Args) -> Write {
    let kind = ("x-queue-type".to_owned(), "classic".into());
    let arguments = arguments.into_iter().chain([kind]).collect();
    Write::PutQueue(Queue { name: name.into(), kind: QueueType::Classic, arguments })
}

fn write(lab: &mut Lab, write: &Write) {
    lab.world.write(write).expect("the write is taken");
}

fn blocked(lab: &Lab, spec: &PipelineSpec) -> Vec<(BlockedBy, String)> {
    let blocked = lab.diff(&checked(spec)).change_list.blocked;
    blocked.into_iter().map(|found| (found.by, found.object)).collect()
}

fn policy_on_billing(key: &str) -> Write {
    Write::PutPolicy(Policy {
        name: "theirs".into(),
        pattern: "^billing".into(),
        apply_to: ApplyTo::All,
        priority: 1,
        definition: [(key.to_owned(), "orders.exchange".into())].into(),
    })
}

#[test]
fn markers_determine_the_ownership_of_an_object() {
    let us = identity("orders");
    let recreated = Identity { uid: "uid-2".into(), ..us.clone() };
    let other = identity("billing");
    let stands = |marks: &[Binding]| {
        let mut world = World::default();
        world.write(&Write::PutExchange(owner_exchange())).expect("the owner exchange");
        world.write(&classic("q", Args::new())).expect("a queue");
        for mark in marks {
            world.write(&Write::Bind(mark.clone())).expect("a marker");
        }
        marker_ownership(&world.observed, &queue("q"), &us)
    };
    let mark = |owner: &Identity| marker(owner, queue("q"));
    assert_eq!(stands(&[]), MarkerOwnership::Unmarked);
    assert_eq!(stands(&[mark(&us)]), MarkerOwnership::Owned { adopted: false, others: vec![] });
    assert_eq!(
        stands(&[adopted_marker(&us, queue("q"))]),
        MarkerOwnership::Owned { adopted: true, others: vec![] }
    );
    assert_eq!(
        stands(&[mark(&us), mark(&other)]),
        MarkerOwnership::Owned { adopted: false, others: vec![other.clone()] }
    );
    assert_eq!(
        stands(&[mark(&recreated)]),
        MarkerOwnership::Inherited { adopted: false, stale: vec![mark(&recreated)], others: vec![] }
    );
    assert_eq!(stands(&[mark(&other)]), MarkerOwnership::Foreign { adopted: false, owners: vec![other] });
    let unreadable = bound(OWNER_EXCHANGE, queue("q"), "odd");
    assert!(matches!(stands(&[unreadable]), MarkerOwnership::Foreign { .. }));
    assert_eq!(owner_of(&mark(&us)), Some(us.clone()));
}

#[test]
fn the_older_claim_wins_and_then_the_smaller_uid() {
    let claim = |created, uid: &str| QueueClaim { created, uid: uid.into(), who: "x".into() };
    let claims = [claim(5, "a"), claim(4, "c"), claim(4, "b")];
    assert_eq!(winner(&claims).map(|claim| claim.uid.as_str()), Some("b"));
}

#[test]
fn a_resource_that_was_recreated_takes_its_objects_over() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.inventory.clear();
    let anew = Identity { uid: "uid-2".into(), ..identity("orders") };
    let pipeline = validate(anew.clone(), orders()).expect("a pipeline");
    let diff = lab.settle(&pipeline);
    assert_eq!(diff.change_list.blocked, []);
    let stands = marker_ownership(&lab.world.observed, &queue("orders.dlq"), &anew);
    assert_eq!(stands, MarkerOwnership::Owned { adopted: false, others: vec![] });
}

#[test]
fn adopted_object_stays_adopted_when_the_status_is_lost() {
    let pipeline = checked(&orders());
    let mut lab = Lab::new(NEW);
    write(&mut lab, &public("orders.exchange", "topic", Args::new()));
    lab.adopt = true;
    lab.settle(&pipeline);
    lab.inventory.clear();
    lab.adopt = false;
    lab.settle(&pipeline);
    let key = ObjectKey::Exchange("orders.exchange".into());
    assert_eq!(lab.state(&key), Some(RecordState::Adopted));
    let change_list = lab.removal(false, |removal| removal.delete());
    assert!(!change_list.steps.iter().any(|p| p.step == Step::DeleteExchange("orders.exchange".into())));
}

#[test]
fn interrupted_adoption_is_still_recorded_as_adopted() {
    let pipeline = checked(&orders());
    let mut lab = Lab::new(NEW);
    write(&mut lab, &public("orders.exchange", "topic", Args::new()));
    lab.adopt = true;
    lab.crash(&pipeline, 1, false);
    lab.settle(&pipeline);
    assert_eq!(lab.state(&ObjectKey::Exchange("orders.exchange".into())), Some(RecordState::Adopted));
}

#[test]
fn manually_redeclared_queue_is_adopted_and_never_deleted() {
    let pipeline = checked(&orders());
    let mut lab = Lab::with(NEW, &pipeline);
    let parked = lab.world.observed.queues["orders.dlq"].clone();
    write(&mut lab, &Write::DeleteQueue("orders.dlq".into()));
    lab.world.observed.queues.insert("orders.dlq".into(), parked);
    lab.settle(&pipeline);
    assert_eq!(lab.state(&ObjectKey::Queue("orders.dlq".into())), Some(RecordState::Adopted));
    assert!(!lab.removal(false, |removal| removal.delete()).to_string().contains("- queue    orders.dlq"));
}

#[test]
fn second_owner_of_a_queue_blocks_only_a_pipeline_that_has_not_recorded_it() {
    let pipeline = checked(&orders());
    let mut lab = Lab::with(NEW, &pipeline);
    write(&mut lab, &Write::Bind(marker(&identity("billing"), queue("orders.dlq"))));
    assert_eq!(blocked(&lab, &orders()), [], "who has recorded it keeps it");
    let change_list = lab.removal(false, |removal| removal.delete());
    assert!(!change_list.to_string().contains("- queue    orders.dlq"), "and deletes only what is its own");
    lab.inventory.clear();
    assert_eq!(blocked(&lab, &orders()), [(BlockedBy::Conflict, "queue orders.dlq".into())]);
}

// A shared exchange

fn two_pipelines() -> (Lab, Lab) {
    let first = Lab::with(NEW, &checked(&orders()));
    let spec = with(|spec| spec.source.queue = "billing".into());
    let pipeline = validate(identity("billing"), spec).expect("a pipeline");
    let mut second = Lab::new(NEW);
    second.world = first.world.clone();
    second.settle(&pipeline);
    (first, second)
}

#[test]
fn shared_exchange_is_kept_for_its_remaining_owner() {
    let (mut first, second) = two_pipelines();
    first.world = second.world.clone();
    let change_list = first.removal(false, |removal| removal.delete());
    assert!(!change_list.to_string().contains("- exchange orders.exchange"), "{change_list}");
    first.world.apply(&change_list);
    let us = identity("billing");
    let stands = marker_ownership(&first.world.observed, &exchange("orders.exchange"), &us);
    assert_eq!(stands, MarkerOwnership::Owned { adopted: false, others: vec![] });
}

#[test]
fn exchange_of_another_pipeline_with_other_settings_is_a_conflict() {
    let (first, _) = two_pipelines();
    let spec = with(|spec| {
        spec.source.queue = "billing".into();
        spec.source.exchange = Some(ExchangeSpec { name: "orders.exchange".into(), kind: "direct".into() });
    });
    let pipeline = validate(identity("billing"), spec).expect("a pipeline");
    let mut second = Lab::new(NEW);
    second.world = first.world;
    let change_list = second.diff(&pipeline).change_list;
    assert!(change_list.steps.is_empty());
    assert!(
        change_list
            .to_string()
            .contains("belongs to shop/orders as well, and type is topic instead of direct"),
        "{change_list}"
    );
}

#[test]
fn exchange_adopted_by_its_first_owner_is_adopted_by_the_second() {
    let mut first = Lab::new(NEW);
    write(&mut first, &public("orders.exchange", "topic", Args::new()));
    first.adopt = true;
    first.settle(&checked(&orders()));
    let spec = with(|spec| spec.source.queue = "billing".into());
    let pipeline = validate(identity("billing"), spec).expect("a pipeline");
    let mut second = Lab::new(NEW);
    second.world = first.world.clone();
    second.settle(&pipeline);
    assert_eq!(second.state(&ObjectKey::Exchange("orders.exchange".into())), Some(RecordState::Adopted));
}

// Removal guards

fn deletes_exchange(lab: &Lab, name: &str) -> bool {
    let change_list = lab.removal(false, |removal| removal.delete());
    change_list.steps.iter().any(|planned| planned.step == Step::DeleteExchange(name.into()))
}

#[test]
fn removal_keeps_a_foreign_queues_dead_letter_exchange_and_its_destinations() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    assert!(deletes_exchange(&lab, "orders.dlx"));
    let way = Args::from([("x-dead-letter-exchange".to_owned(), "orders.dlx".into())]);
    write(&mut lab, &classic("foreign", way));
    for name in ["orders.dlx", "orders.dlx.alt", "orders.dlx.fallback", "orders.dlx.dead", "orders.dlx.rest"]
    {
        assert!(!deletes_exchange(&lab, name), "{name}");
    }
    assert!(deletes_exchange(&lab, "orders.return.0"));
}

#[test]
fn removal_keeps_an_exchange_that_a_foreign_policy_names() {
    for key in ["dead-letter-exchange", "alternate-exchange"] {
        let mut lab = Lab::with(NEW, &checked(&orders()));
        write(&mut lab, &policy_on_billing(key));
        assert!(!deletes_exchange(&lab, "orders.exchange"), "{key}");
    }
}

#[test]
fn removal_keeps_an_exchange_that_is_an_alternate_or_has_foreign_bindings() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    assert!(deletes_exchange(&lab, "orders.exchange"));
    let mut alternate = lab.clone();
    let arguments = Args::from([("alternate-exchange".to_owned(), "orders.exchange".into())]);
    write(&mut alternate, &public("billing", "topic", arguments));
    assert!(!deletes_exchange(&alternate, "orders.exchange"));
    let mut leading = lab.clone();
    write(&mut leading, &public("billing", "topic", Args::new()));
    write(&mut leading, &Write::Bind(bound("billing", exchange("orders.exchange"), "#")));
    assert!(!deletes_exchange(&leading, "orders.exchange"));
    write(&mut lab, &classic("archive", Args::new()));
    write(&mut lab, &Write::Bind(bound("orders.exchange", queue("archive"), "#")));
    assert!(!deletes_exchange(&lab, "orders.exchange"));
}

#[test]
fn obsolete_queue_is_kept_until_it_is_proven_empty_and_unreachable() {
    let shorter = checked(&with(|spec| spec.delays = Delays::List(vec![5_000])));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.round(&shorter, |_, _| {});
    lab.round(&shorter, |_, _| {});
    let proven: BTreeSet<String> = ["orders.retry.1".to_owned()].into();
    let deletes = |lab: &Lab| lab.change_list(&shorter).contains("- queue    orders.retry.1");
    lab.proven_empty = proven.clone();
    assert!(deletes(&lab));
    let mut unproven = lab.clone();
    unproven.proven_empty.clear();
    assert!(!deletes(&unproven));
    let mut reached = lab.clone();
    write(&mut reached, &public("billing", "topic", Args::new()));
    write(&mut reached, &Write::Bind(bound("billing", queue("orders.retry.1"), "#")));
    assert!(!deletes(&reached));
    let way = [("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "orders.retry.1")];
    let way = way.map(|(key, value)| (key.to_owned(), value.into()));
    write(&mut lab, &classic("foreign", way.into()));
    assert!(!deletes(&lab));
}

/// QQ-07: 4.0 lists no bindings of a queue whose nodes were down when the other nodes started.
#[test]
fn unavailable_queue_is_neither_forgotten_nor_treated_as_empty() {
    let hide = |lab: &mut Lab, name: &str| {
        let markers: Vec<Binding> = lab.world.observed.bindings_to(&queue(name)).cloned().collect();
        markers.into_iter().for_each(|binding| write(lab, &Write::Unbind(binding)));
        lab.world.observed.unavailable.insert(name.to_owned());
    };
    // An unavailable queue must be proven empty too before the pipeline is deleted.
    let mut lab = Lab::with(NEW, &checked(&orders()));
    hide(&mut lab, "orders.dlq");
    let _ = lab.removal(false, |removal| {
        assert!(!removal.queues().contains(&"orders.dlq"), "not seen to be ours");
        assert!(removal.queues_to_prove().contains(&"orders.dlq"));
        ChangeList::default()
    });
    // An unavailable obsolete queue keeps draining.
    let shorter = checked(&with(|spec| spec.delays = Delays::List(vec![5_000])));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.round(&shorter, |_, _| {});
    lab.round(&shorter, |_, _| {});
    hide(&mut lab, "orders.retry.1");
    lab.proven_empty = ["orders.retry.1".to_owned()].into();
    let change_list = lab.diff(&shorter).change_list;
    assert!(change_list.draining.contains(&"orders.retry.1".to_owned()), "{change_list}");
    assert!(lab.diff(&shorter).forgotten.is_empty());
}

#[test]
fn adopted_bindings_are_released_and_not_deleted() {
    let mut spec = orders();
    spec.source.ownership = SourceOwnership::External;
    spec.source.exchange = None;
    let mut lab = Lab::new(NEW);
    write(&mut lab, &public("orders.exchange", "topic", Args::new()));
    let kind = Args::from([("x-queue-type".to_owned(), "quorum".into())]);
    write(
        &mut lab,
        &Write::PutQueue(Queue { name: "orders".into(), kind: QueueType::Quorum, arguments: kind }),
    );
    let theirs = bound("orders.exchange", queue("orders"), "orders.created");
    write(&mut lab, &Write::Bind(theirs.clone()));
    lab.settle(&checked(&spec));
    assert!(lab.removal(false, |removal| removal.unbind()).steps.is_empty());
    spec.source.bindings.clear();
    lab.settle(&checked(&spec));
    assert!(lab.world.observed.has_binding(&theirs));
}

#[test]
fn rebind_restores_the_bindings_that_a_removal_deleted() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    let before = lab.world.shape();
    let change_list = lab.removal(false, |removal| removal.unbind());
    lab.world.apply(&change_list);
    let change_list = lab.removal(false, |removal| removal.rebind());
    lab.world.apply(&change_list);
    assert_eq!(lab.world.shape(), before);
}
