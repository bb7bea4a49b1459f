//! Queues that keep their messages as the records of a topic with one partition.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use redrive_brokers::interface::{BrokerError, RecordLogs, RecordVisitor};
use redrive_dead_letter::kafka::record::Record;
use redrive_replay::keys::LogRange;

use super::MemoryBroker;
use super::state::{Connection, SharedState};

impl MemoryBroker {
    /// Applies to the messages that arrive from now on.
    pub(crate) fn keep_records(&self, name: &str) {
        self.state.change(|state| state.queue_mut(name).expect("a queue").log = Some(Vec::new()));
    }
}

pub(super) struct MemoryLogs(SharedState);

impl MemoryLogs {
    /// `None` unless the queue keeps records.
    pub(super) fn of(connection: &Connection, queue: &str) -> Option<Arc<dyn RecordLogs>> {
        let has_log = connection.read(|state| Ok(state.queue(queue)?.log.is_some())).ok()?;
        has_log.then(|| Arc::new(Self(connection.state.clone())) as Arc<dyn RecordLogs>)
    }

    fn records(&self, topic: &str) -> Result<Vec<Record>, BrokerError> {
        self.0.connect(true)?.read(|state| Ok(state.queue(topic)?.log.clone().unwrap_or_default()))
    }
}

impl RecordLogs for MemoryLogs {
    fn ranges<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<BTreeMap<i32, Range<i64>>, BrokerError>> {
        let end = self.records(topic).map(|records| records.last().map_or(0, |last| last.offset + 1));
        Box::pin(ready(end.map(|end| [(0, 0..end)].into())))
    }

    fn read<'a>(
        &'a self,
        range: &'a LogRange,
        visitor: RecordVisitor<'a>,
    ) -> BoxFuture<'a, Result<ControlFlow<()>, BrokerError>> {
        let is_wanted = |record: &Record| range.offsets.contains(&record.offset);
        Box::pin(ready(
            self.records(&range.topic)
                .map(|records| records.into_iter().filter(is_wanted).try_for_each(visitor)),
        ))
    }

    fn written_ends<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<BTreeMap<i32, i64>, BrokerError>> {
        Box::pin(async move { Ok([(0, self.ranges(topic).await?[&0].end)].into()) })
    }

    fn read_uncommitted<'a>(
        &'a self,
        range: &'a LogRange,
        visitor: RecordVisitor<'a>,
    ) -> BoxFuture<'a, Result<ControlFlow<()>, BrokerError>> {
        self.read(range, visitor)
    }

    fn is_compacted<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(ready(Ok(false)))
    }

    fn uncommitted<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Vec<LogRange>, BrokerError>> {
        Box::pin(ready(Ok(Vec::new())))
    }

    fn waiting_retries<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Vec<LogRange>, BrokerError>> {
        Box::pin(ready(Ok(Vec::new())))
    }
}
