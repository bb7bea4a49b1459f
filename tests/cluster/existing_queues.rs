//! Pipelines on queues that an application has declared. `existing_queues.json` has topologies modelled on public
//! projects, each with its way of failing messages.

use std::collections::BTreeSet;
use std::process::Command;

use futures::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use lapin::types::{AMQPValue, FieldTable};
use redrive_resources::DlqReplay;
use rstest::rstest;
use serde_json::{Value, json};

use crate::import::run_import;
use crate::inspect::{ids, run};
use crate::support::amqp::{Wire, id, numbered};
use crate::support::eventually;
use crate::support::replays::text_of;
use crate::support::world::{SECRET, World, describe, message};

fn text<'a>(value: &'a Value, key: &str) -> &'a str {
    value[key].as_str().unwrap()
}

/// A vhost with the topology of a case, and its traffic.
async fn declare(version: &str, case: &str) -> (World, Value) {
    let mut world = World::for_replays_on(version, &format!("existing-{}", &case[..2])).await;
    let cases: Value = serde_json::from_str(include_str!("existing_queues.json")).unwrap();
    world.broker.post(&["definitions", &world.vhost], cases[case]["definitions"].clone()).await;
    world.start();
    (world, cases[case]["traffic"].clone())
}

fn with_headers(id: &str, headers: &[(&str, &str)]) -> BasicProperties {
    let mut table = FieldTable::default();
    for (name, value) in headers {
        table.insert((*name).into(), AMQPValue::LongString((*value).into()));
    }
    BasicProperties::default().with_message_id(id.into()).with_headers(table)
}

/// Lets three messages of a work queue fail as its application does. Returns the consumer of the work queue.
async fn fail(wire: &Wire, how: &str, queue: &Value) -> lapin::Consumer {
    let [work, dlq, exchange, key] = ["work", "dlq", "exchange", "key"].map(|name| text(queue, name));
    let mut consumer = wire.deliveries(work).await;
    for number in 0..3 {
        let id = format!("{work}-{number}");
        wire.publish(exchange, key, vec![with_headers(&id, &[])]).await;
        let delivery = consumer.next().await.unwrap().unwrap();
        let spring = [
            ("x-original-exchange", exchange),
            ("x-original-routingKey", key),
            ("x-exception-message", "no stock"),
        ];
        match how {
            "reject" => drop(delivery.reject(BasicRejectOptions::default()).await.unwrap()),
            "client" => wire.publish("failed", key, vec![with_headers(&id, &[])]).await,
            "spring" => wire.publish("DLX", work, vec![with_headers(&id, &spring)]).await,
            _ => wire.publish(dlq, "", vec![with_headers(&id, &[("NServiceBus.FailedQ", work)])]).await,
        }
        if how != "reject" {
            delivery.ack(BasicAckOptions::default()).await.unwrap();
        }
    }
    consumer
}

/// Sets the policy that an error prints, with the arguments that a shell would pass to `rabbitmqctl`.
async fn set_printed_policy(world: &World, error: &str) {
    let command = &error[error.find("rabbitmqctl").unwrap_or_else(|| panic!("{error}"))..];
    let script = format!("rabbitmqctl() {{ printf '%s\\n' \"$@\"; }}; {command}");
    let printed =
        String::from_utf8(Command::new("sh").args(["-c", &script]).output().unwrap().stdout).unwrap();
    let words: Vec<&str> = printed.lines().collect();
    let [
        "set_operator_policy",
        "-p",
        vhost,
        "--apply-to",
        kind,
        "--priority",
        priority,
        name,
        pattern,
        definition,
    ] = words[..]
    else {
        panic!("{words:?}")
    };
    let [priority, definition] = [priority, definition].map(|json| json.parse::<Value>().unwrap());
    let policy =
        json!({"pattern": pattern, "apply-to": kind, "priority": priority, "definition": definition});
    world.broker.put(&["operator-policies", vhost, name], policy).await;
}

/// The report of a pipeline, after the delivery limit of its DLQ was lifted if necessary.
async fn inspect(world: &World, pipeline: &str) -> Value {
    let arguments = ["inspect", pipeline, "-n", &world.namespace, "-o", "json"];
    let mut ended = run(&arguments, &[]).await;
    if ended.0 != 0 {
        set_printed_policy(world, &ended.2).await;
        ended = run(&arguments, &[]).await;
    }
    ended.1.parse().unwrap_or_else(|_| panic!("{ended:?}"))
}

