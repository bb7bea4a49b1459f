//! `redrive check`: checks the installation, or the consumers of a pipeline's work queue.

mod console;
mod consumers;
mod installation;
mod kafka;
mod nats;
mod on_call;
mod part;
mod pipeline_report;
mod sqs;
mod worker;

use std::io::{IsTerminal as _, stdout};

use redrive_brokers::interface::{BrokerError, BrokerStorage};
use redrive_dead_letter::message::broker::BrokerKind;

use self::pipeline_report::PipelineCheckReport;
use super::diff::text::paragraph;
use crate::actions::access::cluster::Connected;
use crate::cli::cluster::{Cluster, answered, get_pipeline};
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::render::output::OutputFormat;
use crate::cli::{CommandError, CommandOutcome, fail};

const AFTER_HELP: &str = "\
With a pipeline the command checks that it is Ready, that its dead letters can
be read, and the settings of its consumers. It lists what it can't see, and the
jobs that on-call can't do, with one patch that allows them. On Kafka it also
checks the dead-letter topic and the ledger.

With --broker kafka://HOST:PORT, it checks dead-letter topics and their ledgers.

On SQS it finds work queues without a dead-letter queue, a maxReceiveCount of 1,
and dead-letter queues whose retention is not longer than their source's. With
--broker sqs://REGION or --queue, that needs no cluster. It reads no message.

On NATS it finds consumers without a dead-letter queue, unlimited deliveries, a
short first backoff, missed messages, and what each stream can lose. With
--broker nats://HOST:PORT, that needs no cluster.

Without arguments it checks the installation: CRDs, admission policies, your
rights, the operator, its audit stream, the team console, that the pipelines in
the namespace are Ready, and their brokers. It connects to brokers from this
machine, with the Secrets that you may read, and forwards the ports of a broker
that only pods can reach. If you may create Jobs in the operator's namespace, it
starts a replay worker's pod there, which reads no queue, and deletes it again.

Exit codes:
  0  no problem was found
  1  an error
  2  a problem was found, such as a pipeline that is not Ready";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct CheckArguments {
    /// The pipeline's name. Default: check the installation.
    #[arg(add = crate::cli::flags::completion::pipelines(), value_parser = crate::cli::flags::names::pipeline)]
    pipeline: Option<String>,

    /// Check only this dead-letter topic, this SQS queue, or this STREAM/CONSUMER of NATS. The URL or ARN of a queue
    /// needs no --broker.
    #[arg(long, value_name = "QUEUE", conflicts_with = "pipeline")]
    queue: Option<String>,

    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

/// The consumers of a work queue can't be read. The notes say how the command has reached the broker.
#[derive(Debug, thiserror::Error)]
#[error("{source}{forwarding_note}{connection_note}")]
pub(in crate::cli) struct ConsumerCheckError {
    source: Box<BrokerError>,
    forwarding_note: String,
    connection_note: String,
}

#[derive(Debug, thiserror::Error)]
#[error("a check of SQS queues or NATS consumers uses no cluster: remove {0}, or name a pipeline")]
pub(in crate::cli) struct CheckFlagError(&'static str);

pub(in crate::cli) fn run(arguments: &CheckArguments) -> CommandOutcome {
    crate::cli::block_on(check(arguments)).unwrap_or_else(fail)
}

async fn check(arguments: &CheckArguments) -> Result<CommandOutcome, CommandError> {
    let only_queue = match arguments.broker.capabilities_for(arguments.queue.as_deref()).kind {
        BrokerKind::Kafka => arguments.queue.clone(),
        _ => arguments.broker.only_queue(arguments.queue.as_deref())?,
    };
    let checks_broker = match arguments.broker.capabilities().kind {
        BrokerKind::Sqs | BrokerKind::Nats => true,
        // With the flags of a cluster, it is the broker of the audit topic.
        BrokerKind::Kafka => arguments.cluster.flags().is_empty(),
        BrokerKind::RabbitMq => false,
    };
    if arguments.pipeline.is_none() && (only_queue.is_some() || checks_broker) {
        if let Some((flag, _)) = arguments.cluster.flags().first() {
            return Err(CheckFlagError(flag).into());
        }
        let access = arguments.broker.clone().or_environment();
        if access.capabilities().kind == BrokerKind::Nats {
            let (parts, text) = nats::check_broker(&access, only_queue).await?;
            return Ok(part::outcome(&parts).max(arguments.output.print(&parts, &text)));
        }
        let parts = match access.capabilities().kind {
            BrokerKind::Kafka => kafka::check_broker(&access, only_queue).await?,
            _ => sqs::check_broker(&arguments.broker, only_queue).await?,
        };
        return Ok(part::outcome(&parts).max(arguments.output.print(&parts, &part::text(&parts))));
    }
    let cluster = arguments.cluster.connect().await?;
    let Some(name) = &arguments.pipeline else {
        // Fails early if the API server is unreachable, instead of reporting every part as a problem.
        answered(cluster.client.apiserver_version()).await?;
        let parts = installation::check(&cluster, &arguments.broker).await;
        let printed = arguments.output.print(&parts, &part::text(&parts));
        return Ok(part::outcome(&parts).max(printed));
    };
    check_pipeline(arguments, &cluster, name).await
}

async fn check_pipeline(
    arguments: &CheckArguments,
    cluster: &Connected,
    name: &str,
) -> Result<CommandOutcome, CommandError> {
    let pipeline = get_pipeline(cluster, name).await?;
    let broker = arguments.broker.reach(cluster, &pipeline).await?;
    let explain = |error| ConsumerCheckError {
        source: Box::new(error),
        forwarding_note: broker.forwarding_note(),
        connection_note: arguments.broker.connection_note(&pipeline.spec.broker_for_replays()),
    };
    let client = broker.client();
    let mut report = match client.storage() {
        BrokerStorage::Queues => {
            let mut report =
                consumers::check(&broker, &pipeline, &arguments.cluster).await.map_err(explain)?;
            report.on_call.check_originals(&*client, &pipeline).await;
            return Ok(report.outcome().max(arguments.output.print(&report, &report.text())));
        }
        BrokerStorage::Topics(topics) => {
            kafka::check(topics, &pipeline, &arguments.cluster).await.map_err(explain)?
        }
        BrokerStorage::LeasedQueues(queues) => {
            sqs::check_pipeline(queues, &pipeline, &arguments.cluster).await.map_err(explain)?
        }
        BrokerStorage::Streams(_) => {
            client.id().await.map_err(explain)?;
            let parts = nats::check_queue(&*client, &pipeline.spec.dead_letter_name()).await;
            PipelineCheckReport::new(&pipeline, parts, &arguments.cluster)
        }
    };
    report.on_call.check_originals(&*client, &pipeline).await;
    Ok(report.outcome().max(arguments.output.print(&report, &report.text())))
}

/// Wraps the text on a terminal. Scripts get one line for each finding.
fn write_finding(out: &mut String, mark: &str, text: &str) {
    match stdout().is_terminal() {
        true => paragraph(out, mark, text),
        false => out.extend([mark, text, "\n"]),
    }
}
