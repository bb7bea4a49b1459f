//! The stories of messages that were replayed or discarded, and the undo of a discard.
//!
//! The tests of NATS run this file too, with their own `Orders`.

use serde_json::Value;

use crate::orders::Orders;
use crate::printed::Printed;

#[track_caller]
fn story_of(orders: &Orders, order: u32) -> Value {
    let search = format!("--search=orderId={order}");
    let found = orders.run("inspect", &["--message-key=/orderId", &search, "-o=json"]).json();
    let [story] = found["history"]["stories"].as_array().unwrap().as_slice() else { panic!("{found}") };
    story.clone()
}

fn event_kinds(story: &Value) -> Vec<&str> {
    story["events"].as_array().unwrap().iter().map(|event| event["kind"].as_str().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn discarded_order_is_found_in_its_archive_and_comes_back_alone() {
    let orders = Orders::create().await;
    orders.dead_letter(&[r#"{"orderId":17}"#, r#"{"orderId":170}"#]).await;
    orders.run("replay", &["--yes", "--to=discard", "-j", "both are cancelled"]).succeeds();

    let story = story_of(&orders, 17);
    assert_eq!(event_kinds(&story), ["Failed", "Discarded"], "{story}");
    assert_eq!(story["events"][1]["justification"], "both are cancelled");

    let undo = story["undoCommand"].as_str().unwrap().split(' ').skip(1);
    Printed::of(&mut orders.redrive(&Vec::from_iter(undo))).succeeds();
    assert_eq!(story_of(&orders, 17)["state"], "Waiting");
    assert_eq!(story_of(&orders, 170)["state"], "Discarded");

    orders.replay(&[]).succeeds();
    assert_eq!(orders.take_replayed().await, [r#"{"orderId":17}"#]);
}

#[tokio::test(flavor = "multi_thread")]
async fn order_that_fails_after_its_replay_has_one_story() {
    let orders = Orders::create().await;
    orders.dead_letter(&[r#"{"orderId":17}"#]).await;
    orders.run("replay", &["--yes", "--without-consumers", "--wait-for-returns=0s"]).succeeds();
    assert_eq!(story_of(&orders, 17)["state"], "Replayed");

    // This also fails the replayed order, which waits for a consumer.
    orders.dead_letter(&["other"]).await;

    let story = story_of(&orders, 17);
    assert_eq!(story["state"], "Waiting", "{story}");
    assert_eq!(event_kinds(&story), ["Failed", "Replayed", "FailedAgain"], "{story}");
}
