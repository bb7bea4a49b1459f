//! How a replay reads messages that an AMQP 1.0 client has published.

use std::process::{Command, Stdio};

use redrive_brokers::interface::{BrokerError, ScanError};
use redrive_brokers::rabbitmq::moving::move_all;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_topology::change_list::Move;
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::reading::examine;
use crate::internal_tests::rabbitmq::readable_queue::readable;
use crate::internal_tests::rabbitmq::replay::lab::Start;
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::*;

/// The command of an AMQP 1.0 client that publishes one message.
fn publisher(v: &Vhost, queue: &str, more: &[&str]) -> Command {
    client(v, "amqp10_publish.py", queue, more)
}

fn client(v: &Vhost, script: &str, queue: &str, more: &[&str]) -> Command {
    let dev = std::env::var("REDRIVE_DEV").expect("REDRIVE_DEV: eval \"$(hack/dev env)\"");
    let python = String::from_utf8(Command::new(dev).arg("python").output().unwrap().stdout).unwrap();
    let endpoint = v.version.endpoint();
    let mut client = Command::new(python.trim());
    client
        .arg(format!("{}/hack/python/{script}", env!("CARGO_MANIFEST_DIR")))
        .args([&endpoint.amqp.to_string(), &endpoint.credentials.username, &endpoint.credentials.password])
        .args([&v.name, queue])
        .args(more);
    client
}

fn publish(v: &Vhost, queue: &str, more: &[&str]) {
    let output = publisher(v, queue, more).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// docs/reference/replays.md lists the fields that are lost.
#[rstest]
#[tokio::test]
async fn amqp_1_0_message_is_read_without_its_subject_and_with_a_string_id(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "amqp10", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        publish(&v, "dlq", &[]);
        v.wait_ready("dlq", 1).await;
        let mut read = Vec::new();
        examine(&v, "dlq", 10, |message| read.push(message)).await.unwrap();
        let text = format!("{read:?}");
        for kept in ["\"42\"", "customer-7", "tenant"] {
            assert!(text.contains(kept), "{kept} in {text}");
        }
        assert!(!text.contains("created"), "{text}");
    })
    .await;
}

/// A plan uses this to warn before any field is lost.
#[rstest]
#[tokio::test]
async fn amqp_1_0_client_is_detected_while_it_is_connected(#[values(V43, V40)] version: Version) {
    in_vhost(version, "amqp10-client", async |v| {
        v.queue("dlq", QueueType::Quorum, []).await;
        assert!(!v.management.has_amqp10_clients(&v.name).await.unwrap());
        let mut client = publisher(&v, "dlq", &["stay"]).stdin(Stdio::piped()).spawn().unwrap();
        eventually("the client is listed", async || v.management.has_amqp10_clients(&v.name).await.unwrap())
            .await;
        drop(client.stdin.take());
        assert!(client.wait().unwrap().success());
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn unconvertible_message_fails_a_read_with_an_explanation(#[values(V43, V40)] version: Version) {
    in_vhost(version, "uuid", async |v| {
        readable(&v, "dlq", QueueType::Quorum).await;
        for _ in 0..13 {
            v.publish("", "dlq").await;
        }
        publish(&v, "dlq", &["uuid"]);
        v.publish("", "dlq").await;
        v.wait_ready("dlq", 15).await;
        let mut read = 0;
        let error = examine(&v, "dlq", 100, |_| read += 1).await.unwrap_err();
        assert!(
            (10..=13).contains(&read)
                && error.to_string().contains(&format!("after its first {read} messages")),
            "{error}"
        );
        assert!(matches!(error, ScanError::Broker(BrokerError::Unreadable { .. })), "{error:?}");
        assert!(error.to_string().contains("docs/reference/replays.md"), "{error}");
        v.wait_ready("dlq", 15).await;
        assert!(client(&v, "amqp10_repair.py", "dlq", &[]).status().unwrap().success());
        v.wait_ready("dlq", 15).await;
        read = 0;
        examine(&v, "dlq", 100, |_| read += 1).await.unwrap();
        assert_eq!(read, 15);
    })
    .await;
}

/// An unconvertible message can arrive after the plan was made.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn unconvertible_message_fails_a_replay(#[values(V43, V40)] version: Version) {
    in_vhost(version, "uuid-run", async |v| {
        queues(&v, QueueType::Quorum).await;
        publish(&v, DLQ, &["uuid"]);
        v.wait_ready(DLQ, 1).await;
        let (outcome, counts) = Start::all(10).go(&v).finishes().await;
        assert!(
            matches!(&outcome, ReplayOutcome::Failed(why) if why.contains("one of its messages is unreadable")),
            "{outcome:?}"
        );
        assert_eq!(counts.replayed, 0);
        v.wait_ready(DLQ, 1).await;
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn unconvertible_message_fails_a_move_with_an_explanation(#[values(V43, V40)] version: Version) {
    in_vhost(version, "uuid-move", async |v| {
        for queue in ["old", "new"] {
            readable(&v, queue, QueueType::Quorum).await;
        }
        publish(&v, "old", &["uuid"]);
        let moved = Move { from: "old".into(), to: "new".into() };
        let error =
            move_all(&version.endpoint(), &guard(), &v.name, &moved, &Default::default()).await.unwrap_err();
        assert!(error.is_permanent() && error.to_string().contains("docs/reference/replays.md"), "{error}");
        v.wait_ready("old", 1).await;
    })
    .await;
}
