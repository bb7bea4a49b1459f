//! Requests to a Kafka cluster. No other module uses the client library, krafka.
//!
//! Guarantees: every connection passes the address guard; every call has a deadline; no request makes the broker create
//! a topic by itself; no consumer group is joined; an error names the missing ACL, and never a password.

mod batches;
mod connection;
mod errors;
mod fetch;
mod groups;
mod iam;
mod metadata;
mod offsets;
mod producer;
mod quota;
mod reader;
mod token;
mod topics;
mod tunnel;

pub(crate) use self::connection::KafkaClient;
pub(crate) use self::errors::Operation;
pub(crate) use self::groups::{Group, GroupList};
pub(crate) use self::metadata::{LeaderConnection, Topic};
pub(crate) use self::offsets::{EpochEnd, LeaderEpochs, OffsetAt, OffsetRanges, Offsets};
pub(crate) use self::producer::{PendingRecord, ProduceError, RecordProducer, Written};
pub(crate) use self::reader::RecordReader;
pub(crate) use self::topics::TopicCreation;
