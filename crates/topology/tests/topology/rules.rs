//! Rules of the topology, one by one.

use redrive_testkit::lab::{Lab, checked, facts, orders};
use redrive_testkit::world::Write;
use redrive_topology::change_list::BlockedBy;
use redrive_topology::desired::{DEFAULT_DELIVERY_LIMIT, delivery_limit};
use redrive_topology::model::{ApplyTo, Args, ObjectKey, Policy, Queue, QueueType};
use redrive_topology::spec::{Delays, Mode, PipelineSpec, SettingsSpec, SourceOwnership};

const NEW: (u32, u32, u32) = (4, 3, 6);
const OLD: (u32, u32, u32) = (4, 0, 5);

fn with(change: impl FnOnce(&mut PipelineSpec)) -> PipelineSpec {
    let mut spec = orders();
    change(&mut spec);
    spec
}

fn classic(name: &str, arguments: Args) -> Write {
    let kind = ("x-queue-type".to_owned(), "classic".into());
    let arguments = arguments.into_iter().chain([kind]).collect();
    Write::PutQueue(Queue { name: name.into(), kind: QueueType::Classic, arguments })
}

fn write(lab: &mut Lab, write: &Write) {
    lab.world.write(write).expect("the write is taken");
}

fn steps(lab: &Lab, spec: &PipelineSpec) -> Vec<String> {
    lab.diff(&checked(spec)).change_list.steps.iter().map(|planned| planned.step.to_string()).collect()
}

fn blocked(lab: &Lab, spec: &PipelineSpec) -> Vec<(BlockedBy, String)> {
    let blocked = lab.diff(&checked(spec)).change_list.blocked;
    blocked.into_iter().map(|found| (found.by, found.object)).collect()
}

// Foreign policies

fn foreign_policy(name: &str, priority: i64, definition: Args) -> Write {
    let pattern = ".*".to_owned();
    Write::PutPolicy(Policy { name: name.into(), pattern, apply_to: ApplyTo::Queues, priority, definition })
}

#[test]
fn every_policy_that_the_broker_may_apply_is_checked() {
    let number = |key: &str, value: i64| Args::from([(key.to_owned(), value.into())]);
    let text = |key: &str, value: &str| Args::from([(key.to_owned(), value.into())]);
    let is_reported = |policies: &[Write]| {
        let mut lab = Lab::with(NEW, &checked(&orders()));
        policies.iter().for_each(|policy| write(&mut lab, policy));
        blocked(&lab, &orders()).iter().any(|(by, _)| *by == BlockedBy::PolicyShadowed)
    };
    // Among equal priorities the broker may apply any policy.
    let harmless = foreign_policy("a", 0, text("queue-leader-locator", "balanced"));
    assert!(is_reported(&[harmless, foreign_policy("b", 0, number("expires", 3_600_000))]));
    // Quorum queues ignore a policy with an unsupported key, and get the next one.
    let ignored = foreign_policy("a", 5, text("queue-master-locator", "min-masters"));
    assert!(is_reported(&[ignored.clone(), foreign_policy("b", 1, number("expires", 3_600_000))]));
    assert!(!is_reported(&[ignored]));
}

#[test]
fn of_two_policies_with_the_same_priority_neither_is_merged() {
    let external = with(|spec| {
        (spec.source.ownership, spec.source.kind) = (SourceOwnership::External, QueueType::Classic);
        (spec.source.exchange, spec.source.bindings, spec.merge_policy) = (None, Vec::new(), true);
    });
    let is_conflict = |priority, locator: &str| {
        let mut lab = Lab::new(NEW);
        write(&mut lab, &classic(&external.source.queue, Args::new()));
        for (name, priority, locator) in [("a", 0, "balanced"), ("b", priority, locator)] {
            let definition = [("queue-leader-locator".to_owned(), locator.into())].into();
            write(&mut lab, &foreign_policy(name, priority, definition));
        }
        blocked(&lab, &external).iter().any(|(by, _)| *by == BlockedBy::PolicyConflict)
    };
    assert!(is_conflict(0, "client-local"));
    assert!(!is_conflict(0, "balanced"));
    assert!(!is_conflict(1, "client-local"));
}

// Delivery limits

#[test]
fn delivery_limit_covers_all_attempts_on_4_3() {
    let limit = |limit, delays: Vec<i64>| {
        let spec = with(|spec| (spec.source.delivery_limit, spec.delays) = (limit, Delays::List(delays)));
        delivery_limit(&checked(&spec), &facts(NEW))
    };
    assert_eq!(limit(Some(5), vec![1, 2, 3]), Some(23));
    assert_eq!(limit(None, vec![1]), Some(DEFAULT_DELIVERY_LIMIT * 2 + 1));
    assert_eq!(limit(Some(100_000), (1..=32).collect()), Some(3_300_032));
}

