//! Figures of all queues for metrics, from the last read of each vhost.

use std::collections::HashMap;
use std::time::{Duration, SystemTime};

use parking_lot::{Mutex, MutexGuard};
use redrive_topology::desired::{Desired, DesiredQueue, QueuePurpose};
use redrive_topology::observed::{Observed, Totals};
use redrive_topology::validate::Pipeline;

use super::vhost::QueueActivity;

/// One queue of a pipeline.
#[derive(Clone, Debug)]
pub(crate) struct QueueNumbers {
    pub(crate) name: String,
    pub(crate) role: QueuePurpose,
    /// The delay of a retry queue.
    pub(crate) delay: Option<Duration>,
    pub(crate) max_length: Option<i64>,
    pub(crate) totals: Totals,
    /// Dead letters that the queue has not handed to the next queue yet.
    pub(crate) dead_lettering: i64,
    /// `None` if the broker does not report it.
    pub(crate) consumers: Option<u64>,
    /// Deliveries to consumers; `None` without statistics.
    pub(crate) deliveries: Option<i64>,
    /// The time since which every read has found messages.
    pub(crate) filled: Option<SystemTime>,
}

/// The queues of all pipelines, by the pipeline's UID.
#[derive(Debug, Default)]
pub(crate) struct QueueMetrics(Mutex<HashMap<String, Vec<QueueNumbers>>>);

impl QueueMetrics {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, Vec<QueueNumbers>>> {
        self.0.lock()
    }

    /// Records the figures of a pipeline's queues from one read.
    pub(crate) fn record(
        &self,
        pipeline: &Pipeline,
        desired: &Desired,
        observed: &Observed,
        activity: &QueueActivity,
    ) {
        let numbers = |wanted: &DesiredQueue| {
            let name = &wanted.queue.name;
            let totals = observed.queues.get(name)?.totals;
            Some(QueueNumbers {
                name: name.clone(),
                role: wanted.role.clone(),
                delay: delay(pipeline, &wanted.role),
                max_length: max_length(pipeline, &wanted.role),
                totals,
                dead_lettering: activity.dead_lettering(name),
                consumers: activity.consumers(name),
                deliveries: activity.deliveries(name),
                filled: None,
            })
        };
        let routed = desired.queues.iter().filter(|wanted| !wanted.role.is_auxiliary());
        let numbers = routed.filter_map(numbers).collect();
        self.replace(&pipeline.identity.uid, numbers);
    }

    /// Replaces the figures of a pipeline, and sets `filled` from the previous ones.
    pub(crate) fn replace(&self, uid: &str, mut queues: Vec<QueueNumbers>) {
        let mut all = self.lock();
        let before = all.remove(uid).unwrap_or_default();
        for queue in queues.iter_mut().filter(|queue| queue.totals.messages > Some(0)) {
            let before = before.iter().find(|before| before.name == queue.name);
            queue.filled = Some(before.and_then(|before| before.filled).unwrap_or_else(SystemTime::now));
        }
        all.insert(uid.to_owned(), queues);
    }

    pub(crate) fn forget(&self, uid: &str) {
        self.lock().remove(uid);
    }

    /// The ready and unacknowledged messages in a pipeline's DLQ.
    pub(crate) fn dlq_depth(&self, uid: &str) -> Option<i64> {
        self.lock().get(uid)?.iter().find(|queue| queue.role == QueuePurpose::DeadLetter)?.totals.messages
    }

    /// Whether any retry queue of a pipeline has messages; `None` before the first read.
    pub(crate) fn has_retries(&self, uid: &str) -> Option<bool> {
        let is_filled =
            |queue: &QueueNumbers| matches!(queue.role, QueuePurpose::Retry { .. }) && queue.filled.is_some();
        Some(self.lock().get(uid)?.iter().any(is_filled))
    }

    /// Calls `each` for the queues of a pipeline.
    pub(crate) fn of(&self, uid: &str, each: impl FnMut(&QueueNumbers)) {
        self.lock().get(uid).into_iter().flatten().for_each(each);
    }
}

fn delay(pipeline: &Pipeline, role: &QueuePurpose) -> Option<Duration> {
    let QueuePurpose::Retry { number } = role else { return None };
    let tier = pipeline.tiers.iter().find(|tier| tier.number == *number)?;
    u64::try_from(tier.delay).ok().map(Duration::from_millis)
}

fn max_length(pipeline: &Pipeline, role: &QueuePurpose) -> Option<i64> {
    match role {
        QueuePurpose::Source => pipeline.spec.source.max_length,
        QueuePurpose::DeadLetter => pipeline.spec.dead_letter.max_length,
        QueuePurpose::Retry { .. }
        | QueuePurpose::Quarantine(_)
        | QueuePurpose::ParkingLot
        | QueuePurpose::Originals
        | QueuePurpose::RecentErrors => None,
    }
}
