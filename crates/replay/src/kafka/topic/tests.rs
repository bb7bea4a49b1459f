mod risks;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use redrive_dead_letter::kafka::outgoing::OutgoingRecords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::roles::RouteRole;
use rstest::rstest;

use super::*;
use crate::exits::{ExitEffect, ExitKind, ExitQuery, TargetUse};

const DAY: Duration = Duration::from_secs(86_400);
const LARGE: (&str, &str) = ("max.message.bytes", "2000000");

/// A topic with four partitions, and Kafka's defaults except for `configs`.
fn topic(configs: &[(&str, &str)]) -> TopicFacts {
    let defaults = [
        ("cleanup.policy", "delete"),
        ("retention.ms", "604800000"),
        ("retention.bytes", "-1"),
        ("max.message.bytes", "1048588"),
    ];
    let configs = defaults.iter().chain(configs).map(|(name, value)| (name.to_string(), value.to_string()));
    let settings = TopicSettings::from_configs(&configs.collect());
    TopicFacts {
        name: "orders".to_owned(),
        id: None,
        partitions: 4,
        settings,
        may_read: true,
        may_write: true,
    }
}

fn group(name: &str, members: u64, lag: u64) -> ReadingGroup {
    ReadingGroup {
        name: name.to_owned(),
        members: Some(members),
        stable_members: None,
        position: GroupPosition { lag, ..GroupPosition::default() },
    }
}

fn summarize(findings: &[Finding]) -> String {
    let findings = findings.iter().filter(|finding| finding.code != FindingCode::TargetGroup);
    Vec::from_iter(findings.map(|finding| format!("{:?} {}", finding.severity, finding.code))).join(", ")
}

fn target(groups: &[&str], is_complete: bool) -> TopicTarget {
    let groups = groups.iter().map(|name| group(name, 1, 10)).collect();
    TopicTarget {
        topic: topic(&[]),
        readers: ReadingGroups { groups, is_complete, ..ReadingGroups::default() },
        request: TargetRequest { work_topic: "orders".to_owned(), ..TargetRequest::default() },
    }
}

fn check(target: &TopicTarget) -> String {
    summarize(&target.findings(&OutgoingRecords::default()))
}

#[rstest]
#[case(&[LARGE], 5, "")]
#[case(&[], 0, "Info DeadLetterTopicSize")]
#[case(&[("max.message.bytes", "500000")], 0, "Warning DeadLetterTopicTooSmall")]
#[case(&[LARGE], 6, "Warning DeadLettersExpiring")]
#[case(&[LARGE, ("retention.ms", "-1")], 900, "")]
#[case(&[LARGE, ("retention.ms", "86400000")], 0, "Info DeadLetterTopicRetention")]
#[case(&[LARGE, ("retention.bytes", "1000")], 0, "Warning DeadLetterTopicLimited")]
#[case(&[LARGE, ("cleanup.policy", "compact")], 9, "Error DeadLetterTopicCompacted")]
#[case(&[LARGE, ("retention.ms", "")], 0, "Warning DeadLetterTopicUnknown")]
fn dead_letter_topic_is_checked_against_its_work_topic(
    #[case] configs: &[(&str, &str)],
    #[case] oldest_days: u32,
    #[case] wanted: &str,
) {
    let findings = check_dead_letter_topic(&topic(configs), Some(&topic(&[])), Some(DAY * oldest_days));
    assert_eq!(summarize(&findings), wanted);
}

#[test]
fn expiry_finding_does_not_change_with_time() {
    let at_age = |days: u32| check_dead_letter_topic(&topic(&[]), None, Some(DAY * days));
    assert_eq!(at_age(6), at_age(8));
}

#[rstest]
#[case(("cleanup.policy", "compact,delete"), TargetUse::Consumption, [ExitEffect::Drops, ExitEffect::Accepted])]
#[case(("retention.ms", "60000"), TargetUse::Consumption, [ExitEffect::Drops, ExitEffect::Accepted])]
#[case(("retention.bytes", "1"), TargetUse::Storage, [ExitEffect::Drops, ExitEffect::Accepted])]
#[case(("retention.bytes", "1"), TargetUse::Consumption, [ExitEffect::Unverified, ExitEffect::Unverified])]
#[case(("retention.ms", ""), TargetUse::Consumption, [ExitEffect::Unverified, ExitEffect::Unverified])]
fn known_loss_can_be_accepted_and_an_unknown_one_cannot(
    #[case] config: (&str, &str),
    #[case] target_use: TargetUse,
    #[case] wanted: [ExitEffect; 2],
) {
    let lookup = TopicLookup::Found(topic(&[config]));
    let effects = [BTreeSet::new(), BTreeSet::from([ExitKind::Expiry, ExitKind::Overflow])].map(|accepted| {
        let query = ExitQuery { target_use, accepted, ..ExitQuery::for_storage("orders") };
        list_topic_exits("orders", &lookup, &query).remove(0).effect
    });
    assert_eq!(effects, wanted);
    assert!(originals_problem(&lookup).is_some());
}

