//! The result of checking a pipeline whose queues Redrive does not declare.

use kube::ResourceExt as _;
use redrive_resources::RetryPipeline;
use redrive_resources::conditions::PipelineCondition;
use serde::Serialize;

use super::consumers::{condition, not_ready};
use super::on_call::OnCallReport;
use super::part::{self, CheckedPart, PartState};
use crate::cli::CommandOutcome;
use crate::cli::cluster::Cluster;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PipelineCheckReport {
    parts: Vec<CheckedPart>,
    pub(super) on_call: OnCallReport,
}

impl PipelineCheckReport {
    /// Adds the checks that need no broker to `parts`.
    pub(super) fn new(pipeline: &RetryPipeline, mut parts: Vec<CheckedPart>, cluster: &Cluster) -> Self {
        let readiness = not_ready(pipeline).map_or_else(|| Ok("it is Ready".to_owned()), Err);
        parts.insert(0, CheckedPart::of("pipeline", readiness));
        parts.extend(collector_problem(pipeline));
        Self { parts, on_call: OnCallReport::new(pipeline, cluster) }
    }

    pub(super) fn outcome(&self) -> CommandOutcome {
        part::outcome(&self.parts).max(self.on_call.outcome())
    }

    pub(super) fn text(&self) -> String {
        let mut out = part::text(&self.parts);
        self.on_call.write(&mut out);
        out
    }
}

pub(super) fn collector_problem(pipeline: &RetryPipeline) -> Option<CheckedPart> {
    let health = condition(pipeline, PipelineCondition::CollectorHealthy)?;
    let part = format!("collector of {}", pipeline.name_any());
    (health.status == "False").then(|| CheckedPart::new(&part, PartState::Problem, &health.message))
}

/// The problem that the status of a Ready pipeline reports about its dead-letter topic or queue.
pub(super) fn reported_problem(pipeline: &RetryPipeline) -> Option<CheckedPart> {
    let health = condition(pipeline, pipeline.spec.broker.health_condition())?;
    let noun = pipeline.spec.broker.capabilities().words.queue;
    let part = format!("dead-letter {noun} of {}", pipeline.name_any());
    (pipeline.is_ready() && health.status == "False")
        .then(|| CheckedPart::new(&part, PartState::Problem, &health.message))
}
