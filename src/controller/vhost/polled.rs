//! The result of a vhost's last poll.

use std::collections::HashSet;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::time::{Duration, Instant};

use redrive_brokers::interface::BrokerError;

use super::observation::ObserveRequest;
use super::state::VhostState;

/// The time for which triggered pipelines reuse a poll's result. A pipeline may be late, for example because its Secret
/// could not be read before.
const RECENT: Duration = Duration::from_secs(10);

/// The read of a poll.
pub(super) struct PolledRead<State = VhostState> {
    ended: Instant,
    result: Result<State, BrokerError>,
}

impl<State> PolledRead<State> {
    pub(super) fn new(result: Result<State, BrokerError>) -> Self {
        Self { ended: Instant::now(), result }
    }

    /// The result, unless these requests need a new read.
    pub(super) fn reuse_for(
        self,
        requests: &[ObserveRequest],
        now: Instant,
    ) -> Option<Result<State, BrokerError>> {
        let is_recent = now.duration_since(self.ended) < RECENT;
        // An edit or deletion may have arrived during the poll. Its change list needs a new read, which includes all
        // earlier changes on the broker.
        let is_changed = requests.iter().any(|request| request.reader.is_changed);
        let is_outdated = is_changed && self.result.is_ok();
        (is_recent && !is_outdated).then_some(self.result)
    }
}

/// Hashes of a poll's result: the vhost's state itself may take megabytes.
#[derive(Debug)]
pub(super) struct PolledVhost {
    /// The hash of the broker, the objects, the queues' activity and the detection method.
    pub(super) state: u64,
    /// A hash of the counts of each queue.
    counts: HashSet<u64>,
}

impl PolledVhost {
    pub(super) fn new(state: &VhostState, detection: impl Hash) -> Self {
        let VhostState { broker, observed, activity, .. } = state;
        let mut hasher = DefaultHasher::new();
        (&broker.id, broker.facts.version, broker.why_unmanageable.as_deref(), detection).hash(&mut hasher);
        observed.hash_objects(&mut hasher);
        activity.seen.hash(&mut hasher);
        let counts = observed.queues.keys().map(|queue| counts(state, queue)).collect();
        Self { state: hasher.finish(), counts }
    }

    /// The queues whose counts have changed since this poll.
    pub(super) fn changed_queues<'a>(&self, state: &'a VhostState) -> Vec<&'a str> {
        let queues = state.observed.queues.keys().map(String::as_str);
        queues.filter(|queue| !self.counts.contains(&counts(state, queue))).collect()
    }
}

fn counts(state: &VhostState, queue: &str) -> u64 {
    let VhostState { observed, activity, .. } = state;
    let totals = observed.queues.get(queue).map(|queue| queue.totals);
    let mut hasher = DefaultHasher::new();
    // Deliveries matter only for a backlog.
    let deliveries =
        activity.deliveries(queue).filter(|_| totals.is_some_and(|totals| totals.ready > Some(0)));
    (queue, totals, deliveries, activity.dead_lettering(queue), activity.consumers(queue)).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use redrive_topology::changes::PipelineObjects;
    use rstest::rstest;
    use tokio::sync::oneshot;
    use tracing::Span;

    use super::*;
    use crate::controller::pipeline_name::PipelineName;
    use crate::controller::vhost::observation::VhostReader;

    fn unchanged() -> ObserveRequest {
        let reader = VhostReader {
            uid: "uid".to_owned(),
            name: PipelineName { namespace: "shop".to_owned(), name: "orders".to_owned() },
            claim: None,
            known: PipelineObjects::default(),
            own_objects: None,
            is_settled: true,
            is_changed: false,
            deletes: false,
        };
        ObserveRequest { reader, span: Span::none(), reply: oneshot::channel().0 }
    }

    fn edited() -> ObserveRequest {
        let mut request = unchanged();
        request.reader.is_settled = false;
        request.reader.is_changed = true;
        request
    }

    fn deleted() -> ObserveRequest {
        let mut request = edited();
        request.reader.deletes = true;
        request
    }

    fn is_reused(result: Result<(), BrokerError>, requests: &[ObserveRequest], age: Duration) -> bool {
        let polled = PolledRead::new(result);
        let now = polled.ended + age;
        polled.reuse_for(requests, now).is_some()
    }

    #[rstest]
    #[case::edit(vec![edited()])]
    #[case::deletion(vec![deleted()])]
    #[case::edit_in_a_batch(vec![unchanged(), edited(), unchanged()])]
    fn poll_is_not_reused_for_a_changed_pipeline(#[case] requests: Vec<ObserveRequest>) {
        assert!(!is_reused(Ok(()), &requests, Duration::ZERO));
    }

    #[test]
    fn poll_is_reused_for_unchanged_pipelines_while_it_is_recent() {
        assert!(is_reused(Ok(()), &[unchanged()], Duration::ZERO));
        assert!(!is_reused(Ok(()), &[unchanged()], RECENT));
    }

    #[test]
    fn failed_poll_is_reused_even_for_a_changed_pipeline() {
        let error = BrokerError::VhostNotFound { vhost: "shop".to_owned() };
        assert!(is_reused(Err(error), &[edited()], Duration::ZERO));
    }
}
