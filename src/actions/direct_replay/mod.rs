//! Replays a queue without a cluster: the operator's plan and worker, with a `DlqReplay` that exists only in memory.
//!
//! A worker has one target, so a queue that several work queues share gets one part for each of them. A first read
//! assigns each selected message to exactly one part, by its fingerprint.

mod archive;
mod assignment;
mod files;
pub(crate) mod flag_names;
mod routes;
mod run;

use std::sync::{Arc, OnceLock};

use jiff::Timestamp;
use kube::ResourceExt;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use self::assignment::{AssignedMessages, TargetAssignment};
use self::files::WrittenArchive;
use super::create::generated_name;
use crate::actions::edit_examples::{EditExample, EditExampleCollector};
use crate::actions::missing::suggest_nearest;
use crate::actions::port_forward::ReachedBroker;
use crate::actions::readable_queue::ReadableQueue;
use crate::api::{
    DlqReplay, DlqReplaySpec, DlqReplayStatus, InvalidRun, ReplayPlan, ReplayPolicy, ReplayRun, ReplayTo,
    RetryPipeline, RunName, Severity,
};
use crate::brokers::interface::{BrokerError, ScanError};
use crate::brokers::rabbitmq::replay::ReplayedQueue;
use crate::brokers::rabbitmq::replay::scanner::{CoveredScan, LockPolicy, Scanner};
use crate::replay::pipeline_queues::PipelineQueues;
use crate::replay::plan::preflight::NO_CONSUMER_CHECK;
use crate::replay::rewrite::header;
use crate::replay::selection::{CompiledSelection, Criteria};
use crate::replay::vhost_routes::VhostRoutes;
use crate::replay_worker::plan::{INCOMPLETE_READ_CHECK, NewPlan, plan_with};
use crate::topology::names::is_replay_lock;
use crate::topology::read_safety::ReaderOptions;

pub(crate) use assignment::UnplannedMessages;

/// Takes the place of the namespace in headers and audit records. No namespace can have this name.
const NAMESPACE: &str = "redrive.cli";

