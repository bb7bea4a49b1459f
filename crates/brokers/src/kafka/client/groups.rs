//! Consumer groups, their members and their commits.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use krafka::KrafkaError;
use krafka::admin::{
    ConsumerGroupDescription, ConsumerGroupMember, DescribeClusterOptions, DescribeConsumerGroupsOptions,
    DescribeShareGroupOffsetsOptions, ListConsumerGroupOffsetsOptions, ListConsumerGroupsOptions,
    TopicPartition,
};
use krafka::error::ErrorCode;
use redrive_replay::kafka::topic::SharePosition;

use super::connection::{KafkaClient, admin};
use super::errors::{KafkaCall, Operation, incomplete_response};
use super::metadata::Topic;
use super::offsets::Offsets;
use crate::interface::BrokerError;

#[derive(Clone, Debug, Default)]
pub struct GroupList {
    pub names: Vec<String>,
    pub share_groups: Vec<String>,
    /// Without Describe on the cluster, the brokers omit other groups and report no error.
    pub is_complete: bool,
    /// Those of `names` that have no members.
    pub empty: BTreeSet<String>,
    /// Whether a broker has not answered.
    pub lacks_broker: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Group {
    pub members: usize,
    /// A hash of the members' ids and the group's epoch. `None` during a rebalance.
    pub stable_members: Option<u64>,
    /// The subscriptions and assignments of the members.
    pub topics: BTreeSet<String>,
}

impl KafkaClient {
    pub async fn list_groups(&self) -> Result<GroupList, BrokerError> {
        self.call(KafkaCall::DescribeCluster, |kafka| async move {
            let admin = admin(&kafka);
            let options = DescribeClusterOptions::default().include_authorized_operations(true);
            let cluster = admin.describe_cluster(options).await.ok();
            let operations = cluster.and_then(|cluster| cluster.authorized_operations).unwrap_or_default();
            let mut list =
                GroupList { is_complete: Operation::Describe.is_in(operations), ..GroupList::default() };
            for of_broker in
                admin.list_consumer_groups(ListConsumerGroupsOptions::default()).await?.into_values()
            {
                let Ok(groups) =
                    of_broker.inspect_err(|error| tracing::debug!(%error, "a broker lists no groups"))
                else {
                    list.lacks_broker = true;
                    continue;
                };
                for group in groups {
                    if group.state.as_deref() == Some("Empty") {
                        list.empty.insert(group.group_id.clone());
                    }
                    match group.protocol_type.as_str() {
                        "share" => list.share_groups.push(group.group_id),
                        _ => list.names.push(group.group_id),
                    }
                }
            }
            for names in [&mut list.names, &mut list.share_groups] {
                names.sort();
                names.dedup();
            }
            Ok(list)
        })
        .await
    }

    /// Omits partitions without a commit.
    pub async fn committed_offsets(&self, group: &str, topic: &Topic) -> Result<Offsets, BrokerError> {
        let partitions =
            (0..topic.partitions).map(|partition| TopicPartition::new(&topic.name, partition)).collect();
        let options = ListConsumerGroupOffsetsOptions::default().partitions(partitions);
        self.call(KafkaCall::DescribeGroup(group), |kafka| async move {
            let mut offsets = Offsets::new();
            let results = match admin(&kafka).list_consumer_group_offsets(group.to_owned(), options).await {
                Err(KrafkaError::Broker { code: ErrorCode::GroupIdNotFound, .. }) => return Ok(offsets),
                results => results?,
            };
            for (key, commit) in results {
                if let Some(offset) = commit?.offset {
                    offsets.insert(key.partition, offset);
                }
            }
            Ok(offsets)
        })
        .await
    }

    /// Omits partitions that the group does not read.
    pub(crate) async fn share_group_offsets(
        &self,
        group: &str,
        topic: &Topic,
    ) -> Result<BTreeMap<i32, SharePosition>, BrokerError> {
        self.call(KafkaCall::DescribeGroup(group), |kafka| async move {
            let options = DescribeShareGroupOffsetsOptions::default();
            let results = admin(&kafka).describe_share_group_offsets(group.to_owned(), options).await?;
            let of_topic = results.into_iter().filter(|(key, _)| key.topic == topic.name);
            let mut positions = BTreeMap::new();
            for (key, state) in of_topic {
                let state = state?;
                positions.insert(key.partition, SharePosition { start: state.start_offset, lag: state.lag });
            }
            Ok(positions)
        })
        .await
    }

    /// Omits the groups that can't be described.
    pub(crate) async fn describe_groups(
        &self,
        groups: Vec<String>,
    ) -> Result<HashMap<String, Group>, BrokerError> {
        self.call(KafkaCall::DescribeCluster, |kafka| async move {
            let results = admin(&kafka)
                .describe_consumer_groups(groups, DescribeConsumerGroupsOptions::default())
                .await?;
            Ok(results
                .into_iter()
                .filter_map(|(name, result)| Some((name, to_group(result).ok()?)))
                .collect())
        })
        .await
    }

    /// A group that does not exist has no members.
    pub async fn describe_group(&self, group: &str) -> Result<Group, BrokerError> {
        self.call(KafkaCall::DescribeGroup(group), |kafka| async move {
            let options = DescribeConsumerGroupsOptions::default();
            let mut results = admin(&kafka).describe_consumer_groups([group.to_owned()], options).await?;
            to_group(results.remove(group).ok_or_else(incomplete_response)?)
        })
        .await
    }
}

fn to_group(description: krafka::Result<ConsumerGroupDescription>) -> krafka::Result<Group> {
    let ConsumerGroupDescription { state, group_epoch, members, .. } = match description {
        Err(KrafkaError::Broker { code: ErrorCode::GroupIdNotFound, .. }) => return Ok(Group::default()),
        description => description?,
    };
    let ids = BTreeSet::from_iter(members.iter().map(|member| &member.member_id));
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((ids, group_epoch));
    Ok(Group {
        members: members.len(),
        stable_members: state.eq_ignore_ascii_case("stable").then_some(hash),
        topics: members.into_iter().flat_map(member_topics).collect(),
    })
}

fn member_topics(member: ConsumerGroupMember) -> impl Iterator<Item = String> {
    let assigned = member.assignment.into_iter().flatten().map(|assignment| assignment.topic_name);
    assigned.chain(member.subscribed_topic_names.into_iter().flatten())
}
