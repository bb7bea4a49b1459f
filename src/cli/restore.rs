//! `redrive restore`: publishes the messages of an export to a queue.

mod file;
mod unfinished;

use std::collections::{BTreeMap, BTreeSet};

use indicatif::ProgressBar;
use lapin::BasicProperties;
use tokio_util::sync::CancellationToken;

use self::file::ExportFile;
use self::unfinished::UnfinishedArchiveArguments;
use super::broker_access::BrokerAccess;
use super::cluster::Cluster;
use super::queue_access::{ChosenQueue, QueueArguments};
use super::replay::text::clean;
use super::signals::stop_on_signals;
use super::{CommandOutcome, fail, print};
use crate::broker::convert;
use crate::broker::queue_writer::{QueueWriteError, QueueWriter};
use crate::broker::replay::ReplayedQueue;
use crate::broker::replay::queue_read::ScanError;
use crate::replay::export::ExportReader;
use crate::replay::{relocate, size};
use crate::topology::read_safety::ReadFacts;

const AFTER_HELP: &str = "\
The command checks the whole file, and then adds its messages, in order, to the
end of the pipeline's dead-letter queue or of --queue. The queue must exist. The
command refuses an export that lacks lines, bodies or headers. If you run it
twice, the queue has each message twice. From the archive of a killed discard,
it restores only the messages that the audit file lists.

Exit codes:
  0  the broker has confirmed all messages
  1  an error; it names the line from which to continue, if any was published

Examples:
  redrive restore orders.jsonl orders
  redrive restore orders.jsonl --broker http://ann@localhost:15672 \\
    --vhost shop --queue orders.dead";

const WITHOUT_TYPES: &str = "the export has no headerTypes, so headers can change their type: integers and floats get \
    64 bits, strings that are not UTF-8 become byte arrays, and a table whose only key is base64, timestamp or decimal \
    can become a value of that type";

/// A batch ends at either limit.
const BATCH_MESSAGES: usize = 100;
const BATCH_BYTES: usize = 4 << 20;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct RestoreArguments {
    /// The output of redrive export, or - for standard input.
    file: String,

    #[command(flatten)]
    queue: QueueArguments,

    /// Restore the file even if lines are missing or reordered, for example because you have filtered it.
    #[arg(long)]
    allow_partial: bool,

    /// Start at this line of the file, to continue an interrupted restore.
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    from_line: u64,

    #[command(flatten)]
    unfinished: UnfinishedArchiveArguments,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

/// What the check of a file has found.
#[derive(Default)]
struct RestoreTotals {
    messages: u64,
    /// As the queue counts them.
    bytes: u64,
    /// How many messages each warning concerns.
    warnings: BTreeMap<&'static str, u64>,
}

struct RestoredMessage {
    properties: BasicProperties,
    header_bytes: usize,
    body: Vec<u8>,
    warnings: Vec<&'static str>,
}

struct QueueRestore<'a> {
    file: ExportFile,
    reader: ExportReader,
    allows_partial: bool,
    from_line: u64,
    /// For the archive of an unfinished discard, the lines to skip.
    undeleted_lines: Option<BTreeSet<u64>>,
    target: &'a ReplayedQueue,
    writer: QueueWriter<'a>,
}

pub(super) fn run(arguments: &RestoreArguments) -> CommandOutcome {
    super::block_on(restore(arguments)).unwrap_or_else(fail)
}

