//! The topics of a pipeline, on a broker that has topics instead of queues.

use std::collections::BTreeMap;

use futures::future::BoxFuture;

use super::error::BrokerError;
use crate::replay::plan::preflight::PreflightFinding;

/// The end offset of each partition of a topic.
pub(crate) type PartitionEnds = BTreeMap<i32, i64>;

/// What a pipeline's conditions, `redrive check` and the last wait of a replay read.
pub(crate) trait TopicCheck: Send + Sync {
    /// The settings of a dead-letter topic that can lose records.
    fn check_dead_letters<'a>(
        &'a self,
        topic: &'a str,
        work_topic: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PreflightFinding>, BrokerError>>;

    /// The members of the groups that read a topic; `None` if the user may not see them.
    fn count_consumers<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Option<u64>, BrokerError>>;

    fn read_ends<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<PartitionEnds, BrokerError>>;

    /// Whether the topic's consumers are known to have finished all records before `ends`.
    fn is_consumed_until<'a>(
        &'a self,
        topic: &'a str,
        ends: &'a PartitionEnds,
    ) -> BoxFuture<'a, Result<bool, BrokerError>>;
}
