//! `redrive status`: lists where dead letters are, the worst first, and names the next step.

mod pipelines;
mod queues;

use std::io::IsTerminal as _;

use super::broker_access::BrokerAccess;
use super::cluster::{Cluster, ClusterError};
use super::output::OutputFormat;
use super::replay::text::{clean, lines, number};
use super::table::table;
use super::{CommandError, CommandOutcome, fail};
use crate::actions::error::ActionError;
use crate::brokers::interface::BrokerError;

const AFTER_HELP: &str = "\
With --broker or REDRIVE_BROKER_URI the command lists the dead-letter queues of
that broker, the largest first. It recognises them by routes and names, and
reads no message. Counts can be a few seconds old.

Otherwise it lists pipelines and open replays: those of all namespaces that you
may read, or those of --namespace.

Exit codes:
  0  the list is complete
  1  an error
  2  some vhosts could not be read

Examples:
  redrive status --broker amqp://ann@localhost/shop
  redrive status -n shop";

/// The maximum number of table rows on a terminal.
const MAX_ROWS: usize = 15;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct StatusArguments {
    /// With --broker: list only this vhost. Default: the vhost in the broker's address, or all.
    #[arg(long, value_name = "VHOST")]
    vhost: Option<String>,

    /// Show all rows on a terminal. With --broker, list the other queues too.
    #[arg(long)]
    all: bool,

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
pub(super) enum StatusCommandError {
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
    #[error("{}", clean(&format!("{source}{suggestion}")))]
    ListQueues { source: Box<BrokerError>, suggestion: String },
}

pub(super) fn run(arguments: &StatusArguments) -> CommandOutcome {
    super::block_on(show(arguments)).unwrap_or_else(fail)
}

async fn show(arguments: &StatusArguments) -> Result<CommandOutcome, CommandError> {
    let access = arguments.broker.clone().or_environment();
    match arguments.cluster.flags().first() {
        None if access.is_given() => queues::show(arguments, &access).await,
        Some((flag, _)) if arguments.broker.is_given() => {
            Err(StatusCommandError::ClusterFlagWithBroker(flag).into())
        }
        _ if arguments.vhost.is_some() => Err(StatusCommandError::VhostWithoutBroker.into()),
        _ => {
            // Refuses broker flags that are given without --broker.
            arguments.broker.endpoint()?;
            Ok(pipelines::show(arguments).await?)
        }
    }
}

impl StatusArguments {
    /// A table with a count in its third column.
    fn table<const N: usize>(
        &self,
        head: [&str; N],
        rows: impl ExactSizeIterator<Item = [String; N]>,
    ) -> String {
        let limit = if !self.all && std::io::stdout().is_terminal() { MAX_ROWS } else { usize::MAX };
        let hidden = rows.len().saturating_sub(limit);
        let rows = rows.take(limit).map(|row| row.map(|cell| clean(&cell)));
        let text = table(&[head.map(str::to_owned)].into_iter().chain(rows).collect::<Vec<_>>(), 2..3);
        if hidden == 0 { text } else { format!("{text}and {hidden} more: add --all\n") }
    }
}

fn count(messages: Option<i64>) -> String {
    messages.map_or_else(|| "unknown".to_owned(), number)
}
