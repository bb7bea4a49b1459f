//! `redrive diff`: previews what a RetryPipeline would create or change on its broker.
//! It never writes to a broker.

pub(in crate::cli) mod apply;
mod asyncapi;
mod broker;
pub(in crate::cli) mod capacity;
mod compare;
mod cost;
mod definitions;
pub(in crate::cli) mod delete;
mod kafka;
mod local;
pub(in crate::cli) mod local_nats;
mod nats;
mod notes;
mod ownership;
mod report;
mod sqs;
mod summary;
pub(in crate::cli) mod text;

use std::io::IsTerminal as _;

use clap::ValueEnum;
use compare::{ComparedBroker, DeclaredNames};
use redrive_brokers::rabbitmq::Endpoint;
use report::DiffReport;

use super::diff::capacity::{Capacity, Load};
use crate::cli::cluster::{Cluster, DefaultNamespace};
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::manifest::input_files::InputFiles;
use crate::cli::manifest::{ManifestProblem, Manifests};
use crate::cli::render::output::{OutputFormat, print_json};
use crate::cli::render::units::{Days, MessageRate, Percent, Size, Version};
use crate::cli::{CommandError, CommandOutcome, fail, print_problem};

const AFTER_HELP: &str = "\
Exit codes:
  0  nothing to do; without --broker: the files are valid
  1  an error: wrong arguments, an invalid file, a broker that can't be read, or
     an object on the broker that blocks a pipeline
  2  there are changes to make
With several files the worst result counts: an error, then changes, then
nothing to do.

The command plans only RetryPipelines; it skips other kinds, but a misspelt kind
or API group is an error. It never writes to a broker. REDRIVE_BROKER_URI and
REDRIVE_BROKER_CA replace --broker and --ca. For a pipeline on Kafka it reads no
broker, and prints KafkaTopic manifests for Strimzi. For one on SQS it prints
the IAM policy that the pipeline needs. For one on NATS it lists the streams,
and with --broker also what can be lost.

JSON and YAML output have the apiVersion plan.redrive.dev/v1 and the fields
outcome, pipelines, kafkaPipelines, sqsPipelines, natsPipelines, skipped and
errors. Within v1, new releases only add fields.";

/// The RabbitMQ version to plan for, unless the arguments name another version or a broker.
const DEFAULT_VERSION: &str = "4.3";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct DiffArguments {
    #[command(flatten)]
    files: InputFiles,

    /// Without a broker: the RabbitMQ version to plan for. Default: 4.3.
    #[arg(long, value_name = "VERSION", conflicts_with = "broker")]
    rabbitmq: Option<Version>,

    /// The cluster id of the operator that owns the pipelines. Default: the id in the ownership
    /// markers on the broker, or "plan" without markers.
    #[arg(long, value_name = "ID", env = "REDRIVE_CLUSTER_ID")]
    cluster_id: Option<String>,

    /// Estimate memory and disk of the retry queues and the dead-letter queue. Only on RabbitMQ.
    #[arg(long, requires_all = ["rate", "message_size"])]
    capacity: bool,

    /// Messages that arrive in the work queue, per s, m, h or d, such as 50/s.
    #[arg(long, value_name = "N/s", requires = "capacity")]
    rate: Option<MessageRate>,

    /// Size of a message, such as 4KiB.
    #[arg(long, value_name = "SIZE", requires = "capacity")]
    message_size: Option<Size>,

    /// Percentage of messages that fail at the first attempt.
    #[arg(long, value_name = "P", default_value = "100", requires = "capacity")]
    failure_percent: Percent,

    /// Percentage of retried messages that fail again, at each retry.
    #[arg(long, value_name = "P", default_value = "100", requires = "capacity")]
    retry_failure_percent: Percent,

    /// Days for which dead letters are kept. Default: the retention of the dead-letter queue.
    #[arg(long, value_name = "D", requires = "capacity")]
    dlq_days: Option<Days>,

    /// List all steps and notes. This is the default if the output is not a terminal.
    #[arg(long)]
    details: bool,

    /// Output format.
    #[arg(short = 'o', long, value_enum, default_value_t = DiffOutput::Text)]
    output: DiffOutput,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum DiffOutput {
    /// Plain text.
    Text,
    /// JSON, for scripts.
    Json,
    /// YAML, with the same fields as JSON.
    Yaml,
    /// A RabbitMQ definitions file, for a broker without the operator.
    Definitions,
    /// An AsyncAPI 3 document in JSON, for API catalogues. Only on RabbitMQ.
    Asyncapi,
}

/// Why the flags of `redrive diff` are invalid.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum DiffFlagError {
    #[error("--details applies only to text: remove it, or remove --output")]
    DetailsWithoutText,
    #[error("--rabbitmq can't be used with a broker: unset REDRIVE_BROKER_URI")]
    VersionWithBroker,
    #[error("{0}")]
    InvalidVersion(String),
}

