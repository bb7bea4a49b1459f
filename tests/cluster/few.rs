//! In a vhost with many pipelines, an edit reads only the objects of the edited pipeline.

use std::time::Duration;

use futures::future::join_all;
use serde_json::{Value, json};

use crate::support::amqp::{Wire, numbered};
use crate::support::proxy::{Action, Request};
use crate::support::world::World;

/// From this number of pipelines on, the operator reads a few pipelines individually instead of the whole vhost.
const MANY: usize = 30;

/// A poll interval longer than any test.
const NO_POLL: Duration = Duration::from_secs(600);

/// A vhost of many pipelines, one of which is called `orders`.
async fn crowd(purpose: &str) -> World {
    let mut world = World::new(purpose).await;
    world.settings.poll_interval = NO_POLL;
    world.start();
    let names =
        Vec::from_iter((1..MANY).map(|number| format!("crowd-{number}")).chain(["orders".to_owned()]));
    join_all(names.iter().map(|name| world.create_ready(name, without_retries()))).await;
    world.proxy.forget();
    world
}

fn without_retries() -> Value {
    json!({"retry": {"mode": "None", "delays": null}})
}

fn one_more_binding(pipeline: &str) -> Value {
    let binding = |key: &str| json!({"exchange": format!("{pipeline}.exchange"), "routingKey": key});
    json!({"source": {"bindings": [binding("created"), binding("changed")]}})
}

const BOUND: &str = "binding orders.exchange -> orders.queue [changed] {}";

fn lists_queues(request: &Request, vhost: &str) -> bool {
    request.path.contains(&format!("/queues/{vhost}?"))
}

/// Whether the request lists the declarations of all queues of the vhost.
fn reads_all(request: &Request, vhost: &str) -> bool {
    lists_queues(request, vhost) && request.path.contains("arguments")
}

#[tokio::test]
async fn one_edit_reads_the_objects_of_its_own_pipeline() {
    let world = crowd("few").await;
    Wire::open(&world).await.publish("", "orders.queue.dlq", numbered(0..2)).await;
    world.until_messages(&[("orders.queue", 0), ("orders.queue.dlq", 2)]).await;
    world.create_ready("leaving", json!({"deletionPolicy": "Delete"})).await;
    world.delete("leaving").await;
    world.until_gone("leaving").await;
    let seen = world.proxy.seen();
    assert!(seen.iter().any(|request| reads_all(request, &world.vhost)), "a deletion reads the whole vhost");
    world.proxy.forget();

    world.edit("orders", one_more_binding("orders")).await;
    let status = world.ready("orders").await.status.unwrap();
    assert!(world.broker.contents(&world.vhost).await.contains(&BOUND.to_owned()));
    let seen = world.proxy.seen();
    assert!(!seen.iter().any(|request| lists_queues(request, &world.vhost)), "{seen:#?}");
    assert!(!seen.iter().any(|request| request.path.contains("crowd")), "{seen:#?}");
    assert_eq!(world.proxy.writes().len(), 1, "{:#?}", world.proxy.writes());
    let dlq = status.queues.iter().find(|queue| queue.name == "orders.queue.dlq").unwrap();
    assert_eq!(dlq.messages, Some(2));
    world.leave().await;
}

#[tokio::test]
async fn edit_lists_the_totals_of_queues_that_the_last_whole_read_has_not_seen() {
    let world = crowd("young").await;
    world.create_ready("young", without_retries()).await;
    world.proxy.forget();
    world.edit("young", one_more_binding("young")).await;
    world.ready("young").await;
    let seen = world.proxy.seen();
    assert!(!seen.iter().any(|request| reads_all(request, &world.vhost)), "{seen:#?}");
    assert_eq!(seen.iter().filter(|request| lists_queues(request, &world.vhost)).count(), 1, "{seen:#?}");
    world.leave().await;
}

#[tokio::test]
async fn failed_single_object_read_falls_back_to_a_full_read() {
    let world = crowd("unread").await;
    let single = format!("/queues/{}/orders.queue?", world.vhost);
    world.proxy.rule(move |request| match request.path.contains(&single) {
        true => Action::Answer(500, "Content-Type: text/plain", ""),
        false => Action::Pass,
    });
    world.edit("orders", one_more_binding("orders")).await;
    world.ready("orders").await;
    assert!(world.broker.contents(&world.vhost).await.contains(&BOUND.to_owned()));
    let seen = world.proxy.seen();
    assert!(seen.iter().any(|request| request.answer == Some(500)), "{seen:#?}");
    assert!(seen.iter().any(|request| reads_all(request, &world.vhost)), "{seen:#?}");
    world.leave().await;
}
