//! Two identical queues, of which the commands read one. Afterwards both must have the same messages.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Read;
use std::process::Stdio;

use futures::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions};
use lapin::types::FieldTable;
use redrive_testkit::full::size;
use rstest::rstest;
use serde_json::{Value, json};

use super::{command, inspect};
use crate::support::Version::{self, *};
use crate::support::*;

/// More than the two batches that a scan has in memory, and more output than a pipe takes.
const MESSAGES: u32 = 520;
const BODY_BYTES: usize = 400;
/// Quorum queues of 4.3 count the properties too.
const MESSAGE_BYTES: usize = BODY_BYTES + 4;

/// Declares `NAME.read` and `NAME.twin`. `settings` is a declaration with the further keys `policies` and
/// `operator-policies`. False if the broker refuses them.
async fn declare(v: &Vhost, name: &str, settings: &Value) -> bool {
    let mut writes = Vec::new();
    for kind in ["policies", "operator-policies"].into_iter().filter(|kind| settings[kind].is_object()) {
        let policy =
            json!({"pattern": format!("^{name}\\."), "apply-to": "queues", "definition": settings[kind]});
        writes.push((kind, name.to_owned(), policy));
    }
    let queue = json!({"durable": settings["durable"] != false, "auto_delete": settings["auto_delete"] == true, "arguments": settings["arguments"]});
    writes.extend(["read", "twin"].map(|end| ("queues", format!("{name}.{end}"), queue.clone())));
    for (kind, name, body) in writes {
        if v.raw("PUT", &format!("/{kind}/{}/{name}", v.name), Some(body)).await.0 != 201 {
            return false;
        }
    }
    true
}

/// False if the queue refuses a message. Near its limit, that depends on the timing of a quorum queue.
async fn fill(v: &Vhost, queue: &str) -> bool {
    let mut confirms = Vec::new();
    for number in 0..MESSAGES {
        let properties = BasicProperties::default().with_priority(u8::try_from(number % 7).unwrap());
        let body = format!("{number:0BODY_BYTES$}");
        let publish = v.channel.basic_publish(
            "".into(),
            queue.into(),
            BasicPublishOptions::default(),
            body.as_bytes(),
            properties,
        );
        confirms.push(publish.await.unwrap());
    }
    for confirm in confirms {
        if !confirm.await.unwrap().is_ack() {
            return false;
        }
    }
    v.wait_ready(queue, MESSAGES).await;
    true
}

/// The sorted bodies: a killed reader can change their order.
async fn drain(v: &Vhost, queue: &str) -> Vec<Vec<u8>> {
    v.wait_ready(queue, MESSAGES).await;
    let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
    let consumer =
        v.channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await.unwrap();
    let mut bodies: Vec<_> = consumer.take(MESSAGES as usize).map(|one| one.unwrap().data).collect().await;
    bodies.sort();
    bodies
}

/// Kills an export that holds messages while it is blocked on its output pipe.
async fn kill_a_reader(v: &Vhost, queue: &str) {
    let mut export = command(v.version, &v.name, "export", queue)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    export.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    assert!(v.ready(queue).await < MESSAGES);
    export.kill().unwrap();
    export.wait().unwrap();
    v.wait_ready(queue, MESSAGES).await;
}

/// Reads one of the two queues repeatedly, and compares them. Returns the refusal, if any.
async fn read_and_compare(v: &Vhost, name: &str) -> Option<String> {
    let [read, twin] = ["read", "twin"].map(|end| format!("{name}.{end}"));
    if futures::join!(fill(v, &read), fill(v, &twin)) != (true, true) {
        return Some("the broker has refused a message".to_owned());
    }
    let first = inspect(v, &read, &[]);
    if first.code == 0 {
        kill_a_reader(v, &read).await;
        // The long series exceeds the default delivery limit.
        for _ in 0..size("reads of each queue with random settings", 2, 21) {
            let again = inspect(v, &read, &[]);
            assert!(
                again.code == 0 && again.out.contains(&format!("{MESSAGES} of them read")),
                "{}{}",
                again.out,
                again.err
            );
        }
    } else {
        assert!(first.err.contains(&format!("the queue {read:?} ")), "{}", first.err);
    }
    assert!(drain(v, &read).await == drain(v, &twin).await);
    (first.code != 0).then_some(first.err)
}

