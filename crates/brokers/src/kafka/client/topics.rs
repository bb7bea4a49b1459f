//! Creates topics and reads their configuration.

use std::collections::BTreeMap;

use krafka::KrafkaError;
use krafka::admin::{ConfigResource, CreateTopicsOptions, DescribeConfigsOptions, NewTopic};
use krafka::error::ErrorCode;
use redrive_replay::kafka::topic::{TopicDurability, list_durability_requests};
use tokio::time::{Instant, sleep};

use super::connection::{KafkaClient, RETRY_DELAY, RETRY_PERIOD, admin};
use super::errors::{KafkaCall, Operation, incomplete_response};
use super::metadata::{Topic, check_name};
use super::offsets::OffsetAt;
use crate::interface::BrokerError;

const DEFAULT_REPLICATION: i16 = -1;

pub enum TopicCreation<'a> {
    /// With the settings that the broker accepts.
    Possible(&'a [(&'a str, &'a str)]),
    Forbidden,
    /// With the broker's reason, such as the text of its topic policy.
    Refused(String),
}

impl KafkaClient {
    /// As [`Self::topic_configs`], but empty if the user may not read them, or the broker lacks the request.
    pub(crate) async fn known_configs(&self, topic: &Topic) -> Result<BTreeMap<String, String>, BrokerError> {
        // The broker would log each denied request.
        if topic.allows(Operation::DescribeConfigs) == Some(false) {
            return Ok(BTreeMap::new());
        }
        match self.topic_configs(&topic.name).await {
            Err(BrokerError::Forbidden { .. } | BrokerError::Refused { .. }) => Ok(BTreeMap::new()),
            configs => configs,
        }
    }

    /// Includes the broker's defaults.
    pub async fn topic_configs(&self, topic: &str) -> Result<BTreeMap<String, String>, BrokerError> {
        self.call(KafkaCall::Topic(Operation::DescribeConfigs, topic), |kafka| async move {
            check_name(topic)?;
            let resources = [ConfigResource::topic(topic)];
            let results =
                admin(&kafka).describe_configs(resources, DescribeConfigsOptions::default()).await?;
            let entries = results.into_values().next().ok_or_else(incomplete_response)??;
            Ok(entries.into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect())
        })
        .await
    }

    pub(crate) async fn read_durability(&self, topic: &str) -> Result<TopicDurability, BrokerError> {
        let described = self.describe_topic(topic).await?;
        let configs = self.known_configs(&described).await?;
        Ok(TopicDurability {
            in_sync: described.in_sync,
            ..TopicDurability::new(topic, described.replicas, &configs)
        })
    }

    /// Creates a topic with one partition, unless it exists, and returns once that has a leader. The topic is at least as
    /// durable as `dead_letters`, as far as the broker accepts that.
    pub async fn create_topic(
        &self,
        topic: &str,
        configs: &[(&str, &str)],
        dead_letters: &[TopicDurability],
    ) -> Result<(), BrokerError> {
        let mut result = Ok(());
        for request in list_durability_requests(dead_letters) {
            let added = request.configs.iter().map(|(name, value)| (*name, value.as_str()));
            let configs = Vec::from_iter(configs.iter().copied().chain(added));
            result =
                self.request_topic(topic, request.replicas, &configs, CreateTopicsOptions::default()).await;
            if !matches!(result, Err(BrokerError::Refused { .. })) {
                break;
            }
        }
        result?;
        let deadline = Instant::now() + RETRY_PERIOD;
        loop {
            let offsets =
                async { self.offsets(&self.describe_topic(topic).await?, OffsetAt::Earliest).await };
            match offsets.await {
                Err(error) if error.is_transient() && Instant::now() < deadline => {
                    tracing::debug!(%error, topic, "waiting for the leaders of a new topic");
                    sleep(RETRY_DELAY).await;
                }
                result => return result.map(drop),
            }
        }
    }

    /// Creates nothing. Leaves out settings from the end until the broker accepts them, but never the first.
    pub(crate) async fn check_creation<'a>(
        &self,
        topic: &str,
        mut configs: &'a [(&'a str, &'a str)],
    ) -> Result<TopicCreation<'a>, BrokerError> {
        loop {
            let options = CreateTopicsOptions::default().validate_only(true);
            match self.request_topic(topic, None, configs, options).await {
                Ok(()) => return Ok(TopicCreation::Possible(configs)),
                Err(BrokerError::Forbidden { .. }) => return Ok(TopicCreation::Forbidden),
                Err(BrokerError::Refused { .. }) if configs.len() > 1 => {
                    configs = &configs[..configs.len() - 1]
                }
                Err(BrokerError::Refused { reason, .. }) => return Ok(TopicCreation::Refused(reason)),
                Err(error) => return Err(error),
            }
        }
    }

    async fn request_topic(
        &self,
        topic: &str,
        replicas: Option<u16>,
        configs: &[(&str, &str)],
        options: CreateTopicsOptions,
    ) -> Result<(), BrokerError> {
        self.call(KafkaCall::Topic(Operation::Create, topic), |kafka| async move {
            check_name(topic)?;
            let mut request =
                NewTopic::new(topic, 1, replicas.map_or(DEFAULT_REPLICATION, u16::cast_signed))?;
            for (name, value) in configs {
                request = request.with_config(*name, *value);
            }
            let mut results = admin(&kafka).create_topics([request], options).await?;
            match results.remove(topic).ok_or_else(incomplete_response)? {
                Err(KrafkaError::Broker { code: ErrorCode::TopicAlreadyExists, .. }) => Ok(()),
                result => result,
            }
        })
        .await
    }
}
