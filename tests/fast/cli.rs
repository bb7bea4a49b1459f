//! The output and exit codes of the binary, without a broker.
//!
//! `UPDATE_EXPECT=1` rewrites the golden files in `tests/golden/cli`.

use std::fs;
use std::path::Path;

use expect_test::expect_file;
use rstest::rstest;
use serde_json::Value;

use crate::cli_input::with;
use crate::command;
use crate::command::{Ended, feed};

pub(crate) fn redrive_with(arguments: &[&str], input: &[u8], variables: &[(&str, &str)]) -> Ended {
    // Isolates the test from the developer's kubeconfig.
    let mut command = command::redrive(arguments);
    feed(command.env("KUBECONFIG", "no-kubeconfig").envs(variables.iter().copied()), input).into()
}

pub(crate) fn redrive(arguments: &[&str]) -> Ended {
    redrive_with(arguments, b"", &[])
}

pub(crate) fn plan(input: impl AsRef<[u8]>) -> Ended {
    redrive_with(&["diff", "-f", "-"], input.as_ref(), &[])
}

/// Compares with a file below `tests/golden/cli`, or writes it.
pub(crate) fn assert_golden(name: &str, found: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/cli").join(name);
    expect_file![path].assert_eq(found);
}

#[rstest]
#[case("arguments")]
#[case("cluster")]
#[case("existing-dlq")]
#[case("external")]
#[case("jitter")]
#[case("kafka")]
#[case("native")]
#[case("nats")]
#[case("none")]
#[case("on-call")]
#[case("orders")]
#[case("rabbitkit")]
#[case("recovery")]
#[case("sqs")]
fn an_example_is_planned_offline(#[case] example: &str) {
    let ended = redrive(&["diff", "-f", &format!("examples/{example}.yaml")]);
    assert_eq!((ended.code, ended.err.as_str()), (0, ""));
    assert_golden(&format!("{example}.txt"), &ended.out);
}

#[test]
fn every_pipeline_example_has_a_test_case() {
    let mut names: Vec<String> = fs::read_dir("examples")
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.is_file())
        .filter(|path| fs::read_to_string(path).unwrap().contains("kind: RetryPipeline"))
        .map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned())
        .collect();
    names.sort();
    assert_eq!(
        names,
        [
            "arguments",
            "cluster",
            "existing-dlq",
            "external",
            "jitter",
            "kafka",
            "native",
            "nats",
            "none",
            "on-call",
            "orders",
            "rabbitkit",
            "recovery",
            "sqs"
        ]
    );
}

#[test]
fn plan_for_rabbitmq_4_0_has_its_own_delivery_limit_and_warnings() {
    let ended = redrive_with(&["diff", "-f", "-", "--rabbitmq", "4.0"], with("").as_bytes(), &[]);
    assert_eq!(ended.code, 0);
    assert!(!ended.out.contains("~ policy"), "20 is the broker's default: {}", ended.out);
    assert!(ended.out.contains("Delivery limit: 20 crashes or requeues for each attempt in q."));
    assert!(ended.out.contains("! Don't publish with priorities"));
}

#[rstest]
#[case(
    "examples/native.yaml",
    "4.0",
    "examples/native.yaml, document 1: retry.mode Native needs RabbitMQ 4.3.1 or newer and this is 4.0.0: use mode Broker"
)]
#[case(
    "examples/orders.yaml",
    "3.12",
    "examples/orders.yaml, document 1: RabbitMQ 3.12.0 does not write the headers x-last-death-*, by which Redrive \
     routes failed messages: upgrade it to 3.13.7 or newer, or use an existing dead-letter queue with \
     deadLetter.ownership External"
)]
fn unsupported_broker_version_is_an_error(#[case] file: &str, #[case] version: &str, #[case] why: &str) {
    let ended = redrive(&["diff", "-f", file, "--rabbitmq", version]);
    assert_eq!((ended.code, ended.err), (1, format!("error: {why}\n")));
}

