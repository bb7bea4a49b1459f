//! `redrive controller`: the operator's arguments.

mod process;

use std::str::FromStr;
use std::time::Duration as StdDuration;

use clap::ValueEnum;
use clap::builder::FalseyValueParser;
use redrive_resources::Duration;
use tracing_subscriber::EnvFilter;

pub(in crate::cli) use self::process::OperatorProcessError;
use self::process::ProcessArguments;
use crate::cli::cluster::ClusterAccess;
use crate::cli::log::{LOG, LOG_FORMAT, LogFormat};
use crate::cli::{CommandError, CommandOutcome, fail, log};
use crate::controller::{
    AuditStream, BROKER_TIME_PERCENT, EventSettings, OperatorSettings, PROOF_INTERVAL, ReplaySettings,
    WorkerMode,
};
use crate::kubernetes::replay::job::WorkerPodTemplate;
use crate::ops::traces::Traces;

/// The minimum poll interval. Polling a vhost more often only adds load to the broker.
const SHORTEST_POLL: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ControllerArguments {
    /// Watch only these namespaces. Repeat the flag or separate names by commas. Default: all.
    #[arg(
        short = 'n',
        long,
        visible_alias = "namespace",
        value_name = "NAMESPACE",
        env = "REDRIVE_WATCH_NAMESPACES",
        value_delimiter = ','
    )]
    watch_namespace: Vec<String>,

    /// Cluster id stored in the ownership markers on the broker. Default: the UID of the
    /// namespace kube-system.
    #[arg(long, value_name = "ID", env = "REDRIVE_CLUSTER_ID")]
    cluster_id: Option<String>,

    /// Allow brokers at loopback, link-local and the API server's addresses. For development
    /// only: every user who may write a Secret can then reach them through the operator.
    #[arg(long, env = "REDRIVE_ALLOW_LOCAL_BROKERS", value_parser = FalseyValueParser::new())]
    allow_local_brokers: bool,

    /// Ignore the redrive.dev/grants annotation: every namespace that a RabbitmqCluster lists in
    /// rabbitmq.com/topology-allowed-namespaces may use the whole cluster, as with the topology
    /// operator.
    #[arg(long, env = "REDRIVE_CLUSTER_WIDE_RIGHTS", value_parser = FalseyValueParser::new())]
    cluster_wide_rights: bool,

    /// How often the operator compares each pipeline with its broker.
    #[arg(long, value_name = "DURATION", env = "REDRIVE_POLL_INTERVAL", default_value = "60s", value_parser = poll_interval)]
    poll_interval: Duration,

    /// The share of each broker's time that polls and scans may take, in percent. Above this limit they run
    /// less often. 100 disables the limit.
    #[arg(long, value_name = "PERCENT", env = "REDRIVE_BROKER_TIME_PERCENT", default_value_t = BROKER_TIME_PERCENT, value_parser = clap::value_parser!(u32).range(1..=100))]
    broker_time_percent: u32,

    /// The minimum time between two scans of a dead-letter queue; 0s disables these scans.
    #[arg(long, value_name = "DURATION", env = "REDRIVE_SURVEY_INTERVAL", default_value = "5m", value_parser = survey_interval)]
    survey_interval: std::time::Duration,

    /// How long a deletion waits for a broker or a Secret that can't be reached. The operator then
    /// removes the finalizer and lists the objects left on the broker in an event.
    #[arg(long, value_name = "DURATION", env = "REDRIVE_RELEASE_AFTER", default_value = "10m", value_parser = Duration::from_str)]
    release_after: Duration,

    /// How long a queue may hold dead letters without passing one on, before the pipeline reports
    /// DeadLettersStuck. On NATS, how long an advisory may wait before it reports CollectorStuck.
    #[arg(long, value_name = "DURATION", env = "REDRIVE_STUCK_AFTER", default_value = "5m", value_parser = Duration::from_str)]
    stuck_after: Duration,

    /// Read RabbitMQ's events with this connection Secret, to detect changes immediately instead of at the next poll.
    /// RabbitmqClusters that pipelines refer to need no Secret here. Repeat the flag for several brokers. Never use a
    /// tenant's Secret: events show all vhosts.
    #[arg(long, value_name = "NAMESPACE/NAME", env = "REDRIVE_EVENTS_SECRET", value_delimiter = ',', value_parser = secret)]
    events_secret: Vec<Secret>,

    /// The vhost of the exchange amq.rabbitmq.event on these brokers.
    #[arg(long, value_name = "VHOST", env = "REDRIVE_EVENTS_VHOST", default_value = "/")]
    events_vhost: String,

    #[command(flatten)]
    replays: ControllerReplayArguments,

    #[command(flatten)]
    process: ProcessArguments,

    /// Log format.
    #[arg(long, value_enum, env = LOG_FORMAT, default_value_t = LogFormat::Text)]
    log_format: LogFormat,

    /// Log filter, such as info or redrive=debug,kube=warn.
    #[arg(long, value_name = "FILTER", env = LOG, default_value = "info", value_parser = EnvFilter::from_str)]
    log: EnvFilter,

    /// Send traces to this collector by OTLP over HTTP, such as http://collector:4318. Set headers,
    /// sampling and attributes in OpenTelemetry's environment variables.
    #[arg(long, value_name = "URL", env = "OTEL_EXPORTER_OTLP_ENDPOINT", value_parser = collector)]
    otlp_endpoint: Option<Collector>,

    #[command(flatten)]
    cluster: ClusterAccess,
}

