//! `redrive delete`: deletes what `redrive apply` has declared.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_topology::change_list::ChangeList;
use redrive_topology::model::ObjectKey;
use redrive_topology::observed::Observed;
use redrive_topology::ownership::{Inventory, RecordState};
use redrive_topology::removal::Removal;
use redrive_topology::spec::Identity;

use super::compare::{ComparedBroker, UnreadVhostError};
use super::local::LocalPipelines;
use super::{broker, local, local_nats, ownership};
use crate::cli::manifest::Manifest;
use crate::cli::{CommandError, CommandOutcome, fail, print};
use crate::controller::vhost::{VhostError, write_changes};

const AFTER_HELP: &str = "\
The command deletes only what `redrive apply` has declared. Without
--with-messages it deletes nothing if any of the queues contains messages.

On NATS it keeps the application's stream and consumer.

Without --broker the command reads REDRIVE_BROKER_URI, REDRIVE_BROKER_AMQP_URI
and REDRIVE_BROKER_CA.

Exit codes:
  0  the topology is deleted
  1  an error, or a queue contains messages";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct DeleteArguments {
    /// Delete queues even if they contain messages. The messages are lost.
    #[arg(long)]
    with_messages: bool,

    #[command(flatten)]
    input: local::LocalArguments,
}

/// Why the pipelines were not deleted completely.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum DeleteError {
    #[error(transparent)]
    ReadBroker(BrokerError),
    #[error(transparent)]
    ReadVhost(#[from] UnreadVhostError),
    #[error(transparent)]
    Owner(#[from] ownership::AmbiguousOwnerError),
    #[error(transparent)]
    CountMessages(#[from] local::QueueCountError),
    #[error(
        "these queues contain messages: {}. Empty them first, or use --with-messages to delete the messages too",
        .0.join(", ")
    )]
    QueuesWithMessages(Vec<String>),
    #[error(transparent)]
    Write(VhostError),
    #[error("interrupted")]
    Interrupted,
    #[error("{first_error}. The bindings of the work queues can't be restored: {source}")]
    RestoreBindings { first_error: Box<DeleteError>, source: Box<DeleteError> },
}

/// What `redrive apply` has declared for a pipeline.
struct DeclaredPipeline<'a> {
    manifest: &'a Manifest,
    identity: Identity,
    inventory: Inventory,
}

pub(in crate::cli) fn run(arguments: DeleteArguments) -> CommandOutcome {
    let (endpoint, manifests) = match arguments.input.read() {
        Ok(LocalPipelines::Topology(endpoint, manifests)) => (endpoint, manifests),
        Ok(LocalPipelines::Streams(access, pipelines)) => {
            return crate::cli::block_on(local_nats::delete(&access, &pipelines, arguments.with_messages))
                .unwrap_or_else(fail);
        }
        Err(problems) => return problems.into_iter().map(fail).max().unwrap_or(CommandOutcome::Failed),
    };
    match crate::cli::block_on(delete(&endpoint, &manifests, arguments.with_messages)) {
        Ok(text) => print(&text),
        Err(why) => fail(why),
    }
}

async fn delete(
    endpoint: &Endpoint,
    manifests: &[Manifest],
    with_messages: bool,
) -> Result<String, CommandError> {
    let broker_state = read(endpoint, manifests).await?;
    let declared = manifests.iter().map(|manifest| DeclaredPipeline::new(manifest, &broker_state));
    let declared = declared.collect::<Result<Vec<_>, _>>()?;
    if !with_messages && refuse_messages(endpoint, &broker_state, &declared).await? {
        let interrupted = crate::cli::signals::interruption()?;
        let emptied = tokio::select! {
            emptied = cut_off(endpoint, manifests, &declared) => emptied,
            () = interrupted => Err(DeleteError::Interrupted),
        };
        if let Err(first_error) = emptied {
            let error = match write(endpoint, &declared, |removal| removal.rebind()).await {
                Ok(()) => first_error,
                Err(error) => DeleteError::RestoreBindings {
                    first_error: Box::new(first_error),
                    source: Box::new(error),
                },
            };
            return Err(error.into());
        }
    }
    let mut out = String::new();
    for one in &declared {
        out.push_str(&one.delete(endpoint).await?);
    }
    Ok(out)
}