#[test]
fn plan_reports_that_there_are_no_retry_queues() {
    let manifest = "apiVersion: redrive.dev/v1alpha1\nkind: RetryPipeline\nmetadata: {name: jobs}\nspec:\n  \
        broker: {secretRef: {name: rabbit}}\n  source: {queue: {name: jobs}}\n  \
        retry: {mode: Application, delays: []}\n";
    let ended = plan(manifest);
    assert_eq!(ended.code, 0, "{}", ended.err);
    let text = ended.out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("There are no retry queues. A message that a consumer of jobs rejects"), "{text}");
}

#[test]
fn capacity_is_estimated() {
    let ended = redrive(&[
        "diff",
        "-f",
        "examples/rabbitkit.yaml",
        "-f",
        "examples/native.yaml",
        "-f",
        "examples/arguments.yaml",
        "--capacity",
        "--rate",
        "50/s",
        "--message-size",
        "4KiB",
        "--failure-percent",
        "10",
        "--retry-failure-percent",
        "50",
    ]);
    assert_eq!(ended.code, 0, "{}", ended.err);
    let tables: Vec<&str> =
        ended.out.split("Capacity").skip(1).map(|part| part.split("\n\n").next().unwrap()).collect();
    assert_golden("capacity.txt", &tables.join("\n\n"));
}

#[test]
fn json_has_a_version_and_all_parts() {
    let ended = redrive(&[
        "diff",
        "-o",
        "json",
        "-f",
        "examples/none.yaml",
        "-f",
        "examples/replay-dry-run.yaml",
        "--capacity",
        "--rate",
        "1/s",
        "--message-size",
        "1000",
    ]);
    assert_eq!((ended.code, ended.err.as_str()), (0, ""));
    assert_golden("none.json", &ended.out);
    let report: Value = serde_json::from_str(&ended.out).unwrap();
    assert_eq!(report["apiVersion"], "plan.redrive.dev/v1");
    assert_eq!(report["skipped"][0]["kind"], "DlqReplay");
}

#[test]
fn errors_are_part_of_the_json() {
    let ended = redrive(&["diff", "-o", "json", "-f", "nowhere.yaml"]);
    let report: Value = serde_json::from_str(&ended.out).unwrap();
    assert_eq!((ended.code, ended.err.as_str()), (1, ""));
    assert_eq!(report["errors"], serde_json::json!([{"file": "nowhere.yaml", "message": "does not exist"}]));
}

#[test]
fn other_kinds_are_named_and_skipped() {
    let ended = redrive(&["diff", "-f", "examples/replay-dry-run.yaml", "-f", "examples/none.yaml"]);
    assert_eq!(ended.code, 0);
    assert!(ended.out.starts_with(
        "skipped: examples/replay-dry-run.yaml, document 1: DlqReplay orders-look is not a RetryPipeline\n\ndefault/audit-trail"
    ));
    let ended = redrive(&["diff", "-f", "examples/replay-dry-run.yaml"]);
    assert_eq!((ended.code, ended.err.as_str()), (1, "error: no file contains a RetryPipeline\n"));
}

#[test]
fn several_documents_are_planned_in_their_order() {
    let all = [
        fs::read_to_string("examples/none.yaml").unwrap(),
        fs::read_to_string("examples/orders.yaml").unwrap(),
    ];
    let ended = plan(format!("---\n{}---\n# nothing\n---\n{}", all[0], all[1]));
    assert_eq!(ended.code, 0, "{}", ended.err);
    let place = |text: &str| ended.out.find(text).unwrap();
    assert!(
        place("default/audit-trail (standard input, document 1)")
            < place("default/orders (standard input, document 3)")
    );
}

#[test]
fn two_pipelines_can_not_declare_the_same_queue() {
    let one = fs::read_to_string("examples/none.yaml").unwrap();
    let ended = plan(format!("{one}---\n{}", one.replace("name: audit-trail", "name: audit-copy")));
    assert_eq!(ended.code, 1);
    let why =
        "! queue audit.queue: default/audit-trail in the same files declares it as well: use another name";
    assert!(ended.out.contains(why), "{}", ended.out);
}