/// Flags for replay workers.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Replays")]
struct ControllerReplayArguments {
    /// Where replay workers run: each in the pod of a Job, or all inside the operator (for
    /// development and small installations). Default: job if the operator runs in a pod, or if a flag
    /// below describes Jobs; else in-process.
    #[arg(long, value_enum, env = "REDRIVE_REPLAY_RUNNER")]
    replay_runner: Option<ReplayRunner>,

    /// The namespace of the Jobs and the audit Secret. Default: the operator's.
    #[arg(long, value_name = "NAMESPACE", env = "REDRIVE_REPLAY_NAMESPACE")]
    replay_namespace: Option<String>,

    /// The image of replay workers. Default: the operator image of this version.
    #[arg(long, value_name = "IMAGE", env = "REDRIVE_REPLAY_IMAGE")]
    replay_image: Option<String>,

    /// The memory limit of a replay worker. The worker uses an eighth of it to buffer selected messages.
    /// Default: 256Mi.
    #[arg(long, value_name = "SIZE", env = crate::kubernetes::replay::MEMORY, value_parser = crate::cli::render::units::worker_memory)]
    replay_memory: Option<u32>,

    /// The service account of replay workers, in the namespace of the Jobs.
    #[arg(long, value_name = "NAME", env = "REDRIVE_REPLAY_SERVICE_ACCOUNT")]
    replay_service_account: Option<String>,

    /// Run replay workers on the node's network, for clusters without a pod network.
    #[arg(long, env = "REDRIVE_REPLAY_HOST_NETWORK", value_parser = FalseyValueParser::new())]
    replay_host_network: bool,

    /// A pod template, as YAML or JSON, that is merged into the pod of each replay worker. The worker's container is
    /// named worker.
    #[arg(long, value_name = "TEMPLATE", env = "REDRIVE_REPLAY_POD_TEMPLATE", value_parser = WorkerPodTemplate::from_str)]
    replay_pod_template: Option<WorkerPodTemplate>,

    /// The vhost of the stream redrive.audit, which keeps a record of each moved message. With a Secret for Kafka or
    /// NATS, the name of a topic or a stream. Without it, workers write the records to standard output and to the
    /// status of the DlqReplay.
    #[arg(
        long,
        visible_alias = "audit-topic",
        value_name = "VHOST",
        env = "REDRIVE_AUDIT_VHOST",
        requires = "audit_secret"
    )]
    audit_vhost: Option<String>,

    /// The connection Secret of the audit stream.
    #[arg(long, value_name = "NAME", env = "REDRIVE_AUDIT_SECRET", requires = "audit_vhost")]
    audit_secret: Option<String>,

    /// Accept approvals even if the admission policies that verify the approver are not in force.
    /// For development only.
    #[arg(long, env = "REDRIVE_ALLOW_UNVERIFIED_APPROVAL", value_parser = FalseyValueParser::new())]
    allow_unverified_approval: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ReplayRunner {
    /// Each in the pod of a Job.
    Job,
    /// As tasks of the operator.
    InProcess,
}

