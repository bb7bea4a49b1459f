//! `redrive restore`: publishes the messages of an export to a queue.

mod command_error;
mod undo;
mod unfinished;

use crate::actions::replay::direct_replay::earlier_files::replay_of_archive;
use crate::actions::replay::direct_replay::files::create_state_directory;
use crate::actions::restore::check_justification;
use jiff::Timestamp;
use std::collections::BTreeSet;
use std::path::Path;

use indicatif::ProgressBar;
use redrive_brokers::interface::QueueWriteError;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::export::ExportReader;
use tokio_util::sync::CancellationToken;

pub(in crate::cli) use self::command_error::RestoreCommandError;
pub(in crate::cli) use self::undo::ArchiveUndo;
use self::unfinished::UnfinishedArchiveArguments;
use super::replay::text::clean;
use crate::actions::restore::{
    CheckedExport, ExportFile, ExportMessages, QueueRestore, RestoreContext, RestoreError, RestoreEvent,
    RestoreProgress,
};
use crate::cli::cluster::Cluster;
use crate::cli::flags::accept_loss::{ExitArgument, to_accepted_losses};
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::flags::queue_access::{ChosenQueue, QueueArguments, report_lock_wait};
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, CommandOutcome, fail, print};

const AFTER_HELP: &str = "\
The command checks the whole file, and then adds its messages, in order, to the
end of the pipeline's dead-letter queue or of --queue. The queue must exist. The
command refuses an export that lacks lines, bodies or headers, or whose lines
differ from their fingerprints. On RabbitMQ it waits for a replay or another
reader of the queue. From the archive of a killed replay, it restores only the
messages that the audit file lists.

The command skips the messages that the queue already has, and those that it has restored from this file before on this
machine. For that it reads the queue, and writes an audit file to the state directory.

On Kafka a record that the topic still has is reopened in the ledger instead.
SQS keeps the order only within FIFO groups.
On NATS the messages go to the dead-letter queue of STREAM/CONSUMER.

Exit codes:
  0  the broker has confirmed all messages that were not skipped
  1  an error; it names the line from which to continue, if any was published";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP, mut_arg("from", |place| place.long("to")))]
pub(in crate::cli) struct RestoreArguments {
    /// The output of redrive export, plain or compressed with gzip, or - for standard input.
    file: String,

    #[command(flatten)]
    queue: QueueArguments,

    /// Reason for the restore. Each message and its audit record keep it.
    #[arg(short, long, value_name = "TEXT", value_parser = parse_justification)]
    justification: Option<String>,

    /// Restore the file even if lines are missing or reordered, for example because you have filtered it.
    #[arg(long)]
    allow_partial: bool,

    /// Restore lines that differ from their fingerprint or bodyBytes, because you have edited them.
    #[arg(long)]
    allow_edited: bool,

    /// Start at this line of the file, to continue an interrupted restore.
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    from_line: u64,

    /// Don't publish these lines of the file, such as 7,9.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = clap::value_parser!(u64).range(1..))]
    skip_lines: Vec<u64>,

    /// Restore only the messages with this fingerprint.
    #[arg(long, value_name = "FINGERPRINT", conflicts_with_all = ["from_line", "skip_lines"])]
    fingerprint: Option<Fingerprint>,

    /// Restore even if the queue can lose messages in this way. Can be repeated.
    #[arg(long, value_name = "RISK", value_delimiter = ',', ignore_case = true)]
    accept_loss: Vec<ExitArgument>,

    #[command(flatten)]
    unfinished: UnfinishedArchiveArguments,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

fn parse_justification(text: &str) -> Result<String, RestoreError> {
    check_justification(text).map(|()| text.to_owned())
}

pub(in crate::cli) fn run(arguments: &RestoreArguments) -> CommandOutcome {
    crate::cli::block_on(restore(arguments)).unwrap_or_else(fail)
}

async fn restore(arguments: &RestoreArguments) -> Result<CommandOutcome, CommandError> {
    refuse_inapplicable_risks(&arguments.accept_loss)?;
    let (file, undeleted_lines) = open_file(arguments)?;
    let chosen = choose_queue(&arguments.queue, &arguments.broker, &arguments.cluster).await?;
    let skip_lines = BTreeSet::from_iter(arguments.skip_lines.iter().copied());
    // A pipeline's broker user is the same for all colleagues.
    let restored_by = match chosen.pipeline {
        Some(_) => arguments.cluster.connect().await?.own_name().await.ok(),
        None => None,
    };
    let messages = ExportMessages {
        restored_by,
        justification: arguments.justification.clone().unwrap_or_default(),
        reader: ExportReader::new(
            arguments.from_line,
            arguments.allow_partial || arguments.fingerprint.is_some(),
        )
        .allowing_edits(arguments.allow_edited),
        from_line: arguments.from_line,
        skipped_lines: skip_lines.iter().chain(undeleted_lines.iter().flatten()).copied().collect(),
        ..to_messages(file, &arguments.file, &chosen)
    };
    let request = RestoreRequest {
        broker: &arguments.broker,
        accepted: &arguments.accept_loss,
        allows_duplicates: arguments.unfinished.allow_duplicates,
    };
    let progress = restore_file(messages, skip_lines, undeleted_lines.as_ref(), &chosen, &request).await?;
    if progress.skipped() > 0 && !chosen.capabilities().has_ledger {
        eprintln!("To restore the skipped messages too, add --allow-duplicates.");
    }
    Ok(CommandOutcome::Success)
}

/// What a restore and an undo from an archive have in common.
struct RestoreRequest<'a> {
    broker: &'a BrokerAccess,
    accepted: &'a [ExitArgument],
    allows_duplicates: bool,
}

