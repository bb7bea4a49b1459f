//! How long a vhost worker waits for more requests before it reads its vhost.
//!
//! The cost of a policy write grows with the number of queues in its vhost, so pipelines that are applied together
//! should be written together. If many are applied across many vhosts, each worker receives them one by one with long
//! gaps. A worker therefore also waits while other workers receive requests.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::BATCH;
use super::observation::ObserveRequest;
use super::worker::VhostWorker;

/// The time without a request to any worker that ends the wait: `ALONE` for a worker with one request, `IN_COMPANY` for
/// a worker with more. A request that arrives a little later still joins the batch; see `batch`.
const ALONE: Duration = Duration::from_millis(25);
const IN_COMPANY: Duration = Duration::from_millis(40);

/// The additional wait for each new pipeline of a burst that other workers have received, up to `END_OF_BURST`. New
/// pipelines arrive in groups, each after a read of their Secret, and those reads slow down as more pipelines are
/// created.
const FOR_EACH_NEW: Duration = Duration::from_millis(20);
const END_OF_BURST: Duration = Duration::from_millis(400);

/// The wait for further deletions. They arrive one by one and are worth a longer wait: each of their steps reads the
/// whole vhost, and removing a policy costs most while other pipelines' queues exist.
pub(super) const DELETIONS: Duration = Duration::from_millis(100);

/// How long a worker waits for one more of the pipelines that it has triggered.
const TRIGGERED: Duration = Duration::from_millis(500);

/// The maximum total wait.
const GATHERING: Duration = Duration::from_secs(5);

/// The arrival times of declaration requests across all workers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Arrivals {
    last: Option<Instant>,
    last_new: Option<Instant>,
    burst: usize,
}

impl Arrivals {
    pub(super) fn record(&mut self, is_new: bool, now: Instant) {
        self.last = Some(now);
        if is_new {
            self.burst = self.burst_at(now) + 1;
            self.last_new = Some(now);
        }
    }

    fn burst_at(self, now: Instant) -> usize {
        if self.last_new.is_some_and(|last| now < last + END_OF_BURST) { self.burst } else { 0 }
    }

    /// How long a worker with this number of requests waits for the rest of a burst.
    fn pause(self, requests: usize, now: Instant) -> Duration {
        let others = self.burst_at(now).saturating_sub(requests);
        (FOR_EACH_NEW * u32::try_from(others).unwrap_or(u32::MAX)).min(END_OF_BURST)
    }
}

impl VhostWorker {
    /// Collects the queued requests, and those that follow within the pause.
    pub(super) async fn gather(
        &mut self,
        first: ObserveRequest,
        requests: &mut mpsc::Receiver<ObserveRequest>,
    ) -> Vec<ObserveRequest> {
        let end = Instant::now() + GATHERING;
        let mut quiet_since = Instant::now();
        let mut batch = Vec::new();
        self.take_in(first, &mut batch);
        while batch.len() < BATCH {
            let until = (quiet_since + self.pause(&batch)).min(end);
            match timeout_at(until, requests.recv()).await {
                Ok(Some(request)) => {
                    self.take_in(request, &mut batch);
                    quiet_since = Instant::now();
                }
                Ok(None) => break,
                Err(_) => {
                    let last =
                        self.shared.arrivals.lock().last.filter(|last| *last > quiet_since && until < end);
                    match last {
                        Some(last) if !batch[0].reader.deletes => quiet_since = last,
                        _ => break,
                    }
                }
            }
        }
        // Pipelines that sent no request are suspended, or can't be read.
        self.triggered.clear();
        batch
    }

    /// Adds a request to the batch. If a change or a poll has triggered it, the whole vhost is read: the pipeline's own
    /// objects are not enough to detect drift.
    fn take_in(&mut self, mut request: ObserveRequest, batch: &mut Vec<ObserveRequest>) {
        if self.triggered.remove(&request.reader.uid) {
            request.reader.own_objects = None;
            self.serves_trigger = true;
        } else {
            // The poll's read may be older than the edit that caused this request.
            self.polled = None;
        }
        batch.push(request);
    }

    fn pause(&self, batch: &[ObserveRequest]) -> Duration {
        let is_repair = batch.iter().any(|request| request.reader.is_settled);
        let arrivals = if is_repair { Arrivals::default() } else { *self.shared.arrivals.lock() };
        let for_burst = arrivals.pause(batch.len(), Instant::now());
        match batch {
            _ if !self.triggered.is_empty() => TRIGGERED,
            [first, ..] if first.reader.deletes => DELETIONS,
            [_, _, ..] => IN_COMPANY.max(for_burst),
            _ => ALONE.max(for_burst),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_burst_of_new_pipelines_in_other_vhosts_lengthens_the_pause() {
        let mut arrivals = Arrivals::default();
        let now = Instant::now();
        (0..100).for_each(|_| arrivals.record(false, now));
        assert_eq!(arrivals.pause(1, now), Duration::ZERO);
        (0..100).for_each(|_| arrivals.record(true, now));
        assert_eq!(arrivals.pause(100, now), Duration::ZERO);
        assert_eq!(arrivals.pause(98, now), 2 * FOR_EACH_NEW);
        assert_eq!(arrivals.pause(1, now), END_OF_BURST);
        assert_eq!(arrivals.pause(1, now + END_OF_BURST), Duration::ZERO);
    }
}
