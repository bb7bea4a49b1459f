//! Round trips with real Spring Kafka, Spring Cloud Stream, Kafka Streams and Kafka Connect: fail, inspect,
//! replay, fail again, replay, succeed.

use std::fs::{self, File};
use std::process::{Child, Command};

use redrive_testkit::kafka::{Kafka, TestRecord};
use redrive_testkit::patience::eventually;
use rstest::rstest;
use serde_json::Value;
use tempfile::TempDir;

use crate::command::{Ended, redrive};
use crate::outdated::INCOMPLETE;
use crate::printed::Printed;

const PAYMENTS: usize = 3;

/// The partition, key and value of each payment.
const CHARGED_PAYMENTS: [&str; PAYMENTS] = ["0 acme payment-0", "1 acme payment-1", "2 acme payment-2"];

/// The exit code of a replay whose messages have failed again.
const FAILED_AGAIN: i32 = 7;

/// A program of `applications/`. It creates its retry and dead-letter topics as it would in production.
struct Application {
    kafka: Kafka,
    dead_letter_topic: String,
    directory: TempDir,
    process: Child,
}

impl Application {
    fn start(kind: &str, kafka: Kafka, topic: &str) -> Self {
        let dead_letter_topic = match kind {
            "cloud-stream" => format!("error.{topic}.{topic}-billing"),
            _ => format!("{topic}-dlt"),
        };
        let directory = TempDir::new().unwrap();
        fs::write(directory.path().join("fault"), "database").unwrap();
        let log = File::create(directory.path().join("log")).unwrap();
        let process = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/applications/run"))
            .args([kind, kafka.address(), topic])
            .current_dir(&directory)
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        Self { kafka, dead_letter_topic, directory, process }
    }

    fn set_fault(&self, fault: &str) {
        fs::write(self.directory.path().join("fault"), fault).unwrap();
    }