#[rstest]
#[case(&["diff"], "--file <FILE>")]
#[case(&["diff", "-f", "x", "--rabbitmq", "four"], "\"four\" is not a version: write 4.3 or 4.3.6")]
#[case(&["diff", "-f", "x", "--capacity"], "--rate <N/s>")]
#[case(&["diff", "-f", "x", "--rate", "5/s"], "--capacity")]
#[case(&["diff", "-f", "x", "--capacity", "--rate", "x", "--message-size", "1"], "\"x\" is not a rate")]
#[case(&["diff", "-f", "x", "--broker", "http://u:p@h", "--rabbitmq", "4.3"], "cannot be used with")]
#[case(&["diff", "-f", "x", "--broker", "http://host"], "--broker names no user")]
#[case(&["diff", "-f", "x", "--broker", "http://user@host"], "REDRIVE_BROKER_PASSWORD")]
#[case(&["diff", "-f", "x", "--broker", "amqp://u:p@host:5673"], "--broker is an AMQP address")]
#[case(&["diff", "-f", "x", "--broker", "http://u:p@host", "--ca", "nowhere.pem"], "--ca nowhere.pem can't be read")]
#[case(&["diff", "-f", "x", "--broker", "https://u:p@host", "--ca", "Cargo.toml"], "--ca contains no certificate")]
#[case(&["controller", "--poll-interval", "10ms"], "too short")]
#[case(&["controller", "--release-after", "soon"], "\"soon\" is not a duration")]
#[case(&["controller", "--stuck-after", "soon"], "\"soon\" is not a duration")]
#[case(&["controller", "--log", "redrive=loud"], "--log <FILTER>")]
#[case(&["controller", "--kubeconfig", "nowhere.yaml"], "nowhere.yaml")]
#[case(&["inspect", "--vhost", "shop"], "--broker and --queue")]
#[case(&["inspect", "orders.dead", "--vhost", "shop"], "write --queue orders.dead")]
#[case(&["status", "--vhost", "shop"], "--vhost needs --broker")]
#[case(&["status", "--broker", "http://u:p@host", "-n", "shop"], "remove -n")]
#[case(&["pause", "fix"], "a similar subcommand exists: 'suspend'")]
#[case(&["plan", "-f", "x"], "a similar subcommand exists: 'diff'")]
#[case(&["-n", "shop", "approve", "fix", "--max-messages=5"], "a similar argument exists: '--limit'")]
#[case(&["import", "--dead-letter-queue", "a=b"], "a similar argument exists: '--dlq'")]
#[case(&["crds", "--output", "x"], "a similar argument exists: '--dir'")]
#[case(&["inspect", "--broker-uri=http://u:p@host"], "a similar argument exists: '--broker'")]
#[case(&["inspect", "--amqp-uri", "x"], "a similar argument exists: '--amqp'")]
#[case(&["export", "--ledger", "x"], "a similar argument exists: '--ledger-file'")]
#[case(&["launch"], "unrecognized subcommand")]
fn invalid_arguments_exit_with_1_and_name_the_fix(#[case] arguments: &[&str], #[case] wanted: &str) {
    let ended = redrive(arguments);
    assert_eq!(ended.code, 1);
    assert!(ended.err.contains(wanted), "{}", ended.err);
    assert!(!ended.err.contains("u:p@"), "a password is repeated: {}", ended.err);
}

#[test]
fn crds_command_prints_and_writes_the_files_in_crds() {
    let mut files: Vec<_> = fs::read_dir("crds").unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    let texts: Vec<String> = files.iter().map(|file| fs::read_to_string(file).unwrap()).collect();
    let ended = redrive(&["crds"]);
    assert_eq!((ended.code, ended.out), (0, texts.join("---\n")));

    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("crds");
    let ended = redrive(&["crds", "--dir", dir.to_str().unwrap()]);
    assert_eq!(ended.code, 0, "{}", ended.err);
    for (file, text) in files.iter().zip(texts) {
        assert_eq!(fs::read_to_string(dir.join(file.file_name().unwrap())).unwrap(), text);
    }
}

