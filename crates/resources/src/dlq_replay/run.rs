//! Converts a replay's spec to a run: checked against its pipeline, with every documented default filled in.

mod inapplicable;
pub(super) mod numbers;
pub(super) mod originals;
mod other_work_queue;
mod places;
mod topics;

use crate::ReplayTo;
use kube::ResourceExt;
use redrive_dead_letter::compatibility::CompatibilityRules;
use redrive_dead_letter::framework::{FrameworkTable, is_retry_state_header};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::header_types::HeaderTypes;
use redrive_dead_letter::pipeline_queues::{OWN_HEADERS, PipelineQueues};
use redrive_dead_letter::rewriting::{FailureHandling, IdempotencyHeader, Rewriting};
use redrive_dead_letter::words::BrokerWords;
use redrive_dead_letter::{cause, rewrite};
use redrive_replay::plan::preflight::RequestedRun;
use redrive_replay::plan::settings::{RunSettings, without_error_texts};
use redrive_replay::selection::schedule::{RecoverySchedule, RecoveryScope};
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings as replay;
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use redrive_topology::pipeline::Pipeline;
use redrive_topology::read_safety::ReaderOptions;
use redrive_topology::validate::Problem;

use self::places::ReplayPlaces;
use super::{DlqReplay, DlqReplaySpec, Expiration, OnFailure, Selection};
use crate::conditions::MAX_MESSAGE;
use crate::{Duration, MissingSettings, ReplayOperation, ReplayPolicy, RetryPipeline, rules};

/// The default of `select.scanLimit`.
const DEFAULT_SCAN: i64 = 1_000_000;

/// The default of `maxReplaysPerMessage`.
const DEFAULT_REPLAYS: i32 = 3;

/// The default of `deadline`, unless the plan needs longer.
pub(super) const DEFAULT_DEADLINE: Duration = Duration::from_secs(3_600);

/// The resource that a run belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunName<'a> {
    /// The replay's namespace.
    pub namespace: &'a str,
    /// The replay's name.
    pub name: &'a str,
    /// The replay's UID.
    pub uid: &'a str,
}

/// Why no run can be built from a replay and its pipeline.
#[derive(Debug, thiserror::Error)]
pub enum InvalidRun {
    #[error("in the pipeline, {}", joined(.0))]
    Pipeline(Vec<Problem>),
    #[error("{}", joined(.0))]
    Replay(Vec<Problem>),
    /// As `Replay`, and other settings of the pipeline would remove some of the problems.
    #[error("{}. {missing}", joined(.problems))]
    Forbidden { problems: Vec<Problem>, missing: Box<MissingSettings> },
    #[error("{}", .names.describe_problems(.problems))]
    WithoutPipeline { problems: Vec<Problem>, names: SettingNames },
}

impl InvalidRun {
    /// Shortens the problems instead of the command, which would be useless without its end.
    pub fn to_condition_message(&self) -> String {
        let message = self.to_string();
        match self {
            Self::Forbidden { missing, .. } if message.len() > MAX_MESSAGE => {
                let remedy = format!("… {}", missing.describe_patch());
                let end = message.floor_char_boundary(MAX_MESSAGE.saturating_sub(remedy.len()));
                format!("{}{remedy}", &message[..end])
            }
            _ => message,
        }
    }
}

