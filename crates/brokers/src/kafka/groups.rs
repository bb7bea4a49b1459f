//! Finds the consumer groups of a topic. Kafka has no index for that, so a search asks about every group.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use futures::{StreamExt, stream};
use parking_lot::{Mutex, MutexGuard};
use redrive_replay::kafka::topic::{GroupPosition, ReadingGroup, ReadingGroups};
use tokio::time::Instant;

use super::client::{Group, GroupList, KafkaClient, OffsetRanges, Offsets, Topic};
use crate::interface::BrokerError;

const PARALLEL_REQUESTS: usize = 16;
const DESCRIBED_TOGETHER: usize = 500;

/// The groups that were not read in this time are unknown.
const MAX_SEARCH_TIME: Duration = Duration::from_mins(2);

/// A group that no ACL names. A user who may describe it may describe all groups.
const UNNAMED_GROUP: &str = "~redrive-any-group";

const SEARCH_INTERVAL: Duration = Duration::from_secs(2);

/// With many groups a topic is searched less often, so that its searches take a twentieth of the time.
const PAUSE_PER_SEARCH_TIME: u32 = 19;

pub(super) struct GroupFinder {
    client: KafkaClient,
    /// The last search for each topic.
    searches: Mutex<HashMap<String, GroupSearch>>,
}

#[derive(Clone)]
struct GroupSearch {
    candidates: Vec<CandidateGroup>,
    is_complete: bool,
    valid_until: Instant,
}

#[derive(Clone)]
enum CandidateGroup {
    Consumer(String),
    /// A consumer group whose members are known already.
    Described(String, Group),
    Share(String),
}

impl CandidateGroup {
    fn of(group: &ReadingGroup) -> Self {
        match group.members {
            Some(_) => Self::Consumer(group.name.clone()),
            None => Self::Share(group.name.clone()),
        }
    }
}

impl GroupFinder {
    pub(super) fn new(client: KafkaClient) -> Self {
        Self { client, searches: Mutex::default() }
    }

