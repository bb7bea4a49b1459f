//! The parking lot of a pipeline with an External DLQ.

use redrive_resources::RetryPipelineSpec;
use redrive_testkit::lab::{Lab, checked};
use redrive_testkit::world::Write;
use redrive_topology::model::{Args, ObjectKey, Queue, QueueType};
use redrive_topology::ownership::is_marked;
use redrive_topology::validate::Pipeline;
use serde_json::json;

const PARKING_LOT: &str = "orders.redrive.parking";

fn external(has_parking_lot: bool) -> Pipeline {
    let spec = json!({
        "broker": {"secretRef": {"name": "rabbit"}}, "source": {"ownership": "External", "queue": {"name": "orders"}},
        "deadLetter": {"ownership": "External", "name": "dead", "parkingLot": has_parking_lot},
    });
    checked(&serde_json::from_value::<RetryPipelineSpec>(spec).unwrap().to_topology())
}

fn with_parking_lot() -> Pipeline {
    external(true)
}

fn with_queues(names: &[&str]) -> Lab {
    let mut lab = Lab::new((4, 3, 6));
    for name in names {
        let arguments = Args::from([("x-queue-type".to_owned(), "quorum".into())]);
        let queue = Queue { name: (*name).to_owned(), kind: QueueType::Quorum, arguments };
        lab.world.write(&Write::PutQueue(queue)).unwrap();
    }
    lab
}

fn deleted_with_the_pipeline(lab: &Lab) -> Vec<String> {
    let change_list = lab.removal(false, |removal| removal.delete());
    change_list.steps.iter().filter_map(|planned| Some(planned.step.deleted()?.name().to_owned())).collect()
}

#[test]
fn only_the_parking_lot_is_marked_after_a_crash_at_any_write() {
    for writes in 0..6 {
        let mut lab = with_queues(&["orders", "dead"]);
        lab.crash(&with_parking_lot(), writes, false);
        assert_eq!(lab.settle(&with_parking_lot()).change_list.blocked, []);
        let marked = ["orders", "dead", PARKING_LOT].map(|queue| is_marked(&lab.world.observed, queue));
        assert_eq!(marked, [false, false, true]);
        assert_eq!(deleted_with_the_pipeline(&lab), [PARKING_LOT, "orders.return.replay"]);
    }
}

#[test]
fn parking_lot_is_kept_without_its_setting_and_reported_if_it_is_lost() {
    let mut lab = with_queues(&["orders", "dead"]);
    lab.settle(&with_parking_lot());
    assert_eq!(lab.settle(&external(false)).change_list.blocked, []);
    assert!(lab.world.observed.queues.contains_key(PARKING_LOT));
    lab.world.write(&Write::DeleteQueue(PARKING_LOT.to_owned())).unwrap();
    assert_eq!(lab.diff(&with_parking_lot()).missing, [ObjectKey::Queue(PARKING_LOT.to_owned())]);
}

#[test]
fn existing_queue_with_the_name_of_the_parking_lot_is_never_deleted() {
    let mut lab = with_queues(&["orders", "dead", PARKING_LOT]);
    lab.settle(&with_parking_lot());
    assert_eq!(deleted_with_the_pipeline(&lab), ["orders.return.replay"]);
}

#[test]
fn parking_lot_of_another_pipeline_is_a_conflict_until_it_is_taken_over() {
    let mut lab = with_queues(&["orders", "dead"]);
    let mut other = with_parking_lot();
    other.identity.cluster = "other".to_owned();
    lab.settle(&other);
    lab.inventory.clear();
    let change_list = lab.diff(&with_parking_lot()).change_list;
    assert!(
        change_list.steps.is_empty() && change_list.blocked[0].why.contains("take-over: \"other/"),
        "{change_list}"
    );

    let mut successor = with_parking_lot();
    successor.identity.previous_owners =
        vec![[other.identity.cluster, other.identity.namespace, other.identity.name]];
    lab.settle(&successor);
    assert_eq!(lab.diff(&with_parking_lot()).change_list.blocked, []);
}
