//! `redrive apply` and `redrive delete` for pipelines whose dead letters Redrive collects.

use redrive_brokers::interface::{DeadLetterCollector, StreamComparison, StreamDeletion, StreamDeletionMode};
use redrive_brokers::term::Term;

use super::nats::{StreamPipeline, describe_changes};
use super::text::paragraph;
use crate::actions::read::collection::note_label;
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::render::escape::clean;
use crate::cli::{CommandError, CommandOutcome, print};

#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum LocalStreamError {
    #[error("a pipeline on NATS needs --broker nats://HOST:PORT")]
    OtherBroker,
    #[error("the stream {stream} has {messages} originals: wait until they expire, or purge it")]
    HasOriginals { stream: String, messages: u64 },
    #[error("{pipeline}: {}", .obstacles.join("; "))]
    Blocked { pipeline: String, obstacles: Vec<String> },
    #[error(
        "{queue:?} is not empty (dead letters: {dead_letters}, advisories to collect: {waiting_advisories}). Replay or \
         discard its messages first, or use --with-messages to delete them too"
    )]
    NotEmpty { queue: String, dead_letters: u64, waiting_advisories: u64 },
    #[error("the stream {stream:?} belongs to {owner:?}, not to {wanted:?}: delete that pipeline instead")]
    OtherOwner { stream: String, owner: String, wanted: String },
    #[error("the stream {0:?} has no ownership marker, so Redrive does not delete it")]
    Unmarked(String),
}

pub(super) async fn apply(
    access: &BrokerAccess,
    pipelines: &[StreamPipeline],
) -> Result<CommandOutcome, CommandError> {
    let broker = access.connect().await?.client();
    let collector = broker.storage().collector().ok_or(LocalStreamError::OtherBroker)?;
    // Compares all pipelines first, so that nothing is written if one of them is blocked.
    for pipeline in pipelines {
        refuse_blockers(pipeline, &collector.compare(&pipeline.spec).await?)?;
    }
    let mut outcome = CommandOutcome::Success;
    for pipeline in pipelines {
        let declared = collector.declare(&pipeline.spec, &Term::unlimited()).await?;
        refuse_blockers(pipeline, &declared)?;
        outcome = outcome.max(print(&describe_declared(pipeline, &declared)));
        if declared.unresolved_loss().is_some() {
            outcome = CommandOutcome::Failed;
        }
    }
    let Some(first) = pipelines.first() else { return Ok(outcome) };
    Ok(outcome.max(print(&format!(
        "\nWithout the operator, failed messages are collected only when a command reads the queue.\n\
         Run one before their stream deletes them:\n{}",
        access.command("inspect", "", &first.spec.queue).to_block()
    ))))
}

fn refuse_blockers(pipeline: &StreamPipeline, comparison: &StreamComparison) -> Result<(), LocalStreamError> {
    let obstacles = Vec::from_iter(comparison.blockers.iter().map(|blocker| clean(&blocker.message)));
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(LocalStreamError::Blocked { pipeline: pipeline.name(), obstacles })
    }
}

fn describe_declared(pipeline: &StreamPipeline, declared: &StreamComparison) -> String {
    let result = if declared.changes.is_empty() { "unchanged" } else { "applied" };
    let mut out = format!("{} {result}\n", pipeline.name());
    out.push_str(&describe_changes(&declared.changes, "Reserved"));
    for note in &declared.findings {
        paragraph(&mut out, note_label(note), &clean(&note.message));
    }
    out
}

pub(super) async fn delete(
    access: &BrokerAccess,
    pipelines: &[StreamPipeline],
    with_messages: bool,
) -> Result<CommandOutcome, CommandError> {
    let broker = access.connect().await?.client();
    let collector = broker.storage().collector().ok_or(LocalStreamError::OtherBroker)?;
    for pipeline in pipelines {
        delete_streams(collector, pipeline, StreamDeletionMode { with_messages, dry_run: true }).await?;
    }
    let mut outcome = CommandOutcome::Success;
    for pipeline in pipelines {
        let streams =
            delete_streams(collector, pipeline, StreamDeletionMode { with_messages, dry_run: false }).await?;
        let result =
            if streams.is_empty() { "has nothing on the broker from redrive apply" } else { "deleted" };
        outcome = outcome.max(print(&format!("{} {result}\n", pipeline.name())));
    }
    Ok(outcome)
}

/// Returns their names.
async fn delete_streams(
    collector: &dyn DeadLetterCollector,
    StreamPipeline { spec, .. }: &StreamPipeline,
    mode: StreamDeletionMode,
) -> Result<Vec<String>, CommandError> {
    let refusal = match collector.delete(&spec.queue, &spec.owner, mode, &Term::unlimited()).await? {
        StreamDeletion::Deleted(streams) => return Ok(streams),
        StreamDeletion::NotEmpty { dead_letters, waiting_advisories } => {
            LocalStreamError::NotEmpty { queue: spec.queue.clone(), dead_letters, waiting_advisories }
        }
        StreamDeletion::NotOwned { stream, owner: Some(owner) } => {
            LocalStreamError::OtherOwner { stream, owner, wanted: spec.owner.clone() }
        }
        StreamDeletion::HasOriginals { stream, messages } => {
            LocalStreamError::HasOriginals { stream, messages }
        }
        StreamDeletion::NotOwned { stream, owner: None } => LocalStreamError::Unmarked(stream),
    };
    Err(refusal.into())
}
