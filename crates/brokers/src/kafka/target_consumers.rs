//! Follows the copies of one run in its target, and the group in which their records have failed.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use redrive_dead_letter::kafka::record::RecordSource;
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::topic_names::is_same_group;
use redrive_replay::kafka::topic::{
    CopyId, FirstCopy, FirstCopyStep, GroupTerm, MovedCopies, ReadingGroup, ReadingGroups, TargetRequest,
};
use redrive_replay::results::progress::QueuePosition;
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::Instant;

use super::client::{KafkaClient, Written};
use super::groups::GroupFinder;
use super::returns::ReturnReader;
use crate::interface::BrokerError;

/// Consumers commit much less often than a run checks its target.
pub(super) const READ_INTERVAL: Duration = Duration::from_millis(500);
const RETURNS_INTERVAL: Duration = Duration::from_secs(2);

/// The limit for the names that come from headers.
const MAX_FAILED_GROUPS: usize = 8;

/// The targets of all runs, by replay and topic. A session also publishes the records of other parts of a joint run.
#[derive(Default)]
pub struct FollowedTargets(Mutex<HashMap<(String, String), Weak<TargetConsumers>>>);

impl FollowedTargets {
    /// Parts with the same name and target share the first entry, because their records can't be told apart.
    pub(super) fn insert(&self, replay: &str, consumers: TargetConsumers) -> Arc<TargetConsumers> {
        let mut targets = self.0.lock();
        targets.retain(|_, target| target.strong_count() > 0);
        let entry = targets.entry((replay.to_owned(), consumers.topic.clone())).or_default();
        let consumers = entry.upgrade().unwrap_or_else(|| Arc::new(consumers));
        *entry = Arc::downgrade(&consumers);
        consumers
    }

    /// `None` for a message that goes elsewhere than to the target of its run.
    pub(super) fn find(&self, message: &Outgoing) -> Option<Arc<TargetConsumers>> {
        let replay = message.properties.header(header::REQUEST)?.as_text()?;
        self.0.lock().get(&(replay.to_owned(), message.routing_key.clone()))?.upgrade()
    }
}

/// Takes the reason why consumers may skip records.
pub(super) type RiskReport = Box<dyn Fn(String) + Send + Sync>;

pub(super) struct TargetConsumers {
    client: KafkaClient,
    groups: Arc<GroupFinder>,
    pub(super) topic: String,
    pub(super) request: TargetRequest,
    /// `None` if the target only stores the records.
    report_risk: Option<RiskReport>,
    began: Instant,
    /// It is locked during each read, so that answers are recorded in their order.
    returns: AsyncMutex<ReturnReader>,
    state: Mutex<ConsumerState>,
}

#[derive(Default)]
struct ConsumerState {
    failed_groups: BTreeSet<String>,
    has_seen_records: bool,
    is_resumed: bool,
    /// Whether `copies` lacks those of an earlier worker.
    lacks_earlier_copies: bool,
    copies: MovedCopies,
    readers: ReadingGroups,
    /// `None` before the first read, and if ACLs hide it.
    followed: Option<ReadingGroup>,
    term: GroupTerm,
    groups_read_at: Option<Instant>,
    returns_read_at: Option<Instant>,
    /// The partitions whose first copy has waited for long.
    overdue: BTreeSet<i32>,
}

impl TargetConsumers {
    pub(super) fn new(
        client: KafkaClient,
        groups: Arc<GroupFinder>,
        topic: String,
        request: TargetRequest,
        returns: ReturnReader,
        report_risk: Option<RiskReport>,
    ) -> Self {
        let failed_groups = request.consumer_group.iter().cloned().collect();
        Self {
            client,
            groups,
            topic,
            request,
            report_risk,
            began: Instant::now(),
            returns: AsyncMutex::new(returns),
            state: Mutex::new(ConsumerState { failed_groups, ..ConsumerState::default() }),
        }
    }

    pub(super) fn resume(&self) {
        let mut state = self.state.lock();
        state.is_resumed = true;
        state.lacks_earlier_copies = true;
        state.groups_read_at = None;
    }

    /// Adds a record that is about to move. Returns whether it has failed in a further group.
    pub(super) fn add_outgoing(&self, message: &Outgoing) -> bool {
        let group =
            RecordSource::of(&message.origin, &message.properties).group.filter(|group| !group.is_empty());
        let mut state = self.state.lock();
        state.has_seen_records = true;
        let has_room = self.request.consumer_group.is_none() && state.failed_groups.len() < MAX_FAILED_GROUPS;
        let is_new = has_room && group.is_some_and(|group| state.failed_groups.insert(group));
        if is_new {
            state.groups_read_at = None;
        }
        is_new
    }

    pub(super) fn add_copy(&self, written: Written, id: Option<CopyId>) {
        self.state.lock().copies.add(written.partition, written.offset.unsigned_abs(), id);
    }

    /// The followed group, unless ACLs hide it. Reads it unless the last read is recent.
    pub(super) async fn read_group(&self) -> Result<Option<ReadingGroup>, BrokerError> {
        let mut returns = self.returns.lock().await;
        if self.state.lock().groups_read_at.is_none_or(|time| time.elapsed() >= READ_INTERVAL) {
            Box::pin(self.read_readers()).await?;
            Box::pin(self.read_returns(&mut returns)).await;
        }
        Ok(self.state.lock().followed.clone())
    }

