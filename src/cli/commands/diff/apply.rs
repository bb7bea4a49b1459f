//! `redrive apply`: declares pipelines on a broker that no operator manages, for development and tests.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_topology::model::Binding;
use redrive_topology::observed::Observed;

use super::compare::{self, ComparedBroker, DeclaredNames, UnreadVhostError};
use super::local::LocalPipelines;
use super::report::PipelineDiff;
use super::{broker, local, local_nats};
use crate::cli::manifest::Manifest;
use crate::cli::{CommandError, CommandOutcome, fail, print};
use crate::controller::vhost::{VhostError, write_changes};

const AFTER_HELP: &str = "\
The command declares the same topology as the operator, with the same
comparison, and repairs it when it runs again. It refuses objects that an
operator or other users have declared. It never purges a queue. A queue that a
changed spec replaces is deleted once it is empty.

On NATS it declares the dead-letter queue of an existing consumer, and changes
neither that consumer nor its stream. Without the operator, commands collect
the failed messages before they read.

Without --broker the command reads REDRIVE_BROKER_URI, REDRIVE_BROKER_AMQP_URI
and REDRIVE_BROKER_CA.

Exit codes:
  0  the broker has the topology
  1  an error: wrong arguments, an invalid file, or an object that blocks a
     pipeline";

/// The maximum number of rounds of planning and writing. A write needs only a few follow-up rounds, for example to
/// delete what it has replaced.
const ROUNDS: usize = 15;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct ApplyArguments {
    #[command(flatten)]
    input: local::LocalArguments,
}

/// Why a pipeline was not declared completely. `pipeline` is its namespace and name.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ApplyError {
    #[error(transparent)]
    ReadBroker(BrokerError),
    #[error(transparent)]
    ReadVhost(#[from] UnreadVhostError),
    #[error(transparent)]
    CountMessages(#[from] local::QueueCountError),
    #[error("{pipeline}: {}", .problems.join("; "))]
    ChangeList { pipeline: String, problems: Vec<String> },
    #[error(
        "{pipeline}: this edit recreates queues, which only the operator can do without losing messages: run \
         `redrive delete` with the former manifest, and apply this one"
    )]
    NeedsRecreation { pipeline: String },
    #[error("{pipeline}: {}", .obstacles.join("; "))]
    Blocked { pipeline: String, obstacles: Vec<String> },
    #[error(transparent)]
    QueueLimit(BrokerError),
    #[error(transparent)]
    Write(VhostError),
    #[error(
        "the topology on the broker keeps changing: check whether an operator or another tool manages it"
    )]
    KeepsChanging,
}

pub(in crate::cli) fn run(arguments: ApplyArguments) -> CommandOutcome {
    let (endpoint, manifests) = match arguments.input.read() {
        Ok(LocalPipelines::Topology(endpoint, manifests)) => (endpoint, manifests),
        Ok(LocalPipelines::Streams(access, pipelines)) => {
            return crate::cli::block_on(local_nats::apply(&access, &pipelines)).unwrap_or_else(fail);
        }
        Err(problems) => return problems.into_iter().map(fail).max().unwrap_or(CommandOutcome::Failed),
    };
    crate::cli::block_on(apply(&endpoint, &manifests)).unwrap_or_else(fail)
}

async fn apply(endpoint: &Endpoint, manifests: &[Manifest]) -> Result<CommandOutcome, CommandError> {
    let broker_state = broker::read(endpoint, manifests).await.map_err(ApplyError::ReadBroker)?;
    // Plans all manifests first, so that nothing is written if one of them has a problem.
    let mut claims = DeclaredNames::default();
    for manifest in manifests {
        change_list(manifest, &broker_state, &mut claims)?;
    }
    let mut outcome = CommandOutcome::Success;
    for manifest in manifests {
        outcome = outcome.max(print(&apply_one(endpoint, manifest).await?));
    }
    Ok(outcome)
}

