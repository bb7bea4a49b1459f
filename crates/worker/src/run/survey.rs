//! Reads the queues before a round of an adaptive replay: the messages that may move, and those that have returned.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use redrive_brokers::interface::{MessageVisitor, ScanError};
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure::Failure;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::header_types::read_integer;
use redrive_dead_letter::rewrite::{header, replays};
use redrive_dead_letter::time::from_epoch_millis;
use redrive_replay::count::Count;
use redrive_replay::keys::KeyId;
use redrive_replay::plan::messages::PlanChecklist;
use redrive_replay::policy::{SurveyItem, SurveyResult};
use redrive_replay::recovery::adaptive::{GroupKey, PacedMessage};
use redrive_replay::results::returns::ReturnCounter;
use redrive_replay::return_key::ReturnKey;
use redrive_replay::run::ReturnQuery;
use redrive_replay::selection::ExpressionError;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::settings::{MessageDecision, RunFence};
use tokio_util::sync::CancellationToken;

use super::Worker;
use super::task::ReplayTask;
use crate::clock;
use crate::transfer::SurveyFindings;

/// The findings that are passed to the run together.
const BATCH: usize = 1_024;

impl Worker {
    /// Reads the replayed queue, and the other queues that moved messages may have returned to. `query` is `None` before
    /// the first pass.
    pub(super) async fn survey(
        &self,
        query: Option<ReturnQuery>,
        findings: SurveyFindings,
        stop: &CancellationToken,
    ) -> Result<SurveyResult, ScanError> {
        let task = &self.task;
        let target = task.sample_load().await;
        let mut reader = SurveyReader::new(task, query.as_ref(), findings)?;
        let replayed = &task.plan.run.from;
        let others = task.failure_queues().into_iter().filter(|queue| query.is_some() && queue != replayed);
        let mut returned = Count::Complete(0);
        for name in Vec::from_iter([replayed.clone()].into_iter().chain(others)) {
            let queue = self.open_queue(&name, stop).await?;
            let counter = query
                .as_ref()
                .map(|query| task.returns.counter(query.fence, task.earlier_messages(&name, query)));
            reader.begin_queue(name == *replayed, counter);
            if queue.state().is_none() {
                queue.close().await;
                continue;
            }
            let scan = queue.scan(task.plan.run.limits.scan, stop, reader).await;
            let scan = scan.map(|scan| (task.returns.gap(&*queue, &scan.coverage), scan.visitor));
            queue.close().await;
            let gap;
            (gap, reader) = scan?;
            if let Some(counter) = reader.counter.take() {
                returned = returned + counter.observation(gap).returned;
            }
        }
        reader.flush();
        Ok(SurveyResult { target, returned })
    }
}

struct SurveyReader {
    findings: SurveyFindings,
    batch: Vec<SurveyItem>,
    classifier: ReplayClassifier,
    checklist: Option<PlanChecklist>,
    fence: RunFence,
    counter: Option<ReturnCounter>,
    is_replayed_queue: bool,
    /// The number of further messages of this queue that can belong to the plan.
    before_fence: u64,
    /// The number of further messages that may move.
    below_limit: u64,
}

impl SurveyReader {
    fn new(
        task: &ReplayTask,
        query: Option<&ReturnQuery>,
        findings: SurveyFindings,
    ) -> Result<Self, ExpressionError> {
        let fence =
            query.map_or_else(|| RunFence::at(task.planned_depth(), clock::now()), |query| query.fence);
        let moved = query.map_or(0, |query| query.moved);
        let mut checklist = task.checklist.as_ref().map(|shared| shared.lock().clone());
        checklist.iter_mut().for_each(PlanChecklist::rewind);
        let knows_its_messages = checklist.is_some() || task.plan.run.planned.end_offsets.is_some();
        Ok(Self {
            findings,
            batch: Vec::new(),
            classifier: task.classifier(None)?,
            before_fence: if knows_its_messages { u64::MAX } else { fence.count.saturating_sub(moved) },
            below_limit: task.plan.run.limits.messages.unwrap_or(u64::MAX).saturating_sub(moved),
            checklist,
            fence,
            counter: None,
            is_replayed_queue: true,
        })
    }

