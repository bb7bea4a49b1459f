//! The queue of originals, and the queue of recent errors with its exchange.

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::world::Write;
use redrive_topology::change_list::{ChangeList, Step};
use redrive_topology::diff::{at_most_once_queues, diff};
use redrive_topology::model::{ApplyTo, Arg, Args, Destination, ObjectKey, Policy, Queue, QueueType};
use redrive_topology::names::{OWNER_EXCHANGE, replay_lock};
use redrive_topology::ownership::{RecordState, is_marked};
use redrive_topology::retired_queues;
use redrive_topology::spec::{Delays, Mode, PipelineSpec, SourceOwnership};
use redrive_topology::validate::Pipeline;

const VERSION: (u32, u32, u32) = (4, 3, 6);
const ORIGINALS: &str = "orders.redrive.originals";
const ERRORS: &str = "orders.redrive.errors";

fn managed() -> PipelineSpec {
    PipelineSpec { keeps_originals: true, has_recent_errors: true, ..orders() }
}

fn external() -> PipelineSpec {
    let delays = Delays::List(Vec::new());
    let mut spec = PipelineSpec { keeps_originals: true, mode: Mode::None, delays, ..orders() };
    spec.source.ownership = SourceOwnership::External;
    spec.source.exchange = None;
    spec.source.bindings.clear();
    spec.dead_letter.is_external = true;
    spec
}

fn declare_queue(lab: &mut Lab, name: &str) {
    let arguments = [("x-queue-type", "quorum".into()), ("x-overflow", "reject-publish".into())];
    let arguments = arguments.into_iter().chain([("x-delivery-limit", Arg::Int(-1))]);
    let arguments = arguments.map(|(key, value)| (key.to_owned(), value)).collect();
    let queue = Queue { name: name.to_owned(), kind: QueueType::Quorum, arguments };
    lab.world.write(&Write::PutQueue(queue)).unwrap();
}

/// A vhost in which the spec is applied, before its first replay.
fn applied(spec: &PipelineSpec) -> Lab {
    let mut lab = Lab::new(VERSION);
    if spec.dead_letter.is_external {
        declare_queue(&mut lab, "orders");
        declare_queue(&mut lab, "orders.dlq");
    }
    assert_eq!(lab.settle(&checked(spec)).change_list.blocked, []);
    lab
}

/// Answers a replay's request as the operator does, and returns the change list.
fn request_originals(lab: &mut Lab, spec: &PipelineSpec) -> ChangeList {
    let pipeline = Pipeline { requested_queue: Some(ORIGINALS.to_owned()), ..checked(spec) };
    let reduced = lab.compare(&pipeline, |input| {
        let mut diff = diff(input);
        diff.keep_only_requested_queue(input);
        diff
    });
    lab.inventory = reduced.intended(&lab.inventory);
    lab.world.apply(&reduced.change_list);
    reduced.change_list
}

/// A vhost with three kept originals.
fn with_originals(spec: &PipelineSpec) -> Lab {
    let mut lab = applied(spec);
    request_originals(&mut lab, spec);
    lab.world.fill(ORIGINALS, 3);
    assert_eq!(lab.drift(&checked(spec)), [""; 0]);
    assert!(lab.settle(&checked(spec)).change_list.is_empty());
    lab
}

/// The same vhost as version 7f8b5ca leaves it.
fn without_markers(spec: &PipelineSpec) -> Lab {
    let mut lab = with_originals(spec);
    let is_auxiliary = |name: &str| [ORIGINALS, ERRORS].contains(&name);
    lab.world.retain(|binding| binding.source != OWNER_EXCHANGE || !is_auxiliary(binding.destination.name()));
    lab.inventory.retain(|key, _| !is_auxiliary(key.name()));
    if spec.dead_letter.is_external {
        lab.world.write(&Write::DeleteExchange(OWNER_EXCHANGE.to_owned())).unwrap();
    } else {
        let observed = &mut lab.world.observed;
        observed.queues.get_mut(ERRORS).unwrap().arguments.insert("x-expires".into(), 3_600_000.into());
        observed.exchanges.get_mut(ERRORS).unwrap().auto_delete = true;
    }
    lab
}

fn count(lab: &Lab, queue: &str) -> Option<i64> {
    lab.world.observed.queues.get(queue)?.totals.messages
}

fn queue_key(name: &str) -> ObjectKey {
    ObjectKey::Queue(name.to_owned())
}

fn deleted(change_list: &ChangeList) -> Vec<ObjectKey> {
    change_list.steps.iter().filter_map(|planned| planned.step.deleted()).collect()
}

