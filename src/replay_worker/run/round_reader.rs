//! Finds the messages that the next round may move, and those that have returned.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use redrive_replay::cause::Cause;
use redrive_replay::count::Count;
use redrive_replay::dead_letter::failure::Failure;
use redrive_replay::dead_letter::rewrite::{header, replays};
use redrive_replay::engine::outcome::Checkpoint;
use redrive_replay::message::Message;
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::message::header_types::read_integer;
use redrive_replay::plan::messages::PlanChecklist;
use redrive_replay::recovery::adaptive::{AdaptivePace, GroupKey, PacedMessage};
use redrive_replay::results::returns::{ReturnCounter, ReturnKey};
use redrive_replay::selection::ExpressionError;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::settings::{MessageDecision, RunFence};

use super::task::ReplayTask;
use crate::brokers::interface::MessageVisitor;
use crate::replay_worker::clock;

pub(super) struct RoundReader {
    pub(super) pace: AdaptivePace,
    /// The ids of the messages that go to the quarantine queue.
    pub(super) poison: Vec<u64>,
    /// The messages that are known to have returned, in the queues that are read.
    pub(super) returned: Count,
    /// Whether a message has returned without Redrive's headers.
    pub(super) headers_dropped: bool,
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

impl RoundReader {
    pub(super) fn new(
        pace: AdaptivePace,
        task: &ReplayTask,
        frame_max: u32,
        last: Option<&Checkpoint>,
    ) -> Result<Self, ExpressionError> {
        let first = RunFence::at(task.planned_depth(), clock::now());
        let fence = last.map_or(first, |last| last.fence);
        let moved = last.map_or(0, |last| last.counts.replayed + last.counts.quarantined);
        let mut checklist = task.checklist.as_ref().map(|shared| shared.lock().clone());
        checklist.iter_mut().for_each(PlanChecklist::rewind);
        let knows_its_messages = checklist.is_some() || task.plan.run.end_offsets.is_some();
        Ok(Self {
            pace,
            poison: Vec::new(),
            headers_dropped: false,
            returned: Count::Complete(0),
            classifier: task.classifier(frame_max)?,
            before_fence: if knows_its_messages { u64::MAX } else { fence.count.saturating_sub(moved) },
            below_limit: task.plan.run.limits.messages.unwrap_or(u64::MAX).saturating_sub(moved),
            checklist,
            fence,
            counter: None,
            is_replayed_queue: true,
        })
    }

    /// Starts to read a queue. The replayed queue must come first.
    pub(super) fn begin_queue(&mut self, is_replayed: bool, counter: Option<ReturnCounter>) {
        self.counter = counter;
        self.is_replayed_queue = is_replayed;
        self.before_fence *= u64::from(is_replayed);
    }

    /// `gap` is why the read of the queue may have missed returns.
    pub(super) fn end_queue(&mut self, gap: Option<String>) {
        if let Some(counter) = self.counter.take() {
            self.returned = self.returned.clone() + counter.observation(gap).returned;
        }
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

impl MessageVisitor for RoundReader {
    fn visit(&mut self, mut message: Message) {
        let is_planned = self.is_planned(&message);
        let has_returned = self.has_returned(&message);
        self.classifier.prepare(&mut message);
        let replayed_at = message.properties.header(header::AT).and_then(read_integer);
        if !is_planned && !has_returned && replayed_at.is_none() {
            let context = self.classifier.failure_context();
            if self.is_replayed_queue && !Failure::read(&message, context).is_foreign(context.queues) {
                self.pace.add_other();
            }
            return;
        }
        let mut paced = self.describe(&message);
        if let Some(time) = replayed_at {
            self.pace.add_replay_time(paced.group.cause, time);
        }
        match is_planned.then(|| self.classifier.classify(message, self.fence)) {
            Some(MessageDecision::Publish { over_limit, .. }) => {
                self.below_limit -= 1;
                if let Some(changes) = self.classifier.take_edit().and_then(|edit| edit.changes) {
                    paced.return_key = ReturnKey::of(&changes.edited).0;
                }
                if over_limit { self.poison.push(paced.id) } else { self.pace.add_waiting(paced) }
            }
            _ if has_returned => {
                self.headers_dropped |= replayed_at.is_none();
                self.pace.add_return(paced);
            }
            _ => {}
        }
    }
}
