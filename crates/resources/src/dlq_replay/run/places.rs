//! Resolves the queue that a run reads and its target to names on the broker.

use crate::ReplayOperation;
use redrive_dead_letter::pipeline_queues::{DeadLetterQueueUse, PipelineQueues};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::settings::ReplayTarget;
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use redrive_topology::names;
use redrive_topology::pipeline::{Pipeline, PipelineNames, REPLAY_LIMIT_CATEGORY};
use redrive_topology::spec::Mode;
use redrive_topology::validate::Problem;

use super::super::{DlqReplaySpec, ReplayFrom, ReplayTo};
use super::add;
use crate::{ReplayPolicy, rules};

/// The queues of a run, by a pipeline or by the names that a user has given.
pub(super) struct ReplayPlaces {
    /// `from` and `target` are `None` only with a problem.
    pub(super) from: Option<String>,
    pub(super) target: Option<ReplayTarget>,
    pub(super) problems: Vec<Problem>,
    pub(super) work_queue: String,
    pub(super) queues: PipelineQueues,
    pub(super) failure_queues: Vec<String>,
    pub(super) external_dlq: Option<String>,
    pub(super) replay_limit_queue: Option<String>,
    pub(super) has_native_retries: bool,
}

impl ReplayPlaces {
    pub(super) fn of_pipeline(
        spec: &DlqReplaySpec,
        pipeline: &Pipeline,
        listed: &[&str],
        policy: &ReplayPolicy,
    ) -> Self {
        let mut problems = Vec::new();
        let from = replayed_queue(&spec.from(), pipeline, listed, &mut problems);
        let target = target(&spec.to(), from.as_deref(), pipeline, policy, &mut problems);
        if spec.undone_replay().is_some() != (spec.operation() == ReplayOperation::Undo) {
            add(&mut problems, "to", rules::UNDO_TARGET);
        }
        // A replay of that queue itself leaves such messages where they are.
        let replay_limit_queue = pipeline
            .quarantine_categories()
            .find(|category| *category == REPLAY_LIMIT_CATEGORY)
            .map(|category| pipeline.names().quarantine(category))
            .filter(|queue| from.as_ref() != Some(queue));
        Self {
            from,
            target,
            problems,
            work_queue: pipeline.spec.source.queue.clone(),
            queues: PipelineQueues::of(pipeline),
            failure_queues: failure_queues(pipeline),
            external_dlq: pipeline.spec.dead_letter.is_external.then(|| pipeline.dlq.clone()),
            replay_limit_queue,
            has_native_retries: matches!(pipeline.spec.mode, Mode::Native { .. }),
        }
    }

    /// `dlq` belongs to an application, and may have the dead letters of other work queues too.
    pub(super) fn without_pipeline(
        to: &ReplayTo,
        dlq: &str,
        work_queue: &str,
        names: SettingNames,
        words: BrokerWords,
    ) -> Self {
        let mut problems = Vec::new();
        let target = match to {
            ReplayTo::WorkQueue {} => {
                Some(to_queue("to.workQueue", work_queue.to_owned(), Some(dlq), names, words, &mut problems))
            }
            ReplayTo::Queue(queue) => named("to.queue.name", "the queue", &queue.name, &mut problems)
                .map(|queue| to_queue("to.queue.name", queue, Some(dlq), names, words, &mut problems)),
            ReplayTo::Discard {} => Some(ReplayTarget::Discard),
            // The plan finds the exchanges in the routes of the vhost.
            ReplayTo::Origin {} => Some(ReplayTarget::Origin { exchanges: Vec::new() }),
            _ => {
                add(
                    &mut problems,
                    "to",
                    "without a pipeline, write work-queue, origin, queue:NAME or discard",
                );
                None
            }
        };
        Self {
            from: Some(dlq.to_owned()),
            target,
            problems,
            work_queue: work_queue.to_owned(),
            queues: PipelineQueues {
                work_queue: Some(work_queue.to_owned()),
                dead_letter_queue: DeadLetterQueueUse::ExternalShared,
                ..PipelineQueues::default()
            },
            failure_queues: vec![dlq.to_owned()],
            external_dlq: Some(dlq.to_owned()),
            replay_limit_queue: None,
            has_native_retries: false,
        }
    }

