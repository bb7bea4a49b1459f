//! A replay of the operator checks the exits of its target at the start and during the run.

use serde_json::json;

use crate::support::replays::{DLQ, moved, text_of};
use crate::support::world::World;

#[tokio::test]
async fn route_that_is_removed_stops_a_replay_unless_the_loss_is_accepted() {
    let world = World::with_dead_letters("exits", json!({"allowedTargets": ["Queue"]}), 6).await;
    let (broker, vhost) = (&world.broker, &world.vhost);
    let queue = json!({"durable": true, "arguments": {"x-dead-letter-exchange": "amq.fanout"}});
    broker.put(&["queues", vhost, "other"], queue).await;
    broker.put(&["queues", vhost, "failed"], json!({"durable": true})).await;
    broker.bind(vhost, "amq.fanout", "q", "failed", "").await;
    let to = json!({"queue": {"name": "other"}});
    let slowly = json!({"messagesPerSecond": 100, "batch": 2, "pauseBetweenBatches": "10m"});

    world.replay("running", json!({"to": to, "pace": slowly})).await;
    world.until_replay("running", "has moved a batch", |replay| moved(replay) == 2).await;
    broker.unbind(vhost, "amq.fanout", "q", "failed").await;
    let is_paused =
        |replay: &redrive_resources::DlqReplay| replay.describe_phase().contains("acceptLoss: [Rejection]");
    world.until_replay("running", "names the exit", is_paused).await;
    world.edit_replay("running", json!({"cancel": true})).await;
    let cancelled = world.until_phase("running", "Cancelled").await;
    assert!(text_of(&cancelled, "Succeeded").contains("not verified: during the replay"), "{cancelled:?}");

    broker.bind(vhost, "amq.fanout", "q", "failed", "").await;
    world.replay("reviewed", json!({"to": to, "suspend": true})).await;
    world.until_replay("reviewed", "has a plan", |replay| json!(replay.status)["plan"].is_object()).await;
    broker.unbind(vhost, "amq.fanout", "q", "failed").await;
    world.edit_replay("reviewed", json!({"suspend": false})).await;
    let refused = world.until_phase("reviewed", "PreflightFailed").await;
    assert!(text_of(&refused, "Succeeded").contains("to no queue"), "{refused:?}");
    world.until_messages(&[(DLQ, 4), ("other", 2)]).await;

    world.replay("accepted", json!({"to": to, "acceptLoss": ["Rejection"]})).await;
    let completed = world.until_phase("accepted", "Completed").await;
    assert!(text_of(&completed, "Succeeded").contains("not verified"), "{completed:?}");
    world.until_messages(&[(DLQ, 0), ("other", 6)]).await;
    world.leave().await;
}
