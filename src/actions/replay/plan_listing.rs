//! Lists the messages of a small plan. The user's client reads them, because a status has only their fingerprints.

use std::time::Duration;

use redrive_brokers::interface::{MessageVisitor, ScanError};
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::plan::messages::MAX_LISTED_MESSAGES;
use redrive_resources::{DlqReplay, InvalidRun, RetryPipeline};
use tokio_util::sync::CancellationToken;

use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::{ReadableQueue, ReadableQueueError};
use crate::actions::error::ActionError;

/// How long the list may delay a prompt while another reader has the queue.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);

/// Why the messages of a small plan can't be listed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PlanListingError {
    #[error("the status of this plan does not name them")]
    NotNamed,
    #[error("reading them needs the broker's Secret: {0}")]
    Credentials(#[source] ActionError),
    #[error(transparent)]
    Cluster(#[from] ActionError),
    #[error(transparent)]
    Queue(#[from] ReadableQueueError),
    #[error(transparent)]
    Invalid(#[from] InvalidRun),
    #[error(transparent)]
    Scan(#[from] ScanError),
}

/// The visible parts by which a user recognises a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ListedMessage {
    pub(crate) fingerprint: Fingerprint,
    /// As `NAME=VALUE`.
    pub(crate) key: Option<String>,
    pub(crate) id: Option<String>,
    pub(crate) error: String,
    /// The time of the failure, in seconds since 1970.
    pub(crate) time: Option<u64>,
}

impl ListedMessage {
    /// The key, or else the id.
    pub(crate) fn name(&self) -> Option<&str> {
        self.key.as_deref().or(self.id.as_deref()).filter(|name| !name.trim().is_empty())
    }

    pub(crate) fn new(message: &Message, fingerprint: Fingerprint, queue: &ReadableQueue) -> Self {
        Self {
            fingerprint,
            key: queue.key_label(message),
            id: message.properties.message_id.clone(),
            error: Cause::read(message, queue.failure_context()).summary().to_owned(),
            time: queue.frameworks.failure_time(message),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PlanListing {
    planned: Vec<Fingerprint>,
    /// In the order of the plan, in which a lower limit takes them.
    pub(crate) found: Vec<ListedMessage>,
    /// The planned messages that the read has not found.
    pub(crate) missing: Vec<Fingerprint>,
    /// Why no key is shown although the queue has one.
    pub(crate) hidden_key: Option<String>,
}

/// Whether a plan that moves this number of messages lists them.
pub(crate) fn is_small_plan(messages: i64) -> bool {
    usize::try_from(messages).is_ok_and(|count| (1..=MAX_LISTED_MESSAGES).contains(&count))
}

impl PlanListing {
    /// The messages that these replays can move, none of them found yet. `limit` further limits each replay. `None`
    /// unless they are few.
    pub(crate) fn of(replays: &[&DlqReplay], limit: Option<i64>) -> Result<Option<Self>, PlanListingError> {
        let count = |replay: &DlqReplay| {
            let limits = replay.message_limit().into_iter().chain(limit);
            limits.fold(replay.planned_matches().unwrap_or_default(), i64::min)
        };
        // The listing reads the dead letters, among which the messages of an undo are not.
        let is_undo = replays.iter().any(|replay| replay.spec.undone_replay().is_some());
        if is_undo || !is_small_plan(replays.iter().map(|replay| count(replay)).sum()) {
            return Ok(None);
        }
        let mut planned = Vec::new();
        for replay in replays.iter().filter(|replay| count(replay) > 0) {
            let exact = replay.plan().and_then(|plan| plan.exact.as_ref());
            let first = exact.and_then(|exact| exact.first.get(..usize::try_from(count(replay)).ok()?));
            for text in first.ok_or(PlanListingError::NotNamed)? {
                planned.push(text.parse().map_err(|_| PlanListingError::NotNamed)?);
            }
        }
        Ok(Some(Self { missing: planned.clone(), planned, ..Self::default() }))
    }

    /// Ignores other messages, and equal ones beyond the planned number.
    pub(crate) fn add(&mut self, message: ListedMessage) {
        let Some(position) = self.missing.iter().position(|one| *one == message.fingerprint) else { return };
        self.missing.remove(position);
        self.found.push(message);
        let mut unsorted = std::mem::take(&mut self.found);
        for planned in &self.planned {
            let position = unsorted.iter().position(|one| one.fingerprint == *planned);
            self.found.extend(position.map(|position| unsorted.remove(position)));
        }
    }

    /// Finds the messages with the user's permissions. It reads as far as the plan did, because a shorter read can
    /// reorder the queue.
    pub(crate) async fn read(
        mut self,
        cluster: &Connected,
        replay: &DlqReplay,
        stop: &CancellationToken,
    ) -> Result<Self, PlanListingError> {
        let reached = stop.run_until_cancelled(Box::pin(PlannedQueue::reach(cluster, replay))).await;
        let PlannedQueue { mut queue, broker, scan_limit } = reached.ok_or(ScanError::Cancelled)??;
        self.hidden_key = queue.why_key_is_hidden();
        let open = queue.open_with_routes(&*broker.client(), "redrive messages of a plan", stop).await?;
        let scan = open.scan(scan_limit, stop, PlanListingScan { listing: self, queue }).await;
        open.close().await;
        Ok(scan?.visitor.listing)
    }
}

struct PlannedQueue {
    queue: ReadableQueue,
    broker: ReachedBroker,
    scan_limit: u64,
}

impl PlannedQueue {
    async fn reach(cluster: &Connected, replay: &DlqReplay) -> Result<Self, PlanListingError> {
        let pipeline = cluster.api::<RetryPipeline>().get(&replay.spec.pipeline_ref.name).await;
        let pipeline = pipeline.map_err(ActionError::from)?;
        let queue = ReadableQueue::of_pipeline(cluster, &pipeline, &replay.spec.from()).await?;
        let endpoint = credentials::of_broker(cluster, &pipeline, &pipeline.spec.broker_for_replays()).await;
        Ok(Self {
            queue: ReadableQueue { lock_timeout: LOCK_TIMEOUT, ..queue },
            broker: ReachedBroker::through(cluster, endpoint.map_err(PlanListingError::Credentials)?).await?,
            scan_limit: replay.to_settings(&pipeline)?.limits.scan,
        })
    }
}

struct PlanListingScan {
    listing: PlanListing,
    queue: ReadableQueue,
}

impl MessageVisitor for PlanListingScan {
    fn visit(&mut self, mut message: Message) {
        let fingerprint = Fingerprint::of(&message);
        if !self.listing.missing.contains(&fingerprint) {
            return;
        }
        self.queue.queues.remove_foreign_headers(&mut message);
        if !self.queue.failure_context().is_hidden(&message) && !self.queue.withholds(&message) {
            self.listing.add(ListedMessage::new(&message, fingerprint, &self.queue));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn order(id: u32) -> Message {
        Message { body: json!({"id": id}).to_string().into_bytes(), ..Message::default() }
    }

    fn replay(matching: i64, first: &[u32]) -> DlqReplay {
        let first = Vec::from_iter(first.iter().map(|id| Fingerprint::of(&order(*id)).to_string()));
        let plan = json!({
            "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 99, "matching": matching, "routeCount": 0,
            "collidingIds": 0, "exact": {"messages": matching, "digest": "d", "first": first},
        });
        let spec = json!({"pipelineRef": {"name": "orders"}, "justification": ""});
        serde_json::from_value(json!({"metadata": {}, "spec": spec, "status": {"plan": plan}})).unwrap()
    }

    #[test]
    fn list_has_the_planned_messages_within_the_limit_in_their_order() {
        let listing = PlanListing::of(&[&replay(50, &[7, 3, 7, 4, 5])], Some(4)).unwrap().unwrap();
        let mut queue = ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned());
        queue.key = "/id".parse().ok();
        let mut scan = PlanListingScan { listing, queue };
        [1, 3, 7, 7, 7, 5].into_iter().for_each(|id| scan.visit(order(id)));
        let keys = Vec::from_iter(scan.listing.found.into_iter().filter_map(|message| message.key));
        assert_eq!(keys, ["id=7", "id=3", "id=7"]);
        assert_eq!(scan.listing.missing, [Fingerprint::of(&order(4))]);
    }

    #[test]
    fn only_a_small_plan_needs_fingerprints() {
        assert!(matches!(PlanListing::of(&[&replay(10, &[])], None), Err(PlanListingError::NotNamed)));
        assert!(matches!(PlanListing::of(&[&replay(5, &[]), &replay(6, &[])], None), Ok(None)));
        assert!(matches!(PlanListing::of(&[&replay(0, &[])], None), Ok(None)));
    }
}
