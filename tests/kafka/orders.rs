//! A work topic and its dead-letter topic, with the commands that one user runs on them.

use std::process::Command;
use std::sync::atomic::{AtomicI64, Ordering};

use redrive_testkit::kafka::{Kafka, Listener, TestRecord, User};
use tempfile::{NamedTempFile, TempDir};

use crate::command::{keep_files_in, redrive};
use crate::printed::Printed;

/// The flags of a replay that waits neither for a consumer nor for returns.
pub(crate) const UNATTENDED: [&str; 4] =
    ["--yes", "--no-archive", "--without-consumers", "--wait-for-returns=0s"];

pub(crate) struct Orders {
    pub(crate) kafka: Kafka,
    pub(crate) topic: String,
    pub(crate) dlt: String,
    pub(crate) ledger: String,
    pub(crate) billing: String,
    /// The working directory of the commands.
    pub(crate) directory: TempDir,
    login: Option<NamedTempFile>,
    /// Whether replays include outdated records, so that dead letters need no record in the work topic.
    are_events: bool,
    /// For the next dead letter without such a record.
    next_offset: AtomicI64,
}

impl Orders {
    /// The work topic has four partitions and `configs`. The dead-letter topic has one partition, as with Spring.
    pub(crate) async fn create(configs: &[(&str, &str)]) -> Self {
        Self::create_on(Kafka::connect(), configs).await
    }

    /// As [`Self::create`], and replays have no setting for outdated records.
    pub(crate) async fn undecided(configs: &[(&str, &str)]) -> Self {
        Self { are_events: false, ..Self::create(configs).await }
    }

    pub(crate) async fn create_on(kafka: Kafka, configs: &[(&str, &str)]) -> Self {
        let topic = kafka.name("orders");
        let dlt = kafka.name("orders-dlt");
        kafka.create_topic(&topic, 4, configs).await;
        kafka.create_topic(&dlt, 1, &[("retention.ms", "-1")]).await;
        Self {
            ledger: format!("{dlt}.redrive"),
            billing: kafka.name("billing"),
            directory: TempDir::new().unwrap(),
            login: None,
            are_events: true,
            next_offset: AtomicI64::new(0),
            kafka,
            topic,
            dlt,
        }
    }

    /// Later commands run as a new user, who has no ACL.
    pub(crate) async fn log_in(&mut self) -> User {
        let user = self.kafka.create_user("oncall").await;
        self.login = Some(self.kafka.client_config(&user));
        user
    }

    /// The dead letter for a record that has failed in `group`.
    pub(crate) fn failed_in(&self, group: &str, record: TestRecord) -> TestRecord {
        record.failed_in_spring(&self.topic, group, "java.io.IOException", "no answer").partition(0)
    }

    /// The key equals the body.
    pub(crate) fn failed(&self, body: &str) -> TestRecord {
        let offset = self.next_offset.fetch_add(1, Ordering::Relaxed);
        self.failed_in(&self.billing, TestRecord { offset, ..TestRecord::new(body).key(body) })
    }

    pub(crate) async fn dead_letter(&self, bodies: &[&str]) {
        self.kafka.produce(&self.dlt, &Vec::from_iter(bodies.iter().map(|body| self.failed(body)))).await;
    }

    pub(crate) async fn bodies(&self, topic: &str) -> Vec<String> {
        self.kafka.records(topic).await.iter().map(TestRecord::text).collect()
    }

    pub(crate) async fn replayed(&self) -> Vec<String> {
        self.bodies(&self.topic).await
    }

    pub(crate) fn command(&self, name: &str) -> Command {
        let mut command = redrive(&[name, "--queue", &self.dlt, "--broker"]);
        match &self.login {
            None => command.arg(self.kafka.uri()),
            Some(file) => command
                .arg(format!("kafka://{}", self.kafka.listener(Listener::SaslTls)))
                .arg("--client-config")
                .arg(file.path()),
        };
        command.args((name == "replay" && self.are_events).then_some("--outdated=include"));
        keep_files_in(&mut command, &self.directory);
        command
    }

    pub(crate) fn run(&self, name: &str, flags: &[&str]) -> Printed {
        Printed::of(self.command(name).args(flags))
    }

    pub(crate) fn replay(&self, flags: &[&str]) -> Printed {
        Printed::of(self.command("replay").args(UNATTENDED).args(flags))
    }

    /// The dead letters that `inspect` reports.
    #[track_caller]
    pub(crate) fn count(&self, flags: &[&str]) -> u64 {
        let printed = Printed::of(self.command("inspect").args(["-o", "json"]).args(flags)).succeeds();
        printed.json()["messages"].as_u64().unwrap()
    }

    /// Returns the name of the file.
    pub(crate) fn export(&self) -> &'static str {
        let printed = self.run("export", &[]).succeeds();
        std::fs::write(self.directory.path().join("export.jsonl"), printed.out).unwrap();
        "export.jsonl"
    }
}
