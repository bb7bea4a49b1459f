//! Recovery and the circuit breaker. `internal/recovery` simulates many more outages, and `hack/bench outage` has the
//! full drills.

mod service;
mod shared_dlq;
mod withheld;

use kube::ResourceExt;
use kube::api::ListParams;
use redrive_resources::{BreakerState, DlqReplay, RecoveryStatus, RetryPipeline};
use rstest::rstest;
use serde_json::{Value, json};

use self::service::Service;
use crate::kill::Process;
use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::{World, is_ready};

fn breaker(pipeline: &RetryPipeline) -> Option<BreakerState> {
    Some(pipeline.recovery_status()?.circuit_breaker.as_ref()?.state)
}

impl World {
    async fn until_recovery(&self, what: &str, holds: impl Fn(&RecoveryStatus) -> bool) -> RecoveryStatus {
        eventually(&format!("recovery: {what}"), async || {
            let status = self.get("orders").await.recovery_status().cloned();
            status
                .clone()
                .filter(&holds)
                .ok_or_else(|| format!("{:?}", status.map(|one| (one.reason, one.message))))
        })
        .await
    }

    async fn until_recovery_is(&self, reason: &str) -> RecoveryStatus {
        self.until_recovery(reason, |status| status.reason == reason).await
    }

    /// Several reads of the DLQ precede the first message, so each phase of a replay counts as progress.
    async fn until_replay_is_handled(&self, service: &Service) {
        eventually("the consumer handles a replayed message", async || {
            let replays = self.replays().list(&ListParams::default()).await.unwrap().items;
            let phases = Vec::from_iter(replays.iter().map(DlqReplay::describe_phase));
            service.has_handled_a_replay().then_some(()).ok_or_else(|| format!("{phases:?}"))
        })
        .await;
    }

    /// Waits until an automatic replay that has not ended has moved a message.
    async fn until_recovering(&self) -> String {
        eventually("an automatic replay moves messages", async || {
            let replays =
                self.replays().list(&ListParams::default().labels("redrive.dev/recovery-of=orders")).await;
            let is_moving = |one: &DlqReplay| moved(one) > 0 && one.summary().is_none() && !one.spec.cancel;
            let replays = replays.unwrap().items;
            let found = replays.iter().find(|one| is_moving(one)).map(ResourceExt::name_any);
            found.ok_or_else(|| {
                format!("{:?}", replays.iter().map(DlqReplay::describe_phase).collect::<Vec<_>>())
            })
        })
        .await
    }
}

#[rstest]
#[tokio::test]
async fn outage_is_recovered_automatically_despite_an_operator_kill_in_each_state(
    #[values("43", "40")] version: &str,
) {
    let world = World::for_replays_on(version, "rc-drill").await;
    let start = || Process::start(&world, &std::env::var("KUBECONFIG").unwrap());
    let mut operator = start();
    let rule = json!({"delays": ["2s", "5s", "5s", "5s"], "pace": {"messagesPerSecond": 50}, "circuitBreaker": {"closeAfter": "5s"}});
    world.create_ready("orders", json!({"recovery": rule, "driftPolicy": "Report"})).await;
    let closed = world.broker.bindings(&world.vhost).await;
    let service = Service::start(&world).await;
    world.until_recovery_is("NothingToReplay").await;
    operator.kill();
    operator = start();

    service.set_down(true);
    let open = world.until("orders", "retries are paused", RetryPipeline::has_paused_retries).await;
    assert!(is_ready(&open) && breaker(&open) == Some(BreakerState::Open));
    // On a busy machine a read of the DLQ or a test fills the whole pause, and the reason Outage never shows.
    let reasons = ["Outage", "Checking", "MessagesDue"];
    world.until_recovery("it waits or tests", |status| reasons.contains(&status.reason.as_str())).await;
    operator.kill();
    assert_eq!(service.attempts_of_next(40).await, 1, "retries stay paused without an operator");
    operator = start();

    service.set_down(false);
    world.until_replay_is_handled(&service).await;
    operator.kill();
    let replay = world.get("orders").await.recovery_status().unwrap().replay.clone().unwrap();
    operator = start();
    world.until_replay(&replay, "has ended", |replay| replay.summary().is_some()).await;
    world.until("orders", "retries are resumed", |pipeline| !pipeline.has_paused_retries()).await;
    service.finish().await;
    world
        .until_recovery("all is done", |status| {
            status.reason == "NothingToReplay" && status.given_up == Some(0)
        })
        .await;

    let mut bindings = world.broker.bindings(&world.vhost).await;
    bindings.retain(|binding| !binding.contains(".redrive.originals"));
    assert_eq!(bindings, closed);
    let status = world.get("orders").await.status.unwrap();
    assert_eq!((status.drift, status.replays), (None, Vec::new()));
    world.until_event("orders", "CircuitBreakerClosed").await;
    let events = world.events("orders").await;
    let count = |text: &str| events.iter().filter(|event| event.contains(text)).count();
    assert!(
        count("CircuitBreakerOpen") <= 1 && count("CircuitBreakerClosed") == 1 && count("Drift") == 0,
        "{events:#?}"
    );
    drop(operator);
    world.leave().await;
}