#[test]
fn topic_with_default_settings_has_no_exit() {
    let lookup = TopicLookup::Found(topic(&[]));
    assert_eq!(list_topic_exits("orders", &lookup, &ExitQuery::for_storage("orders")), []);
    assert_eq!(originals_problem(&lookup), None);
}

#[rstest]
#[case(&["billing"], true, "", "")]
#[case(&["billing", "shipping"], true, "Error TargetFanout", "Error TargetFanout")]
#[case(&["billing"], false, "Warning TargetGroupsUnknown", "Error TargetGroupsUnknown")]
#[case(&[], false, "Warning TargetGroupsUnknown", "Error TargetGroupsUnknown")]
fn several_or_unknown_groups_block_recovery(
    #[case] groups: &[&str],
    #[case] is_complete: bool,
    #[case] for_user: &str,
    #[case] for_recovery: &str,
) {
    let mut target = target(groups, is_complete);
    assert_eq!(check(&target), for_user);
    target.request.is_automatic = true;
    assert_eq!(check(&target), for_recovery);
}

#[test]
fn recovery_through_a_replay_topic_needs_its_settings_but_not_all_groups() {
    let mut target = target(&["billing"], false);
    target.request.is_automatic = true;
    target.topic.name = "orders-replay".to_owned();
    assert_eq!(check(&target), "Warning TargetGroupsUnknown");
    target.topic.settings = None;
    assert_eq!(check(&target), "Error TargetForbidden, Warning TargetGroupsUnknown");
}

#[rstest]
#[case("orders", "billing", "")]
#[case("orders", "billing-audit", "Error TargetOtherGroup")]
#[case("orders-retry-1000", "billing-retry-1000", "")]
#[case("repairs", "analytics", "Warning TargetOtherGroup")]
fn failed_group_must_read_the_target(#[case] name: &str, #[case] reader: &str, #[case] wanted: &str) {
    let mut target = target(&[reader], true);
    target.topic.name = name.to_owned();
    target.request.consumer_group = Some("billing".to_owned());
    assert_eq!(check(&target), wanted);
}

#[test]
fn limit_of_the_lag_is_refused_if_the_lag_is_unknown() {
    let mut target = target(&[], false);
    target.request.max_lag = Some(5);
    assert_eq!(check(&target), "Warning TargetGroupsUnknown, Error TargetDepth");
}

#[rstest]
#[case(4, Some(3), "Warning KeyOrder")]
#[case(4, Some(4), "Warning PartitionUnknown, Warning KeyOrder")]
#[case(4, None, "Warning PartitionUnknown, Warning KeyOrder")]
#[case(1, None, "Warning KeyOrder")]
fn key_needs_a_recorded_partition_that_the_target_has(
    #[case] partitions: u32,
    #[case] highest_partition: Option<u32>,
    #[case] wanted: &str,
) {
    let mut target = target(&["billing"], true);
    target.topic.partitions = partitions;
    let has_key_without_partition = highest_partition.is_none();
    let records =
        OutgoingRecords { highest_partition, has_key_without_partition, ..OutgoingRecords::default() };
    assert_eq!(summarize(&target.findings(&records)), wanted);
}

#[test]
fn lag_leaves_out_expired_records_and_includes_partitions_without_a_commit() {
    let ranges = BTreeMap::from([(0, 50..60), (1, 5..8), (2, 0..4)]);
    let committed = BTreeMap::from([(0, 20), (2, 6)]);
    let position = GroupPosition::new(&ranges, &committed);
    assert_eq!((position.lag, position.consumed), (13, 26));
}