#[derive(Debug, thiserror::Error)]
pub(crate) enum DirectReplayError {
    #[error(transparent)]
    Invalid(#[from] InvalidRun),
    #[error(transparent)]
    Scan(#[from] ScanError),
    #[error(transparent)]
    HasPipeline(routes::PipelineRefusal),
    #[error("{0}")]
    Unprepared(String),
}

impl From<BrokerError> for DirectReplayError {
    fn from(error: BrokerError) -> Self {
        Self::Scan(error.into())
    }
}

/// A planned replay. Planning writes nothing to the broker except the lock.
pub(crate) struct DirectReplay {
    pub(crate) name: String,
    pub(crate) parts: Vec<DirectReplayPart>,
    pub(crate) in_queue: u64,
    pub(crate) unplanned: UnplannedMessages,
    /// `None` without an edit.
    pub(crate) examples: Option<Vec<EditExample>>,
    from: ReplayedQueue,
    reader: ReaderOptions,
}

/// The messages for one target.
pub(crate) struct DirectReplayPart {
    /// The settings and the plan. `pipelineRef` names the queue that is read.
    pub(crate) replay: DlqReplay,
    run: ReplayRun,
    plan: NewPlan,
    /// Whether the target lacks the exchange through which messages keep their routing key.
    needs_exchange: bool,
    /// Set once the archive is complete.
    archive: OnceLock<WrittenArchive>,
}

impl DirectReplayPart {
    /// The exchange that [`DirectReplay::declare_exchanges`] adds.
    pub(crate) fn new_exchange(&self) -> Option<&str> {
        self.run.replay_exchange.as_deref().filter(|_| self.needs_exchange)
    }
}

impl DirectReplay {
    /// Plans the replay. `spec.to` must be the work queue, a queue or a discard.
    pub(crate) async fn plan(
        queue: &ReadableQueue,
        broker: &ReachedBroker,
        spec: &DlqReplaySpec,
        stop: &CancellationToken,
    ) -> Result<Self, DirectReplayError> {
        let endpoint = broker.endpoint.clone();
        let guard = broker.guard.clone();
        let stem = queue.name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
        let mut direct = Self {
            name: generated_name(&stem, Timestamp::now()).trim_start_matches('-').to_owned(),
            parts: Vec::new(),
            in_queue: 0,
            examples: None,
            unplanned: UnplannedMessages::default(),
            from: ReplayedQueue { endpoint, guard, vhost: queue.vhost.clone(), queue: queue.name.clone() },
            reader: ReaderOptions { is_periodic: spec.is_adaptive(), ..queue.reader },
        };
        let whole = direct.to_run(&DlqReplay::new(&direct.name, spec.clone()), "")?;
        let locked =
            ReadableQueue { lock_policy: LockPolicy::Required, reader: direct.reader, ..queue.clone() };
        let scanner = locked.open(broker, "redrive plan of a replay", stop).await?;
        let planned = Box::pin(direct.plan_parts(&scanner, queue, spec, whole, stop)).await;
        scanner.close().await;
        planned.map(|()| direct)
    }

    /// Whether a finding of a plan forbids the start.
    pub(crate) fn has_error(&self) -> bool {
        let plans = self.parts.iter().filter_map(|part| part.replay.plan());
        plans.flat_map(|plan| &plan.findings).any(|finding| finding.severity == Severity::Error)
    }

    async fn plan_parts(
        &mut self,
        scanner: &Scanner,
        queue: &ReadableQueue,
        spec: &DlqReplaySpec,
        whole: ReplayRun,
        stop: &CancellationToken,
    ) -> Result<(), DirectReplayError> {
        let management = scanner.preflight().management;
        let dlq = &whole.from;
        let observed = management.declarations(&self.from.vhost).await?;
        routes::refuse_managed_queue(&observed, dlq)?;
        // The same queues as in `redrive inspect --queue`, so that the cause ids are the same.
        let routes = Some(Arc::new(VhostRoutes::new(observed.clone(), dlq)));
        let criteria =
            Criteria { queues: PipelineQueues { routes, ..PipelineQueues::default() }, ..whole.criteria };
        let selection = CompiledSelection::new(criteria, true).map_err(ScanError::from)?;
        let queues = observed.queues.keys().filter(|name| *name != dlq).cloned().collect();
        let mut assignment = TargetAssignment::new(selection, spec.to(), queues, whole.limits.messages);
        assignment.edit = EditExampleCollector::new(spec, queue);
        let CoveredScan { visitor: assignment, coverage, .. } =
            scanner.scan_with_coverage(whole.limits.scan, stop, assignment).await?;
        routes::refuse_external_queue(&observed, dlq, &assignment)?;
        self.in_queue = scanner.queue.as_ref().and_then(|queue| queue.ready).unwrap_or_default();
        self.unplanned = assignment.unplanned(&coverage);
        self.examples = assignment.edit.map(|collector| collector.examples);
        let spec = DlqReplaySpec { requested_by: Some(management.whoami().await?.name), ..spec.clone() };
        for (target, messages) in assignment.targets.into_iter().filter(|(_, all)| all.within_limit > 0) {
            let causes = messages.causes();
            let work_queues = messages.work_queues_finding(&target);
            let variants = messages.variants(&causes);
            let (mut replay, run) = self.part(&spec, &target, messages)?;
            let lacks_exchange = !routes::has_replay_exchange(&observed, &target);
            let plan = Box::pin(plan_with(scanner, &run, &spec.accept_loss, lacks_exchange, stop)).await?;
            let mut shown = ReplayPlan { for_review: true, causes, variants, ..plan.shown.clone() };
            // The warnings about unplanned messages cover all parts.
            shown.findings.retain(|finding| finding.check != INCOMPLETE_READ_CHECK);
            shown.findings.extend(work_queues);
            for finding in shown.findings.iter_mut().filter(|finding| finding.check == "TargetMissing") {
                let others = observed.queues.keys().filter(|name| *name != dlq && !is_replay_lock(name));
                finding.message += &suggest_nearest(&target, others.cloned());
            }
            replay.status = Some(DlqReplayStatus { plan: Some(shown), ..DlqReplayStatus::default() });
            let needs_exchange = lacks_exchange && observed.queues.contains_key(&target);
            self.parts.push(DirectReplayPart { replay, run, plan, needs_exchange, archive: OnceLock::new() });
        }
        // A part that waits for a consumer would delay the parts after it.
        self.parts.sort_by_key(|part| part.plan.shown.finding(NO_CONSUMER_CHECK).is_some());
        Ok(())
    }

    fn part(
        &self,
        spec: &DlqReplaySpec,
        target: &str,
        AssignedMessages { fingerprints, within_limit, .. }: AssignedMessages,
    ) -> Result<(DlqReplay, ReplayRun), DirectReplayError> {
        // A worker recognises the messages that have failed again by the name of their replay.
        let suffix = if self.parts.is_empty() { String::new() } else { format!("-{}", self.parts.len() + 1) };
        let mut replay = DlqReplay::new(&format!("{}{suffix}", self.name), spec.clone());
        let uid = getrandom::u64().map_err(|error| DirectReplayError::Unprepared(error.to_string()))?;
        replay.metadata.uid = Some(format!("{uid:016x}"));
        replay.spec.pipeline_ref.name.clone_from(&self.from.queue);
        if let Some(limit) = replay.spec.select.as_mut().and_then(|select| select.limit.as_mut()) {
            *limit = i64::try_from(within_limit).unwrap_or(*limit);
        }
        let mut run = self.to_run(&replay, target)?;
        let queues = if spec.to() == (ReplayTo::WorkQueue {}) {
            run.criteria.queues
        } else {
            PipelineQueues::default()
        };
        let mut headers = run.criteria.headers;
        headers.retain(|name, _| name == header::SUPERSEDED);
        run.criteria = Criteria { queues, headers, fingerprints, ..Criteria::default() };
        Ok((replay, run))
    }

    /// The run for a pipeline whose queues are External, and whose policy permits everything.
    fn to_run(&self, replay: &DlqReplay, work_queue: &str) -> Result<ReplayRun, DirectReplayError> {
        let external = serde_json::from_value(json!({
            "broker": {"secretRef": {"name": "unused"}},
            "source": {"ownership": "External", "queue": {"name": "work"}},
            "deadLetter": {"ownership": "External", "name": "dead"},
        }));
        let external = external.map_err(|error| DirectReplayError::Unprepared(error.to_string()))?;
        let mut pipeline =
            RetryPipeline::new("direct", external).to_pipeline().map_err(InvalidRun::Pipeline)?;
        // Existing queues may have names that a manifest would refuse, or read as a template.
        pipeline.dlq = self.from.queue.clone();
        pipeline.spec.source.queue = work_queue.to_owned();
        pipeline.shares_dlq = true;
        let policy = ReplayPolicy {
            max_rate: Some(i32::MAX),
            allowed_targets: Some(vec![replay.spec.to().kind()]),
            allow_body: true,
            allow_edit: true,
            ..ReplayPolicy::default()
        };
        let name = RunName {
            namespace: NAMESPACE,
            name: &replay.name_any(),
            uid: &replay.uid().unwrap_or_default(),
        };
        Ok(replay.spec.to_archived_run(name, &pipeline, &[], &policy).map_err(InvalidRun::Replay)?)
    }
}
