//! Checks an export, and appends its messages to a queue. A record that its log still has is reopened instead.

mod duplicates;
mod error;
mod journal;
mod messages;
mod progress;
mod room;
mod single;
mod undo_files;
pub(crate) mod upload;

use self::journal::RestoreJournal;
use self::messages::LineIdentity;
use crate::actions::replay::direct_replay::NAMESPACE;
use redrive_brokers::interface::WriteOutcome;
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use redrive_brokers::interface::{Broker, QueueLock, QueueWriteError, QueueWriter, ReopenOutcome};
use redrive_resources::AcceptedLoss;
use tokio_util::sync::CancellationToken;

pub(crate) use self::error::RestoreError;
pub(crate) use self::messages::{CheckedExport, ExportMessages};
use self::messages::{LoggedLines, RestoreTotals};
pub(crate) use self::progress::RestoreProgress;
use self::room::RestoreTarget;
pub(crate) use self::undo_files::{UndoFiles, UndoFilesError};
pub(crate) use crate::actions::export_file::ExportFile;

const CONNECTION_NAME: &str = "redrive restore";

const UNLOCKED: &str = "the restore can't wait for a replay or another reader of the queue: give the broker user \
    configure permission on redrive.lock.*";

/// As for a `DlqReplay`.
pub(crate) const MAX_JUSTIFICATION: usize = 1_024;

pub(crate) fn check_justification(text: &str) -> Result<(), RestoreError> {
    if text.chars().count() > MAX_JUSTIFICATION { Err(RestoreError::LongJustification) } else { Ok(()) }
}

pub(crate) enum RestoreEvent {
    Warning(String),
    /// The number of messages that the broker has confirmed so far.
    Restored(u64),
}

pub(crate) struct RestoreContext<'a> {
    pub(crate) accepted: &'a [AcceptedLoss],
    /// Whether to publish even the messages that the queue has, or that an earlier restore has published.
    pub(crate) allows_duplicates: bool,
    /// Where its audit file is written. `None` in the team console, which has no files.
    pub(crate) directory: Option<PathBuf>,
    pub(crate) stop: &'a CancellationToken,
    pub(crate) report: &'a (dyn Fn(RestoreEvent) + Sync),
}

/// An export with a connection to its queue. It publishes only the messages that [`Self::check`] has counted.
pub(crate) struct QueueRestore {
    broker: Arc<dyn Broker>,
    messages: ExportMessages,
    writer: Box<dyn QueueWriter>,
    remaining: RestoreTotals,
    logged: LoggedLines,
    progress: RestoreProgress,
    journal: Option<RestoreJournal>,
}

impl QueueRestore {
    /// `skip_lines` are the lines that the user has to name again to continue an interrupted restore.
    pub(crate) async fn open(
        broker: Arc<dyn Broker>,
        messages: ExportMessages,
        skip_lines: BTreeSet<u64>,
    ) -> Result<Self, RestoreError> {
        let writer = broker.open_writer(&messages.queue.vhost, &messages.queue.name, CONNECTION_NAME).await?;
        let progress = RestoreProgress::new(0, messages.from_line, skip_lines);
        Ok(Self {
            broker,
            messages,
            writer,
            remaining: RestoreTotals::default(),
            logged: LoggedLines::default(),
            progress,
            journal: None,
        })
    }

    /// Reads the whole file, and blocks meanwhile.
    pub(crate) fn check(&mut self) -> Result<CheckedExport, RestoreError> {
        let (checked, logged) = self.messages.check(&*self.writer, self.broker.capabilities())?;
        self.logged = logged;
        self.remaining = checked.totals;
        self.progress.total = checked.totals.messages;
        Ok(checked)
    }

    /// The number of messages to restore.
    pub(crate) fn total(&self) -> u64 {
        self.progress.total
    }

    /// Publishes while holding the queue's lock. Messages that a reader holds don't count towards a length limit, so
    /// the broker would drop the oldest when the reader requeues them into a queue that the restore has filled.
    pub(crate) async fn publish(&mut self, context: &RestoreContext<'_>) -> Result<(), RestoreError> {
        context
            .stop
            .run_until_cancelled(self.open_journal(context))
            .await
            .ok_or(RestoreError::Interrupted)??;
        context.stop.run_until_cancelled(self.reopen()).await.ok_or(RestoreError::Interrupted)??;
        (context.report)(RestoreEvent::Restored(self.progress.reopened));
        if self.remaining.messages > 0 && !context.allows_duplicates {
            Box::pin(self.skip_queued(context)).await?;
        }
        if self.remaining.messages == 0 {
            return Ok(());
        }
        self.writer.require_permission()?;
        let lock = self.messages.queue.lock(&*self.broker, CONNECTION_NAME, context.stop).await?;
        if !lock.is_taken() {
            (context.report)(RestoreEvent::Warning(UNLOCKED.to_owned()));
        }
        let result = self.publish_all(&*lock, context).await;
        lock.release().await;
        result
    }

    pub(crate) async fn close(self) -> RestoreProgress {
        self.writer.close().await;
        self.progress
    }

