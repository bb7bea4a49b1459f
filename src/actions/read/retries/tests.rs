//! The retry counts of pipelines whose retry queues Redrive does not declare.

use redrive_brokers::interface::DiscoveredQueue;
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};
use rstest::rstest;
use serde_json::{Value, json};

use super::RetryCountError::{InWorkQueue, NoKnownQueue, NotCounted, SharedQueue};
use super::*;

fn pipeline(mode: &str, mut spec: Value) -> RetryPipeline {
    spec["broker"] = json!({"secretRef": {"name": "rabbit"}});
    spec["source"] = json!({"queue": {"name": "orders"}});
    let policy = json!({
        "requireApproval": false, "maxRate": 100, "allowBody": false, "allowedTargets": [], "audit": "BestEffort",
    });
    let effective = json!({
        "broker": "secret rabbit", "vhost": "/", "ownership": "Managed", "sourceType": "quorum", "mode": mode,
        "steps": 0, "jitterPercent": 0, "shards": 1, "retryType": "quorum", "settings": {"policy": {}},
        "deadLetter": {"name": "orders.dlq", "type": "quorum"}, "replayPolicy": policy,
        "driftPolicy": "Correct", "deletionPolicy": "Retain",
    });
    serde_json::from_value(json!({"metadata": {}, "spec": spec, "status": {"effective": effective}})).unwrap()
}

fn depths(queue: &str, depth: Option<u64>) -> BTreeMap<String, u64> {
    depth.map(|depth| (queue.to_owned(), depth)).into_iter().collect()
}

#[rstest]
#[case(Some(0), Ok(0))]
#[case(Some(3), Err(InWorkQueue))]
#[case(None, Err(InWorkQueue))]
fn native_retries_are_known_only_with_an_empty_work_queue(
    #[case] depth: Option<u64>,
    #[case] expected: RetryCount,
) {
    let pipeline = pipeline("Native", json!({"retry": {"mode": "Native"}}));
    assert_eq!(count_retries(Some(&pipeline), &depths("orders", depth), || Err(NotCounted)), expected);
}

#[rstest]
#[case::waiting(&["orders"], Some(3), Ok(3), false)]
#[case::empty(&["orders"], Some(0), Ok(0), true)]
#[case::unavailable(&["orders"], None, Err(NotCounted), false)]
#[case::shared(&["carts", "orders"], Some(3), Err(SharedQueue), false)]
#[case::shared_and_empty(&["carts", "orders"], Some(0), Ok(0), true)]
#[case::returns_by_routing_key(&[], Some(3), Err(SharedQueue), false)]
#[case::of_another_queue(&["carts"], Some(3), Err(NoKnownQueue), true)]
fn external_retries_are_counted_by_their_routes(
    #[case] returns_to: &[&str],
    #[case] depth: Option<u64>,
    #[case] expected: RetryCount,
    #[case] can_end: bool,
) {
    let pipeline = pipeline("None", json!({"deadLetter": {"ownership": "External"}}));
    let returns_to = returns_to.iter().map(ToString::to_string).collect();
    let queue = DiscoveredQueue {
        outage: None,
        vhost: "/".to_owned(),
        name: "wait".to_owned(),
        messages: None,
        is_dead_letter_queue: false,
        has_pipeline: false,
        capacity: None,
        retention_seconds: None,
        routes: QueueRoutes { role: RouteRole::Retry, returns_to, ..QueueRoutes::default() },
    };
    let found = ApplicationRetryQueues::find(&["orders".to_owned()], std::iter::once(&queue));
    let depths = depths("wait", depth);
    for pipeline in [Some(&pipeline), None] {
        assert_eq!(count_retries(pipeline, &depths, || found.count(&depths)), expected);
    }
    assert_eq!(shows_all_failures(FillLevel::Free, expected), can_end);
    assert!(!shows_all_failures(FillLevel::Unknown, expected));
}
