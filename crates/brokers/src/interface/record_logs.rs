//! The topics in which dead letters first were. They show whether a key has a newer record.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};

use futures::future::BoxFuture;
use redrive_dead_letter::kafka::record::Record;
use redrive_replay::keys::LogRange;

use super::error::BrokerError;

/// Takes the records of a read, and can end it.
pub type RecordVisitor<'a> = &'a mut (dyn FnMut(Record) -> ControlFlow<()> + Send);

/// A read joins no consumer group.
pub trait RecordLogs: Send + Sync {
    /// The offsets of each partition, up to its oldest open transaction.
    ///
    /// # Errors
    /// [`BrokerError::Forbidden`] if the user may not read the topic, and [`BrokerError::NotFound`] if it is missing or was
    /// recreated since the last call.
    fn ranges<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<BTreeMap<i32, Range<i64>>, BrokerError>>;

    /// Where each partition ends, including the records behind an open transaction.
    fn written_ends<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<BTreeMap<i32, i64>, BrokerError>>;

    /// As [`Self::read`], including the records of open and aborted transactions.
    fn read_uncommitted<'a>(
        &'a self,
        range: &'a LogRange,
        visitor: RecordVisitor<'a>,
    ) -> BoxFuture<'a, Result<ControlFlow<()>, BrokerError>>;

    /// Reads the committed records. Breaks if the visitor does.
    fn read<'a>(
        &'a self,
        range: &'a LogRange,
        visitor: RecordVisitor<'a>,
    ) -> BoxFuture<'a, Result<ControlFlow<()>, BrokerError>>;

    /// False if the broker does not report it.
    fn is_compacted<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>>;

    /// The records of a topic that its consumer group has not committed. Empty unless that group is known.
    fn uncommitted<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Vec<LogRange>, BrokerError>>;

    /// The records in the retry topics of a work topic that their consumers have not committed, as far as ACLs show them.
    fn waiting_retries<'a>(
        &'a self,
        work_topic: &'a str,
    ) -> BoxFuture<'a, Result<Vec<LogRange>, BrokerError>>;
}
