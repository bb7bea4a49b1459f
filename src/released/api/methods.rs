//! The released methods of the frozen copies. Only those that return a reference don't delegate.

use redrive_replay::plan::PlannedReplay;
use redrive_replay::released::built_in_frameworks::is_error_text;
use redrive_replay::settings::{RunGuard, RunPace};
use redrive_topology::spec::PipelineSpec;
use redrive_topology::validate::Problem;
use serde::{Deserializer, Serializer};

use super::frozen::Frozen;
use super::types::{
    DlqReplay, DlqReplaySpec, Recovery, RecoveryStatus, ReplayPlan, ReplayPolicy, ReplayProgress,
    ReplaySummary, RetryPipeline, RetryPipelineSpec,
};
use crate::resources::conditions::{ReplayCondition, ReplayReason};
use crate::resources::{
    self, Admission, BreakerMode, Broker, Condition, DeletionPolicy, DriftPolicy, Duration,
    EffectiveReplayPolicy, ReplayFrom, ReplayTo, RetryMode,
};

impl DlqReplay {
    /// The condition `Succeeded`.
    pub fn succeeded(&self) -> Option<&Condition> {
        let conditions = &self.status.as_ref()?.conditions;
        conditions.iter().find(|condition| condition.type_ == ReplayCondition::Succeeded.as_str())
    }

    /// Why the replay may move messages, once it has started.
    pub fn admission(&self) -> Option<&Admission> {
        self.status.as_ref()?.admission.as_ref()
    }

    /// How the replay has ended, if it has.
    pub fn summary(&self) -> Option<&ReplaySummary> {
        self.status.as_ref()?.summary.as_ref()
    }

    /// The message of the plan's finding with this name.
    pub fn finding(&self, check: &str) -> Option<&str> {
        let findings = &self.status.as_ref()?.plan.as_ref()?.findings;
        findings.iter().find(|finding| finding.check == check).map(|finding| finding.message.as_str())
    }

    /// The reason of the condition `Succeeded`.
    pub fn phase(&self) -> Option<ReplayReason> {
        self.to_current().phase()
    }

    /// The phase with its cause.
    pub fn describe_phase(&self) -> String {
        self.to_current().describe_phase()
    }

    /// Whether the pipeline's recovery rule has created it.
    pub fn is_automatic(&self) -> bool {
        self.to_current().is_automatic()
    }

    /// Whether it is an automatic replay that matches the pipeline's recovery rule.
    pub fn follows_rule(&self, pipeline: &RetryPipeline) -> bool {
        self.to_current().follows_rule(&pipeline.to_current())
    }

    /// The maximum number of messages that it may move.
    pub fn message_limit(&self) -> Option<i64> {
        self.to_current().message_limit()
    }

    /// How many messages its plan selects.
    pub fn planned_matches(&self) -> Option<i64> {
        self.to_current().planned_matches()
    }

    /// How many messages of the queue its plan did not select.
    pub fn unselected(&self) -> i64 {
        self.to_current().unselected()
    }

    /// How many selected messages stay in the queue if it ends with this result.
    pub fn stayed(&self, result: ReplayReason) -> Option<i64> {
        self.to_current().stayed(result)
    }
}

impl DlqReplaySpec {
    /// The queue to read from.
    pub fn from(&self) -> ReplayFrom {
        self.to_current().from()
    }

    /// Where messages move to, with or without an edit.
    pub fn to(&self) -> ReplayTo {
        self.to_current().to()
    }

    /// The hash of `spec.from`; `None` for the dead-letter queue.
    pub fn queue_hash(&self) -> Option<String> {
        self.to_current().queue_hash()
    }

    /// The immutable fields, in canonical form.
    pub fn immutable(&self) -> String {
        self.to_current().immutable()
    }

    /// The maximum duration of the run.
    pub fn time_limit(&self) -> std::time::Duration {
        self.to_current().time_limit()
    }

    /// The maximum number of messages to read.
    pub fn scan_limit(&self) -> i64 {
        self.to_current().scan_limit()
    }

    /// The validated pace.
    pub fn to_pace(&self, policy: &ReplayPolicy) -> Result<RunPace, Vec<Problem>> {
        self.to_current().to_pace(&policy.to_current())
    }

    /// The validated settings of the replay guard.
    pub fn to_guard(&self) -> Result<RunGuard, Vec<Problem>> {
        self.to_current().to_guard()
    }
}

impl From<PlannedReplay> for ReplayPlan {
    fn from(planned: PlannedReplay) -> Self {
        Self::from_current(planned.into())
    }
}

