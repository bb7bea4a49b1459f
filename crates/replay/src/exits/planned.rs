//! What a plan has reported about the routes of its target. A run takes no route that users have not seen.

/// The findings for a target without a dead-letter route, on RabbitMQ and on SQS.
pub const NO_EXCHANGE_CHECK: &str = "NoDeadLetterExchange";
pub const NO_REDRIVE_POLICY_CHECK: &str = "NoDeadLetterQueue";

pub const DROPPED_CHECK: &str = "FailuresDropped";
pub const ELSEWHERE_CHECK: &str = "FailuresElsewhere";
pub(super) const ALTERNATE_CHECK: &str = "TargetAlternateExchange";
pub(super) const ROUTES_UNKNOWN_CHECK: &str = "RoutesUnknown";

/// An exit that pauses the run, although the message is kept.
pub const ROUTE_CHANGED_CHECK: &str = "RouteChanged";

/// Begins the finding for messages that take an alternate exchange. The same check also reports one that is unused.
pub(super) const ALTERNATE_CAUSE_PREFIX: &str = "messages for ";

/// A plan stores no routes of failures, but has a finding for each one that does not lead to the DLQ.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlannedRoutes {
    /// The queues that the target has reached. Empty for a replay to the origin.
    pub targets: Vec<String>,
    /// The check and the text of every finding.
    pub findings: Vec<(String, String)>,
}

impl PlannedRoutes {
    fn texts<'a>(&'a self, checks: &'a [&'a str]) -> impl Iterator<Item = &'a str> {
        self.findings
            .iter()
            .filter(|(check, _)| checks.contains(&check.as_str()))
            .map(|(_, text)| text.as_str())
    }

    fn reports(&self, checks: &[&str], queue: &str) -> bool {
        // The findings of earlier versions don't name their only target.
        self.texts(checks).any(|text| self.targets == [queue] || text.contains(&format!("{queue:?}")))
    }

    pub(super) fn has_target(&self, queue: &str) -> bool {
        self.targets.iter().any(|target| target == queue)
    }

    /// Whether the plan counts on a dead-letter route of this queue.
    pub fn expects_route(&self, queue: &str) -> bool {
        !self.reports(&[NO_EXCHANGE_CHECK, NO_REDRIVE_POLICY_CHECK], queue)
    }

    /// Whether it counts on that route to end in a queue that the run watches.
    pub fn expects_returns(&self, queue: &str) -> bool {
        self.expects_route(queue) && !self.reports(&[ELSEWHERE_CHECK, DROPPED_CHECK], queue)
    }

    pub(super) fn knows_all_routes(&self) -> bool {
        self.texts(&[ROUTES_UNKNOWN_CHECK]).next().is_none()
    }

    pub(super) fn expects_alternate(&self) -> bool {
        !self.knows_all_routes()
            || self.texts(&[ALTERNATE_CHECK]).any(|text| text.starts_with(ALTERNATE_CAUSE_PREFIX))
    }
}
