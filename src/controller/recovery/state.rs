//! Everything that the recovery of one pipeline remembers. Pure: the operator and the simulation both feed it.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt;
use redrive_brokers::interface::{BrokerError, ScanError};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::recovery::attempt_memory::AttemptMemory;
use redrive_replay::recovery::count::DeadLetterCensus;
use redrive_replay::recovery::retry_breaker::RetryBreaker;
use redrive_replay::recovery::timing::{AttemptResult, RecoveryTiming};
use redrive_replay::recovery::traffic::TrafficSamples;
use redrive_replay::recovery::usual_traffic::UsualTraffic;
use redrive_replay::settings::thresholds::{
    HOLD_TIME, RATE_MEMORY, STATISTICS_INTERVAL, TEST_INTERVAL, TICK, WINDOW,
};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{
    DlqReplay, RecoveryOverload, RecoveryState, RecoveryStatus, RetryMode, RetryPipeline, Time,
};

use super::breaker;
use super::count::{CountRequest, CountedDeadLetters, OldUndated};
use super::decision::{Blockage, RecoveryFacts, RecoveryStep, UNREADABLE, decide};
use super::explanation::to_time;
use super::sampling::PipelineSample;
use crate::controller::consumer_verdicts::LastConsumerCheck;
use crate::controller::dlq_replay::recovery_inputs::RecoveryMemory;

/// What follows from one generation of a pipeline's spec.
struct CheckedRule {
    generation: Option<i64>,
    dlq: String,
    problem: Option<String>,
    retries: usize,
    /// Whether consumers acknowledge each message that they retry.
    acknowledges_retries: bool,
    /// The part of the connection Secret that says where messages are read.
    address_setting: &'static str,
}

impl CheckedRule {
    fn of(pipeline: &RetryPipeline) -> Self {
        let checked = pipeline.to_pipeline();
        let retries = checked.as_ref().map_or(0, |checked| checked.tiers.len());
        let problems = checked.and_then(|checked| pipeline.spec.recovery_settings(&checked)).err();
        Self {
            generation: pipeline.metadata.generation,
            dlq: pipeline.spec.dead_letter_name(),
            problem: problems.map(|all| Vec::from_iter(all.iter().map(ToString::to_string)).join("; ")),
            retries,
            acknowledges_retries: pipeline.spec.mode() == RetryMode::Application,
            address_setting: if pipeline.spec.broker.capabilities().kind == BrokerKind::RabbitMq {
                "amqpUri"
            } else {
                "the address"
            },
        }
    }
}

/// The automatic replay whose end was not seen yet.
struct OpenReplay {
    name: String,
    /// Whether recovery, and not a user, has cancelled it.
    is_cancelled: bool,
    is_plan_outdated: bool,
}

pub(crate) struct PipelineRecovery {
    rule: CheckedRule,
    traffic: TrafficSamples,
    is_sampled: bool,
    usual: UsualTraffic,
    pub(super) timing: RecoveryTiming,
    breaker: RetryBreaker,
    census: DeadLetterCensus,
    old_undated: Option<OldUndated>,
    attempts: AttemptMemory,
    /// Whether a message has lost its count of replays since the last complete read.
    headers_dropped: bool,
    overload: Option<RecoveryOverload>,
    /// The ends of the last rollout that was tested, and of a later one.
    tested_rollout: Option<Time>,
    untested_rollout: Option<Time>,
    is_result_unknown: bool,
    /// The names of the users' replays that withhold messages.
    withholding: BTreeSet<String>,
    failure: Option<Blockage>,
    /// Since when all samples have failed; `unread_since` is the same for counts.
    unsampled_since: Option<Timestamp>,
    unread_since: Option<Timestamp>,
    /// The first read shows whether recovery can work at all, so even an empty DLQ gets it.
    has_read: bool,
    replay: Option<OpenReplay>,
}