#[test]
fn delivery_limit_is_per_attempt_before_4_3_and_outside_mode_broker() {
    let spec = |limit, mode| with(|spec| (spec.source.delivery_limit, spec.mode) = (limit, mode));
    let limit = |version, spec: &PipelineSpec| delivery_limit(&checked(spec), &facts(version));
    assert_eq!(limit(OLD, &spec(Some(5), Mode::Broker)), Some(5));
    assert_eq!(limit(OLD, &spec(None, Mode::Broker)), None, "the broker's default is right");
    assert_eq!(limit(NEW, &spec(Some(20), Mode::None)), None);
    assert_eq!(limit(NEW, &spec(Some(7), Mode::Application)), Some(7));
    let native = Mode::Native { min: 1, max: 2, attempts: 8 };
    assert_eq!(limit(NEW, &spec(None, native)), Some(8));
}

#[test]
fn upgrade_to_4_3_raises_the_delivery_limit_in_a_policy_and_reports_an_argument() {
    let upgraded = |settings: SettingsSpec| {
        let spec = with(|spec| spec.settings = settings);
        let mut lab = Lab::new(OLD);
        lab.settle(&checked(&spec));
        lab.facts = facts(NEW);
        (steps(&lab, &spec), blocked(&lab, &spec))
    };
    let (written, blocked) = upgraded(SettingsSpec::Policy { priority: 10 });
    assert_eq!(written.len(), 1, "{written:?}");
    assert!(written[0].contains("delivery-limit"), "{written:?}");
    assert_eq!(blocked, []);
    let (written, blocked) = upgraded(SettingsSpec::Arguments);
    assert_eq!(written, [""; 0]);
    assert_eq!(blocked, [(BlockedBy::ArgumentMismatch, "queue orders".to_owned())]);
}

#[test]
fn classic_queues_have_no_delivery_limit() {
    let spec = with(|spec| spec.source.kind = QueueType::Classic);
    assert_eq!(delivery_limit(&checked(&spec), &facts(NEW)), None);
}

// Foreign policies

fn theirs(pattern: &str, priority: i64, definition: &[(&str, i64)]) -> Policy {
    Policy {
        name: "theirs".into(),
        pattern: pattern.into(),
        apply_to: ApplyTo::Queues,
        priority,
        definition: definition.iter().map(|(key, value)| ((*key).to_owned(), (*value).into())).collect(),
    }
}

#[test]
fn foreign_limit_blocks_only_if_it_is_below_the_pipelines_limit() {
    let spec = with(|spec| spec.dead_letter.retention = Some(60_000));
    let found = |pattern: &str, key, value| {
        let mut lab = Lab::new(NEW);
        lab.world.observed.operator_policies = Some(vec![theirs(pattern, 1, &[(key, value)])]);
        blocked(&lab, &spec)
    };
    assert_eq!(found("dlq", "message-ttl", 60_000), []);
    assert_eq!(found("dlq", "message-ttl", 59_999), [(BlockedBy::PolicyShadowed, "queue orders.dlq".into())]);
    assert_eq!(found("retry.0", "message-ttl", 5_000), []);
    assert_eq!(found("retry.0", "message-ttl", 4_999).len(), 1);
    assert_eq!(found("dlq", "delivery-limit", -1), []);
    // 20 for each of three attempts, plus the two retries themselves.
    assert_eq!(found("^orders$", "delivery-limit", 62), []);
    assert_eq!(found("^orders$", "delivery-limit", -1), []);
    assert_eq!(found("^orders$", "delivery-limit", 61).len(), 1);
}

#[test]
fn foreign_policy_with_a_lower_priority_does_not_block() {
    let spec = with(|spec| spec.dead_letter.retention = Some(60_000));
    let mut lab = Lab::new(NEW);
    lab.world.observed.policies.push(theirs("dlq", 9, &[("expires", 1)]));
    assert_eq!(blocked(&lab, &spec), []);
    lab.world.observed.policies[0].priority = 10;
    assert!(blocked(&lab, &spec).contains(&(BlockedBy::PolicyShadowed, "queue orders.dlq".into())));
}

#[test]
fn unsafe_policy_added_later_is_reported_and_stops_no_repair() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.world.observed.policies.push(theirs("retry", 1, &[("expires", 60_000)]));
    write(&mut lab, &Write::DeleteQueue("orders.dlq".into()));
    let both = "queues orders.retry.0, orders.retry.1".to_owned();
    assert_eq!(blocked(&lab, &orders()), [(BlockedBy::PolicyShadowed, both)], "one cause, one line");
    assert!(steps(&lab, &orders()).iter().any(|step| step.starts_with("+ queue    orders.dlq")));
}

