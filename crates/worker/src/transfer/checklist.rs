//! Shares the checklist of an exact plan, and checks off the messages that the broker has removed.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use redrive_replay::engine::Tag;
use redrive_replay::plan::messages::{PlanChecklist, PlanPosition};
use redrive_replay::settings::KeptReason;

/// The classifier's thread finds messages in it, the driver checks them off, and the worker saves it.
#[derive(Clone)]
pub struct SharedChecklist {
    checklist: Arc<Mutex<PlanChecklist>>,
    unmoved: Arc<Mutex<UnmovedMessages>>,
}

/// The planned messages that the last pass over a leased queue has read and not moved, each with the classifier's
/// reason if it had one. They save another read at the end.
pub(crate) type UnmovedMessages = BTreeMap<PlanPosition, Option<KeptReason>>;

impl SharedChecklist {
    pub fn new(checklist: PlanChecklist) -> Self {
        Self { checklist: Arc::new(Mutex::new(checklist)), unmoved: Arc::default() }
    }

    pub fn lock(&self) -> MutexGuard<'_, PlanChecklist> {
        self.checklist.lock()
    }

    pub fn unmoved(&self) -> MutexGuard<'_, UnmovedMessages> {
        self.unmoved.lock()
    }
}

/// A message of an exact plan.
pub(super) struct ChecklistEntry {
    pub(super) checklist: SharedChecklist,
    pub(super) position: PlanPosition,
}

/// Planned messages between their audit record and the flush of their acknowledgement. A lost connection can still put
/// them back into the queue.
#[derive(Default)]
pub(super) struct UnsettledPositions {
    recorded: BTreeMap<(u16, u64), ChecklistEntry>,
    acknowledged: Vec<ChecklistEntry>,
}

impl UnsettledPositions {
    pub(super) fn on_recorded(&mut self, tag: Tag, entry: ChecklistEntry) {
        self.recorded.insert((tag.channel, tag.number), entry);
    }

    pub(super) fn on_ack(&mut self, channel: u16, number: u64, multiple: bool) {
        let tags = (channel, if multiple { 0 } else { number })..=(channel, number);
        for (_, entry) in self.recorded.extract_if(tags, |_, _| true) {
            entry.checklist.unmoved().remove(&entry.position);
            self.acknowledged.push(entry);
        }
    }

    pub(super) fn on_connection_closed(&mut self) {
        self.recorded.clear();
        self.acknowledged.drain(..).for_each(|entry| entry.checklist.lock().mark_uncertain(entry.position));
    }

    /// The engine sends no acknowledgement while a flush is pending, so a flush covers all of them.
    pub(super) fn on_flushed(&mut self) {
        self.acknowledged.drain(..).for_each(|entry| entry.checklist.lock().mark_moved(entry.position));
    }
}