impl ControllerReplayArguments {
    /// Whether replay workers can run as Jobs. Jobs need a service account, which is not installed for an operator that
    /// runs in a terminal.
    fn is_for_jobs(&self) -> bool {
        let texts = [&self.replay_namespace, &self.replay_image, &self.replay_service_account];
        std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
            || self.replay_host_network
            || self
                .replay_pod_template
                .as_ref()
                .is_some_and(|template| *template != WorkerPodTemplate::default())
            || texts.into_iter().flatten().any(|text| !text.is_empty())
    }

    fn settings(&self) -> ReplaySettings {
        let given = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        let defaults = ReplaySettings::default();
        let audit = given(&self.audit_vhost).zip(given(&self.audit_secret));
        ReplaySettings {
            worker_mode: match self.replay_runner {
                Some(ReplayRunner::Job) => WorkerMode::Job,
                Some(ReplayRunner::InProcess) => WorkerMode::InProcess,
                None if self.is_for_jobs() => WorkerMode::Job,
                None => WorkerMode::InProcess,
            },
            namespace: given(&self.replay_namespace),
            image: given(&self.replay_image).unwrap_or(defaults.image),
            service_account: given(&self.replay_service_account).unwrap_or(defaults.service_account),
            memory: self.replay_memory.unwrap_or(defaults.memory),
            host_network: self.replay_host_network,
            pod_template: self.replay_pod_template.clone().unwrap_or_default(),
            audit: audit.map(|(vhost, secret)| AuditStream { vhost, secret }),
            print_records: defaults.print_records,
            allow_unverified_approval: self.allow_unverified_approval,
            approval_lasts: defaults.approval_lasts,
            patience: defaults.patience,
            worker_environment: defaults.worker_environment,
        }
    }
}

/// Namespace and name of a Secret. `None` for an empty string, which the chart passes for an unset value.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Secret(Option<(String, String)>);

fn secret(text: &str) -> Result<Secret, String> {
    if text.is_empty() {
        return Ok(Secret(None));
    }
    match text.split_once('/') {
        Some((namespace, name)) if !namespace.is_empty() && !name.is_empty() && !name.contains('/') => {
            Ok(Secret(Some((namespace.to_owned(), name.to_owned()))))
        }
        _ => Err(format!(
            "{text:?} does not name a Secret: write its namespace and its name, such as redrive/events"
        )),
    }
}

/// URL of an OTLP collector. `None` for an empty string, which the chart passes for an unset value.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Collector(Option<String>);

fn collector(text: &str) -> Result<Collector, String> {
    match text.parse::<http::Uri>() {
        _ if text.is_empty() => Ok(Collector(None)),
        Ok(uri) if matches!(uri.scheme_str(), Some("http" | "https")) => Ok(Collector(Some(text.to_owned()))),
        _ => Err(format!("{text:?} is not a collector URL: write http://HOST:4318")),
    }
}

fn survey_interval(text: &str) -> Result<std::time::Duration, String> {
    match text {
        "0" | "0s" => Ok(std::time::Duration::ZERO),
        text => text.parse::<Duration>().map(Duration::to_std).map_err(|error| error.to_string()),
    }
}

fn poll_interval(text: &str) -> Result<Duration, String> {
    let interval = text.parse::<Duration>().map_err(|error| error.to_string())?;
    if interval < SHORTEST_POLL {
        return Err(format!("{text} is too short for a poll interval: write 1s or more"));
    }
    Ok(interval)
}