impl PipelineRecovery {
    /// Continues from the status and the `replays` of an earlier process.
    pub(crate) fn new(pipeline: &RetryPipeline, replays: &[&DlqReplay], now: Timestamp) -> Self {
        let status = pipeline.recovery_status().cloned().unwrap_or_default();
        let mut recovery = Self {
            rule: CheckedRule::of(pipeline),
            traffic: TrafficSamples::default(),
            is_sampled: false,
            usual: UsualTraffic::default(),
            timing: match pipeline.spec.broker.capabilities().kind {
                BrokerKind::Kafka | BrokerKind::Nats => RecoveryTiming::for_offsets(),
                BrokerKind::RabbitMq | BrokerKind::Sqs => RecoveryTiming::default(),
            },
            breaker: RetryBreaker::new(now),
            census: DeadLetterCensus::default(),
            old_undated: None,
            attempts: AttemptMemory::default(),
            headers_dropped: false,
            overload: status.overload,
            tested_rollout: status.tested_rollout,
            untested_rollout: None,
            is_result_unknown: false,
            withholding: BTreeSet::new(),
            failure: None,
            unsampled_since: None,
            unread_since: None,
            has_read: false,
            replay: None,
        };
        let Some(created) = status.last_attempt.map(|time| time.0) else { return recovery };
        let last = replays.iter().find(|replay| replay.metadata.name == status.replay);
        if last.and_then(|last| last.spec.recovery.as_ref()).is_none_or(|rule| !rule.others_succeed) {
            recovery.timing.assume_failing();
        }
        match last {
            Some(last) if status.state == RecoveryState::Replaying => {
                recovery.on_created(last.name_any(), created)
            }
            _ => {
                recovery.timing.on_replay_created(created);
                recovery
                    .timing
                    .on_replay_ended(last.and_then(|last| result_of(last)).unwrap_or_default(), created);
            }
        }
        recovery
    }

    /// The time until the next sample.
    pub(crate) fn interval(&self, pipeline: &RetryPipeline) -> Duration {
        let is_busy =
            self.replay.is_some() || self.timing.is_urgent() || pipeline.spec.breaker_mode().is_some();
        if is_busy { TICK } else { STATISTICS_INTERVAL }
    }

    pub(super) fn open_replay(&self) -> Option<&str> {
        self.replay.as_ref().map(|replay| replay.name.as_str())
    }

    pub(crate) fn memory(&self) -> RecoveryMemory {
        RecoveryMemory {
            old_undated: self.old_undated.as_ref().map(|old| old.messages.clone()),
            attempts: self.attempts.attempts(),
        }
    }

    pub(crate) fn on_sample(&mut self, sample: Result<Option<PipelineSample>, BrokerError>, now: Timestamp) {
        self.failure.take_if(|failure| failure.until.is_none_or(|until| until <= now));
        self.unsampled_since.take_if(|_| sample.is_ok());
        self.is_sampled = matches!(sample, Ok(Some(_)));
        match sample {
            Ok(Some(sample)) => {
                self.traffic.add_with_retries(sample.counters, sample.retrying);
                self.usual.add_unless_failing(sample.published_per_second, &self.traffic, now);
                if !self.rule.acknowledges_retries {
                    self.usual.add_counters(sample.counters);
                }
            }
            Ok(None) => self.traffic = TrafficSamples::default(),
            Err(error) if has_lasted(&mut self.unsampled_since, now) => {
                self.fail("BrokerError", format!("it can't read the broker's counters: {error}"), None);
            }
            Err(error) => {
                tracing::debug!(%error, "recovery can't read the broker's counters, and tries again")
            }
        }
        self.timing.observe(&self.traffic);
    }

    /// `None` if the DLQ is known to be empty, and needs no read.
    pub(crate) fn begin_count(&mut self, now: Timestamp) -> Option<CountRequest> {
        let is_empty = self.traffic.last().is_some_and(|sample| sample.dead_letters == 0);
        if is_empty && self.old_undated.is_none() {
            self.old_undated = Some(OldUndated::new(&self.rule.dlq, HashSet::new()));
        }
        let request = CountRequest {
            excused_since: self.timing.excused_since(),
            after_rollout: self.untested_rollout.as_ref().map(|end| end.0),
            old_undated: self.old_undated.clone(),
            headers_dropped: self.headers_dropped,
            remembered: self.attempts.attempts(),
            withheld: Arc::default(),
        };
        if is_empty && self.has_read && !self.headers_dropped {
            self.on_count(
                Ok(CountedDeadLetters { excused_since: request.excused_since, ..Default::default() }),
                now,
            );
            return None;
        }
        Some(request)
    }

