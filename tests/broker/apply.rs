//! `redrive apply` and `redrive delete` on a broker that no operator manages.

use redrive_topology::model::QueueType;
use rstest::rstest;

use crate::command::{self, Ended, feed};
use crate::support::Version::{self, V40, V43};
use crate::support::*;

fn manifest(vhost: &str, delays: &str) -> String {
    format!(
        "apiVersion: redrive.dev/v1alpha1\nkind: RetryPipeline\nmetadata: {{name: orders, namespace: shop}}\nspec:\n  \
         broker: {{secretRef: {{name: unused}}}}\n  vhost: {vhost}\n  source:\n    queue: {{name: orders}}\n    \
         exchange: {{name: events, type: topic}}\n    bindings: [{{exchange: events, routingKey: created}}]\n  \
         retry: {{delays: {delays}}}\n"
    )
}

/// Runs `redrive COMMAND -f -` with a manifest.
async fn run(version: Version, command: &[&str], manifest: String) -> Ended {
    let variable = |end: &str| std::env::var(format!("REDRIVE_BROKER_{}_{end}", version.series())).unwrap();
    let (uri, amqp) = (variable("URI"), variable("AMQP_URI"));
    let amqp = format!("amqp://{}", amqp.rsplit(['@', '/']).next().unwrap());
    let mut command = command::redrive(&[command, &["-f", "-", "--broker", &uri, "--amqp", &amqp]].concat());
    tokio::task::spawn_blocking(move || Ended::from(feed(&mut command, manifest))).await.unwrap()
}

#[rstest]
#[tokio::test]
async fn a_topology_is_declared_changed_and_deleted_without_an_operator(
    #[values(V40, V43)] version: Version,
) {
    in_vhost(version, "apply", async |v| {
        let first = manifest(&v.name, "[200ms, 300ms]");
        let applied = run(version, &["apply"], first.clone()).await;
        assert_eq!((applied.code, applied.err.as_str()), (0, ""));
        assert!(applied.out.starts_with("shop/orders applied with "), "{}", applied.out);
        assert_eq!(run(version, &["apply"], first).await.out, "shop/orders unchanged\n");
        assert!(matches!(v.publish("events", "created").await, Published::Routed));
        for _ in 0..3 {
            v.reject("orders").await;
        }
        v.wait_ready("orders.dlq", 1).await;

        // Queues of the former delays are empty, and are deleted.
        let changed = manifest(&v.name, "[1s]");
        let applied = run(version, &["apply"], changed.clone()).await;
        assert_eq!((applied.code, applied.err.as_str()), (0, ""));
        assert!(!applied.out.contains("is kept"), "{}", applied.out);
        assert_eq!(run(version, &["apply"], changed.clone()).await.out, "shop/orders unchanged\n");

        let refused = run(version, &["delete"], changed.clone()).await;
        assert_eq!(refused.code, 1);
        assert!(refused.err.contains("these queues contain messages: orders.dlq. "), "{}", refused.err);
        v.wait_ready("orders.dlq", 1).await;
        let deleted = run(version, &["delete", "--with-messages"], changed.clone()).await;
        assert_eq!((deleted.code, deleted.out.as_str()), (0, "shop/orders deleted\n"), "{}", deleted.err);
        let again = run(version, &["delete"], changed).await;
        assert_eq!(
            (again.code, again.out.as_str()),
            (0, "shop/orders has nothing on the broker from redrive apply\n")
        );
        let (_, queues) = v.raw("GET", &format!("/queues/{}", encode(&v.name)), None).await;
        assert_eq!(queues, "[]");
    })
    .await;
}

#[tokio::test]
async fn a_manifest_that_was_shortened_to_fit_a_queue_limit_is_applied() {
    in_vhost(V43, "apply-limit", async |v| {
        let limit = format!("/vhost-limits/{}/max-queues", encode(&v.name));
        assert_eq!(v.raw("PUT", &limit, Some(serde_json::json!({"value": 3}))).await.0, 204);
        let long = manifest(&v.name, "[1s, 2s, 3s]");
        let planned = run(V43, &["diff"], long.clone()).await;
        assert!(planned.out.contains("The vhost would have 5 queues"), "{}{}", planned.out, planned.err);
        let refused = run(V43, &["apply"], long).await;
        assert!(refused.code == 1 && refused.err.contains("queue limit"), "{}", refused.err);
        let applied = run(V43, &["apply"], manifest(&v.name, "[7s]")).await;
        assert_eq!((applied.code, applied.err.as_str()), (0, ""));
    })
    .await;
}

#[tokio::test]
async fn apply_and_delete_keep_foreign_queues_and_their_bindings() {
    in_vhost(V43, "apply-others", async |v| {
        v.exchange("events", "topic", []).await;
        v.queue("orders", QueueType::Quorum, []).await;
        v.bind("events", "orders", "created", []).await;
        let manifest = manifest(&v.name, "[1s]");
        let refused = run(V43, &["apply"], manifest.clone()).await;
        assert_eq!(refused.code, 1);
        assert!(refused.err.contains("orders"), "{}", refused.err);
        let deleted = run(V43, &["delete", "--with-messages"], manifest).await;
        assert_eq!(
            (deleted.code, deleted.out.as_str()),
            (0, "shop/orders has nothing on the broker from redrive apply\n")
        );
        assert!(matches!(v.publish("events", "created").await, Published::Routed));
        v.wait_ready("orders", 1).await;
    })
    .await;
}

#[tokio::test]
async fn pipelines_that_share_an_exchange_are_applied_and_deleted_together() {
    in_vhost(V43, "apply-shared", async |v| {
        let orders = manifest(&v.name, "[1s]");
        let carts = orders.replace("name: orders", "name: carts");
        let both = format!("{orders}---\n{carts}");
        let applied = run(V43, &["apply"], both.clone()).await;
        assert_eq!((applied.code, applied.err.as_str()), (0, ""));
        let kept = run(V43, &["delete"], carts).await;
        assert_eq!(kept.code, 0, "{}", kept.err);
        assert!(kept.out.contains("exchange events is kept: others use it"), "{}", kept.out);
        let deleted = run(V43, &["delete"], both).await;
        assert_eq!(
            deleted.out, "shop/orders deleted\nshop/carts has nothing on the broker from redrive apply\n",
            "{}",
            deleted.err
        );
        let (_, exchanges) = v.raw("GET", &format!("/exchanges/{}/events", encode(&v.name)), None).await;
        assert!(exchanges.contains("Not Found"), "{exchanges}");
    })
    .await;
}
