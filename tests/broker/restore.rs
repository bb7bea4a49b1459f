//! `redrive restore`, and exports that miss messages.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use lapin::BasicProperties;
use lapin::options::{BasicGetOptions, BasicPublishOptions};
use lapin::types::{AMQPValue, FieldTable};
use redrive_brokers::rabbitmq::convert;
use redrive_brokers::rabbitmq::replay::lock;
use redrive_dead_letter::message::HeaderValue;
use redrive_topology::model::QueueType::{self, Classic, Quorum};

use crate::command::{Ended, feed, redrive};
use crate::readable_queue::{fill, readable};
use crate::support::Version::V43;
use crate::support::{Vhost, header, in_vhost, open_channel};

const RELEASED: &str =
    include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/f263f3a/export.jsonl"));

fn command(v: &Vhost, arguments: &[&str], queue: &str) -> Command {
    let broker = std::env::var("REDRIVE_BROKER_43_URI").unwrap();
    let amqp = format!("amqp://{}", v.version.endpoint().amqp_address());
    let mut command = redrive(arguments);
    command.args(["--broker", &broker, "--amqp", &amqp, "--vhost", &v.name, "--queue", queue]);
    command
}

fn run(v: &Vhost, arguments: &[&str], queue: &str, input: &str) -> Ended {
    feed(&mut command(v, arguments, queue), input).into()
}

