//! The messages of one plan within a transfer.

use std::collections::HashMap;
use std::sync::Arc;

use redrive_brokers::interface::Transfer;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::Message;
use redrive_replay::selection::classifier::MessageClassifier;

use super::checklist::SharedChecklist;
use super::returns::ReturnTracker;
use crate::keys::KeyRecordUpdates;

/// The maximum number of causes whose index is remembered.
const MAX_KNOWN_CAUSES: usize = 1_000;

pub struct TransferPart {
    pub(super) classifier: Box<dyn MessageClassifier>,
    /// Set if the result is to be reported by cause.
    pub(super) causes: Option<PlannedCauses>,
    pub(super) tracking: Arc<PartTracking>,
}

/// What the classification and the driver share of a part.
pub(super) struct PartTracking {
    pub(super) transfer: Arc<dyn Transfer>,
    /// Remembers the moved messages, for the replay guard and for a count after the run.
    pub(super) returns: ReturnTracker,
    /// The messages of an exact plan. The classifier gets no others.
    pub(super) checklist: Option<SharedChecklist>,
    /// The queues for dead letters that a check counts, in addition to the replayed one.
    pub(super) other_queues: Vec<String>,
    /// Each check updates it.
    pub(super) key_records: Option<Arc<KeyRecordUpdates>>,
}

impl PartTracking {
    /// Whether the selector for outdated records no longer takes the dead letter with this id.
    pub(super) fn leaves_outdated(&self, record: RecordPosition) -> bool {
        self.key_records.as_ref().is_some_and(|updates| {
            let key_records = updates.key_records.read();
            key_records.state_at(record).is_some_and(|state| !key_records.selector.takes(state))
        })
    }
}

impl TransferPart {
    pub fn new(
        transfer: Arc<dyn Transfer>,
        classifier: Box<dyn MessageClassifier>,
        returns: ReturnTracker,
        checklist: Option<SharedChecklist>,
        other_queues: Vec<String>,
        key_records: Option<Arc<KeyRecordUpdates>>,
    ) -> Self {
        let tracking = Arc::new(PartTracking { transfer, returns, checklist, other_queues, key_records });
        Self { classifier, causes: None, tracking }
    }

    pub(crate) fn with_causes(self, causes: Option<PlannedCauses>) -> Self {
        Self { causes, ..self }
    }
}

/// Finds the index of a message's cause in its plan. All causes that the plan does not list share the next index.
pub(crate) enum PlannedCauses {
    /// All messages have the first cause, so that none needs to be read.
    Single,
    Several {
        ids: Vec<String>,
        known: HashMap<Cause, u8>,
    },
}

impl PlannedCauses {
    pub(super) fn index_of(&mut self, message: &Message, context: FailureContext<'_>) -> u8 {
        let Self::Several { ids, known } = self else { return 0 };
        if known.len() >= MAX_KNOWN_CAUSES {
            known.clear();
        }
        *known.entry(Cause::read(message, context)).or_insert_with_key(|cause| {
            let id = cause.id();
            u8::try_from(ids.iter().position(|listed| *listed == id).unwrap_or(ids.len())).unwrap_or(u8::MAX)
        })
    }
}
