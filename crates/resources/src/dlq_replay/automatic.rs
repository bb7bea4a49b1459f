//! The replay that a recovery rule creates. It follows from the rule alone, so that any other one can be refused.

use std::collections::HashSet;
use std::sync::Arc;

use kube::ResourceExt;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::recovery::undated;
use redrive_replay::results::progress::FailureTime;
use redrive_replay::run::ReplayStage;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::spec::Mode;
use redrive_topology::validate::Problem;

use super::run::DEFAULT_DEADLINE;
use super::run::numbers::DEFAULT_RATE;
use super::run::originals::KEEP_ORIGINALS_FIELD;
use super::{DlqReplay, DlqReplaySpec, PipelineRef, ReplayRecovery, RunName};
use crate::annotations::REPLAY_FINALIZER;
use crate::conditions::ReplayReason;
use crate::rules::{BREAKER_NEEDS_RETRIES, RECOVERY_NEEDS_TARGET};
use crate::{
    Duration, Guard, OnFailure, Pace, QueueRole, RecoveryOverload, ReplayFrom, ReplayOperation, RetryMode,
    RetryPipeline, RetryPipelineSpec,
};

const TIME_TO_LIVE: Duration = Duration::from_secs(24 * 3_600);

impl RetryPipelineSpec {
    /// The replay of the recovery rule, if there is a rule, for the pipeline with this name.
    #[must_use]
    pub fn automatic_replay(&self, name: &str, others_succeed: bool) -> Option<DlqReplaySpec> {
        self.replay_of_rule(name, ReplayRecovery { others_succeed, ..ReplayRecovery::default() }, None, None)
    }

    /// Like [`Self::automatic_replay`], with all values that the operator has `observed`. A rule without a rate gets
    /// `rate_limit`. Any rate stays below that of an `overload`.
    pub fn replay_of_rule(
        &self,
        name: &str,
        observed: ReplayRecovery,
        rate_limit: Option<i32>,
        overload: Option<&RecoveryOverload>,
    ) -> Option<DlqReplaySpec> {
        let rule = self.recovery.as_ref()?;
        let mut pace = rule.pace.clone().unwrap_or_default();
        let max_rate = self.replay_policy.clone().unwrap_or_default().resolved().max_rate;
        let rate = pace.messages_per_second.unwrap_or(rate_limit.unwrap_or(DEFAULT_RATE).min(max_rate));
        let rate = overload
            .filter(|overload| overload.applies_to(rule))
            .map_or(rate, |overload| overload.limit.min(rate));
        if let Some(ramp) = pace.ramp.as_mut().filter(|_| rate_limit.is_some()) {
            ramp.from = ramp.from.min(rate);
        }
        Some(DlqReplaySpec {
            pipeline_ref: PipelineRef { name: name.to_owned() },
            select: rule.select.clone(),
            pace: Some(Pace { messages_per_second: Some(rate), ..pace }),
            // The last round has waited for the returns.
            guard: Some(Guard { wait_for_returns: Some(Duration::from_secs(0)), ..Guard::default() }),
            justification: "automatic recovery, by spec.recovery of the pipeline".to_owned(),
            // The test, two steps of the rate and the last round each wait for their results.
            deadline: rule
                .failure_time
                .map(|time| Duration::from_millis(DEFAULT_DEADLINE.as_millis() + 4 * time.as_millis())),
            ttl_after_finished: Some(TIME_TO_LIVE),
            recovery: Some(ReplayRecovery {
                delays: rule.delays(),
                include_unknown_age: rule.include_unknown_age,
                ..observed
            }),
            ..DlqReplaySpec::default()
        })
    }

    /// The run of the recovery rule's replay, if there is a rule.
    ///
    /// # Errors
    /// All problems of the rule, each with its field in the pipeline.
    pub fn recovery_settings(&self, pipeline: &Pipeline) -> Result<Option<RunSettings>, Vec<Problem>> {
        let Some(replay) = self.automatic_replay("", false) else { return Ok(None) };
        let problem =
            |field: &str, message: &str| Problem { field: field.to_owned(), message: message.to_owned() };
        if self.breaker_mode().is_some() && self.mode() != RetryMode::Broker {
            return Err(vec![problem("recovery.circuitBreaker", BREAKER_NEEDS_RETRIES)]);
        }
        let in_rule = |found: Problem| match found.field.as_str() {
            "to" => problem("recovery", RECOVERY_NEEDS_TARGET),
            KEEP_ORIGINALS_FIELD => problem("replayPolicy.originalsQueue", &found.message),
            field => problem(&format!("recovery.{field}"), &found.message),
        };
        self.refuse_inapplicable_fields(&replay)
            .map_err(|problems| Vec::from_iter(problems.into_iter().map(in_rule)))?;
        let name = RunName { namespace: "", name: "", uid: "" };
        let run =
            replay.to_pipeline_settings(name, pipeline, &[], &self.replay_policy.clone().unwrap_or_default());
        let run = run.and_then(|mut run| {
            self.choose_originals(&mut run, pipeline).map(|()| run).map_err(|problem| vec![problem])
        });
        if run.as_ref().is_ok_and(|run| {
            run.criteria.recovery_scope.includes_unknown_age && run.criteria.selects_by_time()
        }) {
            let why = "recovery.select has an age or a time, which no message of unknown age matches: remove one of the two";
            return Err(vec![problem("recovery.includeUnknownAge", why)]);
        }
        run.map(Some).map_err(|problems| problems.into_iter().map(in_rule).collect())
    }
}