/// The queues that a deletion with `DeleteIfEmpty` waits for.
fn queues_to_prove(lab: &Lab) -> Vec<String> {
    let list = |removal: &redrive_topology::removal::Removal<'_>| ChangeList {
        draining: removal.queues_to_prove().into_iter().map(str::to_owned).collect(),
        ..ChangeList::default()
    };
    lab.removal(false, list).draining
}

#[test]
fn recent_errors_are_complete_and_owned_after_a_crash_at_any_write() {
    let pipeline = checked(&managed());
    let whole = applied(&managed()).world.shape();
    for writes in 0..80 {
        let mut lab = Lab::new(VERSION);
        lab.crash(&pipeline, writes, false);
        assert!(lab.settle(&pipeline).change_list.is_empty());
        assert_eq!(lab.world.shape(), whole);
        let states = [queue_key(ERRORS), ObjectKey::Exchange(ERRORS.to_owned())].map(|key| lab.state(&key));
        assert_eq!(states, [Some(RecordState::Created); 2]);
    }
    let to_queue = Destination::Queue(ERRORS.to_owned());
    assert!(whole.bindings.iter().any(|binding| binding.source == ERRORS && binding.destination == to_queue));
}

#[test]
fn queue_of_originals_is_declared_only_on_request() {
    for spec in [managed(), external()] {
        assert_eq!(count(&applied(&spec), ORIGINALS), None);
        let lab = with_originals(&spec);
        assert!(is_marked(&lab.world.observed, ORIGINALS));
        assert_eq!(lab.state(&queue_key(ORIGINALS)), Some(RecordState::Created));

        let spec = PipelineSpec { keeps_originals: false, ..spec };
        assert!(request_originals(&mut applied(&spec), &spec).is_empty());
    }
}

#[test]
fn request_for_originals_repairs_nothing_else() {
    let mut lab = applied(&managed());
    lab.world.write(&Write::DeleteQueue("orders.retry.0".to_owned())).unwrap();
    let change_list = request_originals(&mut lab, &managed());
    assert_eq!(
        Vec::from_iter(change_list.steps.iter().map(|one| one.step.object())),
        [Some(queue_key(ORIGINALS))]
    );
    assert_eq!(lab.diff(&checked(&managed())).missing, [queue_key("orders.retry.0")]);
}

#[test]
fn deleted_object_is_one_drift_and_is_repaired() {
    let cases = [
        (managed(), Write::DeleteQueue(ORIGINALS.to_owned())),
        (external(), Write::DeleteQueue(ORIGINALS.to_owned())),
        (managed(), Write::DeleteQueue(ERRORS.to_owned())),
        (managed(), Write::DeleteExchange(ERRORS.to_owned())),
    ];
    for (spec, damage) in cases {
        let mut lab = with_originals(&spec);
        let before = lab.world.shape();
        lab.world.write(&damage).unwrap();
        assert_eq!(lab.drift(&checked(&spec)).len(), 1, "{damage:?}");
        lab.settle(&checked(&spec));
        assert_eq!(lab.world.shape(), before);
    }
}

#[test]
fn objects_without_markers_are_taken_over_without_drift_after_a_crash_at_any_write() {
    for spec in [managed(), external()] {
        let pipeline = checked(&spec);
        for writes in 0..5 {
            let mut lab = without_markers(&spec);
            let before = lab.world.shape().queues;
            lab.crash(&pipeline, writes, false);
            assert_eq!(lab.drift(&pipeline), [""; 0]);
            assert!(lab.settle(&pipeline).change_list.is_empty());
            assert_eq!((lab.world.shape().queues, count(&lab, ORIGINALS)), (before, Some(3)));
            assert!(lab.inventory.values().all(|record| record.state == RecordState::Created));
            assert!(is_marked(&lab.world.observed, ORIGINALS));
            assert_eq!(is_marked(&lab.world.observed, ERRORS), spec.has_recent_errors);
        }
    }
}

#[test]
fn originals_outlast_the_setting_until_their_queue_is_empty_and_no_replay_runs() {
    for spec in [managed(), external()] {
        let mut lab = with_originals(&spec);
        let pipeline = checked(&PipelineSpec { keeps_originals: false, ..spec });
        let kept = lab.settle(&pipeline);
        assert!(kept.change_list.is_empty() && retired_queues::list(&kept, &lab.world.observed).is_empty());
        assert_eq!(count(&lab, ORIGINALS), Some(3));

        lab.world.fill(ORIGINALS, 0);
        declare_queue(&mut lab, &replay_lock("orders.dlq"));
        lab.settle(&pipeline);
        assert_eq!(count(&lab, ORIGINALS), Some(0));

        lab.world.write(&Write::DeleteQueue(replay_lock("orders.dlq"))).unwrap();
        assert_eq!(deleted(&lab.diff(&pipeline).change_list), [], "its emptiness is not proven yet");
        lab.settle(&pipeline);
        assert_eq!((count(&lab, ORIGINALS), lab.state(&queue_key(ORIGINALS))), (None, None));
    }
}