async fn choose_queue(
    queue: &QueueArguments,
    broker: &BrokerAccess,
    cluster: &Cluster,
) -> Result<ChosenQueue, CommandError> {
    let (mut queue, broker, pipeline) = queue.find(broker, cluster, |_| Ok(())).await?;
    queue.on_wait = report_lock_wait;
    Ok(ChosenQueue { queue, broker, stop: CancellationToken::new(), pipeline })
}

/// All lines of the file at `path`.
fn to_messages(file: ExportFile, path: &str, chosen: &ChosenQueue) -> ExportMessages {
    let file_name =
        Path::new(path).file_name().filter(|_| path != "-").map(|name| name.to_string_lossy().into_owned());
    ExportMessages {
        file,
        reader: ExportReader::new(1, false),
        from_line: 1,
        skipped_lines: BTreeSet::new(),
        queue: chosen.queue.clone(),
        restored_by: None,
        justification: String::new(),
        undone_replay: replay_of_archive(path).map(str::to_owned),
        file_name,
        time: Timestamp::now(),
    }
}

/// Checks and publishes the messages, and prints the result.
async fn restore_file(
    messages: ExportMessages,
    skip_lines: BTreeSet<u64>,
    undeleted_lines: Option<&BTreeSet<u64>>,
    chosen: &ChosenQueue,
    request: &RestoreRequest<'_>,
) -> Result<RestoreProgress, CommandError> {
    let explain = |error| match error {
        RestoreError::Broker(error) => RestoreCommandError::Broker(chosen.explain(error, request.broker)),
        error => RestoreCommandError::Publish(Box::new(error)),
    };
    let mut restore =
        QueueRestore::open(chosen.broker.client(), messages, skip_lines).await.map_err(explain)?;
    let checked = match restore.check() {
        Ok(checked) => checked,
        Err(error) => {
            restore.close().await;
            return Err(RestoreCommandError::CheckFile(Box::new(error)).into());
        }
    };
    print_warnings(&checked, undeleted_lines, chosen.capabilities().words);

    stop_on_signals(chosen.stop.clone())?;
    let result = publish(&mut restore, chosen, request).await;
    let progress = restore.close().await;
    match result {
        Ok(()) => {
            print(&format!(
                "{}: {}\n",
                clean(&chosen.queue.name),
                progress.describe_end(chosen.capabilities().words)
            ));
            Ok(progress)
        }
        Err(RestoreError::Write(QueueWriteError::Deleted)) => Err(RestoreCommandError::QueueDeleted.into()),
        Err(error) => {
            let progress = progress.describe_stop(chosen.capabilities().words);
            Err(RestoreCommandError::Stopped { source: Box::new(explain(error)), progress }.into())
        }
    }
}

fn refuse_inapplicable_risks(accepted: &[ExitArgument]) -> Result<(), RestoreCommandError> {
    match accepted.iter().any(|exit| matches!(exit, ExitArgument::Rejection | ExitArgument::DlqOverflow)) {
        true => Err(RestoreCommandError::AcceptsRejection),
        false => Ok(()),
    }
}

/// The file, and the lines of an unfinished archive that must be skipped.
fn open_file(
    arguments: &RestoreArguments,
) -> Result<(ExportFile, Option<BTreeSet<u64>>), RestoreCommandError> {
    let name = if arguments.file == "-" { "standard input" } else { &arguments.file };
    let mut file = ExportFile::open(&arguments.file)
        .map_err(|source| RestoreCommandError::OpenFile { input: name.to_owned(), source })?;
    let undeleted_lines =
        arguments.unfinished.undeleted_lines(&mut file).map_err(RestoreCommandError::UnfinishedArchive)?;
    let Some(fingerprint) = arguments.fingerprint else { return Ok((file, undeleted_lines)) };
    match file.select(fingerprint, &undeleted_lines.unwrap_or_default()) {
        Ok(selected) => Ok((selected, None)),
        Err(error) => Err(RestoreCommandError::CheckFile(Box::new(error))),
    }
}

fn print_warnings(checked: &CheckedExport, undeleted_lines: Option<&BTreeSet<u64>>, words: BrokerWords) {
    for (text, count) in &checked.warnings {
        eprintln!("warning: {count} of {} {}: {text}", checked.totals.messages, words.messages);
    }
    if let Some(skipped) = undeleted_lines.map(BTreeSet::len) {
        eprintln!(
            "warning: the replay or discard has not finished: skipping the messages that it has not removed, according to its \
             audit file ({skipped} in all). Messages that were in flight can be duplicated"
        );
    }
}

async fn publish(
    restore: &mut QueueRestore,
    chosen: &ChosenQueue,
    request: &RestoreRequest<'_>,
) -> Result<(), RestoreError> {
    let directory = create_state_directory()
        .inspect_err(|error| eprintln!("warning: this restore leaves no audit file, because {error}"));
    let bar = ProgressBar::new(restore.total());
    let report = |event| match event {
        RestoreEvent::Warning(text) => eprintln!("warning: {}", clean(&text)),
        RestoreEvent::Restored(count) => bar.set_position(count),
    };
    let context = RestoreContext {
        accepted: &to_accepted_losses(request.accepted),
        allows_duplicates: request.allows_duplicates,
        directory: directory.ok(),
        stop: &chosen.stop,
        report: &report,
    };
    let result = restore.publish(&context).await;
    bar.finish_and_clear();
    result
}
