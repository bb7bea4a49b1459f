//! The host of a run that observes only its queue and its target.

use futures::future::BoxFuture;
use redrive_brokers::interface::ScanError;
use redrive_replay::count::Count;
use redrive_replay::engine::outcome::Counts;
use redrive_replay::run::{PartActivity, ReturnQuery, Run, RunEvent, RunObservation};
use redrive_replay::settings::RunFence;
use redrive_worker::transfer::{RunHost, SurveyFindings};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

#[derive(Clone, Debug, Default)]
pub(crate) struct RunReport {
    pub(crate) activity: PartActivity,
    pub(crate) fence: Option<RunFence>,
    pub(crate) counts: Counts,
}

impl RunReport {
    pub(crate) fn is_testing(&self) -> bool {
        self.activity.stage.is_testing()
    }

    /// Why the run waits, unless it waits for test messages.
    pub(crate) fn pause_reason(&self) -> Option<&str> {
        self.activity.why.as_deref().filter(|_| !self.is_testing())
    }

    pub(crate) fn is_paused_for(&self, reason: &str) -> bool {
        self.pause_reason().is_some_and(|why| why.contains(reason))
    }
}

pub(crate) struct ReportingHost(pub(crate) watch::Sender<RunReport>);

impl RunHost for ReportingHost {
    fn report(&self, run: &Run) {
        let activity = run.parts()[0].state().activity.clone();
        self.0.send_replace(RunReport { activity, fence: run.fence(), counts: run.counts().clone() });
    }

    fn observe(
        &self,
        _: RunObservation,
        _: SurveyFindings,
        _: CancellationToken,
    ) -> BoxFuture<'_, Result<RunEvent, ScanError>> {
        unreachable!("the part is not observed")
    }

    fn count_returns_elsewhere<'a>(
        &'a self,
        _: &'a ReturnQuery,
        _: &'a CancellationToken,
    ) -> BoxFuture<'a, Result<Count, ScanError>> {
        Box::pin(std::future::ready(Ok(Count::Complete(0))))
    }
}
