//! What the driver asks of the worker that has started a run.

use futures::future::BoxFuture;
use redrive_brokers::interface::ScanError;
use redrive_replay::count::Count;
use redrive_replay::policy::SurveyItem;
use redrive_replay::run::{ReturnQuery, Run, RunEvent, RunObservation};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// Takes the findings of a survey while it reads.
pub type SurveyFindings = mpsc::UnboundedSender<Vec<SurveyItem>>;

pub trait RunHost: Send + Sync {
    /// Shows the state of the run. It is called at most five times a second, before each checkpoint, and at the end.
    fn report(&self, run: &Run);

    /// `stop` ends a survey. An error ends the worker's part of the run.
    fn observe(
        &self,
        observation: RunObservation,
        findings: SurveyFindings,
        stop: CancellationToken,
    ) -> BoxFuture<'_, Result<RunEvent, ScanError>>;

    /// The returns in the queues for dead letters that have grown, except the replayed one.
    fn count_returns_elsewhere<'a>(
        &'a self,
        query: &'a ReturnQuery,
        stop: &'a CancellationToken,
    ) -> BoxFuture<'a, Result<Count, ScanError>>;
}
