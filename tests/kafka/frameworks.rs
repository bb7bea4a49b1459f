//! The round trip with real Spring Kafka and Kafka Connect: fail, inspect, replay, fail again, replay, succeed.

use std::fs::{self, File};
use std::process::{Child, Command};

use redrive_testkit::kafka::{Kafka, TestRecord};
use redrive_testkit::patience::eventually;
use rstest::rstest;
use serde_json::Value;
use tempfile::TempDir;

use crate::command::{Ended, redrive};

const PAYMENTS: usize = 3;

/// The exit code of a replay whose messages have failed again.
const FAILED_AGAIN: i32 = 7;

/// A program of `applications/`. It creates its retry and dead-letter topics as it would in production.
struct Application {
    kafka: Kafka,
    directory: TempDir,
    process: Child,
}

impl Application {
    fn start(kind: &str, kafka: Kafka) -> Self {
        let directory = TempDir::new().unwrap();
        fs::write(directory.path().join("fault"), "database").unwrap();
        let log = File::create(directory.path().join("log")).unwrap();
        let process = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/applications/run"))
            .args([kind, kafka.address(), &kafka.name("payments")])
            .current_dir(&directory)
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        Self { kafka, directory, process }
    }

    fn set_fault(&self, fault: &str) {
        fs::write(self.directory.path().join("fault"), fault).unwrap();
    }

    fn lines(&self, file: &str) -> Vec<String> {
        let text = fs::read_to_string(self.directory.path().join(file)).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    async fn wait_for_dead_letters(&mut self, expected: usize) {
        let topic = self.kafka.name("payments-dlt");
        eventually("the dead letters arrive", async || {
            assert_eq!(self.process.try_wait().unwrap(), None, "the application has ended");
            if !self.kafka.topics().await.contains(&topic) {
                return Err("no topic".to_owned());
            }
            let count = self.kafka.records(&topic).await.len();
            if count == expected { Ok(()) } else { Err(format!("{count} records")) }
        })
        .await;
    }

    fn run(&self, arguments: &[&str], code: i32) -> String {
        let source = ["--broker", &self.kafka.uri(), "--queue", &self.kafka.name("payments-dlt")];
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
    let topic = kafka.name("payments");
    kafka.create_topic(&topic, 3, &[]).await;
    // One key in all partitions: no partitioner would restore that.
    let payment = |number| TestRecord::new(format!("payment-{number}")).key("acme").partition(number);
    kafka.produce(&topic, &[0, 1, 2].map(payment)).await;

    let mut application = Application::start(kind, kafka.clone());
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
    let mut charged = eventually("the payments are charged", async || {
        let charged = application.lines("attempts-none");
        if charged.len() >= PAYMENTS { Ok(charged) } else { Err(format!("{charged:?}")) }
    })
    .await;
    charged.sort();
    assert_eq!(charged, ["0 acme payment-0", "1 acme payment-1", "2 acme payment-2"]);
    assert!(application.causes().is_empty());
    assert_eq!(kafka.records(&topic).await.len(), 3 * PAYMENTS);
}
