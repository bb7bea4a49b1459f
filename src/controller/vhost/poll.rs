//! A poll reads the vhost and selects the pipelines to reconcile: those that are not at rest, those whose queue counts
//! have changed, and all pipelines if anything else has changed.

use redrive_brokers::interface::BrokerError;

use super::polled::{PolledRead, PolledVhost};
use super::worker::VhostWorker;
use crate::controller::pipeline_name::PipelineName;

/// The number of queues with changed counts above which reconciling all pipelines is just as fast.
const MANY_CHANGES: usize = 200;

impl VhostWorker {
    /// Reads the vhost, and returns those of its pipelines that must be reconciled. Their reconciliations get the same
    /// read, or its error.
    pub(super) async fn poll(&mut self, members: Vec<(String, PipelineName)>) -> Vec<(String, PipelineName)> {
        let before = self.seen.take();
        let began = std::time::Instant::now();
        let state = match self.read_vhost().await {
            Ok(state) => state,
            Err(error) => {
                if matches!(error, BrokerError::Unreachable { .. } | BrokerError::Timeout { .. }) {
                    self.budget.record_silence();
                }
                self.polled = Some(PolledRead::new(Err(error)));
                return members;
            }
        };
        self.budget.charge_poll(began.elapsed());
        let detection = self.shared.worker_context.broker_events.detection(&self.endpoint.base_url(), true);
        let seen = PolledVhost::new(&state, (format!("{detection:?}"), self.budget.stretched_interval()));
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
