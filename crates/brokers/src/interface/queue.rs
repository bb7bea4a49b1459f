//! A queue that is open for reading.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;
use redrive_topology::read_safety::ReaderOptions;
use tokio_util::sync::CancellationToken;

use super::error::BrokerError;
use super::plan_check::PlanCheck;
use super::record_logs::RecordLogs;
use super::scan::{CoveredScan, MessageVisitor, ReadResult, ScanSink, VisitorSink};
use super::scan_error::ScanError;

pub const MAX_PEEK_MESSAGES: u64 = 5_000;
pub const MAX_PEEK_BYTES: u64 = 32 << 20;

/// The first messages of a queue.
#[derive(Default)]
pub struct PeekedMessages {
    pub messages: Vec<Message>,
    pub has_more: bool,
}

/// A queue whose lock this process has, until [`Self::close`].
pub trait DeadLetterQueue: Send + Sync {
    fn name(&self) -> &str;

    /// The queue when the lock was taken; `None` if it does not exist.
    fn state(&self) -> Option<QueueState>;

    /// The ready messages. A topic is counted by reading it, so its state may lack them until this call or a complete
    /// read. To read it only once, count afterwards.
    fn count_ready(&self) -> BoxFuture<'_, Result<Option<u64>, BrokerError>> {
        Box::pin(async { Ok(self.state().and_then(|state| state.ready)) })
    }

    /// Where its reads end, if it is a topic.
    fn end_offsets(&self) -> Option<EndOffsets> {
        None
    }

    /// A view that reads and counts only this part of a log. `None` if the broker can't seek. It needs no closing.
    fn seek(&self, _scope: &LogScope) -> Option<Box<dyn DeadLetterQueue>> {
        None
    }

    /// A view that reads the newest messages which a ledger hides, instead of the dead letters. It needs no closing.
    fn settled(&self, _limit: u64) -> Option<Box<dyn DeadLetterQueue>> {
        None
    }

    /// A view that also reads the messages with these ids. `None` unless a ledger hides one of them.
    fn with_settled(&self, _ids: &[String]) -> Option<Box<dyn DeadLetterQueue>> {
        None
    }

    /// For a view from [`Self::seek`]: whether its check reports only an upper bound for the depth of the whole log.
    fn is_depth_estimated(&self) -> bool {
        false
    }

    /// An upper bound for the messages of a log, which needs no read.
    fn max_messages(&self) -> Option<u64> {
        None
    }

    /// `None` if the broker keeps neither the order of a key's messages nor their history.
    fn record_logs(&self) -> Option<Arc<dyn RecordLogs>> {
        None
    }

    /// Since when a ledger records its replays. Older messages may have been replayed by other means.
    fn history_since(&self) -> Option<jiff::Timestamp> {
        None
    }

    /// Sets a function that a read calls when it begins to wait for hidden messages, with the longest wait.
    fn on_wait(&mut self, _report: Box<dyn Fn(Duration) + Send + Sync>) {}

    /// False only with [`LockPolicy::IfPermitted`].
    fn has_lock(&self) -> bool;

    /// The maximum size of a message's properties and headers, in bytes; 0 for no limit.
    fn max_header_size(&self) -> u32;

    /// The highest delivery count that its reads have seen, or 0.
    fn delivery_count(&self) -> i64;

    /// The size of all bodies, if the broker reports it.
    fn size(&self) -> BoxFuture<'_, Result<Option<i64>, BrokerError>>;

    /// `queues` with the routes by which a message is attributed to its work queue.
    fn with_routes<'a>(
        &'a self,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>>;

    fn surroundings(&self) -> BoxFuture<'_, Result<QueueSurroundings, BrokerError>>;

    /// Observes every object that a run from this queue would touch. With `assumes_exchange`, the caller declares
    /// the replay exchange before the run starts.
    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        assumes_exchange: bool,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>>;

    /// Passes at most `limit` messages to the sink, in the queue's order if it has one, and leaves the queue as it was.
    /// Refuses a queue that a read could damage. `stop` ends the read as soon as the order is safe.
    fn read<'a>(
        &'a self,
        limit: u64,
        stop: &'a CancellationToken,
        sink: &'a mut dyn ScanSink,
    ) -> BoxFuture<'a, Result<ReadResult, ScanError>>;

    /// Whether a read of only its first messages keeps the order of the queue.
    fn permits_partial_read(&self) -> bool {
        false
    }

    /// Reads a queue whose messages wait for a deadline, as in a retry queue. It holds them only for a moment, and keeps
    /// their order. Refuses a queue above [`MAX_PEEK_MESSAGES`] or [`MAX_PEEK_BYTES`], unless it can read a part.
    fn peek(&self) -> BoxFuture<'_, Result<PeekedMessages, ScanError>> {
        Box::pin(async { Err(ScanError::Unsafe("this broker has no retry queues".to_owned())) })
    }

    /// Releases the lock.
    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }
}

