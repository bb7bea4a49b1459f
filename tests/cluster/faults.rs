//! Unavailable or misconfigured brokers, Secrets and broker users.

use std::time::{Duration, Instant};

use reqwest::Method;
use rstest::rstest;
use serde_json::json;

use crate::support::broker::Broker;
use crate::support::eventually;
use crate::support::proxy::{Action, Proxy};
use crate::support::world::{POLL, World, condition, describe, inventory, is_ready, message, verdict};

#[tokio::test]
async fn pipeline_becomes_ready_when_an_unreachable_broker_recovers() {
    let mut world = World::new("start").await;
    world.proxy.rule(|_| Action::Cut);
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "BrokerUnreachable").await;
    assert_eq!(verdict(&pipeline, "Stalled"), "False Progressing");
    assert_eq!(verdict(&pipeline, "Reconciling"), "True BrokerUnreachable");
    assert_eq!(pipeline.status.as_ref().unwrap().observed_generation, Some(-1));
    world.proxy.heal();
    world.ready("orders").await;
    world.leave().await;
}

/// Applies `ninth` to the ninth write, cuts all later requests, and then lets the broker recover.
async fn check_broken_off(purpose: &str, ninth: Action) {
    let mut world = World::new(purpose).await;
    world.proxy.rule(move |request| match request.writes_before {
        8 if request.is_write() => ninth.clone(),
        9.. => Action::Cut,
        _ => Action::Pass,
    });
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "BrokerUnreachable").await;
    assert!(!inventory(&pipeline, "Intended").is_empty(), "{}", describe(&pipeline));
    world.proxy.heal();
    let pipeline = world.ready("orders").await;
    assert!(pipeline.status.unwrap().drift.is_none(), "a first declaration is no drift");
    world.leave().await;
}

#[tokio::test]
async fn interrupted_declaration_resumes_later() {
    check_broken_off("middle", Action::Cut).await;
}

#[tokio::test]
async fn declaration_resumes_after_a_lost_write_response() {
    check_broken_off("answer", Action::CutAnswer).await;
}

/// The repair fails at the write that recreates the queue, before or after the broker has carried it out.
#[rstest]
#[case::before(Action::Cut)]
#[case::after(Action::CutAnswer)]
#[tokio::test]
async fn an_interrupted_repair_reports_its_drift_once(#[case] at_queue: Action) {
    let mut world = World::new("interrupted").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    // A poll during the deletion could find the queue without its bindings, which is another finding.
    world.stop().await;
    let mut is_cut = false;
    world.proxy.rule(move |request| match is_cut {
        true => Action::Cut,
        false if request.method == Method::PUT && request.path.ends_with("/orders.queue.dlq") => {
            is_cut = true;
            at_queue.clone()
        }
        false => Action::Pass,
    });
    world.broker.delete(&["queues", &world.vhost, "orders.queue.dlq"]).await;
    world.start();
    let interrupted = world.until_reason("orders", "BrokerUnreachable").await;
    assert!(interrupted.status.unwrap().drift.is_none(), "nothing is reported as repaired yet");
    world.proxy.heal();
    let drift = world.ready("orders").await.status.unwrap().drift.unwrap_or_default();
    let events = eventually("one event for each finding", async || {
        let mut events = world.events("orders").await;
        events.retain(|event| event.starts_with("Warning DriftFound: "));
        if i64::try_from(events.len()) == Ok(drift.count) { Ok(events) } else { Err(events.join("\n")) }
    })
    .await;
    let lost =
        events.iter().filter(|event| event.contains("queue orders.queue.dlq is missing; its messages"));
    assert_eq!(lost.count(), 1, "{events:#?}");
    assert!(!events.iter().any(|event| event.contains("another user")), "{events:#?}");
    world.leave().await;
}

