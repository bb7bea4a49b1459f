//! Runs the commands of `docs/runbooks` as written, in order, and checks their output.
//!
//! Blocks marked `sh not-run: WHY` are skipped. The block `sh variables` runs before each command of its page, and the
//! test then replaces its example values. A variable that the page does not set stays unset, and fails the command.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use futures::StreamExt as _;
use lapin::options::BasicAckOptions;
use redrive_testkit::full::full;
use serde_json::{Value, json};

use crate::support::amqp::Wire;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::variable;
use crate::support::world::World;

const QUARANTINE: &str = "orders.queue.dlq.quarantine.poison";

/// The error of `rabbitmqctl` when another test deletes a vhost during the call.
const VHOST_GONE: &str = ":which_children";

/// Part of a command, its exit code, and part of its output. The first match applies. Other commands must succeed.
const RESULTS: &[(&str, i32, &str)] = &[
    ("status -n", 0, "OPEN REPLAY"),
    ("status --broker", 0, DLQ),
    ("describe rp", 0, "Reconciled"),
    ("describe dlqreplay", 0, "Audited"),
    ("--for generic", 0, "make it passive"),
    ("redrive check", 0, "Not checked"),
    ("--from quarantine", 0, "poison: 1 message"),
    ("inspect --broker", 0, DLQ),
    ("redrive inspect", 0, "Causes"),
    ("--dry-run", 0, "no message was moved"),
    ("--limit 5", 0, "limit of 5"),
    ("--to parking-lot", 0, "Completed"),
    ("--to discard", 0, "created"),
    ("redrive restore", 0, "restored"),
    ("redrive export", 0, "exported"),
    ("redrive suspend", 0, "open suspended"),
    ("redrive resume", 0, "open resumed"),
    ("redrive cancel", 0, "open cancelled"),
    ("--follow", 0, "Completed"),
    ("redrive audit", 0, "requester@example.com"),
    ("list_queues", 0, SOURCE),
    ("list_consumers", 0, SOURCE),
    ("list_bindings", 0, SOURCE),
    ("cluster_status", 0, "Running Nodes"),
    ("rabbitmqctl status", 0, "Alarms"),
];

/// Each command with the variable assignments of its page.
fn commands() -> Vec<(String, String)> {
    let folder = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/runbooks")).unwrap();
    let mut files: Vec<_> = folder.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    // Indented lines continue a command.
    let command = regex::Regex::new(r".+(\n .+)*").unwrap();
    let mut found = Vec::new();
    for file in files {
        let page = std::fs::read_to_string(file).unwrap();
        let mut assignments = "";
        for block in page.split("```").skip(1).step_by(2) {
            match block.split_once('\n').unwrap() {
                ("sh variables", text) => assignments = text,
                ("sh", text) => {
                    found.extend(
                        command.find_iter(text).map(|one| (one.as_str().to_owned(), assignments.to_owned())),
                    );
                }
                (kind, _) => assert!(kind == "text" || kind.starts_with("sh not-run: "), "{block}"),
            }
        }
    }
    found
}

/// A folder with the commands that pages call, for the `PATH`.
fn tools() -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("runbooks-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).unwrap();
    symlink(env!("CARGO_BIN_EXE_redrive"), folder.join("redrive")).unwrap();
    // The runbooks run `rabbitmqctl` on the broker's machine.
    let ctl = folder.join("rabbitmqctl");
    std::fs::write(&ctl, format!("#!/bin/sh\nexec '{}' broker ctl 43 \"$@\"\n", variable("REDRIVE_DEV")))
        .unwrap();
    std::fs::set_permissions(&ctl, std::fs::Permissions::from_mode(0o755)).unwrap();
    folder
}

