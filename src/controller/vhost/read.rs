//! Reads a whole vhost or only the objects of a few pipelines, and checks which broker answers.
//!
//! Reading a vhost of a thousand pipelines costs its broker several seconds. If only one or two have changed, their own
//! objects are read one by one instead. That is enough to declare, to bind and to write policies. For decisions that
//! depend on the rest of the vhost (removals, adoptions, other owners of an object) the reconciliation requests the
//! whole vhost. Counting the messages of a quorum queue would take the list of all queues, so a read of single objects
//! reuses the totals of the last whole read.

use std::time::{Duration, Instant};

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::{EarlierTotals, ObjectNames};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::observed::{BrokerFacts, Observed};

use super::observation::ObserveRequest;
use super::state::{KnownBroker, VhostState};
use super::worker::VhostWorker;
use super::{SharedByWorkers, VhostError};

/// The maximum number of pipelines whose objects are read one by one. One pipeline takes the broker about a quarter of
/// the time of its whole vhost, whatever the size.
const FEW: usize = 2;

/// The number of pipelines below which reading the whole vhost is just as fast.
const MANY: usize = 30;

/// The interval between the two reads that must agree on a missing vhost.
const VHOST_RECHECK: Duration = Duration::from_secs(2);

impl VhostWorker {
    /// Reads the objects that these requests need. On failure, all requests get the error.
    pub(super) async fn read(&mut self, requests: &mut Vec<ObserveRequest>) -> Option<VhostState> {
        let read = self.try_read(requests).await;
        let has_changed = self.shared.set_reachable(&self.address(), &self.key.vhost, read.is_ok());
        let error = match read {
            Ok(state) => return Some(state),
            Err(error) => error,
        };
        // Another broker may answer next time.
        self.broker = None;
        if has_changed {
            tracing::warn!(%error, vhost = self.key.vhost, pipelines = requests.len(), "the vhost can't be read");
        }
        let mut gone = None;
        if matches!(error, BrokerError::VhostNotFound { .. })
            && requests.iter().any(|request| request.reader.deletes)
        {
            gone = self.confirm_vhost_is_gone().await.unwrap_or_default();
        }
        for request in requests.drain(..) {
            let error = match &gone {
                Some(broker) if request.reader.deletes => {
                    VhostError::VhostGone { broker_id: broker.id.clone() }
                }
                _ => VhostError::Broker(error.clone()),
            };
            request.fail(error);
        }
        None
    }

    async fn try_read(&mut self, requests: &mut [ObserveRequest]) -> Result<VhostState, BrokerError> {
        let polled = self.polled.take();
        let broker = self.known_broker().await?;
        let began = Instant::now();
        for request in requests.iter() {
            let reader = &request.reader;
            self.changes.set_pipeline_objects(&reader.uid, reader.known.clone());
            if let Some((claim, queues)) = &reader.claim {
                let id = broker.id.as_deref().unwrap_or(&self.key.endpoint);
                self.shared.worker_context.claims.set(claim, id, &self.key.vhost, queues.iter().cloned());
            }
        }
        if let Some(read) = polled.and_then(|polled| polled.reuse_for(requests, began)) {
            return read;
        }
        if let Some(names) = self.own_objects(requests, &broker.facts) {
            // These errors fall back to reading the whole vhost. That read determines whether the vhost was deleted,
            // and lists queues that can't be read individually, such as a classic queue whose node is down.
            match self.management.read_objects_with_totals(&self.key.vhost, &names, &self.totals).await {
                Err(BrokerError::VhostNotFound { .. } | BrokerError::ServerError { .. }) => {}
                Err(BrokerError::NodeDown { .. }) => {}
                observed => return Ok(self.finish_read(broker, observed?, Some(names), began)),
            }
        }
        if self.activity.is_new() {
            return self.read_vhost().await;
        }
        let observed = self.management.snapshot(&self.key.vhost).await?;
        Ok(self.finish_read(broker, observed, None, began))
    }

