//! A plan's findings about the readers and the partitions of its target.

use redrive_dead_letter::kafka::outgoing::OutgoingRecords;
use redrive_dead_letter::topic_names::is_same_group;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;

use super::facts::TopicFacts;
use super::groups::{ReadingGroup, ReadingGroups};
use crate::plan::settings::RunSettings;
use crate::settings::setting_names::{NamedSetting, SettingNames};

/// The settings of a run that affect these findings.
#[derive(Clone, Debug, Default)]
pub struct TargetRequest {
    pub consumer_group: Option<String>,
    pub(super) work_topic: String,
    pub(super) allows_fanout: bool,
    /// Whether recovery has created the replay, so that no user reads its warnings.
    pub(super) is_automatic: bool,
    pub(super) requires_consumers: bool,
    pub(super) waits_for_returns: bool,
    pub(super) max_lag: Option<u64>,
    pub(super) names: SettingNames,
}

impl TargetRequest {
    pub fn new(settings: &RunSettings, consumer_group: Option<String>) -> Self {
        Self {
            consumer_group,
            work_topic: settings.rewriting.work_queue.clone(),
            allows_fanout: settings.asked.allow_fanout,
            is_automatic: settings.criteria.recovery.is_some(),
            requires_consumers: settings.guard.require_consumers,
            waits_for_returns: !settings.guard.wait_for_returns.is_zero(),
            max_lag: settings.guard.pause_above_target_depth,
            names: settings.names,
        }
    }

    /// Whether a record goes first in each partition in which the group has no commit.
    pub fn waits_for_commits(&self, group: &ReadingGroup) -> bool {
        self.requires_consumers || self.is_automatic || (self.waits_for_returns && group.members != Some(0))
    }

    /// Why a run ends after it has waited for such a commit in vain.
    pub fn describe_missing_commit(&self, topic: &str, partition: i32) -> String {
        let problem = format!(
            "no consumer has committed in partition {partition} of {topic:?}, so one with auto.offset.reset=latest could skip the records: check the consumers, end any open transaction, and replay again"
        );
        if self.is_automatic {
            return problem;
        }
        format!(
            "{problem}. If they never commit, use {} and set {} to 0s",
            self.names.without_consumers(),
            self.names.name(NamedSetting::WAIT_FOR_RETURNS)
        )
    }

    fn fanout_remedy(&self) -> String {
        let setting = match self.names {
            SettingNames::Fields => "the pipeline's broker.kafka.replayTopic".to_owned(),
            names => names.name(NamedSetting::TO),
        };
        self.or_allow_fanout(&format!(
            "name a topic that only the failed group reads, such as its retry topic, in {setting}"
        ))
    }

    fn or_allow_fanout(&self, remedy: &str) -> String {
        match self.is_automatic {
            true => remedy.to_owned(),
            false => format!("{remedy}, or use {}", self.names.name(NamedSetting::ALLOW_FANOUT)),
        }
    }
}

/// An existing topic whose consumers are to handle the replayed records.
pub struct TopicTarget {
    pub topic: TopicFacts,
    pub readers: ReadingGroups,
    pub request: TargetRequest,
}

impl TopicTarget {
    /// `records` is empty before the dead-letter topic is read.
    pub fn findings(&self, records: &OutgoingRecords) -> Vec<Finding> {
        let findings = [
            self.check_unknown_settings(),
            self.check_fanout(),
            self.check_hidden_groups(),
            self.check_failed_groups(records),
            self.check_failed_group_reads(records),
            self.check_consumers(records),
            self.check_lag(records),
            self.check_partitions(records).or_else(|| self.check_moved_keys(records)),
            self.check_size(records),
            Self::check_order(records),
        ];
        findings.into_iter().flatten().collect()
    }

    fn check_unknown_settings(&self) -> Option<Finding> {
        let name = &self.topic.name;
        let message = match self.topic.settings {
            None => format!(
                "recovery must know whether {name:?} is compacted: grant the ACL DescribeConfigs on that topic"
            ),
            Some(settings) => format!(
                "recovery must know the {} of {name:?}, which the broker does not report: use a replay instead",
                settings.unreported?
            ),
        };
        self.request.is_automatic.then(|| Finding::error(FindingCode::TargetForbidden, message))
    }

