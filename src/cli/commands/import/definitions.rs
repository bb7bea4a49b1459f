//! Reads the vhost to import from a definitions file.

use std::collections::BTreeSet;

use redrive_brokers::rabbitmq::definitions::DefinitionsExport;
use redrive_topology::model::Destination;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::versions::release_of_series;

use super::file_numbers::convert_to_integers;
use crate::actions::input_file::{InputFileError, SizeLimit, read_text};
use crate::cli::commands::replay::text::clean;

const LIMIT: SizeLimit = SizeLimit { mebibytes: 128, explanation: ": export only one vhost" };

/// The maximum number of names in a message.
const MAX_NAMES: usize = 10;

/// Why a file gives no vhost to import. The message continues a sentence that starts with the name of the file.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum DefinitionsFileError {
    #[error(transparent)]
    Input(#[from] InputFileError),
    #[error(
        "is not a definitions export ({0}): use the JSON of `rabbitmqctl export_definitions`, or of Export \
         definitions in the management UI"
    )]
    Syntax(#[from] serde_json::Error),
    #[error("has queues in several vhosts: set --vhost to one of {}", listed(.0))]
    SeveralVhosts(BTreeSet<String>),
    #[error("does not name the vhost of any queue: add --vhost")]
    NoVhost,
    #[error("has no queues in the vhost {vhost:?}: set --vhost to one of {}", listed(.others))]
    EmptyVhost { vhost: String, others: BTreeSet<String> },
}

/// The name of the vhost, its broker and its objects.
pub(super) fn read(
    file: &str,
    vhost: Option<String>,
) -> Result<(String, BrokerFacts, Observed), DefinitionsFileError> {
    parse(&read_text(file, LIMIT)?, vhost)
}

fn parse(text: &str, vhost: Option<String>) -> Result<(String, BrokerFacts, Observed), DefinitionsFileError> {
    let export: DefinitionsExport = serde_json::from_str(text)?;
    let vhosts = export.vhosts();
    let version = export.version();
    let vhost = match (vhost, vhosts.first()) {
        (Some(vhost), _) => vhost,
        (None, Some(only)) if vhosts.len() == 1 => only.clone(),
        (None, Some(_)) => return Err(DefinitionsFileError::SeveralVhosts(vhosts)),
        (None, None) => return Err(DefinitionsFileError::NoVhost),
    };
    let mut observed = export.into_vhost(&vhost);
    if observed.queues.is_empty() && !vhosts.is_empty() && !vhosts.contains(&vhost) {
        return Err(DefinitionsFileError::EmptyVhost { vhost, others: vhosts });
    }
    let version = version.unwrap_or_else(|| {
        eprintln!(
            "warning: the file has no rabbit_version: assuming RabbitMQ 4.3, with classic queues by default"
        );
        release_of_series(4, 3)
    });
    observed.version = Some(version);
    for warning in convert_to_integers(&mut observed) {
        eprintln!("warning: {}", clean(&warning));
    }
    let missing = missing_exchanges(&observed);
    if !missing.is_empty() {
        eprintln!(
            "warning: RabbitMQ exports no internal exchanges, and the file lacks {}: import the queues that use \
             them with --broker",
            clean(&listed(&missing))
        );
    }
    let exchange_types = observed.exchanges.values().map(|exchange| exchange.kind.clone()).collect();
    Ok((vhost, BrokerFacts { version, exchange_types }, observed))
}

/// The exchanges that occur only in bindings, apart from the broker's own.
fn missing_exchanges(observed: &Observed) -> BTreeSet<String> {
    let bound = observed.bindings().iter().flat_map(|binding| match &binding.destination {
        Destination::Exchange(name) => vec![&binding.source, name],
        Destination::Queue(_) => vec![&binding.source],
    });
    bound
        .filter(|name| !name.starts_with("amq.") && !observed.exchanges.contains_key(*name))
        .cloned()
        .collect()
}

fn listed(names: &BTreeSet<String>) -> String {
    let shown = names.iter().take(MAX_NAMES).map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(MAX_NAMES) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
