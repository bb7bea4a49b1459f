//! Creates topics and reads their configuration.

use std::collections::BTreeMap;

use krafka::KrafkaError;
use krafka::admin::{ConfigResource, CreateTopicsOptions, DescribeConfigsOptions, NewTopic};
use krafka::error::ErrorCode;
use tokio::time::{Instant, sleep};

use super::connection::{KafkaClient, RETRY_DELAY, RETRY_PERIOD, admin};
use super::errors::{KafkaCall, Operation, incomplete_response};
use super::metadata::{Topic, check_name};
use super::offsets::OffsetAt;
use crate::brokers::interface::BrokerError;

const DEFAULT_REPLICATION: i16 = -1;

pub(crate) enum TopicCreation<'a> {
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
    pub(crate) async fn topic_configs(&self, topic: &str) -> Result<BTreeMap<String, String>, BrokerError> {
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

    /// Returns once the topic has leaders, with `false` if it existed already.
    pub(crate) async fn create_topic(
        &self,
        topic: &str,
        partitions: i32,
        configs: &[(&str, &str)],
    ) -> Result<bool, BrokerError> {
        let is_new = self.request_topic(topic, partitions, configs, CreateTopicsOptions::default()).await?;
        let deadline = Instant::now() + RETRY_PERIOD;
        loop {
            let offsets =
                async { self.offsets(&self.describe_topic(topic).await?, OffsetAt::Earliest).await };
            match offsets.await {
                Err(error) if error.is_transient() && Instant::now() < deadline => {
                    tracing::debug!(%error, topic, "waiting for the leaders of a new topic");
                    sleep(RETRY_DELAY).await;
                }
                result => return result.map(|_| is_new),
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
            match self.request_topic(topic, 1, configs, options).await {
                Ok(_) => return Ok(TopicCreation::Possible(configs)),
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
        partitions: i32,
        configs: &[(&str, &str)],
        options: CreateTopicsOptions,
    ) -> Result<bool, BrokerError> {
        self.call(KafkaCall::Topic(Operation::Create, topic), |kafka| async move {
            check_name(topic)?;
            let mut request = NewTopic::new(topic, partitions, DEFAULT_REPLICATION)?;
            for (name, value) in configs {
                request = request.with_config(*name, *value);
            }
            let mut results = admin(&kafka).create_topics([request], options).await?;
            match results.remove(topic).ok_or_else(incomplete_response)? {
                Err(KrafkaError::Broker { code: ErrorCode::TopicAlreadyExists, .. }) => Ok(false),
                result => result.map(|()| true),
            }
        })
        .await
    }
}