    fn check_fanout(&self) -> Option<Finding> {
        let name = &self.topic.name;
        let groups = list_names(self.readers.groups.iter().map(|group| &group.name));
        let count = self.readers.groups.len();
        let reached = format!("{count} consumer groups read {name:?} ({})", self.readers.describe());
        Some(match count {
            0 => return None,
            1 => {
                Finding::info(FindingCode::TargetGroup, format!("the consumer group {groups} reads {name:?}"))
            }
            _ if self.request.allows_fanout => Finding::info(
                FindingCode::TargetFanout,
                format!("{reached}, and each gets every replayed record"),
            ),
            _ => {
                let remedy = self.request.fanout_remedy();
                let message = format!("{reached}, and each would get the records again: {remedy}");
                Finding::error(FindingCode::TargetFanout, message)
            }
        })
    }

    fn check_hidden_groups(&self) -> Option<Finding> {
        if self.readers.is_complete {
            return None;
        }
        let name = &self.topic.name;
        let other = if self.readers.groups.is_empty() { "" } else { "other " };
        let message = format!(
            "it is unknown which {other}consumer groups read {name:?} and would get the records: grant the ACL Describe on all groups"
        );
        // A replay topic belongs to one group by the pipeline's own statement.
        if self.request.is_automatic && *name == self.request.work_topic {
            let message = format!("{message}, or {}", self.request.fanout_remedy());
            return Some(Finding::error(FindingCode::TargetGroupsUnknown, message));
        }
        Some(Finding::warning(FindingCode::TargetGroupsUnknown, message))
    }

    /// Groups that share a dead-letter topic each write their own copy of a record.
    fn check_failed_groups(&self, records: &OutgoingRecords) -> Option<Finding> {
        // With a selected group, every record has failed in it, even if it has failed in another one since.
        if records.groups.len() < 2 || self.request.consumer_group.is_some() {
            return None;
        }
        let select = match self.request.names {
            SettingNames::Fields => "select one with the pipeline's broker.kafka.consumerGroup",
            SettingNames::Flags | SettingNames::Form(_) => "select one with --consumer-group",
        };
        let mixed = format!(
            "the selected records have failed in several consumer groups ({}), so a group would get the failures of another",
            list_names(&records.groups)
        );
        if records.copies.has_repeats {
            let message = format!("{mixed}, and can get the same record twice: {select}");
            return Some(Finding::error(FindingCode::SeveralGroups, message));
        }
        Some(match self.request.allows_fanout {
            true => Finding::warning(FindingCode::SeveralGroups, format!("{mixed}: {select}")),
            false => Finding::error(
                FindingCode::SeveralGroups,
                format!("{mixed}: {}", self.request.or_allow_fanout(select)),
            ),
        })
    }

    /// Otherwise the records would count as replayed, although only a healthy group has got them.
    fn check_failed_group_reads(&self, records: &OutgoingRecords) -> Option<Finding> {
        let readers = &self.readers.groups;
        let mut failed = self.request.consumer_group.iter().chain(&records.groups);
        let absent =
            failed.find(|failed| !readers.iter().any(|reader| is_same_group(failed, &reader.name)))?;
        if readers.is_empty() || !self.readers.is_complete {
            return None;
        }
        let name = &self.topic.name;
        let problem = format!(
            "the group {absent:?} does not read {name:?}, so only other groups would get the replayed records ({})",
            self.readers.describe()
        );
        // Without a pipeline, every target counts as the run's work topic.
        let has_pipeline = self.request.names == SettingNames::Fields;
        let is_work_topic = records.returns_to_work_topic || has_pipeline && *name == self.request.work_topic;
        if is_work_topic && !self.request.allows_fanout {
            let remedy = self.request.or_allow_fanout("start that group");
            return Some(Finding::error(FindingCode::TargetOtherGroup, format!("{problem}: {remedy}")));
        }
        Some(Finding::warning(FindingCode::TargetOtherGroup, problem))
    }

    fn followed_group(&self, records: &OutgoingRecords) -> Option<ReadingGroup> {
        match &self.request.consumer_group {
            Some(own) => self.readers.followed(&[own.clone()].into()),
            None => self.readers.followed(&records.groups),
        }
    }

