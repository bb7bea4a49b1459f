//! Proof that a queue is empty.
//!
//! A count may lag, and some of what a queue holds is in no ready count at all. So
//! a queue counts as empty only if the broker reports that twice, ten seconds apart, in
//! the totals (ready, unacknowledged, waiting for dead-lettering) and in a passive
//! declaration. A count that the broker leaves out proves nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use super::state::VhostState;
use crate::broker::management::IN_FLIGHT;
use crate::broker::{AddressGuard, BrokerError, Endpoint, amqp};
use crate::topology::observed::Observed;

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

/// What a check of some queues has shown. A queue that is in neither was seen empty,
/// and must be checked again.
#[derive(Debug, Default)]
pub(crate) struct Emptiness {
    /// Proven empty.
    pub(crate) empty: BTreeSet<String>,
    /// Not empty, or unknown; with the count where there is one.
    pub(crate) holding: BTreeMap<String, Option<i64>>,
    /// Why the broker could not be asked over AMQP, such as a limit of connections.
    pub(crate) unasked: Option<BrokerError>,
}

impl Proofs {
    pub(super) fn new(interval: Duration) -> Self {
        Self { interval, empty_since: HashMap::new() }
    }

    /// Checks queues once more: over one connection, however many there are. The broker may report no totals of
    /// `unused` queues, which have never held a message.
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
                    // The totals are as old as the read that has shown them.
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

    /// Forgets what was seen of these queues.
    pub(super) fn forget(&mut self, queues: &[String]) {
        for queue in queues {
            self.empty_since.remove(queue);
        }
    }

    /// Forgets queues that are gone.
    pub(super) fn forget_missing(&mut self, observed: &Observed) {
        self.empty_since.retain(|queue, _| observed.queues.contains_key(queue));
    }
}
