//! Copies the messages that a consumer has exhausted or terminated to its DLQ.
//!
//! The advisory stream is the only input. A subscription and a search of work queues add the advisories that it may
//! have missed. Each batch has three steps, and any collector can repeat or continue them, so there is no lock:
//!
//! 1. Copy the originals. The DLQ refuses a second copy by its subject, and after a deletion by its id.
//! 2. Append the cursor, the totals and the handled sequences to the ledger, unless another collector was faster.
//! 3. Acknowledge the exhausted originals, which can delete them.
//!
//! A collector that finds an original deleted by step 3 fails in step 2, so it reports no false loss.

mod backlog;
mod batch;
mod copy;
mod failure_cache;
mod forward;
mod missed;
#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_nats;
mod pass;
mod recent;
mod republished;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_dead_letter::nats::format::ConsumerName;
use redrive_dead_letter::nats::format::desired::{
    StreamRole, captures_republished, keeps_terminated, never_terminates,
};
use redrive_replay::nats::ledger::bound_missed;
use redrive_replay::nats::losses::{
    KeepTerminated, check_size, check_version, loss_findings, weigh_by_losses,
};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use tokio::sync::{Mutex, Notify};

use self::backlog::check_backlog;
use self::pass::CollectorPass;
use super::client::NatsClient;
use super::streams::declaration::{StreamChanges, write_change};
use super::streams::deletion::{delete_streams, reopen};
use super::streams::snapshot::{PipelineStreams, StreamsSnapshot};
use crate::interface::{
    BrokerError, CollectorCounts, CollectorReport, CollectorSpec, DeadLetterCollector, StreamAction,
    StreamComparison, StreamDeletion, StreamDeletionMode,
};
use crate::term::Term;

/// The time between passes while the subscription reports no failure.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(crate) struct NatsCollector {
    pub(super) client: NatsClient,
    passes: Arc<Mutex<BTreeMap<ConsumerName, Arc<Mutex<CollectorPass>>>>>,
}

impl NatsCollector {
    pub(crate) fn new(client: NatsClient) -> Self {
        Self { client, passes: Arc::default() }
    }

    fn streams<'a>(&'a self, name: &'a ConsumerName, term: &'a Term) -> PipelineStreams<'a> {
        PipelineStreams { client: &self.client, name, term }
    }

    fn run_pass<'a>(
        &'a self,
        streams: PipelineStreams<'a>,
    ) -> BoxFuture<'a, Result<Option<Finding>, BrokerError>> {
        Box::pin(async move {
            let pass = Arc::clone(self.passes.lock().await.entry(streams.name.clone()).or_default());
            let result = pass.lock().await.run(streams).await;
            if matches!(result, Err(BrokerError::NotFound { .. })) {
                self.passes.lock().await.remove(streams.name);
            }
            result
        })
    }
}

fn parse_queue(queue: &str) -> Result<ConsumerName, BrokerError> {
    ConsumerName::from_queue(queue).map_err(|error| BrokerError::NotFound {
        action: format!("find the dead-letter queue {queue:?}"),
        reason: error.to_string(),
    })
}

async fn read_plan(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
    spec: &CollectorSpec,
) -> Result<StreamChanges, BrokerError> {
    let mut plan = StreamChanges::read(streams, snapshot, spec).await?;
    if spec.keep_terminated == Some(true) {
        plan.comparison.findings.extend(check_backlog(streams, snapshot).await);
    }
    Ok(plan)
}

