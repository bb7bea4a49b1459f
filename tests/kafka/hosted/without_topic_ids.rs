//! A broker that, like Event Hubs, reports no topic ids. It also hides all settings.

use redrive_testkit::kafka::Listener;
use rstest::rstest;

use super::{command_at, hosted_orders, replay_at};
use crate::orders::Orders;
use crate::printed::Printed;

fn replay(orders: &Orders) -> Printed {
    Printed::of(replay_at(orders, Listener::WithoutTopicIds, &[]).arg("--allow-unknown-settings"))
}

fn inspect(orders: &Orders) -> serde_json::Value {
    let address = orders.kafka.listener(Listener::WithoutTopicIds);
    Printed::of(command_at(orders, "inspect", &address, &[]).arg("--output=json")).succeeds().json()
}

#[tokio::test]
async fn later_replays_move_only_new_records() {
    let orders = hosted_orders().await;
    orders.dead_letter(&["a", "b"]).await;

    replay(&orders).succeeds();
    replay(&orders).succeeds().has("2 that the ledger lists");

    assert_eq!(orders.replayed().await, ["a", "b"]);
    assert_eq!(inspect(&orders)["messages"], 0);

    orders.dead_letter(&["c"]).await;
    replay(&orders).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b", "c"]);
}

#[rstest]
#[case::shorter(&["x"])]
#[case::equally_long(&["x", "y"])]
#[case::longer(&["x", "y", "z"])]
#[tokio::test]
async fn ledger_hides_no_record_of_a_recreated_topic(#[case] bodies: &[&str]) {
    let orders = hosted_orders().await;
    orders.dead_letter(&["a", "b"]).await;
    replay(&orders).succeeds();

    orders.kafka.delete_topic(&orders.dlt).await;
    orders.kafka.create_topic(&orders.dlt, 1, &[]).await;
    orders.dead_letter(bodies).await;

    let report = inspect(&orders);
    assert_eq!(report["messages"], bodies.len(), "{report}");
    assert_eq!(report["read"], bodies.len(), "{report}");
}
