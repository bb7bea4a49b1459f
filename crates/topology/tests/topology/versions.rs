//! Pipelines on RabbitMQ 3, and after the upgrade to 4.

use redrive_testkit::bench::{Bench, Watch, check};
use redrive_testkit::lab::{Lab, checked, facts, orders};
use redrive_testkit::specs::edits;
use redrive_topology::effective::{PolicyIndex, Subject};
use redrive_topology::model::{ApplyTo, Arg, Policy, QueueType};
use redrive_topology::spec::SourceOwnership;
use redrive_topology::validate::check_broker;
use rstest::rstest;

const V313: (u32, u32, u32) = (3, 13, 7);
const V42: (u32, u32, u32) = (4, 2, 5);

fn team_policy(key: &str, value: Arg) -> Policy {
    let definition = [(key.to_owned(), value)].into();
    Policy {
        name: "team".into(),
        pattern: "^orders$".into(),
        apply_to: ApplyTo::All,
        priority: 0,
        definition,
    }
}

fn source_key(lab: &Lab, key: &str) -> Option<Arg> {
    let policy = lab.world.observed.policies.iter().find(|policy| policy.name.ends_with(":source"));
    policy.unwrap().definition.get(key).cloned()
}

#[rstest]
#[case((3, 8, 12), false, false)]
#[case((3, 8, 13), true, false)]
#[case((3, 13, 6), true, false)]
#[case(V313, true, true)]
fn old_brokers_support_only_external_pipelines(
    #[case] version: (u32, u32, u32),
    #[case] external: bool,
    #[case] managed: bool,
) {
    let mut pipeline = checked(&orders());
    assert_eq!(check_broker(&pipeline, &facts(version)).is_empty(), managed);
    pipeline.spec.dead_letter.is_external = true;
    assert_eq!(check_broker(&pipeline, &facts(version)).is_empty(), external);
}

#[test]
fn any_pipeline_has_no_negative_limit_before_the_upgrade_and_no_difference_after_it() {
    check(96, &edits(1), |(fixed, specs)| {
        let pipeline = checked(&specs[0]);
        let mut bench = Bench::new(V313, fixed, 0);
        bench.settle(&pipeline, &[], Watch::Edit);
        let lab = &mut bench.lab;
        for queue in lab.world.observed.queues.values() {
            assert!(!matches!(queue.arguments.get("x-delivery-limit"), Some(Arg::Int(..=0))), "{queue:?}");
        }
        lab.facts = facts(V42);
        let change_list = lab.diff(&pipeline).change_list;
        assert!(
            change_list.steps.is_empty() && change_list.blocked.is_empty() && change_list.draining.is_empty(),
            "{change_list}"
        );
        assert_eq!(lab.drift(&pipeline), [""; 0]);
    });
}

#[test]
fn a_dlq_with_a_negative_limit_blocks_a_pipeline_before_4() {
    let pipeline = checked(&orders());
    let mut lab = Lab::with(V42, &pipeline);
    lab.facts = facts(V313);
    let blocked = lab.diff(&pipeline).change_list.blocked;
    assert!(
        blocked.iter().any(|one| one.object == "queue orders.dlq" && one.why.contains("is -1")),
        "{blocked:?}"
    );
}

#[rstest]
#[case(SourceOwnership::Managed, None, 20)]
#[case(SourceOwnership::Shared, None, 20)]
#[case(SourceOwnership::Shared, Some(50), 50)]
fn a_work_queue_gets_the_default_limit_of_4_unless_it_has_its_own(
    #[case] ownership: SourceOwnership,
    #[case] own: Option<i64>,
    #[case] limit: i64,
) {
    let mut spec = orders();
    spec.source.ownership = ownership;
    let mut lab = Lab::new(V313);
    lab.world.observed.policies.extend(own.map(|own| team_policy("delivery-limit", own.into())));
    lab.settle(&checked(&spec));
    assert_eq!(source_key(&lab, "delivery-limit"), Some(limit.into()));
}

#[rstest]
fn mirroring_keys_are_kept_before_4_and_not_written_after_the_upgrade(
    #[values(SourceOwnership::Managed, SourceOwnership::Shared)] ownership: SourceOwnership,
) {
    let mut spec = orders();
    (spec.source.ownership, spec.source.kind, spec.source.max_length) =
        (ownership, QueueType::Classic, Some(9));
    let mut lab = Lab::new(V313);
    lab.world.observed.policies.push(team_policy("ha-mode", "all".into()));
    lab.settle(&checked(&spec));
    assert_eq!(source_key(&lab, "ha-mode"), Some("all".into()));

    lab.facts = facts(V42);
    assert!(lab.diff(&checked(&spec)).change_list.steps.is_empty());
    spec.source.max_length = Some(10);
    lab.settle(&checked(&spec));
    assert_eq!((source_key(&lab, "ha-mode"), source_key(&lab, "max-length")), (None, Some(10.into())));
}

#[rstest]
#[case(QueueType::Quorum, "message-ttl", (3, 9, 9), (3, 10, 0))]
#[case(QueueType::Classic, "delivery-limit", (3, 10, 0), (3, 9, 9))]
#[case(QueueType::Classic, "queue-leader-locator", V313, V42)]
fn the_version_decides_whether_a_policy_applies(
    #[case] kind: QueueType,
    #[case] key: &str,
    #[case] skipped: (u32, u32, u32),
    #[case] applied: (u32, u32, u32),
) {
    let matches = |version| {
        let index = PolicyIndex::new(&[team_policy(key, 1.into())], None).for_broker(&facts(version));
        index.user("orders", Subject::Queue(kind)).len()
    };
    assert_eq!((matches(skipped), matches(applied)), (0, 1));
}
