//! Each test provokes a refusal, does what it advises, and tries again.

use redrive_testkit::tls_listener::evaluate;
use redrive_topology::model::QueueType::{Classic, Quorum};
use rstest::rstest;
use serde_json::{Value, json};

use super::{command, inspect};
use crate::command::{Ended, feed};
use crate::replay_queues::{empty, fill};
use crate::support::Version::{V40, V43};
use crate::support::*;

async fn put(v: &Vhost, kind: &str, name: &str, body: Value) {
    let answer = v.raw("PUT", &format!("/{kind}/{}/{name}", v.name), Some(body)).await;
    assert!(answer.0 < 300, "{answer:?}");
}

fn replay(v: &Vhost, queue: &str, flags: &str) -> Ended {
    let audit = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{}.audit", v.name));
    let mut replay = command(v.version, &v.name, "replay", queue);
    replay.args(["--yes", "--without-consumers", "--wait-for-returns", "0s", "--no-archive", "--audit-file"]);
    let output = replay.arg(&audit).args(flags.split(' ')).output().unwrap();
    let _ = std::fs::remove_file(audit);
    output.into()
}

fn unwrapped(ended: &Ended) -> String {
    Vec::from_iter(ended.out.split_whitespace().chain(ended.err.split_whitespace())).join(" ")
}

#[track_caller]
fn assert_advises(ended: &Ended, remedy: &str) {
    assert!(ended.code != 0 && unwrapped(ended).contains(remedy), "{}", unwrapped(ended));
}

#[track_caller]
fn assert_succeeds(ended: &Ended) {
    assert_eq!(ended.code, 0, "{}", unwrapped(ended));
}

/// Declares `work`, and its DLQ with 20 messages, which is the limit of its arguments.
async fn full_dlq(v: &Vhost, mut arguments: Value) {
    arguments["x-max-length"] = json!(20);
    arguments["x-overflow"] = json!("drop-head");
    put(v, "queues", "dlq", json!({"durable": true, "arguments": arguments})).await;
    v.queue(
        "work",
        Classic,
        [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "dlq".into())],
    )
    .await;
    fill(v, "dlq", 20).await;
}

fn unlimited_quorum() -> Value {
    json!({"x-queue-type": "quorum", "x-delivery-limit": -1})
}

#[tokio::test(flavor = "multi_thread")]
async fn full_classic_dlq_is_reported_by_import_and_replayed_from_its_head() {
    in_vhost(V43, "full-head", async |v| {
        full_dlq(&v, json!({})).await;
        let import = command(V43, &v.name, "import", "work").args(["--external", "-n", "shop"]).output();
        let warnings = Ended::from(import.unwrap()).err;
        assert!(warnings.contains("no policy raises a limit in its arguments"), "{warnings}");
        assert_succeeds(&replay(&v, "dlq", "--to queue:work --limit 2"));
        assert_succeeds(&replay(&v, "dlq", "--to queue:work --rate 100"));
        assert_eq!(empty(&v, "work").await, Vec::from_iter(0..20));
    })
    .await;
}