    async fn read_readers(&self) -> Result<(), BrokerError> {
        let failed = self.state.lock().failed_groups.clone();
        let readers = match self.client.describe_topic(&self.topic).await {
            Err(BrokerError::Forbidden { .. }) => ReadingGroups::default(),
            described => {
                let topic = described?;
                self.groups.read(&failed, &topic, &self.client.written_ranges(&topic).await?).await?
            }
        };
        let state = &mut *self.state.lock();
        state.followed = readers.followed(&failed);
        state
            .term
            .record(state.followed.as_ref().and_then(|group| group.stable_members), self.began.elapsed());
        if let Some(group) = &state.followed
            && std::mem::take(&mut state.lacks_earlier_copies)
        {
            state.copies.add_earlier(&group.position);
        }
        state.readers = readers;
        state.groups_read_at = (failed == state.failed_groups).then(Instant::now);
        Ok(())
    }

    /// An error only makes the run wait for commits.
    async fn read_returns(&self, reader: &mut ReturnReader) {
        if reader.has_begun() && !self.state.lock().needs_returns() {
            return;
        }
        let read = reader.read().await;
        let state = &mut *self.state.lock();
        state.returns_read_at = Some(Instant::now());
        let Ok(returns) = read.inspect_err(|error| tracing::debug!(%error, "no returns are read")) else {
            return;
        };
        for copy in returns {
            if copy.group.is_none_or(|group| state.is_failed_group(&group)) {
                state.copies.add_return(copy.id);
            }
        }
        if let Some(group) = &state.followed {
            state.copies.on_returns_read(&group.position);
        }
    }

    /// The position in the target or in one of its retry topics.
    pub(super) async fn read_position(&self, name: &str) -> Result<QueuePosition, BrokerError> {
        if name != self.topic {
            let failed = self.state.lock().failed_groups.clone();
            let topic = self.client.describe_topic(name).await?;
            let readers =
                self.groups.read(&failed, &topic, &self.client.written_ranges(&topic).await?).await?;
            return Ok(readers.followed(&failed).map(|group| group.position.into()).unwrap_or_default());
        }
        let followed = self.read_group().await?;
        let state = self.state.lock();
        // A worker that starts after the last move sees no header, so the records may have failed in any group.
        let any_group =
            state.readers.slowest_of_all().filter(|_| state.is_resumed && !state.has_seen_records);
        let group = followed.map(|followed| any_group.unwrap_or(followed));
        Ok(group.map(|group| state.copies.to_position(&group.position)).unwrap_or_default())
    }

    /// By the last read.
    pub(super) fn count_partitions(&self) -> usize {
        self.state.lock().followed.as_ref().map_or(0, |group| group.position.partitions.len())
    }

    /// Whether a record for this partition, or for any partition, must go first. If the run must not wait for that, its
    /// result reports the risk.
    pub(super) fn needs_first_copy(&self, partition: Option<i32>) -> bool {
        let Some(report_risk) = &self.report_risk else { return false };
        let state = self.state.lock();
        let Some(group) = state.followed.as_ref().filter(|group| group.position.lacks_commit(partition))
        else {
            return false;
        };
        let waits = self.request.waits_for_commits(group);
        drop(state);
        if !waits {
            report_risk(format!(
                "a consumer with auto.offset.reset=latest skips records in the partitions of {:?} in which its group had no commit: start it with earliest",
                self.topic
            ));
        }
        waits
    }

    /// The step by the last read, and the term of the group.
    pub(super) fn choose_step(
        &self,
        partition: i32,
        copy: Option<FirstCopy>,
        id: Option<CopyId>,
    ) -> (FirstCopyStep, GroupTerm) {
        let state = self.state.lock();
        let step = match state.followed.as_ref().and_then(|group| group.position.partitions.get(&partition)) {
            _ if copy.is_some() && state.copies.has_returned(id) => FirstCopyStep::Confirm,
            Some(position) => FirstCopyStep::choose(copy, position, state.term),
            None => FirstCopyStep::Wait,
        };
        (step, state.term)
    }

    pub(super) fn set_overdue(&self, partition: i32, is_overdue: bool) {
        let mut state = self.state.lock();
        match is_overdue {
            true => state.overdue.insert(partition),
            false => state.overdue.remove(&partition),
        };
    }

    /// Why no further record may move for now.
    pub(super) fn describe_wait(&self) -> Option<String> {
        let state = self.state.lock();
        let group = state.followed.as_ref().filter(|_| self.report_risk.is_some())?;
        let is_absent = group.members == Some(0)
            && self.request.waits_for_commits(group)
            && group.position.partitions.values().all(|position| !position.has_commit);
        let awaited = match (is_absent, state.overdue.is_empty()) {
            (true, _) => "a consumer",
            (false, false) => "the first commit in each partition",
            (false, true) => return None,
        };
        Some(format!(
            "a consumer with auto.offset.reset=latest could skip the records in {:?}: the replay waits for {awaited}",
            self.topic
        ))
    }
}

impl ConsumerState {
    fn is_failed_group(&self, name: &str) -> bool {
        self.failed_groups.is_empty() || self.failed_groups.iter().any(|failed| is_same_group(failed, name))
    }

    fn needs_returns(&self) -> bool {
        self.returns_read_at.is_none_or(|time| time.elapsed() >= RETURNS_INTERVAL)
            && self.followed.is_some()
            && !self.copies.is_empty()
    }
}