/// An export with bodies of these sizes.
fn export_of(sizes: &[usize]) -> String {
    let line = |size: &usize| {
        let body = "x".repeat(*size);
        format!(r#"{{"exchange":"","routingKey":"q","properties":{{}},"headers":{{}},"body":"{body}"}}"#)
            + "\n"
    };
    sizes.iter().map(line).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_dead_letter_equals_the_exported_one_and_is_not_copied_by_cc() {
    in_vhost(V43, "restore", async |v| {
        v.queue("work", Classic, [("x-dead-letter-exchange", "amq.fanout".into())]).await;
        v.queue("dlq", Classic, []).await;
        v.queue("copy", Classic, []).await;
        v.bind("amq.fanout", "dlq", "", []).await;
        let mut headers = FieldTable::default();
        headers.insert("small".into(), AMQPValue::ShortInt(7));
        headers.insert("float".into(), AMQPValue::Float(1.0));
        headers.insert("CC".into(), AMQPValue::FieldArray(vec![AMQPValue::LongString("work".into())].into()));
        v.publish_with("", "work", headers).await;
        v.reject("work").await;
        v.wait_ready("dlq", 1).await;
        let ended =
            run(&v, &["restore", "-", "-j", "a real order"], "copy", &run(&v, &["export"], "dlq", "").out);
        assert!(ended.code == 0 && ended.err.contains("CC and BCC"), "{}", ended.err);
        let [mut old, mut new] = [v.wait("dlq").await, v.wait("copy").await].map(convert::message);
        let justification = new.properties.headers.as_mut().unwrap().remove("x-redrive-restored-for");
        assert_eq!(justification, Some("a real order".into()));
        for name in ["x-redrive-restored-at", "x-redrive-restored-by", "x-redrive-restored-from"] {
            new.properties.headers.as_mut().unwrap().remove(name).expect(name);
        }
        let headers = old.properties.headers.as_mut().unwrap();
        headers.remove("CC");
        headers.insert("x-redrive-arrival-exchange".to_owned(), HeaderValue::from("amq.fanout"));
        headers.insert("x-redrive-arrival-key".to_owned(), HeaderValue::from("work"));
        assert_eq!((new.properties, new.body, v.ready("work").await), (old.properties, old.body, 0));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn second_restore_adds_only_the_missing_messages_unless_duplicates_are_allowed() {
    in_vhost(V43, "restore-twice", async |v| {
        v.queue("dlq", Quorum, [("x-delivery-limit", (-1).into())]).await;
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/f263f3a/export.jsonl");
        assert_eq!(run(&v, &["restore", file, "--skip-lines", "2"], "dlq", "").code, 0);

        for (flags, restored, queued) in [(&[][..], 1, 3), (&[], 0, 3), (&["--allow-duplicates"], 3, 6)] {
            let ended = run(&v, &[&["restore", file], flags].concat(), "dlq", "");
            assert!(
                ended.out.contains(&format!("{restored} of 3 messages restored")),
                "{}{}",
                ended.out,
                ended.err
            );
            v.wait_ready("dlq", queued).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_count_towards_the_byte_limit_of_a_quorum_queue() {
    in_vhost(V43, "restore-headers", async |v| {
        v.queue("quorum", Quorum, [("x-max-length-bytes", 1_500.into()), ("x-delivery-limit", (-1).into())])
            .await;
        v.queue("classic", Classic, [("x-max-length-bytes", 1_500.into())]).await;
        for (queue, expected) in [("quorum", (1, 0)), ("classic", (0, 3))] {
            let ended = run(&v, &["restore", "-"], queue, RELEASED);
            assert_eq!((ended.code, v.ready(queue).await), expected, "{}", ended.err);
        }
    })
    .await;
}

/// The three bodies have nine bytes.
#[rstest::rstest]
#[case(&["restore", "-", "--allow-duplicates"], RELEASED, 1, "may not fit")]
#[case(&["replay", "--adaptive", "--dry-run"], "", 6, "near its limit")]
#[tokio::test(flavor = "multi_thread")]
async fn messages_missing_from_the_statistics_count_towards_the_byte_limit(
    #[case] next: &[&str],
    #[case] input: &str,
    #[case] code: i32,
    #[case] reason: &str,
) {
    in_vhost(V43, "restore-twice", async |v| {
        v.queue("q", Classic, [("x-max-length-bytes", 15.into())]).await;
        assert_eq!(run(&v, &["restore", "-"], "q", RELEASED).code, 0);
        let ended = run(&v, next, "q", input);
        assert!(ended.code == code && ended.err.replace('\n', " ").contains(reason), "{}", ended.err);
        assert_eq!(v.ready("q").await, 3);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_export_is_checked_first_and_continues_after_a_full_queue() {
    in_vhost(V43, "restore-full", async |v| {
        v.queue("drops", Classic, [("x-max-length", 2.into())]).await;
        v.queue("full", Classic, [("x-max-length", 2.into()), ("x-overflow", "reject-publish".into())]).await;
        v.queue("expires", Classic, [("x-message-ttl", 60_000.into())]).await;
        for (queue, input, reason, ready) in [
            ("expires", RELEASED, "use --accept-loss expiry\n", 0),
            ("drops", RELEASED, "drops its oldest messages when it is full", 0),
            ("full", &RELEASED[..RELEASED.len() - 9], "line 3: the line ends inside", 0),
            ("full", RELEASED, "2 of 3 messages restored. To continue, use --from-line 3", 2),
        ] {
            let ended = run(&v, &["restore", "-"], queue, input);
            assert!(ended.code == 1 && ended.err.contains(reason), "{}", ended.err);
            assert_eq!(v.ready(queue).await, ready);
        }
        let accepted = run(&v, &["restore", "-", "--accept-loss", "expiry"], "expires", RELEASED);
        assert!(accepted.code == 0 && accepted.err.contains("for 1m expires"), "{}", accepted.err);
        assert_eq!([v.wait("full").await.data, v.wait("full").await.data], [b"m0 ", b"m1 "]);
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/f263f3a/export.jsonl");
        let ended = run(&v, &["restore", file, "--from-line", "3"], "full", "");
        assert_eq!(ended.out, "full: 1 of 1 messages restored\n", "{}", ended.err);
        let last = v.wait("full").await;
        assert_eq!(
            (&last.data[..], header(&last, "x-last-death-queue").unwrap().as_str()),
            (&b"m2 "[..], "none.queue")
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_waits_for_the_lock_and_then_counts_the_room() {
    in_vhost(V43, "restore-lock", async |v| {
        v.queue("q", Classic, [("x-max-length", 3.into())]).await;
        let (reader, _) = open_channel(V43, &v.name).await;
        lock::acquire(&reader, &V43.endpoint(), &v.name, "q").await.unwrap();
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/8379fc7/discard.archive.jsonl");
        let mut restore = command(&v, &["restore", file], "q").stderr(Stdio::piped()).spawn().unwrap();
        let mut errors = BufReader::new(restore.stderr.take().unwrap()).lines().map(Result::unwrap);
        assert!(errors.any(|line| line.starts_with("waiting up to")));
        for _ in 0..3 {
            v.publish("", "q").await;
        }
        lock::unlock(&reader, "q").await;
        assert!(errors.any(|line| line.contains("drops its oldest messages when it is full")));
        assert_eq!(restore.wait().unwrap().code(), Some(1));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn body_above_the_size_limit_is_named_and_the_advice_duplicates_nothing() {
    in_vhost(V43, "restore-large", async |v| {
        v.queue("q", Classic, []).await;
        let export = export_of(&[5, 5, 17 << 20, 5]);
        let ended = run(&v, &["restore", "-"], "q", &export);
        assert!(ended.err.contains("line 3: the body exceeds"), "{}", ended.err);
        assert!(
            ended.err.ends_with("2 of 4 messages restored. To continue, use --from-line 3\n"),
            "{}",
            ended.err
        );
        let ended = run(&v, &["restore", "-", "--from-line", "3", "--skip-lines", "3"], "q", &export);
        assert_eq!((ended.code, v.ready("q").await), (0, 3), "{}", ended.err);
    })
    .await;
}

/// The totals of the quorum queue are outdated throughout.
#[rstest::rstest]
#[case(Classic, "2 messages were not read, because another client holds them")]
#[case(Quorum, "unacknowledged: stop")]
#[tokio::test(flavor = "multi_thread")]
async fn export_is_incomplete_exactly_while_another_client_holds_messages(
    #[case] kind: QueueType,
    #[case] reason: &str,
) {
    in_vhost(V43, "export-held", async |v| {
        readable(&v, "q", kind).await;
        fill(&v, "q", 5).await;
        let (_connection, holder) = open_channel(V43, &v.name).await;
        for _ in 0..2 {
            holder.basic_get("q".into(), BasicGetOptions::default()).await.unwrap().unwrap();
        }
        let ended = run(&v, &["export"], "q", "");
        assert!(ended.code == 2 && ended.err.contains(reason), "{}", ended.err);
        holder.close(200, "OK".into()).await.unwrap();
        v.wait_ready("q", 5).await;
        let ended = run(&v, &["export"], "q", "");
        assert_eq!(
            (ended.code, ended.err.as_str()),
            (0, "q: 5 of 5 messages exported; all stay in the queue\n")
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn export_reports_messages_that_expire_during_the_read() {
    in_vhost(V43, "export-expired", async |v| {
        v.queue("q", Classic, []).await;
        // A message expires only at the head of its queue.
        v.publish("", "q").await;
        let expiring = BasicProperties::default().with_expiration("1".into());
        let publish =
            v.channel.basic_publish("".into(), "q".into(), BasicPublishOptions::default(), b"", expiring);
        publish.await.unwrap().await.unwrap();
        let ended = run(&v, &["export"], "q", "");
        assert!(ended.err.starts_with("q: 1 of 2 messages exported\n"), "{}", ended.err);
        assert!(ended.code == 2 && ended.err.contains("the broker expired it"), "{}", ended.err);
    })
    .await;
}