    /// Only a work queue has an exchange through which messages keep their routing key.
    pub(super) fn replay_exchange(&self) -> Option<String> {
        let goes_to_work_queue = self.target == Some(ReplayTarget::Queue(self.work_queue.clone()));
        PipelineNames::new(&self.work_queue, "").replays().filter(|_| goes_to_work_queue)
    }
}

impl ReplayFrom {
    /// The name of the queue. `listed` are the queues of dead letters in the pipeline's status.
    ///
    /// # Errors
    /// Why the pipeline has no such queue.
    pub fn queue(&self, pipeline: &Pipeline, listed: &[&str]) -> Result<String, String> {
        let mut problems = Vec::new();
        let queue = replayed_queue(self, pipeline, listed, &mut problems);
        queue.ok_or_else(|| problems.into_iter().map(|problem| problem.message).collect())
    }
}

/// The queue to read from, or `None` after adding a problem. A queue that was removed from the spec can be read as long
/// as the status lists it.
fn replayed_queue(
    from: &ReplayFrom,
    pipeline: &Pipeline,
    listed: &[&str],
    problems: &mut Vec<Problem>,
) -> Option<String> {
    let if_listed = |queue: String| listed.contains(&queue.as_str()).then_some(queue);
    match from {
        // The place of the originals depends on the broker.
        ReplayFrom::DeadLetter {} | ReplayFrom::Originals(_) => Some(pipeline.dlq.clone()),
        ReplayFrom::Quarantine(of) => if_listed(pipeline.names().quarantine(&of.category))
            .or_else(|| quarantine("from.quarantine.category", &of.category, pipeline, problems)),
        ReplayFrom::ParkingLot {} => if_listed(pipeline.names().parking_lot())
            .or_else(|| parking_lot("from.parkingLot", pipeline, problems)),
        ReplayFrom::Queue(queue) => if_listed(queue.name.clone()).or_else(|| {
            let message = format!(
                "{:?} is not one of the pipeline's queues for dead letters: write one of {}",
                queue.name,
                listed.join(", ")
            );
            add(problems, "from.queue.name", message);
            None
        }),
    }
}

/// The target, or `None` after adding a problem.
fn target(
    to: &ReplayTo,
    from: Option<&str>,
    pipeline: &Pipeline,
    policy: &ReplayPolicy,
    problems: &mut Vec<Problem>,
) -> Option<ReplayTarget> {
    check_allowed(to, policy, problems);
    let (field, queue) = match to {
        ReplayTo::WorkQueue {} => ("to.workQueue", Some(pipeline.spec.source.queue.clone())),
        ReplayTo::Quarantine(of) => {
            ("to.quarantine", quarantine("to.quarantine.category", &of.category, pipeline, problems))
        }
        ReplayTo::ParkingLot {} => ("to.parkingLot", parking_lot("to.parkingLot", pipeline, problems)),
        ReplayTo::Queue(queue) => {
            ("to.queue.name", named("to.queue.name", "the queue", &queue.name, problems))
        }
        ReplayTo::Exchange(exchange) => return to_exchange(&exchange.name, &exchange.routing_key, problems),
        ReplayTo::Origin {} => return Some(ReplayTarget::Origin { exchanges: exchanges(pipeline) }),
        ReplayTo::Discard {} => return Some(ReplayTarget::Discard),
        ReplayTo::DeadLetter {} => return Some(ReplayTarget::Queue(pipeline.dlq.clone())),
        ReplayTo::Edited(edit) => return target(&edit.target(), from, pipeline, policy, problems),
    };
    Some(to_queue(field, queue?, from, SettingNames::Fields, BrokerWords::COMMON, problems))
}

fn to_queue(
    field: &str,
    queue: String,
    from: Option<&str>,
    names: SettingNames,
    words: BrokerWords,
    problems: &mut Vec<Problem>,
) -> ReplayTarget {
    if from == Some(&queue) {
        let message = format!(
            "{queue:?} is the {} that is read: choose another target, or another {}",
            words.queue,
            names.full_name(NamedSetting::FROM)
        );
        add(problems, field, message);
    }
    ReplayTarget::Queue(queue)
}

