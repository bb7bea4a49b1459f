//! `redrive audit`: prints the audit records of a replay.

use clap::ValueEnum;
use kube::ResourceExt;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::audit_address::AuditAddress;
use redrive_resources::DlqReplay;
use serde::Serialize;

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
use crate::cli::{CommandError, CommandOutcome, fail, print};

const AFTER_HELP: &str = "\
Prints a record for each message of the replay, oldest first, and warns if some
are missing. They are in the status of the DlqReplay, or in the audit stream if
the operator has one. docs/reference/audit-records.md lists the fields.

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

    /// The format of the records: json for one object per line, or yaml for one document per record.
    #[arg(short, long, value_name = "FORMAT", value_enum, default_value_t, hide_possible_values = true)]
    output: RecordFormat,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum RecordFormat {
    /// One JSON object per line.
    #[default]
    Json,
    /// One YAML document per record.
    Yaml,
}

impl RecordFormat {
    fn encode(self, record: &impl Serialize) -> String {
        match self {
            Self::Json => serde_json::to_string(record).map(|line| line + "\n").unwrap_or_default(),
            Self::Yaml => {
                serde_yaml::to_string(record).map(|text| format!("---\n{text}")).unwrap_or_default()
            }
        }
    }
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
        "the records of at least {missing} messages are missing: the status of a replay holds 256 KiB of records, and \
         loses the last ones of a killed worker. The standard output of the worker, or of the operator that ran it, \
         has them too. An audit stream keeps all, until its retention ends (docs/guides/audit.md)"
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

fn print_summaries(replays: &[RecordedReplay], format: RecordFormat) {
    for replay in replays {
        let _ = print(&format.encode(replay));
    }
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
            "warning: this is only the replay's summary. The records of its messages are deleted with a DlqReplay, unless \
             you read them from an audit stream (docs/guides/audit.md)"
        );
    }
    Ok(AuditCoverage { records: replays.len(), missing: 0 })
}

async fn show_messages(arguments: &AuditArguments, name: &str) -> Result<AuditCoverage, CommandError> {
    let namespace = arguments.cluster.default_namespace()?.name;
    let read = async {
        Ok::<_, CommandError>(
            arguments
                .cluster
                .connect()
                .await?
                .api::<DlqReplay>()
                .get(name)
                .await
                .map_err(ActionError::from)?,
        )
    };
    // An auditor who names the stream needs no access to the cluster.
    let (replay, stream) = match read.await {
        Ok(replay) if arguments.audit_vhost.is_none() && !needs_stream(&replay) => (Some(replay), None),
        Ok(replay) => (Some(replay), Some(find_stream(arguments).await?)),
        Err(replay_error) => {
            let stream =
                find_stream(arguments).await.map_err(|error| AuditCommandError::NoReplayAndNoStream {
                    replay_error: Box::new(replay_error),
                    source: Box::new(error),
                })?;
            (None, Some(stream))
        }
    };
    // Loopback is allowed: the caller typed the address. The address check is for Secrets of other users.
    let guard = AddressGuard::new(true, []);
    let stream = stream.map(|stream| stream.to_client(&guard));
    Ok(read_records(&namespace, name, replay.as_ref(), stream.as_deref(), |record| {
        let _ = print(&arguments.output.encode(record));
    })
    .await?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn records_are_encoded_as_json_lines_or_yaml_documents() {
        let record = json!({"messageId": "a: b"});
        assert_eq!(RecordFormat::Json.encode(&record), "{\"messageId\":\"a: b\"}\n");
        assert_eq!(RecordFormat::Yaml.encode(&record), "---\nmessageId: 'a: b'\n");
    }
}