#[test]
fn depth_is_the_lag_of_the_own_or_the_slowest_running_group() {
    let groups = vec![group("abandoned", 0, 900), group("fast", 1, 1), group("slow", 1, 7)];
    let mut readers = ReadingGroups { groups, ..ReadingGroups::default() };
    assert_eq!(readers.followed(&BTreeSet::new()), Some(group("slow", 1, 7)));
    assert_eq!(readers.followed(&["fast".to_owned()].into()), Some(group("fast", 1, 1)));
    readers.groups.truncate(1);
    assert_eq!(readers.followed(&BTreeSet::new()), None, "a hidden group may be running");
}

#[rstest]
#[case::stopped(&["billing"], (0, 900))]
#[case::retry_topic(&["mail"], (1, 1))]
#[case::several(&["billing", "mail"], (0, 900))]
#[case::no_reader(&["other"], (1, 7))]
fn failed_group_is_followed_even_if_it_is_stopped_and_another_runs(
    #[case] failed: &[&str],
    #[case] wanted: (u64, u64),
) {
    let groups = vec![
        group("mail", 0, 50),
        group("mail-retry-1000", 1, 1),
        group("billing", 0, 900),
        group("slow", 1, 7),
    ];
    let readers = ReadingGroups { groups, ..ReadingGroups::default() };
    let followed = readers.followed(&failed.iter().map(ToString::to_string).collect()).unwrap();
    assert_eq!((followed.members.unwrap(), followed.position.lag), wanted);
}

#[test]
fn partition_without_a_commit_gets_a_warning_only_if_the_replay_does_not_wait_for_one() {
    let mut target = target(&["billing"], true);
    target.readers.groups[0].position = GroupPosition::new(&[(0, 0..0), (1, 0..0)].into(), &[(0, 0)].into());
    assert_eq!(check(&target), "Warning TargetUnread");
    target.request.waits_for_returns = true;
    assert_eq!(check(&target), "");
    target.readers.groups[0].members = Some(0);
    assert_eq!(check(&target), "Warning TargetUnread");
}

#[rstest]
#[case("orders-dlt", RouteRole::DeadLetter, "orders")]
#[case("orders.DLT", RouteRole::DeadLetter, "orders")]
#[case("dead-letter-topic-orders", RouteRole::DeadLetter, "orders")]
#[case("orders-eu-dlq", RouteRole::DeadLetter, "")]
#[case("orders-retry", RouteRole::Retry, "orders")]
#[case("orders-retry-1000-1", RouteRole::Retry, "orders")]
#[case("orders-mail_retry-1000", RouteRole::Retry, "orders")]
#[case("orders-retry-policy", RouteRole::Other, "")]
#[case("orders-failed", RouteRole::Other, "")]
#[case("orders-deadline", RouteRole::Other, "")]
fn name_shows_the_role_and_the_work_topic(
    #[case] name: &str,
    #[case] role: RouteRole,
    #[case] work_topic: &str,
) {
    let routes = topic_routes(name, &BTreeSet::from(["orders".to_owned()]), is_dead_letter_name(name));
    assert_eq!(routes.role, role);
    assert_eq!([routes.work_queues, routes.returns_to].concat().concat(), work_topic);
}

#[rstest]
#[case::work_topic("payment", None, &[1_000, 2_000])]
#[case::retry_in_the_name("payment-retry-requests", Some("payment-retry-requests"), &[60_000])]
#[case::retry_topic("payment-retry-1000", None, &[2_000])]
#[case::other_separator("mail.retry.10", None, &[20])]
#[case::replay_topic("payment-replays", Some("payment"), &[1_000, 2_000])]
#[case::suffix_of_a_group("orders", None, &[3_000])]
#[case::other_work_topic("mail", Some("payment"), &[10, 20, 1_000, 2_000])]
fn retry_topics_are_those_of_the_target_and_of_its_work_topic(
    #[case] target: &str,
    #[case] work_topic: Option<&str>,
    #[case] milliseconds: &[u128],
) {
    let topics = [
        "mail",
        "mail.retry.10",
        "mail.retry.20",
        "orders",
        "orders-eu",
        "orders-eu-retry-4000",
        "orders-mail_retry-3000",
        "payment",
        "payment-replays",
        "payment-retry-1000",
        "payment-retry-2000",
        "payment-retry-requests",
        "payment-retry-requests-retry-60000",
    ];
    let found = find_retry_topics(target, work_topic, &topics.map(str::to_owned).into());
    assert_eq!(Vec::from_iter(found.iter().map(|(_, delay)| delay.as_millis())), milliseconds);
}
