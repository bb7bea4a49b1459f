//! The console follows an incident. `tests/console/live.mjs` has the failures and what the user sees.

use serde_json::json;

use super::{console, declare_emails, without_cluster};
use crate::support::amqp::Wire;
use crate::support::browser::{Started, browse};
use crate::support::replays::SOURCE;
use crate::support::world::World;

#[tokio::test]
async fn console_shows_a_new_cause_within_fifteen_seconds_and_leaves_the_lock_to_a_replay() {
    let mut world = World::for_replays("console-live").await;
    world.start();
    let spec =
        json!({"deadLetter": {"parkingLot": true}, "replayPolicy": {"visibleHeaders": ["app-version"]}});
    world.create_ready("orders", spec).await;
    declare_emails(&world).await;
    let wire = Wire::open(&world).await;
    let _application = wire.succeed(SOURCE).await;
    let owner = console(&world, "owner", &["get", "list", "create", "patch"]).await;
    let standalone = Started::new(&mut without_cluster(&world)).await;
    let secret = world.secret();
    let publish = format!("{}/api/exchanges/{}/amq.default/publish", secret["uri"], world.vhost);
    let credentials = format!("{}:{}", secret["username"], secret["password"]);

    browse("live", &[&owner.word, &standalone.word, &publish, &credentials]).await;
    world.until_messages(&[("emails.dead", 21)]).await;
    world.leave().await;
}
