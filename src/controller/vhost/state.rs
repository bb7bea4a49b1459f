//! The state that a vhost worker has read.

use std::sync::Arc;
use std::time::Instant;

use redrive_brokers::rabbitmq::ObjectNames;
use redrive_topology::effective::PolicyIndex;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::ownership::ExistingPipelines;

use super::queue_activity::QueueActivity;
use crate::controller::broker_events::ChangeFeed;

/// The objects and the activity of a vhost.
#[derive(Clone)]
pub(crate) struct VhostState {
    pub(crate) broker: KnownBroker,
    pub(crate) observed: Observed,
    pub(crate) policies: PolicyIndex,
    pub(crate) activity: Arc<QueueActivity>,
    pub(crate) existing_pipelines: Option<ExistingPipelines>,
    /// The change feed, which names the author of each change.
    pub(crate) changes: Arc<ChangeFeed>,
    /// The only objects that were read; `None` for all of the vhost.
    pub(crate) only: Option<ObjectNames>,
    /// When reading began.
    pub(super) read: Instant,
}

/// A broker that has identified itself.
#[derive(Clone, Debug)]
pub(crate) struct KnownBroker {
    pub(crate) facts: BrokerFacts,
    pub(crate) why_unmanageable: Option<String>,
    pub(crate) id: Option<String>,
    pub(crate) has_statistics: bool,
    pub(super) read: Instant,
}
