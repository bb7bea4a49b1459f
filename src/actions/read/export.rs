//! Passes the selected messages of a queue to the caller, and leaves them in the queue.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use parking_lot::Mutex;
use redrive_brokers::interface::{Broker, CoveredScan, DeadLetterQueue, MessageVisitor, ScanError};
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_dead_letter::{framework, kept};
use redrive_replay::inspection::coverage::{ReadCounts, ReadCoverage};
use redrive_replay::inspection::export::{ExportRules, ExportedMessage};
use redrive_replay::inspection::search::{SearchGaps, TextSearch};
use redrive_replay::keys::{OutdatedSelector, SharedKeyRecords};
use redrive_replay::selection::parsed::ParsedMessage;
use redrive_replay::selection::{CompiledSelection, SelectionAnswer, UnjudgedBy};
use redrive_replay::settings::RunFence;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::{MAX_SELECTED_FINGERPRINTS, Selection};
use redrive_worker::keys::{KeyRecordRead, scan_in_key_order};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::error::ActionError;

/// The maximum number of omitted headers that a summary names.
const MAX_OMITTED: usize = 10;

/// What an export has written, and what it has left out.
#[derive(Debug, Default)]
pub(crate) struct ExportSummary {
    pub(crate) read: u64,
    pub(crate) exported: u64,
    pub(crate) coverage: ReadCoverage,
    pub(crate) counts: ReadCounts,
    /// Listed fingerprints for which no message was read.
    pub(crate) missing_fingerprints: u64,
    /// Messages of SQS that may have failed in the selected period.
    pub(crate) without_failure_time: u64,
    pub(crate) time_advice: String,
    pub(crate) warnings: Vec<String>,
    /// Other messages to which the selection can't be applied.
    pub(crate) unjudged: u64,
    /// Messages that match, and have failed in the queue of another pipeline.
    pub(crate) of_other_queues: u64,
    /// Messages that match, and may belong to another pipeline.
    pub(crate) work_queue_unknown: u64,
    pub(crate) redelivery_warning: Option<String>,
    pub(crate) omitted_headers: BTreeSet<String>,
    pub(crate) is_unlocked: bool,
    /// Whether the read has included records that the ledger hides.
    pub(crate) has_settled: bool,
    /// The parts of the omitted messages that the search could not read.
    pub(crate) search_gaps: SearchGaps,
    /// The fingerprints of the messages that a search has exported, up to the maximum that a selection can list.
    pub(crate) matches: Vec<Fingerprint>,
}

struct ExportOutput<W> {
    write: W,
    /// The most recent message. It is buffered until it is known whether it is the last one.
    pending: Option<ExportedMessage>,
}

impl<W: FnMut(&ExportedMessage) -> io::Result<()>> ExportOutput<W> {
    fn push(&mut self, message: ExportedMessage) -> io::Result<()> {
        self.flush(false).map(|()| self.pending = Some(message))
    }

    fn flush(&mut self, is_complete: bool) -> io::Result<()> {
        let Some(mut message) = self.pending.take() else { return Ok(()) };
        message.last |= is_complete;
        (self.write)(&message)
    }
}

/// An export with a validated selection. `W` receives each message, on a thread that may block.
pub(crate) struct MessageExport<W> {
    selection: CompiledSelection,
    outdated: OutdatedSelector,
    search: Option<TextSearch>,
    /// The ids of the records to read even if the ledger hides them.
    settled_ids: Vec<String>,
    queue: ReadableQueue,
    rules: ExportRules,
    fence: RunFence,
    limit: u64,
    /// Shared, because a scan that fails drops its visitor.
    output: Arc<Mutex<ExportOutput<W>>>,
    written: io::Result<()>,
    summary: ExportSummary,
}