#[tokio::test]
async fn wrong_password_is_reported_as_unauthorized_until_corrected() {
    let mut world = World::new("password").await;
    let mut secret = world.secret();
    secret.insert("password", "wrong".to_owned());
    world.write_secret(&secret).await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_stalled("orders", "Unauthorized").await;
    assert_eq!(verdict(&pipeline, "Stalled"), "True Unauthorized");
    assert!(!message(&pipeline, "Ready").contains("wrong"), "no secret in a status");
    world.write_secret(&world.secret()).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn rotated_password_is_reloaded_after_a_401_without_a_warning() {
    let mut world = World::new("rotated").await;
    world.settings.poll_interval = Duration::from_secs(3_600);
    world.as_user("first", "policymaker", ".*").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.as_user("second", "policymaker", ".*").await;
    world.edit("orders", json!({"source": {"deliveryLimit": 3}})).await;
    world.ready("orders").await;
    let seen = world.proxy.seen();
    assert!(seen.iter().any(|request| request.answer == Some(401)), "the old password was refused once");
    world.assert_no_event("orders", "Unauthorized").await;
    world.leave().await;
}

#[tokio::test]
async fn missing_secret_or_key_is_reported_until_it_exists() {
    let mut world = World::new("secret").await;
    world.delete_secret().await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "SecretNotFound").await;
    assert!(
        message(&pipeline, "Ready").contains("\"rabbit-connection\" does not exist"),
        "{}",
        describe(&pipeline)
    );
    let mut secret = world.secret();
    secret.remove("password");
    world.write_secret(&secret).await;
    world
        .until("orders", "names the key", |pipeline| {
            verdict(pipeline, "Ready") == "False SecretNotFound"
                && message(pipeline, "Ready").contains("password")
        })
        .await;
    world.write_secret(&world.secret()).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn missing_vhost_is_awaited_and_never_created() {
    let mut world = World::new("vhost").await;
    world.broker.delete_vhost(&world.vhost).await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_stalled("orders", "VhostNotFound").await;
    assert_eq!(verdict(&pipeline, "Stalled"), "True VhostNotFound");
    assert!(world.proxy.writes().is_empty());
    world.broker.create_vhost(&world.vhost).await;
    world.let_in(&world.broker).await;
    world.ready("orders").await;
    // A vhost that is deleted later is not recreated either.
    world.broker.delete_vhost(&world.vhost).await;
    world.until_reason("orders", "VhostNotFound").await;
    let (status, _) = world.broker.call(Method::GET, &["vhosts", &world.vhost], json!(null)).await;
    assert_eq!(status, 404);
    world.broker.create_vhost(&world.vhost).await;
    world.let_in(&world.broker).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn a_user_without_policymaker_is_forbidden_before_anything_is_written() {
    let mut world = World::new("tags").await;
    world.as_user("pass", "management", ".*").await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_stalled("orders", "Forbidden").await;
    assert!(message(&pipeline, "Ready").contains(&world.namespace), "{}", describe(&pipeline));
    assert_eq!(verdict(&pipeline, "Stalled"), "True Forbidden");
    assert!(world.proxy.writes().is_empty(), "{:#?}", world.proxy.writes());
    world.broker.create_user(&world.namespace, "pass", "policymaker").await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn missing_configure_permission_is_reported_with_the_queue_name() {
    let mut world = World::new("rights").await;
    // All but one of the derived names.
    let most = "^(redrive|orders\\.(exchange|queue($|\\.dl|\\.return|\\.retry\\.0)))";
    world.as_user("pass", "policymaker", most).await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "Forbidden").await;
    assert!(
        message(&pipeline, "Ready").contains("queue \"orders.queue.retry.1\""),
        "{}",
        describe(&pipeline)
    );
    assert!(!world.broker.exists("queues", &world.vhost, "orders.queue").await, "the source comes last");
    world.broker.grant(&world.vhost, &world.namespace, ".*").await;
    let pipeline = world.ready("orders").await;
    assert!(pipeline.status.unwrap().drift.is_none());
    world.leave().await;
}

#[tokio::test]
async fn unresponsive_broker_delays_only_its_own_pipelines() {
    let mut world = World::new("silence").await;
    let silent = Proxy::start(&world.broker.address).await;
    silent.rule(|_| Action::Silence);
    let mut secret = world.secret();
    secret.insert("uri", format!("http://{}", silent.address));
    world.write_secret(&secret).await;
    world.start();
    let started = Instant::now();
    world.create(world.manifest("slow", json!({}))).await;
    // A second Secret, for the responsive broker.
    let second = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "second"}, "stringData": world.secret(),
    });
    let secrets: kube::Api<k8s_openapi::api::core::v1::Secret> =
        kube::Api::namespaced(world.client.clone(), &world.namespace);
    secrets.create(&Default::default(), &serde_json::from_value(second).unwrap()).await.unwrap();
    world.create_ready("fast", json!({"broker": {"secretRef": {"name": "second"}}})).await;
    let slow = world.get("slow").await;
    // `slow` has a condition only if the machine was so slow that its request has timed out.
    if verdict(&slow, "Ready") != "- -" {
        assert!(started.elapsed() > Duration::from_secs(29), "its vhost worker waits: {}", describe(&slow));
    }
    world.until_reason("slow", "Timeout").await;
    assert!(silent.seen().len() <= 2, "it is not asked again and again: {:#?}", silent.seen());
    world.broker.delete(&["queues", &world.vhost, "fast.queue.dlq"]).await;
    world.until_event("fast", "queue fast.queue.dlq is missing").await;
    world.leave().await;
}