async fn restore(arguments: &RestoreArguments) -> Result<CommandOutcome, String> {
    let name = if arguments.file == "-" { "standard input" } else { &arguments.file };
    let mut file = ExportFile::open(&arguments.file).map_err(|why| clean(&format!("{name} {why}")))?;
    let untouched = |why: String| format!("{}\nNo message was restored.", clean(&why));
    let undeleted_lines = arguments.unfinished.undeleted_lines(&mut file).map_err(untouched)?;
    let RestoreArguments { from_line, allow_partial: allows_partial, .. } = *arguments;
    let (queue, broker, pipeline) =
        arguments.queue.find(&arguments.broker, &arguments.cluster, |_| Ok(())).await?;
    let (endpoint, guard) = (broker.endpoint.clone(), broker.guard.clone());
    let target = ReplayedQueue { endpoint, guard, vhost: queue.vhost.clone(), queue: queue.name.clone() };
    let chosen = ChosenQueue { queue, broker, stop: CancellationToken::new(), pipeline };
    let explain = |error| chosen.explain(&ScanError::Broker(error), &arguments.broker);
    let ReplayedQueue { vhost, queue, .. } = &target;
    let management = chosen.broker.management().map_err(explain)?;
    let overview = management.overview().await.map_err(explain)?;
    let writer = QueueWriter::open(&target, "redrive restore").await.map_err(explain)?;
    let facts =
        management.read_facts(&overview, &target, writer.connection(), true).await.map_err(explain)?;
    let (facts, _) = facts.ok_or_else(|| format!("the vhost {vhost:?} has no queue {queue:?}"))?;
    let reader = ExportReader::new(from_line, allows_partial);
    let mut restore =
        QueueRestore { file, reader, allows_partial, from_line, undeleted_lines, target: &target, writer };
    let restored = match restore.check(&facts).await {
        Ok(totals) => restore.publish(&totals, &chosen.stop).await.map(|()| totals.messages),
        Err(why) => Err(untouched(why)),
    };
    restore.writer.close().await;
    restored.map(|count| print(&format!("{}: {count} of {count} messages restored\n", clean(&target.queue))))
}