#[tokio::test]
async fn default_rule_recovers_a_polling_consumer_and_repeats_failed_tests_without_using_an_attempt() {
    let mut world = World::for_replays("rc-default").await;
    world.start();
    world.create_ready("orders", json!({"retry": {"mode": "None", "delays": null}, "recovery": {}})).await;
    let service = Service::start_polling(&world).await;
    world.until_recovery_is("NothingToReplay").await;

    service.set_down(true);
    let test = service.until_replayed(|delivery| !delivery.succeeds).await;
    let status =
        world.until_recovery("the limit follows the traffic", |status| status.rate_limit > Some(10)).await;
    let stopped = world.until_phase(&status.replay.unwrap(), "Stopped").await;
    let events = world.events(&stopped.name_any()).await;
    assert!(!events.iter().any(|event| event.contains("Warning")), "{events:#?}");

    service.set_down(false);
    // A replay after the first delay of five minutes would be the second attempt.
    let handled = service.until_replayed(|delivery| delivery.succeeds && delivery.id == test.id).await;
    assert!(handled.replays > 1 && handled.attempts == 1, "{handled:?}");
    service.finish().await;
    assert_eq!(world.until_recovery_is("NothingToReplay").await.given_up, Some(0));
    world.leave().await;
}

#[tokio::test]
async fn edits_and_manual_replays_override_recovery_without_losing_messages() {
    let world = World::for_replays("rc-user").await;
    let start = || Process::start(&world, &std::env::var("KUBECONFIG").unwrap());
    let mut operator = start();
    let rule = |rate: u32| json!({"recovery": {"includeUnknownAge": true, "delays": ["1s"], "pace": {"messagesPerSecond": rate, "batch": 1}}});
    world.create_ready("orders", json!({})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..300)).await;
    let consumer = wire.keep(SOURCE).await;
    world.edit("orders", rule(1)).await;

    let first = world.until_recovering().await;
    world.edit("orders", rule(2)).await;
    world.until_phase(&first, "Cancelled").await;

    let second = world.until_recovering().await;
    world.replay("mine", json!({"pace": {"messagesPerSecond": 1}})).await;
    world.until_phase(&second, "Cancelled").await;
    world.until_replay("mine", "has started", |replay| moved(replay) > 0).await;
    world.edit_replay("mine", json!({"suspend": true})).await;
    world.until_phase("mine", "Paused").await;
    // The paused replay withholds only its own messages.
    wire.publish("", DLQ, numbered(300..301)).await;
    let other = world.until_recovering().await;
    assert_eq!(world.replays().get(&other).await.unwrap().status.unwrap().plan.unwrap().matching, 1);
    world.edit_replay(&other, json!({"cancel": true})).await;
    let blocked =
        world.until_recovery("leaves the rest", |status| status.message.contains("to the replay mine")).await;
    operator.kill();
    operator = start();
    assert_eq!(world.get("orders").await.recovery_status(), Some(&blocked));
    world.replay("never-started", json!({"suspend": true})).await;
    world.delete_replay("mine").await;

    let third = world.until_recovering().await;
    world.edit("orders", json!({"suspend": true})).await;
    world.until_phase(&third, "Paused").await;
    world.until_recovery_is("Suspended").await;
    world.edit("orders", json!({"suspend": false, "recovery": null})).await;
    world.until_phase(&third, "Cancelled").await;
    world.until("orders", "has no status.recovery", |pipeline| pipeline.recovery_status().is_none()).await;

    consumer.close(200, "done".into()).await.unwrap();
    wire.collect(&[DLQ, SOURCE], 301).await;
    drop(operator);
    world.leave().await;
}

#[tokio::test]
async fn poison_moves_to_quarantine_without_approval_budget_or_records() {
    let mut world = World::for_replays("rc-poison").await;
    world.start();
    let spec = json!({
        "retry": {"mode": "None", "delays": null},
        "deadLetter": {"quarantine": [{"category": "crash", "reasons": ["delivery_limit"]}]},
        "replayPolicy": {"messagesWithoutApproval": 0},
        "recovery": {"delays": vec!["1s"; 3]},
    });
    world.create_ready("orders", spec).await;
    let service = Service::start(&world).await;
    service.publish_poison().await;
    for replays in 1..=4 {
        world.until_recovery("replays the poison", |_| service.poison_deliveries() > replays).await;
    }
    world.until_event("orders", "MessagesGivenUp").await;
    world.until_messages(&[(DLQ, 0), ("orders.queue.dlq.quarantine.replay-limit", 1)]).await;
    assert_eq!(service.poison_deliveries(), 5);
    assert_eq!(world.get("orders").await.status.unwrap().replays, []);
    world.leave().await;
}