#[test]
fn operator_reports_a_missing_kubeconfig() {
    let nowhere = [("KUBECONFIG", "/nowhere/config"), ("HOME", "/nowhere")];
    let mut operator = command::redrive(&["controller"]);
    let ended = Ended::from(feed(operator.envs(nowhere).env_remove("KUBERNETES_SERVICE_HOST"), ""));
    assert_eq!(ended.code, 1);
    assert_eq!(
        ended.err,
        "error: there is no kubeconfig at /nowhere/config: set KUBECONFIG or --kubeconfig\n"
    );
}

#[rstest]
#[case("Shared", "quorum", "The application may declare", true)]
#[case("External", "classic", "The application must declare", true)]
#[case("Managed", "quorum", "Switch off the framework's declaration", false)]
fn client_code_matches_the_pipeline_ownership_and_queue_type(
    #[case] ownership: &str,
    #[case] queue_type: &str,
    #[case] advice: &str,
    #[case] declares: bool,
) {
    let manifest = serde_json::json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "jobs"},
        "spec": {
            "broker": {"secretRef": {"name": "rabbit"}}, "deadLetter": {"name": "{queue}.failed"},
            "source": {"ownership": ownership, "queue": {"name": "jobs", "type": queue_type}},
        },
    });
    let print = |framework: &str| {
        let arguments = ["client", "jobs", "-f", "-", "--for", framework];
        redrive_with(&arguments, manifest.to_string().as_bytes(), &[]).out
    };
    let (code, contract) = (print("pika"), print("generic"));
    let argument = format!(r#""x-queue-type": "{queue_type}""#);
    assert_eq!((code.contains(&argument), code.contains("passive=True")), (declares, !declares), "{code}");
    assert_eq!(contract.contains(&argument), declares, "{contract}");
    assert!(contract.contains(advice) && contract.contains(r#""jobs.failed""#), "{contract}");
    assert!(!contract.contains("Exchange"), "{contract}");
    assert!(code.contains(r#""jobs.dlx.failed""#) && contract.contains(r#""jobs.dlx.failed""#), "{code}");
}

#[test]
fn the_code_for_a_client_is_also_printed_as_json() {
    let arguments = ["client", "orders", "-f", "examples/orders.yaml", "--for", "pika", "-o", "json"];
    let printed: serde_json::Value = serde_json::from_str(&redrive(&arguments).out).unwrap();
    assert_eq!(printed["queue"], "orders.queue");
    assert_eq!(printed["code"], redrive(&arguments[..6]).out);
}

#[rstest]
#[case::default("recovery: {}", "up to 1d10h35m, the sum")]
#[case::age("recovery: {delays: [1h, 7d]}", "up to 2d, because older dead letters")]
#[case::retention("recovery: {}, deadLetter: {retention: 12h}", "up to 12h, because RabbitMQ then deletes")]
#[case::forced("recovery: {circuitBreaker: {mode: ForceOpen}}", "are not recovered, until the mode changes")]
#[case::invalid(
    "recovery: {select: {expression: 'a b'}}",
    "spec.recovery.select.expression: the expression is not valid CEL"
)]
fn a_plan_explains_the_recovery_rule(#[case] more: &str, #[case] wanted: &str) {
    let manifest = format!(
        "{{apiVersion: redrive.dev/v1alpha1, kind: RetryPipeline, metadata: {{name: p}}, spec: {{broker: {{secretRef: \
         {{name: s}}}}, source: {{queue: {{name: q}}}}, {more}}}}}"
    );
    let output = crate::command::feed(&mut crate::command::redrive(&["diff", "-f", "-"]), manifest);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(wanted), "{text}");
}
