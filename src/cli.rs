//! The command line. It converts arguments to validated settings, and runs the command with them.
//!
//! Each subcommand has its own file with its raw arguments, its settings and the command itself. Only the conversion
//! reads raw arguments.

/// Replaces the standard macro, whose panic after the terminal has closed would abort a graceful stop.
macro_rules! eprint {
    ($($text:tt)+) => { drop(std::io::Write::write_fmt(&mut std::io::stderr(), format_args!($($text)+))) };
}

/// As `eprint!` above.
macro_rules! eprintln {
    ($($text:tt)+) => { eprint!("{}\n", format_args!($($text)+)) };
}

mod cluster;
mod commands;
mod confirm;
mod flags;
#[cfg(any(test, fuzzing))]
pub(crate) mod fuzz;
mod log;
mod manifest;
mod outcome;
mod render;
mod signals;
mod stack;

use std::ffi::{OsStr, OsString};
use std::fmt::Display;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use redrive_brokers::interface::BrokerError;

#[cfg(test)]
pub(crate) use self::commands::replay::text::plan_with_causes;
use self::commands::{
    approve, audit, check, client, console, controller, crds, diff, export, import, inspect, probe,
    reconcile, reject, replay, replay_worker, restore, status, steer, version,
};
use self::flags::{broker_access, completion, delivery_limit, help, queue_access, suggestions};
use self::outcome::CommandOutcome;
use self::render::{escape, output};
use crate::actions::error::ActionError;
use crate::actions::replay::control::ReplayAction;

/// The binary name under which kubectl runs this as `kubectl redrive`.
const PLUGIN: &str = "kubectl-redrive";

/// The flags of [`cluster::Cluster`].
const CLUSTER_FLAGS: [&str; 5] = ["-n", "--namespace", "--context", "--kubeconfig", "--as"];

/// Dead-letter replay for RabbitMQ, Kafka, SQS and NATS, and retry topology for RabbitMQ.
#[derive(Debug, Parser)]
#[command(name = "redrive", version, disable_help_subcommand = true, max_term_width = 80)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List dead-letter queues, or pipelines and open replays.
    Status(Box<status::StatusArguments>),
    /// Show why the messages in a dead-letter queue have failed.
    Inspect(Box<inspect::InspectArguments>),
    /// Replay dead letters, or only plan the replay.
    Replay(Box<replay::ReplayArguments>),
    /// Discard dead letters, in a way that can be undone.
    Discard(Box<replay::short_forms::DiscardArguments>),
    /// Bring back the messages of a replay or discard.
    Undo(Box<replay::short_forms::UndoArguments>),
    /// Open the web console for causes and replays.
    Console(Box<console::ConsoleArguments>),
    /// Write dead letters as JSON Lines, and leave them in their queue.
    Export(Box<export::ExportArguments>),
    /// Publish the messages of an export to a queue.
    Restore(Box<restore::RestoreArguments>),
    /// Approve another user's replay.
    Approve(approve::ApproveArguments),
    /// Reject another user's request, with a reason.
    Reject(reject::RejectArguments),
    /// Pause a replay.
    Suspend(steer::ReplayControlArguments),
    /// Resume a paused replay, or send its test messages now.
    Resume(steer::ReplayControlArguments),
    /// End a replay permanently.
    Cancel(steer::ReplayControlArguments),
    /// Print the audit records of a DlqReplay.
    Audit(Box<audit::AuditArguments>),
    /// Generate RetryPipeline manifests from the queues of RabbitMQ.
    Import(Box<import::ImportArguments>),
    /// Show what a RetryPipeline would change on its broker.
    Diff(Box<diff::DiffArguments>),
    /// Print the code that a RabbitMQ client needs for a pipeline.
    Client(client::ClientArguments),
    /// Check the installation, a pipeline, SQS queues or NATS consumers.
    Check(Box<check::CheckArguments>),
    /// Compare a pipeline with its broker immediately.
    Reconcile(reconcile::ReconcileArguments),
    /// Declare pipelines without an operator, for development.
    Apply(Box<diff::apply::ApplyArguments>),
    /// Delete what the apply command has declared.
    Delete(Box<diff::delete::DeleteArguments>),
    /// Print the custom resource definitions (CRDs).
    Crds(crds::CrdsArguments),
    /// Run the operator.
    Controller(Box<controller::ControllerArguments>),
    /// Print a shell completion script for commands and resource names.
    Completion(completion::CompletionArguments),
    /// Print the versions of this binary and of the operator.
    Version(version::VersionArguments),
    /// Run one DlqReplay; the operator's Jobs start it.
    #[command(hide = true)]
    ReplayWorker(Box<replay_worker::ReplayWorkerArguments>),
    /// Probe the server of this pod; the chart's probes run it.
    #[command(hide = true)]
    Probe(probe::ProbeArguments),
}

