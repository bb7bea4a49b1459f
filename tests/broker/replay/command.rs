//! `redrive replay --broker --queue`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use redrive::topology::model::QueueType::Classic;
use rstest::rstest;
use serde_json::Value;

use super::lab::{DLQ, WORK, deliveries, empty, fill, queues};
use crate::command::{Ended, redrive};
use crate::support::Version::V43;
use crate::support::{Vhost, eventually, in_vhost};

fn directory(v: &Vhost) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(&v.name)
}

fn command(v: &Vhost, words: &str) -> Command {
    let endpoint = v.version.endpoint();
    let mut command = redrive(&words.split(' ').collect::<Vec<_>>());
    command.args(["--broker", &endpoint.base_url(), "--username", &endpoint.credentials.username]);
    command.args([
        "--amqp",
        &format!("amqp://{}", endpoint.amqp_address()),
        "--vhost",
        &v.name,
        "--queue",
        DLQ,
    ]);
    fs::create_dir_all(directory(v)).unwrap();
    command.env("REDRIVE_BROKER_PASSWORD", &endpoint.credentials.password).current_dir(directory(v));
    command
}

#[track_caller]
fn assert_ends(v: &Vhost, words: &str, wanted_code: i32, text: &str) {
    let Ended { code, out, err } = command(v, words).output().unwrap().into();
    assert!(code == wanted_code && (out.contains(text) || err.contains(text)), "{code}: {out}{err}");
}

/// Removes the test's files.
fn audited_ids(v: &Vhost) -> BTreeSet<usize> {
    let records = fs::read_to_string(directory(v).join("audit")).unwrap();
    fs::remove_dir_all(directory(v)).unwrap();
    let id =
        |line| serde_json::from_str::<Value>(line).unwrap()["messageId"].as_str().unwrap().parse().unwrap();
    records.lines().map(id).collect()
}

/// Two dead letters of each work queue, in turn, behind one message of an unknown queue.
async fn shared_dlq(v: &Vhost) {
    v.queue(DLQ, Classic, []).await;
    v.publish("", DLQ).await;
    v.bind("amq.fanout", DLQ, "", []).await;
    for (count, queue) in (2..).zip(["mail", "{queue}", "mail", "{queue}"]) {
        v.queue(queue, Classic, [("x-dead-letter-exchange", "amq.fanout".into())]).await;
        v.bind("amq.direct", queue, &format!("key.{queue}"), []).await;
        v.publish("amq.direct", &format!("key.{queue}")).await;
        v.reject(queue).await;
        v.wait_ready(DLQ, count).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_a_shared_dlq_return_to_their_own_queues_with_their_routing_keys() {
    in_vhost(V43, "direct-shared", async |v| {
        shared_dlq(&v).await;
        assert_ends(&v, "replay --dry-run", 0, "--to queue:NAME");
        assert_ends(&v, "replay", 1, "add --yes");
        assert_ends(&v, "replay --yes --cause bbbbbbbbbb", 6, "covers no message");
        assert!(
            !v.management.declarations(&v.name).await.unwrap().exchanges.contains_key("mail.return.replay")
        );
        assert_ends(&v, "replay --yes --without-consumers --limit 3", 3, "Completed");
        assert_eq!((v.ready("mail").await, v.ready("{queue}").await), (2, 1));
        assert_ends(&v, "replay --yes --without-consumers", 3, "Completed");
        for queue in ["mail", "{queue}"] {
            let keys: Vec<_> =
                deliveries(&v, queue).await.iter().map(|one| one.routing_key.to_string()).collect();
            assert_eq!(keys, vec![format!("key.{queue}"); 2]);
        }
        assert_eq!(v.ready(DLQ).await, 1);
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[rstest]
#[case::ctrl_c("-INT", Some(4), 0)]
#[case::kill("-KILL", None, 5)]
#[tokio::test(flavor = "multi_thread")]
async fn interrupted_replay_loses_nothing_and_the_next_one_moves_the_rest(
    #[case] signal: &str,
    #[case] code: Option<i32>,
    #[case] max_duplicates: usize,
) {
    in_vhost(V43, "direct-signal", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 100).await;
        let replay = "replay --yes --without-consumers --to queue:orders --audit-file audit --window 5";
        let mut child = command(&v, &format!("{replay} --pause 10m")).stdout(Stdio::null()).spawn().unwrap();
        eventually("messages move", async || v.ready(WORK).await > 2).await;
        assert!(Command::new("kill").args([signal, &child.id().to_string()]).status().unwrap().success());
        assert_eq!(child.wait().unwrap().code(), code);
        assert_ends(&v, &format!("{replay} --rate 1000"), 0, "every selected message was moved");
        let (moved, all) = (empty(&v, WORK).await, BTreeSet::from_iter(0..100));
        assert!(moved.len() <= 100 + max_duplicates, "{moved:?}");
        assert_eq!((&BTreeSet::from_iter(moved), &audited_ids(&v), v.ready(DLQ).await), (&all, &all, 0));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn discard_deletes_only_messages_that_its_new_archive_restores() {
    in_vhost(V43, "direct-discard", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 5).await;
        let discard = "replay --yes --to discard --limit 3 --audit-file audit --archive archive";
        assert_ends(&v, discard, 0, "delete 3 messages");
        assert_ends(&v, discard, 6, "File exists");
        assert_ends(&v, "restore archive", 0, "");
        assert_eq!((empty(&v, DLQ).await, audited_ids(&v)), (vec![3, 4, 0, 1, 2], [0, 1, 2].into()));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_of_a_pipeline_are_refused() {
    in_vhost(V43, "direct-pipeline", async |v| {
        shared_dlq(&v).await;
        v.exchange("mail.return.replay", "fanout", []).await;
        v.bind("mail.return.replay", "mail", "", []).await;
        assert_ends(&v, "replay --yes --to discard", 6, "redrive replay PIPELINE");
        assert_ends(&v, "replay --dry-run --first-death-queue {queue}", 0, "replay 2 messages");
        v.exchange("redrive.owner", "headers", []).await;
        let owner = [("cluster", "c"), ("namespace", "shop"), ("name", "mail"), ("uid", "u")];
        v.bind("redrive.owner", DLQ, "", owner.map(|(key, value)| (key, value.into()))).await;
        assert_ends(&v, "replay --yes", 6, "redrive replay mail -n shop");
        assert_eq!(v.ready(DLQ).await, 5);
    })
    .await;
}
