//! A source queue and its DLQ in an account of their own, with the commands that one user runs on them.

use std::process::Command;

use redrive_testkit::sqs::{BROKER_URI, Sqs, TestMessage, User};
use tempfile::TempDir;

use crate::command::{keep_files_in, redrive};
use crate::printed::Printed;

/// The flags of a replay that does not wait for returns.
pub(crate) const UNATTENDED: [&str; 3] = ["--yes", "--no-archive", "--wait-for-returns=0s"];

pub(crate) struct Orders {
    pub(crate) sqs: Sqs,
    /// Has `maxReceiveCount` 1, a visibility timeout of a second, and a retention of four days.
    pub(crate) queue: &'static str,
    /// Has a retention of 14 days.
    pub(crate) dlq: &'static str,
    /// The working directory of the commands.
    pub(crate) directory: TempDir,
    user: User,
}

pub(crate) fn sorted_bodies(messages: &[TestMessage]) -> Vec<String> {
    let mut bodies = Vec::from_iter(messages.iter().map(|message| message.body.clone()));
    bodies.sort();
    bodies
}

impl Orders {
    pub(crate) async fn create() -> Self {
        Self::create_named("orders", "orders-dlq").await
    }

    pub(crate) async fn create_fifo() -> Self {
        Self::create_named("orders.fifo", "orders-dlq.fifo").await
    }

    async fn create_named(queue: &'static str, dlq: &'static str) -> Self {
        let sqs = Sqs::connect();
        sqs.create_queue(dlq, &[("MessageRetentionPeriod", "1209600")]).await;
        sqs.create_source(queue, dlq).await;
        Self { user: sqs.admin(), directory: TempDir::new().unwrap(), sqs, queue, dlq }
    }

    /// Later commands run as the user `oncall`: see [`Sqs::create_user`].
    pub(crate) async fn log_in(&mut self, allowed: &[(&str, &str)]) {
        self.user = self.sqs.create_user("oncall", allowed).await;
    }

    /// Returns the message ids. Messages that are in the source queue fail too.
    pub(crate) async fn dead_letter(&self, bodies: &[impl ToString]) -> Vec<String> {
        let messages = Vec::from_iter(bodies.iter().map(|body| TestMessage::new(body.to_string())));
        self.dead_letter_messages(&messages).await
    }

    pub(crate) async fn dead_letter_messages(&self, messages: &[TestMessage]) -> Vec<String> {
        self.sqs.dead_letter(self.queue, messages).await
    }

    /// Empties the source queue, and returns the sorted bodies.
    pub(crate) async fn take_replayed(&self) -> Vec<String> {
        sorted_bodies(&self.sqs.take(self.queue).await)
    }

    /// Empties the DLQ, in which nothing may be hidden, and returns the sorted bodies.
    pub(crate) async fn take_left(&self) -> Vec<String> {
        assert_eq!(self.sqs.counts(self.dlq).await.hidden, 0, "dead letters are still hidden");
        sorted_bodies(&self.sqs.take(self.dlq).await)
    }

    /// A command with the user's keys, and only these arguments.
    pub(crate) fn redrive(&self, arguments: &[&str]) -> Command {
        let mut command = redrive(arguments);
        keep_files_in(&mut command, &self.directory).env("AWS_ACCESS_KEY_ID", &self.user.access_key);
        command
    }

    /// A replay of a FIFO queue takes its messages for events.
    pub(crate) fn command(&self, name: &str) -> Command {
        let mut command = self.undecided_command(name);
        command.args((name == "replay" && self.dlq.contains(".fifo")).then_some("--outdated=include"));
        command
    }

    pub(crate) fn undecided_command(&self, name: &str) -> Command {
        self.redrive(&[name, "--broker", BROKER_URI, "--queue", self.dlq])
    }

    pub(crate) fn run(&self, name: &str, flags: &[&str]) -> Printed {
        Printed::of(self.command(name).args(flags))
    }

    pub(crate) fn replay(&self, flags: &[&str]) -> Printed {
        Printed::of(self.command("replay").args(UNATTENDED).args(flags))
    }

    /// The JSON report.
    #[track_caller]
    pub(crate) fn inspect(&self, flags: &[&str]) -> serde_json::Value {
        Printed::of(self.command("inspect").args(["-o", "json"]).args(flags)).succeeds().json()
    }

    /// Returns the name of the file.
    pub(crate) fn export(&self) -> &'static str {
        let printed = self.run("export", &[]).succeeds();
        std::fs::write(self.directory.path().join("export.jsonl"), printed.out).unwrap();
        "export.jsonl"
    }
}