/// An External pipeline on an application's work queue and classic DLQ, with `messages` dead letters.
async fn external(world: &World, messages: usize, policy: Value) {
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DLQ});
    world.broker.put(&["queues", &world.vhost, DLQ], json!({"durable": true})).await;
    world.broker.put(&["queues", &world.vhost, SOURCE], json!({"durable": true, "arguments": route})).await;
    Wire::open(world).await.publish("", DLQ, numbered(0..messages)).await;
    let spec = json!({
        "source": {"ownership": "External", "queue": {"type": "classic"}, "exchange": null, "bindings": null},
        "retry": null, "deadLetter": {"ownership": "External", "queueType": "classic"},
        "recovery": {"includeUnknownAge": true},
        "replayPolicy": policy,
    });
    world.create_ready("orders", spec).await;
}

#[tokio::test]
async fn recovery_replays_an_external_dlq_once_and_then_idles() {
    let mut world = World::for_replays("rc-external").await;
    world.start();
    external(&world, 60, Value::Null).await;
    // As with an autoscaler, only messages in the work queue start a consumer.
    let is_waiting =
        |replay: &DlqReplay| json!(replay.status)["progress"].to_string().contains("waiting for the result");
    world.until_replay(&world.until_recovering().await, "waits for its test messages", is_waiting).await;
    world.until_messages(&[(DLQ, 55), (SOURCE, 5)]).await;
    world.until_recovery("shows no outdated count", |status| status.due.is_none()).await;
    let _consumer = Wire::open(&world).await.succeed(SOURCE).await;
    world
        .until_recovery("idle after a replay", |status| {
            status.reason == "NothingToReplay" && status.replay.is_some()
        })
        .await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 0)]).await;
    let before = world.get("orders").await.recovery_status().cloned();
    world.looked_at(1).await;
    assert_eq!(world.get("orders").await.recovery_status().cloned(), before);
    assert_eq!(world.replays().list(&ListParams::default()).await.unwrap().items.len(), 1);
    world.leave().await;
}

#[tokio::test]
async fn nothing_moves_without_approval_if_the_rule_is_unprotected_or_the_replay_is_forged() {
    let mut world = World::for_replays("rc-consent").await;
    world.settings.replays.allow_unverified_approval = false;
    world.start();
    external(&world, 5, json!({"requireApproval": true})).await;
    let blocked = world.until_recovery_is("ReplayFailed").await;
    assert!(blocked.message.contains("the policy pipeline-recovery.redrive.dev is missing"), "{blocked:?}");

    let mut copy = json!(world.replays().get(&blocked.replay.unwrap()).await.unwrap().spec);
    copy["guard"]["requireConsumers"] = Value::Null;
    world.replay("forged", copy).await;
    let forged = world.until_phase("forged", "InvalidSpec").await;
    assert!(text_of(&forged, "Succeeded").contains("only the operator sets spec.recovery"));
    world.until_messages(&[(DLQ, 5)]).await;
    world.leave().await;
}

#[tokio::test]
async fn breaker_in_report_mode_only_reports_and_force_open_pauses_retries() {
    let mut world = World::for_replays("rc-modes").await;
    world.start();
    let mode = |mode: &str| json!({"recovery": {"circuitBreaker": {"mode": mode}}});
    world.create_ready("orders", mode("Report")).await;
    let closed = world.broker.bindings(&world.vhost).await;
    let service = Service::start(&world).await;
    service.set_down(true);
    world.until_event("orders", "CircuitBreakerWouldOpen").await;
    assert_eq!(world.broker.bindings(&world.vhost).await, closed);

    world.edit("orders", mode("ForceOpen")).await;
    world.until("orders", "retries are paused", RetryPipeline::has_paused_retries).await;
    world.until_recovery_is("ForcedOpen").await;
    assert_eq!(service.attempts_of_next(40).await, 1);
    let (_, out, err) = crate::inspect::run(&["status", "-n", &world.namespace], &[]).await;
    assert!(out.lines().any(|line| line.contains("Recovery") && line.ends_with("paused")), "{out}{err}");
    let (_, out, err) = crate::inspect::run(&["status", "-ojson", "-n", &world.namespace], &[]).await;
    assert!(out.contains(r#""reason": "ForcedOpen""#), "{out}{err}");

    // The queues are retained, so they must not be left without their retries.
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert_eq!(world.broker.bindings(&world.vhost).await, closed);
    world.leave().await;
}

#[tokio::test]
async fn breaker_closes_during_an_outage_if_drift_is_only_reported() {
    let mut world = World::for_replays("rc-drift").await;
    world.start();
    world.create_ready("orders", json!({"recovery": {"circuitBreaker": {}}, "driftPolicy": "Report"})).await;
    let closed = world.broker.bindings(&world.vhost).await;
    let service = Service::start(&world).await;
    service.set_down(true);
    world.until("orders", "retries are paused", RetryPipeline::has_paused_retries).await;
    world.broker.unbind(&world.vhost, "orders.exchange", "q", SOURCE).await;
    world.until_reason("orders", "DriftFound").await;
    world.until("orders", "retries are resumed", |pipeline| !pipeline.has_paused_retries()).await;
    assert_eq!(world.broker.bindings(&world.vhost).await.len(), closed.len() - 1);
    world.leave().await;
}
