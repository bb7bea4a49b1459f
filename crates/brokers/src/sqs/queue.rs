//! A dead-letter queue that is open for reading. SQS has no lock: each read hides its messages, and releases them.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::sqs::format::queue_settings::{QueueCounts, QueueSettings};
use redrive_dead_letter::vhost_routes::VhostRoutes;
use redrive_replay::inspection::coverage::{CoverageGap, LeaseGap, ReadCounts, ReadCoverage};
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_replay::plan::settings::RunSettings;
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};
use tokio_util::sync::CancellationToken;

use super::client::SqsClient;
use super::kept_read::KeptRead;
use super::leases::{LEASE, Leases, MovedIds};
use super::plan_check::SqsPlanCheck;
use super::reader::{MAX_LEASES, ReadStep, Reader};
use crate::interface::{
    BrokerError, DeadLetterQueue, PlanCheck, QueueState, QueueSurroundings, ReadResult, ScanError, ScanSink,
};

pub(super) struct SqsQueue {
    client: SqsClient,
    name: String,
    kept: KeptRead,
    /// `None` if the queue does not exist.
    settings: Option<QueueSettings>,
    /// The queue's approximate count, until a read has a better one.
    depth: Mutex<Option<u64>>,
    report_wait: Box<dyn Fn(Duration) + Send + Sync>,
}

impl SqsQueue {
    pub(super) async fn open(client: SqsClient, name: &str, kept: KeptRead) -> Result<Self, BrokerError> {
        kept.release().await;
        let settings = client.find_queue(name).await?;
        let depth = settings.as_ref().and_then(|queue| queue.counts).map(QueueCounts::total);
        Ok(Self {
            client,
            name: name.to_owned(),
            kept,
            settings,
            depth: Mutex::new(depth),
            report_wait: Box::new(drop),
        })
    }

    async fn read_messages(
        &self,
        leases: Arc<Leases>,
        limit: u64,
        sink: &mut dyn ScanSink,
    ) -> Result<ReadResult, ScanError> {
        let limit = limit.min(MAX_LEASES);
        // Only a further message proves that the limit has cut the read short.
        let mut reader = Reader::start(leases, limit + 1).await?;
        let mut read = 0;
        loop {
            match reader.next().await? {
                ReadStep::Messages(messages) => {
                    for message in
                        messages.into_iter().take(usize::try_from(limit - read).unwrap_or(usize::MAX))
                    {
                        sink.take(message).await;
                        read += 1;
                    }
                }
                ReadStep::Waiting => (self.report_wait)(LEASE),
                ReadStep::Full => {
                    return Ok(to_result(read, vec![gap_at_limit(read, reader.settings.counts)]));
                }
                ReadStep::Drained(gaps) => {
                    return Ok(to_result(read, gaps.into_iter().map(CoverageGap::Leased).collect()));
                }
            }
        }
    }
}

fn gap_at_limit(read: u64, counts: Option<QueueCounts>) -> CoverageGap {
    let unread = counts.map(|counts| counts.total().saturating_sub(read)).filter(|unread| *unread > 0);
    match read {
        MAX_LEASES.. => CoverageGap::Leased(LeaseGap::BeyondLeaseLimit(unread)),
        _ => CoverageGap::BeyondScanLimit(unread),
    }
}

fn to_result(read: u64, gaps: Vec<CoverageGap>) -> ReadResult {
    let coverage = ReadCoverage::from_gaps(gaps);
    let missed = coverage.missed();
    let counts =
        ReadCounts { ready_at_start: read + missed, read, ready_at_limit: missed, ..ReadCounts::default() };
    ReadResult { coverage, counts }
}

/// `queues` with the queues whose redrive policy leads to `dlq`, if the user may list them.
pub(super) async fn add_sources(
    client: &SqsClient,
    dlq: &str,
    queues: &PipelineQueues,
) -> Result<PipelineQueues, BrokerError> {
    let work_queues = match client.list_sources(dlq).await {
        Err(BrokerError::Forbidden { .. } | BrokerError::NotFound { .. }) => return Ok(queues.clone()),
        listed => listed?.into_iter().collect(),
    };
    let routes = QueueRoutes { role: RouteRole::DeadLetter, work_queues, ..QueueRoutes::default() };
    Ok(PipelineQueues {
        routes: Some(Arc::new(VhostRoutes::without_exchanges(dlq, routes))),
        ..queues.clone()
    })
}

impl DeadLetterQueue for SqsQueue {
    fn name(&self) -> &str {
        &self.name
    }

    fn state(&self) -> Option<QueueState> {
        let retention = self.settings.as_ref()?.retention.and_then(|time| time.as_millis().try_into().ok());
        Some(QueueState {
            ready: *self.depth.lock(),
            retention,
            has_limited_reads: true,
            room: FillLevel::Free,
            ..QueueState::default()
        })
    }

    fn on_wait(&mut self, report: Box<dyn Fn(Duration) + Send + Sync>) {
        self.report_wait = report;
    }

    fn size(&self) -> BoxFuture<'_, Result<Option<i64>, BrokerError>> {
        Box::pin(async { Ok(None) })
    }

    fn with_routes<'a>(
        &'a self,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>> {
        Box::pin(add_sources(&self.client, &self.name, queues))
    }

    /// An account can have many thousands of queues, so a plan looks its targets up by name.
    fn surroundings(&self) -> BoxFuture<'_, Result<QueueSurroundings, BrokerError>> {
        Box::pin(async move {
            let attribution = self.with_routes(&PipelineQueues::default()).await?;
            let other_queues = attribution.queue_routes().work_queues.into_iter().collect();
            Ok(QueueSurroundings { attribution, other_queues, ..QueueSurroundings::default() })
        })
    }

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        _: bool,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>> {
        Box::pin(async move {
            let mut check = SqsPlanCheck::read(&self.client, settings).await?;
            check.facts.ready = *self.depth.lock();
            Ok(Box::new(check) as Box<dyn PlanCheck>)
        })
    }

    fn read<'a>(
        &'a self,
        limit: u64,
        stop: &'a CancellationToken,
        sink: &'a mut dyn ScanSink,
    ) -> BoxFuture<'a, Result<ReadResult, ScanError>> {
        Box::pin(async move {
            let (leases, release_on_drop) =
                Leases::start(self.client.clone(), &self.name, MovedIds::default());
            // A pass must see the groups of a FIFO queue as SQS delivers them.
            if self.settings.as_ref().is_some_and(|queue| !queue.is_fifo) {
                leases.set_spool(self.kept.take_spool());
            }
            let read = stop.run_until_cancelled(self.read_messages(leases.clone(), limit, sink)).await;
            let can_continue = matches!(read, Some(Ok(_))) && leases.count() < MAX_LEASES;
            let unreleased = if can_continue && leases.rewind().await {
                self.kept.keep(leases, release_on_drop);
                0
            } else {
                leases.release().await
            };
            let mut result = read.ok_or(ScanError::Cancelled)??;
            result.counts.unreleased = unreleased;
            *self.depth.lock() = Some(result.counts.ready_at_start);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_limit_that_the_user_can_raise_is_called_the_scan_limit() {
        let counts = Some(QueueCounts { visible: 130_000, ..QueueCounts::default() });
        assert_eq!(gap_at_limit(30_000, counts), CoverageGap::BeyondScanLimit(Some(100_000)));
        assert!(
            gap_at_limit(MAX_LEASES, counts)
                .describe(Default::default(), Default::default())
                .contains("start-message-move-task")
        );
        assert_eq!(gap_at_limit(5, Some(QueueCounts::default())), CoverageGap::BeyondScanLimit(None));
    }
}
