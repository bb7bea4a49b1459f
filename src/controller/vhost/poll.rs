//! A poll reads the vhost, and finds the pipelines to reconcile: those that are not at rest, those whose queues have other
//! counts than before, and all if anything else has changed.

use std::collections::HashSet;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::time::{Duration, Instant};

use super::observation::VhostState;
use super::worker::VhostWorker;
use crate::broker::BrokerError;
use crate::controller::pipeline_name::PipelineName;

/// If more queues than this have other counts, it is as quick to reconcile all pipelines.
const MANY_CHANGES: usize = 200;

/// How long the read of a poll serves the pipelines that it has triggered. One may come later, for example because its
/// Secret could not be read before.
const RECENT: Duration = Duration::from_secs(10);

/// The read of a poll.
pub(super) struct PolledRead {
    ended: Instant,
    result: Result<VhostState, BrokerError>,
}

impl PolledRead {
    fn new(result: Result<VhostState, BrokerError>) -> Self {
        Self { ended: Instant::now(), result }
    }

    /// The result, unless it is too old.
    pub(super) fn recent(self) -> Option<Result<VhostState, BrokerError>> {
        (self.ended.elapsed() < RECENT).then_some(self.result)
    }
}

/// What a poll has shown, as hashes: the vhost itself may take megabytes.
#[derive(Debug)]
pub(super) struct PolledVhost {
    /// Of the broker, the objects, what happens in queues, and how drift is detected.
    state: u64,
    /// Of the counts of each queue.
    counts: HashSet<u64>,
}

impl PolledVhost {
    fn new(state: &VhostState, detection: impl Hash) -> Self {
        let VhostState { broker, observed, activity, .. } = state;
        let mut hasher = DefaultHasher::new();
        (&broker.id, broker.facts.version, detection).hash(&mut hasher);
        observed.hash_objects(&mut hasher);
        activity.seen.hash(&mut hasher);
        let counts = observed.queues.keys().map(|queue| counts(state, queue)).collect();
        Self { state: hasher.finish(), counts }
    }

    /// The queues whose counts are not as they were in an earlier poll.
    fn changed_queues<'a>(&self, state: &'a VhostState) -> Vec<&'a str> {
        let queues = state.observed.queues.keys().map(String::as_str);
        queues.filter(|queue| !self.counts.contains(&counts(state, queue))).collect()
    }
}

fn counts(state: &VhostState, queue: &str) -> u64 {
    let VhostState { observed, activity, .. } = state;
    let totals = observed.queues.get(queue).map(|queue| queue.totals);
    let mut hasher = DefaultHasher::new();
    (queue, totals, activity.dead_lettering(queue), activity.consumers(queue)).hash(&mut hasher);
    hasher.finish()
}

impl VhostWorker {
    /// Reads the vhost, and returns those of its pipelines that must be reconciled. Their reconciliations get the same
    /// read, or its error.
    pub(super) async fn poll(&mut self, members: Vec<(String, PipelineName)>) -> Vec<(String, PipelineName)> {
        let before = self.seen.take();
        let state = match self.read_vhost().await {
            Ok(state) => state,
            Err(error) => {
                self.polled = Some(PolledRead::new(Err(error)));
                return members;
            }
        };
        let detection = self.shared.worker_context.broker_events.detection(&self.endpoint.base_url(), true);
        let seen = PolledVhost::new(&state, format!("{detection:?}"));
        let due = match &before {
            Some(before) if before.state == seen.state => self.due(members, &before.changed_queues(&state)),
            _ => members,
        };
        self.seen = Some(seen);
        self.polled = (!due.is_empty()).then(|| PolledRead::new(Ok(state)));
        due
    }

    fn due(&self, mut members: Vec<(String, PipelineName)>, changed: &[&str]) -> Vec<(String, PipelineName)> {
        if changed.len() <= MANY_CHANGES {
            let pipelines = &self.shared.worker_context.pipelines;
            members.retain(|(uid, name)| {
                !pipelines.is_at_rest(name) || self.changes.concerns_queue_of(uid, changed)
            });
        }
        members
    }
}