fn check_allowed(to: &ReplayTo, policy: &ReplayPolicy, problems: &mut Vec<Problem>) {
    let allowed = policy.resolved().allowed_targets;
    let Some(kind) = to.kind().filter(|kind| !allowed.contains(kind)) else { return };
    let extended = [&allowed[..], &[kind]].concat();
    let names: Vec<String> = allowed.iter().map(|kind| format!("{kind:?}")).collect();
    let allowed = if names.is_empty() { "no target at all".to_owned() } else { names.join(", ") };
    let message = format!(
        "the pipeline allows {allowed} and not {kind:?}: choose what it allows, or set replayPolicy.allowedTargets to {extended:?} in the RetryPipeline"
    );
    add(problems, "to", message);
}

fn to_exchange(name: &str, routing_key: &str, problems: &mut Vec<Problem>) -> Option<ReplayTarget> {
    let name = named("to.exchange.name", "the exchange", name, problems)?;
    if routing_key.len() > names::MAX_NAME_BYTES {
        let message = format!("has {} bytes: at most 255 are allowed, so shorten it", routing_key.len());
        add(problems, "to.exchange.routingKey", message);
    }
    Some(ReplayTarget::Exchange { name, routing_key: routing_key.to_owned() })
}

fn named(field: &str, what: &str, name: &str, problems: &mut Vec<Problem>) -> Option<String> {
    match names::problem(what, name) {
        Some(message) => {
            add(problems, field, message);
            None
        }
        None => Some(name.to_owned()),
    }
}

fn quarantine(
    field: &str,
    category: &str,
    pipeline: &Pipeline,
    problems: &mut Vec<Problem>,
) -> Option<String> {
    let known: Vec<&str> = pipeline.quarantine_categories().collect();
    if known.contains(&category) {
        return Some(pipeline.names().quarantine(category));
    }
    let there_are = if known.is_empty() {
        "the pipeline has no quarantine: add the category to deadLetter.quarantine in the RetryPipeline"
            .to_owned()
    } else {
        format!("the pipeline has no such category: write one of {}", known.join(", "))
    };
    add(problems, field, format!("{category:?}: {there_are}"));
    None
}

fn parking_lot(field: &str, pipeline: &Pipeline, problems: &mut Vec<Problem>) -> Option<String> {
    if pipeline.spec.dead_letter.parking_lot {
        return Some(pipeline.names().parking_lot());
    }
    let message = "the pipeline has no parking lot: set deadLetter.parkingLot to true in the RetryPipeline, or choose another queue";
    add(problems, field, message);
    None
}

/// Whether this run or its pipeline would take the messages of `queue` for dead letters.
pub(super) fn is_read_by_replays(queue: &str, from: &str, pipeline: &Pipeline) -> bool {
    let is_exempt = queue == pipeline.names().parking_lot() || names::is_originals_queue(queue);
    let mut own = pipeline.claimed_queues().chain(failure_queues(pipeline));
    queue == from || !is_exempt && own.any(|own| own == queue)
}

/// The exchanges that a replay to the origin may publish to: the work queue's own, and those bound to it.
fn exchanges(pipeline: &Pipeline) -> Vec<String> {
    let source = &pipeline.spec.source;
    let own = source.exchange.iter().map(|exchange| &exchange.name);
    let bound = source.bindings.iter().map(|binding| &binding.exchange);
    let mut exchanges: Vec<String> = own.chain(bound).filter(|name| !name.is_empty()).cloned().collect();
    exchanges.sort();
    exchanges.dedup();
    exchanges
}

/// The dead-letter queue, and the quarantine queues except the one that replays fill themselves.
fn failure_queues(pipeline: &Pipeline) -> Vec<String> {
    let categories = pipeline.quarantine_categories().filter(|category| *category != REPLAY_LIMIT_CATEGORY);
    let quarantines = categories.map(|category| pipeline.names().quarantine(category));
    [pipeline.dlq.clone()].into_iter().chain(pipeline.additional_dlqs()).chain(quarantines).collect()
}