    /// Waits for another restore of the queue on this machine, and leaves out the lines that earlier ones have published.
    async fn open_journal(&mut self, context: &RestoreContext<'_>) -> Result<(), RestoreError> {
        let Some(directory) = context.directory.clone() else { return Ok(()) };
        let broker_id = self.broker.id().await.ok().flatten();
        let queue = self.messages.queue.clone();
        let request = self.to_request();
        let opened =
            tokio::task::spawn_blocking(move || RestoreJournal::open(&directory, &queue, broker_id, request))
                .await;
        let mut journal = opened.unwrap_or_else(|error| Err(error.into())).map_err(RestoreError::Journal)?;
        if journal.has_earlier_restores() && !context.allows_duplicates {
            self.progress.restored_before = self.skip_lines(|line| journal.take(line))?;
        }
        self.journal = Some(journal);
        Ok(())
    }

    fn to_request(&self) -> KeptFor {
        KeptFor {
            operation: KeptOperation::Undo,
            requested_by: Some(self.messages.restored_by.as_deref().unwrap_or(self.writer.user()).to_owned()),
            approved_by: None,
            justification: self.messages.justification.clone(),
        }
    }

    /// Returns their number.
    fn skip_lines(&mut self, is_skipped: impl FnMut(&LineIdentity) -> bool) -> Result<u64, RestoreError> {
        let lines = self.messages.find_lines(&*self.writer, is_skipped)?;
        for line in &lines {
            self.messages.skipped_lines.insert(line.number);
            self.remaining.subtract(line.size);
        }
        Ok(lines.len() as u64)
    }

    fn record<'a>(&mut self, lines: impl IntoIterator<Item = &'a LineIdentity>) -> Result<(), RestoreError> {
        self.journal.as_mut().map_or(Ok(()), |journal| journal.record(lines)).map_err(RestoreError::Journal)
    }

    /// Leaves only the lines that need a copy.
    async fn reopen(&mut self) -> Result<(), RestoreError> {
        let LoggedLines { messages, lines } = std::mem::take(&mut self.logged);
        let is_wanted = |(_, line): &(_, LineIdentity)| !self.messages.skipped_lines.contains(&line.number);
        let (messages, lines): (Vec<_>, Vec<_>) = messages.into_iter().zip(lines).filter(is_wanted).unzip();
        let Some(topics) = self.broker.storage().topics().filter(|_| !messages.is_empty()) else {
            return Ok(());
        };
        let undone = self.messages.undone_replay.as_ref().map(|name| format!("{NAMESPACE}/{name}"));
        let outcomes = topics
            .reopen(&self.messages.queue.name, &messages, &self.to_request(), undone.as_deref())
            .await?;
        for (line, outcome) in lines.iter().zip(&outcomes) {
            match outcome {
                ReopenOutcome::Reopened => self.progress.reopened += 1,
                ReopenOutcome::AlreadyOpen => self.progress.already_queued += 1,
                ReopenOutcome::MovedAgain => self.progress.restored_before += 1,
                ReopenOutcome::NeedsCopy => continue,
            }
            self.messages.skipped_lines.insert(line.number);
            self.remaining.subtract(line.size);
        }
        self.record(
            lines
                .iter()
                .zip(outcomes)
                .filter(|(_, outcome)| *outcome == ReopenOutcome::Reopened)
                .map(|(line, _)| line),
        )
    }

    async fn publish_all(
        &mut self,
        lock: &dyn QueueLock,
        context: &RestoreContext<'_>,
    ) -> Result<(), RestoreError> {
        let queue = self.messages.queue.clone();
        let read = RestoreTarget::read(&queue, lock, self.remaining, context.accepted);
        let target =
            context.stop.run_until_cancelled(Box::pin(read)).await.ok_or(RestoreError::Interrupted)??;
        for warning in target.warnings() {
            (context.report)(RestoreEvent::Warning(warning));
        }
        while self.remaining.messages > 0 {
            let result = self.publish_batch(&target, lock, context.stop).await;
            (context.report)(RestoreEvent::Restored(self.progress.reopened + self.progress.restored));
            result?;
        }
        Ok(())
    }

    /// `stop` takes effect between two batches, when no message is in doubt.
    async fn publish_batch(
        &mut self,
        target: &RestoreTarget<'_>,
        lock: &dyn QueueLock,
        stop: &CancellationToken,
    ) -> Result<(), RestoreError> {
        let check = target.check(self.progress.restored, self.remaining);
        stop.run_until_cancelled(check).await.ok_or(RestoreError::Interrupted)??;
        if lock.is_lost() {
            return Err(RestoreError::LockLost);
        }
        let batch = self.messages.next_batch(&*self.writer, self.remaining.messages)?;
        let receipt = self.writer.append(&batch.messages).await;
        self.progress.record(&Vec::from_iter(batch.lines.iter().map(|line| line.number)), &receipt.outcomes);
        let confirmed = batch
            .lines
            .iter()
            .zip(&receipt.outcomes)
            .filter(|(_, outcome)| **outcome == WriteOutcome::Confirmed);
        self.record(confirmed.map(|(line, _)| line))?;
        if let (Some(QueueWriteError::Deleted), Some(journal)) = (&receipt.error, &mut self.journal) {
            journal.forget();
        }
        match receipt.error {
            Some(QueueWriteError::LargeBody) => Err(RestoreError::LargeBody(self.progress.next_line)),
            Some(error) => Err(RestoreError::Write(error)),
            None => {
                batch.messages.iter().for_each(|message| self.remaining.subtract(RestoreTotals::of(message)));
                Ok(())
            }
        }
    }
}