/// Why a command has failed: in a step that commands share, or in a step of its own. The message of each variant
/// includes those of its sources.
#[derive(Debug, thiserror::Error)]
enum CommandError {
    #[error("no thread can be started: {0}")]
    Thread(#[source] io::Error),
    #[error("no runtime can be started: {0}")]
    Runtime(#[source] io::Error),
    /// Escaped, because it can contain text from resources and messages.
    #[error("{}", escape::lines(&.0.to_string()))]
    Action(#[from] ActionError),
    #[error("{0}")]
    Manifest(Box<manifest::ManifestProblem>),
    #[error(transparent)]
    Signals(#[from] signals::SignalError),
    #[error(transparent)]
    Confirm(#[from] confirm::ConfirmError),
    #[error(transparent)]
    Output(#[from] output::OutputError),
    #[error(transparent)]
    Cluster(#[from] cluster::ClusterError),
    #[error(transparent)]
    BrokerAccess(#[from] broker_access::BrokerAccessError),
    #[error(transparent)]
    Broker(#[from] BrokerError),
    #[error(transparent)]
    QueueAccess(#[from] queue_access::QueueAccessError),
    #[error(transparent)]
    DeliveryLimit(#[from] delivery_limit::DeliveryLimitError),
    #[error(transparent)]
    Scan(#[from] queue_access::ExplainedScanError),
    #[error(transparent)]
    Selection(#[from] replay::selection::SelectionFlagError),
    #[error(transparent)]
    Diff(#[from] diff::DiffFlagError),
    #[error(transparent)]
    Apply(#[from] diff::apply::ApplyError),
    #[error(transparent)]
    Delete(#[from] diff::delete::DeleteError),
    #[error(transparent)]
    LocalStreams(#[from] diff::local_nats::LocalStreamError),
    #[error(transparent)]
    Import(#[from] import::ImportError),
    #[error(transparent)]
    Client(#[from] client::ClientCodeError),
    #[error(transparent)]
    Check(#[from] check::ConsumerCheckError),
    #[error(transparent)]
    CheckFlags(#[from] check::CheckFlagError),
    #[error(transparent)]
    Status(#[from] status::StatusCommandError),
    #[error(transparent)]
    Inspect(#[from] inspect::InspectError),
    #[error(transparent)]
    Console(#[from] console::ConsoleCommandError),
    #[error(transparent)]
    Restore(#[from] restore::RestoreCommandError),
    #[error(transparent)]
    ReplayFlags(#[from] replay::ReplayFlagError),
    #[error(transparent)]
    ReplaySearch(#[from] replay::ReplaySearchError),
    #[error(transparent)]
    ReplayStart(#[from] replay::ReplayStartError),
    #[error(transparent)]
    ReplayBatch(#[from] replay::ReplayBatchError),
    #[error(transparent)]
    Follow(#[from] replay::follow::FollowError),
    #[error(transparent)]
    Approve(#[from] approve::ApproveError),
    #[error(transparent)]
    Audit(#[from] audit::AuditCommandError),
    #[error(transparent)]
    Operator(#[from] controller::OperatorProcessError),
    #[error(transparent)]
    ReplayWorker(#[from] replay_worker::WorkerProcessError),
}

impl From<manifest::ManifestProblem> for CommandError {
    fn from(problem: manifest::ManifestProblem) -> Self {
        Self::Manifest(Box::new(problem))
    }
}

/// Runs the command with the arguments of this process and returns its exit code.
#[must_use]
pub fn run() -> ExitCode {
    // Two TLS providers are linked in; without a choice the first connection panics.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    completion::answer_shell();
    stack::with_large_stacks(|| run_with(std::env::args_os()))
}

fn run_with(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments = match parse(arguments) {
        Ok(arguments) => arguments,
        Err(error) => {
            let _ = error.print();
            // Clap would end with 2, which means "changes" here.
            return if error.use_stderr() { CommandOutcome::Failed } else { CommandOutcome::Success }
                .exit_code();
        }
    };
    match arguments.command {
        Command::Diff(arguments) => diff::run(*arguments),
        Command::Apply(arguments) => diff::apply::run(*arguments),
        Command::Delete(arguments) => diff::delete::run(*arguments),
        Command::Import(arguments) => import::run(*arguments),
        Command::Client(arguments) => client::run(&arguments),
        Command::Check(arguments) => check::run(&arguments),
        Command::Status(arguments) => status::run(&arguments),
        Command::Inspect(arguments) => inspect::run(&arguments),
        Command::Console(arguments) => console::run(&arguments),
        Command::Export(arguments) => export::run(&arguments),
        Command::Restore(arguments) => restore::run(&arguments),
        Command::Replay(arguments) => replay::run(&arguments),
        Command::Approve(arguments) => approve::run(&arguments),
        Command::Reject(arguments) => reject::run(&arguments),
        Command::Discard(arguments) => replay::short_forms::discard(*arguments),
        Command::Undo(arguments) => replay::short_forms::undo(*arguments),
        Command::Cancel(arguments) => steer::run(&arguments, ReplayAction::Cancel),
        Command::Suspend(arguments) => steer::run(&arguments, ReplayAction::Suspend),
        Command::Resume(arguments) => steer::run(&arguments, ReplayAction::Resume),
        Command::Reconcile(arguments) => reconcile::run(&arguments),
        Command::Version(arguments) => version::run(&arguments),
        Command::Crds(arguments) => crds::run(&arguments),
        Command::Audit(arguments) => audit::run(&arguments),
        Command::Completion(arguments) => completion::run(&arguments),
        Command::Controller(arguments) => controller::run(*arguments),
        // The replay worker has its own exit codes, which Kubernetes evaluates.
        Command::ReplayWorker(arguments) => return replay_worker::run(*arguments),
        Command::Probe(arguments) => return probe::run(&arguments),
    }
    .exit_code()
}

fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Arguments, clap::Error> {
    let arguments = verb_first(arguments.into_iter().collect());
    let is_plugin = arguments.first().is_some_and(|name| is_plugin(name));
    let command = if is_plugin { as_plugin(Arguments::command()) } else { Arguments::command() };
    let lists_all = arguments.iter().any(|argument| *argument == *format!("--{}", help::ALL_FLAG));
    let command = help::with_help(command, lists_all);
    let matches = command.try_get_matches_from(&arguments);
    Arguments::from_arg_matches(&matches.map_err(|error| suggestions::improve(error, &arguments))?)
}

/// Moves the subcommand before any leading cluster flags, because kubectl accepts these flags in either position.
fn verb_first(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let mut verb = 1;
    while let Some(flag) = arguments.get(verb).and_then(|argument| argument.to_str()) {
        match CLUSTER_FLAGS.iter().find(|known| {
            flag.strip_prefix(*known)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('=') || **known == "-n")
        }) {
            Some(known) if *known == flag => verb += 2,
            Some(_) => verb += 1,
            None => break,
        }
    }
    if verb > 1 && verb < arguments.len() {
        let name = arguments.remove(verb);
        arguments.insert(1, name);
    }
    arguments
}

fn is_plugin(name: &OsStr) -> bool {
    Path::new(name).file_stem().is_some_and(|name| name == PLUGIN)
}

fn as_plugin(command: clap::Command) -> clap::Command {
    command.name(PLUGIN).bin_name("kubectl redrive")
}

/// Runs a future to completion on a new runtime.
fn block_on<T>(work: impl Future<Output = Result<T, CommandError>>) -> Result<T, CommandError> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(CommandError::Runtime)?;
    let outcome = runtime.block_on(work);
    // A DNS lookup that hangs must not keep the process alive.
    runtime.shutdown_timeout(Duration::from_secs(1));
    outcome
}

/// For the examples of an edit and the console's scans, which keep their failures as text. Escapes the error like
/// [`CommandError::Action`].
impl From<ActionError> for String {
    fn from(error: ActionError) -> Self {
        escape::lines(&error.to_string())
    }
}

/// Prints an error to standard error.
fn fail(error: impl Into<CommandError>) -> CommandOutcome {
    print_problem(error.into())
}

/// Prints a finding of a plan or a refusal in the form of an error.
fn print_problem(problem: impl Display) -> CommandOutcome {
    let _ = writeln!(std::io::stderr(), "error: {problem}");
    CommandOutcome::Failed
}

/// Writes to standard output. A closed pipe is no error.
fn print(text: &str) -> CommandOutcome {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            fail(output::OutputError::StandardOutput(error))
        }
        _ => CommandOutcome::Success,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn argument_definitions_pass_the_clap_assertions() {
        help::with_help(Arguments::command(), false).debug_assert();
        help::with_help(as_plugin(Arguments::command()), true).debug_assert();
    }

    #[test]
    fn kubectl_plugin_is_detected_by_the_binary_name() {
        assert!(is_plugin(OsStr::new("/usr/local/bin/kubectl-redrive")));
        assert!(is_plugin(OsStr::new("kubectl-redrive.exe")));
        assert!(!is_plugin(OsStr::new("/usr/local/bin/redrive")));
    }

    #[test]
    fn cluster_flags_may_precede_the_subcommand() {
        let ordered = |text: &str| {
            let words = verb_first(text.split(' ').map(OsString::from).collect());
            words.join(OsStr::new(" ")).into_string().unwrap()
        };
        assert_eq!(
            ordered("redrive -n shop --context=a check orders"),
            "redrive check -n shop --context=a orders"
        );
        for as_it_is in ["redrive check -n shop orders", "redrive --help", "redrive -n shop", "redrive"] {
            assert_eq!(ordered(as_it_is), as_it_is);
        }
    }

    #[test]
    fn a_failure_is_worse_than_changes() {
        assert_eq!(
            [CommandOutcome::Changes, CommandOutcome::Failed, CommandOutcome::Success].into_iter().max(),
            Some(CommandOutcome::Failed)
        );
    }
}