/// Applies what `import` writes, and returns the name of each pipeline with that of its work queue.
async fn import(world: &World, arguments: &[&str]) -> Vec<(String, String)> {
    let (manifests, _, _) = run_import(world, &[&["--secret", SECRET], arguments].concat()).await;
    let mut names = Vec::new();
    for manifest in manifests {
        let name = text(&manifest["metadata"], "name").to_owned();
        names.push((name.clone(), text(&manifest["spec"]["source"]["queue"], "name").to_owned()));
        world.create(manifest).await;
        world.ready(&name).await;
    }
    names
}

async fn replay(world: &World, name: &str, pipeline: &str, select: Value) {
    let spec =
        json!({"pipelineRef": {"name": pipeline}, "select": select, "guard": {"waitForReturns": "0s"}});
    world.replay(name, spec).await;
}

fn checks(replay: &DlqReplay) -> Vec<&str> {
    let findings = &replay.status.as_ref().unwrap().plan.as_ref().unwrap().findings;
    findings.iter().map(|finding| finding.code.as_str()).collect()
}

#[rstest]
#[case("43", "01-direct-dlx", true)]
#[case("43", "02-default-exchange", false)]
#[case("43", "03-policy-default-exchange", false)]
#[case("43", "04-policy-for-all", true)]
#[case("40", "05-transient-dlq", true)]
#[case("43", "06-direct-dlx", true)]
#[case("43", "07-default-exchange", false)]
#[case("43", "08-fanout-dlx", true)]
#[case("43", "10-default-exchange-retry", false)]
#[case("43", "12-default-exchange", false)]
#[case("43", "14-direct-dlx-work-ttl", true)]
#[case("43", "15-quorum-shared-delays", true)]
#[case("43", "17-quorum-direct-dlx", true)]
#[case("40", "18-quorum-dlq-each", true)]
#[case("43", "21-quorum-capped", true)]
#[case("43", "22-client-publishes", true)]
#[case("43", "23-spring-cloud-stream", true)]
#[case("43", "24-shared-error-queue", true)]
#[tokio::test]
async fn replay_returns_each_message_to_its_queue_with_its_routing_key(
    #[case] version: &str,
    #[case] case: &str,
    #[case] is_external: bool,
) {
    let (world, traffic) = declare(version, case).await;
    let (wire, queues) = (Wire::open(&world).await, traffic["queues"].as_array().unwrap());
    let mut consumers = Vec::new();
    for queue in queues {
        consumers.push(fail(&wire, text(&traffic, "how"), queue).await);
    }
    let before: BTreeSet<String> = world.broker.contents(&world.vhost).await.into_iter().collect();
    let pipelines = import(&world, &[]).await;
    assert_eq!(pipelines.len(), queues.len(), "{pipelines:?}");

    for (queue, mut consumer) in queues.iter().zip(consumers) {
        let work = text(queue, "work");
        let (pipeline, _) = pipelines.iter().find(|(_, queue)| queue == work).unwrap();
        assert_eq!(world.get(pipeline).await.spec.has_external_dlq(), is_external);
        let report = inspect(&world, pipeline).await;
        assert_eq!((&report["queue"], &report["causes"][0]["count"]), (&queue["dlq"], &json!(3)), "{report}");
        replay(&world, pipeline, pipeline, json!({"causes": [report["causes"][0]["id"]]})).await;
        let ended = world.until_phase(pipeline, "Completed").await;
        assert_eq!(ended.summary().unwrap().replayed, 3);
        let names_no_queue = text(&traffic, "how") == "client";
        assert_eq!(checks(&ended).contains(&"QueueAssumed"), names_no_queue);
        for number in 0..3 {
            let delivery = consumer.next().await.unwrap().unwrap();
            assert_eq!(
                (id(&delivery), delivery.routing_key.as_str()),
                (format!("{work}-{number}"), text(queue, "key"))
            );
            delivery.ack(BasicAckOptions::default()).await.unwrap();
        }
    }
    let after: BTreeSet<String> = world.broker.contents(&world.vhost).await.into_iter().collect();
    assert_eq!(before.difference(&after).next(), None);
    let added: Vec<&String> =
        after.difference(&before).filter(|line| !line.contains("redrive.lock")).collect();
    assert!(!is_external || added.iter().all(|line| line.contains(".return.replay")), "{added:#?}");
    world.leave().await;
}

