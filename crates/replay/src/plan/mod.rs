//! What a replay would do, before anything moves: the queued messages, their targets, the preflight findings and
//! the expected duration.
//!
//! This module only computes; `broker::replay` reads the broker.

pub mod counts;
mod discarded_groups;
pub mod duration;
pub mod exit_findings;
pub mod facts;
pub mod failure_route;
pub mod full_queue;
pub mod groups;
pub mod hash;
pub mod key_findings;
pub mod messages;
pub mod preflight;
mod remarks;
pub mod settings;
#[cfg(test)]
mod tests;

use std::time::Duration;

use counts::SelectionCounts;
use preflight::RequestedRun;
use redrive_topology::finding::Finding;

use crate::settings::{RunGuard, RunPace};

/// What a replay would do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedReplay {
    /// Messages ready in the replayed queue when it was read.
    pub in_queue: u64,
    /// The counts from reading the queue; `None` if a finding forbids reading.
    pub summary: Option<SelectionCounts>,
    /// The queues that the target reaches.
    pub routes: Vec<String>,
    /// The preflight findings, the most severe first.
    pub findings: Vec<Finding>,
    /// The expected duration at the given pace.
    pub expected: Option<Duration>,
    /// What an approval refers to; see [`hash::hash`].
    pub hash: String,
}

/// The input of a plan.
#[derive(Clone, Debug)]
pub struct PlanInput<'a> {
    /// The immutable part of the specification, in one fixed form.
    pub spec: &'a str,
    /// The pace.
    pub pace: &'a RunPace,
    /// The settings of the replay guard.
    pub guard: &'a RunGuard,
    /// The settings that affect the findings.
    pub asked: RequestedRun,
    /// The maximum number of messages to move.
    pub limit: Option<u64>,
}

impl PlannedReplay {
    /// Makes a plan. `ready` is the depth of the replayed queue, and `summary` is missing if the queue was not read.
    pub fn with_findings(
        request: &PlanInput<'_>,
        ready: Option<u64>,
        routes: Vec<String>,
        findings: Vec<Finding>,
        summary: Option<SelectionCounts>,
    ) -> Self {
        let in_queue = ready.max(summary.as_ref().map(|summary| summary.examined)).unwrap_or_default();
        let moving = summary.as_ref().map(|summary| {
            let left: u64 = summary.left_behind();
            let most = request.limit.unwrap_or(u64::MAX);
            (summary.matching - left).min(most)
        });
        Self {
            in_queue,
            expected: moving.map(|messages| duration::expected(messages, request.pace)),
            hash: hash::hash(request.spec, request.pace, request.guard, &routes, &findings),
            summary,
            routes,
            findings,
        }
    }

    /// Whether any finding is an error.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        self.findings.iter().any(Finding::is_error)
    }
}
