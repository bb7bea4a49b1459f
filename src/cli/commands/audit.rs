//! `redrive audit`: prints the audit records of a replay.

mod printer;

use self::printer::{RecordFormat, RecordPrinter};
use kube::ResourceExt;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::audit_address::AuditAddress;
use redrive_resources::DlqReplay;

use super::version;
use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials::from_secret;
use crate::actions::error::ActionError;
use crate::actions::read::story::AuditStreamGap;
use crate::actions::replay::audit::{
    AuditCoverage, RecordedReplay, needs_stream, read_histories, read_records,
};
use crate::cli::cluster::{Cluster, ClusterError};
use crate::cli::flags::broker_access::{BrokerAccess, BrokerAccessError};
use crate::cli::{CommandError, CommandOutcome, fail};

const AFTER_HELP: &str = "\
Prints a record for each message of the replay, oldest first, and warns if some are missing. The records outlast the
DlqReplay. docs/reference/audit-records.md lists the fields.

Without a name, or if a deleted replay has left no such records, it prints one
summary for each finished replay: its users, justification, selection, counts
and result. docs/reference/replayhistory.md lists these fields.

Exit codes:
  0  the records were printed
  1  an error, or there are no records";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct AuditArguments {
    /// The replay's name, even if the DlqReplay was deleted. Default: list the finished replays of the namespace.
    #[arg(add = crate::cli::flags::completion::replays(), value_parser = crate::cli::flags::names::replay)]
    name: Option<String>,

    /// The vhost of the audit stream, the topic on Kafka, or the stream on NATS. Default: the installed operator's.
    /// Without --broker, the command uses that operator's audit Secret.
    #[arg(long, visible_alias = "audit-topic", value_name = "VHOST", env = "REDRIVE_AUDIT_VHOST")]
    audit_vhost: Option<String>,

    /// The format: table, json for one object per line, or yaml for one document per record. Default: table on a
    /// terminal, and otherwise json.
    #[arg(short, long, value_name = "FORMAT", value_enum, hide_possible_values = true)]
    output: Option<RecordFormat>,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

const NAME_THE_STREAM: &str = "name the stream with --audit-vhost and --broker";