#[tokio::test]
async fn a_replay_is_refused_if_a_second_failure_would_lose_its_messages() {
    let (world, traffic) = declare("43", "04-policy-for-all").await;
    let wire = Wire::open(&world).await;
    let mut consumer = fail(&wire, "reject", &traffic["queues"][0]).await;
    // This message reached the DLQ with the key `jobs`, but was first published with another key.
    let copy =
        with_headers("retried", &[("x-original-exchange", "in"), ("x-original-routingKey", "job.new")]);
    wire.publish("dlx", "jobs", vec![copy]).await;
    import(&world, &[]).await;
    replay(&world, "all", "jobs", json!({})).await;
    let refused = world.until_phase("all", "PreflightFailed").await;
    assert!(checks(&refused).contains(&"FailuresDropped"));
    assert!(text_of(&refused, "Succeeded").contains("routes the key \"job.new\" to no queue"));

    world.broker.bind(&world.vhost, "dlx", "q", "jobs.dead", "job.new").await;
    world.broker.bind(&world.vhost, "amq.direct", "q", "jobs", "job.again").await;
    world.edit("jobs", json!({"replayPolicy": {"allowedTargets": ["WorkQueue", "Exchange"]}})).await;
    let to = json!({"exchange": {"name": "amq.direct", "routingKey": "job.again"}});
    world.replay("other-key", json!({"pipelineRef": {"name": "jobs"}, "to": to})).await;
    assert!(checks(&world.until_phase("other-key", "PreflightFailed").await).contains(&"FailuresDropped"));

    replay(&world, "bound", "jobs", json!({})).await;
    world.until_phase("bound", "Completed").await;
    for _ in 0..4 {
        consumer.next().await.unwrap().unwrap().reject(BasicRejectOptions::default()).await.unwrap();
    }
    world.until_messages(&[("jobs.dead", 4)]).await;
    world.leave().await;
}

#[tokio::test]
async fn a_signed_symfony_message_is_read_with_a_warning_and_moves_only_if_the_replay_allows_it() {
    let (world, traffic) = declare("43", "01-direct-dlx").await;
    let (wire, queue) = (Wire::open(&world).await, &traffic["queues"][0]);
    let _consumer = wire.deliveries(text(queue, "work")).await;
    let headers = [
        (r"X-Message-Stamp-Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp", "[{}]"),
        ("Body-Sign", "0af1"),
    ];
    let (pipeline, _) = import(&world, &[]).await.remove(0);
    wire.publish("", text(queue, "dlq"), vec![with_headers("signed", &headers)]).await;
    for command in ["inspect", "export"] {
        let (_, _, warnings) = run(&[command, &pipeline, "-n", &world.namespace], &[]).await;
        assert!(warnings.contains("A Symfony Messenger consumer"), "{warnings}");
    }
    replay(&world, "held", &pipeline, json!({})).await;
    let held = world.until_phase("held", "CompletedWithFailures").await;
    assert!(text_of(&held, "Succeeded").contains("--allow-incompatible"));
    let spec = json!({"pipelineRef": {"name": pipeline}, "allowIncompatible": true, "guard": {"waitForReturns": "0s"}});
    world.replay("allowed", spec).await;
    assert_eq!(world.until_phase("allowed", "Completed").await.summary().unwrap().replayed, 1);
    world.leave().await;
}

#[tokio::test]
async fn a_message_that_names_no_queue_stays_in_a_shared_dlq() {
    let (world, traffic) = declare("43", "24-shared-error-queue").await;
    let wire = Wire::open(&world).await;
    for queue in traffic["queues"].as_array().unwrap() {
        fail(&wire, "nsb", queue).await;
    }
    wire.publish("error", "", vec![with_headers("anonymous", &[])]).await;
    import(&world, &[]).await;
    world
        .until("jobs", "it knows that its DLQ is shared", |jobs| {
            json!(jobs.status)["effective"]["deadLetter"]["shared"] == true
        })
        .await;
    let report = inspect(&world, "jobs").await;
    assert_eq!(
        (&report["ofOtherQueues"], &report["workQueueUnknown"], report["oldest"].as_array().unwrap().len()),
        (&json!(3), &json!(1), 4),
        "{report}"
    );

    // Both replays start at the same time, and the second waits for the lock.
    replay(&world, "jobs", "jobs", json!({})).await;
    replay(&world, "mails", "mails", json!({})).await;
    for name in ["jobs", "mails"] {
        let ended = world.until_phase(name, "CompletedWithFailures").await;
        assert_eq!(ended.summary().unwrap().replayed, 3);
        assert!(checks(&ended).contains(&"UnknownQueue"));
    }
    assert_eq!(ids(&world, "error").await, ["anonymous"]);
    replay(&world, "by-id", "jobs", json!({"messageIds": ["anonymous"]})).await;
    assert_eq!(world.until_phase("by-id", "Completed").await.summary().unwrap().replayed, 1);
    world.leave().await;
}

