//! `redrive status`: lists where dead letters are, the worst first, and names the next step.

mod pipelines;
mod pipelines_text;
mod queues;
mod text;
mod watch;

use std::io::IsTerminal as _;
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::BrokerError;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::replay::text::{clean, lines};
use crate::actions::error::ActionError;
use crate::actions::overview::OverviewMonitor;
use crate::cli::cluster::{Cluster, ClusterError};
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::render::output::OutputFormat;
use crate::cli::render::table::table;
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, CommandOutcome, fail};

const AFTER_HELP: &str = "\
The command lists pipelines with their causes, dead-letter queues without a
pipeline, and open replays. Growing queues come first. It covers all namespaces
that you may read, or --namespace. Numbers are live if you may read a pipeline's
Secret. Otherwise they are the operator's, with their age.

With --broker or REDRIVE_BROKER_URI it lists the dead-letter queues of that
broker. It recognises them by routes and names, and reads no message of RabbitMQ.
On Kafka a read changes nothing, so it also shows causes. On SQS it reads no
message: counts are approximate, and --watch repeats them every 20 seconds.
On NATS it first collects failed messages. It shows causes, missed messages,
what each stream can lose, and the consumers without a dead-letter queue.

Exit codes:
  0  the list is printed
  1  an error
  2  with --broker: some vhosts, queues, topics or streams could not be read";

