//! `redrive replay --selector` and `--all`, and on a terminal: the forms that ask before they start.

use std::io::Write as _;
use std::process::{Output, Stdio};

use futures::StreamExt as _;
use kube::api::ListParams;
use lapin::message::Delivery;
use lapin::options::BasicAckOptions;
use redrive_resources::{DlqReplay, RetryPipeline};
use redrive_testkit::terminal::{assert_one_question, on_screen};
use rstest::rstest;
use serde_json::json;

use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::replays::phase_of;
use crate::support::world::World;

/// Creates pipelines from tuples of name, `team` label and number of dead letters.
async fn with_pipelines(
    purpose: &str,
    pipelines: &[(&str, &str, usize)],
    policy: serde_json::Value,
) -> World {
    let mut world = World::for_replays(purpose).await;
    world.start();
    for (name, team, messages) in pipelines {
        world.create_ready(name, json!({"replayPolicy": policy})).await;
        world.patch(name, json!({"metadata": {"labels": {"team": team}}})).await;
        world.broker.fill(&world.vhost, &format!("{name}.queue.dlq"), *messages).await;
    }
    world
}

fn spawn(world: &World, flags: &[&str]) -> std::process::Child {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_redrive"));
    command
        .args(["replay", "-n", &world.namespace, "-j", "the database is back", "--without-consumers"])
        .args(flags);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// The exit code, and both outputs with single spaces.
async fn finish(child: std::process::Child) -> (i32, String) {
    let Output { status, stdout, stderr } =
        tokio::task::spawn_blocking(|| child.wait_with_output()).await.unwrap().unwrap();
    let text = String::from_utf8([stdout, stderr].concat()).unwrap();
    (status.code().unwrap(), text.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" "))
}

async fn replays(world: &World) -> Vec<DlqReplay> {
    let mut replays = world.replays().list(&ListParams::default()).await.unwrap().items;
    replays.retain(|replay| replay.metadata.deletion_timestamp.is_none());
    replays
}

#[tokio::test]
async fn id_needs_a_match_in_only_one_pipeline() {
    let world =
        with_pipelines("batch-ids", &[("cards", "a", 1), ("mail", "a", 1), ("sepa", "a", 1)], json!({}))
            .await;
    let wire = Wire::open(&world).await;
    wire.publish("", "cards.queue.dlq", numbered(0..1)).await;
    wire.publish("", "mail.queue.dlq", numbered(1..2)).await;
    let with_ids = |last| ["--all", "--yes", "--message-id=0", "--message-id=1", last];

    let (code, text) = finish(spawn(&world, &with_ids("--dry-run"))).await;
    assert_eq!(code, 0, "{text}");
    let (code, text) = finish(spawn(&world, &with_ids("--message-id=typo"))).await;
    assert_ne!(code, 0, "{text}");

    world.until_messages(&[("cards.queue", 1), ("mail.queue", 1)]).await;
    wire.close().await;
    world.leave().await;
}

#[tokio::test]
async fn the_selected_pipelines_are_replayed_one_after_the_other() {
    let pipelines =
        [("cards", "payments", 20), ("mail", "crm", 4), ("refunds", "payments", 15), ("sepa", "payments", 0)];
    let world = with_pipelines("batch", &pipelines, json!({})).await;
    let (code, text) = finish(spawn(&world, &["--all"])).await;
    assert!(code == 1 && text.contains("add --yes"), "{text}");
    let (code, text) = finish(spawn(&world, &["-l", "team=nobody", "--yes"])).await;
    assert!(code == 1 && text.contains("no pipeline matches"), "{text}");
    let (code, text) = finish(spawn(&world, &["--all", "--dry-run"])).await;
    assert!(code == 0 && text.contains("/mail 4 no error recorded ready\n"), "{text}");
    assert_eq!(replays(&world).await, []);

    let (code, text) = finish(spawn(&world, &["-l", "team=payments", "--yes", "--parallel", "1"])).await;
    assert!(
        code == 0 && text.contains("/sepa 0 nothing to replay\n") && text.contains(" 15 0 Completed\n"),
        "{text}"
    );
    let [cards, refunds] = &replays(&world).await[..] else { panic!("{text}") };
    assert!(cards.summary().unwrap().finished <= refunds.admission().unwrap().time);
    world.until_messages(&[("cards.queue", 20), ("refunds.queue", 15), ("mail.queue.dlq", 4)]).await;
    world.leave().await;
}

