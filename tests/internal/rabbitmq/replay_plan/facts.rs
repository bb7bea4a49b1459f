//! The preflight facts and findings of a replay.

use std::cmp::Reverse;
use std::time::Duration;

use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use redrive_brokers::rabbitmq::replay::preflight::{PreflightReader, TouchedObjects};
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_replay::exits::{MessageSize, OutgoingMessages};
use redrive_replay::plan::facts::{PreflightFacts, QueueKind};
use redrive_replay::settings::{ReplayTarget, RunCanary, RunGuard};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::{ApplyTo, QueueType};
use rstest::rstest;

use super::reading::examine;
use crate::internal_tests::rabbitmq::client::{open, run_settings};
use crate::internal_tests::rabbitmq::readable_queue::{fill, readable};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::*;

pub(crate) fn guard_settings() -> RunGuard {
    RunGuard {
        stop_on_return_percent: 20,
        sample: 50,
        min_returns: 10,
        canary: RunCanary { messages: 5, after: Duration::from_secs(300), tries: 3 },
        pause_above_target_depth: None,
        require_consumers: false,
        max_unroutable: 1,
        wait_for_returns: Duration::ZERO,
    }
}

pub(crate) async fn observe(v: &Vhost, from: &str, target: &ReplayTarget) -> PreflightFacts {
    let endpoint = v.version.endpoint();
    let broker = v.management.overview().await.unwrap().facts;
    let guard = redrive_brokers::address_guard::AddressGuard::new(true, []);
    let connection =
        redrive_brokers::rabbitmq::ReadingConnection::open(&endpoint, &guard, &v.name, "test").await.unwrap();
    let look = PreflightReader {
        management: &v.management,
        connection: &connection,
        endpoint: &endpoint,
        vhost: &v.name,
    };
    look.facts(&broker, TouchedObjects { from, target, limit_queue: None }).await.unwrap()
}

/// The check names of the errors and warnings.
async fn found(v: &Vhost, target: &ReplayTarget) -> Vec<FindingCode> {
    all_findings(v, target).await.iter().map(|found| found.code).collect()
}

/// Asserts that the finding `check` exists and that its message contains all `parts`.
async fn says(v: &Vhost, target: &ReplayTarget, check: FindingCode, parts: &[&str]) {
    let findings = all_findings(v, target).await;
    let found = findings.iter().find(|found| found.code == check);
    let text = &found.unwrap_or_else(|| panic!("{check} in {findings:?}")).message;
    for part in parts {
        assert!(text.contains(part), "{part:?} in {text:?}");
    }
}

/// The errors and warnings that don't depend on messages.
async fn all_findings(v: &Vhost, target: &ReplayTarget) -> Vec<Finding> {
    findings_for(v, target, &OutgoingMessages::default()).await
}

/// The errors and warnings, the most severe first.
async fn findings_for(v: &Vhost, target: &ReplayTarget, outgoing: &OutgoingMessages) -> Vec<Finding> {
    let settings = run_settings(v, "dlq", target.clone());
    let queue = open(v, &settings).await;
    let check = queue.check(&settings, false).await.unwrap();
    let mut findings = check.findings(None, outgoing).await.unwrap().hashed;
    drop(check);
    queue.close().await;
    findings.retain(|found| found.severity > Severity::Info);
    findings.sort_by_key(|found| Reverse(found.severity));
    findings
}

fn work() -> ReplayTarget {
    ReplayTarget::Queue("work".to_owned())
}

#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn preflight_accepts_the_queues_of_a_pipeline(#[case] version: Version) {
    in_vhost(version, "right", async |v| {
        v.policy("p", "^dlq$", ApplyTo::Queues, [("delivery-limit", (-1).into())]).await;
        v.queue("dlq", QueueType::Quorum, []).await;
        v.queue("work", QueueType::Quorum, []).await;
        fill(&v, "dlq", 2).await;
        assert_eq!(found(&v, &work()).await, []);
        let facts = observe(&v, "dlq", &work()).await;
        let from = facts.from_queue.unwrap();
        assert_eq!((from.ready, from.consumers, from.kind), (Some(2), Some(0), QueueKind::Quorum));
        assert_eq!((facts.own_timeout, facts.frame_max), (version == V43, 131_072));
    })
    .await;
}

/// T1: the effective policy decides, even if it is a foreign policy of higher priority.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn a_delivery_limit_forbids_reading(#[case] version: Version) {
    in_vhost(version, "limit", async |v| {
        v.queue("dlq", QueueType::Quorum, []).await;
        v.queue("work", QueueType::Quorum, []).await;
        assert_eq!(found(&v, &work()).await, [FindingCode::OriginDeliveryLimit]);
        v.queue("other", QueueType::Quorum, [("x-delivery-limit", (-1).into())]).await;
        v.policy("p", "^dlq$", ApplyTo::Queues, [("delivery-limit", 5.into())]).await;
        assert_eq!(found(&v, &work()).await, [FindingCode::OriginDeliveryLimit]);
    })
    .await;
}

