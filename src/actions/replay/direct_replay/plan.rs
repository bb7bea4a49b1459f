//! Plans all parts of a replay with one read of the queue.

use std::path::Path;
use std::sync::Arc;

use jiff::Timestamp;
use redrive_brokers::interface::{
    Broker, Capabilities, CoveredScan, DeadLetterQueue, LockPolicy, QueueSurroundings, ScanError,
};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_replay::keys::SharedKeyRecords;
use redrive_replay::plan::messages::MAX_LOCAL_PLAN;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::setting_names::SettingNames;
use redrive_replay::settings::{ReplayTarget, RunFence};
use redrive_resources::{
    DlqReplay, DlqReplaySpec, DlqReplayStatus, InvalidRun, ReplayPlan, ReplayTo, RunName,
};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::read_safety::ReaderOptions;
use redrive_topology::validate::Problem;
use redrive_worker::clock;
use redrive_worker::keys::{KeyRecordRead, scan_in_key_order};
use redrive_worker::plan::{
    CountedSelection, NewPlan, build_counter, complete_plan, make_plan, needs_key_records, plan_time,
    seek_selection,
};
use tokio_util::sync::CancellationToken;

use super::assignment::{AssignedMessages, TargetAssignment};
use super::draft::ArchiveDraft;
use super::files::replay_name;
use super::moved_before::find_moved;
use super::{DirectReplay, DirectReplayError, DirectReplayPart, NAMESPACE, pipelines, target};
use crate::actions::access::missing::suggest_nearest;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::edit_examples::EditExampleCollector;
use crate::actions::replay::plan_listing::{ListedMessage, PlanListing};

impl DirectReplay {
    /// Plans the replay. `spec.to` must be the work queue, the origin, a queue or a discard. Only a plan with an
    /// `archive_directory` can write archives later.
    pub(crate) async fn plan(
        queue: &ReadableQueue,
        broker: Arc<dyn Broker>,
        spec: &DlqReplaySpec,
        names: SettingNames,
        archive_directory: Option<&Path>,
        stop: &CancellationToken,
    ) -> Result<Self, DirectReplayError> {
        let spec = &mut Box::pin(target::resolve(spec.clone(), &*broker, names)).await?;
        spec.derive_discard_rate(None);
        let name = replay_name(&queue.name, clock::now());
        let reader = ReaderOptions { is_periodic: spec.is_adaptive(), ..queue.reader };
        let readable = ReadableQueue { lock_policy: LockPolicy::Required, reader, ..queue.clone() };
        let whole = to_settings(spec, &name, "", &readable, "", names, broker.capabilities().words)?;
        if spec.to() == (ReplayTo::Origin {})
            && whole.edit.as_ref().is_some_and(|edit| !edit.headers.is_empty())
        {
            let message =
                "edited headers can change how the origin routes a message: name a queue instead".to_owned();
            let problems = vec![Problem { field: "to".to_owned(), message }];
            return Err(InvalidRun::WithoutPipeline { problems, names }.into());
        }
        let open = readable.open(&*broker, "redrive plan of a replay", stop).await?;
        let named = seek_selection(&*open, &whole);
        let plan = async {
            let mut planner = PartPlanner {
                name,
                spec: DlqReplaySpec { requested_by: Some(broker.user().await?), ..spec.clone() },
                readable,
                names,
                broker: broker.capabilities(),
                criteria: whole.criteria.clone(),
                surroundings: open.surroundings().await?,
                made: plan_time(clock::now()),
                selected_at: RunFence::at(0, clock::now()),
                key_records: None,
                is_seeking: named.is_some(),
            };
            planner.key_records = planner.read_key_records(&*open, &whole, stop).await?;
            let draft = archive_directory.map(ArchiveDraft::create);
            Arc::new(planner)
                .plan(named.as_deref().unwrap_or(&*open), broker.clone(), whole, draft, stop)
                .await
        };
        let planned = Box::pin(plan).await;
        open.close().await;
        planned
    }
}

fn to_settings(
    spec: &DlqReplaySpec,
    name: &str,
    uid: &str,
    queue: &ReadableQueue,
    work_queue: &str,
    names: SettingNames,
    words: BrokerWords,
) -> Result<RunSettings, InvalidRun> {
    let name = RunName { namespace: NAMESPACE, name, uid };
    let settings = spec.to_direct_settings(name, &queue.name, work_queue, names, words)?;
    let settings = settings
        .with_frameworks(queue.frameworks.clone())
        .map_err(|problems| InvalidRun::WithoutPipeline { problems, names })?;
    Ok(RunSettings { vhost: queue.vhost.clone(), reader: queue.reader, ..settings })
}

