//! `redrive discard` and `redrive undo`: replays with a fixed target, and with only the flags that apply to it.

use crate::cli::flags::queue_access::QueueArguments;
use clap::{Arg, ArgGroup, value_parser};
use jiff::Timestamp;
use redrive_resources::{DlqReplay, DlqReplaySpec, ReplayFrom, UndoneReplay};

use super::{ReplayArguments, ReplayFlagError, failed, manifest, refused, run_manifest};
use crate::actions::replay::audit::find_pipeline_of;
use crate::actions::replay::direct_replay::earlier_files::ReplayFiles;
use crate::cli::CommandError;
use crate::cli::commands::restore::ArchiveUndo;
use crate::cli::flags::place::QueueOrExchange;
use crate::cli::outcome::CommandOutcome;

const DISCARD_HELP: &str = "\
The short form of `redrive replay --to discard`, with its exit codes. In a pipeline, another user must approve the
discard. `redrive undo` brings the messages back.";

const UNDO_HELP: &str = "\
The command moves the kept originals of a replay or discard back to the dead-letter queue, or only the selected ones. A
second undo finds nothing to move. It creates a DlqReplay, which needs the pipeline's approvals, and has the exit codes
of `redrive replay`.

A replay without a cluster is undone from its archive on this machine, and needs --broker. On Kafka, any other machine
can undo it with --broker and --queue.

An undo does not withdraw replayed messages: their consumers have already received them.";

/// The flags that both commands show in addition to those of their headings.
const COMMON_FLAGS: [&str; 6] = ["rate", "deadline", "not_before", "suspend", "ttl", "accept_loss"];

#[derive(Debug, clap::Args)]
#[command(after_help = DISCARD_HELP, mut_args(|flag| restrict(flag, &["from"], &["Edit", "Source and target", "Pace", "Replay guard", "Messages", "Time"])))]
#[command(mut_arg("pipeline", |name| name.help("The pipeline whose dead letters to discard")))]
pub(in crate::cli) struct DiscardArguments {
    #[command(flatten)]
    replay: ReplayArguments,
}

#[derive(Debug, clap::Args)]
#[command(after_help = UNDO_HELP, mut_args(restrict_for_undo))]
// The name of the undone replay takes the place of the pipeline, which the flags of a broker otherwise exclude.
#[command(mut_group("direct", |group| ArgGroup::new("direct").multiple(true).args(group.get_args())))]
pub(in crate::cli) struct UndoArguments {
    #[command(flatten)]
    replay: ReplayArguments,
}

/// Hides the flags under these headings, except the `kept` ones.
fn restrict(flag: Arg, kept: &[&str], hidden_headings: &[&str]) -> Arg {
    let id = flag.get_id().as_str();
    let is_kept = kept.contains(&id) || COMMON_FLAGS.contains(&id);
    let is_hidden =
        flag.get_help_heading().is_some_and(|heading| hidden_headings.contains(&heading)) || id == "follow";
    if is_hidden && !is_kept { flag.hide(true) } else { flag }
}

fn restrict_for_undo(flag: Arg) -> Arg {
    match flag.get_id().as_str() {
        "pipeline" => Arg::new("pipeline")
            .value_name("NAME")
            .required(true)
            .value_parser(value_parser!(String))
            .add(crate::cli::flags::completion::replays())
            .help("The replay or discard to undo, even if its DlqReplay was deleted"),
        "justification" => Arg::new("justification")
            .short('j')
            .long("justification")
            .value_name("TEXT")
            .value_parser(value_parser!(String))
            .help("Reason for the undo, 5 characters or more. Default: the name of the undone replay"),
        "queue" => {
            flag.help("On Kafka: the dead-letter topic, if this machine has no audit file of the replay")
        }
        _ => {
            let headings = [
                "Edit",
                "Source and target",
                "Pace",
                "Replay guard",
                "Messages",
                "Time",
                "Without a cluster",
                "Several pipelines",
            ];
            restrict(flag, &[], &headings)
        }
    }
}

pub(in crate::cli) fn discard(DiscardArguments { mut replay }: DiscardArguments) -> CommandOutcome {
    if replay.to.replace(QueueOrExchange::Discard).is_some() {
        return failed(ReplayFlagError::FixedTarget("discard"));
    }
    super::run(&replay)
}

pub(in crate::cli) fn undo(UndoArguments { mut replay }: UndoArguments) -> CommandOutcome {
    if replay.to.is_some() || replay.from.is_some() || replay.follow || replay.batch_of.is_given() {
        return failed(ReplayFlagError::FixedTarget("undo"));
    }
    let name = replay.pipeline.clone().unwrap_or_default();
    replay.justification.get_or_insert_with(|| format!("undo of {name}"));
    let files = ReplayFiles::find(&name);
    let named_queue = replay.named_queue();
    let queue = match (&files, &named_queue) {
        (Some(files), _) => {
            Some(QueueArguments::of_queue(&files.first_record.about.vhost, &files.first_record.about.queue))
        }
        (None, Some(queue)) => Some(QueueArguments::of_queue("", queue)),
        (None, None) => None,
    };
    if let Some(queue) = queue {
        return crate::cli::block_on(undo_without_cluster(&replay, name, files, queue))
            .unwrap_or_else(failed);
    }
    if replay.broker.capabilities_for(None).has_ledger {
        return refused(&format!(
            "this machine has no audit file of {name:?}: add --queue with its dead-letter topic"
        ));
    }
    if replay.broker.is_given() {
        return refused(&format!(
            "this machine has no audit file of {name:?}: undo it on the machine that has run it, or leave out --broker for a pipeline's replay"
        ));
    }
    match crate::cli::block_on(to_undo(&mut replay, name.clone())) {
        Ok(Some(manifest)) => run_manifest(&replay, manifest),
        Ok(None) => refused(&format!(
            "no replay {name:?} is known in this namespace or on this machine: `redrive audit` lists the replays"
        )),
        Err(error) => failed(error),
    }
}

/// `None` if the cluster does not know the replay. `arguments` then name its pipeline.
async fn to_undo(arguments: &mut ReplayArguments, name: String) -> Result<Option<DlqReplay>, CommandError> {
    let cluster = arguments.cluster.connect().await?;
    let Some(pipeline) = find_pipeline_of(&cluster, &name).await? else { return Ok(None) };
    let mut manifest = manifest::manifest(arguments, &pipeline, Timestamp::now())?;
    manifest.spec.from = Some(ReplayFrom::Originals(UndoneReplay { of: name }));
    arguments.pipeline = Some(pipeline);
    Ok(Some(manifest))
}

async fn undo_without_cluster(
    arguments: &ReplayArguments,
    name: String,
    files: Option<ReplayFiles>,
    queue: QueueArguments,
) -> Result<CommandOutcome, CommandError> {
    let mut spec = manifest::manifest(arguments, "", Timestamp::now())?.spec;
    let undo = ArchiveUndo {
        name,
        files,
        queue,
        select: spec.select.take().unwrap_or_default(),
        search: arguments.select.to_search(),
        justification: std::mem::take(&mut spec.justification),
        is_dry_run: std::mem::take(&mut spec.dry_run),
        is_confirmed: arguments.yes || arguments.wait || arguments.watch,
        accepted: &arguments.accept_loss,
        broker: &arguments.broker,
        cluster: &arguments.cluster,
    };
    spec.accept_loss.clear();
    if spec != DlqReplaySpec::default() || arguments.print || arguments.name.is_some() {
        return Err(ReplayFlagError::UndoFromArchive.into());
    }
    Box::pin(undo.run()).await
}
