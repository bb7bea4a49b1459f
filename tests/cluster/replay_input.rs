//! Invalid or risky replay requests. Each gets a message that names the fix, and no message moves.

use kube::api::{Patch, PatchParams};
use redrive_resources::DlqReplay;
use serde_json::{Value, json};

use crate::replay_refused::refused;
use crate::support::replays::{DLQ, SOURCE, phase_of, text_of};
use crate::support::world::{SECRET, World};

/// Checks that a dry run completes with these findings, each given as check, severity and parts of its message.
async fn found(world: &World, name: &str, spec: Value, wanted: &[(&str, &str, &[&str])]) -> DlqReplay {
    let mut spec = spec;
    spec["dryRun"] = json!(true);
    world.replay(name, spec).await;
    let replay = world.until_phase(name, "Completed").await;
    let findings = replay.status.as_ref().unwrap().plan.as_ref().unwrap().findings.clone();
    for (check, severity, texts) in wanted {
        let finding = findings.iter().find(|finding| finding.code.as_str() == *check);
        let finding = finding.unwrap_or_else(|| panic!("{check} in {findings:?}"));
        assert_eq!(format!("{:?}", finding.severity), *severity);
        for text in *texts {
            assert!(finding.message.contains(text), "{text:?} in {:?}", finding.message);
        }
    }
    replay
}

async fn policy(world: &World, pattern: &str, apply_to: &str, definition: Value) {
    let body = json!({"pattern": pattern, "apply-to": apply_to, "priority": 50, "definition": definition});
    world.broker.put(&["policies", &world.vhost, "by-hand"], body).await;
}

#[tokio::test]
async fn missing_replay_secret_is_reported_until_corrected() {
    let mut world = World::for_replays("ri-secret").await;
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"secretRef": {"name": "typo"}}})).await;
    world.broker.fill(&world.vhost, DLQ, 2).await;
    world.replay("r", json!({})).await;
    world.until_replay("r", "names it", |replay| text_of(replay, "Succeeded").contains("typo")).await;
    assert_eq!(phase_of(&world.replays().get("r").await.unwrap()), "Planning");
    world.edit("orders", json!({"replayPolicy": {"secretRef": {"name": SECRET}}})).await;
    let done = world.until_phase("r", "Completed").await;

    // An edit after completion changes only observedGeneration, so that no client waits for it.
    let edited = world.edit_replay("r", json!({"pace": {"messagesPerSecond": 5}})).await;
    assert!(edited.metadata.generation > done.metadata.generation);
    let seen = world
        .until_replay("r", "has seen the edit", |replay| {
            replay.status.as_ref().unwrap().observed_generation == replay.metadata.generation
        })
        .await;
    assert_eq!(
        (phase_of(&seen), text_of(&seen, "Succeeded")),
        (phase_of(&done), text_of(&done, "Succeeded"))
    );
    assert_eq!(seen.status.unwrap().summary, done.status.unwrap().summary);
    world.leave().await;
}

#[tokio::test]
async fn replay_of_a_missing_pipeline_is_refused() {
    let mut world = World::for_replays("ri-nowhere").await;
    world.start();
    world.replay("r", json!({"pipelineRef": {"name": "ordres"}})).await;
    let texts = ["no RetryPipeline \"ordres\"", "correct spec.pipelineRef.name"];
    refused(&world, "r", "PipelineNotFound", &texts).await;
    world.leave().await;
}