#[rstest]
#[case::selection(json!({}), "--message-id 7", vec![7])]
#[case::quorum(unlimited_quorum(), "--limit 2", vec![0, 1])]
#[tokio::test(flavor = "multi_thread")]
async fn replay_that_could_push_out_dead_letters_runs_after_an_export(
    #[case] arguments: Value,
    #[case] selection: &str,
    #[case] selected: Vec<usize>,
) {
    in_vhost(V43, "full-export", async |v| {
        full_dlq(&v, arguments).await;
        let refused = replay(&v, "dlq", &format!("--to queue:work {selection}"));
        assert_advises(
            &refused,
            "redrive export, so that you can restore them, and then use --accept-loss dlq-overflow",
        );
        let export = Ended::from(command(V43, &v.name, "export", "dlq").output().unwrap());
        assert_succeeds(&export);
        assert_eq!(export.out.lines().count(), 20);
        assert_succeeds(&replay(
            &v,
            "dlq",
            &format!("--to queue:work --accept-loss dlq-overflow {selection}"),
        ));
        assert_eq!(empty(&v, "work").await, selected);
        assert_eq!(empty(&v, "dlq").await.len(), 20 - selected.len());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn full_quorum_dlq_is_replayed_after_a_policy_overrides_its_overflow() {
    in_vhost(V43, "full-policy", async |v| {
        full_dlq(&v, unlimited_quorum()).await;
        assert_advises(
            &replay(&v, "dlq", "--to queue:work"),
            "set overflow to reject-publish in a new policy",
        );
        put(&v, "policies", "own", json!({"pattern": "^dlq$", "definition": {"overflow": "reject-publish"}}))
            .await;
        assert_succeeds(&replay(&v, "dlq", "--to queue:work --rate 100"));
        assert_eq!(empty(&v, "work").await, Vec::from_iter(0..20));
    })
    .await;
}

#[rstest]
#[case::delivery_limit("policies", json!({"delivery-limit": 3}), "set delivery-limit to -1 in a copy of the policy", json!({"delivery-limit": -1}))]
#[case::delayed_retry(
    "operator-policies",
    json!({"delayed-retry-type": "all", "delayed-retry-min": 60_000}),
    "set delayed-retry-type to disabled in a copy of the operator policy",
    json!({"delayed-retry-type": "disabled", "delayed-retry-min": 60_000})
)]
#[tokio::test(flavor = "multi_thread")]
async fn queue_is_read_after_a_shared_policy_is_copied(
    #[case] kind: &str,
    #[case] shared: Value,
    #[case] remedy: &str,
    #[case] copy: Value,
) {
    in_vhost(V43, "copied", async |v| {
        put(&v, kind, "all", json!({"pattern": ".*", "apply-to": "queues", "definition": shared})).await;
        v.queue("dlq", Quorum, [("x-delivery-limit", (-1).into())]).await;
        fill(&v, "dlq", 3).await;
        assert_advises(&inspect(&v, "dlq", &[]), remedy);
        put(
            &v,
            kind,
            "own",
            json!({"pattern": "^dlq$", "apply-to": "queues", "priority": 1, "definition": copy}),
        )
        .await;
        assert_succeeds(&inspect(&v, "dlq", &[]));
        v.wait_ready("dlq", 3).await;
    })
    .await;
}

#[rstest]
#[case::auto_delete(json!({"durable": true, "auto_delete": true}))]
#[case::single_active(json!({"durable": true, "arguments": {"x-single-active-consumer": true}}))]
#[case::delivery_limit(json!({"durable": true, "arguments": {"x-queue-type": "quorum", "x-delivery-limit": 0}}))]
#[tokio::test(flavor = "multi_thread")]
async fn messages_behind_an_immutable_setting_are_read_after_a_shovel(#[case] queue: Value) {
    in_vhost(V43, "shovel", async |v| {
        put(&v, "queues", "dlq", queue).await;
        fill(&v, "dlq", 20).await;
        assert_advises(&inspect(&v, "dlq", &[]), "with a shovel");
        v.queue("spare", Classic, []).await;
        // An address without a host is the broker's own node.
        let uri = format!("amqp:///{}", v.name);
        let shovel = json!({"src-uri": uri, "src-queue": "dlq", "dest-uri": uri, "dest-queue": "spare"});
        put(&v, "parameters/shovel", "rescue", json!({"value": shovel})).await;
        v.wait_ready("spare", 20).await;
        assert_succeeds(&inspect(&v, "spare", &[]));
        assert_eq!(empty(&v, "spare").await, Vec::from_iter(0..20));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_is_replayed_after_a_restore_into_a_queue_with_room() {
    in_vhost(V43, "stream-copy", async |v| {
        put(&v, "queues", "dlq", json!({"durable": true, "arguments": {"x-queue-type": "stream"}})).await;
        let limit = |length: u32| json!({"pattern": "^spare$", "definition": {"max-length": length}});
        put(&v, "policies", "own", limit(1)).await;
        v.queue("spare", Classic, []).await;
        v.queue("small", Classic, [("x-max-length", 1.into())]).await;
        v.queue("work", Classic, []).await;
        v.publish("", "dlq").await;
        v.publish("", "dlq").await;
        assert_advises(&replay(&v, "dlq", "--to queue:work"), "redrive export and redrive restore");

        let export = command(V43, &v.name, "export", "dlq").output().unwrap().stdout;
        let restore = |queue| Ended::from(feed(command(V43, &v.name, "restore", queue).arg("-"), &export));
        assert_advises(&restore("small"), "full: choose a queue without a limit");
        assert_advises(&restore("spare"), r#"raise max-length in the policy "own""#);
        put(&v, "policies", "own", limit(100)).await;
        assert_succeeds(&restore("spare"));
        assert_succeeds(&replay(&v, "spare", "--to queue:work"));
        v.wait_ready("work", 2).await;
    })
    .await;
}

/// Tests that change the node's configuration.
mod alone {
    use super::*;

    /// A setting of a node, which gets its previous value again when this is dropped.
    struct NodeSetting {
        version: Version,
        key: &'static str,
        previous: String,
    }

    impl NodeSetting {
        /// `key` is the application and its parameter, in Erlang.
        fn set(version: Version, key: &'static str, value: &str) -> Self {
            let erlang =
                format!("Old = application:get_env({key}, []), application:set_env({key}, {value}), Old.");
            Self { version, key, previous: evaluate(version.series(), &erlang) }
        }
    }

    impl Drop for NodeSetting {
        fn drop(&mut self) {
            evaluate(
                self.version.series(),
                &format!("application:set_env({}, {}).", self.key, self.previous.trim()),
            );
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn delivery_limit_is_lifted_with_the_settings_of_amazon_mq() {
        in_vhost(V43, "amazon", async |v| {
            let mut limits = json!({"max-length": 8_000_000, "overflow": "reject-publish"});
            put(
                &v,
                "policies",
                "defaults",
                json!({"pattern": ".*", "apply-to": "quorum_queues", "definition": limits}),
            )
            .await;
            put(
                &v,
                "operator-policies",
                "provider",
                json!({"pattern": "^fixed$", "definition": {"delivery-limit": 5}}),
            )
            .await;
            v.queue("dlq", Quorum, []).await;
            v.queue("fixed", Quorum, []).await;
            let _restriction = NodeSetting::set(
                V43,
                "rabbitmq_management, restrictions",
                "[{operator_policy_changes, [{disabled, true}]}]",
            );

            assert_advises(&inspect(&v, "dlq", &[]), "--lift-delivery-limit");
            assert_succeeds(&inspect(&v, "dlq", &["--lift-delivery-limit"]));
            limits["delivery-limit"] = json!(-1);
            eventually("the queue keeps the default limits", async || {
                v.raw_queue("dlq", "").await["effective_policy_definition"] == limits
            })
            .await;

            let refused = inspect(&v, "fixed", &["--lift-delivery-limit"]);
            assert_advises(&refused, "with a shovel");
            assert!(!refused.err.contains("rabbitmqctl"), "{}", refused.err);
        })
        .await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn replay_exceeds_the_consumer_timeout_of_a_node_only_once() {
        in_vhost(V40, "node-timeout", async |v| {
            v.queue("dlq", Classic, []).await;
            v.queue("work", Classic, []).await;
            fill(&v, "dlq", 31).await;
            let _timeout = NodeSetting::set(V40, "rabbit, consumer_timeout", "4000");
            let _interval = NodeSetting::set(V40, "rabbit, channel_tick_interval", "500");
            // The replay holds the first message, which is not selected.
            let ids = String::from_iter((1..31).map(|id| format!(" --message-id {id}")));
            let on_timeout = "{rabbit_channel, handle_consumer_timed_out, 3}";
            evaluate(V40.series(), &format!("erlang:trace_pattern({on_timeout}, true, [call_count])."));
            assert_succeeds(&replay(&v, "dlq", &format!("--to queue:work --rate 2{ids}")));
            let timeouts =
                evaluate(V40.series(), &format!("element(2, erlang:trace_info({on_timeout}, call_count))."));
            assert_eq!(timeouts.trim(), "1");
            assert_eq!(empty(&v, "dlq").await, [0]);
        })
        .await;
    }
}