fn joined(problems: &[Problem]) -> String {
    problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

impl DlqReplay {
    pub fn to_settings(&self, pipeline: &RetryPipeline) -> Result<RunSettings, InvalidRun> {
        let spec = self.spec.within_max_rate(&pipeline.spec.replay_policy.clone().unwrap_or_default());
        Self { metadata: self.metadata.clone(), spec, status: None }.to_uncapped_settings(pipeline)
    }

    /// As [`Self::to_settings`], but a rate above the pipeline's limit is a problem.
    pub fn to_uncapped_settings(&self, pipeline: &RetryPipeline) -> Result<RunSettings, InvalidRun> {
        let spec = &self.spec.routed(&pipeline.spec);
        let mut checked = pipeline.to_pipeline().map_err(InvalidRun::Pipeline)?;
        // The operator declares the parking lot for the first replay that needs it.
        checked.spec.dead_letter.parking_lot |=
            spec.to() == (ReplayTo::ParkingLot {}) && pipeline.spec.allows_parking_lot();
        let with_patch = |problems| match pipeline.missing_settings(&spec.policy_needs(pipeline)) {
            Some(missing) => InvalidRun::Forbidden { problems, missing: Box::new(missing) },
            None => InvalidRun::Replay(problems),
        };
        pipeline.spec.refuse_inapplicable_fields(spec).map_err(with_patch)?;
        let mut policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
        let targets = policy.resolved().allowed_targets.into_iter();
        policy.allowed_targets =
            Some(targets.filter(|kind| pipeline.spec.broker_has_target(*kind)).collect());
        let namespace = self.namespace().unwrap_or_default();
        let uid = self.uid().unwrap_or_default();
        let name = RunName { namespace: &namespace, name: &self.name_any(), uid: &uid };
        let settings = spec.to_pipeline_settings(name, &checked, &pipeline.dead_letter_queues(), &policy);
        let settings = settings.and_then(|settings| settings.with_frameworks(pipeline.frameworks()));
        let mut settings = settings.map_err(with_patch)?;
        pipeline.spec.vhost().clone_into(&mut settings.vhost);
        settings.audit_key = pipeline.spec.audited_key();
        settings.reader.allows_unknown = pipeline.spec.reader_options().allows_unknown;
        pipeline
            .spec
            .choose_originals(&mut settings, &checked)
            .map_err(|problem| InvalidRun::Replay(vec![problem]))?;
        pipeline.spec.adapt_to_topics(spec, &checked, &mut settings);
        pipeline.complete_settings(spec, &checked, &mut settings);
        Ok(settings)
    }
}

impl ReplayOperation {
    pub fn of(run: &RunSettings) -> Self {
        match run.target {
            _ if run.undone_replay.is_some() => Self::Undo,
            replay::ReplayTarget::Discard => Self::Discard,
            _ if run.compatibility.only_stores => Self::SetAside,
            _ => Self::Replay,
        }
    }
}

impl DlqReplaySpec {
    /// The settings for a pipeline and its policy, without the vhost. `listed` are the queues of dead letters in its
    /// status. Returns all problems of the spec, each with what to write instead.
    pub fn to_pipeline_settings(
        &self,
        name: RunName<'_>,
        pipeline: &Pipeline,
        listed: &[&str],
        policy: &ReplayPolicy,
    ) -> Result<RunSettings, Vec<Problem>> {
        let places = ReplayPlaces::of_pipeline(self, pipeline, listed, policy);
        self.to_settings(name, places, policy, SettingNames::Fields)
    }

    /// The settings for the messages of `work_queue` in a queue without a pipeline, without the vhost. The worker keeps
    /// no originals, because the caller archives them.
    pub fn to_direct_settings(
        &self,
        name: RunName<'_>,
        queue: &str,
        work_queue: &str,
        names: SettingNames,
        words: BrokerWords,
    ) -> Result<RunSettings, InvalidRun> {
        // Only the broker user's permissions apply.
        let policy = ReplayPolicy {
            max_rate: Some(i32::MAX),
            allow_body: true,
            allow_edit: true,
            ..ReplayPolicy::default()
        };
        let places = ReplayPlaces::without_pipeline(&self.to(), queue, work_queue, names, words);
        self.to_settings(name, places, &policy, names)
            .map_err(|problems| InvalidRun::WithoutPipeline { problems, names })
    }

    fn compatibility_rules(&self) -> CompatibilityRules {
        CompatibilityRules {
            only_stores: matches!(self.operation(), ReplayOperation::SetAside | ReplayOperation::Undo),
            allows_incompatible: self.allow_incompatible,
        }
    }

    fn to_settings(
        &self,
        name: RunName<'_>,
        mut places: ReplayPlaces,
        policy: &ReplayPolicy,
        names: SettingNames,
    ) -> Result<RunSettings, Vec<Problem>> {
        let mut problems = std::mem::take(&mut places.problems);
        let select = self.select.clone().unwrap_or_default();
        let mut criteria = select.to_criteria(places.queues.clone(), policy.allow_body, names, &mut problems);
        let rewriting = self.rewriting(name, &places, &mut problems);
        criteria.recovery = self.recovery_schedule(rewriting.replay_limit_queue.is_some());
        criteria.recovery_scope = self.recovery_scope(places.has_native_retries);
        let limits = self.limits(&mut problems);
        let mut edit = collected(self.to_edit(policy), &mut problems).flatten();
        if self.string_headers || policy.string_headers {
            edit.get_or_insert_default().header_types = HeaderTypes::Strings;
        }
        let pace = collected(self.validate_pace(policy, names), &mut problems);
        let guard = collected(self.validate_guard(names), &mut problems);
        let replay_exchange = places.replay_exchange();
        let parts = (places.from, places.target, pace, guard, problems.is_empty());
        let (Some(from), Some(target), Some(pace), Some(guard), true) = parts else { return Err(problems) };
        let asked = RequestedRun {
            allow_fanout: self.allow_fanout,
            keep_expiration: rewriting.keep_expiration,
            deadline: limits.deadline,
            scan_limit: limits.scan,
        };
        Ok(RunSettings {
            vhost: String::new(),
            failure_queues: places.failure_queues,
            replay_exchange,
            from,
            target,
            criteria,
            outdated: self.outdated_selector(policy.messages_are),
            allow_body: policy.allow_body,
            frameworks: FrameworkTable::default(),
            audit_headers: without_error_texts(&policy.audit_headers, FrameworkTable::BUILT_IN),
            audit_key: None,
            external_dlq: places.external_dlq,
            rewriting,
            edit,
            originals: None,
            kept_for: self.kept_for(),
            undone_replay: self.undone_replay().map(|undone| format!("{}/{undone}", name.namespace)),
            compatibility: self.compatibility_rules(),
            pace,
            is_adaptive: self.is_adaptive(),
            failure_time: Default::default(),
            wakes_consumers: false,
            recovery: Default::default(),
            withheld: Default::default(),
            moved_before: Default::default(),
            has_own_deadline: self.deadline.is_some(),
            planned: Default::default(),
            requires_work_queue: false,
            guard,
            limits,
            asked,
            immutable: self.immutable(),
            accepted_losses: self.accept_loss.iter().map(|loss| (*loss).into()).collect(),
            reader: ReaderOptions { allows_unknown: false, is_periodic: self.is_adaptive() },
            names,
        })
    }

    /// The immutable fields of this spec, in canonical form: everything except suspend, cancel, pace, guard and
    /// approval.
    pub fn immutable(&self) -> String {
        let immutable = Self {
            suspend: false,
            cancel: false,
            cancel_reason: None,
            pace: None,
            guard: None,
            approval: None,
            ..self.clone()
        };
        // Earlier versions don't know the account, and have to compute the same hashes after a rollback.
        let immutable = Self { requester_account: None, ..immutable };
        // A struct of strings and numbers always serializes to JSON.
        serde_json::to_string(&immutable).unwrap_or_default()
    }

    /// What makes two replays of one name the same replay: the immutable fields, except those that only describe the
    /// request or limit its time.
    pub fn job(&self) -> String {
        let job = Self {
            justification: String::new(),
            requested_by: None,
            deadline: None,
            plan_expires_after: None,
            ttl_after_finished: None,
            ..self.clone()
        };
        job.immutable()
    }

    fn recovery_schedule(&self, has_quarantine: bool) -> Option<RecoverySchedule> {
        self.recovery.as_ref().map(|recovery| RecoverySchedule {
            delays: recovery.delays.iter().map(|delay| delay.to_std()).collect(),
            others_succeed: recovery.others_succeed,
            has_quarantine,
        })
    }

    fn recovery_scope(&self, has_native_retries: bool) -> RecoveryScope {
        let recovery = self.recovery.clone().unwrap_or_default();
        RecoveryScope {
            includes_unknown_age: recovery.include_unknown_age,
            includes_delivery_limit: has_native_retries,
            excused_since: recovery.excused_since.map(|time| time.0),
            searches_all: recovery.searches_all,
            recent_successes: recovery.recent_successes.unwrap_or_default().unsigned_abs(),
        }
    }

    fn rewriting(&self, name: RunName<'_>, places: &ReplayPlaces, problems: &mut Vec<Problem>) -> Rewriting {
        let replays = self.max_replays_per_message.unwrap_or(DEFAULT_REPLAYS);
        let max_replays = numbers::within(problems, "maxReplaysPerMessage", replays, 1, 100);
        Rewriting {
            request: format!("{}/{}", name.namespace, name.name),
            work_queue: places.work_queue.clone(),
            run: name.uid.to_owned(),
            on_failure: match self.on_failure.unwrap_or_default() {
                OnFailure::DeadLetter => FailureHandling::DeadLetter,
                OnFailure::Retry => FailureHandling::Retry,
            },
            keep_expiration: self.expiration.unwrap_or_default() == Expiration::Keep,
            idempotency: self.idempotency(problems),
            max_replays,
            replay_limit_queue: places.replay_limit_queue.clone(),
        }
    }

    fn idempotency(&self, problems: &mut Vec<Problem>) -> Option<IdempotencyHeader> {
        let idempotency = self.idempotency.as_ref()?;
        let header = &idempotency.header;
        let is_taken = header.starts_with(OWN_HEADERS)
            || header.starts_with("x-death")
            || is_retry_state_header(header)
            || rewrite::STRIPPED.contains(&header.as_str()) && header != "x-deduplication-header";
        if is_taken {
            let message = format!(
                "{header:?} is a header that a replay writes or removes itself: choose another one, such as x-idempotency-key"
            );
            add(problems, "idempotency.header", message);
        }
        Some(IdempotencyHeader { header: header.clone(), generate: idempotency.generate })
    }

    /// The deadline before a plan has extended it.
    #[must_use]
    pub fn time_limit(&self) -> std::time::Duration {
        self.deadline.unwrap_or(DEFAULT_DEADLINE).to_std()
    }

    /// How many messages the replay reads at most.
    #[must_use]
    pub fn scan_limit(&self) -> i64 {
        self.select.as_ref().and_then(|select| select.scan_limit).unwrap_or(DEFAULT_SCAN)
    }

    fn limits(&self, problems: &mut Vec<Problem>) -> replay::Limits {
        let select = self.select.clone().unwrap_or_default();
        let limit = select.limit.map(|limit| numbers::positive(problems, "select.limit", limit));
        let approved = self
            .approval
            .as_ref()
            .map(|approval| numbers::positive(problems, "approval.maxMessages", approval.max_messages));
        let scan = self.scan_limit();
        let deadline = self.time_limit();
        if deadline.is_zero() {
            add(problems, "deadline", "0s is too short: write a longer duration, such as 1h");
        }
        replay::Limits {
            messages: limit.into_iter().chain(approved).min(),
            scan: numbers::positive(problems, "select.scanLimit", scan),
            deadline,
            // The broker's setting, which is known after the preflight.
            consumer_timeout: None,
            unselected: 0,
            resources: replay::ReadResources::default(),
        }
    }
}

impl Selection {
    /// The criteria for the queues of a pipeline. Adds their errors to `problems`.
    pub fn to_criteria(
        &self,
        queues: PipelineQueues,
        allow_body: bool,
        names: SettingNames,
        problems: &mut Vec<Problem>,
    ) -> Criteria {
        let fingerprints: Result<Vec<Fingerprint>, _> =
            self.fingerprints.iter().map(|text| text.parse()).collect();
        let fingerprints =
            fingerprints.inspect_err(|error| add(problems, "select.fingerprints", error.to_string()));
        let criteria = Criteria {
            fingerprints: fingerprints.unwrap_or_default(),
            failed_after: self.failed_after.as_ref().map(|time| time.0),
            failed_before: self.failed_before.as_ref().map(|time| time.0),
            headers: self.headers.clone(),
            reasons: self.reasons.iter().map(|reason| reason.as_str().to_owned()).collect(),
            first_death_queues: self.first_death_queues.iter().cloned().collect(),
            routing_keys: self.routing_keys.clone(),
            message_ids: self.message_ids.iter().cloned().collect(),
            older_than: self.older_than.map(Duration::to_std),
            newer_than: self.newer_than.map(Duration::to_std),
            expression: self.expression.clone(),
            causes: self.causes.iter().cloned().collect(),
            queues,
            recovery: None,
            recovery_scope: RecoveryScope::default(),
        };
        if !self.causes.iter().all(|id| cause::is_id(id)) {
            add(problems, "select.causes", rules::NO_CAUSE_ID);
        }
        if criteria.failed_before.is_some() && criteria.failed_after >= criteria.failed_before {
            add(problems, "select.failedBefore", rules::describe_empty_period(names));
        }
        for field in &self.empty_fields {
            let message = "has no value, and would select all messages: give it a value, or leave it out";
            add(problems, &format!("select.{field}"), message);
        }
        if let Err(error) = CompiledSelection::new(criteria.clone(), allow_body) {
            add(problems, "select.expression", error.to_string());
        }
        if let (Some(older), Some(newer)) = (self.older_than, self.newer_than)
            && older >= newer
        {
            let message = format!(
                "nothing is older than {older} and newer than {newer}: write a {} above {older}",
                names.short_name(NamedSetting::NEWER_THAN)
            );
            add(problems, "select.newerThan", message);
        }
        criteria
    }
}

fn add(problems: &mut Vec<Problem>, field: &str, message: impl Into<String>) {
    problems.push(Problem { field: field.to_owned(), message: message.into() });
}

/// The value, or `None` after adding its errors to `problems`.
fn collected<T>(result: Result<T, Vec<Problem>>, problems: &mut Vec<Problem>) -> Option<T> {
    result.map_err(|found| problems.extend(found)).ok()
}

#[cfg(test)]
mod tests;