#[tokio::test]
async fn invalid_expression_is_refused_with_its_cause() {
    let world = World::with_dead_letters("ri-expression", json!({}), 2).await;
    let cases: [(&str, &str, &[&str]); 4] = [
        ("syntax", "headers.tenant = 4", &["spec.select.expression", "not valid CEL", "line 1"]),
        ("name", "header.tenant == 4", &["no variable \"header\"", "headers, properties, body", "column 1"]),
        (
            "cost",
            "headers.a.exists(x, headers.b.exists(y, x == y))",
            &["spec.select.expression", "may not be nested"],
        ),
        ("body", "size(body) < 10", &["does not let expressions read bodies", "replayPolicy.allowBody"]),
    ];
    for (name, expression, texts) in cases {
        world.replay(name, json!({"select": {"expression": expression}})).await;
        refused(&world, name, "InvalidSpec", texts).await;
    }
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn missing_or_unbound_target_is_refused() {
    let world =
        World::with_dead_letters("ri-nowhere-to", json!({"allowedTargets": ["Queue", "Exchange"]}), 2).await;
    let exchange = json!({"type": "topic", "durable": true});
    world.broker.put(&["exchanges", &world.vhost, "bare"], exchange).await;
    let cases: [(&str, Value, &[&str]); 3] = [
        ("queue", json!({"queue": {"name": "typo"}}), &["no queue \"typo\"", "a replay creates no queues"]),
        (
            "exchange",
            json!({"exchange": {"name": "typo", "routingKey": "a"}}),
            &["no exchange \"typo\"", "correct spec.to"],
        ),
        (
            "unbound",
            json!({"exchange": {"name": "bare", "routingKey": "a"}}),
            &["no queue is bound to the exchange \"bare\"", "bind one, or correct spec.to"],
        ),
    ];
    for (name, to, texts) in cases {
        world.replay(name, json!({"to": to})).await;
        refused(&world, name, "PreflightFailed", texts).await;
    }
    assert!(!world.broker.exists("queues", &world.vhost, "typo").await);
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn plan_warns_about_targets_that_could_hide_a_loss() {
    let world =
        World::with_dead_letters("ri-hiding", json!({"allowedTargets": ["Queue", "Exchange"]}), 2).await;
    let hiding = json!({"type": "topic", "durable": true, "arguments": {"alternate-exchange": "amq.fanout"}});
    world.broker.put(&["exchanges", &world.vhost, "hiding"], hiding).await;
    for (queue, overflow) in [("full", "reject-publish"), ("drops", "drop-head")] {
        let arguments = json!({"x-queue-type": "quorum", "x-max-length": 2, "x-overflow": overflow});
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    world.broker.bind(&world.vhost, "hiding", "q", "drops", "a").await;
    world.broker.fill(&world.vhost, "full", 2).await;
    let to = json!({"to": {"exchange": {"name": "hiding", "routingKey": "a"}}});
    let hidden = ["alternate exchange \"amq.fanout\" and count as moved", "remove that one"];
    let drops = ["\"drops\" has a limit and drops its oldest", "set overflow to reject-publish"];
    let wanted: [(&str, &str, &[&str]); 2] =
        [("TargetAlternateExchange", "Warning", &hidden), ("TargetDropsHead", "Warning", &drops)];
    found(&world, "hiding", to, &wanted).await;
    let full = ["\"full\" is nearly full", "wait for the consumers"];
    let to = json!({"to": {"queue": {"name": "full"}}});
    found(&world, "full", to, &[("TargetWaits", "Warning", &full)]).await;
    world.until_messages(&[(DLQ, 2), ("full", 2), ("drops", 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn empty_source_queue_is_reported_and_the_replay_completes() {
    let world = World::with_dead_letters("ri-empty", json!({}), 0).await;
    let empty = ["the queue \"orders.queue.dlq\" is empty", "nothing to move"];
    found(&world, "dry", json!({}), &[("OriginEmpty", "Info", &empty)]).await;
    world.replay("r", json!({})).await;
    let replay = world.until_phase("r", "Completed").await;
    assert!(text_of(&replay, "Succeeded").contains("no message is selected"), "{replay:?}");
    world.leave().await;
}

/// The replay would otherwise wait for its pipeline forever, because it is not planned again.
#[tokio::test]
async fn plan_error_ends_a_replay_even_if_its_pipeline_is_not_ready() {
    let world = World::with_dead_letters("ri-early", json!({}), 1).await;
    world.replay("r", json!({"suspend": true})).await;
    world.until_phase("r", "Paused").await;
    world.edit("orders", json!({"suspend": true})).await;
    // The finding is injected: with a real error, the plan and the pipeline's condition would race.
    let finding = json!({"severity": "Error", "check": "OriginDeliveryLimit", "message": "reading destroys"});
    let plan = json!({"status": {"plan": {"findings": [finding]}}});
    world.replays().patch_status("r", &PatchParams::default(), &Patch::Merge(&plan)).await.unwrap();
    world.edit_replay("r", json!({"suspend": false})).await;
    refused(&world, "r", "PreflightFailed", &["reading destroys"]).await;
    world.until_messages(&[(DLQ, 1), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_refuses_a_dlq_whose_delivery_limit_would_delete_messages() {
    let world = World::with_dead_letters("ri-limit", json!({}), 1).await;
    policy(&world, "^orders\\.queue\\.dlq$", "queues", json!({"delivery-limit": 1})).await;
    world.until_reason("orders", "PolicyShadowed").await;
    world.replay("r", json!({"dryRun": true})).await;
    let texts = ["orders.queue.dlq", "delivery-limit", "policy"];
    refused(&world, "r", "PreflightFailed", &texts).await;
    world.until_messages(&[(DLQ, 1), (SOURCE, 0)]).await;
    world.leave().await;
}
