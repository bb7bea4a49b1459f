//! The commands that read the manifest of a pipeline on Kafka or SQS.

use rstest::rstest;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::command::{Ended, feed, redrive};

const EXAMPLE: &str = include_str!("../../examples/kafka.yaml");
const SQS_EXAMPLE: &str = include_str!("../../examples/sqs.yaml");

fn run(command: &str, manifest: &str) -> Ended {
    let arguments = Vec::from_iter(command.split(' ').chain(["-f", "-"]));
    feed(&mut redrive(&arguments), manifest).into()
}

fn planned_topics(manifest: &str) -> Vec<Value> {
    let ended = run("diff", manifest);
    assert_eq!(ended.code, 0, "{}", ended.err);
    serde_yaml::Deserializer::from_str(&ended.out)
        .map(|document| Value::deserialize(document).unwrap())
        .collect()
}

#[test]
fn plan_prints_the_dead_letter_topic_and_the_ledger_as_manifests() {
    let topics = planned_topics(EXAMPLE);
    let names = Vec::from_iter(topics.iter().map(|topic| &topic["metadata"]["name"]));
    assert_eq!(names, ["payments-dlt", "payments-dlt.redrive"]);
    assert_eq!(topics[1]["spec"]["partitions"], 1);
    assert_eq!(topics[1]["spec"]["config"]["cleanup.policy"], "compact");
    let report: Value = serde_json::from_str(&run("diff -o json", EXAMPLE).out).unwrap();
    assert_eq!(report["kafkaPipelines"][0]["manifests"], json!(topics));
}

#[test]
fn topic_whose_name_kubernetes_refuses_gets_another_resource_name() {
    let topics = planned_topics(&EXAMPLE.replace("payments-dlt", "_payments.DLT"));
    assert_eq!(topics[0]["spec"]["topicName"], "_payments.DLT");
    assert!(topics[0]["metadata"]["name"].as_str().unwrap().starts_with("payments-dlt-"));
}

#[rstest]
#[case("apply")]
#[case("delete")]
#[case("client --for pika")]
#[case("diff -o definitions")]
#[case("diff -o asyncapi")]
#[case("diff --capacity --rate 5/s --message-size 1KiB")]
fn command_for_rabbitmq_refuses_the_pipeline(#[case] command: &str) {
    for (manifest, expected) in [(EXAMPLE, "is on Kafka"), (SQS_EXAMPLE, "is on SQS")] {
        let ended = run(command, manifest);
        assert_eq!((ended.code, ended.out.as_str()), (1, ""));
        assert!(ended.err.contains(expected), "{}", ended.err);
    }
}