/// Removes the bindings that route messages to the pipelines, and fails if messages have arrived in the meantime.
async fn cut_off(
    endpoint: &Endpoint,
    manifests: &[Manifest],
    declared: &[DeclaredPipeline<'_>],
) -> Result<(), DeleteError> {
    write(endpoint, declared, |removal| removal.unbind()).await?;
    // The totals lag, and a message may still be in flight between two queues.
    local::wait_for_second_count().await;
    refuse_messages(endpoint, &read(endpoint, manifests).await?, declared).await.map(drop)
}

async fn read(endpoint: &Endpoint, manifests: &[Manifest]) -> Result<ComparedBroker, DeleteError> {
    broker::read(endpoint, manifests).await.map_err(DeleteError::ReadBroker)
}

/// Writes one change list for each pipeline.
async fn write(
    endpoint: &Endpoint,
    declared: &[DeclaredPipeline<'_>],
    change_list: impl Fn(&Removal<'_>) -> ChangeList,
) -> Result<(), DeleteError> {
    for one in declared {
        one.write(endpoint, &change_list).await?;
    }
    Ok(())
}

/// Fails if a queue to delete may contain messages. Returns whether there is any queue to delete.
async fn refuse_messages(
    endpoint: &Endpoint,
    broker_state: &ComparedBroker,
    declared: &[DeclaredPipeline<'_>],
) -> Result<bool, DeleteError> {
    let mut queues = BTreeSet::new();
    for one in declared {
        let vhost = one.manifest.spec.vhost();
        let removal = one.removal(broker_state.vhost(vhost)?);
        queues
            .extend(removal.queues_to_prove().into_iter().map(|queue| (vhost.to_owned(), queue.to_owned())));
    }
    let empty = local::empty_queues(endpoint, broker_state, &queues).await?;
    let holding: Vec<String> = queues.difference(&empty).map(|(_, queue)| queue.clone()).collect();
    match holding.is_empty() {
        true => Ok(!queues.is_empty()),
        false => Err(DeleteError::QueuesWithMessages(holding)),
    }
}

impl<'a> DeclaredPipeline<'a> {
    fn new(manifest: &'a Manifest, broker_state: &ComparedBroker) -> Result<Self, DeleteError> {
        let observed = broker_state.vhost(manifest.spec.vhost())?;
        let (identity, mut inventory) = ownership::read(manifest, Some(local::CLUSTER), observed)?;
        let queue = &manifest.spec.source.queue.name;
        let source = inventory.get(&ObjectKey::Queue(queue.clone())).copied();
        // Bindings have no ownership markers. A queue that Redrive has created is deleted with all its bindings, and
        // the bindings of another owner's queue are kept.
        if let Some(record) = source.filter(|record| record.state == RecordState::Created) {
            let bindings =
                local::source_bindings(observed, queue).map(|binding| ObjectKey::Binding(binding.into()));
            inventory.extend(bindings.map(|key| (key, record)));
        }
        Ok(Self { manifest, identity, inventory })
    }

    fn removal<'b>(&'b self, observed: &'b Observed) -> Removal<'b> {
        Removal {
            identity: &self.identity,
            source: &self.manifest.spec.source.queue.name,
            inventory: &self.inventory,
            observed,
            delete_adopted: false,
        }
    }

    /// Plans and writes with a fresh read of the vhost, because pipelines may share an exchange. Returns the number of
    /// steps and the objects that are left over.
    async fn write(
        &self,
        endpoint: &Endpoint,
        change_list: impl Fn(&Removal<'_>) -> ChangeList,
    ) -> Result<(usize, Vec<String>), DeleteError> {
        let vhost = self.manifest.spec.vhost();
        let broker_state = read(endpoint, std::slice::from_ref(self.manifest)).await?;
        let observed = broker_state.vhost(vhost)?;
        let removal = self.removal(observed);
        let change_list = change_list(&removal);
        let left = removal.left_over();
        let steps = change_list.steps.len();
        write_changes(endpoint, vhost, change_list, observed).await.map_err(DeleteError::Write)?;
        Ok((steps, left))
    }

    async fn delete(&self, endpoint: &Endpoint) -> Result<String, DeleteError> {
        let (steps, _) = self.write(endpoint, |removal| removal.delete()).await?;
        let what = if steps == 0 { "has nothing on the broker from redrive apply" } else { "deleted" };
        let mut out = format!("{}/{} {what}\n", self.manifest.namespace, self.manifest.name);
        let (_, left) = self.write(endpoint, |removal| removal.delete()).await?;
        for object in left {
            let _ = writeln!(out, "  {object} is kept: others use it");
        }
        Ok(out)
    }
}
