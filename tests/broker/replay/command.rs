//! `redrive replay --broker --queue`.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use futures::StreamExt as _;
use lapin::BasicProperties;
use lapin::options::QueueDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use redrive_testkit::authority::Authority;
use redrive_testkit::terminal::{assert_one_question, on_screen};
use redrive_testkit::tls_listener::{Listener, Protocol, Shows};
use redrive_topology::model::QueueType::{Classic, Quorum};
use rstest::rstest;
use serde_json::Value;
use tokio::signal::unix;

use crate::command::{Ended, feed, keep_files_in, redrive};
use crate::replay_queues::{DLQ, WORK, deliveries, empty, fill, queues};
use crate::support::Version::{self, V40, V43};
use crate::support::{Vhost, eventually, in_vhost};

pub(super) fn directory(v: &Vhost) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(&v.name)
}

pub(super) fn command(v: &Vhost, words: &str) -> Command {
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
    keep_files_in(&mut command, directory(v)).env("REDRIVE_BROKER_PASSWORD", &endpoint.credentials.password);
    command
}

#[track_caller]
pub(super) fn assert_ends(v: &Vhost, words: &str, wanted_code: i32, text: &str) {
    let Ended { code, out, err } = command(v, words).output().unwrap().into();
    assert!(code == wanted_code && (out.contains(text) || err.contains(text)), "{code}: {out}{err}");
}

fn send_signal(child: &Child, signal: &str) {
    assert!(Command::new("kill").args([signal, &child.id().to_string()]).status().unwrap().success());
}

/// Returns the message ids in the audit file, and removes the test's files.
fn audited_ids(v: &Vhost) -> BTreeSet<usize> {
    let records = fs::read_to_string(directory(v).join("audit")).unwrap();
    fs::remove_dir_all(directory(v)).unwrap();
    let id =
        |line| serde_json::from_str::<Value>(line).unwrap()["messageId"].as_str().unwrap().parse().unwrap();
    records.lines().map(id).collect()
}