impl ControllerArguments {
    fn settings(&self) -> OperatorSettings {
        // The chart passes an unset value as an empty string.
        let given = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        OperatorSettings {
            cluster_id: given(&self.cluster_id),
            namespaces: self.watch_namespace.iter().filter(|name| !name.is_empty()).cloned().collect(),
            allow_local_brokers: self.allow_local_brokers,
            cluster_wide_rights: self.cluster_wide_rights,
            poll_interval: self.poll_interval.to_std(),
            survey_interval: self.survey_interval,
            broker_time_percent: self.broker_time_percent,
            proof_interval: PROOF_INTERVAL,
            release_after: self.release_after.to_std(),
            stuck_after: self.stuck_after.to_std(),
            events: EventSettings {
                secrets: self.events_secret.iter().filter_map(|secret| secret.0.clone()).collect(),
                vhost: self.events_vhost.clone(),
            },
            replays: ReplaySettings {
                worker_environment: self.worker_environment(),
                ..self.replays.settings()
            },
        }
    }

    fn worker_environment(&self) -> Vec<(String, String)> {
        let logging = [(LOG, self.log.to_string()), (LOG_FORMAT, self.log_format.name())];
        let aws =
            AWS_ENDPOINT_VARIABLES.into_iter().filter_map(|name| Some((name, std::env::var(name).ok()?)));
        logging.into_iter().chain(aws).map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// A worker must reach the endpoints with which its plan was made. It never inherits the operator's credentials.
const AWS_ENDPOINT_VARIABLES: [&str; 7] = [
    "AWS_EC2_METADATA_DISABLED",
    "AWS_ENDPOINT_URL",
    "AWS_ENDPOINT_URL_LAMBDA",
    "AWS_ENDPOINT_URL_SQS",
    "AWS_ENDPOINT_URL_STS",
    "AWS_USE_DUALSTACK_ENDPOINT",
    "AWS_USE_FIPS_ENDPOINT",
];

/// Runs the operator until SIGTERM or SIGINT.
pub(in crate::cli) fn run(arguments: ControllerArguments) -> CommandOutcome {
    let settings = arguments.settings();
    let collector = arguments.otlp_endpoint.and_then(|collector| collector.0);
    let traces = log::before(arguments.log_format, || collector.map(|url| Traces::to(&url)).transpose());
    let traces = match traces {
        Ok(traces) => traces,
        Err(error) => return fail(OperatorProcessError::Traces(error)),
    };
    log::start_logging(arguments.log, arguments.log_format, traces.as_ref());
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return fail(CommandError::Runtime(error)),
    };
    let outcome = match runtime.block_on(process::serve(settings, arguments.process, &arguments.cluster)) {
        Ok(()) => CommandOutcome::Success,
        Err(why) => fail(why),
    };
    // A DNS lookup that hangs must not keep the process alive.
    runtime.shutdown_timeout(StdDuration::from_secs(1));
    if let Some(traces) = traces {
        traces.finish();
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn poll_interval_below_one_second_is_refused() {
        assert_eq!(poll_interval("60s"), Ok(Duration::from_secs(60)));
        assert!(poll_interval("999ms").is_err());
        assert!(poll_interval("often").is_err());
    }

    #[test]
    fn collector_must_be_an_http_url() {
        assert_eq!(collector(""), Ok(Collector(None)));
        let url = "https://collector:4318";
        assert_eq!(collector(url), Ok(Collector(Some(url.to_owned()))));
        for malformed in ["collector:4318", "grpc://collector:4317", "/v1/traces"] {
            assert!(collector(malformed).unwrap_err().contains("write http://HOST:4318"), "{malformed}");
        }
    }

    #[test]
    fn secret_reference_needs_namespace_and_name() {
        let named = Secret(Some(("redrive".to_owned(), "events".to_owned())));
        assert_eq!(secret("redrive/events"), Ok(named));
        assert_eq!(secret(""), Ok(Secret(None)));
        for malformed in ["events", "/events", "redrive/", "a/b/c"] {
            assert!(secret(malformed).unwrap_err().contains("write its namespace"), "{malformed}");
        }
    }
}