impl<W: FnMut(&ExportedMessage) -> io::Result<()> + Send + 'static> MessageExport<W> {
    pub(crate) fn new(readable: &ReadableQueue, select: &Selection, write: W) -> Result<Self, ActionError> {
        let mut problems = Vec::new();
        let criteria = select.to_criteria(
            readable.queues.clone(),
            readable.allows_bodies,
            SettingNames::Fields,
            &mut problems,
        );
        let selection =
            CompiledSelection::new(criteria, readable.allows_bodies).ok().filter(|_| problems.is_empty());
        let invalid =
            || ActionError::Invalid(problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "));
        Ok(Self {
            selection: selection.ok_or_else(invalid)?.with_frameworks(readable.frameworks.clone()),
            outdated: select.outdated_selector(),
            search: None,
            settled_ids: Vec::new(),
            queue: readable.clone(),
            rules: readable.export_rules(),
            fence: RunFence::at(0, Timestamp::now()),
            limit: select.limit.map_or(u64::MAX, i64::unsigned_abs),
            output: Arc::new(Mutex::new(ExportOutput { write, pending: None })),
            written: Ok(()),
            summary: ExportSummary::default(),
        })
    }

    /// Limits the export to the messages whose permitted parts contain a text.
    pub(crate) fn with_search(self, search: Option<TextSearch>) -> Self {
        Self { search, ..self }
    }

    pub(crate) fn with_settled(self, settled_ids: Vec<String>) -> Self {
        Self { settled_ids, ..self }
    }

    async fn read_history(
        &mut self,
        open: &dyn DeadLetterQueue,
        scan_limit: u64,
        stop: &CancellationToken,
    ) -> Result<Option<SharedKeyRecords>, ScanError> {
        // A search with a limit selects the records of a replay, which must be the earliest of their keys.
        let needs_order = self.search.is_some() && self.limit < u64::MAX && open.record_logs().is_some();
        if self.outdated == OutdatedSelector::Include && !needs_order {
            return Ok(None);
        }
        let ReadableQueue { frameworks, queues, allows_bodies, .. } = &self.queue;
        let selection = CompiledSelection::new(self.selection.criteria().clone(), *allows_bodies)?;
        let selection = selection.with_frameworks(frameworks.clone());
        let fence = self.fence;
        let find_role = move |message: &mut Message| selection.role_of(message, fence);
        let read = KeyRecordRead::new(frameworks.clone(), queues.work_queue.as_ref(), scan_limit, find_role);
        let history = KeyRecordRead { selector: self.outdated, ..read }.run(open, stop).await?;
        let unsupported = || ScanError::Failed("only Kafka shows which records are outdated".to_owned());
        if open.state().is_some() { history.ok_or_else(unsupported).map(Some) } else { Ok(None) }
    }

    /// Reads at most `scan_limit` messages. `stop` cancels the scan without reordering the queue.
    pub(crate) async fn run(
        mut self,
        scan_limit: u64,
        broker: &dyn Broker,
        stop: &CancellationToken,
    ) -> Result<ExportSummary, ScanError> {
        let open = self.queue.open_with_routes(broker, "redrive export", stop).await?;
        self.selection.set_queues(self.queue.queues.clone());
        let is_unlocked = !open.has_lock();
        let output = self.output.clone();
        let with_settled = open.with_settled(&self.settled_ids);
        let read = with_settled.as_ref().unwrap_or(&open);
        let export = async {
            let history = self.read_history(&**read, scan_limit, stop).await?;
            self.selection = self.selection.with_key_records(history.clone());
            scan_in_key_order(&**read, history.as_ref(), scan_limit, stop, self).await
        };
        let export = Box::pin(export).await;
        open.close().await;
        let is_complete = export.is_ok();
        let flush = move || output.lock().flush(is_complete);
        let flushed = spawn_blocking(flush).await.unwrap_or_else(|error| Err(error.into()));
        let CoveredScan { visitor, coverage, counts } = export?;
        let Self { selection, written, summary, .. } = visitor;
        written
            .and(flushed)
            .map_err(|error| ScanError::Failed(format!("the export is incomplete: {error}")))?;
        Ok(ExportSummary {
            coverage,
            counts,
            missing_fingerprints: selection.missing_fingerprints(),
            is_unlocked,
            has_settled: with_settled.is_some(),
            warnings: selection
                .warnings(BrokerWords::COMMON)
                .into_iter()
                .map(|warning| warning.message)
                .collect(),
            ..summary
        })
    }
}

