//! The settings of a run as a public struct, which can't get further fields.

use redrive_replay::dead_letter::compatibility::CompatibilityRules;
use redrive_replay::edit;
use redrive_replay::plan::preflight::RequestedRun;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::Criteria;
use redrive_replay::settings as replay;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::validate::Problem;

use super::frozen::Frozen;
use super::types::{DlqReplaySpec, ReplayPolicy, RetryPipelineSpec};
use crate::resources::RunName;

/// A checked `spec.to.edited`, with the settings for string headers and originals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageEdit(edit::MessageEdit);

/// A run as its resource describes it.
#[derive(Clone, Debug, PartialEq)]
pub struct ReplayRun {
    /// The queue to read from.
    pub from: String,
    /// The queues that receive the messages that fail again.
    pub failure_queues: Vec<String>,
    /// The DLQ, if an application routes to it. The plan verifies that route.
    pub external_dlq: Option<String>,
    /// The target to publish to.
    pub target: replay::ReplayTarget,
    /// The exchange that leads to the target queue and lets messages keep their routing key.
    pub replay_exchange: Option<String>,
    /// The selection. `CompiledSelection::new` has already accepted these criteria.
    pub criteria: Criteria,
    /// Whether the expression may read bodies.
    pub allow_body: bool,
    /// Headers that a plan and the audit trail may show.
    pub audit_headers: Vec<String>,
    /// The rules for rewriting messages.
    pub rewriting: replay::Rewriting,
    /// The user's changes to each message, and the settings for string headers and originals.
    pub edit: Option<MessageEdit>,
    /// The rules for the message formats of frameworks.
    pub compatibility: CompatibilityRules,
    /// The rate, batch size and window.
    pub pace: replay::RunPace,
    /// Whether the run moves messages in rounds, with `pace` as the upper limit.
    pub is_adaptive: bool,
    /// The settings of the replay guard.
    pub guard: replay::RunGuard,
    /// The limits on messages, time and resources.
    pub limits: replay::Limits,
    /// The settings that affect the findings of the plan.
    pub asked: RequestedRun,
    /// The immutable fields of the spec, in canonical form.
    pub immutable: String,
}

fn to_released(settings: RunSettings) -> ReplayRun {
    ReplayRun {
        from: settings.from,
        failure_queues: settings.failure_queues,
        external_dlq: settings.external_dlq,
        target: settings.target,
        replay_exchange: settings.replay_exchange,
        criteria: settings.criteria,
        allow_body: settings.allow_body,
        audit_headers: settings.audit_headers,
        rewriting: settings.rewriting,
        edit: settings.edit.map(MessageEdit),
        compatibility: settings.compatibility,
        pace: settings.pace,
        is_adaptive: settings.is_adaptive,
        guard: settings.guard,
        limits: settings.limits,
        asked: settings.asked,
        immutable: settings.immutable,
    }
}

impl DlqReplaySpec {
    /// The validated settings, for a pipeline and its policy. `listed` are the queues of dead letters in its status.
    ///
    /// # Errors
    /// All problems of the spec, each with what to write instead.
    #[deprecated = "ReplayRun lacks the accepted losses and the reader's options"]
    pub fn to_run(
        &self,
        name: RunName<'_>,
        pipeline: &Pipeline,
        listed: &[&str],
        policy: &ReplayPolicy,
    ) -> Result<ReplayRun, Vec<Problem>> {
        self.to_current().to_pipeline_settings(name, pipeline, listed, &policy.to_current()).map(to_released)
    }
}

impl RetryPipelineSpec {
    /// The settings of the recovery rule's replay, if there is a rule.
    ///
    /// # Errors
    /// All problems of the rule, each with its field in the pipeline.
    #[deprecated = "ReplayRun lacks the accepted losses and the reader's options"]
    pub fn recovery_run(&self, pipeline: &Pipeline) -> Result<Option<ReplayRun>, Vec<Problem>> {
        Ok(self.to_current().recovery_settings(pipeline)?.map(to_released))
    }
}