    /// All groups that read the topic now.
    pub(super) async fn search(
        &self,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<ReadingGroups, BrokerError> {
        let began = Instant::now();
        let list = self.client.list_groups().await?;
        let is_complete = !list.lacks_broker && (list.is_complete || self.may_describe_all().await?);
        let found = self.read_groups(self.describe(list).await, is_complete, |_| true, topic, ranges).await?;
        let search = GroupSearch {
            candidates: found.groups.iter().map(CandidateGroup::of).collect(),
            is_complete: found.is_complete,
            valid_until: Instant::now() + SEARCH_INTERVAL.max(began.elapsed() * PAUSE_PER_SEARCH_TIME),
        };
        self.searches().insert(topic.name.clone(), search);
        Ok(found)
    }

    /// The current state of the `failed` groups, or of all groups unless those are running on the topic. In a retry topic,
    /// they can run under another name.
    pub(super) async fn read(
        &self,
        failed: &BTreeSet<String>,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<ReadingGroups, BrokerError> {
        let named = Vec::from_iter(failed.iter().cloned().map(CandidateGroup::Consumer));
        let named = self.read_groups(named, true, is_lasting, topic, ranges).await?;
        let are_running =
            !named.groups.is_empty() && named.groups.iter().all(|group| group.members != Some(0));
        // The lag of another group must not stand in for that of a hidden one.
        if are_running || !named.is_complete {
            return Ok(named);
        }
        let last = self.searches().get(&topic.name).cloned();
        let mut all = match last {
            Some(last) => {
                self.read_groups(last.candidates, last.is_complete, is_lasting, topic, ranges).await?
            }
            None => self.search(topic, ranges).await?,
        };
        all.groups.retain(|group| named.groups.iter().all(|own| own.name != group.name));
        all.groups.extend(named.groups);
        Ok(all)
    }

    async fn describe(&self, list: GroupList) -> Vec<CandidateGroup> {
        let running = Vec::from_iter(list.names.iter().filter(|name| !list.empty.contains(*name)).cloned());
        let mut described: HashMap<_, _> =
            list.empty.into_iter().map(|name| (name, Group::default())).collect();
        for names in running.chunks(DESCRIBED_TOGETHER) {
            described.extend(self.client.describe_groups(names.to_vec()).await.unwrap_or_default());
        }
        let consumers = list.names.into_iter().map(|name| match described.remove(&name) {
            Some(group) => CandidateGroup::Described(name, group),
            None => CandidateGroup::Consumer(name),
        });
        consumers.chain(list.share_groups.into_iter().map(CandidateGroup::Share)).collect()
    }

    /// Drops the searches that are too old.
    fn searches(&self) -> MutexGuard<'_, HashMap<String, GroupSearch>> {
        let mut searches = self.searches.lock();
        let now = Instant::now();
        searches.retain(|_, search| now < search.valid_until);
        searches
    }

    /// Without Describe on the cluster, the list of groups silently leaves out those that the user may not describe.
    async fn may_describe_all(&self) -> Result<bool, BrokerError> {
        match self.client.describe_group(UNNAMED_GROUP).await {
            Err(error) if !error.concerns_connection() => Ok(false),
            described => described.map(|_| true),
        }
    }

    async fn read_groups(
        &self,
        names: Vec<CandidateGroup>,
        is_complete: bool,
        makes_unknown: fn(&BrokerError) -> bool,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<ReadingGroups, BrokerError> {
        let unread = GroupPosition::new(ranges, &Offsets::new());
        let mut found = ReadingGroups { groups: Vec::new(), is_complete, unread };
        let mut reads =
            stream::iter(names).map(|name| self.read_group(name, topic, ranges)).buffered(PARALLEL_REQUESTS);
        let deadline = Instant::now() + MAX_SEARCH_TIME;
        while Instant::now() < deadline {
            match reads.next().await {
                None => return Ok(found),
                Some(Err(error)) if makes_unknown(&error) => found.is_complete = false,
                Some(read) => found.groups.extend(read?),
            }
        }
        Ok(ReadingGroups { is_complete: false, ..found })
    }

    /// `None` if the group does not read the topic.
    async fn read_group(
        &self,
        candidate: CandidateGroup,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<Option<ReadingGroup>, BrokerError> {
        let (group, name) = match candidate {
            CandidateGroup::Share(name) => {
                let offsets = self.client.share_group_offsets(&name, topic).await?;
                let position = GroupPosition::of_share_group(ranges, &offsets);
                // Its position is on the broker, so other members change nothing.
                let group = ReadingGroup { name, members: None, stable_members: Some(0), position };
                return Ok((!offsets.is_empty()).then_some(group));
            }
            CandidateGroup::Consumer(name) => (self.client.describe_group(&name).await?, name),
            CandidateGroup::Described(name, group) => (group, name),
        };
        let offsets = self.client.committed_offsets(&name, topic).await?;
        let members = if group.topics.contains(&topic.name) { group.members as u64 } else { 0 };
        let position = GroupPosition::new(ranges, &offsets);
        let reads_topic = members > 0 || !offsets.is_empty() && !is_console_group(&name);
        let stable_members = group.stable_members.filter(|_| members > 0);
        Ok(reads_topic.then_some(ReadingGroup { name, members: Some(members), stable_members, position }))
    }
}

/// Each start of Kafka's console consumer has a new group, so one without members never reads again.
fn is_console_group(name: &str) -> bool {
    name.strip_prefix("console-consumer-").is_some_and(|number| number.parse::<u32>().is_ok())
}

/// A run must not take a passing error of its own group for a group that it can't see.
fn is_lasting(error: &BrokerError) -> bool {
    matches!(error, BrokerError::Forbidden { .. } | BrokerError::Refused { .. })
}
