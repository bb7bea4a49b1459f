//! Quorum queues whose `groupSize` exceeds the number of broker nodes.

use rstest::rstest;
use serde_json::json;

use crate::support::eventually;
use crate::support::world::{World, verdict};

/// QQ-06: the broker keeps the requested size as an argument and starts one member per node. That is not drift, so the
/// queue is not declared again, even after an operator restart.
#[rstest]
#[tokio::test]
async fn group_size_above_the_node_count_is_not_drift(#[values("43", "40")] version: &str) {
    let mut world = World::on(version, "replicas").await;
    world.start();
    let spec = json!({
        "source": {"queue": {"groupSize": 3}},
        "retry": {"delays": ["1s"], "groupSize": 3},
        "deadLetter": {"groupSize": 3, "parkingLot": true},
    });
    world.create_ready("orders", spec).await;
    for queue in ["orders.queue", "orders.queue.retry.0", "orders.queue.dlq", "orders.queue.dlq.parking"] {
        let found = world.broker.queue(&world.vhost, queue).await;
        assert_eq!(found["arguments"]["x-quorum-initial-group-size"], 3, "{found}");
        assert_eq!(found["members"].as_array().map(Vec::len), Some(1), "{found}");
    }
    world.stop().await;
    world.proxy.forget();
    world.start();
    let listing = format!("/api/queues/{}?", world.vhost);
    eventually("the next operator has looked several times", async || {
        let seen = world.proxy.seen();
        let looks = seen.iter().filter(|request| request.path.starts_with(&listing)).count();
        if looks >= 4 { Ok(()) } else { Err(format!("{looks} looks")) }
    })
    .await;
    assert!(world.proxy.writes().is_empty(), "{:#?}", world.proxy.writes());
    let pipeline = world.get("orders").await;
    assert_eq!(verdict(&pipeline, "Ready"), "True Reconciled");
    assert_eq!(verdict(&pipeline, "Drifted"), "False InSync");
    assert!(pipeline.status.unwrap().drift.is_none());
    world.leave().await;
}
