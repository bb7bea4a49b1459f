//! The way of a selected message through the driver: classified, published, recorded.

use std::collections::HashSet;
use std::sync::Arc;

use futures::FutureExt;
use redrive_brokers::interface::{Published, ScanError};
use redrive_dead_letter::rewrite::as_test;
use redrive_replay::engine::{CommandNumber, DeliveredMessage, EngineEvent, MessageLabel, Tag};
use redrive_replay::results::returns::SentMessage;
use redrive_replay::run::RunEvent;

use super::{Driver, FinishedTask};
use crate::transfer::checklist::ChecklistEntry;
use crate::transfer::classification::{ClassifiedMessage, ClassifierOutput, MessageContent};
use crate::transfer::journal::MovedMessage;

impl Driver<'_> {
    pub(super) fn on_classified(&mut self, session: u32, classified: ClassifierOutput) {
        match classified {
            ClassifierOutput::Panicked => {
                self.send_event(EngineEvent::Failed(ScanError::panicked().to_string()))
            }
            _ if !self.is_current(session) => {}
            ClassifierOutput::Cancelled => self.send_event(EngineEvent::Cancelled),
            ClassifierOutput::Drained(read) => self.send_event(EngineEvent::Drained(read)),
            ClassifierOutput::Classified(messages, _memory) => {
                // A message with a new routing key or a larger size may take an exit that was not checked.
                let watches = self.tracked.iter().filter_map(|part| part.transfer.exits());
                let revision = watches.map(|exits| exits.revision()).sum();
                if std::mem::replace(&mut self.checked_revision, revision) != revision {
                    self.delayed.push(RunEvent::ExitsChanged);
                }
                let returns = Vec::from_iter(messages.iter().filter_map(|message| message.return_of));
                self.delayed.extend((!returns.is_empty()).then_some(RunEvent::ReturnsSeen(returns)));
                let events = Vec::from_iter(messages.into_iter().map(|message| self.keep_content(message)));
                self.step(events);
            }
        }
    }

    fn keep_content(&mut self, message: ClassifiedMessage) -> EngineEvent {
        let ClassifiedMessage { tag, bytes, decision, part, content, group, .. } = message;
        let cause = content.as_ref().and_then(|content| content.cause);
        let label = MessageLabel {
            part: u8::try_from(part).expect("a run has few parts"),
            cause,
            is_further_copy: false,
        };
        let fingerprint = content.as_ref().and_then(|content| content.fingerprint);
        self.contents.extend(content.map(|content| (tag, content)));
        EngineEvent::Read(DeliveredMessage { tag, bytes, action: decision, label, fingerprint, group })
    }

    /// A record can wait for a long time between its classification and its publish.
    pub(super) fn retract_outdated(&mut self) {
        let is_left = |content: &MessageContent| {
            content.record.is_some_and(|record| self.tracked[content.part].leaves_outdated(record))
        };
        let tags = HashSet::from_iter(
            self.contents.iter().filter(|(_, content)| is_left(content)).map(|(tag, _)| *tag),
        );
        self.delayed.extend((!tags.is_empty()).then_some(RunEvent::Outdated(tags)));
    }

    pub(super) fn send(&mut self, tag: Tag) {
        let Some(session) = &self.session else { return };
        let outgoing = self.contents.get_mut(&tag).and_then(|content| {
            let is_first = content.publish == 0;
            self.publishes += 1;
            content.publish = self.publishes;
            // A test does not use up the replays of its message. A repeated publish is counted already.
            let is_test = is_first
                && content.return_key.is_some()
                && content.fingerprint.is_some_and(|one| self.run.parts()[content.part].is_test(one));
            if is_test && let Some(pending) = content.outgoing.as_mut().and_then(Arc::get_mut) {
                let transfer = &self.tracked[content.part].transfer;
                let test = as_test(&pending.message, transfer.facts().max_header_size);
                if let Some(test) = test.filter(|test| transfer.can_publish(test)) {
                    pending.message = test;
                }
            }
            content.outgoing.take()
        });
        if outgoing.is_none_or(|outgoing| session.link.publish(tag, outgoing).is_err()) {
            self.report_lost_session();
        }
    }

    pub(super) fn on_published(&mut self, answer: Published) -> EngineEvent {
        match answer {
            Published::Confirmed(tag) => {
                self.remember(tag, None);
                EngineEvent::Confirmed(tag)
            }
            Published::Sent(tag, id) => {
                self.remember(tag, Some(&id));
                EngineEvent::Confirmed(tag)
            }
            Published::Repeated(tag, copies) => {
                self.delayed.extend((0..copies).map(|_| EngineEvent::PossibleDuplicate.into()));
                self.on_published(Published::Confirmed(tag))
            }
            Published::Unroutable(tag) => EngineEvent::Unroutable(tag),
            Published::InDoubt(tag, outgoing) => {
                self.delayed.push(EngineEvent::PossibleDuplicate.into());
                self.on_published(Published::Refused(tag, outgoing))
            }
            Published::Refused(tag, outgoing) => {
                self.contents.entry(tag).and_modify(|content| content.outgoing = Some(outgoing));
                EngineEvent::Refused(tag)
            }
        }
    }

    /// Keeps what identifies a confirmed message if it fails again. `id` is the one that the broker has given to it.
    fn remember(&self, tag: Tag, id: Option<&str>) {
        let Some(content) = self.contents.get(&tag) else { return };
        let Some(key) = content.return_key else { return };
        let returns = &self.tracked[content.part].returns;
        let mut moved = returns.moved();
        content.cause.inspect(|cause| moved.record_cause(key, *cause));
        if let Some(id) = id {
            let replay_id = content.replay_id.as_deref();
            return moved.record_sent(&SentMessage { publish: content.publish, id, replay_id, body: key });
        }
        let time = self.clock.now();
        moved.record(key, time, &returns.criteria);
        content.body_key.inspect(|body| moved.record_body(*body, time));
    }

    /// A message that was never sent is no possible duplicate.
    pub(super) fn withdraw_unsent(&mut self) {
        let unsent = self
            .session
            .iter()
            .flat_map(|session| session.link.withdraw())
            .chain(self.unkept.waiting.drain(..));
        self.delayed.extend(unsent.map(|tag| EngineEvent::Withdrawn(tag).into()));
    }

    pub(super) fn record(&mut self, number: CommandNumber, tags: Vec<Tag>) {
        let Some(journal) = self.journal else { return };
        let time = self.clock.now();
        // The contents stay, because a failed record is repeated.
        let entry = |content: &MessageContent| MovedMessage {
            message: content.original.clone(),
            past: content.past.clone(),
            target: content.target.clone(),
            fingerprint: content.fingerprint,
            replay_id: content.replay_id.clone(),
            edit: content.edit.as_deref().cloned(),
            time,
        };
        let entries = tags.iter().filter_map(|tag| self.contents.get(tag)).map(entry).collect();
        self.tasks.push(
            journal.record(entries).map(move |result| FinishedTask::Recorded(number, tags, result)).boxed(),
        );
    }

    pub(super) fn on_recorded(&mut self, number: CommandNumber, tags: Vec<Tag>) {
        for tag in tags {
            if let Some(content) = self.contents.remove(&tag)
                && let Some(position) = content.position
                && let Some(checklist) = self.tracked[content.part].checklist.clone()
            {
                self.positions.on_recorded(tag, ChecklistEntry { checklist, position });
            }
        }
        self.send_event(EngineEvent::Recorded(number));
    }
}
