//! A stream and its consumer on a server of their own, with the commands that one user runs on them.

use std::process::Command;

use redrive_testkit::nats::{Answer, Ledger, Nats, TestMessage, merged, sorted_bodies};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::command::{keep_files_in, redrive};
use crate::printed::Printed;

/// Stores `orders.>`, with the retention `limits`.
pub(crate) const STREAM: &str = "ORDERS";
/// Has no filter, and delivers each message once.
pub(crate) const CONSUMER: &str = "billing";
pub(crate) const QUEUE: &str = "ORDERS/billing";
pub(crate) const SUBJECT: &str = "orders.created";

/// The flags of a replay that needs no handler, and does not wait for returns.
pub(crate) const UNATTENDED: [&str; 4] =
    ["--yes", "--no-archive", "--without-consumers", "--wait-for-returns=0s"];

pub(crate) struct Orders {
    pub(crate) nats: Nats,
    /// The working directory of the commands.
    pub(crate) directory: TempDir,
}

fn to_messages(bodies: &[impl ToString]) -> Vec<TestMessage> {
    bodies.iter().map(|body| TestMessage::new(SUBJECT, body.to_string())).collect()
}

impl Orders {
    pub(crate) async fn create() -> Self {
        Self::create_with(json!({}), json!({}), json!({})).await
    }

    /// A stream with this retention deletes terminated messages, and the pipeline accepts that.
    pub(crate) async fn that_loses_terminated(retention: &str) -> Self {
        Self::create_with(json!({"retention": retention}), json!({}), json!({"keepTerminated": false})).await
    }

    /// Applies the pipeline too. The arguments patch the two configurations and `spec.broker.nats`.
    pub(crate) async fn create_with(stream: Value, consumer: Value, broker: Value) -> Self {
        let orders = Self::without_pipeline(Nats::start().await, stream, consumer).await;
        orders.apply(broker).succeeds();
        orders
    }

    pub(crate) async fn without_pipeline(nats: Nats, stream: Value, consumer: Value) -> Self {
        nats.create_stream(STREAM, merged(json!({"subjects": ["orders.>"]}), &stream)).await;
        nats.create_consumer(STREAM, CONSUMER, consumer).await;
        Self { nats, directory: TempDir::new().unwrap() }
    }

    /// Writes the pipeline, and returns the name of the file.
    pub(crate) fn manifest(&self, broker: Value) -> &'static str {
        let usual = json!({"secretRef": {"name": "nats"}, "stream": STREAM, "consumer": CONSUMER});
        let pipeline = json!({
            "apiVersion": "redrive.dev/v1alpha1",
            "kind": "RetryPipeline",
            "metadata": {"name": "orders"},
            "spec": {"broker": {"nats": merged(usual, &broker)}, "source": {"ownership": "External"}},
        });
        self.write("pipeline.yaml", &serde_yaml::to_string(&pipeline).unwrap())
    }

    fn write(&self, file: &'static str, content: &str) -> &'static str {
        std::fs::write(self.directory.path().join(file), content).unwrap();
        file
    }

    pub(crate) fn apply(&self, broker: Value) -> Printed {
        Printed::of(&mut self.redrive(&["apply", "-f", self.manifest(broker), "--broker", &self.nats.url()]))
    }

    /// Uses up the deliveries: see [`Self::fail`].
    pub(crate) async fn dead_letter(&self, bodies: &[impl ToString]) -> Vec<u64> {
        self.fail(&to_messages(bodies), Answer::Nak).await
    }

    pub(crate) async fn terminate(&self, bodies: &[impl ToString], reason: &str) -> Vec<u64> {
        self.fail(&to_messages(bodies), Answer::term(reason)).await
    }

    /// Returns the stream sequences. Waiting messages fail too. The next command collects them.
    pub(crate) async fn fail(&self, messages: &[TestMessage], answer: Answer) -> Vec<u64> {
        self.nats.fail(STREAM, CONSUMER, messages, answer).await
    }

    /// Acknowledges the messages that wait for the consumer, and returns their sorted bodies.
    pub(crate) async fn take_replayed(&self) -> Vec<String> {
        sorted_bodies(&self.nats.take(STREAM, CONSUMER).await)
    }

    pub(crate) async fn consume(
        &self,
        handle: impl FnMut(&TestMessage) -> Answer + Send + 'static,
    ) -> Ledger {
        self.nats.consume(STREAM, CONSUMER, handle).await
    }

    /// A command with only these arguments.
    pub(crate) fn redrive(&self, arguments: &[&str]) -> Command {
        let mut command = redrive(arguments);
        keep_files_in(&mut command, &self.directory);
        command
    }

    pub(crate) fn command(&self, name: &str) -> Command {
        self.redrive(&[name, "--broker", &self.nats.url(), "--queue", QUEUE])
    }

    pub(crate) fn run(&self, name: &str, flags: &[&str]) -> Printed {
        Printed::of(self.command(name).args(flags))
    }

    pub(crate) fn replay(&self, flags: &[&str]) -> Printed {
        self.run("replay", &[&UNATTENDED, flags].concat())
    }

    /// The JSON report.
    #[track_caller]
    pub(crate) fn inspect(&self, flags: &[&str]) -> Value {
        self.run("inspect", &[&["-o", "json"], flags].concat()).succeeds().json()
    }

    /// Returns the name of the file.
    #[track_caller]
    pub(crate) fn export(&self) -> &'static str {
        self.write("export.jsonl", &self.run("export", &[]).succeeds().out)
    }

    /// The number of dead letters.
    #[track_caller]
    pub(crate) fn count_left(&self) -> usize {
        self.run("export", &[]).succeeds().out.lines().count()
    }
}
