//! Proof that a queue is empty.
//!
//! Counts may lag, and the ready count does not include all messages of a queue. So a queue counts as empty only if the
//! broker reports that twice, ten seconds apart, in the totals (ready, unacknowledged, waiting for dead-lettering) and
//! in a passive declaration. A count that the broker omits proves nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::management::IN_FLIGHT;
use redrive_brokers::rabbitmq::{Endpoint, amqp};
use redrive_topology::observed::Observed;

use super::state::VhostState;

/// After this time a first check no longer counts towards a second one: the queue
/// may have been in use in between.
const STALE: Duration = Duration::from_secs(120);

/// The proofs in progress in one vhost.
#[derive(Debug)]
pub(super) struct Proofs {
    interval: Duration,
    /// When each queue was first seen empty, without a message since.
    empty_since: HashMap<String, Instant>,
}

/// The result of checking queues. A queue in neither `empty` nor `holding` was seen empty, and must be checked again.
#[derive(Debug, Default)]
pub(crate) struct Emptiness {
    /// Proven empty.
    pub(crate) empty: BTreeSet<String>,
    /// The queues that are not empty or can't be checked, with their count if it is known.
    pub(crate) holding: BTreeMap<String, Option<i64>>,
    /// Why the AMQP connection for the check failed, such as a connection limit.
    pub(crate) unasked: Option<BrokerError>,
}

impl Proofs {
    pub(super) fn new(interval: Duration) -> Self {
        Self { interval, empty_since: HashMap::new() }
    }

    /// Checks whether queues are empty, all over one connection. The broker may report no totals for `unused` queues,
    /// which have never held a message.
    pub(super) async fn check(
        &mut self,
        queues: &BTreeSet<String>,
        unused: &BTreeSet<String>,
        state: &VhostState,
        endpoint: &Endpoint,
        guard: &AddressGuard,
        vhost: &str,
    ) -> Emptiness {
        let mut emptiness = Emptiness::default();
        let mut quiet = Vec::new();
        for queue in queues {
            match state.observed.queues.get(queue) {
                None => {
                    emptiness.empty.insert(queue.clone());
                }
                Some(found)
                    if found.totals.proven_empty()
                        || (found.totals.messages.is_none() && unused.contains(queue)) =>
                {
                    quiet.push(queue.clone())
                }
                Some(found) => {
                    self.empty_since.remove(queue);
                    emptiness.holding.insert(queue.clone(), found.totals.messages);
                }
            }
        }
        if !quiet.is_empty() {
            self.confirm(quiet, state.read, endpoint, guard, vhost, &mut emptiness).await;
        }
        emptiness
    }

    async fn confirm(
        &mut self,
        queues: Vec<String>,
        read: Instant,
        endpoint: &Endpoint,
        guard: &AddressGuard,
        vhost: &str,
        emptiness: &mut Emptiness,
    ) {
        let connection = match amqp::connect_small(
            endpoint,
            guard,
            vhost,
            "redrive proof of empty queues",
            amqp::SMALL_FRAME,
        )
        .await
        {
            Ok(connection) => connection,
            Err(error) => {
                tracing::info!(%error, "queues can't be proven empty without AMQP");
                emptiness.holding.extend(queues.into_iter().map(|queue| (queue, None)));
                emptiness.unasked = Some(error);
                return;
            }
        };
        let share = queues.len().div_ceil(IN_FLIGHT);
        let shares =
            queues.chunks(share).map(|some| amqp::declared_all(&connection, endpoint, vhost, some.to_vec()));
        let answers = futures::future::join_all(shares).await;
        for (queue, answer) in answers.into_iter().flatten() {
            match answer.map(|found| found.map_or(0, |found| found.ready)) {
                Ok(0) => {
                    let since = self.empty_since.entry(queue.clone()).or_insert_with(Instant::now);
                    if since.elapsed() >= STALE {
                        *since = Instant::now();
                    }
                    // The totals date from the read, so the interval ends at that time.
                    if read.saturating_duration_since(*since) >= self.interval {
                        emptiness.empty.insert(queue);
                    }
                }
                Ok(count) => {
                    self.empty_since.remove(&queue);
                    emptiness.holding.insert(queue, Some(count.into()));
                }
                Err(error) => {
                    tracing::info!(%error, queue, "the queue can't be proven empty");
                    emptiness.holding.insert(queue, None);
                }
            }
        }
        amqp::close(&connection).await;
    }

    /// Discards the earlier checks of these queues.
    pub(super) fn forget(&mut self, queues: &[String]) {
        for queue in queues {
            self.empty_since.remove(queue);
        }
    }

    /// Discards the checks of queues that no longer exist.
    pub(super) fn forget_missing(&mut self, observed: &Observed) {
        self.empty_since.retain(|queue, _| observed.queues.contains_key(queue));
    }
}
