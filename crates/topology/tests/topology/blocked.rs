//! No route leads to an object that blocks a pipeline, or to a queue without a leader.

use std::collections::BTreeSet;

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::world::Write;
use redrive_topology::change_list::{BlockedBy, ChangeList, Step};
use redrive_topology::model::{ApplyTo, Destination, Exchange, ObjectKey, Policy, Queue, QueueType};
use redrive_topology::names::replay_lock;
use redrive_topology::observed::Leaderless::{self, NeverElected, NotConfigured, NotStarted, Undecided};
use redrive_topology::ownership::{RecordState, marker};
use redrive_topology::spec::{Delays, Identity, Mode, PipelineSpec, SourceOwnership};
use rstest::rstest;

const NEW: (u32, u32, u32) = (4, 3, 6);
const DLQ: &str = "orders.dlq";

fn with(change: impl FnOnce(&mut PipelineSpec)) -> PipelineSpec {
    let mut spec = orders();
    change(&mut spec);
    spec
}

fn bare(name: &str) -> Write {
    let arguments = [("x-queue-type".to_owned(), "quorum".into())].into();
    Write::PutQueue(Queue { name: name.into(), kind: QueueType::Quorum, arguments })
}

fn leads_to(change_list: &ChangeList, name: &str) -> bool {
    change_list.steps.iter().any(|planned| planned.step.target().is_some_and(|target| target.name() == name))
}

/// Runs three rounds, and checks that the pipeline is blocked and that no step routes to the object.
fn assert_avoids(lab: &mut Lab, spec: &PipelineSpec, name: &str) {
    for _ in 0..3 {
        let change_list = lab.round(&checked(spec), |_, _| {}).change_list;
        assert!(!change_list.blocked.is_empty() && !leads_to(&change_list, name), "{change_list}");
    }
}

#[rstest]
fn no_route_leads_to_an_object_with_mismatched_settings(
    #[values(SourceOwnership::Managed, SourceOwnership::Shared, SourceOwnership::External)]
    ownership: SourceOwnership,
    #[values((Mode::Application, DLQ), (Mode::Broker, DLQ), (Mode::Broker, "orders.dlx"))] case: (Mode, &str),
) {
    let (mode, name) = case;
    let mut lab = Lab { adopt: true, ..Lab::new(NEW) };
    let exchange =
        Exchange { name: name.into(), kind: "direct".into(), internal: false, arguments: [].into() };
    lab.world.write(&if name == DLQ { bare(name) } else { Write::PutExchange(exchange) }).unwrap();
    if ownership == SourceOwnership::External {
        lab.world.write(&bare("orders")).unwrap();
    }
    assert_avoids(&mut lab, &with(|spec| (spec.mode, spec.source.ownership) = (mode, ownership)), name);
}

#[rstest]
fn edit_is_withheld_while_its_new_queue_is_blocked(#[values(false, true)] by_policy: bool) {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    let definition = [("expires".to_owned(), 1_000.into())].into();
    let expiring = Policy {
        name: "p".into(),
        pattern: "failed".into(),
        apply_to: ApplyTo::All,
        priority: 0,
        definition,
    };
    lab.world.write(&if by_policy { Write::PutPolicy(expiring) } else { bare("orders.failed") }).unwrap();
    let before = lab.world.observed.bindings().to_vec();
    assert_avoids(
        &mut lab,
        &with(|spec| spec.dead_letter.template = "{queue}.failed".into()),
        "orders.failed",
    );
    assert_eq!(lab.world.observed.bindings(), before, "dead letters keep their route");
}

#[rstest]
#[case::work_queue("orders", |spec: &mut PipelineSpec| spec.mode = Mode::Application)]
#[case::dead_letter_queue(DLQ, |spec: &mut PipelineSpec| spec.dead_letter.kind = QueueType::Classic)]
fn recreation_completes_although_a_policy_blocks_its_queue(
    #[case] queue: &str,
    #[case] edit: fn(&mut PipelineSpec),
) {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    let (pattern, definition) = (format!("^{queue}$"), [("max-length".to_owned(), 5.into())].into());
    let policy = Policy { name: "p".into(), pattern, apply_to: ApplyTo::Queues, priority: 0, definition };
    lab.world.observed.operator_policies = Some(vec![policy]);
    let edited = checked(&with(edit));
    lab.consent = lab.diff(&edited).change_list.pending.map(|pending| pending.hash);
    for _ in 0..30 {
        lab.round(&edited, |_, _| {});
    }
    let change_list = lab.diff(&edited).change_list;
    assert!(change_list.steps.is_empty() && change_list.draining.is_empty(), "{change_list}");
    let queues = &lab.world.observed.queues;
    assert!(queues.contains_key(queue) && !queues.keys().any(|name| name.ends_with(".moving")), "{queues:?}");
}

