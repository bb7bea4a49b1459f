//! Code shared by `redrive apply` and `redrive delete`, which work on a broker that no operator manages.

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, Write as _};

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::{Endpoint, amqp};
use redrive_topology::model::{Binding, Destination};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::Observed;
use redrive_topology::pipeline::PipelineNames;

use super::compare::ComparedBroker;
use super::local_nats::LocalStreamError;
use super::nats::StreamPipeline;
use crate::cli::CommandError;
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::manifest::input_files::InputFiles;
use crate::cli::manifest::{Manifest, Manifests};
use crate::controller::PROOF_INTERVAL;

/// The cluster id that these commands write into ownership markers, in place of an operator's.
pub(super) const CLUSTER: &str = "redrive-apply";

/// A queue's vhost and name.
pub(super) type QueueAt = (String, String);

/// Why the messages of queues can't be counted over AMQP.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum QueueCountError {
    #[error("{0}: if AMQP has another address, name it with --amqp")]
    Connect(#[source] BrokerError),
    #[error(transparent)]
    Declare(BrokerError),
}

#[derive(Debug, clap::Args)]
pub(super) struct LocalArguments {
    #[command(flatten)]
    files: InputFiles,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

/// A broker, with the pipelines to write to it.
pub(super) enum LocalPipelines {
    Topology(Box<Endpoint>, Vec<Manifest>),
    Streams(Box<BrokerAccess>, Vec<StreamPipeline>),
}

impl LocalArguments {
    /// The broker and the pipelines, or everything that is wrong with the arguments and the files.
    pub(super) fn read(self) -> Result<LocalPipelines, Vec<CommandError>> {
        // Environment variables may describe another broker, so they are ignored if `--broker` is given.
        let broker = if self.broker.is_given() { self.broker } else { self.broker.or_environment() };
        let Manifests { mut pipelines, mut problems, .. } =
            Manifests::read(&self.files, &self.cluster.default_namespace().map_err(only_error)?);
        let refusals = pipelines
            .iter()
            .filter(|manifest| !manifest.has_collector())
            .filter_map(|manifest| manifest.refuse_without_topology("this command"));
        let refusals = Vec::from_iter(refusals.map(CommandError::from));
        if !refusals.is_empty() {
            return Err(refusals);
        }
        let product = broker.capabilities();
        if product.has_collector {
            problems.extend(pipelines.iter().filter_map(|manifest| manifest.refuse_other_product(product)));
            let pipelines = StreamPipeline::from_manifests(pipelines, CLUSTER, &mut problems);
            return match problems.is_empty() {
                true => Ok(LocalPipelines::Streams(Box::new(broker), pipelines)),
                false => Err(problems.into_iter().map(CommandError::from).collect()),
            };
        }
        if pipelines.iter().any(Manifest::has_collector) {
            return Err(only_error(LocalStreamError::OtherBroker));
        }
        let endpoint = broker.required_endpoint().map_err(only_error)?;
        for manifest in &mut pipelines {
            // A manifest exported from a cluster can have a UID and a consent. Both apply only to its operator.
            manifest.uid = None;
            manifest.consent = None;
        }
        if !problems.is_empty() {
            return Err(problems.into_iter().map(CommandError::from).collect());
        }
        pipelines
            .iter()
            .try_for_each(|manifest| broker.require_vhost(manifest.spec.vhost()))
            .map_err(only_error)?;
        let endpoint = crate::cli::block_on(async { Ok(broker.with_amqp_port(endpoint).await) });
        Ok(LocalPipelines::Topology(Box::new(endpoint.map_err(only_error)?), pipelines))
    }
}

fn only_error(error: impl Into<CommandError>) -> Vec<CommandError> {
    vec![error.into()]
}

/// The bindings that route messages from applications to a work queue, without the bindings for retries.
pub(super) fn source_bindings<'a>(
    observed: &'a Observed,
    queue: &'a str,
) -> impl Iterator<Item = &'a Binding> {
    let is_internal = |name: &str| observed.exchanges.get(name).is_some_and(|exchange| exchange.internal);
    // One of the return exchanges takes the messages of replays, and is not internal.
    let is_owned = move |name: &str| PipelineNames::new(queue, "").is_return(name) || is_internal(name);
    let bindings = observed.bindings_to(&Destination::Queue(queue.to_owned()));
    bindings.filter(move |binding| binding.source != OWNER_EXCHANGE && !is_owned(&binding.source))
}

/// Waits between the two counts that prove a queue empty, and explains the pause on a terminal.
pub(super) async fn wait_for_second_count() {
    let mut error = std::io::stderr();
    if error.is_terminal() {
        let seconds = PROOF_INTERVAL.as_secs();
        let _ = writeln!(error, "waiting {seconds}s to verify that the queues to delete stay empty");
    }
    tokio::time::sleep(PROOF_INTERVAL).await;
}

/// The subset of `queues` that is empty according to both the management API and AMQP. The totals may lag, so one call
/// is no proof.
pub(super) async fn empty_queues(
    endpoint: &Endpoint,
    broker_state: &ComparedBroker,
    queues: &BTreeSet<QueueAt>,
) -> Result<BTreeSet<QueueAt>, QueueCountError> {
    let mut found = BTreeSet::new();
    let vhosts: BTreeSet<&String> = queues.iter().map(|(vhost, _)| vhost).collect();
    for vhost in vhosts {
        let names =
            queues.iter().filter(|(of, name)| of == vhost && broker_state.has_no_message(vhost, name));
        let names: Vec<String> = names.map(|(_, name)| name.clone()).collect();
        if names.is_empty() {
            continue;
        }
        let connection = amqp::connect_small(
            endpoint,
            &AddressGuard::new(true, []),
            vhost,
            "redrive apply",
            amqp::SMALL_FRAME,
        )
        .await;
        let connection = connection.map_err(QueueCountError::Connect)?;
        for (name, answer) in amqp::declared_all(&connection, endpoint, vhost, names).await {
            if answer.map_err(QueueCountError::Declare)?.is_none_or(|declared| declared.ready == 0) {
                found.insert((vhost.clone(), name));
            }
        }
        amqp::close(&connection).await;
    }
    Ok(found)
}
