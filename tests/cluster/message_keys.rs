//! The key of a pipeline in searches, plans and approvals, as the commands show it.

use std::process::Command;

use lapin::BasicProperties;
use serde_json::json;

use crate::support::amqp::Wire;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;

/// As floats, both numbers are equal.
const ORDER: u64 = 9_007_199_254_740_993;
const OTHER_ORDER: u64 = ORDER - 1;

async fn with_orders(purpose: &str, allows_bodies: bool) -> World {
    let mut world = World::for_replays(purpose).await;
    world.start();
    let policy = json!({"allowBody": allows_bodies, "requireApproval": true, "messagesWithoutApproval": 0});
    world.create_ready("orders", json!({"messageKey": {"body": "/orderId"}, "replayPolicy": policy})).await;
    let wire = Wire::open(&world).await;
    for (id, order) in [("first", ORDER), ("second", OTHER_ORDER)] {
        let body = json!({"orderId": order, "total": ORDER}).to_string();
        let properties = BasicProperties::default().with_message_id(id.into());
        wire.publish_with_body("", DLQ, vec![properties], body.as_bytes()).await;
    }
    world
}

/// Standard output and standard error.
async fn redrive(world: &World, words: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(words.split(' ')).args(["--namespace", &world.namespace]);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test]
async fn requester_and_approver_see_the_key_and_the_resource_does_not_hold_it() {
    let world = with_orders("keys-shown", true).await;
    let lists_only_the_order = |text: &str| {
        text.contains(&format!("Messages of the plan\n  orderId={ORDER}  "))
            && !text.contains(&OTHER_ORDER.to_string())
    };
    let preview = redrive(&world, &format!("replay orders --dry-run --search orderId={ORDER}")).await;
    assert!(lists_only_the_order(&preview), "{preview}");

    world.replay("all", json!({"requestedBy": "ann"})).await;
    world.until_phase("all", "AwaitingApproval").await;
    let approval = redrive(&world, "approve all --limit 1 --yes").await;
    assert!(lists_only_the_order(&approval), "{approval}");
    let replay = world.until_replay("all", "it has ended", |replay| replay.summary().is_some()).await;
    assert!(!json!(replay).to_string().contains(&ORDER.to_string()));
    world.until_messages(&[(DLQ, 1), (SOURCE, 1)]).await;
    let rest = redrive(&world, "inspect orders").await;
    assert!(rest.contains(&format!("orderId={OTHER_ORDER}")), "{rest}");
    world.leave().await;
}

#[tokio::test]
async fn hidden_key_is_neither_listed_nor_confirmed_by_a_search() {
    let world = with_orders("keys-hidden", false).await;
    let right_guess = redrive(&world, &format!("inspect orders --search orderId={ORDER}")).await;
    assert_eq!(right_guess, redrive(&world, "inspect orders --search orderId=1").await);
    assert!(right_guess.contains("allowBody"), "{right_guess}");
    let preview = redrive(&world, "replay orders --dry-run").await;
    assert!(preview.contains("\n  second  ") && preview.contains("The key orderId is hidden"), "{preview}");
    assert!(!preview.contains(&ORDER.to_string()), "{preview}");
    world.leave().await;
}