#[rstest]
#[case::quorum_queues(QueueType::Quorum, QueueType::Quorum, false)]
#[case::classic_retries(QueueType::Classic, QueueType::Classic, true)]
#[case::classic_retries_that_drain(QueueType::Classic, QueueType::Quorum, true)]
fn a_foreign_length_limit_blocks_only_if_it_can_lose_messages(
    #[case] before: QueueType,
    #[case] after: QueueType,
    #[case] is_blocked: bool,
) {
    let retries = |kind| checked(&with(|spec| spec.retry_type = kind));
    let mut lab = Lab::with(NEW, &retries(before));
    let definition = [("max-length".to_owned(), 5.into())].into();
    let policy = Policy {
        name: "p".into(),
        pattern: "^orders$".into(),
        apply_to: ApplyTo::Queues,
        priority: 0,
        definition,
    };
    lab.world.observed.operator_policies = Some(vec![policy]);
    let change_list = lab.diff(&retries(after)).change_list;
    assert_eq!(!change_list.blocked.is_empty(), is_blocked, "{change_list}");
}

/// A pipeline whose queue was deleted, and whose repair was interrupted before the marker.
fn interrupted_repair(queue: &str) -> Lab {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.world.write(&Write::DeleteQueue(queue.into())).unwrap();
    lab.crash(&checked(&orders()), 1, false);
    assert!(lab.world.observed.queues.contains_key(queue));
    lab
}

#[rstest]
fn an_own_queue_without_a_leader_is_recreated(
    #[values(DLQ, "orders.retry.1", "orders")] queue: &str,
    #[values(NeverElected, NotStarted, NotConfigured)] state: Leaderless,
) {
    let (mut lab, pipeline) = (interrupted_repair(queue), checked(&orders()));
    assert!(lab.diff(&pipeline).queues_to_verify(&lab.world.observed, &BTreeSet::new()).contains(queue));
    lab.world.observed.leaderless.insert(queue.into(), state);
    let first = lab.round(&pipeline, |_, _| {}).change_list;
    assert!(first.steps.is_empty() && first.blocked[0].by.may_recover(), "one check is no proof: {first}");
    let second = lab.round(&pipeline, |_, _| {}).change_list;
    assert_eq!(
        second.steps.iter().map(|planned| &planned.step).collect::<Vec<_>>(),
        [&Step::DeleteQueue(queue.into())]
    );
    lab.world.observed.leaderless.clear();
    assert!(lab.settle(&pipeline).change_list.is_empty());
    assert_eq!(lab.state(&ObjectKey::Queue(queue.into())), Some(RecordState::Created));
}

#[rstest]
#[case::a_member_may_have_a_log(true, RecordState::Created, NotStarted)]
#[case::a_node_is_down(false, RecordState::Created, Undecided)]
#[case::it_is_adopted(false, RecordState::Adopted, NeverElected)]
fn leaderless_queue_is_kept_if_it_is_adopted_or_may_hold_messages(
    #[case] is_in_use: bool,
    #[case] record: RecordState,
    #[case] state: Leaderless,
) {
    let pipeline = checked(&orders());
    let mut lab = if is_in_use { Lab::with(NEW, &pipeline) } else { interrupted_repair(DLQ) };
    lab.inventory.get_mut(&ObjectKey::Queue(DLQ.into())).unwrap().state = record;
    lab.world.observed.leaderless.insert(DLQ.into(), state);
    lab.proven_empty.insert(DLQ.into());
    let change_list = lab.diff(&pipeline).change_list;
    assert!(change_list.steps.is_empty() && change_list.draining.is_empty(), "{change_list}");
    assert_eq!(
        change_list.blocked[0].by,
        if state == Undecided { BlockedBy::Unavailable } else { BlockedBy::Leaderless }
    );
}

