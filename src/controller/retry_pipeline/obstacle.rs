//! The obstacles that end a reconciliation before the topology is declared.

use std::time::Duration;

use jiff::Timestamp;
use redrive_brokers::interface::BrokerError;
use redrive_resources::RetryPipeline;
use redrive_topology::validate::Problem;

use super::resolve;
use crate::controller::vhost::VhostError;

/// What keeps a pipeline from being declared, as its conditions will report it.
#[derive(Debug)]
pub(crate) enum Obstacle {
    /// The specification is invalid.
    Invalid(Vec<Problem>),
    /// A reference can't be resolved.
    Unresolved(resolve::ResolveError),
    /// The vhost can't be read or written.
    Vhost(VhostError),
    /// Another broker answers under the same reference.
    BrokerChanged { recorded: String, found: String },
    /// The status update that must precede the first write on the broker failed.
    Unrecorded(String),
}

impl Obstacle {
    /// Whether Redrive must not contact the broker for this pipeline until the obstacle is removed.
    pub(super) fn parks(&self) -> bool {
        matches!(self, Self::Unresolved(error) if error.parks())
    }

    /// Whether the pipeline is Stalled, which ends Helm's wait immediately. The same chart may create the broker user,
    /// its permissions and the vhost, so a pipeline that is younger than `grace` waits for them.
    pub(super) fn stalls(&self, object: &RetryPipeline, grace: Duration, now: Timestamp) -> bool {
        let lacks_access = matches!(
            self,
            Self::Vhost(VhostError::Broker(
                BrokerError::Unauthorized { .. }
                    | BrokerError::Forbidden { .. }
                    | BrokerError::VhostNotFound { .. }
            ))
        );
        let was_applied = object.status.as_ref().is_some_and(|status| status.applied_generation.is_some());
        let created = object.metadata.creation_timestamp.as_ref();
        let is_new = !was_applied
            && created.is_some_and(|created| now.duration_since(created.0).unsigned_abs() < grace);
        self.is_permanent() && !(lacks_access && is_new)
    }

    /// Whether the pipeline stays blocked until a user changes something.
    fn is_permanent(&self) -> bool {
        match self {
            Self::Invalid(_) | Self::BrokerChanged { .. } => true,
            Self::Unresolved(error) => error.is_permanent(),
            Self::Vhost(VhostError::Broker(error)) => !error.is_transient(),
            Self::Vhost(VhostError::VhostGone { .. } | VhostError::Raced(_) | VhostError::Stopped)
            | Self::Unrecorded(_) => false,
        }
    }

    /// Whether another endpoint could help.
    pub(super) fn concerns_connection(&self) -> bool {
        matches!(self, Self::Vhost(VhostError::Broker(error)) if error.concerns_connection())
    }
}

impl From<resolve::ResolveError> for Obstacle {
    fn from(error: resolve::ResolveError) -> Self {
        Self::Unresolved(error)
    }
}

impl From<VhostError> for Obstacle {
    fn from(error: VhostError) -> Self {
        Self::Vhost(error)
    }
}