    fn check_consumers(&self, records: &OutgoingRecords) -> Option<Finding> {
        let name = &self.topic.name;
        let group = self.followed_group(records);
        match group.as_ref().and_then(|group| group.members) {
            None if self.request.requires_consumers => {
                let message = format!(
                    "the consumers of {name:?} can't be counted, so the replay does not wait for one"
                );
                Some(Finding::info(FindingCode::ConsumersUncounted, message))
            }
            Some(0) if self.request.requires_consumers => {
                let of_group = group
                    .filter(|group| !group.name.is_empty())
                    .map(|group| format!(" of the group {:?}", group.name));
                let of_group = of_group.unwrap_or_default();
                let message = format!(
                    "{name:?} has no running consumer{of_group}: the replay waits for one, so start one, or use {}",
                    self.request.names.without_consumers()
                );
                Some(Finding::warning(FindingCode::TargetNoConsumers, message))
            }
            Some(0) if self.readers.groups.is_empty() => {
                let message = format!(
                    "no consumer group has read {name:?}, and a new group skips the replayed records: start it first, or with auto.offset.reset=earliest"
                );
                Some(Finding::warning(FindingCode::TargetUnread, message))
            }
            _ => {
                let is_at_risk = |group: &ReadingGroup| {
                    group.position.lacks_commit(None) && !self.request.waits_for_commits(group)
                };
                let message = format!(
                    "the group {:?} has no commit in some partitions of {name:?}, and can skip the replayed records there: start its next consumer with auto.offset.reset=earliest",
                    group.filter(is_at_risk)?.name
                );
                Some(Finding::warning(FindingCode::TargetUnread, message))
            }
        }
    }

    fn check_lag(&self, records: &OutgoingRecords) -> Option<Finding> {
        let name = &self.topic.name;
        let limit = self.request.max_lag?;
        let setting = self.request.names.name(NamedSetting::PAUSE_ABOVE_TARGET_DEPTH);
        let Some(group) = self.followed_group(records) else {
            let message =
                format!("{setting} needs the lag of {name:?}: grant the ACL Describe on its consumer group");
            return Some(Finding::error(FindingCode::TargetDepth, message));
        };
        let message =
            format!("the lag of {name:?} is above {setting} ({limit}): the replay waits until it is lower");
        (group.position.lag > limit).then(|| Finding::warning(FindingCode::TargetDepth, message))
    }

    fn check_partitions(&self, records: &OutgoingRecords) -> Option<Finding> {
        let TopicFacts { name, partitions, .. } = &self.topic;
        let is_unplaced = records.has_key_without_partition || records.highest_partition >= Some(*partitions);
        let message = format!(
            "the partition of some records in {name:?} is unknown, so Redrive places their keys as Java's producer does: if the topic's producers use another partitioner, as librdkafka does by default, two consumers can work on one key at the same time. If a header has the partition, name it in frameworkHeaders.partition"
        );
        (is_unplaced && *partitions > 1).then(|| Finding::warning(FindingCode::PartitionUnknown, message))
    }

    fn check_moved_keys(&self, records: &OutgoingRecords) -> Option<Finding> {
        let TopicFacts { name, partitions, .. } = &self.topic;
        let message = format!(
            "records return to the partitions in which they have failed, but no common partitioner puts their keys there among the {partitions} partitions of {name:?}: if partitions were added, two consumers can work on one key at the same time"
        );
        (records.returns_to_work_topic && *partitions > 1 && !records.placed_keys.fit(*partitions))
            .then(|| Finding::warning(FindingCode::KeysMoved, message))
    }

    fn check_size(&self, records: &OutgoingRecords) -> Option<Finding> {
        let limit = self.topic.settings?.max_message_bytes?;
        let message = format!(
            "some records are too large for {:?}, and stay: raise its max.message.bytes from {limit} to {}",
            self.topic.name, records.largest
        );
        (records.largest > limit).then(|| Finding::warning(FindingCode::RecordsTooLarge, message))
    }

    /// Only for the hash of a plan. [`crate::keys`] counts the records to which it applies.
    fn check_order(records: &OutgoingRecords) -> Option<Finding> {
        let message = "replayed records can overwrite newer data with their key";
        let has_keys = records.has_key_without_partition || records.highest_partition.is_some();
        has_keys.then(|| Finding::warning(FindingCode::KeyOrder, message))
    }
}
