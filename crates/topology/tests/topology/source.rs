//! The settings of a work queue and its bindings, and the warnings about them.

use redrive_testkit::lab::{Lab, checked, identity, orders};
use redrive_testkit::world::Write;
use redrive_topology::change_list::BlockedBy;
use redrive_topology::effective::PolicyIndex;
use redrive_topology::external::has_other_senders;
use redrive_topology::model::{ApplyTo, Args, Exchange, Policy, Queue, QueueType};
use redrive_topology::names::replay_lock;
use redrive_topology::spec::{BindingSpec, PipelineSpec, SettingsSpec, SourceOwnership};
use redrive_topology::validate::{Pipeline, validate};
use redrive_topology::warnings::warnings;
use rstest::rstest;
use serde_json::{Value, json};

const NEW: (u32, u32, u32) = (4, 3, 6);

fn args(object: &Value) -> Args {
    object.as_object().unwrap().iter().map(|(name, value)| (name.clone(), value.clone().into())).collect()
}

fn bound(kind: &str, key: &str, arguments: &Value) -> PipelineSpec {
    let mut spec = orders();
    spec.source.exchange.as_mut().unwrap().kind = kind.into();
    spec.source.bindings =
        vec![BindingSpec { arguments: args(arguments), ..BindingSpec::new("orders.exchange", key) }];
    spec
}

fn classic(ownership: SourceOwnership) -> PipelineSpec {
    let mut spec = orders();
    (spec.source.ownership, spec.source.kind) = (ownership, QueueType::Classic);
    spec
}

fn warned(lab: &Lab, spec: &PipelineSpec) -> String {
    let (pipeline, observed) = (checked(spec), &lab.world.observed);
    let policies = PolicyIndex::new(&observed.policies, None);
    let found = warnings(&pipeline, &lab.diff(&pipeline).desired, &lab.facts, observed, &policies);
    found.into_iter().map(|warning| warning.message).collect()
}

#[rstest]
#[case("headers", "pdf", json!({}), "matches every message")]
#[case("headers", "", json!({"x-match": "any"}), "matches no message")]
#[case("headers", "", json!({"x-tenant": "a"}), "ignores the headers that begin with x-")]
#[case("headers", "pdf", json!({"format": "pdf"}), "ignores its routingKey")]
#[case("topic", "", json!({}), "write \"#\" with the quotes")]
#[case("topic", "#", json!({"format": "pdf"}), "ignores its arguments")]
#[case("direct", "order.*", json!({}), "wildcards need a topic exchange")]
#[case("headers", "", json!({"x-match": "all"}), "")]
#[case("headers", "", json!({"x-match": "any-with-x", "x-tenant": "a"}), "")]
#[case("direct", "", json!({}), "")]
#[case("fanout", "any", json!({}), "")]
fn binding_that_probably_matches_other_messages_than_intended_gets_a_warning(
    #[case] kind: &str,
    #[case] key: &str,
    #[case] arguments: Value,
    #[case] expected: &str,
) {
    let text = warned(&Lab::new(NEW), &bound(kind, key, &arguments));
    assert!(text.contains(expected) && text.is_empty() == expected.is_empty(), "{text}");
}

#[rstest]
#[case("", json!({"x-match": "some"}), "write one of all, any")]
#[case("", json!({"size": 1.5}), "write a string, a whole number")]
#[case("", json!({"tags": ["a"]}), "write a string, a whole number")]
#[case("", json!({"": 1}), "write 1 to 255")]
#[case("a~b", json!({"format": "pdf"}), "can't list")]
fn invalid_binding_arguments_are_refused(
    #[case] key: &str,
    #[case] arguments: Value,
    #[case] expected: &str,
) {
    let problems = validate(identity("orders"), bound("headers", key, &arguments)).unwrap_err();
    assert!(
        problems[0].field == "source.bindings[0].arguments" && problems[0].message.contains(expected),
        "{problems:?}"
    );
}

#[rstest]
#[case::managed(SourceOwnership::Managed, None, true)]
#[case::managed_and_looser(SourceOwnership::Managed, Some(2_000), true)]
#[case::managed_and_as_strict(SourceOwnership::Managed, Some(1_000), false)]
#[case::shared_copies_it(SourceOwnership::Shared, None, false)]
#[case::shared_and_looser(SourceOwnership::Shared, Some(2_000), true)]
fn administrators_limit_is_kept_or_reported_as_overridden(
    #[case] ownership: SourceOwnership,
    #[case] bytes: Option<i64>,
    #[case] is_named: bool,
) {
    let mut lab = Lab::new(NEW);
    let definition = args(&json!({"max-length-bytes": 1_000, "overflow": "reject-publish"}));
    let policy = Policy {
        name: "size".into(),
        pattern: "^orders$".into(),
        apply_to: ApplyTo::Queues,
        priority: 0,
        definition,
    };
    lab.world.write(&Write::PutPolicy(policy)).unwrap();
    let mut spec = orders();
    (spec.source.ownership, spec.source.max_length_bytes) = (ownership, bytes);
    assert!(lab.settle(&checked(&spec)).change_list.is_empty());
    let text = warned(&lab, &spec);
    assert_eq!(
        text.contains("\"size\" for queue orders, which switches off max-length-bytes: 1000:"),
        is_named,
        "{text}"
    );
    let ours = lab.world.observed.policies.iter().find(|policy| policy.name.ends_with(":source")).unwrap();
    assert_eq!(ours.definition.get("max-length-bytes") == Some(&1_000.into()), !is_named);
}

