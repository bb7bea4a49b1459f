//! A broker event affects a pipeline if it concerns one of its objects, and not otherwise.

use std::time::Duration;

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_topology::change_list::Step;
use redrive_topology::changes::{BrokerChange, OwnWrites, PipelineObjects};
use redrive_topology::model::{Args, Binding, Destination};
use redrive_topology::names::OWNER_EXCHANGE;

const NEW: (u32, u32, u32) = (4, 3, 6);

/// A vhost with `orders`, and the objects that concern it.
fn known() -> (Lab, PipelineObjects) {
    let pipeline = checked(&orders());
    let lab = Lab::with(NEW, &pipeline);
    let known = PipelineObjects::of(&pipeline, &lab.inventory);
    (lab, known)
}

fn queue(name: &str) -> Destination {
    Destination::Queue(name.to_owned())
}

fn exchange(name: &str) -> Destination {
    Destination::Exchange(name.to_owned())
}

fn binding(source: &str, destination: Destination) -> Binding {
    Binding { source: source.to_owned(), destination, routing_key: "k".to_owned(), arguments: Args::new() }
}

#[test]
fn events_of_declared_objects_affect_the_pipeline() {
    let (lab, known) = known();
    let observed = &lab.world.observed;
    let queues = observed.queues.keys().map(|name| queue(name));
    let exchanges = observed.exchanges.keys().map(|name| exchange(name));
    let objects: Vec<Destination> = queues.chain(exchanges).collect();
    assert!(objects.len() > 12, "{objects:?}");
    for object in objects {
        assert!(known.concerns(&BrokerChange::Deleted(object.clone())), "{object}");
        assert!(known.concerns(&BrokerChange::Declared(object.clone())), "{object}");
    }
    for binding in observed.bindings() {
        assert!(known.concerns(&BrokerChange::Unbound(binding.clone())), "{binding}");
    }
}

#[test]
fn events_of_similarly_named_objects_do_not_affect_the_pipeline() {
    let (_, known) = known();
    for theirs in [queue("order"), queue("orders.retry.9"), exchange("orders"), queue("orders.exchange")] {
        assert!(!known.concerns(&BrokerChange::Deleted(theirs.clone())), "{theirs}");
        assert!(!known.concerns(&BrokerChange::Declared(theirs.clone())), "{theirs}");
    }
}

#[test]
fn foreign_binding_affects_the_pipeline_by_its_destination_or_a_closed_source() {
    let (_, known) = known();
    let concerns = |source: &str, to: Destination| {
        let binding = binding(source, to);
        let (bound, unbound) = (BrokerChange::Bound(binding.clone()), BrokerChange::Unbound(binding));
        assert_eq!(known.concerns(&bound), known.concerns(&unbound));
        known.concerns(&bound)
    };
    assert!(concerns("amq.topic", queue("orders")), "onto our queue");
    assert!(concerns("orders.return.0", queue("spy")), "out of the way back");
    assert!(concerns("orders.dlx.guard", queue("spy")), "out of the chain");
    assert!(!concerns("orders.exchange", queue("other")), "others subscribe there as well");
    assert!(!concerns(OWNER_EXCHANGE, queue("other")), "the marker of somebody else");
    assert!(!concerns("amq.topic", queue("other")));
}

#[test]
fn policy_and_vhost_events_affect_every_pipeline() {
    let (_, known) = known();
    assert!(known.concerns(&BrokerChange::PolicySet("any".to_owned())));
    assert!(known.concerns(&BrokerChange::PolicyCleared("any".to_owned())));
    assert!(known.concerns(&BrokerChange::Vhost));
}

/// The same event a second time is another user's change.
#[test]
fn each_step_of_a_plan_is_recognized_once_as_an_own_write() {
    let mut spec = orders();
    spec.dead_letter.retention = Some(86_400_000);
    let pipeline = checked(&spec);
    let lab = Lab::new(NEW);
    let change_list = lab.diff(&pipeline).change_list;
    let mut own = OwnWrites::default();
    let steps: Vec<Step> = change_list.steps.iter().map(|planned| planned.step.clone()).collect();
    assert!(steps.len() > 20, "{change_list}");
    for step in &steps {
        own.expect(&BrokerChange::of(step), Duration::ZERO);
    }
    for step in &steps {
        assert!(own.is_own(&BrokerChange::of(step), Duration::from_secs(1)), "{step:?}");
    }
    for step in &steps {
        assert!(!own.is_own(&BrokerChange::of(step), Duration::from_secs(1)), "somebody else's: {step:?}");
    }
}
