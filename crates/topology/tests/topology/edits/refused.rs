//! Refused edits: nothing is written, and the message names the field, its old and new value, and an alternative.

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::world::Write;
use redrive_topology::change_list::BlockedBy;
use redrive_topology::model::{Arg, ObjectKey, Queue, QueueType};
use redrive_topology::spec::{
    BindingSpec, Delays, ExchangeSpec, JitterSpec, Mode, PipelineSpec, SettingsSpec, SourceOwnership,
};

use crate::edits::{Change, application, arguments, lab_with, native, poison, policies, with};

const ANOTHER_PIPELINE: &str = "create another RetryPipeline with another source queue";

/// Further changes in the same edit, which would be applied on their own.
fn more(spec: &mut PipelineSpec) {
    spec.source.bindings.push(BindingSpec::new("orders.exchange", "paid"));
    spec.dead_letter.parking_lot = true;
}

/// Checks that an edit is refused with this sentence, that none of it is applied, and that reverting it leaves nothing
/// behind.
#[track_caller]
fn assert_refused(before: Change, edit: Change, sentence: &str, instead: &str) {
    let before = with(&orders(), before);
    let after = with(&before, edit);
    let mut lab = lab_with(&before);
    let (shape, inventory) = (lab.world.shape(), lab.inventory.clone());
    for spec in [after.clone(), with(&after, more)] {
        let diff = lab.round(&checked(&spec), |_, _| {});
        let [blocked] = diff.change_list.blocked.as_slice() else {
            panic!("{sentence}: {}", diff.change_list)
        };
        let text = blocked.to_string();
        // An edit that a user can approve is reported as waiting for approval.
        let (by, then) = match &diff.change_list.pending {
            Some(_) => (BlockedBy::AwaitsConsent, "recreates"),
            None => (BlockedBy::NotSupportedYet, "is not supported yet"),
        };
        assert_eq!(blocked.by, by, "{text}");
        assert!(text.starts_with(&format!("{sentence} {then}")), "{sentence}: {text}");
        assert!(text.contains(instead) && text.contains("or revert the edit"), "{sentence}: {text}");
        assert_eq!(diff.change_list.steps, [], "{sentence}");
        assert_eq!(diff.change_list.draining, Vec::<String>::new(), "{sentence}");
        assert_eq!(diff.inventory, inventory, "{sentence}");
        assert_eq!(diff.missing, [], "{sentence}");
    }
    let back = lab.settle(&checked(&before));
    assert!(back.change_list.is_empty(), "{sentence}: {}", back.change_list);
    assert_eq!(lab.world.shape(), shape, "{sentence}");
}

#[test]
fn dlq_type_edit_is_refused_without_dead_letter_routing() {
    let classic: Change = |spec| spec.dead_letter.kind = QueueType::Classic;
    assert_refused(
        application,
        classic,
        "spec.deadLetter.queueType: from quorum to classic",
        ANOTHER_PIPELINE,
    );
}

#[test]
fn edit_to_or_from_mode_application_is_refused() {
    let broker: Change = |spec| spec.mode = Mode::Broker;
    let none: Change = |spec| spec.mode = Mode::None;
    for (before, edit, sentence) in [
        ((|_| {}) as Change, application as Change, "spec.retry.mode: from Broker to Application"),
        (none, application, "spec.retry.mode: from Native or None to Application"),
        (native, application, "spec.retry.mode: from Native or None to Application"),
        (application, broker, "spec.retry.mode: from Application to Broker"),
        (application, none, "spec.retry.mode: from Application to None"),
        (application, native, "spec.retry.mode: from Application to Native"),
    ] {
        assert_refused(before, edit, sentence, ANOTHER_PIPELINE);
    }
    // With categories the work queue is unchanged, but clients must still start or stop publishing retries.
    let chained: Change = |spec| {
        application(spec);
        spec.dead_letter.quarantine = poison();
    };
    assert_refused(chained, broker, "spec.retry.mode: from Application to Broker", ANOTHER_PIPELINE);
    let ladder: Change = |spec| spec.dead_letter.quarantine = poison();
    assert_refused(ladder, application, "spec.retry.mode: from Broker to Application", ANOTHER_PIPELINE);
    // The same applies if a policy sets the route of an External work queue.
    let external: Change = |spec| {
        application(spec);
        spec.source.ownership = SourceOwnership::External;
    };
    assert_refused(external, none, "spec.retry.mode: from Application to None", ANOTHER_PIPELINE);
}

