//! `redrive audit`: prints the audit records of a replay.

use std::sync::Arc;

use clap::ValueEnum;
use kube::ResourceExt;
use serde::Serialize;

use super::broker_access::{BrokerAccess, from_secret};
use super::cluster::Cluster;
use super::{CommandOutcome, fail, print, version};
use crate::broker::AddressGuard;
use crate::replay_worker::audit::{Stream, read};

const AFTER_HELP: &str = "\
Prints the records, oldest first. docs/guides/audit.md lists the fields.

Exit codes:
  0  the records were printed
  1  an error, or there are no records

Example:
  redrive audit orders-after-fix -n shop \\
      --broker http://auditor@rabbit:15672 --audit-vhost redrive";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct AuditArguments {
    /// The replay's name. The DlqReplay may have been deleted.
    #[arg(add = super::completion::replays(), value_parser = super::names::replay)]
    name: String,

    /// The vhost of the audit stream. Default: that of the installed operator, whose Secret is the default of --broker.
    #[arg(long, value_name = "VHOST", env = "REDRIVE_AUDIT_VHOST")]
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

pub(super) fn run(arguments: &AuditArguments) -> CommandOutcome {
    match super::block_on(show(arguments)) {
        Ok(0) => fail(format!("there are no records of the replay {:?}", arguments.name)),
        Ok(_) => CommandOutcome::Nothing,
        Err(why) => fail(why),
    }
}

/// The stream that the flags name, or else that of the one operator that has one.
async fn find_stream(arguments: &AuditArguments) -> Result<Stream, String> {
    const INSTEAD: &str = "name the stream with --audit-vhost and --broker";
    let access = arguments.broker.clone().or_environment();
    if let Some(vhost) = arguments.audit_vhost.clone() {
        return Ok(Stream { endpoint: Arc::new(access.required_endpoint()?), vhost });
    }
    let unknown = |why| format!("{why}: {INSTEAD}");
    let cluster = arguments.cluster.connect().await.map_err(unknown)?;
    let operators = version::deployments(&cluster).await.map_err(unknown)?;
    let streams: Vec<_> =
        operators.iter().filter_map(|one| one.namespace().zip(version::audit_settings(one))).collect();
    let [(namespace, (vhost, secret))] = streams.as_slice() else {
        return Err(format!("{} installed operators have an audit stream: {INSTEAD}", streams.len()));
    };
    let endpoint = match access.endpoint()? {
        Some(endpoint) => endpoint,
        None => from_secret(&cluster, namespace, secret).await?,
    };
    Ok(Stream { endpoint: Arc::new(endpoint), vhost: vhost.clone() })
}

async fn show(arguments: &AuditArguments) -> Result<usize, String> {
    let stream = find_stream(arguments).await?;
    let namespace = arguments.cluster.default_namespace()?.name;
    // Loopback is allowed: the caller typed the address. The guard is for Secrets of other users.
    let guard = AddressGuard::new(true, []);
    read(&stream, &guard, (&namespace, &arguments.name), |record| {
        let _ = print(&arguments.output.encode(record));
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn records_are_lines_of_json_or_documents_of_yaml() {
        let record = json!({"messageId": "a: b"});
        assert_eq!(RecordFormat::Json.encode(&record), "{\"messageId\":\"a: b\"}\n");
        assert_eq!(RecordFormat::Yaml.encode(&record), "---\nmessageId: 'a: b'\n");
    }
}
