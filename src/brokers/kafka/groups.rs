//! Finds the consumer groups of a topic. Kafka has no index for that, so a search asks about every group.

use std::collections::HashMap;
use std::time::Duration;

use futures::{StreamExt, stream};
use parking_lot::{Mutex, MutexGuard};
use redrive_replay::kafka::topic::{GroupPosition, ReadingGroup, ReadingGroups};
use tokio::time::Instant;

use super::client::{GroupList, KafkaClient, OffsetRanges, Offsets, Topic};
use crate::brokers::interface::BrokerError;

const PARALLEL_REQUESTS: usize = 16;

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
    candidates: Vec<GroupName>,
    is_complete: bool,
    valid_until: Instant,
}

#[derive(Clone)]
enum GroupName {
    Consumer(String),
    Share(String),
}

impl GroupName {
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
        let GroupList { names, share_groups, is_complete, .. } = self.client.list_groups().await?;
        let is_complete = is_complete || self.may_describe_all().await?;
        let mut all = Vec::from_iter(names.into_iter().map(GroupName::Consumer));
        all.extend(share_groups.into_iter().map(GroupName::Share));
        let found = self.read_groups(all, is_complete, topic, ranges).await?;
        let search = GroupSearch {
            candidates: found.groups.iter().map(GroupName::of).collect(),
            is_complete: found.is_complete,
            valid_until: Instant::now() + SEARCH_INTERVAL.max(began.elapsed() * PAUSE_PER_SEARCH_TIME),
        };
        self.searches().insert(topic.name.clone(), search);
        Ok(found)
    }

    /// The current state of the group whose lag is the topic's depth. `None` if ACLs hide it.
    pub(super) async fn read_watched(
        &self,
        own: Option<&str>,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<Option<ReadingGroup>, BrokerError> {
        let named = Vec::from_iter(own.map(|name| GroupName::Consumer(name.to_owned())));
        let mut named = self.read_groups(named, true, topic, ranges).await?;
        // The lag of another group must not stand in for that of a hidden one.
        if !named.groups.is_empty() || !named.is_complete {
            return Ok(named.groups.pop());
        }
        let last = self.searches().get(&topic.name).cloned();
        let groups = match last {
            Some(last) => self.read_groups(last.candidates, last.is_complete, topic, ranges).await?,
            None => self.search(topic, ranges).await?,
        };
        Ok(groups.watched(own))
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
            Err(BrokerError::Forbidden { .. }) => Ok(false),
            described => described.map(|_| true),
        }
    }

    async fn read_groups(
        &self,
        names: Vec<GroupName>,
        is_complete: bool,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<ReadingGroups, BrokerError> {
        let unread = GroupPosition::new(ranges, &Offsets::new());
        let mut found = ReadingGroups { groups: Vec::new(), is_complete, unread };
        let mut reads =
            stream::iter(names).map(|name| self.read_group(name, topic, ranges)).buffered(PARALLEL_REQUESTS);
        while let Some(read) = reads.next().await {
            match read {
                Err(BrokerError::Forbidden { .. }) => found.is_complete = false,
                read => found.groups.extend(read?),
            }
        }
        Ok(found)
    }

    /// `None` if the group does not read the topic.
    async fn read_group(
        &self,
        name: GroupName,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<Option<ReadingGroup>, BrokerError> {
        match name {
            GroupName::Share(name) => {
                let offsets = self.client.share_group_offsets(&name, topic).await?;
                let position = GroupPosition::new(ranges, &offsets);
                Ok((!offsets.is_empty()).then_some(ReadingGroup { name, members: None, position }))
            }
            GroupName::Consumer(name) => {
                let offsets = self.client.committed_offsets(&name, topic).await?;
                let group = self.client.describe_group(&name).await?;
                let members = if group.topics.contains(&topic.name) { group.members as u64 } else { 0 };
                let position = GroupPosition::new(ranges, &offsets);
                let reads_topic = members > 0 || !offsets.is_empty() && !is_console_group(&name);
                Ok(reads_topic.then_some(ReadingGroup { name, members: Some(members), position }))
            }
        }
    }
}

/// Each start of Kafka's console consumer has a new group, so one without members never reads again.
fn is_console_group(name: &str) -> bool {
    name.strip_prefix("console-consumer-").is_some_and(|number| number.parse::<u32>().is_ok())
}
