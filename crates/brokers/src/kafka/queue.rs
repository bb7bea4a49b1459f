//! A dead-letter topic that is open for reading. A read takes no claim, joins no group and writes nothing.

use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use jiff::Timestamp;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::coverage::{CoverageGap, ReadCounts, ReadCoverage};
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;
use tokio_util::sync::CancellationToken;

use super::ledger::{DeadLetterTopic, LedgerError, TopicSnapshot};
use crate::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, PlanCheck, QueueState, QueueSurroundings, ReadResult,
    RecordLogs, ScanError, ScanSink,
};

/// A read that ends at its limit counts the rest only if that takes no more offsets than this.
const MAX_COUNTED_BEYOND_LIMIT: u64 = 100_000;
/// The same limit for a plan that seeks its records.
const MAX_COUNTED_BEYOND_SCOPE: u64 = 2_000;

/// What a reader must know about the other topics.
pub trait TopicContext: Send + Sync {
    fn with_routes<'a>(
        &'a self,
        topic: &'a str,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>>;

    fn surroundings<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<QueueSurroundings, BrokerError>>;

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        ready: Option<u64>,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>>;

    fn count_queue<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>>;

    fn record_logs(&self, topic: &str) -> Arc<dyn RecordLogs>;
}

/// All its reads see the records that were unsettled when it was opened.
pub(crate) struct OpenTopic {
    topic: Arc<DeadLetterTopic>,
    context: Arc<dyn TopicContext>,
    /// `None` if the topic does not exist.
    snapshot: Option<TopicSnapshot>,
    /// The whole topic, if `snapshot` has only a part of it.
    whole: Option<TopicSnapshot>,
    has_open_transaction: bool,
    settings: QueueState,
    ready: OnceLock<u64>,
}

impl OpenTopic {
    pub(crate) async fn open(
        topic: Arc<DeadLetterTopic>,
        context: Arc<dyn TopicContext>,
    ) -> Result<Self, BrokerError> {
        let has_open_transaction = match topic.wait_for_transactions().await {
            Err(BrokerError::NotFound { .. }) => false,
            have_ended => !have_ended?,
        };
        let snapshot = match topic.snapshot().await {
            Err(LedgerError::Broker(BrokerError::NotFound { .. })) => None,
            snapshot => Some(snapshot?),
        };
        let configs = match &snapshot {
            Some(snapshot) => topic.client.known_configs(snapshot.topic()).await?,
            None => Default::default(),
        };
        let limit = |name: &str| configs.get(name)?.parse::<i64>().ok().filter(|limit| *limit >= 0);
        // Kafka removes old records to make room, and never refuses new ones.
        let settings = QueueState {
            consumers: Some(0),
            retention: limit("retention.ms"),
            room: FillLevel::Free,
            ..QueueState::default()
        };
        let open = Self {
            topic,
            context,
            snapshot,
            whole: None,
            has_open_transaction,
            settings,
            ready: OnceLock::new(),
        };
        open.count_within(0).await?;
        Ok(open)
    }

    fn to_view(&self, snapshot: TopicSnapshot) -> Box<dyn DeadLetterQueue> {
        Box::new(Self {
            topic: self.topic.clone(),
            context: self.context.clone(),
            snapshot: Some(snapshot),
            whole: self.snapshot.clone(),
            ready: OnceLock::new(),
            ..*self
        })
    }

    /// Counts the records, unless that means reading more than `offsets`.
    async fn count_within(&self, offsets: u64) -> Result<Option<u64>, BrokerError> {
        if let Some(snapshot) = self.snapshot.as_ref().filter(|_| self.ready.get().is_none())
            && snapshot.unexamined().count() <= offsets
        {
            let count = snapshot.find_records().await?.count();
            self.ready.get_or_init(|| count);
        }
        Ok(self.ready.get().copied())
    }

    /// An offset that was not read counts as a record, although it may be vacant.
    async fn count_whole_topic(&self) -> Result<Option<u64>, BrokerError> {
        match &self.whole {
            Some(whole) if whole.unexamined().count() > MAX_COUNTED_BEYOND_SCOPE => {
                Ok(Some(whole.unsettled.count()))
            }
            Some(whole) => Ok(Some(whole.find_records().await?.count())),
            None => self.count_ready().await,
        }
    }

