//! The messages that only the operator can tell apart: old ones without a time, and those of an unapproved discard.

use serde_json::json;

use crate::support::amqp::{Wire, numbered};
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;

#[tokio::test]
async fn recovery_leaves_old_undated_messages_and_those_of_an_unapproved_discard() {
    let mut world = World::for_replays("rc-withheld").await;
    world.start();
    let policy = json!({"requireApproval": true, "allowedTargets": ["WorkQueue", "Discard"]});
    world.create_ready("orders", json!({"replayPolicy": policy})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..2)).await;
    world.until_messages(&[(DLQ, 2)]).await;
    world.edit("orders", json!({"recovery": {"delays": ["2s"]}})).await;
    let given_up = world.until_recovery_is("GivenUp").await;
    assert!(given_up.message.contains("2 given up as UnknownAge"), "{given_up:?}");

    world.edit("orders", json!({"recovery": {"circuitBreaker": {"mode": "ForceOpen"}}})).await;
    world.until_recovery_is("ForcedOpen").await;
    wire.publish("", DLQ, numbered(2..9)).await;
    world.replay("discard", json!({"to": {"discard": {}}, "select": {"messageIds": ["2", "3", "4"]}})).await;
    world.until_phase("discard", "AwaitingApproval").await;
    let _consumer = wire.succeed(SOURCE).await;
    world.edit("orders", json!({"recovery": {"circuitBreaker": null}})).await;
    world.until_recovery("leaves the rest", |status| status.message.contains("to the replay discard")).await;
    world.until_messages(&[(DLQ, 5), (SOURCE, 0)]).await;

    world.edit_replay("discard", json!({"cancel": true})).await;
    let rejected = world.until_phase("discard", "Cancelled").await.status.unwrap().summary.unwrap();
    assert!(rejected.message.contains("until you delete this request"), "{}", rejected.message);
    world
        .until_recovery("leaves the rejected", |status| status.message.contains("that rejected request"))
        .await;
    world.until_messages(&[(DLQ, 5), (SOURCE, 0)]).await;

    world.delete_replay("discard").await;
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    world.leave().await;
}