impl dyn DeadLetterQueue + '_ {
    /// The ready messages when the lock was taken, if the queue exists and was counted.
    pub fn ready(&self) -> Option<u64> {
        self.state()?.ready
    }

    /// Reads the queue with a visitor, which runs on a blocking thread. To cancel the scan use `stop`: dropping the
    /// future can reorder the queue.
    pub async fn scan<V: MessageVisitor>(
        &self,
        limit: u64,
        stop: &CancellationToken,
        visitor: V,
    ) -> Result<CoveredScan<V>, ScanError> {
        let stop = stop.child_token();
        let mut sink = VisitorSink::new(visitor, stop.clone());
        let read = self.read(limit, &stop, &mut sink).await;
        let visitor = sink.finish().await?;
        let ReadResult { coverage, counts } = read?;
        if stop.is_cancelled() {
            return Err(ScanError::Cancelled);
        }
        Ok(CoveredScan { visitor, coverage, counts })
    }
}

/// Whether a reader may do without the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockPolicy {
    /// It fails without the lock.
    Required,
    /// It reads without the lock if the user has no permission to take it.
    IfPermitted,
}

/// How a queue is opened.
#[derive(Clone, Copy, Debug)]
pub struct OpenOptions<'a> {
    /// The name under which the broker shows the connection.
    pub purpose: &'a str,
    pub lock_policy: LockPolicy,
    /// How long to wait for another reader's lock.
    pub lock_wait: Duration,
    pub reader: ReaderOptions,
    /// The highest delivery count that an earlier reader has seen.
    pub delivery_count: i64,
}

impl<'a> OpenOptions<'a> {
    /// Requires the lock, and does not wait for it.
    pub fn new(purpose: &'a str, reader: ReaderOptions) -> Self {
        Self {
            purpose,
            lock_policy: LockPolicy::Required,
            lock_wait: Duration::ZERO,
            reader,
            delivery_count: 0,
        }
    }
}

/// An existing queue. `None` is unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueState {
    pub ready: Option<u64>,
    pub consumers: Option<u64>,
    /// The message TTL in milliseconds, if the queue has one.
    pub retention: Option<i64>,
    /// A stream has no count, and its readers hide no messages from each other.
    pub is_stream: bool,
    /// Whether reads every few seconds would use up a delivery limit.
    pub has_limited_reads: bool,
    /// Whether a new message may push out an old one, which leaves the depth the same.
    pub may_push_out: bool,
    pub room: FillLevel,
}

/// What a replay without a pipeline must know about the other queues.
#[derive(Debug, Default)]
pub struct QueueSurroundings {
    /// Attributes messages as `redrive inspect --queue` does, so that its cause ids apply.
    pub attribution: PipelineQueues,
    pub other_queues: BTreeSet<String>,
    /// Whether the broker lists only the queues on which the user has an ACL.
    pub may_hide_queues: bool,
    /// The other queues that have a replay exchange.
    pub with_replay_exchange: BTreeSet<String>,
    /// The operator's pipeline that has declared this queue.
    pub owner: Option<PipelineOwner>,
    /// The work queues of pipelines with an External DLQ, by name.
    pub claims: BTreeMap<String, PipelineClaim>,
}

#[derive(Debug)]
pub struct PipelineOwner {
    pub namespace: String,
    pub name: String,
}

impl PipelineOwner {
    /// The cluster id in the ownership markers of `redrive apply`. No operator replays such a pipeline.
    pub(crate) const WITHOUT_OPERATOR: &str = "redrive-apply";
}

/// The sign that a work queue belongs to a pipeline.
#[derive(Debug)]
pub struct PipelineClaim {
    /// The exchange that the pipeline has bound to the work queue.
    pub exchange: String,
    /// Whether the work queue dead-letters to the open queue.
    pub routes_here: bool,
}