#[tokio::test]
async fn an_interruption_deletes_the_replays_that_wait_for_approval() {
    let pipelines = [("cards", "payments", 9), ("refunds", "payments", 2)];
    let world = with_pipelines("batch-stop", &pipelines, json!({"messagesWithoutApproval": 5})).await;
    let child = spawn(&world, &["--all", "--yes", "--parallel", "1"]);
    let phases = async || replays(&world).await.iter().map(phase_of).collect::<Vec<_>>();
    eventually("the replay within the budget passes the other", async || {
        let phases = phases().await;
        if phases == ["AwaitingApproval", "Completed"] { Ok(()) } else { Err(format!("{phases:?}")) }
    })
    .await;
    assert!(
        std::process::Command::new("kill")
            .args(["-INT", &child.id().to_string()])
            .status()
            .unwrap()
            .success()
    );
    let (code, text) = finish(child).await;
    assert!(code == 1 && text.contains("redrive approve cards-"), "{text}");
    assert_eq!(phases().await, ["Completed"]);
    world.leave().await;
}

/// Runs `redrive` on a pseudo-terminal, and types the answer.
pub(crate) async fn on_terminal(world: &World, words: &str, answer: &str) -> (i32, String) {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["-n", &world.namespace]).args(words.split(' '));
    let mut child = on_screen(&command).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(answer.as_bytes()).unwrap();
    finish(child).await
}

#[tokio::test]
async fn replay_on_a_terminal_is_kept_only_if_confirmed_and_is_found_by_its_pipeline() {
    let world = with_pipelines("terminal", &[("cards", "payments", 5)], json!({})).await;
    let replay = "replay cards -j fixed-in-4.2.1 --without-consumers --limit 2";
    for (words, answer, wanted_code, wanted, resources) in [
        ("cancel cards", "", 1, "the pipeline cards has no replay", 0),
        ("replay cards --dry-run", "", 0, "Selected 5 of 5", 0),
        (&format!("{replay} --rate 5000"), "", 6, "InvalidSpec", 0),
        (replay, "n\n", 1, "Replay 2 messages? [y/N]", 0),
        (replay, "y\n", 0, "moved up to the limit of 2", 1),
        ("cancel cards", "", 1, "all replays of the pipeline cards have ended", 1),
        (&format!("{replay} --suspend --name held"), "", 0, "created", 2),
        ("cancel cards", "", 0, "dlqreplay/held cancelled", 2),
        ("replay held --follow", "", 4, "Cancelled", 2),
    ] {
        let (code, text) = on_terminal(&world, words, answer).await;
        assert!(code == wanted_code && text.contains(wanted), "{words}: {code} {text}");
        assert_eq!(replays(&world).await.len(), resources, "{words}");
    }
    world.until_messages(&[("cards.queue", 2), ("cards.queue.dlq", 3)]).await;
    world.leave().await;
}

#[tokio::test]
async fn ordinary_replay_asks_once() {
    let world = with_pipelines("brief", &[("cards", "payments", 5)], json!({"preset": "OnCall"})).await;
    let wire = Wire::open(&world).await;
    let acknowledge = |delivery: lapin::Result<Delivery>| async move {
        delivery.unwrap().ack(BasicAckOptions::default()).await.unwrap();
    };
    let consumer = tokio::spawn(wire.deliveries("cards.queue").await.for_each(acknowledge));
    let (code, screen) = on_terminal(&world, "replay cards -j fixed-in-4.2.1", "y\n").await;
    assert_eq!(code, 0, "{screen}");
    assert_one_question(&screen);
    consumer.abort();
    world.leave().await;
}

/// Five messages need two hours, because of the four pauses between them.
#[rstest]
#[case::confirmed("")]
#[case::script(" --yes")]
#[tokio::test]
async fn slow_replay_gets_the_deadline_that_its_plan_needs(#[case] flag: &str) {
    let world = with_pipelines("deadline", &[("cards", "payments", 5)], json!({})).await;
    let has_depth = |pipeline: &RetryPipeline| {
        let mut queues = pipeline.status.iter().flat_map(|status| &status.queues);
        queues.any(|queue| queue.messages == Some(5))
    };
    world.until("cards", "knows the depth of its DLQ", has_depth).await;
    let words = format!("replay cards --name slow -j fixed --without-consumers --batch 1 --pause 30m{flag}");
    let cancel = async {
        world.until_messages(&[("cards.queue", 1)]).await;
        world.edit_replay("slow", json!({"cancel": true})).await
    };

    let ((_, screen), replay) = tokio::join!(on_terminal(&world, &words, "y\n"), cancel);

    assert_eq!(json!(replay.deadline()), "4h", "{screen}");
    let findings = json!(replay.status.unwrap().plan.unwrap().findings).to_string();
    assert!(!findings.contains("DeadlineTooShort"), "{findings}");
    world.leave().await;
}