#[tokio::test]
async fn server_that_is_not_rabbitmq_gets_no_writes_and_is_not_quoted() {
    let html = "<html><h1>Welcome</h1><p>the secret is xyzzy</p></html>";
    let answers: [(&str, Action); 5] = [
        ("UnsupportedBroker", Action::Answer(200, "Content-Type: text/html", html)),
        ("UnsupportedBroker", Action::Answer(302, "Location: http://127.0.0.1:1/", "")),
        ("UnsupportedBroker", Action::Answer(401, "WWW-Authenticate: Basic", html)),
        (
            "UnsupportedBroker",
            Action::Answer(200, "Content-Type: application/json", "{\"secret\": \"xyzzy\"}"),
        ),
        ("BrokerUnreachable", Action::Answer(500, "Content-Type: text/html", html)),
    ];
    let mut world = World::new("foreign").await;
    world.proxy.rule(|_| Action::Cut);
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    world.until_reason("orders", "BrokerUnreachable").await;
    for (reason, answer) in answers {
        let with = answer.clone();
        world.proxy.rule(move |_| with.clone());
        world.proxy.forget();
        world
            .until("orders", &format!("{answer:?}"), |pipeline| {
                let text = message(pipeline, "Ready");
                assert!(
                    !text.contains("xyzzy") && !text.contains("Welcome"),
                    "foreign words in a status: {text}"
                );
                let seen = !world.proxy.seen().is_empty();
                seen && condition(pipeline, "Ready")["reason"] == reason && !text.contains("can't be reached")
            })
            .await;
        assert!(world.proxy.writes().is_empty());
    }
    world.proxy.heal();
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn another_broker_behind_the_same_secret_is_not_written_to() {
    let mut world = World::new("swapped").await;
    let other = Broker::of("40");
    other.create_vhost(&world.vhost).await;
    world.let_in(&other).await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.proxy.forget();
    world.proxy.lead_to(&other.address);
    let pipeline = world.until_reason("orders", "BrokerChanged").await;
    assert_eq!(verdict(&pipeline, "Stalled"), "True BrokerChanged");
    world.writes_nothing("nothing is written to another broker", POLL * 3).await;
    assert!(other.names("queues", &world.vhost).await.is_empty());
    world.edit("orders", json!({"deletionPolicy": "Delete"})).await;
    world.proxy.lead_to(&world.broker.address);
    world.ready("orders").await;
    // Once a user accepts the new broker, the topology is declared there.
    let wanted = world.broker.names("queues", &world.vhost).await;
    world.proxy.lead_to(&other.address);
    let text = message(&world.until_reason("orders", "BrokerChanged").await, "Ready");
    let id = text.split('"').nth(1).expect("the id in quotes");
    let mistyped =
        json!({"metadata": {"annotations": {"redrive.dev/accept-broker": "typo"}}, "spec": {"adopt": true}});
    world.patch("orders", mistyped).await;
    let has_seen = |found: &redrive_resources::RetryPipeline| {
        let conditions = &found.status.as_ref().unwrap().conditions;
        conditions.iter().any(|one| one.observed_generation == found.metadata.generation)
    };
    assert!(!world.until("orders", "has seen the edit", has_seen).await.status.unwrap().inventory.is_empty());
    world.patch("orders", json!({"metadata": {"annotations": {"redrive.dev/accept-broker": id}}})).await;
    world.ready("orders").await;
    assert_eq!(other.names("queues", &world.vhost).await, wanted);
    other.delete_vhost(&world.vhost).await;
    other.delete(&["users", &world.namespace]).await;
    world.leave().await;
}

#[tokio::test]
async fn new_pipeline_is_declared_on_the_secrets_current_broker() {
    let mut world = World::new("switched").await;
    world.settings.poll_interval = Duration::from_secs(600);
    let other = Broker::of("40");
    other.create_vhost(&world.vhost).await;
    world.let_in(&other).await;
    world.start();
    world.create_ready("orders", json!({})).await;
    let mut secret = world.secret();
    secret.extend([("uri", format!("http://{}", other.address)), ("amqpUri", other.amqp.clone())]);
    world.write_secret(&secret).await;
    world.create_ready("bills", json!({})).await;
    assert!(other.exists("queues", &world.vhost, "bills.queue").await);
    assert!(!world.broker.exists("queues", &world.vhost, "bills.queue").await);
    other.delete_vhost(&world.vhost).await;
    other.delete(&["users", &world.namespace]).await;
    world.leave().await;
}

#[tokio::test]
async fn mismatched_queue_is_reported_and_kept_while_the_others_are_declared() {
    let mut world = World::new("mismatch").await;
    let body = json!({"durable": true, "arguments": {"x-queue-type": "quorum", "x-message-ttl": 7}});
    world.broker.put(&["queues", &world.vhost, "orders.queue.retry.1"], body).await;
    let before = world.broker.queue(&world.vhost, "orders.queue.retry.1").await["arguments"].clone();
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "ArgumentMismatch").await;
    let text = message(&pipeline, "Ready");
    for part in ["queue orders.queue.retry.1", "x-message-ttl is 7 instead of 2000"] {
        assert!(text.contains(part), "{text}");
    }
    let queues = world.broker.names("queues", &world.vhost).await;
    assert_eq!(queues, ["orders.queue", "orders.queue.dlq", "orders.queue.retry.0", "orders.queue.retry.1"]);
    assert_eq!(world.broker.queue(&world.vhost, "orders.queue.retry.1").await["arguments"], before);
    let bindings = world.broker.bindings(&world.vhost).await;
    assert!(!bindings.iter().any(|binding| binding.contains("-> orders.queue.retry.1 ")), "{bindings:#?}");
    let feeds = |binding: &String| binding.starts_with("binding orders.exchange -> orders.queue");
    assert!(!bindings.iter().any(feeds), "nothing flows into a pipeline that is not whole");
    world.broker.delete(&["queues", &world.vhost, "orders.queue.retry.1"]).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn vhost_queue_limit_blocks_the_pipeline_before_its_work_queue_is_declared() {
    let mut world = World::new("limit").await;
    world.broker.put(&["vhost-limits", &world.vhost, "max-queues"], json!({"value": 2})).await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "Blocked").await;
    assert!(message(&pipeline, "Ready").contains("limit"), "{}", describe(&pipeline));
    assert!(!world.broker.exists("queues", &world.vhost, "orders.queue").await, "the source comes last");
    world.broker.delete(&["vhost-limits", &world.vhost, "max-queues"]).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn suspended_pipeline_is_not_reconciled() {
    let mut world = World::new("suspend").await;
    world.start();
    world.create(world.manifest("first", json!({"suspend": true}))).await;
    let pipeline = world
        .until("first", "is suspended", |pipeline| verdict(pipeline, "Suspended") == "True Suspended")
        .await;
    assert_eq!(verdict(&pipeline, "Ready"), "Unknown Suspended", "conditions are set on first sight");
    assert!(world.proxy.seen().is_empty());
    world.create_ready("orders", json!({})).await;
    world.edit("orders", json!({"suspend": true})).await;
    let pipeline = world
        .until("orders", "is suspended", |pipeline| verdict(pipeline, "Suspended") == "True Suspended")
        .await;
    assert_eq!(verdict(&pipeline, "Ready"), "True Reconciled", "Ready stays as it was");
    world.proxy.forget();
    world.broker.delete(&["queues", &world.vhost, "orders.queue.dlq"]).await;
    world.writes_nothing("nothing is touched", POLL * 4).await;
    world.edit("orders", json!({"suspend": false})).await;
    world.ready("orders").await;
    assert!(world.broker.exists("queues", &world.vhost, "orders.queue.dlq").await);
    let pipeline = world.get("orders").await;
    assert_eq!(verdict(&pipeline, "Suspended"), "False Reconciled");
    world.leave().await;
}

#[tokio::test]
async fn unsupported_mode_and_missing_external_queue_are_reported() {
    // Mode Native needs 4.3.1.
    let mut world = World::on("40", "unsupported").await;
    world.start();
    let native =
        json!({"mode": "Native", "delays": null, "native": {"min": "1s", "max": "5s", "attempts": 3}});
    world.create(world.manifest("orders", json!({"retry": native}))).await;
    let pipeline = world.until_reason("orders", "UnsupportedBroker").await;
    assert!(message(&pipeline, "Ready").contains("4.3.1"), "{}", describe(&pipeline));
    assert!(world.proxy.writes().is_empty());
    // An External work queue that does not exist yet.
    let external = json!({"source": {"ownership": "External", "exchange": null, "bindings": null}});
    let mut manifest = world.manifest("shipping", external);
    let source = manifest["spec"]["source"].as_object_mut().unwrap();
    source.retain(|_, value| !value.is_null());
    world.create(manifest).await;
    let pipeline = world.until_reason("shipping", "Blocked").await;
    assert!(message(&pipeline, "Ready").contains("must declare"), "{}", describe(&pipeline));
    assert!(world.broker.names("queues", &world.vhost).await.is_empty());
    let body = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
    world.broker.put(&["queues", &world.vhost, "shipping.queue"], body).await;
    world.ready("shipping").await;
    let policies = world.broker.get(&["policies", &world.vhost]).await;
    assert_eq!(policies[0]["definition"]["dead-letter-exchange"], "shipping.queue.dlx", "{policies}");
    assert!(is_ready(&world.get("shipping").await));
    world.leave().await;
}