    async fn read_records(&self, limit: u64, sink: &mut dyn ScanSink) -> Result<ReadResult, ScanError> {
        let snapshot =
            self.snapshot.as_ref().ok_or_else(|| ScanError::Missing { queue: self.name().to_owned() })?;
        let mut reader = snapshot.read(snapshot.unsettled.clone());
        let mut read = 0;
        while let Some(mut letter) = reader.next().await? {
            if read == limit {
                drop(reader);
                return Ok(self.result_at_limit(read).await?);
            }
            self.topic.schemas.mark(&mut letter.message).await;
            sink.take(letter.message).await;
            read += 1;
        }
        let ready_at_start = *self.ready.get_or_init(|| read);
        Ok(ReadResult::of_free_read(ReadCounts { ready_at_start, read, ..ReadCounts::default() }))
    }

    async fn result_at_limit(&self, read: u64) -> Result<ReadResult, BrokerError> {
        let counts = ReadCounts { ready_at_start: read, read, ..ReadCounts::default() };
        Ok(match self.count_within(MAX_COUNTED_BEYOND_LIMIT).await? {
            Some(ready) => ReadResult::of_free_read(ReadCounts {
                ready_at_start: ready,
                ready_at_limit: ready.saturating_sub(read),
                ..counts
            }),
            None => ReadResult { coverage: ReadCoverage::of_stream(read, read), counts },
        })
    }
}

impl DeadLetterQueue for OpenTopic {
    fn name(&self) -> &str {
        self.topic.name()
    }

    fn state(&self) -> Option<QueueState> {
        self.snapshot.as_ref().map(|_| QueueState { ready: self.ready.get().copied(), ..self.settings })
    }

    fn count_ready(&self) -> BoxFuture<'_, Result<Option<u64>, BrokerError>> {
        Box::pin(self.count_within(u64::MAX))
    }

    fn end_offsets(&self) -> Option<EndOffsets> {
        self.snapshot.as_ref().map(TopicSnapshot::end_offsets)
    }

    fn seek(&self, scope: &LogScope) -> Option<Box<dyn DeadLetterQueue>> {
        Some(self.to_view(self.snapshot.clone()?.within(Some(scope))))
    }

    fn settled(&self, limit: u64) -> Option<Box<dyn DeadLetterQueue>> {
        Some(self.to_view(self.snapshot.clone()?.into_settled(limit)))
    }

    fn with_settled(&self, ids: &[String]) -> Option<Box<dyn DeadLetterQueue>> {
        Some(self.to_view(self.snapshot.clone()?.with_settled(ids)?))
    }

    fn is_depth_estimated(&self) -> bool {
        self.whole.as_ref().is_some_and(|whole| whole.unexamined().count() > 0)
    }

    fn max_messages(&self) -> Option<u64> {
        self.snapshot.as_ref().map(|snapshot| snapshot.unsettled.count())
    }

    fn record_logs(&self) -> Option<Arc<dyn RecordLogs>> {
        Some(self.context.record_logs(self.name()))
    }

    fn history_since(&self) -> Option<Timestamp> {
        self.snapshot.as_ref()?.ledger.start
    }

    fn size(&self) -> BoxFuture<'_, Result<Option<i64>, BrokerError>> {
        Box::pin(async move {
            let counted = self.count_ready().await?.zip(self.snapshot.as_ref());
            Ok(counted
                .and_then(|(ready, snapshot)| ready.saturating_mul(snapshot.mean_size()).try_into().ok()))
        })
    }

    fn with_routes<'a>(
        &'a self,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>> {
        self.context.with_routes(self.name(), queues)
    }

    fn surroundings(&self) -> BoxFuture<'_, Result<QueueSurroundings, BrokerError>> {
        self.context.surroundings(self.name())
    }

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        _: bool,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>> {
        Box::pin(async move { self.context.check(settings, self.count_whole_topic().await?).await })
    }

    fn read<'a>(
        &'a self,
        limit: u64,
        stop: &'a CancellationToken,
        sink: &'a mut dyn ScanSink,
    ) -> BoxFuture<'a, Result<ReadResult, ScanError>> {
        Box::pin(async move {
            let read = stop.run_until_cancelled(self.read_records(limit, sink)).await;
            let mut result = read.ok_or(ScanError::Cancelled)??;
            if self.has_open_transaction {
                result.coverage = result.coverage.with_gap(CoverageGap::OpenTransaction);
            }
            Ok(result)
        })
    }

    fn has_lock(&self) -> bool {
        true
    }

    fn max_header_size(&self) -> u32 {
        0
    }

    fn delivery_count(&self) -> i64 {
        0
    }
}
