//! An incident from a bad release to its fix, with the README's pipeline and real pods of a pika consumer.

use std::time::{Duration, Instant};

use lapin::BasicProperties;
use serde_json::{Value, json};

use super::release::Release;
use super::{node, turn};
use crate::support::amqp::Wire;
use crate::support::browser::{Started, browse};
use crate::support::command::{feed, redrive};
use crate::support::replays::{DLQ, moved, text_of};
use crate::support::world::World;
use crate::support::{eventually, kubectl, variable};

const GOOD: &str = "2.3.0";
const BROKEN: &str = "2.4.0";
const FIXED: &str = "2.4.1";
/// Each consumer reports its release to this queue for each replayed order.
const WITNESS: &str = "replayed-by";
const MIN_DEAD_LETTERS: usize = 30;

/// As the first process of its container it ignores SIGTERM, so it consumes until its grace period ends.
const CONSUMER: &str = r#"
import json, os, pika
REPORTING

def handle(body):
    order = json.loads(body)
    if os.environ["IS_BROKEN"] == "true":
        order["currency"]

def callback(channel, method, properties, body):
    if "x-redrive-replay-count" in (properties.headers or {}):
        channel.basic_publish("", "replayed-by", os.environ["RELEASE"])
    CALLBACK

parameters = pika.URLParameters(os.environ["AMQP_URL"])
channel = pika.BlockingConnection(parameters).channel()
DECLARATION
channel.basic_qos(prefetch_count=1)
channel.basic_consume("orders.queue", callback)
channel.start_consuming()
"#;

/// The README's delays add up to over twelve minutes, so only `make e2e` uses them.
fn pipeline(world: &World) -> Value {
    let is_whole = std::env::var_os("REDRIVE_TEST_REAL_DELAYS").is_some();
    let spec = json!({
        "retry": {"delays": if is_whole { json!(["5s", "30s", "2m", "10m"]) } else { json!(["5s", "40s"]) }},
        "recentErrors": true,
        "consumerSelector": {"matchLabels": {"app": "orders"}},
        "messageKey": {"body": "/orderId"},
        "replayPolicy": {"preset": "OnCall", "keepOriginals": true, "auditHeaders": ["/orderId"]},
    });
    world.manifest("orders", spec)
}

fn consumer_source(pipeline: &Value) -> String {
    let printed = feed(&mut redrive(&["client", "-f", "-", "--for", "pika"]), pipeline.to_string());
    let code = String::from_utf8(printed.stdout).unwrap();
    let [declaration, callback, reporting] = Vec::from_iter(code.split("\n\n")).try_into().expect(&code);
    CONSUMER
        .replace("CALLBACK", &callback.replace('\n', "\n    "))
        .replace("DECLARATION", declaration)
        .replace("REPORTING", reporting)
}

/// The image has only `chroot`, which runs the node's Python.
fn deployment(world: &World, release: &str) -> Value {
    let python = std::process::Command::new(variable("REDRIVE_DEV")).arg("python").output().unwrap().stdout;
    let uri = format!("{}/{}", variable("REDRIVE_BROKER_43_AMQP_URI"), world.vhost);
    let container = json!({
        "name": "app", "image": format!("localhost/orders:{release}"), "imagePullPolicy": "Never",
        "args": ["/node", str::from_utf8(&python).unwrap().trim(), "-c", consumer_source(&pipeline(world))],
        "env": [
            {"name": "AMQP_URL", "value": uri},
            {"name": "RELEASE", "value": release},
            {"name": "IS_BROKEN", "value": (release == BROKEN).to_string()},
        ],
        "volumeMounts": [{"name": "node", "mountPath": "/node", "readOnly": true}],
    });
    let pod = json!({"hostNetwork": true, "containers": [container], "volumes": [{"name": "node", "hostPath": {"path": "/"}}]});
    let labels = json!({"app": "orders"});
    json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "orders"},
        "spec": {"replicas": 2, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}},
    })
}

