//! Replays of FIFO queues, whose reads see only the first ten messages of each group.

use std::ops::Range;
use std::process::Stdio;

use redrive_testkit::patience::eventually;
use redrive_testkit::sqs::{Effect, Faults, Injection, TestMessage};
use rstest::rstest;

use crate::orders::Orders;
use crate::printed::Printed;

const FAST: &str = "--rate=1000";
const GUARDED: [&str; 5] = ["--yes", "--no-archive", "--wait-for-returns=2s", "--canary-messages=1", FAST];
const ARCHIVED: [&str; 4] = ["--yes", "--wait-for-returns=0s", "--archive=archive.jsonl", FAST];

fn group(name: &str, numbers: Range<u32>) -> Vec<TestMessage> {
    numbers.map(|number| TestMessage::new(format!("{name}-{number}")).group(name)).collect()
}

async fn with_groups(groups: &[(&str, u32)]) -> Orders {
    let orders = Orders::create_fifo().await;
    for (name, messages) in groups {
        orders.dead_letter_messages(&group(name, 0..*messages)).await;
    }
    orders
}

/// Empties the queue, which must have these groups, each in its order.
async fn assert_has(orders: &Orders, queue: &str, groups: &[(&str, Range<u32>)]) {
    let mut found = orders.sqs.take(queue).await;
    found.sort_by_key(|message| message.system["MessageGroupId"].clone());
    let wanted = groups.iter().flat_map(|(name, numbers)| group(name, numbers.clone()));
    let found = Vec::from_iter(found.into_iter().map(|message| message.body));
    assert_eq!(found, Vec::from_iter(wanted.map(|message| message.body)), "{queue}");
}

#[tokio::test]
async fn groups_stay_until_the_user_has_included_them() {
    let orders = with_groups(&[("a", 2), ("b", 1)]).await;

    let mut replay = orders.undecided_command("replay");
    Printed::of(replay.args(ARCHIVED)).ends_with(6).has("[OutdatedHeld]").has("--outdated include");

    assert_has(&orders, orders.dlq, &[("a", 0..2), ("b", 0..1)]).await;
}