    /// The replayed queue must come first.
    fn begin_queue(&mut self, is_replayed: bool, counter: Option<ReturnCounter>) {
        self.counter = counter;
        self.is_replayed_queue = is_replayed;
        self.before_fence *= u64::from(is_replayed);
        if is_replayed {
            self.add(SurveyItem::Began);
            self.flush();
        }
    }

    fn add(&mut self, item: SurveyItem) {
        self.batch.push(item);
        if self.batch.len() >= BATCH {
            self.flush();
        }
    }

    /// A run that has ended needs no findings.
    fn flush(&mut self) {
        drop(self.findings.send(std::mem::take(&mut self.batch)));
    }

    fn is_planned(&mut self, message: &Message) -> bool {
        let is_possible = self.before_fence > 0 && self.below_limit > 0;
        self.before_fence = self.before_fence.saturating_sub(1);
        is_possible
            && !self.classifier.is_beyond_end(message)
            && self.checklist.as_mut().is_none_or(|checklist| {
                let position = checklist.find(Fingerprint::of(message), 0);
                position.is_some_and(|position| checklist.is_within_limit(position))
            })
    }

    /// Whether a message has returned, or only resembles a moved one.
    fn has_returned(&mut self, message: &Message) -> bool {
        let Some(counter) = &mut self.counter else { return false };
        let before = (counter.returned, counter.suspected);
        counter.add(message.clone());
        (counter.returned, counter.suspected) != before
    }

    fn describe(&self, message: &Message) -> PacedMessage {
        let cause = Cause::read(message, self.classifier.failure_context());
        let scheduler = self.classifier.scheduler(self.fence.time);
        let group = GroupKey {
            cause: BuildHasherDefault::<DefaultHasher>::new().hash_one(&cause),
            is_reported: matches!(cause, Cause::Error { .. }),
            was_replayed: replays(message) > 0,
            is_suspect: replays(message) > 0
                && scheduler.is_some_and(|one| one.next_attempt(message).is_early()),
        };
        let id = Fingerprint::of(message).0;
        let return_key = ReturnKey::of(message).0;
        PacedMessage { id, return_key, replays: replays(message), group }
    }
}

impl MessageVisitor for SurveyReader {
    fn visit(&mut self, mut message: Message) {
        let is_planned = self.is_planned(&message);
        let has_returned = self.has_returned(&message);
        self.classifier.prepare(&mut message);
        let replayed_at = message.properties.header(header::AT).and_then(read_integer);
        if !is_planned && !has_returned && replayed_at.is_none() {
            let context = self.classifier.failure_context();
            if self.is_replayed_queue && !Failure::read(&message, context).is_foreign(context.queues) {
                self.add(SurveyItem::Other);
            }
            return;
        }
        let mut paced = self.describe(&message);
        if has_returned
            && !is_planned
            && let Some(key) = KeyId::of(&message)
        {
            self.add(SurveyItem::FailedKey(key));
        }
        if let Some(time) = replayed_at {
            self.add(SurveyItem::LastReplay { cause: paced.group.cause, time: from_epoch_millis(time) });
        }
        match is_planned.then(|| self.classifier.classify(message, self.fence)) {
            Some(MessageDecision::Publish { over_limit, .. }) => {
                self.below_limit -= 1;
                if let Some(changes) = self.classifier.take_edit().and_then(|edit| edit.changes) {
                    paced.return_key = ReturnKey::of(&changes.edited).0;
                }
                self.add(if over_limit { SurveyItem::Poison(paced.id) } else { SurveyItem::Waiting(paced) });
            }
            // A further copy of a record takes its turn, and is then settled without a publish.
            Some(MessageDecision::Discard) => {
                self.below_limit -= 1;
                self.add(SurveyItem::Waiting(paced));
            }
            _ if has_returned => {
                self.add(SurveyItem::Returned { message: paced, has_headers: replayed_at.is_some() })
            }
            _ => {}
        }
    }
}