#[test]
fn priorities_and_a_size_limit_are_declared_and_a_change_needs_approval() {
    let mut spec = PipelineSpec { settings: SettingsSpec::Arguments, ..classic(SourceOwnership::Managed) };
    (spec.source.max_priority, spec.source.max_length_bytes) = (Some(10), Some(500));
    let lab = Lab::with(NEW, &checked(&spec));
    let expected = json!({"x-max-priority": 10, "x-max-length-bytes": 500, "x-overflow": "reject-publish", "x-dead-letter-exchange": "orders.dlx"});
    assert_eq!(lab.world.observed.queues["orders"].arguments, args(&expected));
    spec.source.max_priority = Some(5);
    let change_list = lab.diff(&checked(&spec)).change_list;
    assert!(
        change_list.pending.is_some() && change_list.to_string().contains("source.queue.maxPriority"),
        "{change_list}"
    );
}

#[rstest]
fn an_applications_queue_must_have_the_priorities_of_the_spec(
    #[values(SourceOwnership::Shared, SourceOwnership::External)] ownership: SourceOwnership,
) {
    let mut lab = Lab::new(NEW);
    let arguments = args(&json!({"x-queue-type": "classic", "x-max-priority": 10}));
    lab.world
        .write(&Write::PutQueue(Queue { name: "orders".into(), kind: QueueType::Classic, arguments }))
        .unwrap();
    for (priority, expected) in [(None, None), (Some(10), None), (Some(5), Some(BlockedBy::ArgumentMismatch))]
    {
        let mut spec = classic(ownership);
        spec.source.max_priority = priority;
        assert_eq!(lab.diff(&checked(&spec)).change_list.blocked.first().map(|blocked| blocked.by), expected);
    }
}

#[test]
fn shared_queue_is_redeclared_with_its_arguments_except_unsafe_ones() {
    let source_arguments =
        args(&json!({"x-max-priority": 10, "x-single-active-consumer": true, "x-expires": 5}));
    let pipeline = Pipeline { source_arguments, ..checked(&classic(SourceOwnership::Shared)) };
    let lab = Lab::with(NEW, &pipeline);
    let expected = args(&json!({"x-max-priority": 10, "x-single-active-consumer": true}));
    assert_eq!(lab.world.observed.queues["orders"].arguments, expected);
    assert!(lab.diff(&pipeline).change_list.is_empty());
}

#[rstest]
#[case(SourceOwnership::Shared, "topic", None)]
#[case(SourceOwnership::Shared, "direct", Some(BlockedBy::ArgumentMismatch))]
#[case(SourceOwnership::Managed, "topic", Some(BlockedBy::Conflict))]
fn an_application_that_shares_the_queue_may_declare_the_exchange(
    #[case] ownership: SourceOwnership,
    #[case] kind: &str,
    #[case] expected: Option<BlockedBy>,
) {
    let mut lab = Lab::new(NEW);
    let exchange =
        Exchange { name: "orders.exchange".into(), kind: kind.into(), internal: false, arguments: [].into() };
    lab.world.write(&Write::PutExchange(exchange)).unwrap();
    let change_list = lab.settle(&checked(&classic(ownership))).change_list;
    assert_eq!(change_list.blocked.first().map(|blocked| blocked.by), expected);
    let has_route = lab.world.observed.policies.iter().any(|policy| policy.name.ends_with(":source"));
    assert_eq!(has_route, ownership == SourceOwnership::Shared, "rejected messages are kept meanwhile");
}

#[rstest]
#[case::a_queue_of_an_application("mails".to_owned(), true)]
#[case::the_lock_of_a_replay(replay_lock("orders.dlq"), false)]
fn wildcard_policy_shares_the_dlq_with_other_queues_but_not_with_a_replay_lock(
    #[case] other: String,
    #[case] is_shared: bool,
) {
    let mut lab = Lab::new(NEW);
    for name in ["orders".to_owned(), "orders.dlq".to_owned(), other] {
        let queue =
            Queue { name, kind: QueueType::Classic, arguments: args(&json!({"x-queue-type": "classic"})) };
        lab.world.write(&Write::PutQueue(queue)).unwrap();
    }
    let policy = Policy {
        name: "all".into(),
        pattern: ".*".into(),
        apply_to: ApplyTo::Queues,
        priority: 0,
        definition: args(&json!({"dead-letter-exchange": "", "dead-letter-routing-key": "orders.dlq"})),
    };
    lab.world.write(&Write::PutPolicy(policy)).unwrap();
    let policies = PolicyIndex::new(&lab.world.observed.policies, None);
    assert_eq!(has_other_senders(&checked(&orders()), &lab.world.observed, &policies), is_shared);
}
