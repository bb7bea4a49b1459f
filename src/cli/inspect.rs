//! `redrive inspect`: shows the messages in a pipeline's dead-letter queue without removing any.

mod text;

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::CommandOutcome;
use super::broker_access::BrokerAccess;
use super::cluster::Cluster;
use super::controller::stop_on_signals;
use super::output::OutputFormat;
use super::replay::text::clean;
use super::replay::{Ending, failed};
use crate::actions::inspect::{InspectError, InspectRequest, Inspection};
use crate::api::{Category, ReplayFrom};
use crate::broker::replay::queue_read::ScanError;
use crate::broker::{AddressGuard, BrokerError};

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
    let cluster = arguments.cluster.connect().await?;
    let (flag, from) = match arguments.quarantine.clone() {
        Some(category) => ("--quarantine", ReplayFrom::Quarantine(Category { category })),
        None if arguments.parking_lot => ("--parking-lot", ReplayFrom::ParkingLot {}),
        None => ("", ReplayFrom::DeadLetter {}),
    };
    let samples = arguments.samples as usize;
    let request = InspectRequest {
        from,
        scan_limit: arguments.scan_limit,
        samples,
        with_bodies: arguments.show_bodies,
    };
    let inspection =
        Inspection::prepare(&cluster, &arguments.pipeline, request).await.map_err(|error| match error {
            InspectError::BodiesNotAllowed => {
                format!("--show-bodies: {error}: leave out the flag, or set the field to true")
            }
            InspectError::NoSuchQueue(why) => format!("{flag}: {why}"),
            InspectError::Cluster(error) => error.into(),
        })?;
    let endpoint = Arc::new(arguments.broker.endpoint_of(&cluster, &inspection.pipeline).await?);
    // The first Ctrl-C lets the scan requeue its messages in their order.
    let stop = CancellationToken::new();
    stop_on_signals(stop.clone())?;
    // Loopback is allowed: the caller typed the address or may read the Secret.
    let report = inspection.run(endpoint.clone(), AddressGuard::new(true, []), &stop).await;
    let mut report = report.map_err(|error| match &error {
        ScanError::Cancelled => error.to_string(),
        ScanError::Broker(
            BrokerError::Unreachable { address, .. } | BrokerError::Timeout { address, .. },
        ) if *address == endpoint.amqp_address() => {
            let advice = "if AMQP has another address, put it into the Secret's key amqpUri, or use --amqp";
            arguments.broker.explain(&inspection.pipeline, format!("{error}: {advice}"))
        }
        _ => arguments.broker.explain(&inspection.pipeline, error.to_string()),
    })?;
    if report.is_unlocked {
        eprintln!(
            "the broker user has no configure permission on redrive.lock.*: a replay that started meanwhile may have \
             missed the messages that were being read"
        );
    }
    // JSON doesn't escape all characters that change a terminal.
    report.strings_mut().for_each(|text| *text = clean(text));
    match arguments.output.print(&report, &text::report(&report)) {
        CommandOutcome::Failed => Ok(Ending::Failed),
        _ => Ok(Ending::Good),
    }
}
