//! `redrive inspect`: shows the messages in a pipeline's dead-letter queue without removing any.

mod read;
mod report;
mod sample;
mod source;

use self::read::read;
use self::report::InspectReport;
use super::CommandOutcome;
use super::broker_access::BrokerAccess;
use super::cluster::Cluster;
use super::output::OutputFormat;
use super::replay::{Ending, failed};

const AFTER_HELP: &str = "\
All messages stay in the queue, unchanged and in the same order. The output has
their dead-letter reason, origin, age and error type, and the headers
x-opt-category and x-error-stack-hash. Other headers are shown only if the
pipeline lists them in replayPolicy.auditHeaders.

The command uses the pipeline's Secret if you may read it. Otherwise give a
broker user of your own with --broker, and the password in --password-file or
REDRIVE_BROKER_PASSWORD. Without either, let the operator
read the queue:
  redrive replay PIPELINE --dry-run --wait --justification TEXT

Exit codes:
  0  the queue was read
  1  an error

Examples:
  redrive inspect orders
  redrive inspect orders --quarantine poison --samples 3 --show-bodies
  redrive inspect orders --broker http://ann@localhost:15672 \\
      --password-file ./password";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct InspectArguments {
    /// The pipeline's name.
    #[arg(add = super::completion::pipelines(), value_parser = super::names::pipeline)]
    pipeline: String,

    /// Read the quarantine queue of this category instead of the dead-letter queue.
    #[arg(long, value_name = "CATEGORY", conflicts_with = "parking_lot")]
    quarantine: Option<String>,

    /// Read the parking lot instead of the dead-letter queue.
    #[arg(long)]
    parking_lot: bool,

    /// Maximum number of messages to read, oldest first.
    #[arg(long, value_name = "MESSAGES", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    scan_limit: u64,

    /// Number of messages to show one by one, oldest first.
    #[arg(long, value_name = "MESSAGES", default_value_t = 5, value_parser = clap::value_parser!(u32).range(0..=1_000))]
    samples: u32,

    /// Show their bodies too. The pipeline's replayPolicy.allowBody must be true.
    #[arg(long)]
    show_bodies: bool,

    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

pub(super) fn run(arguments: &InspectArguments) -> Ending {
    super::block_on(inspect(arguments)).unwrap_or_else(failed)
}

async fn inspect(arguments: &InspectArguments) -> Result<Ending, String> {
    let (source, pipeline) = source::find(arguments).await?;
    let messages = read(&source, arguments.scan_limit, arguments.samples).await;
    let report = InspectReport::new(messages.map_err(|error| arguments.broker.explain(&pipeline, error))?);
    match arguments.output.print(&report, &report.text()) {
        CommandOutcome::Failed => Ok(Ending::Failed),
        _ => Ok(Ending::Good),
    }
}
