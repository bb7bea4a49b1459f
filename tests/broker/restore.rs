//! `redrive restore`.

use lapin::types::{AMQPValue, FieldTable};
use redrive::broker::convert;
use redrive::replay::message::HeaderValue;
use redrive::topology::model::QueueType::{Classic, Quorum};

use crate::command::{Ended, feed, redrive};
use crate::support::Version::V43;
use crate::support::{Vhost, header, in_vhost};

const RELEASED: &str =
    include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/f263f3a/export.jsonl"));

fn run(v: &Vhost, arguments: &[&str], queue: &str, input: &str) -> Ended {
    let broker = std::env::var("REDRIVE_BROKER_43_URI").unwrap();
    let amqp = format!("amqp://{}", v.version.endpoint().amqp_address());
    let flags = ["--broker", &broker, "--amqp", &amqp, "--vhost", &v.name, "--queue", queue];
    feed(redrive(arguments).args(flags), input).into()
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
        let ended = run(&v, &["restore", "-"], "copy", &run(&v, &["export"], "dlq", "").out);
        assert!(ended.code == 0 && ended.err.contains("CC and BCC"), "{}", ended.err);
        let [mut old, new] = [v.wait("dlq").await, v.wait("copy").await].map(convert::message);
        let headers = old.properties.headers.as_mut().unwrap();
        headers.remove("CC");
        headers.insert("x-redrive-arrival-exchange".to_owned(), HeaderValue::from("amq.fanout"));
        headers.insert("x-redrive-arrival-key".to_owned(), HeaderValue::from("work"));
        assert_eq!((new.properties, new.body, v.ready("work").await), (old.properties, old.body, 0));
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
#[case(&["restore", "-"], RELEASED, "may exceed that")]
#[case(&["export"], "", "near its limit")]
#[tokio::test(flavor = "multi_thread")]
async fn messages_that_the_statistics_lack_count_towards_the_byte_limit(
    #[case] next: &[&str],
    #[case] input: &str,
    #[case] reason: &str,
) {
    in_vhost(V43, "restore-twice", async |v| {
        v.queue("q", Classic, [("x-max-length-bytes", 15.into())]).await;
        assert_eq!(run(&v, &["restore", "-"], "q", RELEASED).code, 0);
        let ended = run(&v, next, "q", input);
        assert!(ended.code == 1 && ended.err.contains(reason), "{}", ended.err);
        assert_eq!(v.ready("q").await, 3);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_export_is_checked_first_and_continues_after_a_full_queue() {
    in_vhost(V43, "restore-full", async |v| {
        v.queue("drops", Classic, [("x-max-length", 2.into())]).await;
        v.queue("full", Classic, [("x-max-length", 2.into()), ("x-overflow", "reject-publish".into())]).await;
        for (queue, input, reason, ready) in [
            ("drops", RELEASED, "drops its oldest messages above 2", 0),
            ("full", &RELEASED[..RELEASED.len() - 9], "line 3: the line ends inside", 0),
            ("full", RELEASED, "2 of 3 messages restored. To continue, use --from-line 3", 2),
        ] {
            let ended = run(&v, &["restore", "-"], queue, input);
            assert!(ended.code == 1 && ended.err.contains(reason), "{}", ended.err);
            assert_eq!(v.ready(queue).await, ready);
        }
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