    pub(crate) fn on_count(&mut self, result: Result<CountedDeadLetters, ScanError>, now: Timestamp) {
        self.unread_since.take_if(|_| result.is_ok());
        self.has_read |= result.is_ok();
        match result {
            // An outage has begun or ended during the read.
            Ok(counted) if counted.excused_since != self.timing.excused_since() => self.timing.forget_count(),
            Ok(CountedDeadLetters { mut census, took, old_undated, .. }) => {
                if self.attempts.on_read(std::mem::take(&mut census.unmarked), now) {
                    return self.timing.forget_count();
                }
                let retries = if self.rule.acknowledges_retries { self.rule.retries as u64 } else { 0 };
                self.timing.learn_acknowledgements(&census, retries);
                self.timing.on_count(census.count, took, now);
                if census.count.due + census.withheld == 0 {
                    self.tested_rollout = self.untested_rollout.take().or(self.tested_rollout.take());
                }
                self.is_result_unknown &= census.count.due > 0;
                self.headers_dropped &= old_undated.is_none();
                self.old_undated = old_undated.or(self.old_undated.take());
                self.census = DeadLetterCensus { undated: Vec::new(), ..census };
            }
            Err(ScanError::Cancelled) => {}
            Err(ScanError::Broker(error)) if error.concerns_connection() && !self.has_read => {
                let address = self.rule.address_setting;
                let message =
                    format!("{error}: check {address} and the credentials in the connection Secret");
                self.fail(UNREADABLE, message, Some(now.plus(TEST_INTERVAL)));
            }
            // Such as a survey that holds the lock for some seconds.
            Err(error) if error.can_pass() && !has_lasted(&mut self.unread_since, now) => {
                tracing::debug!(%error, "recovery can't read the queue, and tries again");
            }
            Err(error) => self.fail(UNREADABLE, error.to_string(), Some(now.plus(TEST_INTERVAL))),
        }
    }

    pub(crate) fn on_created(&mut self, name: String, now: Timestamp) {
        self.replay = Some(OpenReplay { name, is_cancelled: false, is_plan_outdated: false });
        self.timing.on_replay_created(now.to_whole_seconds());
    }

    /// Only a refusal is likely to last.
    pub(crate) fn on_failed_creation(
        &mut self,
        error: &dyn std::fmt::Display,
        is_forbidden: bool,
        now: Timestamp,
    ) {
        let advice = if is_forbidden { "; check its role" } else { "" };
        let delay = if is_forbidden { TEST_INTERVAL } else { WINDOW };
        let message = format!("the operator can't create a DlqReplay{advice}: {error}");
        self.fail("ReplayFailed", message, Some(now.plus(delay)));
    }

    /// Notices edits of the pipeline, and replays that begin or cease to withhold messages. Returns whether that
    /// outdates a running count.
    pub(crate) fn notice_changes(
        &mut self,
        pipeline: &RetryPipeline,
        replays: &[&DlqReplay],
        now: Timestamp,
    ) -> bool {
        let is_edited = self.rule.generation != pipeline.metadata.generation;
        if is_edited {
            self.rule = CheckedRule::of(pipeline);
            self.old_undated.take_if(|old| old.queue != self.rule.dlq);
            self.stand_back(now);
        }
        let withholding = replays.iter().filter(|replay| replay.withholds_messages());
        let before =
            std::mem::replace(&mut self.withholding, withholding.map(|one| one.name_any()).collect());
        if let Some(replay) = &mut self.replay {
            replay.is_plan_outdated |= !self.withholding.is_subset(&before);
        }
        if before != self.withholding {
            self.timing.forget_count();
        }
        let has_rollout = self.notice_rollout(pipeline, now);
        is_edited || has_rollout || before != self.withholding
    }