impl DeadLetterCollector for NatsCollector {
    fn compare<'a>(
        &'a self,
        spec: &'a CollectorSpec,
    ) -> BoxFuture<'a, Result<StreamComparison, BrokerError>> {
        Box::pin(async move {
            let name = parse_queue(&spec.queue)?;
            let term = Term::unlimited();
            let streams = self.streams(&name, &term);
            Ok(read_plan(streams, &streams.read().await?, spec).await?.comparison)
        })
    }

    fn declare<'a>(
        &'a self,
        spec: &'a CollectorSpec,
        term: &'a Term,
    ) -> BoxFuture<'a, Result<StreamComparison, BrokerError>> {
        Box::pin(async move {
            let name = parse_queue(&spec.queue)?;
            let streams = self.streams(&name, term);
            let mut snapshot = streams.read().await?;
            // Streams get their sizes only while no failure waits.
            if snapshot.has_unlimited_stream()
                && snapshot.waiting_advisories() > 0
                && snapshot.find_foreign(&[&spec.owner]).is_none()
            {
                if let Err(error) = self.run_pass(streams).await {
                    tracing::debug!(%error, "the streams get their sizes later");
                }
                snapshot = streams.read().await?;
            }
            let StreamChanges { mut comparison, configs, .. } = read_plan(streams, &snapshot, spec).await?;
            for (mut change, config) in std::mem::take(&mut comparison.changes).into_iter().zip(configs) {
                // The stream of recent messages can have the only copy of a failed message.
                if change.action == StreamAction::Delete && !matches!(self.run_pass(streams).await, Ok(None))
                {
                    let message =
                        format!("stream {} is kept until the waiting failures are collected", config.name);
                    comparison.findings.push(Finding::info(FindingCode::TerminatedMessagesKept, message));
                    continue;
                }
                write_change(streams, &mut change, &config).await?;
                comparison.changes.push(change);
            }
            if comparison.changes.iter().any(|change| change.action == StreamAction::Create) {
                pass::start_ledger(streams).await?;
            }
            Ok(comparison)
        })
    }

    fn delete<'a>(
        &'a self,
        queue: &'a str,
        owner: &'a str,
        mode: StreamDeletionMode,
        term: &'a Term,
    ) -> BoxFuture<'a, Result<StreamDeletion, BrokerError>> {
        Box::pin(async move {
            let name = parse_queue(queue)?;
            let streams = self.streams(&name, term);
            let snapshot = streams.read().await?;
            if let Some((stream, owner)) = snapshot.find_foreign(&[owner]) {
                return Ok(StreamDeletion::NotOwned { stream, owner });
            }
            if !mode.dry_run && !mode.with_messages {
                reopen(streams, &snapshot).await?;
                // Advisories that can't be collected keep the streams.
                match self.run_pass(streams).await {
                    Ok(_) | Err(BrokerError::NotFound { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
            delete_streams(streams, mode).await
        })
    }

    fn collect<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<Option<Finding>, BrokerError>> {
        Box::pin(async move { self.run_pass(self.streams(&parse_queue(queue)?, &Term::unlimited())).await })
    }

    fn run<'a>(
        &'a self,
        queue: &'a str,
        term: &'a Term,
        report: &'a CollectorReport<'a>,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let name = match parse_queue(queue) {
                Ok(name) => name,
                Err(error) => return report(Err(error)),
            };
            let streams = self.streams(&name, term);
            let forwarder = forward::AdvisoryForwarder::default();
            let forwarded = Notify::new();
            let collect = async {
                loop {
                    let result = self.run_pass(streams).await;
                    let is_complete = matches!(result, Ok(None));
                    report(if is_complete { forwarder.check().map(|()| None) } else { result });
                    if is_complete {
                        let _ = tokio::time::timeout(POLL_INTERVAL, forwarded.notified()).await;
                    } else {
                        tracing::debug!("repeating an incomplete pass of the collector");
                        tokio::time::sleep(RETRY_DELAY).await;
                    }
                }
            };
            tokio::join!(forwarder.run(streams, &forwarded), collect);
        })
    }

    fn counts<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CollectorCounts, BrokerError>> {
        Box::pin(async move {
            let name = parse_queue(queue)?;
            let term = Term::unlimited();
            let snapshot = self.streams(&name, &term).read().await?;
            let dead_letters = snapshot.marked(StreamRole::DeadLetters)?.state.messages;
            let advisories = snapshot.marked(StreamRole::Advisories)?;
            let waiting_advisories = snapshot.waiting_advisories();
            let next = snapshot.last_entry.to_successor(advisories);
            let oldest = match waiting_advisories {
                0 => None,
                _ => self.client.next_message(&advisories.config.name, next.cursor.sequence + 1, ">").await?,
            };
            // Only an entry proves a gap: another collector may just have handled the advisories that are missing.
            let totals = &snapshot.last_entry.totals;
            let unrecorded = advisories.state.last_seq.saturating_sub(snapshot.last_entry.cursor.sequence);
            let missed = snapshot
                .last_entry
                .count_missed(snapshot.consumer.as_ref(), unrecorded.max(waiting_advisories));
            Ok(CollectorCounts {
                dead_letters,
                collected: totals.to_count(totals.collected),
                gone: totals.count_gone(),
                uncopyable: totals.to_count(totals.uncopyable),
                uncopyable_sequences: totals.uncopyable_sequences.clone(),
                has_recent_loss: totals.has_recent_loss(advisories.ts),
                missed: bound_missed(missed, snapshot.source.as_ref()),
                waiting_advisories,
                waiting_since: oldest.map(|oldest| Duration::from_nanos(oldest.time.0).as_secs()),
            })
        })
    }

    fn findings<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<Vec<Finding>, BrokerError>> {
        Box::pin(async move {
            let name = parse_queue(queue)?;
            let term = Term::unlimited();
            let streams = self.streams(&name, &term);
            let snapshot = streams.read().await?;
            let (Some(source), Some(consumer)) = (&snapshot.source, &snapshot.consumer) else {
                return Ok(vec![snapshot.missing_source()]);
            };
            let keep = match snapshot.marked(StreamRole::Recent) {
                Ok(recent) if captures_republished(&name, &recent.config) => KeepTerminated::On,
                Ok(_) if snapshot.stream(StreamRole::Advisories).is_some_and(keeps_terminated) => {
                    KeepTerminated::Interrupted
                }
                _ if snapshot.stream(StreamRole::Advisories).is_some_and(never_terminates) => {
                    KeepTerminated::Off
                }
                _ => KeepTerminated::Unset,
            };
            let mut findings = loss_findings(&name, &source.config, &consumer.config, keep);
            if matches!(keep, KeepTerminated::Off) && snapshot.marked(StreamRole::Ledger).is_ok() {
                weigh_by_losses(
                    &mut findings,
                    &source.config,
                    snapshot.last_entry.totals.count_gone().at_least(),
                );
            }
            findings.extend(
                StreamRole::ALL.into_iter().find_map(|role| check_size(&snapshot.marked(role).ok()?.config)),
            );
            findings.extend(check_version(&name, &source.config, self.client.version().await?));
            if snapshot.stream(StreamRole::Advisories).is_some_and(keeps_terminated) {
                findings.extend(check_backlog(streams, &snapshot).await);
            }
            findings.extend(pass::check_drift(&name, &snapshot));
            Ok(findings)
        })
    }
}
