//! `redrive console`: starts the web console, and prints its address.

mod team;

use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use kube::config::Kubeconfig;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::trace_link::TraceUrl;
use redrive_replay::inspection::key::KeyLocation;
use redrive_topology::formatting::shell_word;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use self::team::TeamConsoleError;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::API_SERVER;
use crate::actions::replay::direct_replay::files::create_state_directory;
use crate::cli::cluster::{Cluster, ClusterError};
use crate::cli::flags::broker_access::{BrokerAccess, BrokerAccessError};
use crate::cli::flags::framework_file::FrameworkFile;
use crate::cli::render::escape::clean;
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, CommandOutcome, fail, print};
use crate::console::{self, ConsoleReplays, ConsoleSource};

const AFTER_HELP: &str = "\
Without --team-config, only this machine can reach the console. It acts
with your kubeconfig, and has no rights of its own. Each printed address works
once. Ctrl-C stops the console; the replays of a cluster continue.

It shows the pipelines of all namespaces that you may read, or those of
--namespace. With --broker it needs no cluster, and shows the queues of that
broker, read-only unless you add --allow-writes. It reads an SQS queue only when
you press a button.";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct ConsoleArguments {
    /// The port on 127.0.0.1. Default: a free one.
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,

    /// List only this SQS queue, or this STREAM/CONSUMER of NATS. The URL or ARN of a queue needs no --broker.
    #[arg(long, value_name = "QUEUE", conflicts_with = "team_config")]
    queue: Option<String>,

    /// With --broker: read queues even if Redrive does not know the broker's product or version, their type, or a key
    /// of their policy. A setting that is known to lose messages still forbids reading. Only on RabbitMQ.
    #[arg(long)]
    allow_unknown_settings: bool,

    /// With --broker: allow replays and discards. They run in this process, and Ctrl-C cancels them. Their audit
    /// records and archives are written to the state directory, by default ~/.local/state/redrive.
    #[arg(long)]
    allow_writes: bool,

    /// With --broker: link each message to its trace. The template is an http or https URL that contains {traceId}.
    #[arg(long, value_name = "TEMPLATE")]
    trace_url: Option<TraceUrl>,

    /// With --broker: a YAML file that names the headers in which your application records its failures. A pipeline
    /// has the same lines in spec.frameworkHeaders.
    #[arg(long, value_name = "FILE", value_parser = FrameworkFile::read, conflicts_with = "team_config")]
    framework_headers: Option<FrameworkFile>,

    /// With --broker: the value by which you know a message, as /orderId for a field of the body or as header:NAME. A
    /// pipeline has spec.messageKey.
    #[arg(long, value_name = "KEY", conflicts_with = "team_config")]
    message_key: Option<KeyLocation>,

    /// Run the team console with these settings: a server for several users, who sign in with OpenID Connect. The
    /// chart sets this flag if console.enabled is true.
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "port", "allow_unknown_settings", "allow_writes", "trace_url", "namespace", "impersonated",
        "broker", "amqp", "username", "password_file", "token_file", "ca",
        "client_config", "schema_registry", "consumer_group", "ledger_topic", "ledger",
        "creds", "nkey", "tls_first", "inbox_prefix",
    ])]
    team_config: Option<PathBuf>,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

