//! The chart's team console behind TLS, with a real OIDC provider. `tests/console/team.mjs` has what the users do.

use std::collections::BTreeMap;
use std::process::Command;

use futures::StreamExt;
use lapin::options::BasicAckOptions;
use lapin::types::{AMQPValue, FieldTable};
use redrive_testkit::authority::Authority;
use serde_json::{Value, json};

use super::release::{Release, free_port};
use super::{node, turn};
use crate::support::amqp::{Wire, id, numbered};
use crate::support::browser::{Started, browse};
use crate::support::command::{feed, redrive};
use crate::support::helm::{Helm, objects};
use crate::support::kubectl;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::tls::Terminator;
use crate::support::world::{PASSWORD, SECRET, World};

const REQUESTER: &str = "ann@example.com";
const APPROVER: &str = "ben@example.com";
const CLIENT_SECRET: &str = "test-secret";

/// The provider is on 127.0.0.1 and the console on localhost. A browser treats them as two sites, as in production.
async fn start_provider(authority: &Authority, console_url: &str) -> Started {
    let mut command = Command::new("node");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/console/provider.mjs"));
    let (certificate, key) = authority.sign("127.0.0.1");
    let file = concat!(env!("CARGO_TARGET_TMPDIR"), "/e2e-provider.pem");
    std::fs::write(file, certificate + &key).unwrap();
    command.args(["--cert", file, "--key", file, "--redirect-uri", &format!("{console_url}/auth/callback")]);
    Started::new(&mut command).await
}

/// The requester has the approver's role too, so that only her name prevents her approval.
fn bind_roles(namespace: &str) {
    for (role, groups) in [
        ("body-reader", &["--group=redrive:oncall"][..]),
        ("requester", &["--group=redrive:oncall"]),
        ("inspector", &["--group=redrive:leads"]),
        ("approver", &["--group=redrive:oncall", "--group=redrive:leads"]),
    ] {
        let reference = format!("--clusterrole=redrive-{role}");
        kubectl::say(&[&["create", "rolebinding", role, &reference, "-n", namespace], groups].concat());
    }
}

fn chart_values(namespace: &str, url: &str, port: u16, issuer: &str) -> String {
    [
        &format!("console.enabled=true,console.url={url},console.port={port},console.hostNetwork=true"),
        &format!("console.oidc.issuer={issuer},console.oidc.clientId=redrive"),
        "console.oidc.secretName=oidc,console.oidc.caSecretName=oidc",
        &format!("console.groups={{oncall,leads,billing}},console.secrets.{namespace}={{{SECRET}}}"),
        "console.approvals.names=SameAsCluster",
        "surveyInterval=1s,replays.runner=in-process",
    ]
    .join(",")
}

async fn publish_dead_letters(wire: &Wire) {
    for (numbers, kind, text) in [(0..2, "KeyError", "no currency"), (2..5, "Timeout", "ledger is silent")] {
        let mut headers = FieldTable::default();
        for (name, value) in [("x-error-type", kind), ("x-error-message", text)] {
            headers.insert(name.into(), AMQPValue::LongString(value.into()));
        }
        let messages = numbered(numbers).into_iter().map(|message| message.with_headers(headers.clone()));
        wire.publish_with_body("", DLQ, messages.collect(), br#"{"customer": "Globex"}"#).await;
    }
}

/// The sorted ids of the first `count` messages.
async fn acknowledge(mut consumer: lapin::Consumer, count: usize) -> Vec<String> {
    let mut ids = Vec::new();
    while ids.len() < count {
        let delivery = consumer.next().await.unwrap().unwrap();
        delivery.ack(BasicAckOptions::default()).await.unwrap();
        ids.push(id(&delivery));
    }
    ids.sort();
    ids
}

/// `console_url` of the chart's alert, with the labels of the operator's series for the cause `Timeout`.
async fn alert_link(release: &Release, values: &str) -> String {
    let (metric, summary) = ("redrive_dead_letter_cause_since_timestamp_seconds{", "summary=\"Timeout\"");
    let metrics = release.serves_metrics(&[metric, summary]).await;
    let mut series = metrics.lines().filter_map(|line| line.strip_prefix(metric)?.split('}').next());
    let labels = series.find(|labels| labels.contains(summary)).unwrap();

    let rendered = objects(&Helm::Four.template(&["--set", values, "--set=prometheusRule.enabled=true"]));
    let groups = rendered.iter().filter_map(|object| object["spec"]["groups"].as_array()).flatten();
    let mut rules = groups.flat_map(|group| group["rules"].as_array().unwrap());
    let alert = rules.find(|rule| rule["alert"] == "RedriveNewCause").unwrap();
    let mut link = alert["annotations"]["console_url"].as_str().unwrap().to_owned();
    for (name, value) in labels.split(',').filter_map(|label| label.split_once('=')) {
        link = link.replace(&format!("{{{{ $labels.{name} }}}}"), value.trim_matches('"'));
    }
    link
}

fn json_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect(line)).collect()
}