/// Why `redrive audit` has no records to print.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum AuditCommandError {
    #[error("there are no records of the replay {0:?}")]
    NoRecords(String),
    #[error("no finished replay is recorded in the namespace {0:?}")]
    NoHistory(String),
    #[error("{}", missing_records(*.0))]
    AllRecordsMissing(usize),
    #[error("{0}: {NAME_THE_STREAM}")]
    ListOperators(#[source] ClusterError),
    #[error("{0} installed operators have an audit stream: {NAME_THE_STREAM}")]
    NoSingleStream(usize),
    #[error(transparent)]
    StreamAccess(#[from] BrokerAccessError),
    #[error("{replay_error}; {source}")]
    NoReplayAndNoStream { replay_error: Box<CommandError>, source: Box<AuditCommandError> },
}

pub(in crate::cli) fn run(arguments: &AuditArguments) -> CommandOutcome {
    let Some(name) = &arguments.name else {
        return crate::cli::block_on(show_history(arguments)).map_or_else(fail, |()| CommandOutcome::Success);
    };
    match crate::cli::block_on(show_replay(arguments, name)) {
        Ok(AuditCoverage { records: 0, missing: 0 }) => fail(AuditCommandError::NoRecords(name.clone())),
        Ok(AuditCoverage { missing: 0, .. }) => CommandOutcome::Success,
        Ok(AuditCoverage { records: 0, missing }) => fail(AuditCommandError::AllRecordsMissing(missing)),
        Ok(AuditCoverage { missing, .. }) => {
            eprintln!("warning: {}", missing_records(missing));
            CommandOutcome::Success
        }
        Err(why) => fail(why),
    }
}

fn missing_records(missing: usize) -> String {
    format!(
        "the records of at least {missing} messages are missing: a killed worker loses its last ones, and the operator \
         deletes the oldest when all exceed 64 MiB. An audit stream keeps all, until its retention ends (docs/guides/audit.md)"
    )
}

/// The audit stream that the flags name, or else the stream of the only operator that has one.
async fn find_stream(arguments: &AuditArguments) -> Result<AuditAddress, AuditCommandError> {
    let access = arguments.broker.clone().or_environment();
    if let Some(location) = arguments.audit_vhost.clone() {
        let endpoint = access.any_endpoint().await?.ok_or(BrokerAccessError::MissingBroker)?;
        return Ok(AuditAddress { endpoint, location });
    }
    let cluster = arguments.cluster.connect().await.map_err(AuditCommandError::ListOperators)?;
    let streams = list_streams(&cluster).await.map_err(AuditCommandError::ListOperators)?;
    let [(namespace, (location, secret))] = streams.as_slice() else {
        return Err(AuditCommandError::NoSingleStream(streams.len()));
    };
    let endpoint = match access.any_endpoint().await? {
        Some(endpoint) => endpoint,
        None => {
            from_secret(&cluster, namespace, secret).await.map_err(BrokerAccessError::from_credentials)?
        }
    };
    Ok(AuditAddress { endpoint, location: location.clone() })
}

/// The namespace, the location and the Secret of each operator's audit stream.
async fn list_streams(cluster: &Connected) -> Result<Vec<(String, (String, String))>, ClusterError> {
    let operators = version::deployments(cluster).await?;
    Ok(operators.iter().filter_map(|one| one.namespace().zip(version::audit_settings(one))).collect())
}

/// The stream of the only operator that has one, or why there is none to read.
pub(in crate::cli) async fn find_operators_stream(
    cluster: &Connected,
) -> Result<AuditAddress, AuditStreamGap> {
    let streams = list_streams(cluster).await.map_err(|error| AuditStreamGap::ListOperators(error.into()))?;
    let (namespace, (location, secret)) = match streams.as_slice() {
        [] => return Err(AuditStreamGap::NoStream),
        [only] => only,
        several => return Err(AuditStreamGap::SeveralStreams(several.len())),
    };
    let endpoint = from_secret(cluster, namespace, secret).await?;
    Ok(AuditAddress { endpoint, location: location.clone() })
}

fn print_summaries(replays: &[RecordedReplay], format: Option<RecordFormat>) {
    let mut printer = RecordPrinter::of_summaries(format);
    replays.iter().for_each(|replay| printer.add(replay));
    printer.finish();
}

async fn show_history(arguments: &AuditArguments) -> Result<(), CommandError> {
    let cluster = arguments.cluster.connect().await?;
    let replays = read_histories(&cluster).await?;
    print_summaries(&replays, arguments.output);
    if replays.is_empty() { Err(AuditCommandError::NoHistory(cluster.namespace).into()) } else { Ok(()) }
}

/// Prints the records of a replay's messages, or else its summary.
async fn show_replay(arguments: &AuditArguments, name: &str) -> Result<AuditCoverage, CommandError> {
    let shown = show_messages(arguments, name).await;
    if !matches!(
        shown,
        Ok(AuditCoverage { records: 0, missing: 0 })
            | Err(CommandError::Audit(AuditCommandError::NoReplayAndNoStream { .. }))
    ) {
        return shown;
    }
    let Ok(cluster) = arguments.cluster.connect().await else { return shown };
    let mut replays = read_histories(&cluster).await.unwrap_or_default();
    replays.retain(|recorded| recorded.replay.name == name);
    if replays.is_empty() {
        return shown;
    }
    print_summaries(&replays, arguments.output);
    if replays.iter().any(|recorded| recorded.replay.removed() > 0) {
        eprintln!(
            "warning: this is only the replay's summary, because no records of its messages were found (docs/guides/audit.md)"
        );
    }
    Ok(AuditCoverage { records: replays.len(), missing: 0 })
}

async fn show_messages(arguments: &AuditArguments, name: &str) -> Result<AuditCoverage, CommandError> {
    let namespace = arguments.cluster.default_namespace()?.name;
    let read = async {
        let cluster = arguments.cluster.connect().await?;
        let replay = cluster.api::<DlqReplay>().get_opt(name).await.map_err(ActionError::from)?;
        Ok::<_, CommandError>((cluster, replay))
    };
    // An auditor who names the stream needs no access to the cluster.
    let (cluster, replay, stream) = match read.await {
        Ok((cluster, replay))
            if arguments.audit_vhost.is_some() || replay.as_ref().is_some_and(needs_stream) =>
        {
            (Some(cluster), replay, Some(find_stream(arguments).await?))
        }
        Ok((cluster, Some(replay))) => (Some(cluster), Some(replay), None),
        // A deleted replay may have used the stream.
        Ok((cluster, None)) => (Some(cluster), None, find_stream(arguments).await.ok()),
        Err(replay_error) => {
            let stream =
                find_stream(arguments).await.map_err(|error| AuditCommandError::NoReplayAndNoStream {
                    replay_error: Box::new(replay_error),
                    source: Box::new(error),
                })?;
            (None, None, Some(stream))
        }
    };
    // Loopback is allowed: the caller typed the address. The address check is for Secrets of other users.
    let guard = AddressGuard::new(true, []);
    let stream = stream.map(|stream| stream.to_client(&guard));
    let mut printer = RecordPrinter::of_messages(arguments.output);
    let read =
        read_records(cluster.as_ref(), &namespace, name, replay.as_ref(), stream.as_deref(), |record| {
            printer.add(record)
        })
        .await;
    printer.finish();
    Ok(read?)
}