/// The plans of parts are exact unless they move groups, so a small one can be listed.
fn list_messages(parts: &[DirectReplayPart], read: Vec<ListedMessage>) -> Option<PlanListing> {
    let replays = Vec::from_iter(parts.iter().map(|part| &part.replay));
    let mut listing = PlanListing::of(&replays, None).ok()??;
    read.into_iter().for_each(|message| listing.add(message));
    Some(listing)
}

/// What all parts have in common.
struct PartPlanner {
    name: String,
    spec: DlqReplaySpec,
    readable: ReadableQueue,
    names: SettingNames,
    broker: Capabilities,
    /// The user's selection.
    criteria: Criteria,
    surroundings: QueueSurroundings,
    made: Timestamp,
    /// Ages count from this time, in each read.
    selected_at: RunFence,
    key_records: Option<SharedKeyRecords>,
    /// Whether the read sees and counts only the records that the selection names.
    is_seeking: bool,
}

impl PartPlanner {
    fn compile_selection(&self, whole: &RunSettings) -> Result<CompiledSelection, ScanError> {
        let criteria = Criteria { queues: self.surroundings.attribution.clone(), ..whole.criteria.clone() };
        Ok(CompiledSelection::new(criteria, true)?.with_frameworks(whole.frameworks.clone()))
    }

    async fn read_key_records(
        &self,
        open: &dyn DeadLetterQueue,
        whole: &RunSettings,
        stop: &CancellationToken,
    ) -> Result<Option<SharedKeyRecords>, ScanError> {
        if !needs_key_records(whole) {
            return Ok(None);
        }
        let selection = self.compile_selection(whole)?.for_discard(whole.target == ReplayTarget::Discard);
        let fence = self.selected_at;
        KeyRecordRead::of_run(whole, move |message| selection.role_of(message, fence)).run(open, stop).await
    }

    /// Reads the queue, and assigns each selected message to its target.
    async fn assign_messages(
        self: &Arc<Self>,
        open: &dyn DeadLetterQueue,
        whole: RunSettings,
        draft: Option<ArchiveDraft>,
        stop: &CancellationToken,
    ) -> Result<CoveredScan<TargetAssignment>, DirectReplayError> {
        let dlq = &self.readable.name;
        pipelines::refuse_managed_queue(&self.surroundings, dlq, self.broker.kind)?;
        let scan_limit = whole.limits.scan;
        let mut assignment = self.clone().start_assignment(whole, open.max_header_size())?;
        assignment.draft = draft;
        if !self.broker.has_leased_reads {
            assignment.capacity = MAX_LOCAL_PLAN;
        }
        let mut scan =
            scan_in_key_order(open, self.key_records.as_ref(), scan_limit, stop, assignment).await?;
        let assignment = &mut scan.visitor;
        if let Some(error) = assignment.error.take() {
            return Err(error);
        }
        pipelines::refuse_external_queue(&self.surroundings, dlq, assignment)?;
        if let Some(why) =
            assignment.describe_split(self.names).or_else(|| self.describe_split_key(assignment))
        {
            return Err(DirectReplayError::Unprepared(why));
        }
        assignment.plan_unseen_messages();
        Ok(scan)
    }

