#![allow(clippy::unwrap_used)] // a test fails by panicking

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_dead_letter::sqs::format::{Arn, ReceivedMessage};
use redrive_dead_letter::time::to_epoch_millis;
use redrive_topology::finding_code::FindingCode;
use rstest::rstest;

use super::*;
use crate::plan::counts::SelectionCounter;
use crate::selection::Criteria;
use crate::selection::classifier::{MessageClassifier, PlanScope, ReplayClassifier};
use crate::selection::message_groups::GroupScope;
use crate::settings::ReplayTarget;

const PLANNED: RunFence = RunFence { count: 0, time: Timestamp::constant(1_800_000_000, 0) };
const ORDERS: &str = "orders.fifo";

/// Its id is its group and its age at the cut-off, in seconds.
fn dead_letter(source: &str, group: &str, age: i64) -> Message {
    let arn = |queue| format!("arn:aws:sqs:eu-west-1:111122223333:{queue}");
    let received = ReceivedMessage {
        id: format!("{group}{age}"),
        body: "{}".to_owned(),
        sent_at: to_epoch_millis(PLANNED.time).checked_add_signed(-age * 1_000),
        group: Some(group.to_owned()),
        source_arn: Some(arn(source)),
        ..ReceivedMessage::default()
    };
    received.into_message(&Arn::parse(&arn("dlq.fifo")).unwrap())
}

fn group(name: &str, messages: i64) -> Vec<Message> {
    (1..=messages).rev().map(|age| dead_letter(ORDERS, name, age)).collect()
}