/// Validated arguments.
struct DiffSettings {
    files: InputFiles,
    /// The namespace of manifests that name none.
    namespace: DefaultNamespace,
    target: DiffTarget,
    cluster_id: Option<String>,
    load: Option<Load>,
    output: DiffOutput,
}

/// What the pipelines are compared with.
enum DiffTarget {
    /// An empty vhost of a broker of this version.
    Empty(Version),
    /// The vhost on this broker.
    Broker(Box<Endpoint>),
    /// The streams on this broker.
    Streams(Box<BrokerAccess>),
}

impl DiffSettings {
    /// The flag whose result would be incomplete with a pipeline on another broker.
    fn rabbitmq_feature(&self) -> Option<&'static str> {
        match self.output {
            DiffOutput::Definitions => Some("--output definitions"),
            DiffOutput::Asyncapi => Some("--output asyncapi"),
            DiffOutput::Text | DiffOutput::Json | DiffOutput::Yaml => self.load.map(|_| "--capacity"),
        }
    }

    fn new(arguments: DiffArguments) -> Result<Self, CommandError> {
        let access = arguments.broker.or_environment();
        let given = match access.capabilities().has_collector {
            true => Some(DiffTarget::Streams(Box::new(access))),
            false => access.endpoint()?.map(|endpoint| DiffTarget::Broker(Box::new(endpoint))),
        };
        let target = match (given, arguments.rabbitmq) {
            (Some(_), Some(_)) => {
                return Err(DiffFlagError::VersionWithBroker.into());
            }
            (Some(target), None) => target,
            (None, version) => DiffTarget::Empty(
                version.map_or_else(|| DEFAULT_VERSION.parse(), Ok).map_err(DiffFlagError::InvalidVersion)?,
            ),
        };
        let load = match (arguments.capacity, arguments.rate, arguments.message_size) {
            (true, Some(rate), Some(size)) => Some(Load {
                rate,
                size,
                failures: arguments.failure_percent,
                repeated_failures: arguments.retry_failure_percent,
                dlq_days: arguments.dlq_days,
            }),
            _ => None,
        };
        let namespace = arguments.cluster.default_namespace()?;
        let DiffArguments { files, cluster_id, output, .. } = arguments;
        // An empty variable counts as not set.
        let cluster_id = cluster_id.filter(|id| !id.is_empty());
        Ok(Self { files, namespace, target, cluster_id, load, output })
    }
}

