//! The state that a write leaves if its connection closes before the response.

use std::time::Duration;

use redrive_topology::model::{ApplyTo, Policy, QueueType};
use redrive_topology::observed::Leaderless;
use rstest::rstest;
use serde_json::{Value, json};

use crate::interrupt::{self, Timing, moment, until_hit};
use crate::support::Version::{self, V40, V43};
use crate::support::*;

/// Sends a request to `/api/KIND/VHOST/REST`, and closes the connection when `after` has passed.
async fn cut(v: &Vhost, method: &str, [kind, rest]: [&str; 2], body: Value, after: Duration) {
    let broker = std::env::var(format!("REDRIVE_BROKER_{}_URI", v.version.series())).unwrap();
    let url = format!("{}/api/{kind}/{}/{rest}", broker.trim_end_matches('/'), encode(&v.name));
    interrupt::cut(method, &url, &body, after).await;
}

async fn is_listed(v: &Vhost, kind: &str, rest: &str) -> bool {
    let (status, body) = v.raw("GET", &format!("/{kind}/{}/{rest}", encode(&v.name)), None).await;
    status == 200 && body != "[]"
}

async fn accepts(v: &Vhost, exchange: &str, key: &str) -> bool {
    v.publish(exchange, key).await == Published::Routed
}

#[rstest]
#[tokio::test]
async fn interrupted_declaration_leaves_a_leaderless_quorum_queue_listed_as_running(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "cut-queue", async |v| {
        let body = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
        let state = async |name: &str| {
            v.management.leaderless(&v.name, [name.to_owned()].into()).await.unwrap().remove(name)
        };
        let hit = until_hit(async |number, after| {
            let name = format!("q{number}");
            cut(&v, "PUT", ["queues", &name], body.clone(), after).await;
            interrupt::final_timing(async || {
                match (is_listed(&v, "queues", &name).await, state(&name).await) {
                    (false, _) | (_, Some(Leaderless::NotStarted)) => Timing::Early,
                    (_, Some(Leaderless::NeverElected)) => Timing::Hit,
                    _ => Timing::Late,
                }
            })
            .await
        });
        let name = format!("q{}", hit.await);
        let (status, _) = v.raw("PUT", &format!("/queues/{}/{name}", encode(&v.name)), Some(body)).await;
        assert_eq!((status, v.ready(&name).await), (204, 0));
        assert_eq!(v.raw_queue(&name, "?disable_stats=true").await["state"], "running");
        assert_eq!(state(&name).await, Some(Leaderless::NeverElected));
    })
    .await;
}

/// Makes a classic queue refuse every message.
fn refusing(queue: &str) -> (Policy, Value) {
    let definition = args([("max-length", 0.into()), ("overflow", "reject-publish".into())]);
    let (name, pattern) = (queue.to_owned(), format!("^{queue}$"));
    let body = json!({"pattern": pattern, "definition": definition, "priority": 0, "apply-to": "queues"});
    (Policy { name, pattern, apply_to: ApplyTo::Queues, priority: 0, definition }, body)
}

#[rstest]
#[tokio::test]
async fn interrupted_policy_write_is_listed_but_applies_only_after_a_different_write(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "cut-policy", async |v| {
        let hit = until_hit(async |number, after| {
            let name = format!("q{number}");
            let (policy, body) = refusing(&name);
            v.queue(&name, QueueType::Classic, []).await;
            cut(&v, "PUT", ["policies", &name], body, after).await;
            let was_listed = is_listed(&v, "policies", &name).await;
            v.management.put_policy(&v.name, &policy).await.unwrap();
            match (was_listed, accepts(&v, "", &name).await) {
                (_, true) => Timing::Hit,
                (false, false) => Timing::Early,
                (true, false) => Timing::Late,
            }
        });
        let name = format!("q{}", hit.await);
        assert!(is_listed(&v, "policies", &name).await);
        v.management.put_provisional_policy(&v.name, &refusing(&name).0).await.unwrap();
        eventually("the policy applies", async || !accepts(&v, "", &name).await).await;
        v.management.detach_policy(&v.name, &name).await.unwrap();
        eventually("the policy no longer applies", async || accepts(&v, "", &name).await).await;
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn interrupted_policy_deletion_leaves_the_policy_in_effect(#[values(V43, V40)] version: Version) {
    in_vhost(version, "cut-clear", async |v| {
        until_hit(async |number, after| {
            let name = format!("q{number}");
            v.management.put_policy(&v.name, &refusing(&name).0).await.unwrap();
            v.queue(&name, QueueType::Classic, []).await;
            cut(&v, "DELETE", ["policies", &name], Value::Null, after).await;
            match (is_listed(&v, "policies", &name).await, accepts(&v, "", &name).await) {
                (true, _) => Timing::Early,
                (false, false) => Timing::Hit,
                (false, true) => Timing::Late,
            }
        })
        .await;
    })
    .await;
}

/// Interrupts the creation or deletion of a binding. `Hit` means that the binding list and the routing then disagree.
async fn cut_binding(v: &Vhost, kind: &str, method: &str, number: usize, after: Duration) -> Timing {
    let exchange = format!("{kind}-{method}-{number}");
    v.exchange(&exchange, kind, []).await;
    let pair = format!("e/{exchange}/q/q");
    if method == "DELETE" {
        v.bind(&exchange, "q", "k", []).await;
        cut(v, method, ["bindings", &format!("{pair}/k")], Value::Null, after).await;
    } else {
        cut(v, method, ["bindings", &pair], json!({"routing_key": "k"}), after).await;
    }
    // The broker may still finish the write after the cut. No event shows that it will not.
    for _ in 0..10 {
        let is_bound = is_listed(v, "bindings", &pair).await;
        if is_bound == accepts(v, &exchange, "k").await {
            return if is_bound == (method == "DELETE") { Timing::Early } else { Timing::Late };
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    Timing::Hit
}

#[tokio::test]
async fn interrupted_topic_binding_is_listed_and_routed_inconsistently_which_differs_on_4_0() {
    in_vhost(V40, "cut-topic", async |v| {
        v.queue("q", QueueType::Classic, []).await;
        for method in ["POST", "DELETE"] {
            until_hit(async |number, after| cut_binding(&v, "topic", method, number, after).await).await;
        }
    })
    .await;
}

#[rstest]
#[case::on_4_3(V43, &["direct", "headers", "topic"])]
#[case::on_4_0(V40, &["direct", "headers"])]
#[tokio::test]
async fn other_interrupted_writes_are_atomic(#[case] version: Version, #[case] kinds: &[&str]) {
    in_vhost(version, "cut-others", async |v| {
        v.queue("q", QueueType::Classic, []).await;
        for number in 0..redrive_testkit::full::size("moments at which a write is cut", 8, 42) {
            for (kind, method) in kinds.iter().flat_map(|kind| [(kind, "POST"), (kind, "DELETE")]) {
                let timing = cut_binding(&v, kind, method, number, moment(number)).await;
                assert_ne!(timing, Timing::Hit, "{kind} {method} {number}");
            }
            // Repeating the declarations, as Redrive would, creates working objects.
            let name = format!("new{number}");
            cut(&v, "PUT", ["queues", &name], json!({"durable": true}), moment(number)).await;
            cut(&v, "PUT", ["exchanges", &name], json!({"durable": true, "type": "direct"}), moment(number))
                .await;
            v.queue(&name, QueueType::Classic, []).await;
            v.exchange(&name, "direct", []).await;
            v.bind(&name, &name, "k", []).await;
            assert!(accepts(&v, &name, "k").await, "{name}");
        }
    })
    .await;
}
