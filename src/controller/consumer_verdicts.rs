//! The verdict on each pipeline's consumers at its last reconciliation. The circuit breaker needs the kind of a blind
//! spot, which the condition ConsumersHealthy has only as text.

use std::collections::HashMap;

use parking_lot::{Mutex, MutexGuard};
use redrive_topology::consumers::ConsumerVerdict;

#[derive(Clone, Copy, Debug)]
pub(crate) enum LastConsumerCheck {
    /// This process has not reconciled the pipeline yet.
    Pending,
    /// `None` if the statistics are conclusive and show no mistake.
    Done(Option<ConsumerVerdict>),
}

type VerdictsByUid = HashMap<String, Option<ConsumerVerdict>>;

#[derive(Debug, Default)]
pub(crate) struct ConsumerVerdicts(Mutex<VerdictsByUid>);

impl ConsumerVerdicts {
    pub(super) fn get(&self, uid: &str) -> LastConsumerCheck {
        self.lock().get(uid).copied().map_or(LastConsumerCheck::Pending, LastConsumerCheck::Done)
    }

    pub(super) fn record(&self, uid: String, verdict: Option<ConsumerVerdict>) {
        self.lock().insert(uid, verdict);
    }

    pub(super) fn forget(&self, uid: &str) {
        self.lock().remove(uid);
    }

    fn lock(&self) -> MutexGuard<'_, VerdictsByUid> {
        self.0.lock()
    }
}
