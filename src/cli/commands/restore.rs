//! `redrive restore`: publishes the messages of an export to a queue.

mod command_error;
mod duplicates;
mod unfinished;

use std::collections::BTreeSet;

use indicatif::ProgressBar;
use redrive_brokers::interface::QueueWriteError;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::export::ExportReader;
use tokio_util::sync::CancellationToken;

pub(in crate::cli) use self::command_error::RestoreCommandError;
use self::unfinished::UnfinishedArchiveArguments;
use super::replay::text::clean;
use crate::actions::restore::{
    CheckedExport, ExportFile, ExportMessages, QueueRestore, RestoreContext, RestoreError, RestoreEvent,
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

On a terminal, it asks before it adds messages that a queue of RabbitMQ already
has. In a script, and on SQS and NATS, a second run adds each message again.
On Kafka a record that the topic still has is reopened in the ledger instead,
so a second run changes nothing.
SQS keeps the order only within FIFO groups.
On NATS the messages go to the dead-letter queue of STREAM/CONSUMER.

Exit codes:
  0  the broker has confirmed all messages
  1  an error; it names the line from which to continue, if any was published";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP, mut_arg("from", |place| place.long("to")))]
pub(in crate::cli) struct RestoreArguments {
    /// The output of redrive export, plain or compressed with gzip, or - for standard input.
    file: String,

    #[command(flatten)]
    queue: QueueArguments,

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

pub(in crate::cli) fn run(arguments: &RestoreArguments) -> CommandOutcome {
    crate::cli::block_on(restore(arguments)).unwrap_or_else(fail)
}

async fn restore(arguments: &RestoreArguments) -> Result<CommandOutcome, CommandError> {
    refuse_inapplicable_risks(&arguments.accept_loss)?;
    let (file, undeleted_lines) = open_file(arguments)?;
    let (mut queue, broker, pipeline) =
        arguments.queue.find(&arguments.broker, &arguments.cluster, |_| Ok(())).await?;
    queue.on_wait = report_lock_wait;
    let chosen = ChosenQueue { queue, broker, stop: CancellationToken::new(), pipeline };
    let explain = |error| match error {
        RestoreError::Broker(error) => RestoreCommandError::Broker(chosen.explain(error, &arguments.broker)),
        error => RestoreCommandError::Publish(Box::new(error)),
    };
    let target = &chosen.queue;
    let skip_lines = BTreeSet::from_iter(arguments.skip_lines.iter().copied());
    let messages = ExportMessages {
        file,
        reader: ExportReader::new(
            arguments.from_line,
            arguments.allow_partial || arguments.fingerprint.is_some(),
        )
        .allowing_edits(arguments.allow_edited),
        from_line: arguments.from_line,
        skipped_lines: skip_lines.iter().chain(undeleted_lines.iter().flatten()).copied().collect(),
        queue: target.clone(),
        restored_by: None,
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
    print_warnings(&checked, undeleted_lines.as_ref(), chosen.capabilities().words);

    stop_on_signals(chosen.stop.clone())?;
    let confirmed = duplicates::confirm(&mut restore, &chosen).await;
    if !matches!(confirmed, Ok(true)) {
        restore.close().await;
        return Err(confirmed.err().unwrap_or(RestoreCommandError::NotConfirmed.into()));
    }
    let result = publish(&mut restore, &chosen, &arguments.accept_loss).await;
    let progress = restore.close().await;
    match result {
        Ok(()) => Ok(print(&format!(
            "{}: {}\n",
            clean(&target.name),
            progress.describe_end(chosen.capabilities().words)
        ))),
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
    accepted: &[ExitArgument],
) -> Result<(), RestoreError> {
    let bar = ProgressBar::new(restore.total());
    let report = |event| match event {
        RestoreEvent::Warning(text) => eprintln!("warning: {}", clean(&text)),
        RestoreEvent::Restored(count) => bar.set_position(count),
    };
    let context =
        RestoreContext { accepted: &to_accepted_losses(accepted), stop: &chosen.stop, report: &report };
    let result = restore.publish(&context).await;
    bar.finish_and_clear();
    result
}