#[test]
fn edit_of_the_client_contract_is_refused_in_mode_application() {
    for (edit, sentence) in [
        (
            (|spec| spec.delays = Delays::List(vec![6_000, 30_000])) as Change,
            "spec.retry.delays: from 5s to 6s",
        ),
        (|spec| spec.delays = Delays::List(vec![5_000]), "spec.retry.delays: from 2 or more to 1"),
        (|spec| spec.retry_type = QueueType::Classic, "spec.retry.queueType: from quorum to classic"),
        (|spec| spec.retry_group_size = Some(3), "spec.retry.groupSize: from none to 3"),
        (
            |spec| spec.retry_template = "{queue}.wait.{attempt}".into(),
            "spec.retry.naming.template: from names like orders.retry.0 to names like orders.wait.0",
        ),
        (|spec| spec.number_from = 7, "spec.retry.naming.numberFrom: from 0 to 7"),
        (
            |spec| spec.jitter = Some(JitterSpec { percent: 10, shards: 2 }),
            "spec.retry.jitter: from queues like orders.retry.0 to other shards of orders.retry.0",
        ),
        (
            |spec| spec.dead_letter.template = "{queue}.graveyard".into(),
            "spec.deadLetter.name: from \"orders.dlq\" to \"orders.graveyard\"",
        ),
        (
            |spec| spec.dead_letter.quarantine = poison(),
            "spec.deadLetter.quarantine: from no category to some",
        ),
    ] {
        assert_refused(application, edit, sentence, ANOTHER_PIPELINE);
    }
    let chained: Change = |spec| {
        application(spec);
        spec.dead_letter.quarantine = poison();
    };
    let bare: Change = |spec| spec.dead_letter.quarantine.clear();
    assert_refused(
        chained,
        bare,
        "spec.deadLetter.quarantine: from some categories to none",
        ANOTHER_PIPELINE,
    );
}

#[test]
fn edit_of_numeric_queue_arguments_is_refused() {
    for (edit, sentence, instead) in [
        (
            (|spec| spec.source.max_length = Some(9)) as Change,
            "spec.source.queue.maxLength: from 500 to 9",
            ANOTHER_PIPELINE,
        ),
        (
            |spec| spec.source.message_ttl = None,
            "spec.source.queue.messageTTL: from 1m to none",
            ANOTHER_PIPELINE,
        ),
        (
            |spec| spec.source.consumer_timeout = Some(180_000),
            "spec.source.queue.consumerTimeout: from 2m to 3m",
            ANOTHER_PIPELINE,
        ),
        // 6 × 3 + 2 is the broker's default, which needs no argument.
        (
            |spec| spec.source.delivery_limit = Some(6),
            "spec.source.deliveryLimit, retry.mode or the number of retries: from 17 to none",
            ANOTHER_PIPELINE,
        ),
        // The delivery limit depends on the number of retries.
        (
            |spec| spec.delays = Delays::List(vec![5_000]),
            "spec.source.deliveryLimit, retry.mode or the number of retries: from 17 to 11",
            ANOTHER_PIPELINE,
        ),
    ] {
        assert_refused(arguments, edit, sentence, instead);
    }
}

#[test]
fn edit_to_or_from_mode_native_is_refused_with_settings_as_arguments() {
    let base: Change = |spec| spec.settings = SettingsSpec::Arguments;
    let native_base: Change = |spec| {
        spec.settings = SettingsSpec::Arguments;
        native(spec);
    };
    for (before, edit, sentence) in [
        (base, native as Change, "spec.retry.mode: from another to Native"),
        (native_base, |spec| spec.mode = Mode::None, "spec.retry.mode: from Native to None"),
    ] {
        let before = with(&orders(), before);
        let diff = lab_with(&before).diff(&checked(&with(&before, edit)));
        assert!(diff.change_list.to_string().contains(sentence), "{sentence}: {}", diff.change_list);
        assert_eq!(diff.change_list.steps, [], "{sentence}");
    }
}

/// The limit is set by policy, but the overflow behaviour is a queue argument.
#[test]
fn first_length_limit_of_a_classic_work_queue_is_refused() {
    let classic: Change = |spec| spec.source.kind = QueueType::Classic;
    let limited: Change = |spec| spec.source.max_length = Some(9);
    let sentence = "spec.source.queue.maxLength: from no limit to a limit";
    assert_refused(classic, limited, sentence, ANOTHER_PIPELINE);
}

#[test]
fn moving_settings_between_policy_and_arguments_is_refused() {
    assert_refused(arguments, policies, "spec.settings: from arguments to policy", ANOTHER_PIPELINE);
    let in_policies: Change = |spec| {
        arguments(spec);
        policies(spec);
    };
    let to_arguments: Change = |spec| spec.settings = SettingsSpec::Arguments;
    assert_refused(in_policies, to_arguments, "spec.settings: from policy to arguments", ANOTHER_PIPELINE);
}

