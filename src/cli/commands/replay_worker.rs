//! `redrive replay-worker`: runs the worker of one replay. The operator's Jobs start it.

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::audit_address::AuditAddress;
use redrive_replay::plan::messages::PlannedMessages;
use redrive_replay::settings::ReadResources;
use redrive_worker::WorkerEnd;
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;

use crate::actions::error::chain;
use crate::cli::cluster::ClusterError;
use crate::cli::log::{LOG, LOG_FORMAT, LogFormat};
use crate::cli::signals::{SignalError, stop_on_signals};
use crate::cli::{CommandError, CommandOutcome, fail, log};
use crate::controller::api_server_addresses;
use crate::kubernetes::replay::{INTERRUPTED, KubernetesWorkerError, MEMORY, WorkerInput, files, work};
use crate::ops::kubernetes;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ReplayWorkerArguments {
    /// The replay's namespace.
    #[arg(long)]
    namespace: String,

    /// The replay's name.
    #[arg(long)]
    name: String,

    /// The replay's UID.
    #[arg(long)]
    uid: String,

    /// The directory with the files uri and amqpUri, username and password or else token, and optionally
    /// ca.crt, tls.crt and tls.key. For other brokers, the file kafka.json, sqs.json or nats.json.
    #[arg(long, value_name = "DIRECTORY")]
    connection: PathBuf,

    /// The file with the fingerprints of an exact plan.
    #[arg(long, value_name = "FILE")]
    plan: Option<PathBuf>,

    /// The directory with the audit stream's connection.
    #[arg(long, value_name = "DIRECTORY", requires = "audit_vhost")]
    audit: Option<PathBuf>,

    /// The vhost of the audit stream, or the audit topic.
    #[arg(long, value_name = "VHOST", requires = "audit")]
    audit_vhost: Option<String>,

    /// The memory limit of the pod. Default: 256Mi.
    #[arg(long, value_name = "SIZE", env = MEMORY, value_parser = crate::cli::render::units::worker_memory)]
    replay_memory: Option<u32>,

    /// Allow brokers at loopback, link-local and the API server's addresses.
    #[arg(long)]
    allow_local_brokers: bool,

    /// Log filter, such as info or redrive=debug,kube=warn.
    #[arg(long, value_name = "FILTER", env = LOG, default_value = "info")]
    log: EnvFilter,

    /// Log format.
    #[arg(long, value_enum, env = LOG_FORMAT, default_value_t = LogFormat::Text)]
    log_format: LogFormat,
}

/// Why the process of a replay worker has failed.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum WorkerProcessError {
    #[error(transparent)]
    Signals(#[from] SignalError),
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    #[error(transparent)]
    Connection(#[from] files::ConnectionFilesError),
    #[error("--plan can't be read: {0}")]
    ReadPlan(#[source] std::io::Error),
    #[error("{}", chain(.0))]
    Work(#[source] Box<KubernetesWorkerError>),
}

/// Runs until the replay ends or a signal arrives. Only audit records go to standard output.
pub(in crate::cli) fn run(arguments: ReplayWorkerArguments) -> ExitCode {
    log::start_logging(EnvFilter::new(arguments.log.to_string()), arguments.log_format, None);
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return fail(CommandError::Runtime(error)).exit_code(),
    };
    let code = match runtime.block_on(serve(arguments)) {
        Ok(WorkerEnd::Finished(_)) => CommandOutcome::Success.exit_code(),
        Ok(WorkerEnd::Interrupted | WorkerEnd::Disconnected) => ExitCode::from(INTERRUPTED),
        Err(why) => fail(why).exit_code(),
    };
    // A DNS lookup that hangs must not keep the process alive.
    runtime.shutdown_timeout(Duration::from_secs(1));
    code
}

/// Waits up to a minute for the API server: the proxy of a service mesh may start after the worker.
async fn await_network(client: &kube::Client) {
    let retry = async {
        while let Err(error) = client.apiserver_version().await {
            if matches!(&error, kube::Error::Api(status) if status.code < 500) {
                break;
            }
            tracing::info!(error = chain(&error), "the API server can't be reached yet");
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
    };
    // After the timeout the next call reports the error.
    let _ = tokio::time::timeout(Duration::from_secs(60), retry).await;
}

async fn serve(arguments: ReplayWorkerArguments) -> Result<WorkerEnd, WorkerProcessError> {
    let stop = CancellationToken::new();
    stop_on_signals(stop.clone())?;
    let config =
        kubernetes::infer_config().await.map_err(|error| ClusterError::InferConfig(Box::new(error)))?;
    let client = kubernetes::client(config).map_err(|error| ClusterError::Client(Box::new(error)))?;
    let endpoint = files::read(&arguments.connection)?;
    let stream = match arguments.audit.as_deref().zip(arguments.audit_vhost) {
        Some((directory, location)) => Some(AuditAddress { endpoint: files::read(directory)?, location }),
        None => None,
    };
    let plan = arguments.plan.map(std::fs::read).transpose().map_err(WorkerProcessError::ReadPlan)?;
    stop.run_until_cancelled(await_network(&client)).await;
    // Looks up the API server's addresses only if brokers must not use them.
    let refused = match arguments.allow_local_brokers {
        true => Vec::new(),
        false => api_server_addresses(&client).await,
    };
    tracing::info!(arguments.namespace, arguments.name, "the worker starts");
    let mut job = WorkerInput {
        client,
        namespace: arguments.namespace,
        name: arguments.name,
        uid: arguments.uid,
        messages: plan.map(|bytes| Arc::new(PlannedMessages::from_bytes(&bytes))),
        endpoint,
        guard: AddressGuard::new(arguments.allow_local_brokers, refused),
        stream,
        print_records: true,
        memory: arguments.replay_memory.unwrap_or(ReadResources::DEFAULT_MEMORY),
    };
    let end = loop {
        let end = work(job.clone(), stop.clone())
            .await
            .map_err(|error| WorkerProcessError::Work(Box::new(error)))?;
        if end != WorkerEnd::Disconnected {
            break end;
        }
        // The kubelet renews these files when their Secret changes.
        job.endpoint = files::read(&arguments.connection)?;
        if let (Some(stream), Some(directory)) = (&mut job.stream, &arguments.audit) {
            stream.endpoint = files::read(directory)?;
        }
    };
    tracing::info!(?end, "the worker ends");
    Ok(end)
}
