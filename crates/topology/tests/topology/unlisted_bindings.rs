//! Bindings that applications made to a work queue, and how a plan shows that they were deleted with it.

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::world::Write;
use redrive_topology::model::{Args, Binding, Destination, Exchange, Queue, QueueType};
use redrive_topology::spec::{PipelineSpec, SourceOwnership};
use redrive_topology::unlisted_bindings::{are_lost, unlisted};

fn billing() -> Binding {
    Binding {
        source: "billing".into(),
        destination: Destination::Queue("orders".into()),
        routing_key: "audit.#".into(),
        arguments: Args::from([("team".to_owned(), "billing".into())]),
    }
}

fn write(lab: &mut Lab, write: &Write) {
    lab.world.write(write).unwrap();
}

/// A complete pipeline with an unlisted binding.
fn bound() -> Lab {
    let mut lab = Lab::with((4, 3, 6), &checked(&orders()));
    let exchange =
        Exchange { name: "billing".into(), kind: "topic".into(), internal: false, arguments: Args::new() };
    write(&mut lab, &Write::PutExchange(exchange));
    write(&mut lab, &Write::Bind(billing()));
    lab
}

fn found(lab: &Lab, spec: &PipelineSpec) -> Vec<Binding> {
    let pipeline = checked(spec);
    unlisted(&pipeline, &lab.diff(&pipeline).desired, &lab.world.observed)
}

fn loses(lab: &Lab) -> bool {
    let pipeline = checked(&orders());
    are_lost("orders", &lab.diff(&pipeline).change_list)
}

#[test]
fn only_foreign_bindings_are_unlisted() {
    let lab = bound();
    assert_eq!(found(&lab, &orders()), [billing()]);
    let mut spec = orders();
    spec.source.exclusive_bindings = true;
    assert_eq!(found(&lab, &spec), [], "they are removed");
    let mut spec = orders();
    spec.source.ownership = SourceOwnership::External;
    assert_eq!(found(&lab, &spec), [], "the application declares the queue");
}

#[test]
fn bindings_of_a_deleted_queue_are_lost_even_if_another_user_redeclares_it() {
    let mut lab = bound();
    assert!(!loses(&lab));
    let queue = lab.world.observed.queues["orders"].clone();
    write(&mut lab, &Write::DeleteQueue("orders".into()));
    assert!(loses(&lab));
    let kind = ("x-queue-type".to_owned(), "quorum".into());
    let arguments = queue.arguments.into_iter().chain([kind]).collect();
    let again = Queue { name: "orders".into(), kind: QueueType::Quorum, arguments };
    write(&mut lab, &Write::PutQueue(again));
    // The other user also binds the new queue.
    write(&mut lab, &Write::Bind(Binding { routing_key: "other".into(), ..billing() }));
    assert!(loses(&lab));
}

#[test]
fn manually_removed_binding_does_not_count_as_lost() {
    let mut lab = bound();
    write(&mut lab, &Write::Unbind(billing()));
    assert!(!loses(&lab));
}
