//! The files that `redrive import -f` refuses or warns about.

use rstest::rstest;
use serde_json::{Value, json};

use crate::cli::redrive_with;
use crate::command::Ended;

const TWO_VHOSTS: &str = r#"{"queues": [{"name": "q", "vhost": "a"}, {"name": "q", "vhost": "b"}]}"#;

#[rstest]
#[case::several_vhosts(TWO_VHOSTS, &[], 1, r#"set --vhost to one of "a", "b""#)]
#[case::other_vhost(TWO_VHOSTS, &["--vhost", "c"], 1, r#"no queues in the vhost "c""#)]
#[case::unnamed_vhost(r#"{"queues": [{"name": "q"}]}"#, &[], 1, "add --vhost")]
#[case::manifest(r#"{"kind": "RetryPipeline"}"#, &[], 1, "is not a definitions export")]
#[case::internal_exchanges(
    include_str!("../released/f263f3a/rabbitmq-43/definitions.json"), &["--queue", "external.queue"], 2,
    "the file lacks its internal exchanges"
)]
fn unusable_file_gives_a_reason_and_no_manifest(
    #[case] file: &str,
    #[case] flags: &[&str],
    #[case] code: i32,
    #[case] reason: &str,
) {
    let arguments = [&["import", "-f", "-", "-n", "shop"], flags].concat();
    let ended = redrive_with(&arguments, file.as_bytes(), &[]);
    assert!(
        ended.code == code && ended.out.is_empty() && ended.err.contains(reason),
        "{}{}",
        ended.out,
        ended.err
    );
}

fn import_with_dlq_limit(limit: &Value, is_policy: bool) -> Ended {
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs.dlq"});
    let mut file = json!({"rabbit_version": "4.3.0", "queues": [
        {"name": "jobs", "durable": true, "arguments": route},
        {"name": "jobs.dlq", "durable": true, "arguments": {}},
    ]});
    if is_policy {
        file["policies"] = json!([
            {"name": "limit", "pattern": "dlq$", "apply-to": "queues", "priority": 0, "definition": {"max-length": limit}},
        ]);
    } else {
        file["queues"][1]["arguments"]["x-max-length"] = limit.clone();
    }
    redrive_with(&["import", "-f", "-", "-n", "shop", "--vhost", "shop"], file.to_string().as_bytes(), &[])
}

#[rstest]
#[case::float(json!(10_000.0))]
#[case::string(json!("10000"))]
fn limit_of_another_type_counts_as_its_integer(#[case] limit: Value, #[values(false, true)] is_policy: bool) {
    let ended = import_with_dlq_limit(&limit, is_policy);
    assert!(ended.err.contains("RabbitMQ expects an integer: assuming 10000"), "{}", ended.err);
    assert!(ended.out.contains("oldest"), "{}", ended.out);
    assert_eq!(ended.out, import_with_dlq_limit(&json!(10_000), is_policy).out);
}

#[test]
fn limit_that_is_no_number_is_reported() {
    let ended = import_with_dlq_limit(&json!("${LIMIT}"), false);
    assert!(ended.err.contains(r#"x-max-length of the queue "jobs.dlq" is "${LIMIT}""#), "{}", ended.err);
}
