//! The commands read only queues that keep their messages.

mod remedies;
mod twins;

use std::process::{Command, Stdio};

use futures::StreamExt;
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use redrive_topology::model::{ApplyTo, QueueType};
use rstest::rstest;
use serde_json::json;

use crate::command::{Ended, feed, redrive};
use crate::support::Version::{self, V40, V43};
use crate::support::*;

fn command_as(user: &str, version: Version, vhost: &str, name: &str, queue: &str) -> Command {
    let endpoint = version.endpoint();
    let broker = endpoint.base_url().replace("://", &format!("://{user}@"));
    let amqp = format!("amqp://{}", endpoint.amqp_address());
    let mut command =
        redrive(&[name, "--broker", &broker, "--amqp", &amqp, "--vhost", vhost, "--queue", queue]);
    command.env("REDRIVE_BROKER_PASSWORD", &endpoint.credentials.password).stdin(Stdio::null());
    command
}

fn command(version: Version, vhost: &str, name: &str, queue: &str) -> Command {
    command_as(&version.endpoint().credentials.username, version, vhost, name, queue)
}

fn inspect(v: &Vhost, queue: &str, flags: &[&str]) -> Ended {
    command(v.version, &v.name, "inspect", queue).args(flags).output().unwrap().into()
}

async fn default_dlq(v: &Vhost) {
    v.queue("dlq", QueueType::Quorum, []).await;
    v.publish("", "dlq").await;
    eventually("the queue reports its limit", async || v.raw_queue("dlq", "").await["delivery_limit"] == 20)
        .await;
}

/// Requeues the only message of a queue `times` times.
async fn redeliver(v: &Vhost, queue: &str, times: usize) {
    let channel = v.connection.create_channel().await.unwrap();
    let consume =
        channel.basic_consume(queue.into(), "".into(), BasicConsumeOptions::default(), FieldTable::default());
    let mut consumer = consume.await.unwrap();
    for _ in 0..times {
        requeue_by_reject(consumer.next().await.unwrap().unwrap()).await;
    }
    channel.close(200, "OK".into()).await.unwrap();
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn prompt_lifts_the_default_limit_only_after_yes_and_keeps_the_policy(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "lift", async |v| {
        v.policy("team", ".*", ApplyTo::Queues, [("message-ttl", 3_600_000.into())]).await;
        default_dlq(&v).await;
        let inner = command(version, &v.name, "inspect", "dlq");
        for (answer, expected) in [("n\n", "--lift-delivery-limit"), ("y\n", "1 message, 1 read")] {
            let out = answer_on_terminal(&inner, version, answer);
            assert!(out.contains("[y/N]") && out.contains(expected), "{out}");
        }
        let definition = &v.raw_queue("dlq", "").await["effective_policy_definition"];
        assert_eq!(*definition, json!({"delivery-limit": -1, "message-ttl": 3_600_000}));
    })
    .await;
}

pub(crate) fn answer_on_terminal(inner: &Command, version: Version, answer: &str) -> String {
    let mut terminal = Command::new("python3");
    terminal
        .args(["-c", "import pty, sys; pty.spawn(sys.argv[1:])"])
        .arg(inner.get_program())
        .args(inner.get_args());
    terminal.env("REDRIVE_BROKER_PASSWORD", &version.endpoint().credentials.password);
    Ended::from(feed(&mut terminal, answer)).out
}

#[rstest]
#[case("monitoring", false)]
#[case("policymaker", true)]
#[tokio::test(flavor = "multi_thread")]
async fn prompt_asks_only_a_user_who_may_lift_the_limit(#[case] tag: &str, #[case] is_asked: bool) {
    in_vhost(V43, &format!("ask-{tag}"), async |v| {
        let user = &v.name;
        let account = json!({"password": V43.endpoint().credentials.password, "tags": tag});
        v.raw("PUT", &format!("/users/{user}"), Some(account)).await;
        let all = json!({"configure": ".*", "write": ".*", "read": ".*"});
        v.raw("PUT", &format!("/permissions/{}/{user}", v.name), Some(all)).await;
        default_dlq(&v).await;
        let out = answer_on_terminal(&command_as(user, V43, &v.name, "inspect", "dlq"), V43, "y\n");
        v.raw("DELETE", &format!("/users/{user}"), None).await;
        assert_eq!(out.contains("[y/N]"), is_asked, "{out}");
        assert!(out.contains(if is_asked { "1 message, 1 read" } else { "An administrator can" }), "{out}");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn flag_of_a_policymaker_lifts_the_limit_unless_it_would_displace_a_policy() {
    in_vhost(V43, "policymaker", async |v| {
        let (user, password) = (&v.name, V43.endpoint().credentials.password.clone());
        v.raw("PUT", &format!("/users/{user}"), Some(json!({"password": password, "tags": "policymaker"})))
            .await;
        let all = json!({"configure": ".*", "write": ".*", "read": ".*"});
        v.raw("PUT", &format!("/permissions/{}/{user}", v.name), Some(all)).await;
        v.policy("team", "^other$", ApplyTo::Queues, [("message-ttl", 3_600_000.into())]).await;
        v.queue("other", QueueType::Quorum, []).await;
        default_dlq(&v).await;
        let [lifted, refused] = ["dlq", "other"].map(|queue| {
            Ended::from(
                command_as(user, V43, &v.name, "export", queue)
                    .arg("--lift-delivery-limit")
                    .output()
                    .unwrap(),
            )
        });
        v.raw("DELETE", &format!("/users/{user}"), None).await;
        assert_eq!((lifted.code, lifted.out.lines().count()), (0, 1), "{}", lifted.err);
        assert!(refused.code == 1 && refused.err.contains("An administrator can"), "{}", refused.err);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn high_limit_is_refused_once_a_message_has_nearly_used_it_up() {
    in_vhost(V43, "used-up", async |v| {
        v.queue("dlq", QueueType::Quorum, [("x-delivery-limit", 1_000.into())]).await;
        v.publish("", "dlq").await;
        redeliver(&v, "dlq", 910).await;
        v.wait_ready("dlq", 1).await;
        let error = inspect(&v, "dlq", &["--allow-unknown-settings"]).err;
        assert!(error.contains("at most 100 left"), "{error}");
        v.wait_ready("dlq", 1).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn high_limit_that_the_work_queue_shares_is_refused_and_reported_by_import() {
    in_vhost(V43, "carried", async |v| {
        v.policy("all", ".*", ApplyTo::Queues, [("delivery-limit", 1_000.into())]).await;
        v.queue("dlq", QueueType::Quorum, []).await;
        let to_dlq = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "dlq".into())];
        v.queue("work", QueueType::Quorum, to_dlq).await;
        v.publish("", "work").await;
        redeliver(&v, "work", 1_001).await;
        v.wait_ready("dlq", 1).await;
        let import = command(V43, &v.name, "import", "work").args(["--external", "-n", "shop"]).output();
        let import = Ended::from(import.unwrap());
        for text in [inspect(&v, "dlq", &[]).err, import.out.replace("\n#", ""), import.err] {
            assert!(text.contains("including the deliveries in the queue \"work\""), "{text}");
        }
        assert_eq!(v.ready("dlq").await, 1);
    })
    .await;
}