/// On 4.3 these messages arrive with a count above the DLQ's limit, so that the first read would delete them.
#[tokio::test]
async fn a_read_never_deletes_a_message_that_has_exceeded_its_delivery_limit() {
    let world = World::new("existing-limit").await;
    let queue = |arguments| json!({"durable": true, "arguments": arguments});
    world.broker.put(&["queues", &world.vhost, "it's.dead"], queue(json!({"x-queue-type": "quorum"}))).await;
    let route = json!({"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "it's.dead"});
    world.broker.put(&["queues", &world.vhost, "jobs"], queue(route)).await;
    let other = json!({"pattern": "dead", "apply-to": "queues", "priority": 3, "definition": {"message-ttl": 3_600_000}});
    world.broker.put(&["operator-policies", &world.vhost, "retention"], other).await;
    let wire = Wire::open(&world).await;
    let mut consumer = wire.deliveries("jobs").await;
    wire.publish("", "jobs", vec![with_headers("poison", &[])]).await;
    for _ in 0..21 {
        consumer.next().await.unwrap().unwrap().reject(BasicRejectOptions { requeue: true }).await.unwrap();
    }
    world.until_messages(&[("it's.dead", 1)]).await;

    let broker = format!("http://{}@{}", world.broker.user, world.broker.address);
    let arguments = [
        "inspect",
        "--broker",
        &broker,
        "--amqp",
        &world.broker.amqp,
        "--vhost",
        &world.vhost,
        "--queue",
        "it's.dead",
    ];
    let variables =
        [("REDRIVE_BROKER_PASSWORD", world.broker.password.as_str()), ("KUBECONFIG", "/nonexistent")];
    let (code, _, error) = run(&arguments, &variables).await;
    assert!(
        code == 1 && error.contains("message-ttl"),
        "the policy keeps the keys of the one that it overrides: {error}"
    );
    set_printed_policy(&world, &error).await;
    for _ in 0..3 {
        let (code, out, error) = run(&arguments, &variables).await;
        assert!(code == 0 && out.contains("1 (100%)  delivery_limit, routing key \"jobs\""), "{out}{error}");
    }
    world.leave().await;
}

#[tokio::test]
async fn external_dlq_can_be_edited_to_managed_retries_but_not_back() {
    let (world, _) = declare("43", "24-shared-error-queue").await;
    import(&world, &["--queue", "jobs"]).await;
    let external = json!(world.get("jobs").await.spec.dead_letter);
    world.edit("jobs", json!({"deadLetter": null, "retry": {"delays": ["1s"]}})).await;
    world.ready("jobs").await;
    let wire = Wire::open(&world).await;
    let failing = wire.fail("jobs").await;
    wire.publish("jobs", "", vec![with_headers("m", &[])]).await;
    world.until_messages(&[("jobs.dlq", 1)]).await;
    assert_eq!(failing.rejected(), 2);

    let managed = world.broker.contents(&world.vhost).await;
    world.edit("jobs", json!({"deadLetter": external, "retry": null})).await;
    let refused = world.until_reason("jobs", "NotSupportedYet").await;
    assert!(message(&refused, "Ready").contains("deletionPolicy Retain"), "{}", describe(&refused));
    assert_eq!(world.broker.contents(&world.vhost).await, managed);
    world.leave().await;
}

#[tokio::test]
async fn external_pipeline_repairs_and_deletes_only_its_replay_exchange() {
    let (world, _) = declare("43", "02-default-exchange").await;
    let before = world.broker.contents(&world.vhost).await;
    import(&world, &["--external"]).await;
    let applied = world.broker.contents(&world.vhost).await;
    world.broker.delete(&["exchanges", &world.vhost, "jobs.return.replay"]).await;
    eventually("the exchange is repaired", async || {
        let now = world.broker.contents(&world.vhost).await;
        if now == applied { Ok(()) } else { Err(format!("{now:?}")) }
    })
    .await;
    world.edit("jobs", json!({"deletionPolicy": "Delete"})).await;
    world.ready("jobs").await;
    world.delete("jobs").await;
    world.until_gone("jobs").await;
    assert_eq!(world.broker.contents(&world.vhost).await, before);
    world.leave().await;
}

/// The consumer publishes a copy without headers to the main DLQ, as Sneakers does.
#[tokio::test]
async fn returns_without_headers_are_counted_and_pause_a_replay() {
    let mut world = World::for_replays("existing-returns").await;
    let queues = ["jobs", "jobs_error", "jobs_skipped"]
        .map(|name| json!({"name": name, "durable": true, "auto_delete": false, "arguments": {}}));
    world.broker.post(&["definitions", &world.vhost], json!({"queues": queues})).await;
    world.start();
    let wire = Wire::open(&world).await;
    wire.publish("", "jobs_skipped", numbered(0..3)).await;
    import(&world, &[]).await;
    let mut consumer = wire.deliveries("jobs").await;
    let failing = async {
        loop {
            let delivery = consumer.next().await.unwrap().unwrap();
            wire.publish(
                "",
                "jobs_error",
                vec![with_headers(&id(&delivery), &[]), with_headers("unrelated", &[])],
            )
            .await;
            delivery.ack(BasicAckOptions::default()).await.unwrap();
        }
    };
    let replays = async {
        let (pipeline, from) = (json!({"name": "jobs"}), json!({"queue": {"name": "jobs_skipped"}}));
        world
            .replay(
                "skipped",
                json!({"pipelineRef": pipeline, "from": from, "guard": {"waitForReturns": "1s"}}),
            )
            .await;
        assert_eq!(
            world.until_phase("skipped", "MessagesReturned").await.summary().unwrap().returned,
            Some(3)
        );

        wire.publish("", "jobs_error", numbered(3..1_000)).await;
        world.replay("all", json!({"pipelineRef": pipeline, "pace": {"messagesPerSecond": 20}})).await;
        world
            .until_replay("all", "pauses", |replay| {
                text_of(replay, "Succeeded").contains("failed again, the limit")
            })
            .await;
        world.edit_replay("all", json!({"cancel": true})).await;
        world.until_phase("all", "Cancelled").await;
    };
    tokio::select! {
        () = replays => {}
        () = failing => {}
    }
    world.leave().await;
}

const REPORT_ONE_FAILURE: &str = "
import pika, sys
parameters = pika.URLParameters(sys.argv[1])
parameters.virtual_host = sys.argv[2]
with pika.BlockingConnection(parameters) as connection:
    delivery = next(connection.channel().consume('jobs', auto_ack=True))
    assert report_failure(parameters, *delivery, KeyError('currency'))
";

#[tokio::test]
async fn the_printed_code_reports_the_error_and_the_routing_key_to_an_external_dlq() {
    let (world, _) = declare("43", "24-shared-error-queue").await;
    let wire = Wire::open(&world).await;
    import(&world, &[]).await;
    // With this binding, the exchange and routing key no longer identify the work queue.
    world.broker.bind(&world.vhost, "jobs", "q", "mails", "both").await;
    wire.publish("jobs", "job.new", numbered(0..1)).await;
    let (_, code, _) = run(&["client", "jobs", "-n", &world.namespace, "--for", "pika"], &[]).await;
    let python =
        Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/hack/dev")).arg("python").output().unwrap();
    let uri = std::env::var("REDRIVE_BROKER_43_AMQP_URI").unwrap();
    let mut consumer = Command::new(String::from_utf8(python.stdout).unwrap().trim());
    assert!(
        consumer.args(["-c", &(code + REPORT_ONE_FAILURE), &uri, &world.vhost]).status().unwrap().success()
    );

    let report = inspect(&world, "jobs").await;
    assert!(report["causes"][0].to_string().contains("KeyError"), "{report}");
    let mut deliveries = wire.deliveries("jobs").await;
    replay(&world, "all", "jobs", json!({})).await;
    assert_eq!(world.until_phase("all", "Completed").await.summary().unwrap().replayed, 1);
    assert_eq!(deliveries.next().await.unwrap().unwrap().routing_key.as_str(), "job.new");
    world.leave().await;
}
