//! Creates topics and reads their configuration.

use std::collections::BTreeMap;

use krafka::KrafkaError;
use krafka::admin::{ConfigResource, CreateTopicsOptions, DescribeConfigsOptions, NewTopic};
use krafka::error::ErrorCode;
use tokio::time::{Instant, sleep};

use super::connection::{KafkaClient, RETRY_DELAY, RETRY_PERIOD, admin};
use super::errors::{KafkaCall, Operation, incomplete_response};
use super::metadata::check_name;
use super::offsets::OffsetAt;
use crate::brokers::interface::BrokerError;

const DEFAULT_REPLICATION: i16 = -1;

impl KafkaClient {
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

    /// Whether the ACLs permit this topic. Creates nothing.
    pub(crate) async fn may_create_topic(
        &self,
        topic: &str,
        partitions: i32,
        configs: &[(&str, &str)],
    ) -> Result<bool, BrokerError> {
        let options = CreateTopicsOptions::default().validate_only(true);
        match self.request_topic(topic, partitions, configs, options).await {
            Err(BrokerError::Forbidden { .. }) => Ok(false),
            // The creation itself reports any other refusal.
            Ok(_) | Err(BrokerError::Refused { .. }) => Ok(true),
            Err(error) => Err(error),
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
