//! What a replay checks about its target, and what it does when sends and deletes fail.

use redrive_testkit::sqs::{Effect, Faults, Injection, TestMessage};
use rstest::rstest;

use crate::orders::Orders;

async fn orders_with(count: u32) -> (Orders, Vec<String>) {
    let orders = Orders::create().await;
    let bodies = Vec::from_iter((0..count).map(|number| format!("order-{number:03}")));
    orders.dead_letter(&bodies).await;
    (orders, bodies)
}

#[rstest]
#[case::missing("queue:absent", "does not exist")]
#[case::missing_function("function:absent", "does not exist")]
#[case::origin("queue:orders-dlq", "is the queue that is read")]
#[case::fifo("queue:other.fifo", "is a FIFO queue")]
#[case::short_retention("queue:brief", "--accept-loss")]
#[case::forbidden("queue:secret", "sqs:GetQueue")]
#[tokio::test]
async fn unfit_target_is_refused(#[case] target: &str, #[case] wanted: &str) {
    let (mut orders, bodies) = orders_with(2).await;
    orders.sqs.create_queue("other.fifo", &[]).await;
    orders.sqs.create_queue("secret", &[]).await;
    orders.sqs.create_queue("brief", &[("MessageRetentionPeriod", "60")]).await;
    orders.log_in(&[("*", "o*"), ("*", "brief"), ("*", "absent")]).await;
    orders.replay(&["--to", target]).fails().has(wanted);
    assert_eq!(orders.take_left().await, bodies);
}

#[tokio::test]
async fn target_without_a_dead_letter_queue_or_consumers_gets_a_warning_and_the_messages() {
    let (orders, _) = orders_with(2).await;
    orders.sqs.create_queue("plain", &[]).await;
    orders.replay(&["--to", "queue:plain"]).succeeds().has("has no RedrivePolicy");
    assert_eq!(orders.sqs.take("plain").await.len(), 2);
}

#[tokio::test]
async fn source_that_has_lost_its_redrive_policy_is_refused() {
    let (orders, bodies) = orders_with(2).await;
    orders.sqs.delete_queue(orders.queue).await;
    orders.sqs.create_queue(orders.queue, &[]).await;
    orders.replay(&[]).fails().has("no longer has a RedrivePolicy");
    orders.replay(&["--accept-loss=expiry"]).succeeds();
    assert_eq!(orders.take_replayed().await, bodies);
}

#[tokio::test]
async fn standard_target_of_a_fifo_queue_gets_a_warning() {
    let orders = Orders::create_fifo().await;
    orders.dead_letter_messages(&[TestMessage::new("one").group("a")]).await;
    orders.sqs.create_queue("plain", &[]).await;
    orders.replay(&["--to", "queue:plain"]).succeeds().has("can be handled in any order");
    assert_eq!(orders.sqs.take("plain").await.len(), 1);
}

#[tokio::test]
async fn message_above_the_targets_size_limit_stays() {
    let (orders, bodies) = orders_with(2).await;
    let large = ["x".repeat(2_000)];
    orders.dead_letter(&large).await;
    orders.sqs.set_attributes(orders.queue, &[("MaximumMessageSize", "1024")]).await;
    orders.replay(&[]).fails().has("raise its MaximumMessageSize from 1024 to 2000");
    assert_eq!(orders.take_replayed().await, bodies);
    assert_eq!(orders.take_left().await, large);
}

#[tokio::test]
async fn each_message_moves_once_despite_duplicates_and_failing_entries() {
    let (orders, bodies) = orders_with(200).await;
    orders.sqs.set_faults(Faults { duplicates_after_delete: true, ..Faults::USUAL }).await;
    orders.replay(&["--rate=1000"]).succeeds();
    assert_eq!(orders.take_replayed().await, bodies);
    assert!(orders.take_left().await.is_empty());
}

#[tokio::test]
async fn rejected_entry_stays_and_stops_the_replay() {
    let (orders, bodies) = orders_with(8).await;
    let rejected = bodies[3].clone();
    let effect =
        Effect::FailEntries { containing: &rejected, code: "InvalidMessageContents", sender_fault: true };
    orders.sqs.inject(Injection::new("SendMessageBatch", effect)).await;
    orders.replay(&[]).fails().has("the target has rejected a message");
    let left = orders.take_left().await;
    assert!(left.contains(&rejected));
    let mut all = [left, orders.take_replayed().await].concat();
    all.sort();
    assert_eq!(all, bodies);
}

#[tokio::test]
async fn send_without_an_answer_is_repeated_and_reported() {
    let (orders, _) = orders_with(1).await;
    orders.sqs.inject(Injection::new("SendMessageBatch", Effect::LoseResponse).times(1)).await;
    orders.replay(&[]).has("twice");
    assert_eq!(orders.take_replayed().await.len(), 2);
    assert!(orders.take_left().await.is_empty());
}

#[rstest]
#[case::send("sqs:DeleteMessage", "sqs:SendMessage", 0)]
#[case::delete("sqs:SendMessage", "sqs:DeleteMessage", 1)]
#[tokio::test]
async fn missing_permission_ends_the_replay_and_loses_nothing(
    #[case] allowed: &str,
    #[case] missing: &str,
    #[case] sent: usize,
) {
    let (mut orders, bodies) = orders_with(1).await;
    orders.log_in(&[("sqs:Get*", "*"), ("sqs:Receive*", "*"), ("sqs:Change*", "*"), (allowed, "*")]).await;
    let printed = orders.replay(&[]);
    let result = printed.fails().has(missing).has("1 stayed").lacks("interrupted").lacks("was lost");
    if sent > 0 {
        result.has("at least 1 had already been copied");
    }
    assert_eq!(orders.take_replayed().await.len(), sent);
    assert_eq!(orders.take_left().await, bodies);
}

#[tokio::test]
async fn plan_offers_no_reason_and_no_count_of_consumers() {
    let (orders, _) = orders_with(6).await;
    orders
        .run("replay", &["--dry-run", "--details"])
        .has("waits for test messages")
        .lacks("waits for a consumer")
        .lacks("By reason");
}