fn classifier(criteria: Criteria, target: ReplayTarget) -> ReplayClassifier {
    let rewriting = Rewriting {
        request: "shop/run".to_owned(),
        work_queue: ORDERS.to_owned(),
        run: "uid".to_owned(),
        on_failure: FailureHandling::DeadLetter,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let queues = PipelineQueues { work_queue: Some(ORDERS.to_owned()), ..PipelineQueues::default() };
    let selection = CompiledSelection::new(Criteria { queues, ..criteria }, true).unwrap();
    ReplayClassifier::new(
        selection,
        target,
        rewriting,
        Wire { frame_max: 0, max_body: None },
        Box::new(|| PLANNED.time),
    )
}

fn replay(criteria: Criteria) -> ReplayClassifier {
    classifier(criteria, ReplayTarget::Queue(ORDERS.to_owned()))
}

/// The number of selected messages, and the findings.
fn plan(classifier: ReplayClassifier, messages: Vec<Message>, ready: u64) -> (u64, Vec<FindingCode>) {
    let criteria = classifier.selection().criteria().clone();
    let mut counter = SelectionCounter::new(classifier, PLANNED, &[]);
    messages.into_iter().for_each(|message| counter.add(message));
    let findings = counter.findings(Some(ready), &criteria, SettingNames::Fields);
    (counter.counts().matching, findings.iter().map(|finding| finding.code).collect())
}

fn ids(ages: impl IntoIterator<Item = i64>) -> Criteria {
    Criteria { message_ids: ages.into_iter().map(|age| format!("a{age}")).collect(), ..Criteria::default() }
}

#[rstest]
#[case::all_seen(3, 3, false)]
#[case::short_batch(3, 20, true)]
#[case::late_count(10, 0, true)]
fn plan_says_when_groups_may_have_more_messages(#[case] seen: i64, #[case] ready: u64, #[case] wanted: bool) {
    let (_, checks) = plan(replay(Criteria::default()), group("a", seen), ready);
    assert_eq!(checks.contains(&FindingCode::UnseenMessages), wanted);
}

#[rstest]
#[case::head(ids([3]), 3, false)]
#[case::gap(ids([3, 1]), 3, true)]
#[case::tail(ids([1]), 3, true)]
#[case::whole(ids(1..=3), 3, false)]
#[case::only_the_visible(ids(1..=10), 10, false)]
fn selection_may_take_any_prefix_of_a_group(
    #[case] criteria: Criteria,
    #[case] seen: i64,
    #[case] is_refused: bool,
) {
    let (_, checks) = plan(replay(criteria), [group("a", seen), group("b", 2)].concat(), 0);
    assert_eq!(checks.contains(&FindingCode::GroupSplit), is_refused);
}

#[test]
fn time_of_sending_does_not_make_a_failure_old() {
    let time = Timestamp::from_second(PLANNED.time.as_second() - 1).ok();
    let before = replay(Criteria { failed_before: time, ..Criteria::default() });
    assert_eq!(plan(before, group("a", 3), 3), (0, vec![FindingCode::UnknownAge]));
    let after = replay(Criteria { failed_after: time, ..Criteria::default() });
    assert!(plan(after, group("a", 3), 3).1.contains(&FindingCode::GroupSplit));
}

#[test]
fn discard_may_take_any_message_that_was_seen() {
    assert_eq!(plan(classifier(ids([2]), ReplayTarget::Discard), group("a", 3), 30), (1, Vec::new()));
}

#[rstest]
#[case::part(ids([2]), 3, None, true)]
#[case::whole(ids(1..=3), 3, None, false)]
#[case::limited(ids(1..=3), 3, Some(2), true)]
#[case::only_the_visible(ids(1..=10), 10, None, true)]
fn discard_warns_if_it_may_leave_a_part_of_a_group(
    #[case] criteria: Criteria,
    #[case] seen: i64,
    #[case] limit: Option<u64>,
    #[case] warns: bool,
) {
    let mut counter = SelectionCounter::new(classifier(criteria, ReplayTarget::Discard), PLANNED, &[]);
    group("a", seen).into_iter().chain(group("b", 2)).for_each(|message| counter.add(message));
    assert_eq!(counter.partial_discard_finding(limit).is_some(), warns);
}

#[rstest]
#[case::long(Criteria::default(), 10, None, true)]
#[case::short(Criteria::default(), 9, None, false)]
#[case::limited(Criteria::default(), 10, Some(10), false)]
#[case::listed(ids(1..=10), 10, None, false)]
fn discard_covers_the_unseen_rest_of_a_long_group(
    #[case] criteria: Criteria,
    #[case] seen: i64,
    #[case] limit: Option<u64>,
    #[case] covers: bool,
) {
    let mut counter =
        SelectionCounter::new(classifier(criteria.clone(), ReplayTarget::Discard), PLANNED, &[]);
    group("a", seen).into_iter().for_each(|message| counter.add(message));
    counter.cover_long_groups(&criteria, limit);
    assert_eq!(counter.groups.planned_names().is_some(), covers);
}

#[test]
fn name_of_a_group_is_no_pattern() {
    let criteria = Criteria { routing_keys: vec!["#".to_owned()], ..Criteria::default() };
    assert_eq!(plan(replay(criteria), [group("a", 3), group("#", 2)].concat(), 5), (2, Vec::new()));
}

#[test]
fn plan_reports_blocked_and_late_messages() {
    let messages = vec![
        dead_letter(ORDERS, "a", 3),
        dead_letter("bills.fifo", "a", 2),
        dead_letter(ORDERS, "a", 1),
        dead_letter(ORDERS, "b", -1),
    ];
    assert_eq!(
        plan(replay(Criteria::default()), messages, 4),
        (1, vec![FindingCode::GroupBlocked, FindingCode::AfterCutOff])
    );
}

#[rstest]
#[case::planned(dead_letter(ORDERS, "a", 0), None)]
#[case::later(dead_letter(ORDERS, "a", -1), Some(KeptReason::NotSelected))]
#[case::group_that_was_hidden(dead_letter(ORDERS, "b", 5), Some(KeptReason::NotSelected))]
#[case::other_source(dead_letter("bills.fifo", "a", 5), Some(KeptReason::Unmovable))]
fn run_moves_only_the_planned_groups_up_to_the_cut_off(
    #[case] message: Message,
    #[case] wanted: Option<KeptReason>,
) {
    let scope = GroupScope { groups: [GroupKey::of_name("a")].into(), work_queue: None };
    let mut run =
        replay(Criteria::default()).in_groups(Some(scope)).within(Some(PlanScope::CutOff(PLANNED.time)));
    let decision = run.classify(message, RunFence { time: PLANNED.time + Duration::from_mins(1), ..PLANNED });
    assert_eq!(if let MessageDecision::Leave(why) = decision { Some(why) } else { None }, wanted);
}
