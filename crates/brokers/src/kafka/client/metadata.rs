//! Which topics exist, and what the user may do with them.
//!
//! The library's own calls answer from a cache, and report no authorized operations on older brokers.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::BufMut;
use krafka::__private::kafka_metadata;
use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::{
    ApiKey, MetadataRequest, MetadataResponse, VersionedDecode, VersionedEncode, validate_topic_name,
};
use krafka::error::ErrorCode;
use krafka::{Kafka, KrafkaError};

use super::connection::{KafkaClient, with_retries};
use super::errors::{KafkaCall, Operation, check_code, incomplete_response, unsupported_request};
use crate::interface::BrokerError;

/// Older versions of the request create missing topics.
const MIN_VERSION: i16 = 4;
const MAX_VERSION: i16 = 12;
/// Its response ends with two 32-bit fields: the authorized operations on the last topic, and on the cluster.
const OPERATIONS_VERSION: i16 = 8;

/// A topic at the time of its description.
#[derive(Clone, Debug)]
pub struct Topic {
    pub name: String,
    /// As Kafka's tools print it; `None` if the broker has no topic ids.
    pub id: Option<String>,
    pub partitions: i32,
    /// The fewest of any partition. One that is being moved has more.
    pub(super) replicas: u16,
    /// The fewest of any partition.
    pub(super) in_sync: Option<u16>,
    pub(super) raw_id: Option<[u8; 16]>,
    operations: Option<i32>,
}

impl Topic {
    /// `None` if the broker does not report it.
    pub fn allows(&self, operation: Operation) -> Option<bool> {
        self.operations.map(|operations| operation.is_in(operations))
    }
}

/// For as long as it stays equal, the leader of a partition has not restarted.
pub(crate) struct LeaderConnection(Weak<BrokerConnection>);

impl PartialEq for LeaderConnection {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

impl KafkaClient {
    /// By partition. Sends no request if the leaders are known and connected.
    pub(crate) async fn leader_connections(
        &self,
        topic: &Topic,
    ) -> Result<BTreeMap<i32, LeaderConnection>, BrokerError> {
        let name = topic.name.as_str();
        self.call(KafkaCall::Topic(Operation::Describe, name), |kafka| async move {
            let mut connections = BTreeMap::new();
            for partition in 0..topic.partitions {
                let connect = |_| kafka_metadata(&kafka).get_leader_connection(name, partition);
                let connection = with_retries(&kafka, &[name], connect).await?;
                connections.insert(partition, LeaderConnection(Arc::downgrade(&connection)));
            }
            Ok(connections)
        })
        .await
    }

    pub async fn cluster_id(&self) -> Result<Option<String>, BrokerError> {
        Ok(self.metadata(&MetadataRequest::for_topics(Vec::new())).await?.cluster_id)
    }

    /// The topics that the user may describe, sorted, without Kafka's internal ones.
    pub async fn list_topics(&self) -> Result<Vec<String>, BrokerError> {
        let topics = self.metadata(&MetadataRequest::all_topics()).await?.topics;
        let mut names: Vec<_> =
            topics.into_iter().filter(|topic| !topic.is_internal).filter_map(|topic| topic.name).collect();
        names.sort();
        Ok(names)
    }

    /// # Errors
    /// [`BrokerError::NotFound`] for a missing topic. Without an ACL it is [`BrokerError::Forbidden`] even then.
    pub async fn describe_topic(&self, topic: &str) -> Result<Topic, BrokerError> {
        self.call(KafkaCall::Topic(Operation::Describe, topic), |kafka| async move {
            describe(&kafka, topic).await
        })
        .await
    }

