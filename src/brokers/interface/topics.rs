//! The topics of a pipeline, on a broker that has topics instead of queues.

use futures::future::BoxFuture;
use redrive_replay::plan::preflight::PreflightFinding;

use super::error::BrokerError;

/// What a pipeline's conditions and `redrive check` read.
pub(crate) trait TopicCheck: Send + Sync {
    /// The settings of a dead-letter topic that can lose records.
    fn check_dead_letters<'a>(
        &'a self,
        topic: &'a str,
        work_topic: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PreflightFinding>, BrokerError>>;

    /// The members of the groups that read a topic; `None` if the user may not see them.
    fn count_consumers<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Option<u64>, BrokerError>>;
}
