//! The console in Chromium, on a real cluster and broker. `tests/console/scenarios.mjs` has what the users do.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use crate::support::amqp::Wire;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;
use crate::support::{eventually, kubectl, variable};

const MARKUP: &str = "\"'><img src=x onerror=alert(1)>\u{202e}";

/// A process that is killed with the test.
struct Started {
    child: Child,
    /// The last word of its first line.
    word: String,
}

impl Started {
    async fn new(command: &mut Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        let line = tokio::task::spawn_blocking(move || (&mut output).lines().next().unwrap().unwrap());
        Self { child, word: line.await.unwrap().rsplit(' ').next().unwrap().to_owned() }
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

/// The console of a user with these verbs on replays. Only a user who may create them may read Secrets.
async fn console(world: &World, user: &str, verbs: &[&str]) -> Started {
    let (name, namespace) = (format!("{user}@example.com"), world.namespace.as_str());
    let secrets = if verbs.contains(&"create") { "secrets" } else { "configmaps" };
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": {"name": user}, "rules": [
            {"apiGroups": ["redrive.dev"], "resources": ["retrypipelines"], "verbs": ["get", "list"]},
            {"apiGroups": ["redrive.dev"], "resources": ["dlqreplays"], "verbs": verbs},
            {"apiGroups": [""], "resources": [secrets], "verbs": ["get"]},
        ]},
        {
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": {"name": user},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": user},
            "subjects": [{"kind": "User", "name": name}],
        },
    ]});
    kubectl::say_to(&["apply", "-n", namespace, "-f", "-"], &objects.to_string());
    eventually("the role applies", async || {
        let (code, _, err) =
            crate::inspect::run(&["audit", "none", "-n", namespace, "--as", &name], &[]).await;
        if code == 1 && err.contains("\"none\" not found") { Ok(()) } else { Err(err) }
    })
    .await;
    Started::new(
        Command::new(env!("CARGO_BIN_EXE_redrive")).args(["console", "-n", namespace, "--as", &name]),
    )
    .await
}

async fn browse(scenario: &str, consoles: &[&Started]) {
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/console/run"));
    command.arg(scenario).args(consoles.iter().map(|console| &console.word));
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[tokio::test]
async fn one_cause_of_an_incident_is_replayed_in_six_clicks_with_an_approval() {
    let mut world = World::for_replays("console").await;
    world.start();
    let policy = json!({"requireApproval": true, "allowBody": true, "auditHeaders": ["tenant"]});
    world
        .create_ready(
            "orders",
            json!({"retry": {"delays": ["1s", "2s", "4s", "8s"]}, "replayPolicy": policy}),
        )
        .await;
    let python = Command::new(variable("REDRIVE_DEV")).arg("python").output().unwrap().stdout;
    let uri = format!("{}/{}", variable("REDRIVE_BROKER_43_AMQP_URI"), world.vhost);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/hack/python/incident.py");
    let application =
        Started::new(Command::new(str::from_utf8(&python).unwrap().trim()).args([script, &uri, SOURCE]))
            .await;
    let requester = console(&world, "requester", &["get", "list", "create", "patch"]).await;
    let approver = console(&world, "approver", &["get", "list", "patch", "approve"]).await;

    browse("incident", &[&requester, &approver]).await;
    world.until_messages(&[(DLQ, 1_680), (SOURCE, 0)]).await;
    drop(application);
    world.leave().await;
}

#[tokio::test]
async fn markup_stays_text_and_only_the_user_with_rights_changes_a_replay() {
    let mut world = World::for_replays("console-markup").await;
    world.start();
    let owner = json!({"team": MARKUP, "contact": MARKUP, "runbook": "javascript:alert(1)"});
    world.create_ready("orders", json!({"owner": owner, "deadLetter": {"parkingLot": true}, "replayPolicy": {"auditHeaders": ["tenant"]}})).await;
    let mut headers = FieldTable::default();
    let marked =
        ["x-error-type", "x-error-message", "x-original-exchange", "x-original-routingKey", "tenant"];
    let stack = format!("{MARKUP}\n{MARKUP}");
    let others = [(MARKUP, "hidden-value"), ("x-error-stack", &stack)];
    for (name, value) in marked.map(|name| (name, MARKUP)).into_iter().chain(others) {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    let message = BasicProperties::default().with_headers(headers).with_content_type(MARKUP.into());
    let wire = Wire::open(&world).await;
    wire.publish(
        "",
        DLQ,
        (0..7).map(|number| message.clone().with_message_id(format!("{MARKUP}{number}").into())).collect(),
    )
    .await;
    let _application = wire.succeed(SOURCE).await;
    let owner = console(&world, "owner", &["get", "list", "create", "patch"]).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    let secret = world.secret();
    command.args([
        "console",
        "--broker",
        &secret["uri"],
        "--amqp",
        &secret["amqpUri"],
        "--username",
        &secret["username"],
    ]);
    let standalone = Started::new(command.env("REDRIVE_BROKER_PASSWORD", &secret["password"])).await;

    browse("markup", &[&owner, &viewer, &standalone]).await;
    world.until_messages(&[(DLQ, 0), ("orders.queue.dlq.parking", 2), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn paused_retries_show_on_the_overview_and_on_the_pipelines_page() {
    let mut world = World::for_replays("console-outage").await;
    world.start();
    world.create_ready("orders", json!({"recovery": {"circuitBreaker": {"mode": "ForceOpen"}}})).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;

    browse("outage", &[&viewer]).await;
    world.leave().await;
}