impl ReplayProgress {
    /// Messages that the replay has taken out of its queue.
    pub fn moved(&self) -> i64 {
        self.to_current().moved()
    }

    /// Messages that have left the queue in any way.
    pub fn gone(&self) -> i64 {
        self.to_current().gone()
    }
}

impl RetryPipeline {
    /// The state of recovery.
    pub fn recovery_status(&self) -> Option<&RecoveryStatus> {
        self.status.as_ref()?.recovery.as_ref()
    }

    /// The queues of dead letters that the status lists.
    pub fn dead_letter_queues(&self) -> Vec<&str> {
        let current = self.to_current();
        let names = current.dead_letter_queues();
        let queues = self.status.iter().flat_map(|status| &status.queues);
        queues.map(|queue| queue.name.as_str()).filter(|name| names.contains(name)).collect()
    }

    /// Whether the current spec is Ready, and the pipeline is neither suspended nor being deleted.
    pub fn is_ready(&self) -> bool {
        self.to_current().is_ready()
    }

    /// Whether the circuit breaker requires rejected messages to skip the retry queues.
    pub fn should_pause_retries(&self) -> bool {
        self.to_current().should_pause_retries()
    }

    /// Whether the status reports that rejected messages skip the retry queues.
    pub fn has_paused_retries(&self) -> bool {
        self.to_current().has_paused_retries()
    }
}

impl RetryPipelineSpec {
    /// The virtual host; empty if the broker has none.
    pub fn vhost(&self) -> &str {
        if self.broker.capabilities().has_vhosts { self.vhost.as_deref().unwrap_or("/") } else { "" }
    }

    /// The spec of the recovery rule's replay, if there is a rule.
    pub fn automatic_replay(&self, name: &str, others_succeed: bool) -> Option<DlqReplaySpec> {
        self.to_current().automatic_replay(name, others_succeed).map(DlqReplaySpec::from_current)
    }

    /// The spec as the input of `topology`.
    pub fn to_topology(&self) -> PipelineSpec {
        self.to_current().to_topology()
    }

    /// Whether a deletion of the resource has work on the broker.
    pub fn cleans_up(&self) -> bool {
        self.to_current().cleans_up()
    }

    /// The connection that replays use.
    pub fn broker_for_replays(&self) -> Broker {
        self.to_current().broker_for_replays()
    }

    /// The mode of the circuit breaker, if there is one.
    pub fn breaker_mode(&self) -> Option<BreakerMode> {
        self.to_current().breaker_mode()
    }

    /// What Redrive does if others change the pipeline's objects.
    pub fn drift_policy(&self) -> DriftPolicy {
        self.to_current().drift_policy()
    }

    /// What happens on the broker when the pipeline is deleted.
    pub fn deletion_policy(&self) -> DeletionPolicy {
        self.to_current().deletion_policy()
    }

    /// How failed messages are retried.
    pub fn mode(&self) -> RetryMode {
        self.to_current().mode()
    }

    /// Whether the dead-letter queue is External.
    pub fn has_external_dlq(&self) -> bool {
        self.to_current().has_external_dlq()
    }

    /// The name of the dead-letter queue, with its placeholder filled in.
    pub fn dead_letter_name(&self) -> String {
        self.to_current().dead_letter_name()
    }

    #[doc(hidden)]
    pub fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        resources::RetryPipelineSpec::serialize(&self.to_current(), serializer)
    }

    #[doc(hidden)]
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        resources::RetryPipelineSpec::deserialize(deserializer).map(Self::from_current)
    }
}

impl ReplayPolicy {
    /// The policy with all defaults.
    pub fn resolved(&self) -> EffectiveReplayPolicy {
        self.to_current().resolved()
    }

    /// The headers that plans and audit records contain.
    #[doc(hidden)]
    pub fn recorded_headers(&self) -> Vec<String> {
        self.audit_headers.iter().filter(|name| !is_error_text(name)).cloned().collect()
    }

    #[doc(hidden)]
    pub fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        resources::ReplayPolicy::serialize(&self.to_current(), serializer)
    }

    #[doc(hidden)]
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        resources::ReplayPolicy::deserialize(deserializer).map(Self::from_current)
    }
}

impl Recovery {
    /// The delays, with their default.
    pub fn delays(&self) -> Vec<Duration> {
        self.to_current().delays()
    }

    /// The first delay.
    pub fn first_delay(&self) -> Duration {
        self.to_current().first_delay()
    }
}
