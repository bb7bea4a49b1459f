//! `redrive console --broker sqs://…`: only a button reads the queue.

use redrive_testkit::sqs::{BROKER_URI, TestMessage};

use crate::commands::{assert_sqs_words, fifo_incident};
use crate::orders::Orders;
use crate::plain_console::{Console, find};

const QUEUE: &str = "/queues/-/orders-dlq";
const FIFO_QUEUE: &str = "/queues/-/orders-dlq.fifo";

async fn start(orders: &Orders) -> Console {
    Console::spawn(orders.redrive(&["console", "--allow-writes", "--broker", BROKER_URI])).await
}

/// A page that has started a read shows its progress instead of `button`.
async fn assert_pages_do_not_read(console: &Console, orders: &Orders, button: &str) {
    orders.sqs.clear_requests().await;
    assert_sqs_words(&console.page_with("/", QUEUE).await);
    for page in ["?text=a", "/causes/wdpvthbwnk", "/replay", "/replay?to=discard", "/edit", "/restore"] {
        assert_sqs_words(&console.page_with(&format!("{QUEUE}{page}"), "orders-dlq").await);
    }
    console.page_with(&format!("{QUEUE}/export"), "only on request").await;
    assert_sqs_words(&console.page_with(QUEUE, button).await);
    assert_eq!(orders.sqs.count_requests("ReceiveMessage").await, 0);
}

/// Sends the form at `path` with the selection that it shows, and returns the path of the plan.
async fn plan(console: &Console, path: &str) -> String {
    let form = console.page_with(path, "Read the queue and make the plan").await;
    let select = find(&find(&form, r#"name="select" value="[^"]+"#), r"\{.*").replace("&quot;", "%22");
    console.submit(path, &format!("name=test&rate=100&justification=fixed&select={select}")).await
}

#[tokio::test]
async fn pages_read_only_after_the_button_and_show_the_last_read() {
    let orders = Orders::create().await;
    orders
        .dead_letter_messages(&[TestMessage::new("a").group("ann").typed("price", "Number.eur", "9.5")])
        .await;
    let console = start(&orders).await;
    assert_pages_do_not_read(&console, &orders, "Read the messages").await;

    console.submit(QUEUE, "").await;
    let list = console.page_with(QUEUE, "1 message read").await;
    assert!(list.contains("Next expiry") && list.contains("from orders"), "{list}");
    assert!(list.contains(&format!("{}:user/admin", orders.sqs.account())), "{list}");
    let message = console.page_with(&find(&list, &format!(r"{QUEUE}/messages/\w+")), "Number.eur").await;
    assert!(message.contains("Failed in orders") && message.contains("<code>ann</code>"), "{message}");
    assert_sqs_words(&message);
    assert_eq!(orders.sqs.peek(orders.dlq).await.len(), 1);

    orders.dead_letter(&["b"]).await;
    assert_pages_do_not_read(&console, &orders, "1 message read").await;
    console.submit(QUEUE, "").await;
    console.page_with(QUEUE, "2 messages read").await;
}

#[tokio::test]
async fn discard_outdates_the_last_read_and_starts_no_other() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a"]).await;
    let console = start(&orders).await;
    console.submit(QUEUE, "").await;
    console.page_with(QUEUE, "1 message read").await;
    let run = plan(&console, &format!("{QUEUE}/replay?to=discard")).await;
    assert_sqs_words(&console.page_with(&run, "Start: delete 1 message").await);
    console.submit(&run, "action=Start").await;
    assert_sqs_words(&console.page_with(&run, "To undo").await);
    console.page_with(&run, "Back to the queue").await;
    assert_pages_do_not_read(&console, &orders, "This page may be out of date").await;
    assert!(orders.take_left().await.is_empty());
}

#[tokio::test]
async fn page_shows_the_wait_for_hidden_messages() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a", "b"]).await;
    let held = orders.sqs.hold(orders.dlq, 1).await;
    let console = start(&orders).await;
    console.submit(QUEUE, "").await;
    console.page_with(QUEUE, "another reader may hide").await;
    orders.sqs.release(orders.dlq, &held).await;
    console.page_with(QUEUE, "2 messages read").await;
}

#[tokio::test]
async fn partial_read_of_a_fifo_queue_exports_the_shown_messages_and_plans_a_whole_group() {
    let orders = fifo_incident().await;
    let console = start(&orders).await;
    console.submit(FIFO_QUEUE, "").await;
    let list = console.page_with(&format!("{FIFO_QUEUE}?group=ann"), "Incomplete: ").await;
    let export = find(&list, &format!(r#"{FIFO_QUEUE}/export[^"]+"#)).replace("&amp;", "&");
    assert_eq!(console.post(&export, "").await.text().await.unwrap().lines().count(), 10);

    let held = plan(&console, &format!("{FIFO_QUEUE}/replay?group=ann")).await;
    assert_sqs_words(&console.page_with(&held, "Every message counts").await);
    let run =
        console.submit(&format!("{FIFO_QUEUE}/outdated"), &format!("replay={held}&action=ReplayAll")).await;
    assert_sqs_words(&console.page_with(&run, "Start: replay at least 10 messages").await);
}