/// Dead-letters a message by 21 requeues, into a DLQ that has the default delivery limit.
async fn died_of_its_deliveries(v: &Vhost) {
    v.queue("dlq", QueueType::Quorum, []).await;
    v.exchange("dlx", "fanout", []).await;
    v.bind("dlx", "dlq", "", []).await;
    v.safe_queue("work", "dlx", [("x-delivery-limit", 20.into())]).await;
    v.publish("", "work").await;
    for _ in 0..21 {
        requeue_by_reject(v.wait("work").await).await;
    }
    v.wait_ready("dlq", 1).await;
}

/// T1: the DLQ is refused while it has a delivery limit. Without the limit, a dry run keeps the message.
#[rstest]
#[tokio::test]
async fn message_over_the_delivery_limit_survives_a_dry_run(#[values(V43, V40)] version: Version) {
    in_vhost(version, "killed", async |v| {
        died_of_its_deliveries(&v).await;
        let parts = [
            "\"dlq\"",
            "the broker's default of 20",
            "reading could delete them",
            r#"{"delivery-limit":-1}"#,
        ];
        says(&v, &work(), FindingCode::OriginDeliveryLimit, &parts).await;
        assert_eq!(all_findings(&v, &work()).await[0].severity, Severity::Error);
        v.wait_ready("dlq", 1).await;

        v.policy("p", "^dlq$", ApplyTo::Queues, [("delivery-limit", (-1).into())]).await;
        eventually("the queue reports the lifted limit", async || found(&v, &work()).await.is_empty()).await;
        for _ in 0..25 {
            let mut reasons = Vec::new();
            let read = examine(&v, "dlq", u64::MAX, |message| {
                reasons.push(Failure::read(&message, FailureContext::built_in(&Default::default())).reason)
            });
            assert_eq!(read.await.unwrap(), 1);
            assert_eq!(reasons, [Some("delivery_limit".to_owned())]);
            v.wait_ready("dlq", 1).await;
        }
    })
    .await;
}