#[test]
fn queues_in_use_are_verified_only_while_dead_letters_are_stuck_or_moved() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    let verified = |lab: &Lab, spec: &PipelineSpec, stuck: &str| {
        lab.diff(&checked(spec)).queues_to_verify(&lab.world.observed, &[stuck.to_owned()].into())
    };
    assert_eq!(verified(&lab, &orders(), "payments").len(), 0);
    assert_eq!(verified(&lab, &orders(), "orders.retry.0").len(), 4);

    let renamed = with(|spec| spec.dead_letter.template = "{queue}.failed".into());
    lab.world.observed.queues.get_mut(DLQ).unwrap().totals.messages = Some(5);
    assert_eq!(lab.settle(&checked(&renamed)).change_list.moves.len(), 1);
    assert_eq!(verified(&lab, &renamed, ""), ["orders.failed".to_owned()].into());
    lab.world.observed.leaderless.insert("orders.failed".into(), NeverElected);
    assert_eq!(lab.diff(&checked(&renamed)).change_list.moves, []);
}

#[test]
fn routing_whose_declaration_was_interrupted_is_no_conflict_once_the_status_is_lost() {
    let edited = checked(&with(|spec| spec.delays = Delays::List(vec![1_000, 2_000, 3_000])));
    for writes in 1..30 {
        let mut lab = Lab::with(NEW, &checked(&orders()));
        lab.crash(&edited, writes, false);
        (lab.inventory, lab.applied) = ([].into(), None);
        let change_list = lab.settle(&edited).change_list;
        assert!(change_list.is_empty(), "after {writes} writes: {change_list}");
    }
}

#[rstest]
#[case::another_name(|spec: &mut PipelineSpec| spec.dead_letter.template = "{queue}.failed".into())]
#[case::temporary_queue(|spec: &mut PipelineSpec| spec.dead_letter.kind = QueueType::Classic)]
fn half_declared_queue_is_deleted_when_its_edit_is_reverted(#[case] edit: fn(&mut PipelineSpec)) {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    let before = lab.world.observed.queues.clone();
    lab.crash(&checked(&with(edit)), 1, false);
    assert_eq!(lab.world.observed.queues.len(), before.len() + 1);
    lab.settle(&checked(&orders()));
    assert_eq!(lab.world.observed.queues, before);
}

#[test]
fn a_temporary_queue_without_a_leader_is_recreated_once_the_status_is_lost() {
    let edited = checked(&with(|spec| spec.dead_letter.kind = QueueType::Classic));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.crash(&edited, 1, false);
    (lab.inventory, lab.applied) = ([].into(), None);
    assert_eq!(lab.diff(&edited).change_list.blocked, []);
    lab.world.observed.leaderless.insert("orders.dlq.moving".into(), NotStarted);
    assert_eq!(lab.diff(&edited).change_list.draining, ["orders.dlq.moving"]);
}

#[rstest]
fn an_interrupted_edit_survives_the_loss_of_all_markers(#[values(false, true)] is_reverted: bool) {
    let edited = checked(&with(|spec| {
        (spec.delays, spec.dead_letter.template) = (Delays::List(vec![1_000]), "{queue}.failed".into())
    }));
    for writes in 1..30 {
        let mut lab = Lab::with(NEW, &checked(&orders()));
        lab.crash(&edited, writes, false);
        lab.world.write(&Write::DeleteExchange("redrive.owner".into())).unwrap();
        if is_reverted {
            lab.settle(&checked(&orders()));
        }
        let change_list = lab.settle(&edited).change_list;
        assert!(change_list.is_empty(), "after {writes} writes: {change_list}");
    }
}

/// The work queue is deleted and not recorded for a moment while it is recreated.
#[test]
fn a_queue_is_recreated_while_the_work_queue_is_missing() {
    let mut lab = interrupted_repair(DLQ);
    lab.world.write(&Write::DeleteQueue("orders".into())).unwrap();
    lab.inventory.remove(&ObjectKey::Queue("orders".into()));
    lab.world.observed.leaderless.insert(DLQ.into(), NeverElected);
    for _ in 0..2 {
        lab.round(&checked(&orders()), |_, _| {});
    }
    assert!(!lab.world.observed.queues.contains_key(DLQ));
}

#[test]
fn the_first_exchange_of_an_old_routing_is_removed_although_its_marker_is_lost() {
    let edited = checked(&with(|spec| spec.dead_letter.template = "{queue}.failed".into()));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.round(&edited, |_, _| {});
    let first = Destination::Exchange("orders.dlx.dead".into());
    lab.world.write(&Write::Unbind(marker(&edited.identity, first))).unwrap();
    lab.settle(&edited);
    assert!(!lab.world.observed.queues.contains_key(DLQ), "{:?}", lab.world.observed.exchanges.keys());
}

