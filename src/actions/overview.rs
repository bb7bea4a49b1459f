//! Queues and pipelines with their dead letters, worst first, for `redrive status` and the console's start page.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use futures::{StreamExt, stream};
use kube::ResourceExt;
use serde::Serialize;

use super::port_forward::ReachedBroker;
use super::readable_queue::ReadableQueue;
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, QueueDepth, QueueRole, RetryPipeline};
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::Management;
use crate::topology::effective::PolicyIndex;
use crate::topology::import::{ImportInput, QueueClients, dead_letter_queues};
use crate::topology::names::is_replay_lock;
use crate::topology::observed::BrokerFacts;

/// The maximum number of vhosts that are read in parallel.
const PARALLEL_VHOSTS: usize = 3;

/// A queue of a broker.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct QueueOverview {
    pub(crate) vhost: String,
    pub(crate) name: String,
    /// `None` if the queue is unavailable.
    pub(crate) messages: Option<i64>,
    pub(crate) is_dead_letter_queue: bool,
    /// The queues that dead-letter into this queue.
    pub(crate) work_queues: Vec<String>,
}

/// The queues of these vhosts, the largest DLQ first, and the vhosts that can't be read.
pub(crate) async fn list_queues<'a>(
    management: &Management,
    facts: &BrokerFacts,
    vhosts: &'a [String],
) -> (Vec<QueueOverview>, Vec<(&'a String, BrokerError)>) {
    let reads = stream::iter(vhosts).map(|vhost| read_vhost(management, facts, vhost));
    let reads: Vec<_> = reads.buffered(PARALLEL_VHOSTS).collect().await;
    let mut queues = Vec::new();
    let mut errors = Vec::new();
    for (vhost, read) in vhosts.iter().zip(reads) {
        match read {
            Ok(found) => queues.extend(found),
            Err(error) => errors.push((vhost, error)),
        }
    }
    queues.sort_by_key(|queue| {
        (!queue.is_dead_letter_queue, queue.messages == Some(0), Reverse(queue.messages))
    });
    (queues, errors)
}

/// The work queue of a DLQ, if the overview lists exactly one. It may be inferred from the names, so it is only advice.
pub(crate) async fn only_work_queue(broker: &ReachedBroker, dlq: &ReadableQueue) -> Option<String> {
    let management = broker.management().ok()?;
    let queues = read_vhost(&management, &management.overview().await.ok()?.facts, &dlq.vhost).await.ok()?;
    let [only] = queues.into_iter().find(|queue| queue.name == dlq.name)?.work_queues.try_into().ok()?;
    Some(only)
}

async fn read_vhost(
    management: &Management,
    facts: &BrokerFacts,
    vhost: &str,
) -> Result<Vec<QueueOverview>, BrokerError> {
    let observed = management.snapshot(vhost).await?;
    let consumers = management.consumers(vhost).await?.counts.unwrap_or_default();
    let input = ImportInput {
        observed: &observed,
        facts,
        policies: &PolicyIndex::of(&observed),
        namespace: "",
        cluster: "",
        clients: &QueueClients { consumers, ..QueueClients::default() },
        work_queues: &BTreeSet::new(),
        prefers_external: true,
    };
    let mut dlqs = dead_letter_queues(&input);
    let queues =
        observed.queues.iter().filter(|(name, _)| !is_replay_lock(name)).map(|(name, queue)| QueueOverview {
            vhost: vhost.to_owned(),
            name: name.clone(),
            messages: queue.totals.messages,
            is_dead_letter_queue: dlqs.contains_key(name.as_str()),
            work_queues: dlqs.remove(name.as_str()).into_iter().flatten().collect(),
        });
    Ok(queues.collect())
}

/// Pipelines that are not Ready come first, then those with the most dead letters.
pub(crate) fn sort_worst_first(pipelines: &mut [RetryPipeline]) {
    pipelines.sort_by_cached_key(|one| {
        (one.is_ready(), Reverse(dead_letters(one)), one.namespace(), one.name_any())
    });
}

/// Keeps the replays that have not ended. Replays that await approval come first.
pub(crate) fn retain_open(replays: &mut Vec<DlqReplay>) {
    replays.retain(|replay| replay.summary().is_none());
    replays.sort_by_key(|replay| (!is_awaiting_approval(replay), replay.creation_timestamp()));
}

pub(crate) fn is_awaiting_approval(replay: &DlqReplay) -> bool {
    replay.phase() == Some(ReplayReason::AwaitingApproval)
}

pub(crate) fn dead_letter_queue(pipeline: &RetryPipeline) -> Option<&QueueDepth> {
    pipeline.status.as_ref()?.queues.iter().find(|queue| queue.role == QueueRole::DeadLetter)
}

pub(crate) fn shared_queue(pipeline: &RetryPipeline) -> Option<&QueueDepth> {
    let is_shared = pipeline.status.as_ref()?.effective.as_ref()?.dead_letter.shared;
    dead_letter_queue(pipeline).filter(|_| is_shared)
}

/// The pipeline's own dead letters in a shared queue. `None` unless the survey is current and complete.
pub(crate) fn own_share(pipeline: &RetryPipeline) -> Option<i64> {
    let survey = pipeline.status.as_ref()?.dead_letters.as_ref()?;
    let queue = shared_queue(pipeline)?;
    let is_exact = survey.depth == queue.total() && survey.incomplete.is_none();
    survey.messages.filter(|own| is_exact && *own <= queue.total())
}

pub(crate) fn dead_letters(pipeline: &RetryPipeline) -> Option<i64> {
    own_share(pipeline).or_else(|| dead_letter_queue(pipeline).map(QueueDepth::total))
}