fn assert_replay_and_audit_name_both_users(namespace: &str) {
    let replay = &kubectl::get(&["dlqreplays", "-n", namespace])["items"][0];
    let (name, spec) = (replay["metadata"]["name"].as_str().unwrap(), &replay["spec"]);
    assert_eq!([&spec["requestedBy"], &spec["approval"]["approvedBy"]], [REQUESTER, APPROVER]);
    let audit = feed(&mut redrive(&["audit", name, "-n", namespace]), "");
    let records = json_lines(str::from_utf8(&audit.stdout).unwrap());
    let users: Vec<_> = records.iter().map(|one| [&one["requestedBy"], &one["approvedBy"]]).collect();
    assert_eq!(users, [[REQUESTER, APPROVER]; 3], "{audit:?}");
}

fn assert_log_names_readers_and_no_contents(namespace: &str) {
    let log = kubectl::say(&["logs", "deployment/redrive-console", "-n", namespace]);
    let lines = json_lines(&log);
    for (user, bodies) in [(REQUESTER, true), (APPROVER, false)] {
        assert!(lines.iter().any(|line| line["user"] == user && line["bodies"] == bodies), "{user}: {log}");
    }
    for confidential in ["Globex", "ledger", CLIENT_SECRET, PASSWORD] {
        assert!(!log.contains(confidential), "{log}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn alert_link_leads_through_the_login_to_a_replay_that_a_second_user_approves() {
    let _turn = turn();
    let world = World::new("e2e-team").await;
    let (authority, port) = (Authority::new(), free_port());
    let mut ingress = Terminator::new(&authority);
    let url = format!("https://localhost:{}", ingress.listen(&format!("127.0.0.1:{port}")).await);
    let provider = start_provider(&authority, &url).await;
    let secret = BTreeMap::from([("clientSecret", CLIENT_SECRET.to_owned()), ("ca.crt", authority.pem())]);
    world.write_named_secret("oidc", &secret).await;
    bind_roles(&world.namespace);
    let values = chart_values(&world.namespace, &url, port, &provider.word);
    let release = Release::install(&world, &node::image(), std::slice::from_ref(&values));
    world
        .create_ready("orders", json!({"replayPolicy": {"messagesWithoutApproval": 0, "allowBody": true}}))
        .await;
    let wire = Wire::open(&world).await;
    publish_dead_letters(&wire).await;
    let application = wire.deliveries(SOURCE).await;
    let received = tokio::spawn(acknowledge(application.clone(), 3));

    browse("team", &[&alert_link(&release, &values).await, &world.namespace]).await;
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    assert_eq!(received.await.unwrap(), ["2", "3", "4"]);
    assert_replay_and_audit_name_both_users(&world.namespace);
    assert_log_names_readers_and_no_contents(&world.namespace);

    release.uninstall();
    world.leave().await;
}