#[test]
fn ownership_edit_between_managed_and_external_is_refused() {
    let external: Change = |spec| spec.source.ownership = SourceOwnership::External;
    let managed: Change = |spec| spec.source.ownership = SourceOwnership::Managed;
    assert_refused(|_| {}, external, "spec.source.ownership: from Managed to External", ANOTHER_PIPELINE);
    assert_refused(external, managed, "spec.source.ownership: from External to Managed", ANOTHER_PIPELINE);
    // An empty work queue without bindings must not be mistaken for an obsolete queue.
    let alone: Change = |spec| {
        application(spec);
        spec.source.bindings.clear();
        spec.source.exchange = None;
    };
    let before = with(&orders(), alone);
    let mut lab = lab_with(&before);
    lab.proven_empty.insert("orders".into());
    let diff = lab.diff(&checked(&with(&before, external)));
    assert_eq!(
        (diff.change_list.steps.len(), diff.change_list.draining.len()),
        (0, 0),
        "{}",
        diff.change_list
    );
}

#[test]
fn exchange_type_edit_is_refused() {
    let direct: Change = |spec| {
        spec.source.exchange = Some(ExchangeSpec { name: "orders.exchange".into(), kind: "direct".into() });
    };
    let instead = "give source.exchange.name another value in the same edit";
    assert_refused(|_| {}, direct, "spec.source.exchange.type: from topic to direct", instead);
}

#[test]
fn edit_of_several_fields_reports_each_refused_field() {
    let lab = lab_with(&with(&orders(), arguments));
    let edit: Change = |spec| {
        arguments(spec);
        spec.dead_letter.kind = QueueType::Classic;
        spec.dead_letter.max_length = None;
        spec.source.max_length = Some(9);
        spec.source.message_ttl = None;
    };
    let diff = lab.diff(&checked(&with(&orders(), edit)));
    let objects: Vec<&str> = diff.change_list.blocked.iter().map(|blocked| blocked.object.as_str()).collect();
    assert_eq!(objects, ["spec.source.queue.maxLength", "spec.source.queue.messageTTL"]);
    assert_eq!(diff.change_list.steps, [], "nor is what could be carried out");
}

/// A difference that no edit has caused is a mismatch, even during an unrelated edit.
#[test]
fn foreign_change_is_a_mismatch_and_not_an_edit() {
    let mut lab = lab_with(&orders());
    lab.world.write(&Write::DeleteQueue("orders.dlq".into())).expect("deleted");
    let kind = ("x-queue-type".to_owned(), Arg::from("classic"));
    let other = Queue { name: "orders.dlq".into(), kind: QueueType::Classic, arguments: [kind].into() };
    lab.world.write(&Write::PutQueue(other)).expect("declared by hand");
    let longer: Change = |spec| spec.delays = Delays::List(vec![5_000, 30_000, 60_000]);
    for spec in [orders(), with(&orders(), longer)] {
        let diff = lab.diff(&checked(&spec));
        let [blocked] = diff.change_list.blocked.as_slice() else { panic!("{}", diff.change_list) };
        assert_eq!((blocked.by, blocked.object.as_str()), (BlockedBy::ArgumentMismatch, "queue orders.dlq"));
    }
    // The drift does not block an unrelated edit.
    let diff = lab.diff(&checked(&with(&orders(), longer)));
    assert!(diff.change_list.to_string().contains("+ queue    orders.retry.2"), "{}", diff.change_list);

    let mut lab = lab_with(&orders());
    lab.world
        .observed
        .queues
        .get_mut("orders.dlq")
        .expect("the DLQ")
        .arguments
        .insert("x-max-age".into(), 1.into());
    let diff = lab.diff(&checked(&with(&orders(), longer)));
    assert_eq!(diff.change_list.blocked[0].by, BlockedBy::ArgumentMismatch, "{}", diff.change_list);
}

#[test]
fn difference_from_an_applied_spec_is_a_mismatch_and_not_an_edit() {
    let spec = with(&orders(), application);
    let mut lab = lab_with(&spec);
    lab.world
        .observed
        .queues
        .get_mut("orders.retry.0")
        .expect("a tier")
        .arguments
        .insert("x-message-ttl".into(), 1.into());
    let by = |lab: &Lab| lab.diff(&checked(&spec)).change_list.blocked[0].by;
    assert_eq!(by(&lab), BlockedBy::ArgumentMismatch);
    lab.applied = None;
    assert_eq!(by(&lab), BlockedBy::AwaitsConsent);
    lab.inventory.remove(&ObjectKey::Queue("orders.retry.0".into()));
    assert_eq!(by(&lab), BlockedBy::AwaitsConsent, "a marker counts as much as a record in the status");
}