impl QueueRestore<'_> {
    /// Refuses a file with an invalid or missing line, and a queue that would drop messages to make room.
    async fn check(&mut self, queue: &ReadFacts) -> Result<RestoreTotals, String> {
        let mut totals = RestoreTotals::default();
        self.file.seek_line(self.from_line).map_err(unreadable)?;
        while let Some(RestoredMessage { header_bytes, body, warnings, .. }) = self.next_message()? {
            totals.messages += 1;
            totals.bytes += (body.len() + if queue.counts_header_bytes { header_bytes } else { 0 }) as u64;
            warnings.into_iter().for_each(|warning| *totals.warnings.entry(warning).or_default() += 1);
        }
        self.reader.check_end().map_err(|error| error.to_string())?;
        if totals.messages == 0 {
            return Err(format!("the export has no message at or after line {}", self.from_line));
        }
        let ready = match queue.max_length {
            Some(_) => Some(self.writer.count().await.map_err(|error| error.to_string())?.into()),
            None => None,
        };
        for (limit, used, added, unit) in [
            (queue.max_length, ready, totals.messages, "messages"),
            (queue.max_bytes, queue.bytes, totals.bytes, "bytes"),
        ] {
            if let Some(limit) = limit
                && used.is_none_or(|used| used.saturating_add_unsigned(added) > limit)
            {
                return Err(format!(
                    "the queue drops its oldest messages above {limit} {unit}, and {added} more may exceed that: \
                     raise the limit, set overflow to reject-publish, or choose another queue"
                ));
            }
        }
        self.file.seek_line(self.from_line).map_err(unreadable)?;
        self.reader = ExportReader::new(self.from_line, self.allows_partial);
        Ok(totals)
    }

    fn next_message(&mut self) -> Result<Option<RestoredMessage>, String> {
        while let Some(line) = self.file.next_line().map_err(unreadable)? {
            let message =
                self.read_message(&line).map_err(|why| format!("line {}: {why}", self.file.line))?;
            if self.undeleted_lines.as_ref().is_none_or(|lines| !lines.contains(&self.file.line)) {
                return Ok(Some(message));
            }
        }
        Ok(None)
    }

    fn read_message(&mut self, line: &[u8]) -> Result<RestoredMessage, String> {
        let line = self.reader.read_line(line).map_err(|error| error.to_string())?;
        let message = line.message;
        let old = &message.properties;
        let new = relocate::restore(&message, &self.target.queue, &self.target.endpoint.credentials.username);
        let warnings = [
            (!line.has_sequence, "the export has no sequence numbers, so missing lines can't be detected"),
            (!line.has_types, WITHOUT_TYPES),
            (
                old.user_id != new.user_id,
                "the userId of another user moves to the header x-redrive-origin-user-id",
            ),
            (
                old.header("CC").or(old.header("BCC")).is_some(),
                "the headers CC and BCC are removed, because they would route copies to other queues",
            ),
            (old.expiration.is_some(), "the expiration starts again"),
        ];
        let frame_max = self.writer.frame_max();
        let header_bytes = size::header_frame(&new);
        if header_bytes > frame_max {
            return Err(format!(
                "the headers exceed the broker's frame_max of {frame_max} bytes: shorten them"
            ));
        }
        let too_long = "a property or the name of a header is longer than 255 bytes: shorten it";
        Ok(RestoredMessage {
            properties: convert::to_properties(new).map_err(|_| too_long)?,
            header_bytes,
            body: message.body,
            warnings: warnings.into_iter().filter_map(|(applies, text)| applies.then_some(text)).collect(),
        })
    }

    /// The first Ctrl-C takes effect between two batches, when no message is in doubt.
    async fn publish(&mut self, totals: &RestoreTotals, stop: &CancellationToken) -> Result<(), String> {
        let total = totals.messages;
        totals
            .warnings
            .iter()
            .for_each(|(text, count)| eprintln!("warning: {count} of {total} messages: {text}"));
        if let Some(skipped) = self.undeleted_lines.as_ref().map(BTreeSet::len) {
            eprintln!(
                "warning: the discard or edit has not finished: skipping the messages that it has not removed, according to its \
                 audit file ({skipped} in all). Messages that were in flight can be duplicated"
            );
        }
        let progress = ProgressBar::new(total);
        stop_on_signals(stop.clone())?;
        let mut result = Ok(());
        while result.is_ok() && progress.position() < total {
            result = match stop.is_cancelled() {
                true => Err("the restore was interrupted".to_owned()),
                false => self.publish_batch(total - progress.position(), &progress).await,
            };
        }
        let (restored, next) = (progress.position(), self.from_line);
        progress.finish_and_clear();
        result.map_err(|why| {
            format!(
                "{}\n{restored} of {total} messages restored. To continue, use --from-line {next}",
                clean(&why)
            )
        })
    }

    /// Advances `progress` and `from_line` to the first message that is not confirmed.
    async fn publish_batch(&mut self, remaining: u64, progress: &ProgressBar) -> Result<(), String> {
        let (mut batch, mut lines, mut bytes) = (Vec::new(), Vec::new(), 0);
        while batch.len() < BATCH_MESSAGES && bytes < BATCH_BYTES && (batch.len() as u64) < remaining {
            let message = self.next_message()?.ok_or("the file has become shorter")?;
            bytes += message.body.len();
            batch.push((message.properties, message.body));
            lines.push(self.file.line);
        }
        let written = self.writer.write(batch).await;
        let (accepted, is_exact) = match written {
            Ok(()) => (lines.len(), true),
            Err(QueueWriteError::Refused { accepted, is_exact }) => (accepted, is_exact),
            Err(_) => (0, false),
        };
        progress.inc(accepted as u64);
        self.from_line = lines.get(accepted).copied().unwrap_or(self.file.line + 1);
        written.map_err(|error| match is_exact {
            true => error.to_string(),
            false => format!("{error}. Lines {} to {} may have arrived too", self.from_line, self.file.line),
        })
    }
}

fn unreadable(error: std::io::Error) -> String {
    format!("the export can't be read: {error}")
}
