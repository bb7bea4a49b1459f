//! The messages of one plan within a transfer.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use redrive_replay::selection::classifier::MessageClassifier;

use super::checklist::SharedChecklist;
use super::returns::ReturnTracker;
use crate::brokers::interface::Transfer;

pub(crate) struct TransferPart {
    pub(super) classifier: Box<dyn MessageClassifier>,
    pub(in crate::replay_worker) tracking: Arc<PartTracking>,
}

/// What the classification, the driver and the worker share of a part.
pub(in crate::replay_worker) struct PartTracking {
    pub(in crate::replay_worker) transfer: Arc<dyn Transfer>,
    /// Remembers the moved messages, for the replay guard and for a count after the run.
    pub(super) returns: ReturnTracker,
    /// The messages of an exact plan. The classifier gets no others.
    pub(super) checklist: Option<SharedChecklist>,
    publishes: AtomicU64,
    was_refused: AtomicBool,
}

impl TransferPart {
    pub(crate) fn new(
        transfer: Arc<dyn Transfer>,
        classifier: Box<dyn MessageClassifier>,
        returns: ReturnTracker,
        checklist: Option<SharedChecklist>,
    ) -> Self {
        let tracking = PartTracking {
            transfer,
            returns,
            checklist,
            publishes: AtomicU64::new(0),
            was_refused: AtomicBool::new(false),
        };
        Self { classifier, tracking: Arc::new(tracking) }
    }
}

impl PartTracking {
    pub(super) fn on_publish(&self) {
        self.publishes.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn on_refused(&self) {
        self.was_refused.store(true, Ordering::Relaxed);
    }

    /// Whether the broker has refused one of its messages, or routed it to no queue.
    pub(in crate::replay_worker) fn was_refused(&self) -> bool {
        self.was_refused.load(Ordering::Relaxed)
    }

    /// Its moved messages whose originals may still be in the queue, at most.
    pub(in crate::replay_worker) fn possible_leftovers(&self) -> u64 {
        self.returns.possible_leftovers().min(self.publishes())
    }

    /// The publishes of this transfer, including unconfirmed and repeated ones.
    pub(in crate::replay_worker) fn publishes(&self) -> u64 {
        self.publishes.load(Ordering::Relaxed)
    }
}
