//! The state of a pipeline on its broker, as conditions and status report it.

use std::fmt;

use redrive_resources::{DriftAction, QueueProblem, UnlistedBinding};
use redrive_topology::change_list::{Blocked, Move, PendingEdit};
use redrive_topology::consumers::ConsumerVerdict;
use redrive_topology::desired::QueuePurpose;
use redrive_topology::finding::Finding;
use redrive_topology::model::Queue;
use redrive_topology::observed::Totals;
use redrive_topology::ownership::Inventory;
use redrive_topology::retired_queues::RetiredQueue;
use redrive_topology::validate::Unsupported;

use crate::controller::broker_events::Detection;

/// The state of a pipeline on its broker.
#[derive(Debug)]
pub(crate) struct PipelineState {
    pub(crate) broker_id: Option<String>,
    pub(crate) broker_address_hash: Option<String>,
    /// The UID of the RabbitmqCluster, if the pipeline refers to one.
    pub(crate) cluster_uid: Option<String>,
    pub(crate) inventory: Inventory,
    /// Whether nothing is left to write.
    pub(crate) complete: bool,
    /// Whether the objects have the ownership markers of this resource.
    pub(crate) has_markers: bool,
    /// The obstacles to the change list, and the problems of the queues.
    pub(crate) blocked: Vec<Blocked>,
    /// Those problems that take several polls to detect.
    pub(crate) queue_problems: Vec<QueueProblem>,
    /// The features that the broker lacks.
    pub(crate) unsupported: Vec<Unsupported>,
    /// Queues that are deleted when they are empty.
    pub(crate) draining: Vec<String>,
    /// The moves that empty some of the draining queues.
    pub(crate) moves: Vec<Move>,
    /// Why the migration is currently delayed.
    pub(crate) interruption: Option<String>,
    /// Whether queues are being recreated.
    pub(crate) recreates: bool,
    /// Whether the topology of the last applied spec is repaired while an edit waits.
    pub(crate) keeps_applied: bool,
    /// A change list that waits for approval.
    pub(crate) pending: Option<PendingEdit>,
    /// The differences from an applied spec, including blocked ones.
    pub(crate) drift: Vec<DetectedDrift>,
    /// The counts of each queue in the order of the topology, then those of the retired queues.
    pub(crate) depths: Vec<(QueuePurpose, String, Totals)>,
    /// Queues that are no longer in the spec.
    pub(crate) retired_queues: Vec<RetiredQueue>,
    /// Queues whose names and arguments applications may rely on.
    pub(crate) contract: Vec<Queue>,
    /// Exchanges that other clients have bound to the pipeline's queues.
    pub(crate) unlisted: Vec<UnlistedBinding>,
    /// Parts of the specification that probably don't do what was meant.
    pub(crate) warnings: Vec<Finding>,
    /// Classic queues, which dead-letter at most once.
    pub(crate) at_most_once: Vec<String>,
    /// Whether the application configures the dead-lettering.
    pub(crate) is_external: bool,
    /// Whether other queues or pipelines use the External DLQ.
    pub(crate) shares_dlq: bool,
    pub(crate) has_paused_retries: bool,
    /// The mistake of the work queue's consumers, or why they can't be evaluated.
    pub(crate) consumers: Option<ConsumerVerdict>,
    /// How drift is detected on the broker, if that is known yet.
    pub(crate) detection: Option<Detection>,
    /// The interval of polls, if the budget of the broker stretches it.
    pub(crate) stretched_interval: Option<std::time::Duration>,
}

impl PipelineState {
    /// Whether queues of an earlier specification are left, which Redrive will delete.
    pub(crate) fn migrates(&self) -> bool {
        self.recreates || !self.draining.is_empty()
    }

    /// Whether messages wait in a queue that only a move can empty, while moves are interrupted.
    pub(crate) fn holds_up_messages(&self) -> bool {
        let waits =
            |queue: &RetiredQueue| !matches!(queue.role, QueuePurpose::Retry { .. }) && queue.ready > Some(0);
        self.interruption.is_some() && self.retired_queues.iter().any(waits)
    }

    /// The differences that still exist.
    pub(crate) fn open_drift(&self) -> impl Iterator<Item = &DetectedDrift> {
        self.drift.iter().filter(|drift| drift.is_open())
    }

    /// Whether an obstacle is reported as drift.
    pub(crate) fn has_drift_for(&self, blocked: &Blocked) -> bool {
        self.drift.iter().any(|drift| drift.reports(blocked))
    }

    /// Whether the broker matches the spec.
    pub(crate) fn is_applied(&self) -> bool {
        let declared = self.blocked.iter().all(|blocked| blocked.by.concerns_messages_alone());
        self.complete && declared && self.unsupported.is_empty()
    }
}

/// One difference from an applied specification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DetectedDrift {
    pub(crate) object: String,
    pub(crate) what: String,
    pub(crate) is_missing: bool,
    /// The RabbitMQ user who made the change, if the broker reports it.
    pub(crate) by: Option<String>,
    /// Whether `what` already names that user.
    pub(crate) names_author: bool,
    pub(crate) action: DriftAction,
}

impl DetectedDrift {
    /// Whether the difference still exists.
    pub(crate) fn is_open(&self) -> bool {
        self.action != DriftAction::Repaired
    }

    pub(crate) fn reports(&self, blocked: &Blocked) -> bool {
        self.action == DriftAction::Blocked && self.object == blocked.object && self.what == blocked.why
    }
}

impl fmt::Display for DetectedDrift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.action == DriftAction::Blocked { ":" } else { "" };
        write!(f, "{}{colon} {}", self.object, self.what)
    }
}
