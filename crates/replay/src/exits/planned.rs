//! What a plan has reported about the routes of its target. A run takes no route that users have not seen.

use std::collections::BTreeSet;

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::TargetExit;

/// A plan has no list of the routes of failures, but names each queue whose route does not lead to the DLQ.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlannedRoutes {
    /// The queues that the target has reached. Empty for a replay to the origin.
    pub targets: Vec<String>,
    /// The queues that had no dead-letter exchange or redrive policy.
    pub without_route: BTreeSet<String>,
    /// The queues whose dead-letter route did not end in a queue that the run watches.
    pub without_returns: BTreeSet<String>,
    /// Whether the target may have reached further queues.
    pub is_incomplete: bool,
    /// Whether selected messages took an alternate exchange.
    pub takes_alternate: bool,
}

impl PlannedRoutes {
    /// `exits` and `findings` are those that the plan reports.
    pub fn new(targets: Vec<String>, exits: &[TargetExit], findings: &[Finding]) -> Self {
        let queues_with = |codes: [FindingCode; 2]| {
            exits.iter().filter(|exit| codes.contains(&exit.code)).map(|exit| exit.queue.clone()).collect()
        };
        Self {
            targets,
            without_route: queues_with([FindingCode::NoDeadLetterExchange, FindingCode::NoDeadLetterQueue]),
            without_returns: queues_with([FindingCode::FailuresElsewhere, FindingCode::FailuresDropped]),
            is_incomplete: findings.iter().any(|finding| finding.code == FindingCode::RoutesUnknown),
            // A finding with this code can also report an alternate exchange that no message takes.
            takes_alternate: exits.iter().any(|exit| exit.code == FindingCode::TargetAlternateExchange),
        }
    }

    pub(super) fn has_target(&self, queue: &str) -> bool {
        self.targets.iter().any(|target| target == queue)
    }

    /// Whether the plan counts on a dead-letter route of this queue.
    pub fn expects_route(&self, queue: &str) -> bool {
        !self.without_route.contains(queue)
    }

    /// Whether it counts on that route to end in a queue that the run watches.
    pub fn expects_returns(&self, queue: &str) -> bool {
        self.expects_route(queue) && !self.without_returns.contains(queue)
    }

    pub(super) fn expects_alternate(&self) -> bool {
        self.is_incomplete || self.takes_alternate
    }
}
