//! `redrive status` and `redrive inspect`, given only a broker's URL.

use std::process::Command;

use redrive_topology::model::QueueType::{self, Classic, Quorum};
use rstest::rstest;
use serde_json::{Value, json};

use crate::command::{Ended, feed, redrive};
use crate::support::Version::{self, V40, V43};
use crate::support::{Vhost, encode, eventually, in_vhost};

/// Runs a command on a terminal, and types the first argument once the command has turned off the echo.
const TYPE_PASSWORD: &str = "
import os, pty, sys, termios, time
def read(terminal):
    text = os.read(terminal, 4096)
    if b'Password for' in text:
        while termios.tcgetattr(terminal)[3] & termios.ECHO:
            time.sleep(0.01)
        os.write(terminal, sys.argv[1].encode() + b'\\n')
    return text
pty.spawn(sys.argv[2:], read)";

/// The address of a page of the management UI.
fn page(v: &Vhost, fragment: &str) -> String {
    let endpoint = v.version.endpoint();
    format!("http://{}@{}/#/{fragment}", endpoint.credentials.username, endpoint.management)
}

fn run(v: &Vhost, arguments: &[&str]) -> Ended {
    let mut command = redrive(arguments);
    command.args(["--broker", &page(v, &format!("vhosts/{}", encode(&v.name)))]);
    feed(command.env("REDRIVE_BROKER_PASSWORD", v.version.endpoint().credentials.password), "").into()
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn status_lists_only_dead_letter_queues_the_largest_first(#[values(V43, V40)] version: Version) {
    in_vhost(version, "status", async |v| {
        let exchange = || ("x-dead-letter-exchange", "".into());
        let to = |queue: &str| ("x-dead-letter-routing-key", queue.into());
        v.queue("orders", Classic, [exchange(), to("the morgue")]).await;
        v.queue("mails", Classic, [exchange(), to("mails.wait")]).await;
        v.queue("mails.wait", Classic, [exchange(), to("mails"), ("x-message-ttl", 5_000.into())]).await;
        for queue in ["the morgue", "mails_error", "poison", "plain"] {
            v.queue(queue, Classic, []).await;
        }
        for queue in ["the morgue", "the morgue", "mails_error", "plain"] {
            v.publish("", queue).await;
        }
        let list = |flags: &[&str]| -> Vec<Value> {
            let printed: Value =
                serde_json::from_str(&run(&v, &[&["status", "-ojson"], flags].concat()).out).unwrap();
            let queues = printed["queues"].as_array().unwrap().iter();
            queues.map(|queue| json!([queue["name"], queue["messages"], queue["workQueues"]])).collect()
        };
        let wanted = json!([["the morgue", 2, ["orders"]], ["mails_error", 1, ["mails"]], ["poison", 0, []]]);
        assert_eq!((list(&[]).len(), list(&["--all"]).len()), (3, 7));
        eventually("the counts are current", async || json!(list(&[])) == wanted).await;
        let out = run(&v, &["status"]).out;
        assert!(out.contains("redrive inspect --broker") && out.ends_with("--queue 'the morgue'\n"), "{out}");

        let err = run(&v, &["inspect", "--queue", "mails.error"]).err;
        assert!(err.ends_with("did you mean \"mails_error\"?\n"), "{err}");
        for command in [&["status"][..], &["export", "--queue", "poison"]] {
            let err = run(&v, &[command, &["--vhost", &format!("{}x", v.name)]].concat()).err;
            assert!(err.ends_with(&format!(" {:?}?\n", v.name)), "{err}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn inspect_accepts_the_management_ui_url_of_a_queue_and_fits_one_screen() {
    in_vhost(V43, "inspect-page", async |v| {
        v.queue("dlq", Classic, []).await;
        for id in 'a'..='l' {
            let properties = json!({"message_id": id, "type": id.to_string().repeat(200)});
            let message = json!({"properties": properties, "routing_key": "dlq", "payload": id, "payload_encoding": "string"});
            v.raw("POST", &format!("/exchanges/{}/amq.default/publish", encode(&v.name)), Some(message)).await;
        }
        v.wait_ready("dlq", 12).await;
        let mut terminal = Command::new("python3");
        terminal.args(["-c", TYPE_PASSWORD, &V43.endpoint().credentials.password, env!("CARGO_BIN_EXE_redrive")]);
        terminal.args(["inspect", "--broker", &page(&v, &format!("queues/{}/dlq", encode(&v.name)))]);
        let out = Ended::from(feed(terminal.env_remove("REDRIVE_BROKER_PASSWORD"), "")).out;
        assert!(out.contains(": \r\ndlq: 12 messages") && out.contains("redrive replay --broker"), "{out}");
        assert!(out.contains("redrive client --work-queue QUEUE --dlq dlq --for FRAMEWORK"), "{out}");
        assert!(out.lines().count() <= 30 && out.lines().all(|line| line.chars().count() <= 100), "{out}");

        let out = run(&v, &["inspect", "--queue", "dlq", "--message-id", "k", "--show-bodies"]).out;
        assert!(out.contains("--message-id k") && out.contains("body         k\n") && !out.contains("  2. "), "{out}");
        let missing = run(&v, &["inspect", "--queue", "dlq", "--message-id", "z"]);
        assert!(missing.code == 1 && missing.err.contains("no message has the id"), "{}", missing.err);
        v.wait_ready("dlq", 12).await;
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn single_status_shows_growth_from_the_brokers_samples(#[values(V43, V40)] version: Version) {
    in_vhost(version, "growth", async |v| {
        v.queue("large.dead", Classic, []).await;
        v.queue("small.dead", Classic, []).await;
        for _ in 0..5 {
            v.publish("", "large.dead").await;
        }
        let is_sampled = async || {
            let query = "?data_rates_age=60&data_rates_incr=5";
            v.raw_queue("small.dead", query).await["reductions_details"]["samples"][2]["sample"].as_u64()
                > Some(0)
        };
        eventually("the broker has samples of the empty queue", is_sampled).await;
        for _ in 0..3 {
            v.publish("", "small.dead").await;
        }
        let printed: Value = serde_json::from_str(&run(&v, &["status", "-ojson"]).out).unwrap();
        let first = &printed["queues"][0];
        assert_eq!(first["name"], "small.dead", "{printed}");
        assert_eq!(first["growth"], json!({"state": "RisingAtLeast", "perMinute": 3}));
        assert_eq!(first["trend"][0], Value::Null);
    })
    .await;
}

/// Offers `orders.dlq` a message of 1,000 bytes that has failed long ago.
async fn add_old_failure(v: &Vhost) {
    let properties = json!({"headers": {"x-error-time": "2026-01-01T00:00:00Z"}});
    let message = json!({
        "properties": properties, "routing_key": "orders.dlq", "payload": "x".repeat(1_000), "payload_encoding": "string",
    });
    v.raw("POST", &format!("/exchanges/{}/amq.default/publish", encode(&v.name)), Some(message)).await;
}

fn inspect_shows(v: &Vhost, text: &str) -> bool {
    let amqp = v.version.variable("AMQP_URI");
    let address = format!("amqp://{}", amqp.rsplit_once('@').unwrap().1);
    run(v, &["inspect", "--queue", "orders.dlq", "--amqp", &address, "-o", "json"]).out.contains(text)
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn no_cause_ends_in_a_queue_at_its_limit_in_bytes(#[values(Classic, Quorum)] kind: QueueType) {
    in_vhost(V43, &format!("full-bytes-{kind:?}"), async |v| {
        let limit = ("x-max-length-bytes", 4_500.into());
        let overflow = ("x-overflow", "reject-publish".into());
        if kind == Quorum {
            v.queue("orders.dlq", kind, [limit, overflow, ("x-delivery-limit", (-1).into())]).await;
        } else {
            v.queue("orders.dlq", kind, [limit, overflow]).await;
        }
        add_old_failure(&v).await;
        eventually("the cause has ended", async || inspect_shows(&v, r#""activity": "Ended""#)).await;
        for _ in 0..4 {
            add_old_failure(&v).await;
        }
        assert!(inspect_shows(&v, r#""activity": "Unknown""#));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_cause_ends_while_a_retry_queue_of_the_application_has_messages() {
    in_vhost(V43, "own-retries", async |v| {
        let exchange = || ("x-dead-letter-exchange", "".into());
        let to = |queue: &str| ("x-dead-letter-routing-key", queue.into());
        v.queue("orders", Classic, [exchange(), to("orders.dlq")]).await;
        v.queue("orders.wait", Classic, [exchange(), to("orders"), ("x-message-ttl", 600_000.into())]).await;
        v.queue("orders.dlq", Classic, []).await;
        add_old_failure(&v).await;
        eventually("the cause has ended", async || inspect_shows(&v, r#""activity": "Ended""#)).await;
        v.publish("", "orders.wait").await;
        assert!(inspect_shows(&v, r#""retrying": 1"#));
        assert!(inspect_shows(&v, r#""activity": "Unknown""#));
    })
    .await;
}