    /// Returns whether a rollout has ended that needs a test.
    fn notice_rollout(&mut self, pipeline: &RetryPipeline, now: Timestamp) -> bool {
        let untested = pipeline.last_rollout_end().filter(|end| Some(*end) > self.tested_rollout.as_ref());
        let is_new = untested.is_some() && untested != self.untested_rollout.as_ref();
        if is_new {
            self.untested_rollout = untested.cloned();
            self.timing.restart(true, now);
        }
        is_new
    }

    /// The next step, and the status to write before it.
    pub(crate) fn next_step(
        &mut self,
        pipeline: &RetryPipeline,
        replays: &[&DlqReplay],
        consumers: LastConsumerCheck,
        now: Timestamp,
    ) -> (RecoveryStep, Option<RecoveryStatus>) {
        self.track_replay(pipeline, replays, now);
        let open = replays.iter().filter(|replay| replay.summary().is_none() && !replay.spec.suspend);
        let moved = open.filter_map(|replay| Some(replay.progress()?.replayed.unsigned_abs())).max();
        self.usual.skip_replay(moved, now);
        // Without other evidence of an outage, the discount could hide all real successes, and open the breaker.
        let is_outage = self.timing.is_outage() || breaker::is_tripped(breaker::current(pipeline));
        self.breaker.set_failed_tests(if is_outage { self.timing.failed_tests(moved, now) } else { 0 });
        let (step, mut status) = decide(&RecoveryFacts {
            pipeline,
            replays,
            timing: &self.timing,
            usual: &self.usual,
            census: &self.census,
            overload: self.overload.as_ref(),
            untested_rollout: self.untested_rollout.as_ref(),
            invalid_rule: self.rule.problem.as_deref(),
            is_result_unknown: self.is_result_unknown,
            is_plan_outdated: self.replay.as_ref().is_some_and(|replay| replay.is_plan_outdated),
            failure: self.failure.as_ref(),
            now,
        });
        if let Some(status) = &mut status {
            let is_blocked = breaker::prevents_draining(pipeline, status, replays);
            let traffic = self.is_sampled.then_some(&self.traffic);
            let time = Time(now.to_whole_seconds());
            status.circuit_breaker = breaker::next(
                pipeline,
                &mut self.breaker,
                traffic,
                consumers,
                self.rule.retries,
                is_blocked,
                time,
            );
            status.undated =
                self.old_undated.as_ref().map(|old| old.status.clone()).or(status.undated.take());
            status.tested_rollout.clone_from(&self.tested_rollout);
            status.valid_until = valid_until(status, now);
        }
        match (&step, &mut self.replay) {
            (RecoveryStep::StandBack, _) => self.stand_back(now),
            (RecoveryStep::Cancel(_), Some(replay)) => replay.is_cancelled = true,
            _ => {}
        }
        (step, status)
    }

    /// Notices the start and the end of an automatic replay.
    fn track_replay(&mut self, pipeline: &RetryPipeline, replays: &[&DlqReplay], now: Timestamp) {
        if let Some(running) =
            replays.iter().find(|replay| replay.is_automatic() && replay.summary().is_none())
        {
            // A creation that has reported an error can still have succeeded.
            if self.replay.is_none() {
                self.on_created(running.name_any(), now);
            }
            return;
        }
        if let Some(open) = self.replay.take() {
            let ended = replays.iter().copied().find(|replay| replay.name_any() == open.name);
            self.on_ended(&open, ended, now);
            if let Some(ended) = ended.filter(|ended| ended.follows_rule(pipeline)) {
                self.remember_overload(pipeline, ended, now);
            }
        }
        self.overload.take_if(|overload| {
            let applies = pipeline.spec.recovery.as_ref().is_some_and(|rule| overload.applies_to(rule));
            !applies || overload.until.0 <= now
        });
    }