/// The settings of a queue type, each with sample values. The test's messages reach the lower length limits exactly.
fn keys(is_quorum: bool) -> Value {
    let mut keys = match is_quorum {
        true => json!({
            "delivery-limit": [-1, -1, -1, 0, 2, 1_000, 100_000], "dead-letter-strategy": ["at-least-once"],
            "max-in-memory-length": [1], "max-in-memory-bytes": [1], "target-group-size": [1],
            "quorum-initial-group-size": [1], "consumer-disconnected-timeout": [1_000],
            "delayed-retry-type": ["all", "failed", "returned", "disabled"],
        }),
        false => json!({
            "max-priority": [5], "queue-mode": ["lazy"], "queue-version": [1, 2], "ha-mode": ["all"],
            "queue-master-locator": ["client-local"],
        }),
    };
    let common = json!({
        "max-length": [MESSAGES, MESSAGES + 100], "max-length-bytes": [MESSAGES as usize * MESSAGE_BYTES, 1_000_000],
        "overflow": ["drop-head", "reject-publish", "reject-publish-dlx"], "message-ttl": [3_600_000],
        "expires": [3_600_000], "dead-letter-exchange": ["amq.fanout"], "dead-letter-routing-key": ["dead"],
        "consumer-timeout": [600_000], "single-active-consumer": [true, false], "queue-leader-locator": ["client-local"],
    });
    json_patch::merge(&mut keys, &common);
    keys
}

fn draw_settings(seed: u64, round: u32) -> Value {
    let mut state = DefaultHasher::new();
    (seed, round).hash(&mut state);
    let mut below = |bound: usize| {
        state.write_u8(0);
        usize::try_from(state.finish() % bound as u64).unwrap()
    };
    let is_quorum = below(3) > 0;
    let mut settings = json!({
        "arguments": {"x-queue-type": if is_quorum { "quorum" } else { "classic" }},
        "auto_delete": !is_quorum && below(6) == 0, "durable": is_quorum || below(6) > 0,
    });
    for (key, values) in keys(is_quorum).as_object().unwrap() {
        let values = values.as_array().unwrap();
        let policy = if below(4) == 0 { "operator-policies" } else { "policies" };
        for (place, prefix) in [("arguments", "x-"), (policy, "")] {
            if below(if key == "delivery-limit" { 2 } else { 7 }) == 0 {
                settings[place][format!("{prefix}{key}")] = values[below(values.len())].clone();
                if key == "delayed-retry-type" {
                    settings[place][format!("{prefix}delayed-retry-min")] = json!(3_600_000);
                }
            }
        }
    }
    settings
}

#[rstest]
#[case::on_4_3(V43)]
#[case::on_4_2(V42)]
#[case::on_4_1(V41)]
#[case::on_4_0(V40)]
#[case::on_3_13(V313)]
#[case::on_3_12(V312)]
#[case::on_3_10(V310)]
#[case::on_3_9(V39)]
#[case::on_3_8(V38)]
#[tokio::test(flavor = "multi_thread")]
async fn queue_with_random_settings_is_refused_or_keeps_its_messages(#[case] version: Version) {
    let seed = std::env::var("REDRIVE_TEST_SEED").map_or(1, |seed| seed.parse().unwrap());
    in_vhost(version, "twins", async |v| {
        let mut to_read = size("queues with random settings", 4, 15);
        for round in 0..1_000 {
            let (name, settings) = (format!("q{round}"), draw_settings(seed, round));
            if declare(&v, &name, &settings).await {
                println!("REDRIVE_TEST_SEED={seed}, {name}: {settings}");
                to_read -= usize::from(read_and_compare(&v, &name).await.is_none());
            }
            if to_read == 0 {
                return;
            }
        }
        panic!("nearly all queues were refused");
    })
    .await;
}

