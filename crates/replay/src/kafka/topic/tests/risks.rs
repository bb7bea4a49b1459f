//! The findings about the records of a replay, about missing consumers, and about missing ACLs.

use super::*;

fn failed_in(groups: &[&str]) -> OutgoingRecords {
    OutgoingRecords { groups: groups.iter().map(ToString::to_string).collect(), ..OutgoingRecords::default() }
}

#[rstest]
#[case::refused(false, false, "Error SeveralGroups")]
#[case::allowed(true, false, "Warning SeveralGroups")]
#[case::same_record_twice(true, true, "Error SeveralGroups")]
fn records_of_several_groups_need_allow_fanout_and_no_repeat(
    #[case] allows_fanout: bool,
    #[case] has_repeats: bool,
    #[case] wanted: &str,
) {
    let mut target = target(&[], true);
    target.request.allows_fanout = allows_fanout;
    let mut records = failed_in(&["billing", "shipping"]);
    records.copies.has_repeats = has_repeats;
    assert_eq!(summarize(&target.findings(&records)), format!("{wanted}, Warning TargetUnread"));
}

#[test]
fn selected_group_takes_its_records_from_a_shared_topic() {
    let mut target = target(&[], true);
    target.request.consumer_group = Some("billing".to_owned());
    assert_eq!(summarize(&target.findings(&failed_in(&["billing", "shipping"]))), "Warning TargetUnread");
}

#[test]
fn allow_fanout_permits_several_readers_and_an_absent_failed_group() {
    let mut target = target(&["analytics", "shipping"], true);
    let records = OutgoingRecords { returns_to_work_topic: true, ..failed_in(&["billing"]) };
    assert_eq!(summarize(&target.findings(&records)), "Error TargetFanout, Error TargetOtherGroup");
    target.request.allows_fanout = true;
    assert_eq!(summarize(&target.findings(&records)), "Info TargetFanout, Warning TargetOtherGroup");
}

#[rstest]
#[case::running(Some(1), "")]
#[case::stopped(Some(0), "Warning TargetNoConsumers")]
#[case::share_group(None, "Info ConsumersUncounted")]
fn replay_that_needs_consumers_reports_that_it_has_seen_none(
    #[case] members: Option<u64>,
    #[case] wanted: &str,
) {
    let mut target = target(&["billing"], true);
    target.readers.groups[0].members = members;
    target.request.requires_consumers = true;
    assert_eq!(check(&target), wanted);
}

#[rstest]
#[case(10, "")]
#[case(9, "Warning TargetDepth")]
fn lag_above_its_limit_gets_a_warning(#[case] limit: u64, #[case] wanted: &str) {
    let mut target = target(&["billing"], true);
    target.request.max_lag = Some(limit);
    assert_eq!(check(&target), wanted);
}

#[rstest]
#[case(4_000, "")]
#[case(4_001, "Warning RecordsTooLarge")]
fn record_above_the_size_limit_of_the_target_gets_a_warning(#[case] largest: u64, #[case] wanted: &str) {
    let target = TopicTarget { topic: topic(&[("max.message.bytes", "4000")]), ..target(&["billing"], true) };
    assert_eq!(
        summarize(&target.findings(&OutgoingRecords { largest, ..OutgoingRecords::default() })),
        wanted
    );
}

#[rstest]
#[case::unchanged(4, true, "")]
#[case::partitions_were_added(8, true, "Warning KeysMoved")]
#[case::other_topic(8, false, "")]
fn keys_that_no_partitioner_puts_into_their_partitions_get_a_warning(
    #[case] partitions: u32,
    #[case] returns_to_work_topic: bool,
    #[case] wanted: &str,
) {
    let mut records = OutgoingRecords { returns_to_work_topic, ..OutgoingRecords::default() };
    for key in (0..20).map(|number| format!("customer-{number}")) {
        let partition =
            redrive_dead_letter::kafka::partitioning::partition_of_key(key.as_bytes(), 4).unwrap();
        records.placed_keys.add(key.as_bytes(), u32::try_from(partition).unwrap());
    }
    let mut target = target(&["billing"], true);
    target.topic.partitions = partitions;
    assert_eq!(summarize(&target.findings(&records)), wanted);
}

#[rstest]
#[case::missing(TopicLookup::Missing, FindingCode::TargetMissing, ExitEffect::Drops)]
#[case::hidden(TopicLookup::Hidden, FindingCode::TargetForbidden, ExitEffect::Drops)]
#[case::without_write(
    TopicLookup::Found(TopicFacts { may_write: false, ..topic(&[]) }),
    FindingCode::TargetForbidden,
    ExitEffect::Drops
)]
#[case::without_describe_configs(
    TopicLookup::Found(TopicFacts { settings: None, ..topic(&[]) }),
    FindingCode::TargetSettingsUnknown,
    ExitEffect::Unverified
)]
fn topic_that_is_missing_or_lacks_an_acl_has_an_exit_and_keeps_no_originals(
    #[case] lookup: TopicLookup,
    #[case] code: FindingCode,
    #[case] effect: ExitEffect,
) {
    let exits = list_topic_exits("orders", &lookup, &ExitQuery::for_storage("orders"));
    assert_eq!(Vec::from_iter(exits.into_iter().map(|exit| (exit.code, exit.effect))), [(code, effect)]);
    assert!(originals_problem(&lookup).is_some());
}

#[rstest]
#[case::compacted(&[], ExitKind::Overflow, true)]
#[case::another_risk(&[], ExitKind::Expiry, false)]
#[case::also_limited(&[("cleanup.policy", "compact,delete"), ("retention.bytes", "1")], ExitKind::Overflow, false)]
fn compaction_needs_an_acceptance_that_covers_nothing_else(
    #[case] configs: &[(&str, &str)],
    #[case] accepted: ExitKind,
    #[case] is_accepted: bool,
) {
    let lookup = TopicLookup::Found(topic(&[&[("cleanup.policy", "compact")], configs].concat()));
    let query = ExitQuery { accepted: [accepted].into(), ..ExitQuery::for_storage("orders") };
    let exit = list_topic_exits("orders", &lookup, &query).remove(0);
    assert_eq!((exit.code, exit.effect == ExitEffect::Accepted), (FindingCode::TargetCompacted, is_accepted));
}

#[rstest]
#[case::without_read(TopicFacts { may_read: false, ..topic(&[LARGE]) }, "Error DeadLetterTopicForbidden")]
#[case::without_describe_configs(TopicFacts { settings: None, ..topic(&[]) }, "Warning DeadLetterTopicUnknown")]
#[case::fewer_partitions(TopicFacts { partitions: 1, ..topic(&[LARGE]) }, "Info DeadLetterTopicPartitions")]
fn acls_and_partitions_of_a_dead_letter_topic_are_checked(
    #[case] dead_letters: TopicFacts,
    #[case] wanted: &str,
) {
    assert_eq!(summarize(&check_dead_letter_topic(&dead_letters, Some(&topic(&[])), None)), wanted);
}

#[rstest]
#[case::reads(Some("billing"), "")]
#[case::mistyped(Some("biling"), "Warning ConsumerGroupMissing")]
#[case::without_describe(None, "Warning ConsumerGroupUnknown")]
fn own_group_must_read_the_work_topic(#[case] watched: Option<&str>, #[case] wanted: &str) {
    assert_eq!(summarize(check_own_group("billing", watched, "orders").as_slice()), wanted);
}