/// Whether a message becomes ready within three seconds. The ready count lags behind a requeue.
async fn comes_back(v: &Vhost, queue: &str) -> bool {
    for _ in 0..30 {
        if v.ready(queue).await == 1 {
            return true;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    false
}

/// T1: the reason for the refusal. On 4.3 the delivery count carries over, so one read deletes the message.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn reading_a_dlq_with_the_default_delivery_limit_destroys_its_message(#[case] version: Version) {
    in_vhost(version, "destroyed", async |v| {
        died_of_its_deliveries(&v).await;
        let mut looks = 0;
        while comes_back(&v, "dlq").await {
            requeue_by_reject(v.wait("dlq").await).await;
            looks += 1;
        }
        assert_eq!(looks, if version == V43 { 1 } else { 21 });
    })
    .await;
}

/// T24, and the other queues that can't be read.
#[rstest]
#[tokio::test]
async fn streams_and_single_active_consumers_are_refused(#[values(V43, V40)] version: Version) {
    in_vhost(version, "kinds", async |v| {
        v.queue("work", QueueType::Quorum, []).await;
        let (status, body) = v
            .raw(
                "PUT",
                &format!("/queues/{}/dlq", encode(&v.name)),
                Some(serde_json::json!({"durable": true, "arguments": {"x-queue-type": "stream"}})),
            )
            .await;
        assert_eq!(status, 201, "{body}");
        assert_eq!(found(&v, &work()).await, [FindingCode::OriginIsStream]);
        let parts = ["\"dlq\" is a stream", "redrive export and redrive restore"];
        says(&v, &work(), FindingCode::OriginIsStream, &parts).await;
        v.raw("DELETE", &format!("/queues/{}/dlq", encode(&v.name)), None).await;
        let arguments = [("x-single-active-consumer", true.into()), ("x-delivery-limit", (-1).into())];
        v.queue("dlq", QueueType::Quorum, arguments).await;
        assert_eq!(found(&v, &work()).await, [FindingCode::OriginSingleActiveConsumer]);
        let parts = ["wait forever", "with a shovel"];
        says(&v, &work(), FindingCode::OriginSingleActiveConsumer, &parts).await;
    })
    .await;
}

/// T20 and T36.
#[rstest]
#[tokio::test]
async fn queues_that_drop_messages_and_foreign_consumers_are_reported(#[values(V43, V40)] version: Version) {
    in_vhost(version, "drops", async |v| {
        v.queue("dlq", QueueType::Classic, [("x-max-length", 5.into())]).await;
        v.policy("p", "^work$", ApplyTo::Queues, [("max-length", 5.into()), ("message-ttl", 900_000.into())])
            .await;
        v.queue("work", QueueType::Quorum, []).await;
        let _consumer = v
            .channel
            .basic_consume(
                "dlq".into(),
                "other".into(),
                BasicConsumeOptions::default(),
                FieldTable::default(),
            )
            .await
            .unwrap();
        assert_eq!(found(&v, &work()).await, [FindingCode::OriginDropsHead, FindingCode::OriginHasConsumers]);
        let outgoing = OutgoingMessages::for_queue("work", MessageSize::default());
        let with_exits = findings_for(&v, &work(), &outgoing).await;
        for check in [FindingCode::TargetDropsHead, FindingCode::TargetExpires] {
            assert!(with_exits.iter().any(|found| found.code == check), "{check} in {with_exits:?}");
        }
        let parts = ["\"dlq\" drops its oldest", "from making room", "stop them first"];
        says(&v, &work(), FindingCode::OriginDropsHead, &parts).await;
        let parts = ["the queue \"dlq\" has other consumers (1)", "stop them during the replay"];
        says(&v, &work(), FindingCode::OriginHasConsumers, &parts).await;
    })
    .await;
}

/// T3, T4 and T21: missing and unroutable targets, and alternate exchanges that would hide unroutable messages.
#[rstest]
#[tokio::test]
async fn missing_and_unroutable_targets_are_reported_and_never_created(#[values(V43, V40)] version: Version) {
    in_vhost(version, "nowhere", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        assert_eq!(found(&v, &ReplayTarget::Queue("typo".to_owned())).await, [FindingCode::TargetMissing]);
        let to = |name: &str| ReplayTarget::Exchange {
            name: name.to_owned(),
            routing_key: "orders.created".to_owned(),
        };
        assert_eq!(found(&v, &to("typo")).await, [FindingCode::TargetMissing]);
        v.exchange("bare", "topic", []).await;
        assert_eq!(found(&v, &to("bare")).await, [FindingCode::TargetUnroutable]);
        v.exchange("unrouted", "fanout", []).await;
        v.queue("lost", QueueType::Classic, []).await;
        v.bind("unrouted", "lost", "", []).await;
        v.exchange("hiding", "topic", [("alternate-exchange", "unrouted".into())]).await;
        let hidden = found(&v, &to("hiding")).await;
        assert!(hidden.contains(&FindingCode::TargetAlternateExchange), "{hidden:?}");
        v.policy("ae", "^bare$", ApplyTo::Exchanges, [("alternate-exchange", "unrouted".into())]).await;
        let hidden = found(&v, &to("bare")).await;
        assert!(hidden.contains(&FindingCode::TargetAlternateExchange), "{hidden:?}");
        let queues = v.management.snapshot(&v.name).await.unwrap().queues;
        assert_eq!(queues.keys().collect::<Vec<_>>(), ["dlq", "lost"], "nothing was created");
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn routes_are_followed_through_exchanges_and_counted(#[values(V43, V40)] version: Version) {
    in_vhost(version, "routes", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        for queue in ["work", "copy", "other"] {
            v.queue(queue, QueueType::Quorum, []).await;
        }
        v.exchange("shop", "topic", []).await;
        v.exchange("inner", "direct", []).await;
        v.bind("shop", "work", "orders.*", []).await;
        v.bind("shop", "other", "carts.#", []).await;
        let target =
            ReplayTarget::Exchange { name: "shop".to_owned(), routing_key: "orders.created".to_owned() };
        assert_eq!(found(&v, &target).await, []);
        assert_eq!(observe(&v, "dlq", &target).await.target.routes(), ["work"]);
        v.bind_exchange("shop", "inner", "#", []).await;
        v.bind_exchange("inner", "shop", "orders.created", []).await;
        v.bind("inner", "copy", "orders.created", []).await;
        assert_eq!(observe(&v, "dlq", &target).await.target.routes(), ["copy", "work"]);
        assert_eq!(found(&v, &target).await, [FindingCode::TargetFanout]);
        v.bind("inner", "dlq", "orders.created", []).await;
        assert_eq!(found(&v, &target).await, [FindingCode::TargetIsOrigin, FindingCode::TargetFanout]);
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn missing_origin_queue_is_reported(#[values(V43, V40)] version: Version) {
    in_vhost(version, "gone", async |v| {
        v.queue("work", QueueType::Quorum, []).await;
        assert_eq!(found(&v, &work()).await, [FindingCode::OriginMissing]);
        let parts = ["there is no queue \"dlq\"", "wait until the pipeline is Ready, or correct spec.from"];
        says(&v, &work(), FindingCode::OriginMissing, &parts).await;
    })
    .await;
}
