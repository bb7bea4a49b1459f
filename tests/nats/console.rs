//! `redrive console --broker nats://…`.

use serde_json::json;

use crate::commands::{assert_nats_words, with_losses, without_dlq};
use crate::orders::Orders;
use crate::plain_console::{Console, find};

const PAGE: &str = "/queues/-/ORDERS%2Fbilling";

async fn start(orders: &Orders) -> Console {
    Console::spawn(orders.redrive(&["console", "--allow-writes", "--broker", &orders.nats.url()])).await
}

#[tokio::test(flavor = "multi_thread")]
async fn consumer_shows_its_manifest_until_it_has_a_dlq() {
    let orders = without_dlq().await;
    let console = start(&orders).await;
    assert!(console.page_with("/", PAGE).await.contains("Consumers without a dead-letter queue"));
    console.page_with(PAGE, "redrive apply -f orders-billing.yaml --broker nats://").await;
    orders.apply(json!({})).succeeds();
    orders.terminate(&["a"], "the bank is silent").await;
    console.page_with(PAGE, "the bank is silent").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_show_losses_and_a_message_and_discard_it() {
    let orders = with_losses().await;
    let console = start(&orders).await;
    for path in ["/", PAGE] {
        let page = console.page_with(path, "2 failed messages are lost").await;
        assert!(page.contains("keepTerminated"), "{page}");
        assert_nats_words(&page);
    }
    console.submit(PAGE, "").await;
    let list = console.page_with(PAGE, "1 message read").await;
    let message = find(&list, &format!(r"{PAGE}/messages/\w+"));
    assert_nats_words(&console.page_with(&message, "orders.created, stream sequence 3").await);
    assert_nats_words(&console.page_with(&format!("{PAGE}/replay"), "Allow other consumers").await);

    let form = "name=test&rate=100&justification=fixed&select={}";
    let run = console.submit(&format!("{PAGE}/replay?to=discard"), form).await;
    assert_nats_words(&console.page_with(&run, "Start: delete 1 message").await);
    console.submit(&run, "action=Start").await;
    console.page_with(&run, "Back to the queue").await;
    assert_nats_words(&console.page_with(&run, "--queue ORDERS/billing").await);
    assert_eq!(orders.count_left(), 0);
}