#[test]
fn one_marker_of_a_deleted_predecessor_is_no_takeover() {
    let pipeline = checked(&orders());
    let mut lab = Lab { inventory_is_own: true, ..Lab::with(NEW, &pipeline) };
    let queue = Destination::Queue("orders.retry.1".into());
    let predecessor = Identity { uid: "deleted".into(), ..pipeline.identity.clone() };
    lab.world.write(&Write::Unbind(marker(&pipeline.identity, queue.clone()))).unwrap();
    lab.world.write(&Write::Bind(marker(&predecessor, queue.clone()))).unwrap();
    assert!(lab.settle(&pipeline).change_list.is_empty());
    assert!(lab.world.observed.has_binding(&marker(&pipeline.identity, queue)));
}

#[test]
fn obsolete_queue_is_kept_while_a_replay_locks_it() {
    let mut lab = Lab::with(NEW, &checked(&with(|spec| spec.dead_letter.parking_lot = true)));
    let queue = "orders.dlq.parking";
    lab.proven_empty.insert(queue.into());
    let deletes = |lab: &Lab| {
        lab.diff(&checked(&orders()))
            .change_list
            .steps
            .iter()
            .any(|planned| planned.step.deleted() == Some(Destination::Queue(queue.into()).key()))
    };
    assert!(deletes(&lab));
    lab.world.write(&bare(&replay_lock(queue))).unwrap();
    assert!(!deletes(&lab));
}

#[test]
fn policy_is_unused_only_if_its_queue_does_not_exist() {
    let limited = |limit| checked(&with(|spec| spec.dead_letter.max_length = limit));
    let unused = |lab: &Lab, limit| {
        lab.diff(&limited(limit))
            .change_list
            .find_unused_policies(&lab.world.observed)
            .iter()
            .any(|name| name.ends_with(":dlq"))
    };
    assert!(unused(&Lab::new(NEW), Some(5)));
    let lab = Lab::with(NEW, &limited(Some(5)));
    assert!(!unused(&lab, Some(6)) && !unused(&lab, None));
}

#[test]
fn an_old_queue_is_not_forgotten_if_the_repair_of_its_marker_is_interrupted() {
    let classic = |spec: &mut PipelineSpec| spec.dead_letter.kind = QueueType::Classic;
    let renamed = checked(&with(|spec| {
        classic(spec);
        spec.dead_letter.template = "{queue}.failed".into();
    }));
    for writes in 0..25 {
        let mut lab = Lab::with(NEW, &checked(&with(classic)));
        lab.round(&renamed, |_, _| {});
        lab.applied = None;
        lab.proven_empty.clear();
        lab.world.write(&Write::DeleteExchange("redrive.owner".into())).unwrap();
        lab.crash(&renamed, writes, false);
        lab.settle(&renamed);
        assert!(!lab.world.observed.queues.contains_key(DLQ), "after {writes} writes");
        assert_eq!(lab.state(&ObjectKey::Exchange("redrive.owner".into())), None);
    }
}

#[rstest]
fn an_interrupted_deletion_is_finished_even_if_the_queue_is_wanted_again(
    #[values(false, true)] is_wanted: bool,
) {
    let queue = "orders.retry.1";
    let shorter = checked(&with(|spec| spec.delays = Delays::List(vec![5_000])));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    while lab.proven_empty.is_empty() {
        lab.round(&shorter, |_, _| {});
    }
    lab.crash(&shorter, 0, false);
    lab.proven_empty.clear();
    let pipeline = if is_wanted { checked(&orders()) } else { shorter };
    assert!(lab.diff(&pipeline).queues_to_verify(&lab.world.observed, &BTreeSet::new()).contains(queue));
    lab.world.observed.leaderless.insert(queue.into(), NotStarted);
    lab.round(&pipeline, |_, _| {});
    assert!(!lab.world.observed.queues.contains_key(queue));
    lab.world.observed.leaderless.clear();
    assert!(lab.settle(&pipeline).change_list.is_empty());
    assert_eq!(lab.world.observed.queues.contains_key(queue), is_wanted);
}

#[test]
fn a_queue_without_a_leader_is_recreated_even_if_the_status_is_lost() {
    let (mut lab, pipeline) = (interrupted_repair(DLQ), checked(&orders()));
    lab.inventory.clear();
    lab.world.observed.unavailable.insert(DLQ.into());
    assert!(lab.diff(&pipeline).queues_to_verify(&lab.world.observed, &BTreeSet::new()).contains(DLQ));
    lab.world.observed.leaderless.insert(DLQ.into(), NeverElected);
    lab.proven_empty.insert(DLQ.into());
    lab.round(&pipeline, |_, _| {});
    assert!(!lab.world.observed.queues.contains_key(DLQ));
}
