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

pub use self::connection::KafkaClient;
pub use self::errors::Operation;
pub(crate) use self::fetch::Isolation;
pub use self::groups::Group;
pub(crate) use self::groups::GroupList;
pub(crate) use self::metadata::LeaderConnection;
pub use self::metadata::Topic;
pub(crate) use self::offsets::{EpochEnd, LeaderEpochs, OffsetAt};
pub use self::offsets::{OffsetRanges, Offsets};
pub use self::producer::ProduceError;
pub(crate) use self::producer::{PendingRecord, RecordProducer, Written};
pub use self::reader::RecordReader;
pub(crate) use self::topics::TopicCreation;
