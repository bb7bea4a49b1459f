//! Commands that take time: each runs as a future whose end is an event.

use std::sync::Arc;

use futures::FutureExt;

use super::super::{Journal, MovedMessage};
use super::{Driver, FinishedTask};
use crate::broker::replay::classification::MessageContent;
use crate::replay::engine::{CommandNumber, EngineEvent, Tag};

impl<R: Journal> Driver<R> {
    pub(super) fn record(&mut self, order: CommandNumber, tags: Vec<Tag>) {
        if !self.journal.keeps_records() {
            self.answers.push(std::future::ready(FinishedTask::Recorded(order, tags, Ok(()))).boxed());
            return;
        }
        let time = u64::try_from(self.clock.now().as_millis()).unwrap_or(u64::MAX);
        // Kept until they are recorded: a record that failed is tried again.
        let entries: Vec<MovedMessage> =
            tags.iter().filter_map(|tag| Some(entry(self.contents.get(tag)?, time))).collect();
        let journal = Arc::clone(&self.journal);
        let record = async move { FinishedTask::Recorded(order, tags, journal.record(entries).await) };
        self.answers.push(record.boxed());
    }

    pub(super) fn flush(&mut self, order: CommandNumber) {
        let returns = std::mem::take(&mut self.returns);
        let Some(session) = &self.session else { return };
        let number = session.number;
        let (channels, queue_counter) = (session.channels.clone(), Arc::clone(&session.queue_counter));
        self.answers.push(
            async move {
                let flushed = channels.flush().await.is_ok();
                let settled = flushed && queue_counter.give_back(&channels, returns).await.is_ok();
                FinishedTask::OfSession(
                    number,
                    if settled { EngineEvent::Flushed(order) } else { EngineEvent::Lost },
                )
            }
            .boxed(),
        );
    }

    pub(super) fn count_queues(&mut self, order: CommandNumber) {
        let Some(session) = &self.session else { return };
        let (number, queue_counter) = (session.number, Arc::clone(&session.queue_counter));
        self.answers.push(
            async move {
                let event = match queue_counter.count_queues().await {
                    Ok((ready, target)) => EngineEvent::QueuesChecked { order, ready, target },
                    Err(_) => EngineEvent::Lost,
                };
                FinishedTask::OfSession(number, event)
            }
            .boxed(),
        );
    }

    pub(super) fn keep_next(&mut self) {
        if self.keeping {
            return;
        }
        let Some((order, checkpoint)) = self.checkpoints.pop_front() else { return };
        self.keeping = true;
        let journal = Arc::clone(&self.journal);
        self.answers.push(
            async move {
                FinishedTask::Kept(match journal.checkpoint(checkpoint).await {
                    Ok(()) => EngineEvent::Checkpointed(order),
                    Err(why) => EngineEvent::CheckpointFailed(order, why),
                })
            }
            .boxed(),
        );
    }
}

fn entry(content: &MessageContent, time: u64) -> MovedMessage {
    let message = content.original.clone().unwrap_or_default();
    MovedMessage { message, went: content.went.clone(), replay_id: content.replay_id.clone(), time }
}