    /// `ended` is `None` if a user has deleted the replay.
    fn on_ended(&mut self, open: &OpenReplay, ended: Option<&DlqReplay>, now: Timestamp) {
        use ReplayReason::{ApprovalUnverifiable, Cancelled, Failed, PreflightFailed, Unroutable};
        let result = ended.and_then(result_of).unwrap_or_default();
        tracing::info!(replay = open.name, ?result, "an automatic replay has ended");
        self.timing.on_replay_ended(result, now);
        self.is_result_unknown = false;
        if let Some(progress) = ended.and_then(DlqReplay::progress) {
            self.headers_dropped |= progress.headers_dropped;
            self.attempts.on_replay_ended(progress.replayed.unsigned_abs(), progress.headers_dropped, now);
        }
        match ended.and_then(DlqReplay::summary).filter(|summary| summary.result != Cancelled) {
            None => self.timing.restart(open.is_cancelled, now),
            Some(summary)
                if matches!(summary.result, Failed | PreflightFailed | Unroutable | ApprovalUnverifiable) =>
            {
                let message =
                    format!("the replay {} ended as {}: {}", open.name, summary.result, summary.message);
                self.fail("ReplayFailed", message, Some(now.plus(HOLD_TIME)));
            }
            Some(_) => {
                let tested = ended.and_then(|replay| replay.spec.recovery.as_ref()?.after_rollout.clone());
                self.untested_rollout.take_if(|end| Some(&*end) <= tested.as_ref());
                self.tested_rollout = self.tested_rollout.take().max(tested);
                self.is_result_unknown = ended.and_then(|replay| replay.progress()?.unfinished).is_some()
            }
        }
    }

    fn remember_overload(&mut self, pipeline: &RetryPipeline, ended: &DlqReplay, now: Timestamp) {
        let Some(rate) = ended.progress().and_then(|progress| progress.harmful_rate) else { return };
        if let Some(limit) = self.usual.limit_below(rate.unsigned_abs())
            && let Some(until) = to_time(now.plus(RATE_MEMORY))
        {
            let pace = pipeline.spec.recovery.as_ref().and_then(|rule| rule.rate());
            self.overload = Some(RecoveryOverload { rate, limit: limit.cast_signed(), until, pace });
        }
    }

    /// Records a failure. Without a time, the next pass retries.
    fn fail(&mut self, reason: &'static str, message: String, until: Option<Timestamp>) {
        self.failure.get_or_insert(Blockage { reason, message, until });
    }

    fn stand_back(&mut self, now: Timestamp) {
        self.timing.restart(true, now);
        self.failure = None;
    }
}

/// A status with a next step is valid for a test interval after that step. It is renewed when half of that is left.
fn valid_until(status: &RecoveryStatus, now: Timestamp) -> Option<Time> {
    let is_working = status.state == RecoveryState::Replaying || status.reason == "Checking";
    let next_step = status.next_attempt.as_ref().map(|time| time.0).or(is_working.then_some(now))?.max(now);
    let latest = to_time(next_step.plus(TEST_INTERVAL));
    let earliest = to_time(next_step.plus(TEST_INTERVAL / 2));
    if (&earliest..=&latest).contains(&&status.valid_until) { status.valid_until.clone() } else { latest }
}

fn result_of(replay: &DlqReplay) -> Option<AttemptResult> {
    let progress = replay.progress()?;
    let planned = replay.plan()?.matching;
    let returned = progress.returned.unwrap_or_default();
    let succeeded = progress.replayed - returned - progress.unfinished.unwrap_or_default();
    Some(AttemptResult {
        // The last round of a cancelled replay has no result.
        succeeded: if replay.spec.cancel { 0 } else { succeeded.max(0).unsigned_abs() },
        returned: returned.unsigned_abs(),
        has_left_messages: progress.moved() + progress.failed + progress.skipped < planned,
    })
}

/// Records a failure, and returns whether failures have lasted long enough to be reported.
fn has_lasted(since: &mut Option<Timestamp>, now: Timestamp) -> bool {
    now.elapsed_since(*since.get_or_insert(now)) >= TEST_INTERVAL
}
