//! The step before a publish in a run that keeps originals. One batch of copies is stored at a time, and its messages
//! are then published in their order.

use futures::FutureExt;
use redrive_replay::engine::{EngineEvent, Tag};

use super::{Driver, FinishedTask};
use crate::transfer::originals::UnkeptCopy;

const MAX_BATCH: usize = 512;

/// The messages that the run has released for publishing, and whose originals are not stored yet.
#[derive(Default)]
pub(super) struct UnkeptMessages {
    /// Their copies are being stored.
    pub(super) batch: Vec<Tag>,
    pub(super) waiting: Vec<Tag>,
}

impl Driver<'_> {
    pub(super) fn keep_next_batch(&mut self) {
        let Some((keeper, session)) = self.keeper.zip(self.session.as_ref()) else { return };
        let unkept = &mut self.unkept;
        if !unkept.batch.is_empty() || unkept.waiting.is_empty() {
            return;
        }
        unkept.batch = unkept.waiting.drain(..unkept.waiting.len().min(MAX_BATCH)).collect();
        let copies = unkept
            .batch
            .iter()
            .map(|tag| self.contents.get_mut(tag)?.copy.take().map(|copy| *copy))
            .collect();
        let number = session.number;
        self.tasks.push(keeper.keep(copies).map(move |copies| FinishedTask::Kept(number, copies)).boxed());
    }

    /// A message without its original counts as refused, and so do all later ones, which must not overtake it.
    pub(super) fn on_kept(&mut self, copies: Vec<UnkeptCopy>) {
        let mut events = Vec::new();
        let mut is_refused = false;
        for (tag, copy) in std::mem::take(&mut self.unkept.batch).into_iter().zip(copies) {
            let Some(content) = self.contents.get_mut(&tag) else { continue };
            is_refused |= copy.is_some();
            content.copy = copy.map(Box::new);
            match content.target {
                _ if is_refused => events.push(EngineEvent::Refused(tag)),
                Some(_) => self.send(tag),
                // A discard publishes nothing else.
                None => events.push(EngineEvent::Confirmed(tag)),
            }
        }
        if is_refused {
            events.extend(self.unkept.waiting.drain(..).map(EngineEvent::Refused));
        }
        self.step(events);
    }
}