pub(in crate::cli) fn run(arguments: DiffArguments) -> CommandOutcome {
    if arguments.details && arguments.output != DiffOutput::Text {
        return fail(DiffFlagError::DetailsWithoutText);
    }
    let is_summary = !arguments.details && std::io::stdout().is_terminal();
    let settings = match DiffSettings::new(arguments) {
        Ok(settings) => settings,
        Err(why) => return fail(why),
    };
    let manifests = Manifests::read(&settings.files, &settings.namespace);
    let report = change_list(&settings, manifests);
    let printed = match settings.output {
        DiffOutput::Text => {
            for problem in &report.errors {
                print_problem(problem);
            }
            let mut out = if is_summary { summary::render(&report) } else { text::render(&report) };
            report.nats_pipelines.iter().for_each(|planned| planned.write(&mut out));
            report.kafka_pipelines.iter().for_each(|planned| planned.write(&mut out));
            report.sqs_pipelines.iter().for_each(|planned| planned.write(&mut out));
            crate::cli::print(&out)
        }
        DiffOutput::Json => print_json(&report),
        DiffOutput::Yaml => OutputFormat::Yaml.print(&report, ""),
        DiffOutput::Definitions => print_whole(&report, definitions::definitions),
        DiffOutput::Asyncapi => print_whole(&report, asyncapi::document),
    };
    report.outcome.max(printed)
}

/// Prints a document of the whole topology. If there are errors it prints only those, because a tool would silently
/// load an incomplete document.
fn print_whole(report: &DiffReport, document: fn(&DiffReport) -> serde_json::Value) -> CommandOutcome {
    let errors = report.errors.iter().map(ToString::to_string);
    let blocked =
        report.pipelines.iter().flat_map(|planned| &planned.change_list.blocked).map(ToString::to_string);
    match errors.chain(blocked).map(print_problem).max() {
        Some(failed) => failed,
        None => print_json(&document(report)),
    }
}

fn change_list(settings: &DiffSettings, manifests: Manifests) -> DiffReport {
    let Manifests { mut pipelines, skipped, problems } = manifests;
    let mut report = DiffReport::new(skipped, problems);
    let mut with_collector = Vec::new();
    for manifest in pipelines.extract_if(.., |manifest| !manifest.spec.broker.has_topology()) {
        match settings.rabbitmq_feature().and_then(|feature| manifest.refuse_without_topology(feature)) {
            Some(refusal) => report.errors.push(refusal),
            None if manifest.has_collector() => with_collector.push(manifest),
            None => match sqs::AccessDiff::new(&manifest, settings.cluster_id.as_deref()) {
                Some(planned) => report.sqs_pipelines.push(planned),
                None => report.kafka_pipelines.push(kafka::TopicsDiff::new(manifest)),
            },
        }
    }
    if !with_collector.is_empty() {
        let access = if let DiffTarget::Streams(access) = &settings.target { Some(&**access) } else { None };
        let planned =
            nats::change_list(with_collector, access, settings.cluster_id.as_deref(), &mut report.errors);
        match crate::cli::block_on(planned) {
            Ok(planned) => report.nats_pipelines = planned,
            Err(error) => report.errors.push(ManifestProblem::of_no_file(error.to_string())),
        }
    }
    let broker_state = match &settings.target {
        DiffTarget::Streams(access) => {
            let refusals = pipelines.iter().filter_map(|one| one.refuse_other_product(access.capabilities()));
            report.errors.extend(refusals);
            return report.finish();
        }
        DiffTarget::Empty(version) => ComparedBroker::empty(version),
        DiffTarget::Broker(_) if pipelines.is_empty() => return report.finish(),
        DiffTarget::Broker(endpoint) => match broker::read_broker(endpoint, &pipelines) {
            Ok(broker_state) => broker_state,
            Err(error) => {
                report.errors.push(ManifestProblem::of_no_file(error.to_string()));
                return report.finish();
            }
        },
    };
    let mut claims = DeclaredNames::default();
    for manifest in &pipelines {
        match compare::pipeline(manifest, &broker_state, settings.cluster_id.as_deref(), &mut claims) {
            Ok(mut planned) => {
                planned.capacity = settings.load.map(|load| Capacity::new(&load, &planned.pipeline));
                report.pipelines.push(planned);
            }
            Err(messages) => {
                report.errors.extend(messages.into_iter().map(|message| manifest.problem(message)))
            }
        }
    }
    report.finish()
}
