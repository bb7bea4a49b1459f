//! `redrive inspect`: shows why the messages in a dead-letter queue have failed, without removing any.

mod text;

use std::io::IsTerminal as _;

use super::CommandOutcome;
use super::broker_access::BrokerAccess;
use super::cluster::Cluster;
use super::escape::clean;
use super::output::OutputFormat;
use super::queue_access::QueueAccess;
use super::replay::{Ending, failed};
use crate::actions::inspect::{self, CauseReport, InspectReport, InspectRequest};
use crate::actions::overview::only_work_queue;
use crate::actions::readable_queue::ReadableQueue;

const AFTER_HELP: &str = "\
All messages stay in the queue, and RabbitMQ marks them as redelivered. The
command refuses a queue that a read could harm: see docs/reference/reading.md.

The output begins with the causes of their failures, which include error texts.
It then counts the messages by dead-letter reason, origin, age and error type,
and by the headers x-opt-category and x-error-stack-hash. Other headers are
shown only if the pipeline lists them in replayPolicy.auditHeaders. On a
terminal it shows only the largest causes, unless you add --details.

With --broker and --queue the command needs neither a cluster nor a pipeline.

With a pipeline it uses the pipeline's Secret if you may read it, and forwards
the ports of a broker that only pods can reach. Otherwise give a broker user of
your own with --broker, and the password in --password-file or
REDRIVE_BROKER_PASSWORD. Without either, let the operator read the queue:
  redrive replay PIPELINE --dry-run

Exit codes:
  0  the queue was read
  1  an error, or no message has the --message-id

Examples:
  redrive inspect --broker http://ann@localhost:15672 --vhost shop \\
    --queue orders.dead --password-file ./password
  redrive inspect orders
  redrive inspect orders --message-id order-4711
  redrive inspect orders --quarantine poison --samples 3 --show-bodies";

/// The warning for a queue that was read without its lock.
const UNLOCKED: &str =
    "note: no configure permission on redrive.lock.*, so a concurrent replay may have missed messages";

const DEFAULT_SAMPLES: u32 = 5;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct InspectArguments {
    #[command(flatten)]
    queue: QueueAccess,

    /// With --queue: show this header too, and whether its value is typical of a cause. Repeat the flag for
    /// several.
    #[arg(long = "show-header", value_name = "NAME", conflicts_with = "pipeline")]
    headers: Vec<String>,

    /// Maximum number of messages to read, oldest first.
    #[arg(long, value_name = "MESSAGES", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    scan_limit: u64,

    /// Number of sample messages to show, oldest first. Default: 5, and none in the short output for a terminal.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(u32).range(0..=1_000))]
    samples: Option<u32>,

    /// Show only the messages with this id.
    #[arg(long, value_name = "ID")]
    message_id: Option<String>,

    /// On a terminal, show the full output: more causes, whole error texts, counts and sample messages.
    #[arg(long)]
    details: bool,

    /// Show the bodies of the sample messages. The pipeline's replayPolicy.allowBody must be true.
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
    let check = |queue: &mut ReadableQueue| {
        queue.headers.get_or_insert_with(|| arguments.headers.clone());
        match arguments.show_bodies && !queue.allows_bodies {
            true => Err("--show-bodies: the pipeline's replayPolicy.allowBody is false: set the field to true, or read the queue as your own broker user, with --broker and --queue instead of the pipeline".to_owned()),
            false => Ok(()),
        }
    };
    let chosen = arguments.queue.choose(&arguments.broker, &arguments.cluster, check).await?;
    let is_short =
        arguments.output == OutputFormat::Text && !arguments.details && std::io::stdout().is_terminal();
    let has_samples = !is_short || arguments.show_bodies || arguments.message_id.is_some();
    let request = InspectRequest {
        scan_limit: arguments.scan_limit,
        samples: arguments.samples.unwrap_or(if has_samples { DEFAULT_SAMPLES } else { 0 }) as usize,
        with_bodies: arguments.show_bodies,
        message_id: arguments.message_id.clone(),
    };
    let report = inspect::inspect(&chosen.queue, request, &chosen.broker, &chosen.stop).await;
    let mut report = report.map_err(|error| chosen.explain(&error, &arguments.broker))?;
    report.redelivery_warning.iter().for_each(|warning| eprintln!("warning: {warning}"));
    if let Some(id) = arguments.message_id.as_ref().filter(|_| report.with_other_ids == report.read) {
        return Err(explain_missing_id(id, &report));
    }
    let without_queue = std::mem::take(&mut report.without_return_queue);
    let target = match chosen.pipeline.is_none() && !without_queue.is_empty() {
        true => only_work_queue(&chosen.broker, &chosen.queue).await.filter(|_| !report.causes_at_least),
        false => None,
    };
    let replay = |cause: &CauseReport| {
        // --to would also redirect the messages whose work queue is known.
        let target = target.as_ref().filter(|_| without_queue.get(&cause.id) == Some(&cause.count));
        (arguments.queue.replay_command(&chosen.queue, &arguments.broker, &arguments.cluster))
            .with([("--cause", &cause.id)])
            .with(target.map(|queue| ("--to", format!("queue:{queue}"))))
            .with(arguments.message_id.as_ref().map(|id| ("--message-id", id)))
            .with(chosen.pipeline.as_ref().map(|_| ("-j", "REASON")))
    };
    for cause in &mut report.causes {
        cause.replay_command = Some(replay(cause).to_string());
    }
    if is_short {
        report
            .counts
            .retain(|counts| arguments.headers.iter().any(|name| counts.by == format!("header {name}")));
    }
    // JSON doesn't escape all characters that change a terminal.
    report.strings_mut().for_each(|text| *text = clean(text));
    let client = arguments.queue.client_command(&chosen.queue, &arguments.cluster);
    let mut text = text::report(&report, &client, is_short);
    if let Some(largest) = report.causes.first().filter(|_| is_short) {
        text += "\n--details shows more. Once you have fixed the first cause, replay it:\n";
        text += &replay(largest).to_block();
    }
    let outcome = arguments.output.print(&report, &text);
    if report.is_unlocked {
        eprintln!("{UNLOCKED}");
    }
    Ok(if outcome == CommandOutcome::Failed { Ending::Failed } else { Ending::Good })
}

fn explain_missing_id(id: &str, report: &InspectReport) -> String {
    let advice = if report.messages > Some(report.read) { ": raise --scan-limit" } else { "" };
    format!("no message has the id {id:?} among the {} that were read{advice}", report.read)
}