impl<W: FnMut(&ExportedMessage) -> io::Result<()> + Send + 'static> MessageVisitor for MessageExport<W> {
    fn visit(&mut self, message: Message) {
        let summary = &mut self.summary;
        summary.read += 1;
        summary.redelivery_warning =
            summary.redelivery_warning.take().or_else(|| framework::redelivery_warning(&message));
        let is_full = summary.exported == self.limit;
        // A listed fingerprint beyond the limit must not count as missing.
        if (is_full && self.selection.criteria().fingerprints.is_empty()) || self.written.is_err() {
            return;
        }
        // The selection sees the message as a replay does; the export keeps all its headers.
        let mut selected = message.clone();
        self.selection.queues().remove_foreign_headers(&mut selected);
        kept::adopt_source_id(&mut selected.properties);
        if self.queue.withholds(&selected) {
            return;
        }
        let fingerprint = Fingerprint::of(&message);
        let answer =
            self.selection.select_next(&ParsedMessage::with_fingerprint(&selected, fingerprint), self.fence);
        let context = self.selection.failure_context();
        if let Some(search) = self.search.as_ref().filter(|_| !is_full)
            && matches!(answer, SelectionAnswer::Yes | SelectionAnswer::Unjudged(_))
        {
            if let Err(gaps) = self.queue.search(search, &selected) {
                summary.search_gaps += gaps;
                return;
            }
            if answer == SelectionAnswer::Yes && summary.matches.len() < MAX_SELECTED_FINGERPRINTS {
                summary.matches.push(fingerprint);
            }
        }
        match answer {
            _ if is_full => {}
            SelectionAnswer::Yes => {
                let cause = Cause::read(&selected, context);
                let variant = CauseVariant::read(&selected, &cause, context.frameworks);
                let mut exported =
                    ExportedMessage::of_variant(message, &variant, &self.rules, context.frameworks)
                        .with_fingerprint(fingerprint);
                summary.exported += 1;
                exported.sequence = Some(summary.exported);
                exported.last = summary.exported == self.limit;
                let room = MAX_OMITTED.saturating_sub(summary.omitted_headers.len());
                let unnamed =
                    exported.omitted_headers.iter().filter(|name| !summary.omitted_headers.contains(*name));
                summary.omitted_headers.extend(unnamed.take(room).cloned().collect::<Vec<_>>());
                self.written = self.output.lock().push(exported);
            }
            SelectionAnswer::No => {}
            SelectionAnswer::OtherQueue => summary.of_other_queues += 1,
            SelectionAnswer::Unjudged(UnjudgedBy::Queue) => summary.work_queue_unknown += 1,
            SelectionAnswer::Unjudged(UnjudgedBy::Age) if selected.origin.sent_at().is_some() => {
                summary.without_failure_time += 1;
                summary.time_advice = self.selection.criteria().explain_unrecorded_time(self.fence);
            }
            SelectionAnswer::Unjudged(_) => summary.unjudged += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_scan_writes_every_message_and_marks_the_end_only_at_the_limit() {
        for (limit, wanted) in [(None, &[false; 3][..]), (Some(2), &[false, true])] {
            let (sender, lines) = std::sync::mpsc::channel();
            let write = move |message: &ExportedMessage| sender.send(message.last).map_err(io::Error::other);
            let queue = ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned());
            let mut export =
                MessageExport::new(&queue, &Selection { limit, ..Selection::default() }, write).unwrap();
            (0..3).for_each(|_| export.visit(Message::default()));
            export.output.lock().flush(false).unwrap();
            assert_eq!(Vec::from_iter(lines.try_iter()), wanted);
        }
    }
}
