//! The receivers of a read's messages.

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use redrive_dead_letter::message::{Message, size};
use redrive_replay::inspection::coverage::{ReadCounts, ReadCoverage};
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::results::returns::ReturnCounter;
use tokio_util::sync::CancellationToken;

use super::scan_error::ScanError;

/// A visitor gets its messages in batches of at most about this size.
const BATCH_MESSAGES: usize = 256;
const BATCH_BYTES: usize = 1 << 20;

/// Examines the messages of a scan. It may block its thread.
pub trait MessageVisitor: Send + 'static {
    /// Takes the next message, in the order of the queue.
    fn visit(&mut self, message: Message);
}

impl MessageVisitor for SelectionCounter {
    fn visit(&mut self, message: Message) {
        self.add(message);
    }
}

impl MessageVisitor for Vec<ReturnCounter> {
    fn visit(&mut self, message: Message) {
        ReturnCounter::add_to_all(self, message);
    }
}

/// Takes the messages of a read from a broker. The read waits for it, which bounds its memory.
pub trait ScanSink: Send {
    fn take(&mut self, message: Message) -> BoxFuture<'_, ()>;
}

/// How much of its queue a read has seen.
pub struct ReadResult {
    pub coverage: ReadCoverage,
    pub counts: ReadCounts,
}

#[cfg(any(feature = "kafka", feature = "nats"))]
impl ReadResult {
    /// For a queue in which no other reader can hide a message.
    pub(crate) fn of_free_read(counts: ReadCounts) -> Self {
        let others =
            redrive_replay::inspection::coverage::OtherClients { unacknowledged: Some(0), consumers: 0 };
        Self { coverage: ReadCoverage::of_queue(counts, others), counts }
    }
}

/// The result of a scan.
pub struct CoveredScan<V> {
    pub visitor: V,
    pub coverage: ReadCoverage,
    pub counts: ReadCounts,
}

/// Runs a visitor on the blocking threads, while the next batch is read. A panic of the visitor cancels the read, which
/// then keeps the queue's order.
pub(super) struct VisitorSink<V> {
    /// Ready when the visitor has finished its batch. `None` after a panic.
    visitor: BoxFuture<'static, Option<V>>,
    batch: Vec<Message>,
    bytes: usize,
    stop: CancellationToken,
}

impl<V: MessageVisitor> VisitorSink<V> {
    pub(super) fn new(visitor: V, stop: CancellationToken) -> Self {
        Self { visitor: ready(Some(visitor)).boxed(), batch: Vec::new(), bytes: 0, stop }
    }

    /// Returns the visitor after its last batch.
    pub(super) async fn finish(mut self) -> Result<V, ScanError> {
        self.flush().await;
        self.visitor.await.ok_or_else(ScanError::panicked)
    }

    async fn flush(&mut self) {
        let batch = std::mem::take(&mut self.batch);
        self.bytes = 0;
        let mut idle = (&mut self.visitor).await;
        let Some(mut visitor) = idle.take_if(|_| !self.stop.is_cancelled()) else {
            self.visitor = ready(idle).boxed();
            return;
        };
        let stop = self.stop.clone();
        let visit = move || {
            batch.into_iter().for_each(|message| visitor.visit(message));
            visitor
        };
        self.visitor = tokio::task::spawn_blocking(visit)
            .map(move |visited| visited.inspect_err(|_| stop.cancel()).ok())
            .boxed();
    }
}

impl<V: MessageVisitor> ScanSink for VisitorSink<V> {
    fn take(&mut self, message: Message) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.bytes += message.body.len() + size::without_body(&message.origin, &message.properties);
            self.batch.push(message);
            if self.batch.len() >= BATCH_MESSAGES || self.bytes >= BATCH_BYTES {
                self.flush().await;
            }
        })
    }
}
