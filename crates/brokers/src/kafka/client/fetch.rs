//! Fetches from one partition.
//!
//! The library's consumer is not used. It stays silent without the Read ACL, continues in a recreated topic, and reports
//! the producer's time on topics with `LogAppendTime`.

use std::ops::Range;
use std::time::Duration;

use krafka::__private::protocol::{
    ApiKey, FetchPartitionRequest, FetchPartitionResponse, FetchRequest, FetchResponse, FetchTopicRequest,
    VersionedDecode, VersionedEncode,
};
use krafka::__private::{kafka_metadata, kafka_pool};
use krafka::error::ErrorCode;
use krafka::{Kafka, KrafkaError};
use tokio::time::Instant;

use super::batches::FetchedBatches;
use super::connection::{KafkaClient, with_retries};
use super::errors::{KafkaCall, Operation, check_code, unsupported_request};
use super::metadata::{Topic, describe};
use super::offsets::OffsetAt;
use super::quota::{FetchQuota, MAX_QUOTA_WAIT};
use crate::interface::BrokerError;

/// The broker exceeds it for a single larger batch.
const FETCH_BYTES: i32 = 512 * 1024;
/// A broker never answers a fetch that exceeds about ten seconds of its quota.
const THROTTLED_FETCH_BYTES: i32 = 64 * 1024;
/// Only existing offsets are fetched, so this limits only a read from tiered storage.
const MAX_WAIT_MILLISECONDS: i32 = 5_000;
const MIN_VERSION: i16 = 4;
const LAST_VERSION_BY_NAME: i16 = 12;
const VERSION_BY_ID: i16 = 13;

/// With the numbers of Kafka's protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Isolation {
    Uncommitted = 0,
    Committed = 1,
}

pub(super) struct PartitionFetch {
    pub(super) isolation: Isolation,
    pub(super) topic: Topic,
    pub(super) partition: i32,
    pub(super) offsets: Range<i64>,
}

enum FetchOutcome {
    Batches(FetchedBatches),
    OutOfRange,
    TopicDeleted,
}

impl PartitionFetch {
    /// The result covers at least the first offset.
    pub(super) async fn run(self, client: KafkaClient) -> Result<FetchedBatches, BrokerError> {
        let call = KafkaCall::Topic(Operation::Read, &self.topic.name);
        match self.fetch_within_quota(&client, call).await? {
            FetchOutcome::Batches(batches) => Ok(batches),
            FetchOutcome::TopicDeleted => {
                let reason = "the topic was deleted or recreated".to_owned();
                Err(BrokerError::NotFound { action: call.action(), reason })
            }
            FetchOutcome::OutOfRange => {
                let start = self.offsets.start;
                match client.offsets(&self.topic, OffsetAt::Earliest).await?.remove(&self.partition) {
                    Some(earliest) if earliest > start => {
                        Ok(FetchedBatches::expired(self.partition, start..earliest))
                    }
                    _ => {
                        let reason =
                            format!("partition {} was truncated before offset {start}", self.partition);
                        Err(call.refused(ErrorCode::OffsetOutOfRange, &reason))
                    }
                }
            }
        }
    }

    async fn fetch_within_quota(
        &self,
        client: &KafkaClient,
        call: KafkaCall<'_>,
    ) -> Result<FetchOutcome, BrokerError> {
        let quota = client.fetch_quota();
        let deadline = Instant::now() + MAX_QUOTA_WAIT;
        while Instant::now() < deadline {
            let turn = quota.wait_for_turn().await;
            let outcome = client.call(call, |kafka| async move {
                with_retries(&kafka, &[self.topic.name.as_str()], |_| self.attempt(&kafka, quota)).await
            });
            match outcome.await {
                Ok(Some(outcome)) => return Ok(outcome),
                Ok(None) => {}
                // It has waited behind the first throttled fetch.
                Err(error) if error.is_transient() && turn.is_none() && quota.applies() => {}
                Err(error) => return Err(error),
            }
        }
        let reason = "the broker's quota permits no record: raise the user's consumer_byte_rate".to_owned();
        Err(BrokerError::QuotaExceeded { action: call.action(), reason })
    }

