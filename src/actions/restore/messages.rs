//! Turns the lines of an export into the messages that a restore publishes.

use jiff::Timestamp;
use redrive_dead_letter::rewrite::header::{RESTORED_FOR, RESTORED_FROM};
use redrive_replay::originals::content_link;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};

use redrive_brokers::interface::{AppendedMessage, Capabilities, LoggedMessage, QueueWriter};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{Message, Properties, size};
use redrive_dead_letter::{kept, relocate};
use redrive_replay::inspection::export::{ExportReader, LineIntegrity, ParsedExportLine};

use super::error::RestoreError;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::export_file::ExportFile;

const WITHOUT_TYPES: &str = "the export has no headerTypes, so headers can change their type: integers and floats get \
    64 bits, strings that are not UTF-8 become byte arrays, and a table whose only key is base64, timestamp or decimal \
    can become a value of that type";

const WAITING_ORIGINAL: &str =
    "the original still waits in this topic, so a replay would deliver the record twice";

/// A batch ends at either limit.
const BATCH_MESSAGES: usize = 100;
const BATCH_BYTES: usize = 4 << 20;

/// The number and the size of the messages to publish.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RestoreTotals {
    pub(crate) messages: u64,
    pub(super) body_bytes: u64,
    /// All properties, including the headers that the restore adds.
    pub(super) header_bytes: u64,
}

impl RestoreTotals {
    pub(super) fn of(message: &AppendedMessage) -> Self {
        let header_bytes = size::without_body(&message.origin, &message.properties) as u64;
        Self { messages: 1, body_bytes: message.body.len() as u64, header_bytes }
    }

    fn add(&mut self, other: Self) {
        self.messages += other.messages;
        self.body_bytes += other.body_bytes;
        self.header_bytes += other.header_bytes;
    }

    /// Saturates, because the file can change after its check.
    pub(super) fn subtract(&mut self, other: Self) {
        self.messages = self.messages.saturating_sub(other.messages);
        self.body_bytes = self.body_bytes.saturating_sub(other.body_bytes);
        self.header_bytes = self.header_bytes.saturating_sub(other.header_bytes);
    }
}

/// The result of validating an export file.
#[derive(Default)]
pub(crate) struct CheckedExport {
    pub(crate) totals: RestoreTotals,
    /// The number of messages that each warning applies to.
    pub(crate) warnings: BTreeMap<&'static str, u64>,
}

/// The lines whose records may still be in the queue's log. A restore reopens those, and appends no copy.
#[derive(Default)]
pub(super) struct LoggedLines {
    pub(super) messages: Vec<LoggedMessage>,
    pub(super) lines: Vec<LineIdentity>,
}

/// Messages to publish, and their lines.
#[derive(Default)]
pub(super) struct RestoreBatch {
    pub(super) messages: Vec<AppendedMessage>,
    pub(super) lines: Vec<LineIdentity>,
}

/// What recognises the message of a line in a queue, and the line in the record of an earlier restore.
pub(super) struct LineIdentity {
    pub(super) number: u64,
    pub(super) size: RestoreTotals,
    pub(super) message_id: Option<String>,
    pub(super) exported: Fingerprint,
    pub(super) content: u64,
    pub(super) unmarked: u64,
    /// `None` if the same line can stand for a later discard of its message.
    pub(super) hash: Option<String>,
}

struct RestoredMessage {
    prepared: AppendedMessage,
    line: LineIdentity,
    /// Set for an unedited record of the queue's own log.
    logged: Option<LoggedMessage>,
    line_bytes: usize,
    warnings: Vec<&'static str>,
}

pub(crate) struct ExportMessages {
    pub(crate) file: ExportFile,
    /// The reader, initially in its state before `from_line`.
    pub(crate) reader: ExportReader,
    pub(crate) from_line: u64,
    pub(crate) skipped_lines: BTreeSet<u64>,
    pub(crate) queue: ReadableQueue,
    /// The users to name in each message, if they don't publish with their own broker credentials.
    pub(crate) restored_by: Option<String>,
    /// The file's name without its directory. `None` for a pipe and an upload.
    pub(crate) file_name: Option<String>,
    /// It can be empty.
    pub(crate) justification: String,
    /// Set if the file has the originals of this replay, which have left the queue. Identical ones may have stayed.
    pub(crate) undone_replay: Option<String>,
    /// When the restore began.
    pub(crate) time: Timestamp,
}