/// Fills the DLQ with one message of unknown origin, then two dead letters of each work queue, alternating.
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
        assert_ends(&v, "replay --dry-run", 3, "--to queue:NAME");
        let origins = r#"failed in "mail" (2), "{queue}" (2), an unknown queue"#;
        assert_ends(&v, "replay --dry-run --to queue:mail", 0, origins);
        assert_ends(&v, "replay --dry-run --to queue:nope", 6, "correct --to,");
        assert_ends(&v, "replay --dry-run --to queue:mial", 6, r#""mail"?"#);
        assert_ends(&v, "replay", 1, "add --yes");
        assert_ends(&v, "replay --yes --cause bbbbbbbbbb", 6, "covers no message");
        assert_ends(&v, "replay --yes --without-consumers --search absent", 1, "selects none of the 5");
        assert_ends(&v, "replay --dry-run --to queue:mail --search KEY.mail", 0, "Selected      2");
        assert_ends(&v, "export --search KEY.mail", 0, "2 of 5 messages exported");
        assert_ends(&v, "inspect --search KEY.mai --whole-word", 1, "no match among 5");
        assert_ends(&v, "replay --dry-run --search KEY.mai --whole-word", 1, "selects none of the 5");
        let found = Ended::from(command(&v, "export --search KEY.mail").output().unwrap()).out;
        let variant = found.split(r#""variant":""#).nth(1).unwrap().split('"').next().unwrap();
        assert_ends(&v, &format!("inspect --cause {variant}"), 0, "3 not shown");
        assert_ends(&v, &format!("inspect --cause {variant} -o json"), 0, &format!("--cause {variant}"));
        assert!(
            !v.management.declarations(&v.name).await.unwrap().exchanges.contains_key("mail.return.replay")
        );
        assert_ends(&v, "replay --yes --without-consumers --limit 3", 0, "Completed");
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

#[tokio::test(flavor = "multi_thread")]
async fn edit_archives_the_moved_originals_of_each_work_queue() {
    in_vhost(V43, "direct-edit", async |v| {
        shared_dlq(&v).await;
        let edited = async |queue| {
            let messages = deliveries(&v, queue).await;
            let headers = messages.iter().filter_map(|one| one.properties.headers().as_ref());
            (headers.filter(|headers| headers.contains_key("tenant")).count(), messages.len())
        };
        let edit =
            "replay --yes --without-consumers --limit 3 --set-header tenant=acme --archive e.archive.jsonl";
        assert_ends(&v, r#"replay --yes --patch [{"op":"remove","path":"/a"}]"#, 6, "covers no message");
        assert_ends(&v, &format!("{edit}/file"), 6, "can't be written");
        assert_ends(&v, edit, 0, "header tenant\n      - (none)\n      + acme");
        assert_eq!([edited("mail").await, edited("{queue}").await], [(2, 2), (1, 1)]);
        for archive in ["e.archive.jsonl", "e.archive.jsonl.2"] {
            assert_ends(&v, &format!("restore {archive}"), 0, "restored");
        }
        assert_eq!(edited(DLQ).await, (0, 5));
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[rstest]
#[case::ctrl_c("-INT", Some(4), 0)]
#[case::closed_terminal("-HUP", Some(4), 0)]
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
        // Even under nohup, the child of a process with a handler starts with the default action.
        let _handler = unix::signal(unix::SignalKind::hangup()).unwrap();
        let mut child = command(&v, &format!("{replay} --pause 10m"))
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        drop((child.stdout.take(), child.stderr.take()));
        eventually("messages move", async || v.ready(WORK).await > 2).await;
        send_signal(&child, signal);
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
        assert_ends(&v, &format!("{discard} --wait-for-returns 1s"), 1, "reaches no consumer");
        assert_ends(&v, &format!("{discard}/file"), 6, "can't be written");
        assert!(!directory(&v).join("audit").exists());
        assert_ends(&v, discard, 0, "every selected message was deleted\n");
        assert_ends(&v, discard, 6, "name a new file");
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
        assert_ends(&v, "replay --dry-run --first-death-queue {queue}", 3, "Selected      2 of 5");
        v.exchange("redrive.owner", "headers", []).await;
        let owner = [("cluster", "c"), ("namespace", "shop"), ("name", "mail"), ("uid", "u")];
        v.bind("redrive.owner", DLQ, "", owner.map(|(key, value)| (key, value.into()))).await;
        assert_ends(&v, "replay --yes", 6, "redrive replay mail -n shop --from");
        assert_ends(&v, "replay --dry-run --to discard --limit 1", 6, " --dry-run --to discard --limit 1\n");
        assert_eq!(v.ready(DLQ).await, 5);
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn restore_after_an_interrupted_discard_of_identical_messages_adds_only_audited_ones(
    #[values("-INT", "-KILL")] signal: &str,
) {
    in_vhost(V43, "direct-archive", async |v| {
        queues(&v, Classic).await;
        for _ in 0..5 {
            let properties = BasicProperties::default().with_message_id("0".into());
            v.channel
                .basic_publish("".into(), DLQ.into(), Default::default(), b"", properties)
                .await
                .unwrap();
        }
        v.wait_ready(DLQ, 5).await;
        let discard =
            "replay --yes --to discard --audit-file audit --archive d.archive.jsonl --batch 2 --pause 10m";
        let child = command(&v, discard).stdout(Stdio::piped()).spawn().unwrap();
        let audit = directory(&v).join("audit");
        eventually("a record", async || audit.metadata().is_ok_and(|file| file.len() > 0)).await;
        send_signal(&child, signal);
        let ended = child.wait_with_output().unwrap();
        let (is_killed, out) = (signal == "-KILL", String::from_utf8_lossy(&ended.stdout));
        let is_reduced = out.contains("only the deleted messages") && !out.contains("replay id");
        assert!(is_killed || ended.status.code() == Some(4) && is_reduced, "{out}");
        let recorded = fs::read_to_string(&audit).unwrap().lines().count();
        assert_ends(&v, "restore d.archive.jsonl", 0, &format!("{recorded} of {recorded} messages restored"));
        eventually("the broker has requeued the rest", async || v.ready(DLQ).await >= 5).await;
        assert!(is_killed || empty(&v, DLQ).await == [0; 5]);
        assert_eq!(audited_ids(&v), [0].into());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn added_headers_count_towards_the_byte_limit_of_the_target() {
    in_vhost(V43, "direct-bytes", async |v| {
        v.queue(DLQ, Classic, []).await;
        v.queue(WORK, Quorum, [("x-max-length-bytes", 6_000.into())]).await;
        for _ in 0..40 {
            v.publish("", DLQ).await;
        }
        let replay = "replay --yes --without-consumers --to queue:orders --rate 200 --deadline 4m";
        let mut child = command(&v, replay).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
        assert!(lines.any(|line| line.contains("nearly full")), "{} of 40 have arrived", v.ready(WORK).await);
        send_signal(&child, "-INT");
        assert_eq!(child.wait().unwrap().code(), Some(4));
        let moved = v.ready(WORK).await;
        assert!(moved > 0);
        v.wait_ready(DLQ, 40 - moved).await;
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn full_target_gets_no_surplus_and_its_deletion_is_reported() {
    in_vhost(V43, "direct-full", async |v| {
        v.queue(DLQ, Classic, []).await;
        let limited = [
            ("x-max-length", 5.into()),
            ("x-overflow", "reject-publish-dlx".into()),
            ("x-dead-letter-exchange", "".into()),
            ("x-dead-letter-routing-key", DLQ.into()),
        ];
        v.queue(WORK, Classic, limited).await;
        fill(&v, DLQ, 10).await;
        let replay =
            "replay --yes --without-consumers --to queue:orders --audit-file audit --rate 200 --deadline 4m";
        let mut child = command(&v, replay).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
        assert!(lines.any(|line| line.contains("nearly full")));
        v.channel.queue_delete(WORK.into(), Default::default()).await.unwrap();
        assert!(lines.any(|line| line.contains("the target queue was deleted")));
        send_signal(&child, "-INT");
        assert_eq!(child.wait().unwrap().code(), Some(4));
        assert_eq!((empty(&v, DLQ).await, audited_ids(&v)), ((4..10).collect(), (0..4).collect()));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn delayed_message_returns_to_its_work_queue_after_another_part_has_stopped() {
    in_vhost(V43, "direct-parts", async |v| {
        v.queue(DLQ, Classic, []).await;
        for (queue, next, setting, value) in [
            ("full", DLQ, "x-max-length", 0),
            ("wait", DLQ, "x-message-ttl", 0),
            (WORK, "wait", "x-max-length", 9),
        ] {
            let exchange = ("x-dead-letter-exchange", "".into());
            v.queue(
                queue,
                Classic,
                [exchange, ("x-dead-letter-routing-key", next.into()), (setting, value.into())],
            )
            .await;
        }
        v.publish("", "full").await;
        v.publish("", WORK).await;
        v.reject(WORK).await;
        v.wait_ready(DLQ, 2).await;
        assert_ends(&v, "replay --yes --without-consumers --deadline 15s", 4, "--deadline has passed");
        assert_eq!((v.ready(WORK).await, v.ready(DLQ).await), (1, 1));
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn plan_shows_the_text_of_an_error_and_warns_about_a_temporary_target() {
    in_vhost(V43, "direct-plan", async |v| {
        queues(&v, Classic).await;
        let (channel, mut headers) = (&v.channel, FieldTable::default());
        let options = QueueDeclareOptions { auto_delete: true, durable: true, ..Default::default() };
        channel.queue_declare("brief".into(), options, FieldTable::default()).await.unwrap();
        headers.insert("x-exception-message".into(), AMQPValue::LongString("db down".into()));
        let properties = BasicProperties::default().with_headers(headers);
        channel.basic_publish("".into(), DLQ.into(), Default::default(), b"", properties).await.unwrap();
        v.wait_ready(DLQ, 1).await;
        assert_ends(&v, "inspect -o json", 0, "--to queue:orders");
        assert_ends(&v, "replay --dry-run", 6, "add --to queue:orders");
        for text in ["db down", "when its last consumer stops"] {
            assert_ends(&v, "replay --dry-run --to queue:brief", 0, text);
        }
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_moves_messages_over_tls(#[values(V43, V40)] version: Version) {
    in_vhost(version, "direct-tls", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 3).await;
        let (authority, plain) = (Authority::new(), v.version.endpoint());
        let shows = Shows { identity: &authority.sign("localhost"), clients: None };
        let listen = |protocol, port| Listener::start(v.version.series(), port, protocol, None, &shows);
        let (https, amqps) =
            (listen(Protocol::Management, plain.management.port), listen(Protocol::Amqp, plain.amqp.port));
        fs::create_dir_all(directory(&v)).unwrap();
        fs::write(directory(&v).join("ca"), authority.pem()).unwrap();
        let words = format!(
            "replay --yes --without-consumers --to queue:{WORK} --audit-file audit --ca ca --queue {DLQ} \
             --broker https://{}@localhost:{} --amqp amqps://localhost:{} --vhost {}",
            plain.credentials.username, https.port, amqps.port, v.name
        );
        let mut replay = redrive(&Vec::from_iter(words.split(' ')));
        replay.env("REDRIVE_BROKER_PASSWORD", &plain.credentials.password).current_dir(directory(&v));
        let Ended { code, out, err } = replay.output().unwrap().into();
        assert_eq!(code, 0, "{out}{err}");
        assert_eq!((empty(&v, WORK).await, audited_ids(&v)), (vec![0, 1, 2], [0, 1, 2].into()));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ordinary_replay_asks_once() {
    in_vhost(V43, "direct-brief", async |v| {
        v.queue(DLQ, Classic, []).await;
        v.bind("amq.fanout", DLQ, "", []).await;
        v.queue(WORK, Classic, [("x-dead-letter-exchange", "amq.fanout".into())]).await;
        fill(&v, WORK, 2).await;
        for count in 1..=2 {
            v.reject(WORK).await;
            v.wait_ready(DLQ, count).await;
        }
        let consumer =
            v.channel.basic_consume(WORK.into(), "".into(), Default::default(), Default::default());
        let handled = tokio::spawn(consumer.await.unwrap().for_each(async |delivery| {
            delivery.unwrap().ack(Default::default()).await.unwrap();
        }));
        let is_listed = async || v.management.consumers_of(&v.name, WORK).await.unwrap().unwrap().len() == 1;
        eventually("the statistics list the consumer", is_listed).await;

        let Ended { code, out, .. } = feed(&mut on_screen(&command(&v, "replay")), "y\n").into();

        assert_eq!(code, 0, "{out}");
        assert_one_question(&out);
        handled.abort();
        fs::remove_dir_all(directory(&v)).unwrap();
    })
    .await;
}