    /// `None` if a quota withholds the records.
    async fn attempt(&self, kafka: &Kafka, quota: &FetchQuota) -> krafka::Result<Option<FetchOutcome>> {
        let response = match self.send(kafka, quota).await {
            Ok(Some(response)) => response,
            Ok(None) => return Ok(None),
            Err(KrafkaError::Broker { code: ErrorCode::OffsetOutOfRange, .. }) => {
                return Ok(Some(FetchOutcome::OutOfRange));
            }
            Err(error)
                if matches!(error, KrafkaError::Broker { .. }) && self.is_topic_deleted(kafka).await =>
            {
                return Ok(Some(FetchOutcome::TopicDeleted));
            }
            Err(error) => return Err(error),
        };
        let bytes = response.records.unwrap_or_default();
        let batches =
            FetchedBatches::new(self.partition, self.offsets.clone(), bytes, response.aborted_transactions)
                .map_err(|error| KrafkaError::broker(ErrorCode::InvalidRecord, error.to_string()))?;
        if batches.offsets.is_empty() {
            // A new leader has not yet reached the old one's high watermark.
            return Err(KrafkaError::broker(ErrorCode::OffsetNotAvailable, ""));
        }
        Ok(Some(FetchOutcome::Batches(batches)))
    }

    async fn is_topic_deleted(&self, kafka: &Kafka) -> bool {
        match describe(kafka, &self.topic.name).await {
            Ok(current) => current.id != self.topic.id,
            Err(error) => {
                matches!(error, KrafkaError::Broker { code: ErrorCode::UnknownTopicOrPartition, .. })
            }
        }
    }

    async fn send(
        &self,
        kafka: &Kafka,
        quota: &FetchQuota,
    ) -> krafka::Result<Option<FetchPartitionResponse>> {
        let leader = kafka_metadata(kafka).get_leader_connection(&self.topic.name, self.partition).await?;
        // The library's second connection to a broker is otherwise unused, so a quota delays no other request.
        let connection = kafka_pool(kafka).get_coordinator_connection(leader.address()).await?;
        let max_version = if self.topic.raw_id.is_some() { VERSION_BY_ID } else { LAST_VERSION_BY_NAME };
        let version = connection
            .negotiate_api_version(ApiKey::Fetch, max_version, MIN_VERSION)
            .ok_or_else(unsupported_request)?;
        let request = self.to_request(if quota.applies() { THROTTLED_FETCH_BYTES } else { FETCH_BYTES });
        let mut bytes = connection
            .send_request(ApiKey::Fetch, version, |buffer| request.encode_versioned(version, buffer))
            .await?;
        let mut response = FetchResponse::decode_versioned(version, &mut bytes)?;
        connection.notify_throttle(response.throttle_time_ms);
        check_code(response.error_code)?;
        let partition =
            response.responses.pop().and_then(|mut topic| topic.partitions.pop()).unwrap_or_default();
        check_code(partition.error_code)?;
        if response.throttle_time_ms <= 0 {
            return Ok(Some(partition));
        }
        quota.on_throttled(
            Duration::from_millis(response.throttle_time_ms.unsigned_abs().into()).min(MAX_QUOTA_WAIT),
        );
        Ok(partition.records.as_ref().is_some_and(|bytes| !bytes.is_empty()).then_some(partition))
    }

    fn to_request(&self, max_bytes: i32) -> FetchRequest {
        let mut partition = FetchPartitionRequest::default();
        partition.partition = self.partition;
        partition.fetch_offset = self.offsets.start;
        partition.partition_max_bytes = max_bytes;
        let mut topic = FetchTopicRequest::default();
        topic.topic.clone_from(&self.topic.name);
        topic.topic_id = self.topic.raw_id;
        topic.partitions = vec![partition];
        let mut request = FetchRequest::default();
        request.max_wait_ms = MAX_WAIT_MILLISECONDS;
        request.min_bytes = 1;
        request.max_bytes = max_bytes;
        request.isolation_level = self.isolation as i8;
        request.topics = vec![topic];
        request
    }
}