/// The maximum number of table rows on a terminal.
const MAX_ROWS: usize = 15;
/// How long a single list waits for the brokers before it shows the operator's numbers.
const CLUSTER_WAIT: Duration = Duration::from_secs(8);
/// The same without a cluster, where no other numbers exist. Each request has a shorter timeout.
const BROKER_WAIT: Duration = Duration::from_secs(120);

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct StatusArguments {
    /// With --broker: list only this vhost of RabbitMQ. Default: the vhost in the broker's address, or all.
    #[arg(long, value_name = "VHOST")]
    vhost: Option<String>,

    /// List only this SQS queue, or this STREAM/CONSUMER of NATS. The URL or ARN of a queue needs no --broker.
    #[arg(long, value_name = "QUEUE")]
    queue: Option<String>,

    /// Show all rows and more causes. With --broker, list the other queues too.
    #[arg(long)]
    all: bool,

    /// Update the list every two seconds, until Ctrl-C.
    #[arg(short, long)]
    watch: bool,

    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

const ADD_BROKER: &str = "Without a cluster, add --broker http://USER@HOST:15672";

/// Why `redrive status` has no list.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum StatusCommandError {
    #[error("with --broker the command uses no cluster: remove {0}")]
    ClusterFlagWithBroker(&'static str),
    #[error("--vhost needs --broker")]
    VhostWithoutBroker,
    #[error("{0}\n{ADD_BROKER}")]
    Cluster(#[source] ClusterError),
    #[error("{}\n{ADD_BROKER}", lines(&.0.to_string()))]
    ListResources(#[source] ActionError),
    #[error("the broker user sees no vhost: give it read permission in one")]
    NoVhost,
    #[error("the API server or the broker does not answer")]
    NoAnswer,
    #[error("interrupted")]
    Interrupted,
    #[error("{}", clean(&format!("{source}{suggestion}")))]
    ListQueues { source: Box<BrokerError>, suggestion: String },
}

pub(in crate::cli) fn run(arguments: &StatusArguments) -> CommandOutcome {
    crate::cli::block_on(show(arguments)).unwrap_or_else(fail)
}

/// One list, in all output formats.
struct StatusScreen {
    value: Value,
    text: String,
    /// They make the exit code 2.
    warnings: Vec<String>,
}

impl StatusScreen {
    fn warning_lines(&self) -> String {
        self.warnings.iter().map(|warning| format!("warning: {}\n", clean(warning))).collect()
    }

    fn escaped_value(&self) -> Value {
        escape_strings(&self.value)
    }
}

/// JSON doesn't escape every character that a terminal interprets.
fn escape_strings(value: &Value) -> Value {
    match value {
        Value::String(text) => clean(text).into(),
        Value::Array(items) => items.iter().map(escape_strings).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (name.clone(), escape_strings(value))).collect()
        }
        other => other.clone(),
    }
}

async fn show(arguments: &StatusArguments) -> Result<CommandOutcome, CommandError> {
    let only_queue = arguments.broker.only_queue(arguments.queue.as_deref())?;
    let access = arguments.broker.clone().or_environment();
    let stop = CancellationToken::new();
    let mut monitor = OverviewMonitor::new(stop.clone(), Duration::ZERO);
    monitor.only_queue = only_queue;
    let outcome = match arguments.cluster.flags().first() {
        None if access.is_given() => {
            access.refuse_flags([(
                "--vhost",
                arguments.vhost.is_some() && !access.capabilities().has_vhosts,
            )])?;
            let broker = Arc::new(access.connect().await?);
            if let Some(name) = &monitor.only_queue {
                access.require_queue(&*broker.client(), "", name).await?;
            }
            let vhost = arguments.vhost.clone().or_else(|| access.vhost());
            let read = async |wait| queues::read(arguments, &broker, vhost.as_deref(), &monitor, wait).await;
            print(arguments, read, BROKER_WAIT, &stop).await
        }
        Some((flag, _)) if arguments.broker.is_given() || arguments.queue.is_some() => {
            Err(StatusCommandError::ClusterFlagWithBroker(flag).into())
        }
        _ if arguments.vhost.is_some() => Err(StatusCommandError::VhostWithoutBroker.into()),
        _ => {
            // Refuses broker flags that are given without --broker.
            arguments.broker.endpoint()?;
            let cluster = arguments.cluster.connect().await.map_err(StatusCommandError::Cluster)?;
            let read = async |wait| pipelines::read(arguments, &cluster, &monitor, wait).await;
            print(arguments, read, CLUSTER_WAIT, &stop).await
        }
    };
    stop.cancel();
    monitor.finish().await;
    outcome
}

async fn print(
    arguments: &StatusArguments,
    read: impl AsyncFn(Duration) -> Result<StatusScreen, StatusCommandError>,
    wait: Duration,
    stop: &CancellationToken,
) -> Result<CommandOutcome, CommandError> {
    stop_on_signals(stop.clone())?;
    if arguments.watch {
        let watched = stop.run_until_cancelled(watch::watch(arguments.output, read)).await;
        return watched.unwrap_or(Ok(CommandOutcome::Success));
    }
    let screen = stop.run_until_cancelled(read(wait)).await.ok_or(StatusCommandError::Interrupted)??;
    let outcome = arguments.output.print(&screen.escaped_value(), &screen.text);
    eprint!("{}", screen.warning_lines());
    Ok(if screen.warnings.is_empty() { outcome } else { outcome.max(CommandOutcome::Changes) })
}

impl StatusArguments {
    fn max_rows(&self) -> usize {
        if self.all || !std::io::stdout().is_terminal() {
            return usize::MAX;
        }
        // A watched screen can't be scrolled, so the pipelines must leave room for their causes.
        let height = usize::from(console::Term::stdout().size().0);
        if self.watch && !self.broker.is_given() { (height / 5).clamp(3, MAX_ROWS) } else { MAX_ROWS }
    }

    /// A table with a count in its third column. Empty without rows.
    fn table<const N: usize>(&self, head: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
        self.table_with_count_in(2, head, rows)
    }

    fn table_with_count_in<const N: usize>(
        &self,
        column: usize,
        head: [&str; N],
        mut rows: impl Iterator<Item = [String; N]>,
    ) -> String {
        let counts = column..column + 1;
        let mut shown = vec![head.map(str::to_owned)];
        shown.extend(rows.by_ref().take(self.max_rows()).map(|row| row.map(|cell| clean(&cell))));
        match rows.count() {
            _ if shown.len() == 1 => String::new(),
            0 => table(&shown, counts),
            hidden => format!("{}and {hidden} more: add --all\n", table(&shown, counts)),
        }
    }
}