#[test]
fn queue_of_originals_is_untouched_by_edits_that_recreate_queues() {
    let mut lab = with_originals(&managed());
    lab.world.fill(ERRORS, 200);
    let mut spec = managed();
    spec.dead_letter.kind = QueueType::Classic;
    spec.source.single_active_consumer = true;
    let pipeline = checked(&spec);
    lab.consent = lab.diff(&pipeline).change_list.pending.map(|pending| pending.hash);
    assert!(lab.consent.is_some());
    for _ in 0..30 {
        lab.round(&pipeline, |_, _| {});
    }
    assert!(lab.diff(&pipeline).change_list.is_empty());
    let kinds = ["orders.dlq", ORIGINALS].map(|name| lab.world.observed.queues[name].kind);
    assert_eq!(kinds, [QueueType::Classic, QueueType::Quorum]);
    assert_eq!([count(&lab, ORIGINALS), count(&lab, ERRORS)], [Some(3), Some(200)]);
}

#[test]
fn samples_delay_no_edit() {
    let mut lab = applied(&managed());
    lab.world.fill(ERRORS, 200);
    assert!(lab.settle(&checked(&orders())).change_list.is_empty());
    assert_eq!(lab.world.shape(), applied(&orders()).world.shape());
}

#[test]
fn deletion_waits_for_originals_but_not_for_samples() {
    for spec in [managed(), external()] {
        for mut lab in [with_originals(&spec), without_markers(&spec)] {
            let is_taken_over = is_marked(&lab.world.observed, ORIGINALS);
            let awaited = queues_to_prove(&lab);
            assert!(awaited.contains(&ORIGINALS.to_owned()) && !awaited.contains(&ERRORS.to_owned()));
            let change_list = lab.removal(false, |removal| removal.delete());
            lab.world.apply(&change_list);
            let observed = &lab.world.observed;
            assert!(!observed.queues.contains_key(ORIGINALS));
            assert!(!observed.exchanges.contains_key("orders.return.replay"));
            // Without markers, these two expire by themselves.
            let is_left = observed.queues.contains_key(ERRORS) || observed.exchanges.contains_key(ERRORS);
            assert_eq!(is_left, spec.has_recent_errors && !is_taken_over);
        }
    }
}

#[test]
fn users_queue_with_the_name_of_the_originals_is_never_marked_or_deleted() {
    for spec in [managed(), external()] {
        let mut lab = with_originals(&spec);
        lab.world.write(&Write::DeleteQueue(ORIGINALS.to_owned())).unwrap();
        declare_queue(&mut lab, ORIGINALS);
        assert!(lab.settle(&checked(&spec)).change_list.is_empty());
        assert!(!is_marked(&lab.world.observed, ORIGINALS));
        assert!(!deleted(&lab.removal(false, |removal| removal.delete())).contains(&queue_key(ORIGINALS)));
    }
}

#[test]
fn recreated_pipeline_takes_over_the_originals() {
    for spec in [managed(), external()] {
        let mut lab = with_originals(&spec);
        lab.inventory.clear();
        lab.applied = None;
        let mut successor = checked(&spec);
        successor.identity.uid = "another".to_owned();
        assert!(lab.settle(&successor).change_list.is_empty());
        assert_eq!(lab.state(&queue_key(ORIGINALS)), Some(RecordState::Created));
        assert_eq!(count(&lab, ORIGINALS), Some(3));
    }
}

#[test]
fn policies_and_outages_of_auxiliary_queues_do_not_affect_the_pipeline() {
    let pipeline = checked(&managed());
    let mut lab = with_originals(&managed());
    let definition = Args::from([("max-length".to_owned(), 5.into()), ("expires".to_owned(), 60_000.into())]);
    let pattern = r"\.redrive\.".to_owned();
    let policy = Policy { name: "tidy".to_owned(), pattern, apply_to: ApplyTo::All, priority: 0, definition };
    lab.world.run(&Step::SetPolicy(policy));
    lab.world.observed.unavailable.insert(ERRORS.to_owned());
    lab.world.retain(|binding| binding.destination != Destination::Queue(ERRORS.to_owned()));

    let comparison = lab.diff(&pipeline);

    assert!(comparison.change_list.is_empty(), "{}", comparison.change_list);
    assert_eq!(at_most_once_queues(&comparison.desired, &lab.world.observed), [""; 0]);
}