/// Returns the exit code and all output.
async fn run(world: &World, tools: &Path, script: &str) -> (Option<i32>, String) {
    let mut bash = Command::new("timeout");
    bash.args(["240", "bash", "-euo", "pipefail", "-c", script]).stdin(Stdio::null()).current_dir(tools);
    bash.env("PATH", format!("{}:{}", tools.display(), variable("PATH")))
        .env("KUBECACHEDIR", tools.join("kubectl"))
        .env("REDRIVE_BROKER_PASSWORD", &world.broker.password)
        .env("REDRIVE_BROKER_AMQP_URI", &world.broker.amqp);
    let output = tokio::task::spawn_blocking(move || bash.output()).await.unwrap().unwrap();
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// A Ready pipeline with dead letters, and the replays `ended` and `open`.
async fn prepared() -> World {
    let mut world = World::for_replays("runbooks").await;
    world.settings.replays.patience = Duration::from_secs(240);
    world.start();
    let spec = json!({
        "deadLetter": {"quarantine": [{"category": "poison", "reasons": ["delivery_limit"]}]},
        "replayPolicy": {"allowedTargets": ["WorkQueue", "ParkingLot", "Discard"]},
    });
    world.create_ready("orders", spec).await;
    world.broker.fill(&world.vhost, DLQ, 1).await;
    world.replay("ended", json!({"requestedBy": "requester@example.com"})).await;
    world.until_phase("ended", "Completed").await;
    world.broker.fill(&world.vhost, DLQ, 7).await;
    world.broker.fill(&world.vhost, QUARANTINE, 1).await;
    world.replay("open", json!({"notBefore": "2100-01-01T00:00:00Z"})).await;
    world.until_phase("open", "Scheduled").await;
    world
}

/// Shell code that replaces the example values which a page has set.
fn replacements(world: &World, cause: &str, command: &str) -> String {
    let steers = ["suspend", "resume", "cancel"].iter().any(|verb| command.contains(verb));
    let broker = format!("http://{}@{}", world.broker.user, world.broker.address);
    let values = [
        ("NAMESPACE", world.namespace.as_str()),
        ("OPERATOR_NAMESPACE", &world.namespace),
        ("VHOST", &world.vhost),
        ("QUEUE", DLQ),
        ("BROKER", &broker),
        ("CAUSE", cause),
        ("REPLAY", if steers { "open" } else { "ended" }),
    ];
    values.map(|(name, value)| format!("[[ -v {name} ]] && {name}='{value}'\n")).concat()
}

/// Waits for the effect of a command, and replaces the dead letters that later commands need.
async fn follow_up(world: &World, command: &str) {
    if command.contains("patch rp") {
        world.ready("orders").await;
    } else if command.contains("--to parking-lot") {
        world.broker.fill(&world.vhost, DLQ, 1).await;
    } else if command.contains("--to discard") {
        let replays = world.replays().list(&kube::api::ListParams::default()).await.unwrap();
        let discard = replays.iter().find(|replay| json!(replay.spec)["to"]["discard"].is_object()).unwrap();
        world.until_phase(discard.metadata.name.as_ref().unwrap(), "AwaitingApproval").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_works() {
    let mut commands = commands();
    for (part, ..) in RESULTS {
        assert!(commands.iter().any(|(command, _)| command.contains(part)), "no runbook has {part}");
    }
    // Most `rabbitmqctl` commands start an Erlang VM, and one affects the queues of other tests.
    if full("the runbooks' rabbitmqctl commands") {
        let ours = std::env::var("REDRIVE_DEV_OURS").unwrap_or_default();
        assert!(
            ours.contains(&variable("REDRIVE_BROKER_43_URI")),
            "rabbitmqctl needs the broker of hack/dev"
        );
    } else {
        commands.retain(|(command, _)| !command.starts_with("rabbitmqctl"));
    }
    let world = prepared().await;
    let wire = Wire::open(&world).await;
    let consumer = tokio::spawn(wire.deliveries(SOURCE).await.for_each(async |delivery| {
        delivery.unwrap().ack(BasicAckOptions::default()).await.unwrap();
    }));
    let tools = tools();
    let inspect = format!("redrive inspect orders -n {} -o json 2>/dev/null", world.namespace);
    let report: Value = serde_json::from_str(&run(&world, &tools, &inspect).await.1).unwrap();
    let cause = report["causes"][0]["id"].as_str().unwrap_or_else(|| panic!("{report}"));
    let mut failures = Vec::new();
    for (command, assignments) in &commands {
        let script = format!("{assignments}{}{command}", replacements(&world, cause, command));
        let (mut code, mut output) = run(&world, &tools, &script).await;
        if output.contains(VHOST_GONE) {
            (code, output) = run(&world, &tools, &script).await;
        }
        println!("$ {command}\n{output}");
        let result = RESULTS.iter().find(|(part, ..)| command.contains(part));
        let &(_, expected_code, text) = result.unwrap_or(&("", 0, ""));
        if code != Some(expected_code) || !output.contains(text) {
            failures.push(format!("{command}: exit code {code:?}, expected {expected_code} and {text:?}"));
        }
        follow_up(&world, command).await;
    }
    consumer.abort();
    wire.close().await;
    std::fs::remove_dir_all(&tools).unwrap();
    world.leave().await;
    assert!(failures.is_empty(), "{failures:#?}");
}