impl ExportMessages {
    /// Refuses a file with an invalid, changed or missing line. Then rewinds to the first message.
    pub(super) fn check(
        &mut self,
        writer: &dyn QueueWriter,
        broker: Capabilities,
    ) -> Result<(CheckedExport, LoggedLines), RestoreError> {
        let mut logged = LoggedLines::default();
        let unused_reader = self.reader.clone();
        let mut checked = CheckedExport::default();
        self.file.seek_line(self.from_line)?;
        while let Some(message) = self.next_message(writer)? {
            // A record would lose its key and its repeated headers, and an AMQP message its properties.
            if message.prepared.origin.broker().capabilities().words != broker.words {
                return Err(RestoreError::OtherProduct(self.file.line, broker.words.product));
            }
            let loss = writer
                .check_content(&message.prepared)
                .map_err(|why| RestoreError::Unsendable(self.file.line, why))?;
            checked.totals.add(message.line.size);
            if let Some(record) = message.logged {
                logged.messages.push(record);
                logged.lines.push(message.line);
            }
            for warning in message.warnings.into_iter().chain(loss) {
                *checked.warnings.entry(warning).or_default() += 1;
            }
        }
        self.reader.check_end().map_err(RestoreError::Incomplete)?;
        if checked.totals.messages == 0 {
            return Err(RestoreError::Empty(self.from_line));
        }
        self.file.seek_line(self.from_line)?;
        self.reader = unused_reader;
        Ok((checked, logged))
    }

    /// The lines that meet a condition. Then rewinds to the first message.
    pub(super) fn find_lines(
        &mut self,
        writer: &dyn QueueWriter,
        mut is_wanted: impl FnMut(&LineIdentity) -> bool,
    ) -> Result<Vec<LineIdentity>, RestoreError> {
        let unused_reader = self.reader.clone();
        if self.from_line > 1 {
            // `is_wanted` counts identical messages, so it must also see those before the line at which the restore continues.
            self.file.seek_line(1)?;
            self.reader = ExportReader::new(1, true).allowing_edits(true);
            while let Ok(Some(RestoredMessage { line, .. })) = self.next_message(writer)
                && line.number < self.from_line
            {
                is_wanted(&line);
            }
            self.file.seek_line(self.from_line)?;
            self.reader = unused_reader.clone();
        }
        let mut found = Vec::new();
        while let Some(RestoredMessage { line, .. }) = self.next_message(writer)? {
            found.extend(Some(line).filter(&mut is_wanted));
        }
        self.file.seek_line(self.from_line)?;
        self.reader = unused_reader;
        Ok(found)
    }

    /// Leaves out the lines whose messages don't meet a condition, and returns the number of the others.
    pub(crate) fn retain(
        &mut self,
        mut is_wanted: impl FnMut(&Message) -> bool,
    ) -> Result<u64, RestoreError> {
        let mut reader = self.reader.clone();
        let mut count = 0;
        self.file.seek_line(self.from_line)?;
        while let Some(text) = self.file.next_line()? {
            let line =
                reader.read_line(&text).map_err(|error| RestoreError::InvalidLine(self.file.line, error))?;
            if !self.skipped_lines.contains(&self.file.line) && is_wanted(&line.message) {
                count += 1;
            } else {
                self.skipped_lines.insert(self.file.line);
            }
        }
        Ok(count)
    }

    /// A log's record stays the same when it is reopened, so there only the file's name tells two discards apart.
    fn hash_line(&self, text: &[u8], is_logged: bool) -> Option<String> {
        let name = if is_logged { self.file_name.as_deref()? } else { "" };
        Some(format!("{:.32x}", Sha256::new().chain_update(name).chain_update(text).finalize()))
    }

    /// Records the restore in the message, as far as its headers have room for that.
    fn mark(&self, properties: &mut Properties, exported: Fingerprint, writer: &dyn QueueWriter) {
        let mut marked = properties.clone();
        let user = self.restored_by.as_deref().unwrap_or(writer.user());
        kept::mark_restored(&mut marked, Some(user), self.time);
        for (name, value) in [(RESTORED_FROM, &exported.to_string()), (RESTORED_FOR, &self.justification)] {
            if value.is_empty() {
                continue;
            }
            marked.headers.get_or_insert_default().insert(name.to_owned(), value.as_str().into());
            if writer.check(&marked).is_ok() {
                properties.clone_from(&marked);
            }
        }
    }

