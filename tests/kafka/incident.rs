//! A dead-letter topic with two causes, and the commands that a user runs on it.

use std::process::Command;

use redrive_testkit::kafka::{Kafka, Listener, Resource, TestRecord};
use redrive_testkit::terminal::{on_screen, wrap};
use tempfile::TempDir;

use crate::command::{Ended, feed, keep_files_in, redrive};

/// Runs its arguments with a terminal as their input, and types its own input into that terminal.
const TERMINAL: &str = "
import os, pty, subprocess, sys
master, slave = pty.openpty()
os.write(master, sys.stdin.buffer.read() + b'\\x04')
sys.exit(subprocess.call(sys.argv[1:], stdin=slave))";

/// An error text with the nouns that the output must not reword.
pub(crate) const TIMEOUT_TEXT: &str = "the message queue is full";

pub(crate) struct Incident {
    pub(crate) kafka: Kafka,
    pub(crate) work_topic: String,
    pub(crate) dead_letter_topic: String,
    pub(crate) directory: TempDir,
    /// The flags that name the broker and the user.
    pub(crate) connection: String,
}

const ORDERS: usize = 6;

impl Incident {
    /// Orders 0 to 3 have timed out two hours ago, and orders 4 and 5 have just been found invalid.
    pub(crate) async fn new() -> Self {
        let kafka = Kafka::connect();
        let work_topic = kafka.name("orders");
        let dead_letter_topic = kafka.name("orders-dlt");
        kafka.create_topic(&work_topic, 2, &[]).await;
        kafka.create_topic(&dead_letter_topic, 2, &[]).await;
        let group = kafka.name("billing");
        let earlier = jiff::Timestamp::now().as_millisecond() - 7_200_000;
        let records = Vec::from_iter((0..ORDERS as i32).map(|number| {
            TestRecord::new(format!(r#"{{"order":"order-{number}"}}"#))
                .key(format!("customer-{number}"))
                .partition(number % 2)
        }));
        kafka.produce(&work_topic, &records).await;
        let records = Vec::from_iter(records.into_iter().zip(0..).map(|(record, number)| {
            let record = TestRecord { offset: number / 2, ..record };
            if number < 4 {
                TestRecord { timestamp: Some(earlier), ..record }.failed_in_spring(
                    &work_topic,
                    &group,
                    "shop.Timeout",
                    TIMEOUT_TEXT,
                )
            } else {
                record.failed_in_spring(&work_topic, &group, "shop.InvalidOrder", "no currency")
            }
        }));
        kafka.produce(&dead_letter_topic, &records).await;
        let connection = format!("--broker {}", kafka.uri());
        Self { kafka, work_topic, dead_letter_topic, directory: tempfile::tempdir().unwrap(), connection }
    }

    /// Continues as a user who may only read the dead-letter topic and write the work topic.
    pub(crate) async fn with_two_acls(self) -> Self {
        let user = self.kafka.create_user("oncall").await;
        self.kafka.allow(&user, Resource::Topic(&self.dead_letter_topic), &["READ"]).await;
        self.kafka.allow(&user, Resource::Topic(&self.work_topic), &["WRITE"]).await;
        std::fs::copy(self.kafka.client_config(&user), self.directory.path().join("client.properties"))
            .unwrap();
        let listener = self.kafka.listener(Listener::SaslTls);
        Self { connection: format!("--broker kafka://{listener} --client-config client.properties"), ..self }
    }

    pub(crate) fn command(&self, words: &str) -> Command {
        let mut command = redrive(&Vec::from_iter(words.split_whitespace()));
        keep_files_in(&mut command, &self.directory);
        command
    }

    pub(crate) fn on_broker(&self, words: &str) -> Command {
        self.command(&format!("{words} {}", self.connection))
    }

    fn on_topic(&self, words: &str) -> Command {
        self.on_broker(&format!("{words} --queue {}", self.dead_letter_topic))
    }

    /// Runs a command on the dead-letter topic, and checks its exit code.
    #[track_caller]
    pub(crate) fn run(&self, words: &str, code: i32) -> Ended {
        expect_code(&mut self.on_topic(words), "", code)
    }

    #[track_caller]
    pub(crate) fn run_on_terminal(&self, words: &str, answers: &str, code: i32) -> Ended {
        expect_code(&mut wrap(TERMINAL, &self.on_topic(words)), answers, code)
    }

    /// The standard output is everything that the terminal shows.
    #[track_caller]
    pub(crate) fn run_on_screen(&self, words: &str, answers: &str, code: i32) -> Ended {
        expect_code(&mut on_screen(&self.on_topic(words)), answers, code)
    }

    pub(crate) async fn replayed(&self) -> usize {
        self.kafka.records(&self.work_topic).await.len() - ORDERS
    }
}

#[track_caller]
pub(crate) fn expect_code(command: &mut Command, input: &str, code: i32) -> Ended {
    let ended = Ended::from(feed(command, input));
    assert_eq!(ended.code, code, "{command:?}\n{}{}", ended.out, ended.err);
    ended
}

#[track_caller]
pub(crate) fn assert_has(text: &str, wanted: &str) {
    assert!(text.contains(wanted), "no {wanted:?} in:\n{text}");
}

/// Flags, header names and the application's error text can have RabbitMQ's nouns.
#[track_caller]
pub(crate) fn assert_kafka_words(text: &str) {
    let foreign =
        regex::Regex::new(r"(?i)vhost|exchange|routing key|rabbitmq|[\s>](queue|message)s?[\s.,<]").unwrap();
    // The table of results shortens the error text.
    let text = text.replace(TIMEOUT_TEXT, "").replace("the message q", "");
    assert_eq!(foreign.find(&text), None, "{text}");
}
