//! A broker's part of a plan.

use std::time::Duration;

use futures::future::BoxFuture;
use redrive_replay::exits::{OutgoingMessages, TargetExit};
use redrive_replay::nats::target::DeliveredSubject;
use redrive_replay::plan::counts::SelectionCounts;
use redrive_topology::finding::Finding;

use super::error::BrokerError;

/// The objects that a run would touch, as the broker has them. Nothing is written.
pub trait PlanCheck: Send + Sync {
    fn facts(&self) -> &PlanFacts;

    /// How long a failing message takes to return to a leased queue, if that is known.
    fn failure_time(&self) -> Option<Duration> {
        None
    }

    /// The findings about these objects. `selected` is `None` if the queue was not read, and `outgoing` describes the
    /// messages that would be published.
    fn findings<'a>(
        &'a self,
        selected: Option<&'a SelectionCounts>,
        outgoing: &'a OutgoingMessages,
    ) -> BoxFuture<'a, Result<PlanFindings, BrokerError>>;
}

/// What a plan must know before it reads the queue.
#[derive(Clone, Debug, Default)]
pub struct PlanFacts {
    /// The ready messages of the replayed queue, if it exists and was counted.
    pub ready: Option<u64>,
    /// The queues that the target reaches.
    pub routes: Vec<String>,
    /// Whether the settings of a queue or an exchange forbid the run. The queue is then not read.
    pub is_refused: bool,
    /// The replay exchange of the settings, if it works.
    pub replay_exchange: Option<String>,
    /// The subject with which the consumer gets the messages. `None` on a broker without subjects.
    pub subject: Option<DeliveredSubject>,
}

#[derive(Clone, Debug, Default)]
pub struct PlanFindings {
    /// An approval covers these: they are part of the plan's hash.
    pub hashed: Vec<Finding>,
    /// The exits that these findings report. `None` if a run compares no routes with its plan.
    pub exits: Option<Vec<TargetExit>>,
    /// Whether a moved message may be lost unless its original is kept.
    pub may_lose_messages: bool,
    /// Why messages can't keep their routing key. It can pass, so the hash leaves it out.
    pub routing_key_problem: Option<String>,
}