impl RetryPipeline {
    /// Adds what an adaptive replay needs to know about this pipeline.
    pub(super) fn complete_settings(
        &self,
        replay: &DlqReplaySpec,
        checked: &Pipeline,
        settings: &mut RunSettings,
    ) {
        settings.failure_time = self.failure_time(replay, checked);
        settings.wakes_consumers = replay.reaches_consumer_pods(self);
        let Some(observed) = &replay.recovery else { return };
        settings.recovery.after_rollout = observed.after_rollout.as_ref().map(|time| time.0);
        settings.recovery.default_limit = observed.default_limit.map(i32::unsigned_abs);
        if self.spec.breaker_mode().is_some() {
            settings.recovery.skippable_retries = checked.tiers.len() as u64;
        }
        settings.recovery.follows_overload =
            self.recovery_status().is_some_and(|status| status.overload.is_some());
        let stored = self.recovery_status().and_then(|status| status.undated.as_ref());
        if stored.is_some_and(|stored| stored.digest == undated::digest(&checked.dlq, &HashSet::new())) {
            settings.recovery.old_undated = Some(Arc::default());
        }
    }

    /// The retry queues that the messages of a replay pass if they fail. `None` if they are not retried.
    pub fn retry_queues_of(&self, replay: &DlqReplaySpec) -> Option<Vec<String>> {
        let has_retries = match self.spec.mode() {
            RetryMode::None => false,
            RetryMode::Broker => replay.on_failure == Some(OnFailure::Retry),
            _ => true,
        };
        let queues = self.status.iter().flat_map(|status| &status.queues);
        has_retries.then(|| {
            queues.filter(|queue| queue.role == QueueRole::Retry).map(|queue| queue.name.clone()).collect()
        })
    }

    fn failure_time(&self, replay: &DlqReplaySpec, checked: &Pipeline) -> FailureTime {
        if let Some(time) = self.spec.recovery.as_ref().and_then(|rule| rule.failure_time) {
            return FailureTime::Stated(time.to_std());
        }
        let millis = match checked.spec.mode {
            _ if self.retry_queues_of(replay).is_none() => 0,
            Mode::Native { min, max, attempts } => {
                (1..=attempts).map(|attempt| min.saturating_mul(attempt).min(max)).sum()
            }
            _ => checked.tiers.iter().map(|tier| tier.delay).sum(),
        };
        FailureTime::InQueues(Duration::from_millis(millis).to_std())
    }
}

impl DlqReplay {
    /// Whether it reads its queue, or is about to.
    pub fn needs_queue(&self) -> bool {
        let is_waiting =
            matches!(self.phase(), Some(ReplayReason::AwaitingApproval | ReplayReason::Scheduled))
                || (self.spec.suspend && self.stage().is_none_or(ReplayStage::has_released_queue));
        self.summary().is_none() && !is_waiting && !self.awaits_results()
    }

    /// Whether recovery must leave the planned messages, but may move others: a user has paused this replay, or it is a
    /// discard, set-aside or edit that awaits approval or was rejected. A paused discard keeps the whole queue.
    pub fn withholds_messages(&self) -> bool {
        if self.is_rejected() {
            return true;
        }
        if self.is_automatic() || self.summary().is_some() {
            return false;
        }
        if self.spec.suspend {
            let has_released_queue = self.stage().is_some_and(ReplayStage::has_released_queue);
            return has_released_queue && self.spec.operation() != ReplayOperation::Discard;
        }
        self.phase() == Some(ReplayReason::AwaitingApproval) && self.opposes_recovery()
    }

    /// Whether it asks for something other than an unchanged replay of messages in the DLQ.
    fn opposes_recovery(&self) -> bool {
        (self.spec.operation() != ReplayOperation::Replay || self.spec.edit().is_some())
            && self.spec.from() == (ReplayFrom::DeadLetter {})
    }

    /// Whether such a request was cancelled instead of approved. The finalizer keeps its plan until it is deleted. A plan
    /// that its requester has not started is no request yet.
    pub fn is_rejected(&self) -> bool {
        self.spec.cancel
            && self.lacks_approval()
            && self.opposes_recovery()
            && (!self.spec.suspend || self.rejected_by().is_some())
            && self.finalizers().iter().any(|finalizer| finalizer == REPLAY_FINALIZER)
    }

    /// Whether the pipeline's current rule would create this replay. Users may only suspend or cancel it.
    #[must_use]
    pub fn follows_rule(&self, pipeline: &RetryPipeline) -> bool {
        let own = DlqReplaySpec {
            requested_by: None,
            suspend: false,
            cancel: false,
            cancel_reason: None,
            ..self.spec.clone()
        };
        // An outdated CRD drops the field of the status.
        let announced = pipeline.recovery_status().and_then(|status| status.rate_limit);
        let rate_limit = announced.or(own.rate());
        let overload = pipeline.recovery_status().and_then(|status| status.overload.as_ref());
        let by_rule =
            |observed| pipeline.spec.replay_of_rule(&own.pipeline_ref.name, observed, rate_limit, overload);
        own.recovery.clone().and_then(by_rule).as_ref() == Some(&own)
    }
}

impl DlqReplaySpec {
    pub fn rate(&self) -> Option<i32> {
        self.pace.as_ref()?.messages_per_second
    }
}
