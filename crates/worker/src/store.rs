//! Where a worker saves its progress and gets its controls.

use crate::audit::AuditRecord;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use redrive_replay::settings::ReplayControls;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{ProgressOutcome, ReplayProgress};

/// The state of one replay that outlasts its workers.
pub trait ReplayStore: Send + Sync {
    /// What earlier workers have saved.
    fn saved_progress(&self) -> ReplayProgress;

    /// Replaces the progress, and returns once it is durable.
    fn save_progress<'a>(&'a self, progress: &'a ReplayProgress) -> BoxFuture<'a, Result<(), StoreError>>;

    /// Adds audit records that no stream or file has, and returns once they are durable. Returns the reason instead if the
    /// store will never take them.
    fn save_records<'a>(
        &'a self,
        records: &'a [AuditRecord],
    ) -> BoxFuture<'a, Result<Option<String>, StoreError>>;

    /// The current directive, followed by each later one.
    fn directives(&self) -> BoxStream<'static, Directive>;
}

#[derive(Debug, thiserror::Error)]
#[error("the progress can't be written: {0}")]
pub struct StoreError(#[source] pub Box<dyn std::error::Error + Send + Sync>);

/// What users and policies require of a worker.
#[derive(Clone, Debug, PartialEq)]
pub enum Directive {
    /// Continue with these controls, which may require a pause.
    Go(ReplayControls),
    /// Send the test messages now, if the replay guard has paused the run.
    TestNow,
    /// End the run permanently.
    End(RequestedEnd),
}

/// A request to end the run early, with the reason and the message for its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestedEnd {
    pub reason: ReplayReason,
    pub why: String,
}

impl RequestedEnd {
    pub fn to_outcome(&self) -> ProgressOutcome {
        ProgressOutcome::new(self.reason, &self.why)
    }
}