    fn lines(&self, file: &str) -> Vec<String> {
        let text = fs::read_to_string(self.directory.path().join(file)).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    async fn wait_for_dead_letters(&mut self, expected: usize) {
        let topic = self.dead_letter_topic.clone();
        eventually("the dead letters arrive", async || {
            assert_eq!(self.process.try_wait().unwrap(), None, "the application has ended");
            // `topics` omits Spring Cloud Stream's topic, which the binder creates before it consumes.
            let is_created_by_binder =
                topic.starts_with("error.") && !self.lines("attempts-database").is_empty();
            if !is_created_by_binder && !self.kafka.topics().await.contains(&topic) {
                return Err("no topic".to_owned());
            }
            let count = self.kafka.records(&topic).await.len();
            if count == expected { Ok(()) } else { Err(format!("{count} records")) }
        })
        .await;
    }

    /// Returns the successful attempts, sorted.
    async fn wait_for_charges(&self) -> Vec<String> {
        let mut charged = eventually("the payments are charged", async || {
            let charged = self.lines("attempts-none");
            if charged.len() >= PAYMENTS { Ok(charged) } else { Err(format!("{charged:?}")) }
        })
        .await;
        charged.sort();
        charged
    }

    fn run(&self, arguments: &[&str], code: i32) -> String {
        let source = ["--broker", &self.kafka.uri(), "--queue", &self.dead_letter_topic];
        let ended =
            Ended::from(redrive(arguments).args(source).current_dir(&self.directory).output().unwrap());
        assert_eq!(ended.code, code, "{}{}", ended.out, ended.err);
        ended.out
    }

    fn causes(&self) -> Vec<Value> {
        let report: Value = serde_json::from_str(&self.run(&["inspect", "--output", "json"], 0)).unwrap();
        report["causes"].as_array().unwrap().clone()
    }

    /// Checks that all payments have this error, and returns the id of its cause.
    fn only_cause(&self, error_type: &str, message: &str) -> String {
        let [cause] = self.causes().try_into().unwrap();
        assert_eq!(cause["count"], PAYMENTS, "{cause}");
        assert!(cause["errorType"].as_str().unwrap().ends_with(error_type), "{cause}");
        assert_eq!(cause["pattern"], message, "{cause}");
        cause["id"].as_str().unwrap().to_owned()
    }

    fn replay(&self, cause: &str, code: i32) {
        self.run(&["replay", "--yes", "--newer-than", "1h", "--cause", cause], code);
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        if std::thread::panicking() {
            let log = self.lines("log");
            eprintln!(
                "the end of the application's log:\n{}",
                log[log.len().saturating_sub(30)..].join("\n")
            );
        }
    }
}

/// Returns the name of the new topic.
async fn produce_payments(kafka: &Kafka) -> String {
    let topic = kafka.name("payments");
    kafka.create_topic(&topic, 3, &[]).await;
    // One key in all partitions: no partitioner would restore that.
    let payment = |number| TestRecord::new(format!("payment-{number}")).key("acme").partition(number);
    kafka.produce(&topic, &[0, 1, 2].map(payment)).await;
    topic
}

#[rstest]
#[case::spring_kafka_blocking("blocking", 3, 3)]
#[case::spring_kafka_retryable_topic("retryable", 3, 1)]
#[case::kafka_connect("connect", 1, 1)]
#[tokio::test]
#[ignore = "make frameworks"]
async fn record_that_fails_twice_shows_each_cause_and_succeeds_in_its_partition(
    #[case] kind: &str,
    #[case] first_attempts: usize,
    #[case] replayed_attempts: usize,
) {
    let kafka = Kafka::connect();
    let topic = produce_payments(&kafka).await;

    let mut application = Application::start(kind, kafka.clone(), &topic);
    application.wait_for_dead_letters(PAYMENTS).await;
    let first_cause = application.only_cause("IllegalStateException", "the database is down");
    assert_eq!(application.lines("attempts-database").len(), first_attempts * PAYMENTS);

    application.set_fault("rate");
    application.replay(&first_cause, FAILED_AGAIN);
    application.wait_for_dead_letters(2 * PAYMENTS).await;
    let second_cause = application.only_cause("ArithmeticException", "the exchange rate is zero");
    assert_eq!(application.lines("attempts-rate").len(), replayed_attempts * PAYMENTS);

    application.set_fault("none");
    application.replay(&second_cause, 0);
    assert_eq!(application.wait_for_charges().await, CHARGED_PAYMENTS);
    assert!(application.causes().is_empty());
    assert_eq!(kafka.records(&topic).await.len(), 3 * PAYMENTS);
}

/// The values of one key fail, and a test during the outage puts the first behind the second.
#[rstest]
#[case::blocking("blocking")]
#[case::retryable_topic("retryable")]
#[tokio::test]
#[ignore = "make frameworks"]
async fn spring_kafka_gets_each_key_in_order_and_no_outdated_record(#[case] kind: &str) {
    let kafka = Kafka::connect();
    let topic = kafka.name("payments");
    kafka.create_topic(&topic, 3, &[]).await;
    let record = |(key, value): (&str, &str)| TestRecord::new(value).key(key).partition(1);
    kafka.produce(&topic, &[("acme", "first"), ("acme", "second"), ("globex", "old")].map(record)).await;
    let mut application = Application::start(kind, kafka.clone(), &topic);
    application.wait_for_dead_letters(PAYMENTS).await;
    let replay = ["replay", "--yes", "--newer-than=1h"];
    application.run(&[&replay[..], &["--limit=1"]].concat(), FAILED_AGAIN);
    application.wait_for_dead_letters(PAYMENTS + 1).await;

    application.set_fault("none");
    kafka.produce(&topic, &[record(("globex", "new"))]).await;
    application.run(&replay, INCOMPLETE);

    application.wait_for_charges().await;
    assert_eq!(application.lines("attempts-none"), ["1 globex new", "1 acme first", "1 acme second"]);
}

/// The first record has a field that the consumer's class lacks, and the second can't be deserialized.
#[tokio::test]
#[ignore = "make frameworks"]
async fn spring_kafka_with_json_gets_the_records_that_have_failed() {
    let kafka = Kafka::connect();
    let topic = kafka.name("payments");
    kafka.create_topic(&topic, 1, &[]).await;
    let values = [r#"{"id":"first","total":9,"discount":2}"#, r#"{"id":"second","total":"nine"}"#];
    let records = [TestRecord::new(values[0]).key("acme"), TestRecord::new(values[1]).key("globex")];
    kafka.produce(&topic, &records).await;
    let mut application = Application::start("json", kafka.clone(), &topic);
    application.wait_for_dead_letters(2).await;
    let dead_letters = kafka.records(&application.dead_letter_topic).await;
    assert!(dead_letters.iter().all(|record| !values.contains(&record.text().as_str())));
    application.run(&["inspect", "--search=nine"], 0);

    application.set_fault("none");
    application.run(&["replay", "--yes", "--newer-than=1h"], FAILED_AGAIN);

    let copies = kafka.records(&topic).await.split_off(2);
    let mut replayed = Vec::from_iter(copies.iter().map(TestRecord::text));
    replayed.sort();
    assert_eq!(replayed, values);
    assert!(copies.iter().all(|record| record.last_header("__TypeId__").is_none()));
    assert_eq!(application.lines("attempts-none"), ["0 acme first"]);
}

#[tokio::test]
#[ignore = "make frameworks"]
async fn spring_cloud_stream_record_is_listed_shows_each_cause_and_succeeds_in_its_partition() {
    let kafka = Kafka::connect();
    let topic = produce_payments(&kafka).await;

    let mut application = Application::start("cloud-stream", kafka.clone(), &topic);
    application.wait_for_dead_letters(PAYMENTS).await;
    let dead_letter_topic = application.dead_letter_topic.clone();
    Printed::of(&mut redrive(&["status", "--broker", &kafka.uri()])).has(&dead_letter_topic);
    // The binder's headers name its own wrapper. Only the stack trace has the application's exception.
    let first_cause = application.only_cause("IllegalStateException", "the database is down");

    application.set_fault("rate");
    application.replay(&first_cause, FAILED_AGAIN);
    application.wait_for_dead_letters(2 * PAYMENTS).await;
    let second_cause = application.only_cause("ArithmeticException", "the exchange rate is zero");

    application.set_fault("none");
    application.replay(&second_cause, 0);
    assert_eq!(application.wait_for_charges().await, CHARGED_PAYMENTS);
    assert!(application.causes().is_empty());
    assert_eq!(kafka.records(&topic).await.len(), 3 * PAYMENTS);

    // The fixture deletes only topics that begin with its prefix.
    drop(application);
    kafka.delete_topic(&dead_letter_topic).await;
}

/// With `inherited_header`, the first dead letters are resent with all their headers, as a team's own script
/// would do. Otherwise Redrive replays them.
#[rstest]
#[case::replayed("streams", None)]
#[case::replayed_from_spring("spring-streams", None)]
#[case::resent("streams", Some("__streams.errors.topic"))]
#[case::resent_from_spring("spring-streams", Some("kafka_dlt-original-topic"))]
#[tokio::test]
#[ignore = "make frameworks"]
async fn record_that_fails_in_streams_and_then_in_connect_returns_only_to_the_second_topic(
    #[case] kind: &str,
    #[case] inherited_header: Option<&str>,
) {
    let kafka = Kafka::connect();
    let payments = produce_payments(&kafka).await;
    let invoices = format!("{payments}-invoices");
    kafka.create_topic(&invoices, 1, &[]).await;
    kafka.create_topic(&format!("{payments}-dlt"), 3, &[]).await;

    let mut streams = Application::start(kind, kafka.clone(), &payments);
    streams.wait_for_dead_letters(PAYMENTS).await;
    let first_cause = streams.only_cause("IllegalStateException", "the database is down");

    let mut sink = Application::start("connect", kafka.clone(), &invoices);
    sink.set_fault("rate");
    streams.set_fault("none");
    if inherited_header.is_some() {
        kafka.produce(&payments, &kafka.records(&streams.dead_letter_topic).await).await;
    } else {
        streams.replay(&first_cause, 0);
        assert_eq!(streams.wait_for_charges().await, CHARGED_PAYMENTS);
    }
    sink.wait_for_dead_letters(PAYMENTS).await;
    if let Some(header) = inherited_header {
        for record in kafka.records(&sink.dead_letter_topic).await {
            assert_eq!(record.last_header(header), Some(payments.as_bytes()));
        }
    }
    let second_cause = sink.only_cause("ArithmeticException", "the exchange rate is zero");

    sink.set_fault("none");
    sink.replay(&second_cause, 0);
    assert_eq!(kafka.records(&payments).await.len(), 2 * PAYMENTS, "invoices were replayed as payments");
    let expected = [0, 1, 2].map(|number| format!("0 acme invoice of payment-{number}"));
    assert_eq!(sink.wait_for_charges().await, expected);
    assert_eq!(kafka.records(&invoices).await.len(), 2 * PAYMENTS);
    assert!(sink.causes().is_empty());
}