fn apply(world: &World, objects: &[Value]) {
    let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
    kubectl::say_to(&["apply", "-n", &world.namespace, "-f", "-"], &list.to_string());
}

/// Five orders a second. One of them has no currency.
async fn publish_orders(wire: Wire) {
    for number in 4_000.. {
        let mut order = json!({"orderId": number});
        if number % 5 != 0 {
            order["currency"] = json!("EUR");
        }
        let properties = BasicProperties::default().with_message_id(format!("m-{number}").into());
        wire.publish_with_body("orders.exchange", "created", vec![properties], order.to_string().as_bytes())
            .await;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

async fn until_first_screen_explains_the_retries(world: &World) {
    let began = Instant::now();
    let screen = eventually("the first screen has the error and the release", async || {
        let screen =
            String::from_utf8(feed(&mut redrive(&["status", "-n", &world.namespace]), "").stdout).unwrap();
        let explains = screen.contains("KeyError: 'currency'") && screen.contains("s after orders:2.4.0");
        if explains { Ok(screen) } else { Err(screen) }
    })
    .await;
    println!("{:.0} s after the bad release was applied:\n{screen}", began.elapsed().as_secs_f64());
    assert_eq!(Wire::open(world).await.ready(DLQ).await, 0);
}

fn replay_after_fix() -> Value {
    let mut spec = json!({
        "pipelineRef": {"name": "orders"}, "afterRelease": {"image": format!("orders:{FIXED}")},
        "justification": "orders without a currency work again",
    });
    if !kubectl::knows_mutating_policies() {
        spec["requestedBy"] = json!("admin");
    }
    json!({"apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": "fix"}, "spec": spec})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_release_shows_with_its_error_and_the_replay_of_its_fix_reaches_only_new_pods() {
    let _turn = turn();
    let world = World::new("e2e-rollout").await;
    for release in [GOOD, BROKEN, FIXED] {
        node::add_image("/usr/sbin/chroot", &format!("localhost/orders:{release}"));
    }
    let chart = Release::install(&world, &node::image(), &["rbac.watchPods=true".to_owned()]);
    world.broker.put(&["queues", &world.vhost, WITNESS], json!({"durable": true})).await;
    apply(&world, &[pipeline(&world)]);
    world.ready("orders").await;
    apply(&world, &[deployment(&world, GOOD)]);
    kubectl::say(&["rollout", "status", "deployment/orders", "-n", &world.namespace, "--timeout=200s"]);
    let producer = tokio::spawn(publish_orders(Wire::open(&world).await));
    let console = Started::new(&mut redrive(&["console", "-n", &world.namespace])).await;

    apply(&world, &[deployment(&world, BROKEN)]);
    until_first_screen_explains_the_retries(&world).await;
    let wire = Wire::open(&world).await;
    eventually("orders have become dead letters", async || {
        let (dead, retrying) = (wire.ready(DLQ).await, wire.ready("orders.queue.retry.1").await);
        if dead >= MIN_DEAD_LETTERS {
            Ok(())
        } else {
            Err(format!("{dead} dead, {retrying} in the second retry"))
        }
    })
    .await;
    browse("rollout", &[&console.word]).await;

    apply(&world, &[deployment(&world, FIXED), replay_after_fix()]);
    let replay = world.until_phase("fix", "Completed").await;
    println!("{} orders: {}", moved(&replay), text_of(&replay, "Succeeded"));
    producer.abort();

    let witnesses =
        Vec::from_iter(wire.drain(WITNESS).await.into_iter().map(|one| String::from_utf8(one.data).unwrap()));
    assert_eq!(witnesses, vec![FIXED; usize::try_from(moved(&replay)).unwrap()]);
    assert!(witnesses.len() >= MIN_DEAD_LETTERS);
    assert_eq!(wire.ready(DLQ).await, 0);
    chart.uninstall();
    super::let_go(&world);
    world.leave().await;
}
