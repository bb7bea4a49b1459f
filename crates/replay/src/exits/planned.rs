//! What a plan has reported about the routes of its target. A run takes no route that users have not seen.

use redrive_topology::finding_code::FindingCode;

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
    fn texts<'a>(&'a self, checks: &'a [FindingCode]) -> impl Iterator<Item = &'a str> {
        self.findings
            .iter()
            .filter(|(check, _)| checks.iter().any(|code| check == code.as_str()))
            .map(|(_, text)| text.as_str())
    }

    fn reports(&self, checks: &[FindingCode], queue: &str) -> bool {
        // The findings of earlier versions don't name their only target.
        self.texts(checks).any(|text| self.targets == [queue] || text.contains(&format!("{queue:?}")))
    }

    pub(super) fn has_target(&self, queue: &str) -> bool {
        self.targets.iter().any(|target| target == queue)
    }

    /// Whether the plan counts on a dead-letter route of this queue.
    pub fn expects_route(&self, queue: &str) -> bool {
        !self.reports(&[FindingCode::NoDeadLetterExchange, FindingCode::NoDeadLetterQueue], queue)
    }

    /// Whether it counts on that route to end in a queue that the run watches.
    pub fn expects_returns(&self, queue: &str) -> bool {
        self.expects_route(queue)
            && !self.reports(&[FindingCode::FailuresElsewhere, FindingCode::FailuresDropped], queue)
    }

    pub(super) fn knows_all_routes(&self) -> bool {
        self.texts(&[FindingCode::RoutesUnknown]).next().is_none()
    }

    pub(super) fn expects_alternate(&self) -> bool {
        !self.knows_all_routes()
            || self
                .texts(&[FindingCode::TargetAlternateExchange])
                .any(|text| text.starts_with(ALTERNATE_CAUSE_PREFIX))
    }
}