    /// At most `remaining` messages, so that lines which were appended after the check are not published.
    pub(super) fn next_batch(
        &mut self,
        writer: &dyn QueueWriter,
        remaining: u64,
    ) -> Result<RestoreBatch, RestoreError> {
        let mut batch = RestoreBatch::default();
        let mut bytes = 0;
        while batch.lines.len() < BATCH_MESSAGES
            && bytes < BATCH_BYTES
            && (batch.lines.len() as u64) < remaining
        {
            let message = self.next_message(writer)?.ok_or(RestoreError::Shortened)?;
            bytes += message.line_bytes;
            batch.messages.push(message.prepared);
            batch.lines.push(message.line);
        }
        Ok(batch)
    }

    fn next_message(&mut self, writer: &dyn QueueWriter) -> Result<Option<RestoredMessage>, RestoreError> {
        while let Some(text) = self.file.next_line()? {
            let number = self.file.line;
            let mut line =
                self.reader.read_line(&text).map_err(|error| RestoreError::InvalidLine(number, error))?;
            if self.skipped_lines.contains(&number) {
                continue;
            }
            let exported = Fingerprint::of(&line.message);
            let logged = self.to_logged(&line, exported);
            kept::release(&mut line.message.properties);
            // Readers would ignore the record of the restore together with these headers.
            self.queue.queues.remove_foreign_headers(&mut line.message);
            if self.queue.withholds(&line.message) {
                return Err(RestoreError::OtherWorkQueue(number));
            }
            let mut properties = relocate::restore(&line.message, &self.queue.name, writer.user());
            self.mark(&mut properties, exported, writer);
            if let Some(why) = writer.refusal(&line.message) {
                return Err(RestoreError::Exit(why));
            }
            let mut warnings = warnings(&line, &properties);
            warnings.extend(writer.warning(&line.message));
            warnings.extend(
                (logged.is_none() && writer.has_waiting_original(&line.message)).then_some(WAITING_ORIGINAL),
            );
            writer.check(&properties).map_err(|error| RestoreError::Unpublishable(number, error))?;
            let unmarked = super::duplicates::unmarked_link(&line.message);
            let content = content_link(&line.message);
            let message_id = line.message.properties.message_id;
            let prepared =
                AppendedMessage { origin: line.message.origin, properties, body: line.message.body };
            let hash = self.hash_line(&text, logged.is_some());
            let line = LineIdentity {
                number,
                size: RestoreTotals::of(&prepared),
                message_id,
                unmarked,
                exported,
                content,
                hash,
            };
            return Ok(Some(RestoredMessage { prepared, line, logged, line_bytes: text.len(), warnings }));
        }
        Ok(None)
    }

    fn to_logged(&self, line: &ParsedExportLine, fingerprint: Fingerprint) -> Option<LoggedMessage> {
        let message = &line.message;
        let (_, position) = message.origin.log_position()?;
        (message.routing_key == self.queue.name && line.integrity == LineIntegrity::Unchanged)
            .then(|| LoggedMessage { id: position.to_string(), fingerprint })
    }
}

fn warnings(line: &ParsedExportLine, restored: &Properties) -> Vec<&'static str> {
    let exported = &line.message.properties;
    let integrity = match line.integrity {
        LineIntegrity::Unchanged => None,
        LineIntegrity::Changed => Some("the line was edited after the export"),
        LineIntegrity::Rounded => {
            Some("the line was edited after the export, and has a number that looks rounded")
        }
        LineIntegrity::WithoutFingerprint => {
            Some("the line has no fingerprint, so changes can't be detected")
        }
        LineIntegrity::HasNan => Some("a header is NaN, so changes of the line can't be detected"),
    };
    let warnings = [
        (!line.has_sequence, "the export has no sequence numbers, so missing lines can't be detected"),
        (!line.has_types, WITHOUT_TYPES),
        (
            exported.user_id != restored.user_id,
            "the userId of another user moves to the header x-redrive-origin-user-id",
        ),
        (
            exported.header("CC").or(exported.header("BCC")).is_some(),
            "the headers CC and BCC are removed, because they would route copies to other queues",
        ),
        (exported.expiration.is_some(), "the expiration starts again"),
    ];
    warnings.into_iter().filter_map(|(applies, text)| applies.then_some(text)).chain(integrity).collect()
}