#[rstest]
#[case::auto_delete(V43, json!({"arguments": {}, "auto_delete": true}), Some("auto-delete"))]
#[case::single_active(V43, json!({"arguments": {"x-single-active-consumer": true}}), Some("single active"))]
#[case::full(V43, json!({"arguments": {"x-max-length": MESSAGES}}), None)]
#[case::far_from_full(V43, json!({"arguments": {"x-max-length": 100_000, "x-max-length-bytes": 1 << 30}}), None)]
#[case::default_limit(V43, json!({"arguments": {"x-queue-type": "quorum"}}), Some("default of 20"))]
#[case::far_limit(V43, json!({"arguments": {"x-queue-type": "quorum"}, "policies": {"delivery-limit": 100_000}}), None)]
#[case::no_limit_on_3_13(V313, json!({"arguments": {"x-queue-type": "quorum"}}), None)]
#[case::negative_limit_on_3_13(V313, json!({"arguments": {"x-queue-type": "quorum", "x-delivery-limit": -1}}), Some("means 0"))]
#[case::unsupported_policy_on_3_8(V38, json!({"arguments": {"x-queue-type": "quorum"}, "policies": {"delivery-limit": 0, "message-ttl": 3_600_000}}), Some("remove delivery-limit"))]
#[case::unsupported_policy_on_3_9(V39, json!({"arguments": {"x-queue-type": "quorum"}, "policies": {"max-length": MESSAGES, "ha-mode": "all"}}), None)]
#[case::unsupported_policy_on_3_10(V310, json!({"arguments": {"x-queue-type": "quorum"}, "policies": {"delivery-limit": 0, "ha-mode": "all"}}), None)]
#[case::operator_limit(V43, json!({"arguments": {"x-queue-type": "quorum", "x-delivery-limit": -1}, "operator-policies": {"delivery-limit": 1}}), Some("after 1 deliveries"))]
#[case::delayed_retry(V43, json!({"arguments": {"x-queue-type": "quorum", "x-delivery-limit": -1}, "policies": {"delayed-retry-type": "all", "delayed-retry-min": 3_600_000}}), Some("delayed retry"))]
#[case::delayed_returns(V43, json!({"arguments": {"x-queue-type": "quorum", "x-delivery-limit": -1}, "policies": {"delayed-retry-type": "returned", "delayed-retry-min": 3_600_000}}), None)]
#[tokio::test(flavor = "multi_thread")]
async fn known_setting_is_refused_only_if_it_is_dangerous(
    #[case] version: Version,
    #[case] settings: Value,
    #[case] expected: Option<&str>,
) {
    in_vhost(version, "danger", async |v| {
        assert!(declare(&v, "q", &settings).await);
        match (read_and_compare(&v, "q").await, expected) {
            (Some(refusal), Some(part)) => assert!(refusal.contains(part), "{refusal}"),
            (refusal, _) => assert_eq!(refusal.as_deref(), expected),
        }
    })
    .await;
}

#[rstest]
#[case::classic(json!({"arguments": {"x-max-length": MESSAGES, "x-overflow": "drop-head"}}))]
#[case::classic_bytes(json!({"arguments": {}, "policies": {"max-length-bytes": MESSAGES as usize * BODY_BYTES}}))]
#[case::quorum(json!({"arguments": {"x-queue-type": "quorum", "x-delivery-limit": -1}, "policies": {"max-length": MESSAGES}}))]
#[tokio::test(flavor = "multi_thread")]
async fn full_queue_loses_no_more_to_arrivals_during_a_read(
    #[case] settings: Value,
    #[values(V43, V40)] version: Version,
    #[values(false, true)] is_killed: bool,
) {
    in_vhost(version, "arrivals", async |v| {
        assert!(declare(&v, "q", &settings).await);
        publish_to_both(&v, 0..MESSAGES).await;
        let mut export = command(version, &v.name, "export", "q.read")
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        export.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        eventually("the export holds all messages", async || v.ready("q.read").await == 0).await;
        publish_to_both(&v, MESSAGES..MESSAGES + 30).await;
        if is_killed {
            export.kill().unwrap();
        }
        let report = String::from_utf8(export.wait_with_output().unwrap().stderr).unwrap();
        assert!(is_killed || (report.contains("(30 in all)") && !report.contains("all stay")), "{report}");

        // Both queues must be full. A quorum queue requeues the channels of a killed reader in any order.
        let has_same_messages = drain(&v, "q.read").await == drain(&v, "q.twin").await;
        assert!(has_same_messages || (is_killed && settings["arguments"]["x-queue-type"] == "quorum"));
    })
    .await;
}

async fn publish_to_both(v: &Vhost, numbers: std::ops::Range<u32>) {
    let mut confirms = Vec::new();
    for body in numbers.map(|number| format!("{number:0BODY_BYTES$}")) {
        for queue in ["q.read", "q.twin"] {
            let options = BasicPublishOptions::default();
            let publish = v.channel.basic_publish(
                "".into(),
                queue.into(),
                options,
                body.as_bytes(),
                BasicProperties::default(),
            );
            confirms.push(publish.await.unwrap());
        }
    }
    for confirm in confirms {
        assert!(confirm.await.unwrap().is_ack());
    }
}