    async fn plan(
        self: Arc<Self>,
        open: &dyn DeadLetterQueue,
        broker: Arc<dyn Broker>,
        whole: RunSettings,
        draft: Option<ArchiveDraft>,
        stop: &CancellationToken,
    ) -> Result<DirectReplay, DirectReplayError> {
        let CoveredScan { visitor: assignment, coverage, counts } =
            self.assign_messages(open, whole, draft, stop).await?;
        let counted = stop.run_until_cancelled(open.count_ready()).await.ok_or(ScanError::Cancelled)?;
        let in_queue = counted.map_err(ScanError::from)?.unwrap_or_default();
        let mut unplanned = assignment.unplanned(&coverage, in_queue.saturating_sub(counts.read));
        unplanned.may_lack_acl = self.surroundings.may_hide_queues;
        let of_selection = assignment.selection_findings(self.broker.words);
        let unmatched = assignment.unmatched();
        let mut parts = Vec::new();
        for (target, mut messages) in assignment.targets {
            let count = messages.fingerprints.len() as u64;
            if messages.within_limit == 0 {
                unplanned.above_limit += count;
                continue;
            }
            messages.counter.add_unlisted(counts.read);
            let part = self.plan_part(open, parts.len() + 1, &target, messages, &coverage, stop).await?;
            if self.has_deleted_work_queue(&part) {
                unplanned.deleted_targets.insert(target, count);
            } else {
                parts.push(part);
            }
        }
        // A part that waits for a consumer would delay the parts after it.
        parts.sort_by_key(|part| part.plan.shown.finding(FindingCode::TargetNoConsumers).is_some());
        let may_have_messages = in_queue > 0 || open.is_depth_estimated() || self.is_seeking;
        let broker_id = async { broker.id().await.ok().flatten() };
        let moved = find_moved(&unmatched, self.spec.operation(), &self.readable, broker_id).await;
        let mut findings = unmatched.findings(&moved, !may_have_messages, self.broker.words);
        findings.extend(unplanned.findings(self.names, self.broker.words));
        match parts.first_mut().and_then(|part| part.replay.status.as_mut()?.plan.as_mut()) {
            Some(plan) => plan.add_findings(of_selection),
            None => findings.extend(of_selection),
        }
        Ok(DirectReplay {
            name: self.name.clone(),
            listing: list_messages(&parts, assignment.first_messages),
            spec: self.spec.clone(),
            selected: parts.iter().map(|part| part.plan.shown.matching).sum(),
            parts,
            findings: findings.into_iter().map(Into::into).collect(),
            may_have_messages,
            unplanned,
            routes: self.surroundings.attribution.queue_routes(),
            may_discard_retries: false,
            examples: assignment.edit.map(|collector| collector.examples),
            broker,
            draft: assignment.draft.map(ArchiveDraft::finish),
        })
    }

    /// The parts of a replay move independently, and consumers read their topics in no common order.
    fn describe_split_key(&self, assignment: &TargetAssignment) -> Option<String> {
        assignment.targets.values().filter(|messages| messages.within_limit > 0).nth(1)?;
        let key_records = self.key_records.as_ref()?.read();
        let (work_topic, other) = key_records.find_split_key()?;
        let target = match self.names {
            SettingNames::Flags => format!("--to topic:{work_topic}"),
            SettingNames::Fields | SettingNames::Form(_) => format!("the target {work_topic:?}"),
        };
        Some(format!(
            "records with the same key would return to different topics, such as {other:?}, and would lose their order: replay them to one topic, as with {target}"
        ))
    }

    /// A deleted work queue must not refuse the messages of the others.
    fn has_deleted_work_queue(&self, part: &DirectReplayPart) -> bool {
        self.broker.kind.has_functions()
            && self.spec.to() == (ReplayTo::WorkQueue {})
            && part.replay.finding(FindingCode::TargetMissing).is_some()
    }

    fn start_assignment(
        self: Arc<Self>,
        whole: RunSettings,
        max_header_size: u32,
    ) -> Result<TargetAssignment, DirectReplayError> {
        let selection = self.compile_selection(&whole)?.with_key_records(self.key_records.clone());
        // No list has the functions, and a user may lack the right to list the queues.
        let existing = (!self.broker.kind.has_functions()).then(|| self.surroundings.other_queues.clone());
        let to = self.spec.to();
        let edit = EditExampleCollector::new(&self.spec, &self.readable);
        let fence = RunFence::at(0, self.made);
        // A run of whole groups selects again, as of the cut-off.
        let selected_at = if self.broker.has_message_groups { fence } else { self.selected_at };
        let queue = ReadableQueue { queues: self.surroundings.attribution.clone(), ..self.readable.clone() };
        let new_counter = move |target: &str| {
            let mut settings = self.part_settings(&self.spec, &self.name, "", target)?;
            settings.criteria.queues.routes.clone_from(&self.surroundings.attribution.routes);
            Ok(build_counter(&settings, max_header_size, fence, self.key_records.clone())
                .map_err(ScanError::from)?)
        };
        let mut assignment = TargetAssignment::new(
            queue,
            selection,
            to,
            existing,
            whole.limits.messages,
            Box::new(new_counter),
        );
        assignment.edit = edit;
        assignment.fence = selected_at;
        Ok(assignment)
    }

    /// The settings of a part, which select by fingerprints. The caller adds those. The ids let a log seek.
    fn part_settings(
        &self,
        spec: &DlqReplaySpec,
        name: &str,
        uid: &str,
        target: &str,
    ) -> Result<RunSettings, InvalidRun> {
        let mut settings =
            to_settings(spec, name, uid, &self.readable, target, self.names, self.broker.words)?;
        settings.replay_exchange = settings.replay_exchange.filter(|_| self.broker.has_exchanges);
        if let ReplayTarget::Origin { exchanges } = &mut settings.target {
            *exchanges = self.surroundings.attribution.queue_routes().unroutable_of;
        }
        let Criteria { mut queues, mut headers, message_ids, .. } = settings.criteria;
        if spec.to() != (ReplayTo::WorkQueue {}) {
            queues = PipelineQueues::default();
        }
        headers.retain(|name, _| name == header::SUPERSEDED);
        settings.criteria = Criteria { queues, headers, message_ids, ..Criteria::default() };
        Ok(settings)
    }