async fn apply_one(endpoint: &Endpoint, manifest: &Manifest) -> Result<String, ApplyError> {
    let vhost = manifest.spec.vhost();
    let mut written = 0;
    // Queues that were empty in the round before.
    let mut empty = BTreeSet::new();
    // The error of a round that has reached the vhost's queue limit: unused queues must be deleted first.
    let mut limit = None;
    for _ in 0..ROUNDS {
        let broker_state = broker::read(endpoint, std::slice::from_ref(manifest)).await;
        let mut broker_state = broker_state.map_err(ApplyError::ReadBroker)?;
        let mut planned = change_list(manifest, &broker_state, &mut DeclaredNames::default())?;
        if planned.change_list.steps.is_empty() || limit.is_some() {
            let draining: BTreeSet<local::QueueAt> =
                planned.change_list.draining.iter().map(|queue| (vhost.to_owned(), queue.clone())).collect();
            let still_empty = local::empty_queues(endpoint, &broker_state, &draining).await?;
            broker_state.proven_empty = empty.intersection(&still_empty).cloned().collect();
            planned = change_list(manifest, &broker_state, &mut DeclaredNames::default())?;
            if planned.change_list.steps.is_empty() || (limit.is_some() && !planned.change_list.deletes()) {
                if still_empty.is_subset(&empty) {
                    let report = report(manifest, written, &planned, broker_state.vhost(vhost)?);
                    return limit.filter(|_| !planned.change_list.steps.is_empty()).map_or(Ok(report), Err);
                }
                empty = still_empty;
                local::wait_for_second_count().await;
                continue;
            }
        }
        written += planned.change_list.steps.len();
        let makes_room = planned.change_list.deletes();
        limit = match write_changes(endpoint, vhost, planned.change_list, broker_state.vhost(vhost)?).await {
            Ok(()) => None,
            Err(VhostError::Broker(error @ BrokerError::QuotaExceeded { .. })) => {
                (!makes_room).then_some(ApplyError::QueueLimit(error))
            }
            Err(error) => return Err(ApplyError::Write(error)),
        };
    }
    Err(ApplyError::KeepsChanging)
}

/// Plans a pipeline, or reports what blocks it.
fn change_list(
    manifest: &Manifest,
    broker_state: &ComparedBroker,
    claims: &mut DeclaredNames,
) -> Result<PipelineDiff, ApplyError> {
    let pipeline = format!("{}/{}", manifest.namespace, manifest.name);
    let planned = compare::pipeline(manifest, broker_state, Some(local::CLUSTER), claims);
    let planned =
        planned.map_err(|problems| ApplyError::ChangeList { pipeline: pipeline.clone(), problems })?;
    if planned.recreates || planned.change_list.pending.is_some() {
        return Err(ApplyError::NeedsRecreation { pipeline });
    }
    let obstacles: Vec<String> = planned.change_list.blocked.iter().map(ToString::to_string).collect();
    if obstacles.is_empty() { Ok(planned) } else { Err(ApplyError::Blocked { pipeline, obstacles }) }
}

fn report(manifest: &Manifest, written: usize, planned: &PipelineDiff, observed: &Observed) -> String {
    let who = format!("{}/{}", manifest.namespace, manifest.name);
    let mut out = match written {
        0 => format!("{who} unchanged\n"),
        count => format!("{who} applied with {count} changes\n"),
    };
    let needs_operator = [
        (manifest.spec.recovery.is_some(), "recovery", "no message is replayed"),
        (manifest.spec.recent_errors, "recentErrors", "no cause is reported"),
        (
            planned.pipeline.spec.keeps_originals,
            "replayPolicy.keepOriginals",
            "no queue of originals is declared, and replays use their archive",
        ),
        (manifest.spec.consumer_selector.is_some(), "consumerSelector", "no rollout is seen"),
    ];
    for (_, field, effect) in needs_operator.into_iter().filter(|(is_set, ..)| *is_set) {
        let _ = writeln!(out, "  spec.{field} needs the operator: without it {effect}");
    }
    for queue in &planned.change_list.draining {
        let _ = writeln!(
            out,
            "  queue {queue} is kept, since it may contain messages: apply again once it is empty"
        );
    }
    let listed = &manifest.spec.to_topology().source.bindings;
    let is_listed = |binding: &Binding| listed.contains(&binding.into());
    for binding in
        local::source_bindings(observed, &manifest.spec.source.queue.name).filter(|one| !is_listed(one))
    {
        let _ = writeln!(out, "  binding {binding} is kept, though the manifest does not list it");
    }
    out
}