    async fn metadata(&self, request: &MetadataRequest) -> Result<MetadataResponse, BrokerError> {
        self.call(KafkaCall::DescribeCluster, |kafka| async move {
            with_retries(&kafka, &[], |attempt| request_metadata(&kafka, request, attempt)).await
        })
        .await
    }
}

pub(super) fn check_name(topic: &str) -> krafka::Result<()> {
    validate_topic_name(topic).map_err(|_| KrafkaError::broker(ErrorCode::InvalidTopic, ""))
}

pub(super) async fn describe(kafka: &Kafka, name: &str) -> krafka::Result<Topic> {
    check_name(name)?;
    let mut request = MetadataRequest::for_topics(vec![name]);
    request.allow_auto_topic_creation = false;
    let mut response = with_retries(kafka, &[], |attempt| request_metadata(kafka, &request, attempt)).await?;
    let described = response.topics.pop().ok_or_else(incomplete_response)?;
    check_code(described.error_code)?;
    let raw_id = described.topic_id.filter(|id| *id != [0; 16]);

    // The library routes by its cache, which must learn of a recreated topic and of new partitions.
    let cache = kafka_metadata(kafka);
    if let Some(cached) = cache.topic_arc(name)
        && (cached.topic_id != raw_id.unwrap_or_default()
            || cached.partition_count() != described.partitions.len())
    {
        cache.force_refresh(Some(&[name])).await?;
    }
    let operations = with_retries(kafka, &[], |attempt| request_operations(kafka, &request, attempt)).await?;
    let replicas = described.partitions.iter().map(|partition| partition.replica_nodes.len()).min();
    let in_sync = described.partitions.iter().map(|partition| partition.isr_nodes.len()).min();
    Ok(Topic {
        name: name.to_owned(),
        in_sync: in_sync.and_then(|count| u16::try_from(count).ok()),
        id: raw_id.map(|id| BASE64_URL_SAFE_NO_PAD.encode(id)),
        partitions: i32::try_from(described.partitions.len()).unwrap_or(i32::MAX),
        replicas: replicas.and_then(|count| u16::try_from(count).ok()).unwrap_or(1),
        raw_id,
        operations,
    })
}

/// First attempts ask the same broker, because another can still have older metadata.
async fn connect_to_broker(kafka: &Kafka, attempt: usize) -> krafka::Result<Arc<BrokerConnection>> {
    let cache = kafka_metadata(kafka);
    let mut brokers: Vec<_> = cache.brokers().iter().map(krafka::BrokerInfo::id).collect();
    brokers.sort_unstable();
    let broker = brokers.into_iter().cycle().nth(attempt).ok_or_else(incomplete_response)?;
    cache.get_broker_connection(broker).await
}

async fn request_metadata(
    kafka: &Kafka,
    request: &MetadataRequest,
    attempt: usize,
) -> krafka::Result<MetadataResponse> {
    let connection = connect_to_broker(kafka, attempt).await?;
    let version = connection
        .negotiate_api_version(ApiKey::Metadata, MAX_VERSION, MIN_VERSION)
        .ok_or_else(unsupported_request)?;
    let mut response = connection
        .send_request(ApiKey::Metadata, version, |buffer| request.encode_versioned(version, buffer))
        .await?;
    MetadataResponse::decode_versioned(version, &mut response)
}

async fn request_operations(
    kafka: &Kafka,
    request: &MetadataRequest,
    attempt: usize,
) -> krafka::Result<Option<i32>> {
    let connection = connect_to_broker(kafka, attempt).await?;
    let Some(version) =
        connection.negotiate_api_version(ApiKey::Metadata, OPERATIONS_VERSION, OPERATIONS_VERSION)
    else {
        return Ok(None);
    };
    let response = connection
        .send_request(ApiKey::Metadata, version, |buffer| {
            request.encode_versioned(MIN_VERSION, buffer)?;
            buffer.put_u8(0); // include_cluster_authorized_operations
            buffer.put_u8(1); // include_topic_authorized_operations
            Ok(())
        })
        .await?;
    let field = response.last_chunk::<8>().and_then(|fields| fields.first_chunk::<4>());
    // The topic was described, so a field without Describe was not filled in.
    Ok(field.copied().map(i32::from_be_bytes).filter(|operations| Operation::Describe.is_in(*operations)))
}