#[tokio::test]
async fn selected_groups_move_in_order_with_their_unseen_messages_and_can_be_restored() {
    let orders = with_groups(&[("a", 25), ("b", 12), ("c", 3)]).await;
    orders.sqs.set_faults(Faults::USUAL).await;

    let flags = [&ARCHIVED[..], &["--message-group=a", "--message-group=c"]].concat();
    orders.run("replay", &flags).succeeds().has("the unseen rest of their groups").has(r#""a", "c""#);

    assert_has(&orders, orders.queue, &[("a", 0..25), ("c", 0..3)]).await;
    orders.run("restore", &["archive.jsonl"]).succeeds();
    assert_has(&orders, orders.dlq, &[("a", 0..25), ("b", 0..12), ("c", 0..3)]).await;
}

#[tokio::test]
async fn selection_that_splits_a_group_is_refused() {
    let orders = Orders::create_fifo().await;
    let ids = orders.dead_letter_messages(&group("a", 0..3)).await;

    orders.replay(&["--message-id", &ids[1]]).fails().has(r#"would split "a""#).has("--message-group");

    assert_has(&orders, orders.dlq, &[("a", 0..3)]).await;
}

#[tokio::test]
async fn limit_includes_unseen_messages_and_leaves_the_end_of_the_group() {
    let orders = with_groups(&[("a", 25)]).await;

    orders.replay(&["--limit=14", FAST]).succeeds().has("limit of 14").has("a group may be split");

    assert_has(&orders, orders.queue, &[("a", 0..14)]).await;
    assert_has(&orders, orders.dlq, &[("a", 14..25)]).await;
}

#[tokio::test]
async fn message_of_another_source_blocks_the_rest_of_its_group() {
    let orders = with_groups(&[("seen", 2), ("unseen", 12)]).await;
    orders.sqs.create_source("bills.fifo", orders.dlq).await;
    let bills = [group("seen", 2..3), group("unseen", 12..13), group("bills", 0..11)].concat();
    orders.sqs.dead_letter("bills.fifo", &bills).await;
    orders.dead_letter_messages(&[group("seen", 3..5), group("unseen", 13..15)].concat()).await;

    orders.replay(&[FAST]).fails().has("an earlier message of their group").has("CompletedWithFailures");

    assert_has(&orders, orders.queue, &[("seen", 0..2), ("unseen", 0..12)]).await;
    assert_has(&orders, "bills.fifo", &[("bills", 0..11)]).await;
    assert_has(&orders, orders.dlq, &[("seen", 2..5), ("unseen", 12..15)]).await;
}

#[tokio::test]
async fn message_that_the_target_rejects_is_not_overtaken() {
    let orders = with_groups(&[("a", 18)]).await;
    let rejection =
        Effect::FailEntries { containing: "a-13", code: "InvalidParameterValue", sender_fault: true };
    orders.sqs.inject(Injection::new("SendMessageBatch", rejection)).await;

    orders.replay(&[FAST]).fails().has("a group may be split");

    assert_has(&orders, orders.queue, &[("a", 0..13)]).await;
    assert_has(&orders, orders.dlq, &[("a", 13..18)]).await;
}

#[tokio::test]
async fn discard_takes_single_messages_or_a_whole_long_group() {
    let orders = Orders::create_fifo().await;
    let ids = orders.dead_letter_messages(&group("a", 0..25)).await;

    orders.run("replay", &["--yes", "--to=discard", "--message-id", &ids[3]]).succeeds();
    orders.dead_letter_messages(&[group("b", 0..23), group("c", 0..2)].concat()).await;
    orders.run("replay", &["--yes", "--to=discard", "--message-group=a", "--limit=13", FAST]).succeeds();
    orders
        .run("replay", &["--yes", "--to=discard", "--message-group=b", "--archive=b.jsonl", FAST])
        .succeeds();

    assert_has(&orders, orders.dlq, &[("a", 14..25), ("c", 0..2)]).await;
    orders.run("restore", &["b.jsonl"]).succeeds();
    assert_has(&orders, orders.dlq, &[("b", 0..23)]).await;
}

#[rstest]
#[case::first("--expression=body.contains('a-0')", 1)]
#[case::beyond_the_visible("--expression=!body.contains('a-2') || size(body) == 3", 20)]
#[tokio::test]
async fn any_prefix_of_a_group_moves(#[case] selection: &str, #[case] moved: u32) {
    let orders = with_groups(&[("a", 25)]).await;

    orders.replay(&[selection, FAST]).succeeds();

    assert_has(&orders, orders.queue, &[("a", 0..moved)]).await;
    assert_has(&orders, orders.dlq, &[("a", moved..25)]).await;
}

#[tokio::test]
async fn messages_of_a_standard_queue_move_to_the_named_group() {
    let orders = Orders::create_fifo().await;
    orders.sqs.create_queue("rule-dlq", &[]).await;
    orders.sqs.send("rule-dlq", &[TestMessage::new("event")]).await;
    let mut replay = orders.redrive(&[
        "replay",
        "--broker=sqs://eu-west-1",
        "--queue=rule-dlq",
        &format!("--to=queue:{}", orders.queue),
    ]);

    Printed::of(replay.args(ARCHIVED)).fails().has("MessageGroupId=GROUP");
    Printed::of(replay.arg("--set-header=MessageGroupId=acme")).succeeds();

    let moved = orders.sqs.take(orders.queue).await.remove(0);
    assert_eq!(moved.system["MessageGroupId"], "acme");
    assert_eq!(moved.text_of("MessageGroupId"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn message_that_fails_again_moves_once_even_without_room_for_headers() {
    let orders = Orders::create_fifo().await;
    let fill = |message| {
        (0..10).fold(message, |full: TestMessage, number| full.attribute(&format!("n{number}"), "x"))
    };
    orders.dead_letter_messages(&Vec::from_iter(group("a", 0..12).into_iter().map(fill))).await;
    let _consumer = orders.sqs.consume(orders.queue, |message| message.body != "a-0");

    orders.replay(&[]).fails().has("1 of 12 moved messages failed again");

    assert_eq!(orders.sqs.count_requests("SendMessageBatch").await, 12);
    assert_has(&orders, orders.dlq, &[("a", 0..1)]).await;
}

#[rstest]
#[case::one_test("--canary-tries=1", "of 15 test messages failed again, after 1 test")]
#[case::repeated_test("--canary-tries=2", "of 15 test messages failed again, after 2 tests")]
#[case::last_test_takes_the_rest("--canary-tries=3", "of 45 moved messages failed again")]
#[tokio::test(flavor = "multi_thread")]
async fn failed_test_leaves_every_group_in_order(#[case] tries: &str, #[case] result: &str) {
    let orders = with_groups(&[("a", 15), ("b", 15), ("c", 15)]).await;
    let _consumer = orders.sqs.consume(orders.queue, |_| false);

    let flags = [&GUARDED[..], &["--canary-after=1s", tries]].concat();
    orders.run("replay", &flags).fails().has(result).lacks("Selected 15");

    assert_has(&orders, orders.dlq, &[("a", 0..15), ("b", 0..15), ("c", 0..15)]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn other_groups_follow_a_passed_test() {
    let orders = with_groups(&[("a", 7), ("b", 7), ("c", 7)]).await;
    let _consumer = orders.sqs.consume(orders.queue, |_| true);

    orders.run("replay", &GUARDED).succeeds().has("21 moved, 21 read");

    assert_has(&orders, orders.dlq, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pause_after_a_passed_test_leaves_every_group_in_order() {
    let names = Vec::from_iter(('a'..='t').map(String::from));
    let orders = Orders::create_fifo().await;
    orders.dead_letter_messages(&Vec::from_iter(names.iter().flat_map(|name| group(name, 0..7)))).await;
    let mut received = 0;
    let _consumer = orders.sqs.consume(orders.queue, move |_| {
        received += 1;
        received <= 7
    });

    let flags = [&GUARDED[..4], &["--rate=5", "--canary-after=1s", "--canary-tries=1"]].concat();
    orders.run("replay", &flags).fails().has("of 7 test messages failed again");

    let mut left = orders.sqs.take(orders.dlq).await;
    left.sort_by_key(|message| message.system["MessageGroupId"].clone());
    assert_eq!(left.len(), 133);
    assert!(left.is_sorted_by_key(|message| message.body.clone()), "{left:?}");
}

#[tokio::test]
async fn killed_replay_has_archived_what_it_removed_and_a_repeat_duplicates_nothing() {
    let orders = with_groups(&[("a", 60), ("b", 60)]).await;
    orders.sqs.inject(Injection::new("DeleteMessageBatch", Effect::Stall).after(5)).await;
    let mut replay = orders.command("replay").args(ARCHIVED).stdout(Stdio::null()).spawn().unwrap();
    eventually("a stalled deletion", async || match orders.sqs.count_requests("DeleteMessageBatch").await {
        count @ ..=5 => Err(count.to_string()),
        _ => Ok(()),
    })
    .await;
    replay.kill().unwrap();
    replay.wait().unwrap();
    orders.sqs.clear_injections().await;
    // A long poll of the killed command can hide the messages once more.
    eventually("no hidden messages", async || {
        orders.sqs.expire_leases(orders.dlq).await;
        match orders.sqs.counts(orders.dlq).await.hidden {
            0 => Ok(()),
            count => Err(count.to_string()),
        }
    })
    .await;
    let removed = 120 - orders.sqs.counts(orders.dlq).await.visible;

    orders.replay(&[FAST]).succeeds();

    assert_has(&orders, orders.queue, &[("a", 0..60), ("b", 0..60)]).await;
    orders.run("restore", &["archive.jsonl"]).succeeds();
    assert!(removed > 0 && orders.sqs.counts(orders.dlq).await.visible >= removed);
}