    /// Reads the whole vhost, and the activity of its queues.
    pub(super) async fn read_vhost(&mut self) -> Result<VhostState, BrokerError> {
        let broker = self.known_broker().await?;
        let began = Instant::now();
        let snapshot = self.management.snapshot(&self.key.vhost);
        let (observed, activity) = futures::join!(snapshot, self.read_activity());
        let observed = observed?;
        self.update_activity(&observed, activity).await;
        Ok(self.finish_read(broker, observed, None, began))
    }

    /// Completes a read, and keeps the totals of a whole vhost for later reads of single objects.
    fn finish_read(
        &mut self,
        broker: KnownBroker,
        observed: Observed,
        only: Option<ObjectNames>,
        read: Instant,
    ) -> VhostState {
        if only.is_none() {
            self.totals =
                if self.is_large() { EarlierTotals::of(&observed) } else { EarlierTotals::default() };
        }
        VhostState {
            policies: PolicyIndex::of(&observed),
            broker,
            observed,
            activity: self.activity.current(),
            existing_pipelines: self.shared.worker_context.pipelines.existing(),
            changes: self.changes.clone(),
            only,
            read,
        }
    }

    /// Whether the vhost has so many pipelines that reading single objects is faster than reading all.
    fn is_large(&self) -> bool {
        self.shared.count_members(&self.key) >= MANY
    }

    /// The only objects to read, if those are enough for all requests.
    fn own_objects(&self, requests: &mut [ObserveRequest], facts: &BrokerFacts) -> Option<ObjectNames> {
        // A worker's first read is always of the whole vhost, because it initializes the queues' activity.
        if self.activity.is_new()
            || requests.len() > FEW
            || requests.iter().any(|request| request.reader.own_objects.is_none())
            || !self.is_large()
        {
            return None;
        }
        let mut names = ObjectNames::default();
        for own in requests.iter_mut().filter_map(|request| request.reader.own_objects.take()) {
            let ObjectNames { queues, exchanges, closed } = own(facts);
            names.queues.extend(queues);
            names.exchanges.extend(exchanges);
            names.closed.extend(closed);
        }
        Some(names)
    }

    /// The broker's identity and capabilities, cached for one poll interval.
    async fn known_broker(&mut self) -> Result<KnownBroker, BrokerError> {
        let SharedByWorkers { worker_context, .. } = &*self.shared;
        let is_fresh = |known: &&KnownBroker| known.read.elapsed() < worker_context.settings.poll_interval;
        if let Some(known) = self.broker.as_ref().filter(is_fresh) {
            return Ok(known.clone());
        }
        self.broker = None;
        let overview = self.management.overview().await?;
        let id = self.management.internal_cluster_id().await?;
        let known = KnownBroker {
            why_unmanageable: self.management.why_unmanageable(&overview).await?,
            facts: overview.facts,
            id,
            has_statistics: !overview.statistics_disabled,
            read: Instant::now(),
        };
        self.broker = Some(known.clone());
        Ok(known)
    }

    /// Verifies the broker's id before a write: the cached id may be a poll interval old, and another broker may answer
    /// by now.
    pub(super) async fn confirm_broker(&mut self, known: &KnownBroker) -> Result<(), VhostError> {
        if self.management.internal_cluster_id().await? == known.id {
            return Ok(());
        }
        self.broker = None;
        Err(VhostError::Raced("the broker".to_owned()))
    }

    /// Verifies that the vhost was deleted, which leaves a deletion nothing to do. One answer is no proof: a restarting
    /// node could give it for any vhost. Returns the broker that has confirmed the deletion.
    async fn confirm_vhost_is_gone(&mut self) -> Result<Option<KnownBroker>, BrokerError> {
        tokio::time::sleep(VHOST_RECHECK).await;
        let broker = self.known_broker().await?;
        let exists = self.management.vhost_exists(&self.key.vhost).await?;
        Ok((!exists).then_some(broker))
    }
}