#[test]
fn policy_is_kept_until_its_queue_has_the_settings_as_arguments() {
    let mut lab = Lab::with(NEW, &checked(&with(|spec| spec.dead_letter.retention = Some(60_000))));
    let arguments = with(|spec| {
        spec.dead_letter.retention = Some(60_000);
        spec.settings = SettingsSpec::Arguments;
    });
    lab.settle(&checked(&arguments));
    assert!(lab.world.observed.policy("redrive:c1:shop:orders:dlq").is_some());
    assert_eq!(blocked(&lab, &arguments), [(BlockedBy::AwaitsConsent, "spec.settings".into())]);
    // The same applies if an earlier operator version has recorded the edit as applied.
    lab.applied = Some(arguments.clone());
    lab.settle(&checked(&arguments));
    assert!(lab.world.observed.policy("redrive:c1:shop:orders:dlq").is_some());
    assert_eq!(blocked(&lab, &arguments).len(), 2);
}

// Generations

#[test]
fn reverted_edit_reuses_the_existing_generation() {
    let longer = with(|spec| spec.delays = Delays::List(vec![5_000, 60_000]));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.world.fill("orders.retry.1", 1);
    lab.round(&checked(&longer), |_, _| {});
    let back = lab.diff(&checked(&orders()));
    assert!(back.desired.queues.iter().any(|queue| queue.queue.name == "orders.retry.1"));
    assert_eq!(back.desired.slots.map(|slots| slots.entry).as_deref(), Some("orders.dlx.dead"));
}

#[test]
fn edit_reverted_before_its_first_write_leaves_nothing_behind() {
    let longer = with(|spec| spec.delays = Delays::List(vec![5_000, 60_000]));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.crash(&checked(&longer), 0, true);
    let diff = lab.settle(&checked(&orders()));
    assert!(diff.change_list.is_empty(), "{}", diff.change_list);
    assert!(!lab.inventory.contains_key(&ObjectKey::Queue("orders.retry.1.g2".into())));
}

#[test]
fn names_of_deleted_generations_are_reused() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    for delay in 1..10 {
        let spec = with(|spec| spec.delays = Delays::List(vec![5_000, 60_000 * delay]));
        lab.settle(&checked(&spec));
    }
    assert!(lab.world.observed.queues.keys().all(|name| !name.ends_with(".g3")), "names stay short");
}

#[test]
fn delay_edit_waits_for_approval_in_mode_application() {
    let application =
        |delay| with(|spec| (spec.mode, spec.delays) = (Mode::Application, Delays::List(vec![delay])));
    let lab = Lab::with(NEW, &checked(&application(5_000)));
    assert_eq!(blocked(&lab, &application(6_000)), [(BlockedBy::AwaitsConsent, "spec.retry.delays".into())]);
}

#[test]
fn blocked_pipeline_gets_no_user_bindings() {
    let mut lab = Lab::new(NEW);
    write(&mut lab, &classic("orders.retry.1", Args::new()));
    for _ in 0..3 {
        let diff = lab.round(&checked(&orders()), |_, _| {});
        assert!(!diff.change_list.to_string().contains("orders.exchange -> queue"), "{}", diff.change_list);
    }
    write(&mut lab, &Write::DeleteQueue("orders.retry.1".into()));
    assert!(lab.diff(&checked(&orders())).change_list.to_string().contains("orders.exchange -> queue"));
}

#[test]
fn missing_objects_include_manual_deletions_but_not_edits() {
    let mut lab = Lab::with(NEW, &checked(&orders()));
    let missing = |lab: &Lab, spec: &PipelineSpec| -> Vec<String> {
        lab.diff(&checked(spec)).missing.iter().map(ToString::to_string).collect()
    };
    let shorter = with(|spec| spec.delays = Delays::List(vec![5_000]));
    assert_eq!(missing(&lab, &shorter), Vec::<String>::new());
    let user = lab.world.observed.bindings_from("orders.exchange").next().expect("a binding").clone();
    for damage in [
        Write::DeleteExchange("orders.dlx.guard".into()),
        Write::DeleteQueue("orders.retry.0".into()),
        Write::DeletePolicy("redrive:c1:shop:orders:source".into()),
        Write::Unbind(user),
    ] {
        write(&mut lab, &damage);
    }
    assert_eq!(
        missing(&lab, &orders()),
        [
            "queue orders.retry.0",
            "exchange orders.dlx.guard",
            "policy redrive:c1:shop:orders:source",
            "binding orders.exchange key \"orders.created\""
        ]
    );
}
