//! Reads, and the checks of a plan.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_brokers::interface::{
    BrokerError, DeadLetterQueue, PlanCheck, PlanFacts, PlanFindings, QueueState, QueueSurroundings,
    ReadResult, RecordLogs, ScanError, ScanSink,
};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::exits::OutgoingMessages;
use redrive_replay::inspection::coverage::{OtherClients, ReadCounts, ReadCoverage};
use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use tokio_util::sync::CancellationToken;

use super::records::MemoryLogs;
use super::state::{BrokerState, Connection};

pub(super) const MAX_HEADER_SIZE: u32 = 128 << 10;

pub(super) struct OpenQueue {
    connection: Arc<Connection>,
    name: String,
    state: Option<QueueState>,
}

impl OpenQueue {
    pub(super) async fn open(
        connection: Arc<Connection>,
        name: &str,
        wait: Duration,
    ) -> Result<Self, BrokerError> {
        connection.lock(name, wait).await?;
        let state = connection.read(|state| {
            Ok(state.queues.get(name).map(|queue| QueueState {
                ready: Some(queue.ready()),
                consumers: Some(queue.consumers.len() as u64),
                ..QueueState::default()
            }))
        })?;
        Ok(Self { connection, name: name.to_owned(), state })
    }
}

impl DeadLetterQueue for OpenQueue {
    fn name(&self) -> &str {
        &self.name
    }

    fn state(&self) -> Option<QueueState> {
        self.state
    }

    fn record_logs(&self) -> Option<Arc<dyn RecordLogs>> {
        MemoryLogs::of(&self.connection, &self.name)
    }

    /// A topic's ledger is as old as the topic.
    fn history_since(&self) -> Option<jiff::Timestamp> {
        self.record_logs().map(|_| jiff::Timestamp::UNIX_EPOCH)
    }

    fn max_header_size(&self) -> u32 {
        MAX_HEADER_SIZE
    }

    fn size(&self) -> BoxFuture<'_, Result<Option<i64>, BrokerError>> {
        Box::pin(async move {
            self.connection.read(|state| {
                let bodies =
                    state.queue(&self.name)?.messages.values().map(|stored| stored.message.body.len());
                Ok(i64::try_from(bodies.sum::<usize>()).ok())
            })
        })
    }

    fn with_routes<'a>(
        &'a self,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>> {
        Box::pin(async move { Ok(queues.clone()) })
    }

    fn surroundings(&self) -> BoxFuture<'_, Result<QueueSurroundings, BrokerError>> {
        Box::pin(async move {
            self.connection.read(|state| {
                Ok(QueueSurroundings {
                    other_queues: state.queues.keys().filter(|name| **name != self.name).cloned().collect(),
                    with_replay_exchange: state.exchanges.values().cloned().collect(),
                    ..QueueSurroundings::default()
                })
            })
        })
    }

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        assumes_exchange: bool,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>> {
        Box::pin(async move {
            Ok(Box::new(
                self.connection.read(|state| Ok(MemoryPlanCheck::new(state, settings, assumes_exchange)))?,
            ) as Box<dyn PlanCheck>)
        })
    }

    fn read<'a>(
        &'a self,
        limit: u64,
        stop: &'a CancellationToken,
        sink: &'a mut dyn ScanSink,
    ) -> BoxFuture<'a, Result<ReadResult, ScanError>> {
        Box::pin(async move {
            if self.state.is_none() {
                return Err(ScanError::Missing { queue: self.name.clone() });
            }
            let ready_at_start = self.connection.read(|state| Ok(state.queue(&self.name)?.ready()))?;
            let others = self.connection.read(|state| {
                let queue = state.queue(&self.name)?;
                let unacknowledged = Some(queue.depth() - queue.ready());
                Ok(OtherClients { unacknowledged, consumers: queue.consumers.len() as u64 })
            })?;
            let held = self.connection.deliver(&self.name, usize::try_from(limit).unwrap_or(usize::MAX))?;
            for one in held.iter().take_while(|_| !stop.is_cancelled()) {
                sink.take(one.message.clone()).await;
            }
            self.connection.change(|state| {
                let queue = state.queue_mut(&self.name)?;
                held.iter().for_each(|one| queue.requeue(one.id));
                Ok(())
            })?;
            let read = held.len() as u64;
            let counts = ReadCounts {
                ready_at_start,
                read,
                ready_at_limit: ready_at_start - read,
                ..ReadCounts::default()
            };
            Ok(ReadResult { coverage: ReadCoverage::of_queue(counts, others), counts })
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.connection.close();
        })
    }

    fn has_lock(&self) -> bool {
        true
    }

    fn delivery_count(&self) -> i64 {
        0
    }
}

/// Only a missing target forbids a run.
pub(super) struct MemoryPlanCheck {
    pub(super) facts: PlanFacts,
    pub(super) refusal: Option<String>,
}

impl MemoryPlanCheck {
    pub(super) fn new(state: &BrokerState, settings: &RunSettings, assumes_exchange: bool) -> Self {
        let target = match &settings.target {
            ReplayTarget::Queue(name) => Some(name),
            ReplayTarget::Discard => None,
            other => unimplemented!("the in-memory broker has no target {other:?}"),
        };
        let missing = target.filter(|name| !state.queues.contains_key(*name));
        let is_usable = |exchange: &String| assumes_exchange || state.exchanges.contains_key(exchange);
        let facts = PlanFacts {
            ready: state.queues.get(&settings.from).map(|queue| queue.ready()),
            routes: Vec::from_iter(target.filter(|_| missing.is_none()).cloned()),
            is_refused: missing.is_some(),
            subject: None,
            replay_exchange: settings.replay_exchange.clone().filter(is_usable),
        };
        Self { facts, refusal: missing.map(|name| format!("there is no queue {name:?}")) }
    }
}

impl PlanCheck for MemoryPlanCheck {
    fn facts(&self) -> &PlanFacts {
        &self.facts
    }

    fn findings<'a>(
        &'a self,
        _: Option<&'a SelectionCounts>,
        _: &'a OutgoingMessages,
    ) -> BoxFuture<'a, Result<PlanFindings, BrokerError>> {
        Box::pin(async move {
            let missing = |message| Finding::error(FindingCode::TargetMissing, message);
            Ok(PlanFindings {
                hashed: Vec::from_iter(self.refusal.clone().map(missing)),
                ..PlanFindings::default()
            })
        })
    }
}