/// Why the console does not start, or has ended.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ConsoleCommandError {
    #[error("with --broker the console uses no cluster: remove {0}")]
    ClusterFlagWithBroker(&'static str),
    #[error("--allow-writes needs --broker: in a cluster, your roles decide whether you may replay")]
    WritesWithoutBroker,
    #[error(
        "--allow-unknown-settings needs --broker: set deadLetter.allowUnknownSettings in a pipeline instead"
    )]
    UnknownSettingsWithoutBroker,
    #[error("--trace-url needs --broker: set replayPolicy.traceUrl in a pipeline instead")]
    TraceUrlWithoutBroker,
    #[error("--framework-headers needs --broker: set frameworkHeaders in a pipeline instead")]
    FrameworkWithoutBroker,
    #[error("--message-key needs --broker: set messageKey in a pipeline instead")]
    KeyWithoutBroker,
    #[error(transparent)]
    BrokerAccess(#[from] BrokerAccessError),
    #[error("{0}, or use --broker")]
    Cluster(#[source] ClusterError),
    #[error("{0}")]
    StateDirectory(#[source] io::Error),
    #[error("port {port} can't be opened: {source}: choose another --port")]
    Listen { port: u16, source: io::Error },
    #[error("the console has failed: {0}")]
    Serve(#[source] io::Error),
    #[error(transparent)]
    Team(TeamConsoleError),
}

pub(in crate::cli) fn run(arguments: &ConsoleArguments) -> CommandOutcome {
    crate::cli::block_on(serve(arguments)).map_or_else(fail, |()| CommandOutcome::Success)
}

async fn serve(arguments: &ConsoleArguments) -> Result<(), CommandError> {
    if let Some(file) = &arguments.team_config {
        return Ok(team::serve(file, &arguments.cluster).await.map_err(ConsoleCommandError::Team)?);
    }
    let source = source(arguments).await?;
    let port = arguments.port.unwrap_or_default();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .await
        .map_err(|source| ConsoleCommandError::Listen { port, source })?;
    let stop = CancellationToken::new();
    stop_on_signals(stop.clone())?;
    let stopping = stop.clone();
    let replays = if arguments.allow_writes { ", and cancelling any open replay" } else { "" };
    let risk = match arguments.broker.capabilities() {
        broker if broker.has_free_reads => "",
        broker if broker.has_leased_reads => " A second Ctrl-C can leave messages hidden for some minutes.",
        _ => " A second Ctrl-C can reorder a queue that is being read.",
    };
    tokio::spawn(async move {
        stopping.cancelled().await;
        eprintln!("Stopping{replays}.{risk}");
    });
    let announce = |address: &str, is_first: bool| {
        let purpose = if is_first { "Open the console" } else { "For another browser" };
        print(&format!("{purpose}: {address}\n"));
    };
    Ok(console::serve(listener, source, announce, stop).await.map_err(ConsoleCommandError::Serve)?)
}

/// `None` in a pod without a kubeconfig.
fn context_name(cluster: &Cluster) -> Option<String> {
    let flag = |name| cluster.flags().into_iter().find(|(flag, _)| *flag == name).map(|(_, value)| value);
    let kubeconfig = || flag("--kubeconfig").map_or_else(Kubeconfig::read, Kubeconfig::read_from);
    flag("--context").or_else(|| kubeconfig().ok()?.current_context)
}

fn broker_source(
    arguments: &ConsoleArguments,
    broker: ReachedBroker,
    only_queue: Option<String>,
) -> Result<ConsoleSource, ConsoleCommandError> {
    let access = &arguments.broker;
    let allows_unknown = arguments.allow_unknown_settings;
    access.refuse_flags([(
        "--allow-unknown-settings",
        allows_unknown && access.capabilities().kind != BrokerKind::RabbitMq,
    )])?;
    let report = |line: &str| eprintln!("{}", clean(line));
    let directory = arguments
        .allow_writes
        .then(create_state_directory)
        .transpose()
        .map_err(ConsoleCommandError::StateDirectory)?;
    let key = KeyLocation::or_default(arguments.message_key.clone(), broker.endpoint.capabilities());
    Ok(ConsoleSource::Broker {
        broker: broker.into(),
        only_queue,
        allows_unknown,
        trace_url: arguments.trace_url.clone(),
        frameworks: FrameworkFile::table(arguments.framework_headers.as_ref()),
        key,
        replays: directory.map(|directory| ConsoleReplays::new(directory, report)),
    })
}

async fn source(arguments: &ConsoleArguments) -> Result<ConsoleSource, ConsoleCommandError> {
    let ConsoleArguments { broker, cluster, allow_unknown_settings, allow_writes, trace_url, .. } = arguments;
    let only_queue = broker.only_queue(arguments.queue.as_deref())?;
    let flags = cluster.flags();
    if let Some((flag, _)) = flags.first().filter(|_| broker.is_given()) {
        return Err(ConsoleCommandError::ClusterFlagWithBroker(flag));
    }
    if let Some(endpoint) = broker.any_endpoint().await? {
        let reached = ReachedBroker::direct(endpoint);
        if let Some(queue) = only_queue.as_ref().filter(|_| broker.capabilities().has_collector) {
            broker
                .require_queue(&*reached.client(), "", queue)
                .await
                .map_err(BrokerAccessError::MissingQueue)?;
        }
        return broker_source(arguments, reached, only_queue);
    }
    if only_queue.is_some() {
        return Err(BrokerAccessError::UnusedQueueFlag.into());
    }
    if *allow_writes {
        return Err(ConsoleCommandError::WritesWithoutBroker);
    }
    if *allow_unknown_settings {
        return Err(ConsoleCommandError::UnknownSettingsWithoutBroker);
    }
    if arguments.framework_headers.is_some() {
        return Err(ConsoleCommandError::FrameworkWithoutBroker);
    }
    if arguments.message_key.is_some() {
        return Err(ConsoleCommandError::KeyWithoutBroker);
    }
    if trace_url.is_some() {
        return Err(ConsoleCommandError::TraceUrlWithoutBroker);
    }
    let connected = cluster.connect().await.map_err(ConsoleCommandError::Cluster)?;
    // Many installers give every cluster the same context name.
    let server =
        API_SERVER.get().and_then(|url| url.split('/').nth(2)?.rsplit('@').next()).unwrap_or_default();
    let flags = flags.into_iter().filter(|(flag, _)| *flag != "-n");
    Ok(ConsoleSource::Cluster {
        cluster: connected,
        name: context_name(cluster).map_or_else(|| server.to_owned(), |name| format!("{name} ({server})")),
        is_one_namespace: cluster.namespace.is_some(),
        flags: flags.map(|(flag, value)| format!(" {flag} {}", shell_word(&value))).collect(),
    })
}
