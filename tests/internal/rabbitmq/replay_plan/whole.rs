//! Complete replay plans for real dead letters.

use std::time::Duration;

use jiff::Timestamp;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldArray, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation};
use redrive_dead_letter::cause::sketch::ValueCount;
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::plan::preflight::RequestedRun;
use redrive_replay::plan::{PlanInput, PlannedReplay};
use redrive_replay::selection::classifier::ReplayClassifier;
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::{KeptReason, ReplayTarget, RunFence, RunPace};
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::facts::{guard_settings, observe};
use super::reading::examine;
use crate::internal_tests::rabbitmq::readable_queue::readable;
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::*;
use crate::internal_tests::replay_golden::plan_of;

fn from_shop() -> ReplayTarget {
    ReplayTarget::Origin { exchanges: vec!["shop".into()] }
}

fn classifier(criteria: Criteria, target: &ReplayTarget, keep_expiration: bool) -> ReplayClassifier {
    let rewriting = Rewriting {
        work_queue: "orders".to_owned(),
        request: "shop/run".into(),
        run: "uid".into(),
        on_failure: FailureHandling::DeadLetter,
        keep_expiration,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let wire = Wire { frame_max: 131_072, max_body: None };
    ReplayClassifier::new(
        CompiledSelection::new(criteria, false).unwrap(),
        target.clone(),
        rewriting,
        wire,
        Box::new(Timestamp::now),
    )
}

async fn plan(v: &Vhost, criteria: Criteria) -> PlannedReplay {
    plan_to(v, criteria, &from_shop(), false).await
}

async fn plan_to(
    v: &Vhost,
    criteria: Criteria,
    target: &ReplayTarget,
    keep_expiration: bool,
) -> PlannedReplay {
    let fence = RunFence::at(u64::from(v.ready("dlq").await), Timestamp::now() + Duration::from_secs(1));
    let mut counter =
        SelectionCounter::new(classifier(criteria, target, keep_expiration), fence, &["x-tenant-id".into()]);
    examine(v, "dlq", 1_000, |message| counter.add(message)).await.unwrap();
    let facts = observe(v, "dlq", target).await;
    let pace = RunPace { per_second: 10, batch: 5, pause: Duration::from_secs(1), ramp: None, window: 500 };
    let asked = RequestedRun {
        allow_fanout: false,
        scan_limit: 1_000_000,
        keep_expiration,
        deadline: Duration::from_secs(60),
    };
    let guard = guard_settings();
    let request = PlanInput { spec: "{}", pace: &pace, guard: &guard, asked, limit: None };
    plan_of(&request, &facts, &[], Some(counter.counts()))
}

fn tenant(name: &str) -> lapin::types::FieldTable {
    let mut headers = lapin::types::FieldTable::default();
    headers.insert("x-tenant-id".into(), lapin::types::AMQPValue::LongString(name.into()));
    headers
}

#[rstest]
#[tokio::test]
async fn real_dead_letters_are_counted_by_reason_origin_and_allowed_header(
    #[values(V43, V40)] version: Version,
    #[values(QueueType::Quorum, QueueType::Classic)] kind: QueueType,
) {
    in_vhost(version, "plan", async |v| {
        readable(&v, "dlq", kind).await;
        v.exchange("shop", "topic", []).await;
        v.exchange("dlx", "fanout", []).await;
        v.bind("dlx", "dlq", "", []).await;
        v.safe_queue("work", "dlx", []).await;
        v.bind("shop", "work", "orders.*", []).await;
        for (key, name) in [("orders.created", "a"), ("orders.created", "b"), ("orders.paid", "a")] {
            v.publish_with("shop", key, tenant(name)).await;
            v.reject("work").await;
        }
        v.publish_with("", "dlq", tenant("c")).await;
        v.wait_ready("dlq", 4).await;

        let plan = plan(&v, Criteria::default()).await;
        let summary = plan.summary.as_ref().unwrap();
        let bucket = |value: &str, count| ValueCount { value: value.to_owned(), count };
        assert_eq!((plan.in_queue, summary.examined, summary.matching), (4, 4, 4));
        assert_eq!(summary.histogram.reasons.values, [bucket("rejected", 3)]);
        let origins =
            [bucket("shop: orders.created", 2), bucket("shop: orders.paid", 1), bucket("unknown origin", 1)];
        assert_eq!(summary.histogram.origins.values, origins);
        let tenants = [bucket("a", 2), bucket("b", 1), bucket("c", 1)];
        assert_eq!(summary.histogram.headers[0].1.values, tenants);
        // Three messages return to their origin, at 10 per second.
        assert_eq!(plan.expected, Some(Duration::from_millis(300)));
        let checks: Vec<FindingCode> = plan.findings.iter().map(|finding| finding.code).collect();
        assert_eq!(checks, [FindingCode::UnknownOrigin, FindingCode::NoErrorTypes]);
        assert!(!plan.is_refused());
        v.wait_ready("dlq", 4).await;
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn a_second_plan_of_the_same_queue_has_the_same_hash(#[values(V43, V40)] version: Version) {
    in_vhost(version, "hash", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        v.exchange("shop", "topic", []).await;
        v.publish_with("", "dlq", tenant("c")).await;
        let first = plan(&v, Criteria::default()).await;
        v.publish_with("", "dlq", tenant("d")).await;
        let second = plan(&v, Criteria::default()).await;
        assert_ne!(first.summary, second.summary);
        assert_eq!(first.hash, second.hash);
    })
    .await;
}

fn checks(plan: &PlannedReplay) -> Vec<FindingCode> {
    plan.findings.iter().map(|finding| finding.code).collect()
}

async fn put(channel: &Channel, properties: BasicProperties, body: &[u8]) {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let confirm = channel.basic_publish("".into(), "dlq".into(), options, body, properties).await.unwrap();
    assert!(matches!(confirm.await.unwrap(), Confirmation::Ack(None)), "it was routed");
}

/// T6: the plan warns if messages keep their per-message TTL.
#[rstest]
#[tokio::test]
async fn plan_warns_if_messages_keep_their_ttl(#[values(V43, V40)] version: Version) {
    in_vhost(version, "kept", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        v.queue("work", QueueType::Quorum, []).await;
        for expiration in ["600000", "900000"] {
            put(&v.channel, BasicProperties::default().with_expiration(expiration.into()), b"body").await;
        }
        put(&v.channel, BasicProperties::default(), b"body").await;
        v.wait_ready("dlq", 3).await;
        let work = ReplayTarget::Queue("work".into());
        let kept = plan_to(&v, Criteria::default(), &work, true).await;
        assert_eq!(checks(&kept), [FindingCode::ExpirationKept, FindingCode::NoErrorTypes]);
        let warning = &kept.findings[0];
        assert_eq!(warning.severity, Severity::Warning);
        for part in ["keep their own time to live", "(2 in all)", "use expiration Drop"] {
            assert!(warning.message.contains(part), "{part:?} in {:?}", warning.message);
        }
        let dropped = plan_to(&v, Criteria::default(), &work, false).await;
        assert_eq!(checks(&dropped), [FindingCode::NoErrorTypes]);
        v.wait_ready("dlq", 3).await;
    })
    .await;
}

/// T32: the broker rewrites a direct reply-to address to name a channel, which has closed since.
#[rstest]
#[tokio::test]
async fn plan_notes_a_stale_direct_reply_to_address(#[values(V43, V40)] version: Version) {
    in_vhost(version, "stale", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        v.queue("work", QueueType::Quorum, []).await;
        let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
        let answers = "amq.rabbitmq.reply-to";
        let channel = v.connection.create_channel().await.unwrap();
        channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
        let consumer = channel.basic_consume(answers.into(), "".into(), options, FieldTable::default()).await;
        put(&channel, BasicProperties::default().with_reply_to(answers.into()), b"body").await;
        channel.close(200, "OK".into()).await.unwrap();
        drop(consumer);
        put(&v.channel, BasicProperties::default().with_reply_to("a queue".into()), b"body").await;
        v.wait_ready("dlq", 2).await;
        let plan = plan_to(&v, Criteria::default(), &ReplayTarget::Queue("work".into()), false).await;
        let note = plan.findings.iter().find(|finding| finding.code == FindingCode::StaleReplyTo).unwrap();
        assert_eq!(note.severity, Severity::Info);
        assert!(note.message.contains("the reply reaches no client"), "{}", note.message);
        assert_eq!(plan.summary.unwrap().stale_replies, 1);
        assert!(plan.findings.iter().all(|finding| finding.severity == Severity::Info));
    })
    .await;
}

/// T38: `x-death` as a string, a list of strings or void, and the origin headers of client libraries.
#[rstest]
#[tokio::test]
async fn plan_groups_origins_by_library_headers_and_counts_the_rest_as_unknown(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "witnesses", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        v.exchange("shop", "topic", []).await;
        let text = |value: &str| AMQPValue::LongString(value.into());
        let with = |pairs: &[(&str, AMQPValue)]| {
            let mut headers = FieldTable::default();
            for (name, value) in pairs {
                headers.insert((*name).into(), value.clone());
            }
            BasicProperties::default().with_headers(headers)
        };
        let list = AMQPValue::FieldArray(FieldArray::from(vec![text("orders")]));
        let spring = [("x-original-exchange", text("shop")), ("x-original-routingKey", text("spring"))];
        let kit = [
            ("x-rabbitkit-original-exchange", text("shop")),
            ("x-rabbitkit-original-routing-key", text("kit")),
        ];
        let masstransit = [("MT-Fault-InputAddress", text("rabbitmq://broker/vhost/shop?bind=true"))];
        let envelope = BasicProperties::default().with_type("EasyNetQ.SystemMessages.Error, EasyNetQ".into());
        let messages: [(BasicProperties, &[u8]); 9] = [
            (with(&spring), b""),
            (with(&kit), b""),
            (with(&masstransit), b""),
            (envelope.clone(), br#"{"RoutingKey":"easynetq","Exchange":"shop"}"#),
            (envelope, b"{"),
            (with(&[("x-death", text("orders died"))]), b""),
            (with(&[("x-death", list)]), b""),
            (with(&[("x-death", AMQPValue::Void)]), b""),
            (BasicProperties::default(), b""),
        ];
        for (properties, body) in messages {
            put(&v.channel, properties, body).await;
        }
        v.wait_ready("dlq", 9).await;
        let plan = plan(&v, Criteria::default()).await;
        let summary = plan.summary.as_ref().unwrap();
        let bucket = |value: &str, count| ValueCount { value: value.to_owned(), count };
        let expected = [
            bucket("unknown origin", 5),
            bucket("shop: ", 1),
            bucket("shop: easynetq", 1),
            bucket("shop: kit", 1),
            bucket("shop: spring", 1),
        ];
        assert_eq!(summary.histogram.origins.values, expected);
        // The EasyNetQ envelope is left too, because it isn't the original message.
        assert_eq!(summary.left, [(KeptReason::UnknownOrigin, 6)].into());
        v.wait_ready("dlq", 9).await;
    })
    .await;
}