    /// The resource that shows a part. `number` counts from 1.
    fn part_replay(
        &self,
        number: usize,
        messages: &AssignedMessages,
    ) -> Result<DlqReplay, DirectReplayError> {
        // A worker recognises the messages that have failed again by the name of their replay.
        let name = if number == 1 { self.name.clone() } else { format!("{}-{number}", self.name) };
        let mut replay = DlqReplay::new(&name, self.spec.clone());
        let uid = getrandom::u64().map_err(|error| DirectReplayError::Unprepared(error.to_string()))?;
        replay.metadata.uid = Some(format!("{uid:016x}"));
        replay.spec.pipeline_ref.name.clone_from(&self.readable.name);
        if let Some(limit) = replay.spec.select.as_mut().and_then(|select| select.limit.as_mut()) {
            *limit = i64::try_from(messages.within_limit).unwrap_or(*limit);
        }
        Ok(replay)
    }

    async fn plan_part(
        &self,
        open: &dyn DeadLetterQueue,
        number: usize,
        target: &str,
        messages: AssignedMessages,
        coverage: &ReadCoverage,
        stop: &CancellationToken,
    ) -> Result<DirectReplayPart, DirectReplayError> {
        let words = self.broker.words;
        let mut replay = self.part_replay(number, &messages)?;
        let name = replay.metadata.name.as_deref().unwrap_or_default();
        let mut run = self.part_settings(
            &replay.spec,
            name,
            replay.metadata.uid.as_deref().unwrap_or_default(),
            target,
        )?;
        let causes = messages.causes();
        let cause_rows = messages.cause_rows();
        let variants = messages.variants(&causes);
        let work_queues = match run.target {
            ReplayTarget::Origin { .. } => messages.fanout_finding(),
            _ if self.spec.to() == (ReplayTo::WorkQueue {}) => messages.assumed_source_finding(target, words),
            _ => messages.work_queues_finding(target, words),
        };
        if messages.counter.groups.is_empty() {
            run.criteria.fingerprints = messages.fingerprints;
        } else {
            run.criteria =
                Criteria { queues: self.surroundings.attribution.clone(), ..self.criteria.clone() };
            run.requires_work_queue = self.spec.to() == (ReplayTo::WorkQueue {});
        }
        let lacks_exchange = !self.surroundings.with_replay_exchange.contains(target);
        let counted = CountedSelection { counter: messages.counter, coverage: coverage.clone() };
        let plan = self.check_part(open, &run, lacks_exchange, counted, stop).await?;
        let mut shown = ReplayPlan { for_review: true, causes, variants, ..plan.shown.clone() };
        // The findings of the whole replay report the read.
        let of_read = [FindingCode::ReadIncomplete, FindingCode::ScanLimit];
        shown.findings.retain(|finding| of_read.iter().all(|code| finding.code != *code));
        shown.add_findings(work_queues);
        for finding in shown.findings.iter_mut().filter(|finding| finding.code == FindingCode::TargetMissing)
        {
            finding.message += &suggest_nearest(target, self.surroundings.other_queues.iter().cloned());
        }
        replay.status = Some(DlqReplayStatus { plan: Some(shown), ..DlqReplayStatus::default() });
        let needs_exchange = lacks_exchange && self.surroundings.other_queues.contains(target);
        Ok(DirectReplayPart { replay, cause_rows, run, plan, needs_exchange, archive: None })
    }

    async fn check_part(
        &self,
        open: &dyn DeadLetterQueue,
        run: &RunSettings,
        lacks_exchange: bool,
        counted: CountedSelection,
        stop: &CancellationToken,
    ) -> Result<NewPlan, ScanError> {
        let words = self.broker.words;
        let check = open.check(run, lacks_exchange).await?;
        if check.facts().replay_exchange != run.replay_exchange {
            tracing::info!("reading the queue again, because its messages can't keep their routing keys");
            let mut run = run.clone();
            if let Some(planned) = counted.counter.planned_messages(None) {
                run.criteria.fingerprints = planned.within(None).collect();
            }
            drop(counted);
            return make_plan(open, &run, stop, words).await;
        }
        let counted = (!check.facts().is_refused).then_some(counted);
        complete_plan(open, run, &*check, counted, self.made, words).await
    }
}
